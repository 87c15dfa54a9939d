// @ts-check
/** What is wrong now, since when, and the way out. */
import { h } from "./dom.js";
import { ago } from "./format.js";
import { regionNames } from "./regions.js";

/** Where a problem is ended, if this page can do that. @type {Record<string, [string, string]>} */
const PLACES = {
  held: ["#/troubles", "View quarantined events"], fork: ["#/troubles", "Resolve the fork"],
  damaged: ["#/sync", "Verify and repair"], writes_lost: ["#/troubles", "View the lost writes"],
};

/** Capitalizes the node's text, unless it begins with a name. @param {string} text @param {string | null} [region] */
export const sentence = (text, region) => text.replace(/^[a-z]+(?=[ ,:;] ?)/, (word) =>
  (["globalstate", region, ...regionNames()].includes(word) ? word : word.charAt(0).toUpperCase() + word.slice(1)));

/** @param {string} text */
export const fullSentence = (text) => sentence(text).replace(/\.?$/, ".");

/** @typedef {{code: string, region: string | null, since: string, detail: string, remedy: string}} Condition */

/** @param {{problems?: Condition[], notices?: Condition[]}} health */
export function problems(health) {
  const found = [...health.problems ?? [], ...health.notices ?? []];
  return found.length > 0 && h("section", { class: "problems", "aria-label": "Health conditions" }, found.map((one) => {
    const place = PLACES[one.code];
    return h("article", { "data-key": `${one.code} ${one.region}` },
      h("h2", null, one.region && !one.detail.includes(one.region) && `${one.region}: `, one.region && !one.detail.includes(one.region) ? one.detail : sentence(one.detail, one.region)),
      h("p", null, fullSentence(one.remedy)),
      h("p", { class: "quiet" }, `${ago(one.since)} · ${one.code}`, place && location.hash !== place[0] && [" · ", h("a", { href: place[0] }, place[1])]));
  }));
}

/** @typedef {{code: string, regions: string[], detail: string, consequence: string, remedy: string}} Finding */

/**
 * Lists the doctor's findings, and those conditions of this node that the doctor has not reported. Findings that differ
 * only in their regions are listed once.
 * @param {{region: string, problems?: Condition[], notices?: Condition[]}} health @param {{findings: Finding[]} | null | undefined} diagnosis
 */
export function findings(health, diagnosis) {
  /** @type {Map<string, Finding>} */
  const found = new Map();
  const own = [...health.problems ?? [], ...health.notices ?? []].map((one) => ({ ...one, regions: [health.region], consequence: "" }));
  const reported = diagnosis?.findings ?? [], newer = own.filter((one) => !reported.some(({ code }) => code === one.code));
  for (const one of [...newer, ...reported].filter(({ code }) => code !== "region_unchecked")) { // the table of regions shows that
    const key = `${one.code} ${one.detail}`;
    found.set(key, { ...one, regions: [...found.get(key)?.regions ?? [], ...one.regions] });
  }
  if (found.size === 0) return diagnosis?.findings.length === 0 && own.length === 0 && h("p", { class: "state ok" }, "The doctor has no findings.");
  return h("section", { class: "findings", "aria-label": "Findings" }, [...found].map(([key, one]) => {
    const place = PLACES[one.code];
    return h("details", { "data-key": key },
      h("summary", null, h("b", null, sentence(one.detail)), h("small", null, ` ${one.regions.join(", ")} · ${one.code}`)),
      [one.consequence, one.remedy].filter(Boolean).map((text) => h("p", null, fullSentence(text))),
      place && h("a", { href: place[0] }, place[1]));
  }));
}
