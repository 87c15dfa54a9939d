// @ts-check
/** Which region holds the rights of each bounded counter of an aggregate. */
import { Refused, every, get } from "./api.js";
import { h } from "./dom.js";
import { number } from "./format.js";
import { hue, regionLabel } from "./regions.js";

const SHOWN = 50, STEP_MS = 5000;

/**
 * @typedef {{rights?: Record<string, {bound: number, regions: Record<string, number>, pool?: number}>}} State
 * @typedef {{region: string | null, agreed: boolean}} Holder  the region that can spend the pools
 */

/**
 * Polls, because the pools can move without a change of the aggregate.
 * @param {string} path  of the aggregate @param {() => State | null} current @param {AbortSignal} signal @param {() => void} draw
 */
export function poolsOf(path, current, signal, draw) {
  /** @type {Holder | null} */
  let holder = null;
  async function look() {
    const pooled = Object.values(current()?.rights ?? {}).some((one) => one.pool);
    holder = pooled ? await get(`${path}/home?pools=true`, signal).catch((error) => { if (error instanceof Refused) return null; throw error; }) : null;
  }
  return { look, holder: () => holder, watch: () => every(STEP_MS, signal, async () => { await look(); if (holder) draw(); }) };
}

/** @param {State} state @param {Holder | null} holder  null if it is unknown, as for a past state */
export function rights(state, holder) {
  const all = Object.entries(state.rights ?? {}), counters = all.slice(0, SHOWN);
  const regions = [...new Set(counters.flatMap(([, one]) => Object.keys(one.regions)))].sort();
  const pooled = counters.some(([, one]) => one.pool);
  const figure = (/** @type {number | undefined} */ amount) => h("td", { class: "figure" }, number(amount ?? 0));
  const head = (/** @type {import("./dom.js").Child} */ name) => h("th", { scope: "col", class: "figure" }, name);
  return all.length > 0 && h("section", { class: "panel rights", "aria-label": "Rights", "data-key": "rights" },
    h("h2", null, "Rights by region"),
    h("p", { class: "quiet" }, "Rights are the share of a bounded counter that a region can spend without contacting other regions.",
      pooled && " A pool holds grants and initial values that no region has drawn yet.",
      pooled && holder?.region && ` Only ${holder.region} can spend from the pools without contacting other regions${holder.agreed ? "" : ", once all regions have confirmed the cluster's members"}.`),
    h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Bounded counters" }, h("table", null,
      h("thead", null, h("tr", null, h("th", { scope: "col" }, "Counter"), head("Minimum"),
        regions.map((region) => head(h("span", { class: `region hue-${hue(region)}` }, regionLabel(region)))), pooled && head(holder?.region ? `Pool (${holder.region})` : "Pool"))),
      h("tbody", null, counters.map(([path, one]) => h("tr", { "data-key": path }, h("th", { scope: "row" }, path.slice(1)), figure(one.bound),
        regions.map((region) => figure(one.regions[region])), pooled && figure(one.pool)))))),
    all.length > SHOWN && h("p", { class: "quiet" }, `The table has the first ${SHOWN} of ${number(all.length)} counters. Select a field to see its rights.`));
}
