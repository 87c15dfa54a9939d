// @ts-check
/** Which region holds the rights of each bounded counter of an aggregate. */
import { h } from "./dom.js";
import { number } from "./format.js";
import { hue, regionLabel } from "./regions.js";

const SHOWN = 50;

/** @param {{rights?: Record<string, {bound: number, regions: Record<string, number>, pool?: number}>}} state */
export function rights(state) {
  const all = Object.entries(state.rights ?? {}), counters = all.slice(0, SHOWN);
  const regions = [...new Set(counters.flatMap(([, one]) => Object.keys(one.regions)))].sort();
  const pooled = counters.some(([, one]) => one.pool);
  const figure = (/** @type {number | undefined} */ amount) => h("td", { class: "figure" }, number(amount ?? 0));
  const head = (/** @type {import("./dom.js").Child} */ name) => h("th", { scope: "col", class: "figure" }, name);
  return all.length > 0 && h("section", { class: "panel rights", "aria-label": "Rights", "data-key": "rights" },
    h("h2", null, "Rights by region"),
    h("p", { class: "quiet" }, "Rights are the share of a bounded counter that a region can spend without contacting other regions.",
      pooled && " Unassigned rights come from grants and initial values that no region has drawn yet."),
    h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Bounded counters" }, h("table", null,
      h("thead", null, h("tr", null, h("th", { scope: "col" }, "Counter"), head("Minimum"),
        regions.map((region) => head(h("span", { class: `region hue-${hue(region)}` }, regionLabel(region)))), pooled && head("Unassigned"))),
      h("tbody", null, counters.map(([path, one]) => h("tr", { "data-key": path }, h("th", { scope: "row" }, path.slice(1)), figure(one.bound),
        regions.map((region) => figure(one.regions[region])), pooled && figure(one.pool)))))),
    all.length > SHOWN && h("p", { class: "quiet" }, `The table has the first ${SHOWN} of ${number(all.length)} counters. Select a field to see its rights.`));
}
