// @ts-check
/** The places where a rollback may lose or duplicate something, grouped by type and field. */
import { joined, pathOf } from "./differences.js";
import { h } from "./dom.js";
import { nameOf } from "./fields.js";
import { count, number } from "./format.js";
import { some } from "./table.js";

const EXAMPLES = 3;

/** @type {Record<string, string>} */
const REASONS = {
  overwritten: "A later write replaced this value. The rollback keeps that write, which is harmless unless the value was an item.",
  removed: "A later write removed this value. The rollback keeps that write.",
  absent_object: "A later write leaves part of an object that the rollback removes.",
  aggregate_gone: "Something returns to an aggregate that was deleted or has expired.",
  deleted_aggregate: "They are canceled only because they deleted the aggregate.",
  concurrent_removal: "The counter was removed during concurrent writes.",
  older_base: "A later write was based on an older version.",
  type_changed: "The field was later created with another type, which stays.",
  created_again: "It was later created again.",
  expiry_kept: "The current expiry time stays.",
  creation_kept: "It stays when its last element is removed.",
  long_value: "A later write may have removed a restored element of more than 1 KiB.",
  equal_elements: "Equal elements may be exchanged.",
  missing_history: "Part of the history is missing.",
};

/** The places of a dry run or a result of either route. @param {any} plan @returns {any[]} */
export const placesOf = (plan) => [...new Map([...plan.consequences?.uncertain ?? [], ...[plan, ...plan.aggregates ?? []].flatMap(({ aggregateType, aggregateId, uncertain = [] }) =>
  uncertain.map((/** @type {any} */ one) => ({ aggregateType, aggregateId, ...one })))].map((one) => [JSON.stringify([one.aggregateType, one.aggregateId, one.path, one.timer, one.reason, one.eventType]), one])).values()];

/** @param {any} plan @param {import("./names.js").Names} names */
export function uncertainPlaces(plan, names) {
  /** @type {Map<string, any[]>} */
  const groups = new Map(), places = placesOf(plan);
  for (const one of places) {
    const field = one.reason === "deleted_aggregate" ? `${one.eventType} events` : one.timer ? "timers" : nameOf(one.path.split("/")[1] ?? "");
    const title = [one.aggregateType, field].filter(Boolean).join(" · ") || "This aggregate";
    if (!groups.has(title)) groups.set(title, []);
    groups.get(title)?.push(one);
  }
  /** @param {any} one */
  const example = (one) => joined([one.aggregateId && names.place(one), one.path && pathOf(one.path, names), one.timer && h("bdi", null, one.timer)].filter(Boolean), ", ");
  return places.length > 0 && h("section", { class: "uncertain", "aria-label": "Uncertain places", "data-key": "uncertain" },
    h("h3", null, `Check ${count(places.length, "uncertain place")}, where something may be lost or doubled`),
    some([...groups], ([title, group]) => [h("b", null, h("bdi", null, title)), " ",
      h("span", null, joined(group.slice(0, EXAMPLES).map(example), "; "), group.length > EXAMPLES && ` and ${number(group.length - EXAMPLES)} more`), " ",
      h("span", null, [...new Set(group.map((one) => REASONS[one.reason] ?? one.reason))].join(" "))]));
}
