// @ts-check
/** What is wrong now, since when, and the way out. */
import { h } from "./dom.js";
import { ago } from "./format.js";

/** Where a problem is ended, if this page can do that. @type {Record<string, [string, string]>} */
const PLACES = {
  held: ["#/troubles", "View quarantined events"], fork: ["#/troubles", "Resolve the fork"],
  damaged: ["#/sync", "Verify and repair"], writes_lost: ["#/troubles", "View the lost writes"],
};

/** @param {string} text */
const sentence = (text) => (text.startsWith("globalstate") ? text : text.charAt(0).toUpperCase() + text.slice(1));

/** @typedef {{code: string, region: string | null, since: string, detail: string, remedy: string}} Condition */

/** @param {{problems?: Condition[], notices?: Condition[]}} health */
export function problems(health) {
  const found = [...health.problems ?? [], ...health.notices ?? []];
  return found.length > 0 && h("section", { class: "problems", "aria-label": "Health conditions" }, found.map((one) => {
    const place = PLACES[one.code];
    return h("article", { "data-key": `${one.code} ${one.region}` },
      h("h2", null, one.region && !one.detail.includes(one.region) && `${one.region}: `, one.region && one.detail.indexOf(one.region) <= 0 ? one.detail : sentence(one.detail)),
      h("p", null, sentence(one.remedy).replace(/\.?$/, ".")),
      h("p", { class: "quiet" }, `${ago(one.since)} · ${one.code}`, place && location.hash !== place[0] && [" · ", h("a", { href: place[0] }, place[1])]));
  }));
}
