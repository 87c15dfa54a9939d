// @ts-check
/** The anomalies that the node reports. Several aggregates that exceed one baseline are displayed as one finding. */
import { at } from "./api.js";
import { h } from "./dom.js";
import { ago, number, short } from "./format.js";

/** From this many aggregates on, the baseline is as likely to be wrong as the players are. */
const GROUP = 3;

/** @type {Record<string, string>} */
const MEASURES = { size: "in one event", sum: "in one day", speed: "events in ten seconds" };

/** @param {any} one */
export const keyOf = (one) => `${one.actor} ${one.aggregateType} ${one.aggregateId} ${one.path} ${one.measure}`;

/** @param {any} one */
const baselineOf = (one) => `${one.aggregateType} ${one.path} ${one.measure} ${one.eventType}`;

/** @param {any} one */
const link = (one) => h("a", { href: `#/state/${at(one.aggregateType, one.aggregateId)}` }, `${one.aggregateType} ${one.aggregateId}`);

/** @param {any} one */
const single = (one) => h("li", { class: "trouble", "data-key": keyOf(one) },
  h("h3", null, link(one), one.path && ` · ${one.path.slice(1)}`),
  h("p", null, `${short(one.seen)} ${MEASURES[one.measure] ?? ""}, which is ${number(Math.round(one.score))} times the baseline of ${short(one.expected)}.`),
  h("p", { class: "quiet" }, `${one.eventType} by ${one.actor}, ${ago(one.since)}`));

/** @param {any[]} group */
function shifted(group) {
  const [one] = group;
  return h("li", { class: "trouble", "data-key": baselineOf(one) },
    h("h3", null, `Possible baseline change: ${one.aggregateType}`, one.path && ` · ${one.path.slice(1)}`),
    h("p", null, `${group.length} values from ${one.eventType} events exceed the baseline (${short(one.expected)} ${MEASURES[one.measure] ?? ""}). Either the baseline is out of date, or several players use the same exploit.`),
    h("details", null, h("summary", null, "Aggregates"), h("ul", null, group.map((each) => h("li", null, link(each), `: ${short(each.seen)}, by ${each.actor}, ${ago(each.since)}`)))));
}

/** @param {any[]} found */
export function anomalies(found) {
  /** @type {Map<string, any[]>} */
  const groups = new Map();
  for (const one of found) groups.set(baselineOf(one), [...groups.get(baselineOf(one)) ?? [], one]);
  return h("section", { class: "panel", "aria-label": "Anomalies" }, h("h2", null, "Anomalies in the last 24 hours"),
    found.length === 0 ? h("p", null, h("span", { class: "state ok" }, "No anomalies were detected.")) : [
      h("p", { class: "quiet" }, "An anomaly is a value far above the baseline that the node learned from earlier events. It is not proof of cheating."),
      h("ul", { class: "cards" }, [...groups.values()].map((group) => (new Set(group.map((one) => one.aggregateId)).size >= GROUP ? shifted(group) : group.map(single))))]);
}
