// @ts-check
/** "Why is this 70?": the events that made a field, and who lost. */
import { h } from "./dom.js";
import { RULES, actorOf, added, isExpiry, movesRights, nameOf, reasons, timersOf, titleOf, valueAt, words } from "./fields.js";
import { count, duration, json, list, number, time, timed } from "./format.js";
import { actorLink, eventLink } from "./links.js";
import { hue, regionLabel } from "./regions.js";
import { typeIn } from "./tree.js";

/** @typedef {import("./aggregate.js").Look} Look @typedef {import("./fields.js").Event} Event */

const SHOWN = 60, OPS = 3;

/** @type {Record<string, [string, string]>} */
const SIGNATURES = { valid: ["signed", "ok"], invalid: ["invalid signature", "away"], unknown_key: ["signed with an untrusted key", "late"] };

/** @param {{signature: string, region: string}} event */
export function signature(event) {
  const [word, level] = SIGNATURES[event.signature] ?? ["", "left"];
  return h("span", { class: `signed ${level}` }, word, event.signature === "valid" && ` by ${event.region}`);
}

/** @param {ReturnType<typeof reasons>} found @param {unknown} value @param {string} type */
function sentence(found, value, type) {
  const newest = found.find((one) => !one.ops.every(movesRights) && (value === undefined || !isExpiry(one.event)));
  if (!newest) return "None of the loaded events changed this field.";
  /** @type {Map<string, bigint>} */
  const sums = new Map();
  const adds = found.filter((one) => one.ops.every((op) => op.op === "increment" || movesRights(op)));
  if ((typeof value === "number" || typeof value === "bigint") && adds.length === found.length && ["counter", "bounded_counter"].includes(type)) {
    for (const { event, ops } of adds) sums.set(event.region, (sums.get(event.region) ?? 0n) + added(ops));
    const rest = BigInt(value) - [...sums.values()].reduce((sum, one) => sum + one, 0n);
    return ["The value is the sum of the increments in all regions: ", [...sums].sort().map(([region, sum], i) => [i > 0 && ", ", h("span", { class: `region hue-${hue(region)}` }, region), `\u00a0${sum < 0 ? "−" : "+"}${number(sum < 0 ? -sum : sum)}`]),
      rest !== 0n && `, and ${number(rest)} from earlier events`, "."];
  }
  return [`The last write was by ${actorOf(newest.event)} in `, h("span", { class: `region hue-${hue(newest.event.region)}` }, newest.event.region), ` at ${time(newest.event.timestamp)}.`];
}

/** @param {any} entry */
function lost(entry) {
  const writer = (/** @type {any} */ one) => [h("span", { class: `region hue-${hue(one.region)}` }, one.region), " wrote ", h("b", { class: "value" }, json(one.value, 60))];
  return h("li", { class: "clash" },
    h("p", null, writer(entry.winner), "; ", entry.losers.map((/** @type {any} */ one, /** @type {number} */ i) => [i > 0 && ", ", writer(one)]), "."),
    h("p", { class: "quiet" }, `${RULES[entry.rule] ?? entry.rule} Detected at ${time(entry.detectedAt)}${entry.window ? `; the writes were ${duration(Math.max(1, entry.window.ms) / 1000)} apart` : ""}.`));
}

/** @param {ReturnType<typeof reasons>[number]} found @param {string} path */
function line({ event, ops, after }, path) {
  const changes = [...ops.map((op) => `${!op.path || op.path === path ? "" : `${nameOf(op.path)} `}${words(op, (one) => timed(one, 50))}`), ...path === "" ? timersOf(event) : []];
  return h("li", { "data-key": event.eventId },
    h("b", { class: "value" }, changes.slice(0, OPS).join(", ") || "no change", changes.length > OPS && h("small", null, ` and ${number(changes.length - OPS)} more`)),
    after !== null && h("span", { class: "after value" }, `→ ${number(after)}`),
    h("span", { class: "quiet" }, h("i", { class: `dot hue-${hue(event.region)}` }), eventLink(event.eventId, titleOf(event)), " by ", actorLink(event),
      `${event.signature === "valid" ? "" : ` in ${event.region}`}, ${time(event.timestamp)} · `, signature(event)));
}

/** The history of `look.path`, which is "" for the whole aggregate. @param {Look} look @param {Event[]} events @param {(path: string) => void} choose @param {{more: () => unknown, showAll: () => void, toggleInternal: () => void}} actions */
export function why(look, events, choose, actions) {
  const path = look.path ?? "", value = valueAt(look.shown.state, path);
  const type = typeIn(look, events, path), found = reasons(events, path, value, look.internal);
  const ledger = look.ledger.filter((entry) => entry.path === path);
  const rights = look.shown.rights?.[path];
  return h("aside", { class: "why", tabindex: "-1", "aria-label": "Field history" },
    h("header", null, h("h2", null, `History of ${nameOf(path) || "all fields"}`), h("button", { class: "plain", onclick: () => choose(path), "aria-label": "Close" }, "✕")),
    path !== "" && h("p", null, sentence(found, value, type)),
    rights && h("p", { class: "quiet" }, `This bounded counter cannot go below ${number(rights.bound)}. Rights by region: ${
      list(Object.entries(rights.regions).map(([region, held]) => `${regionLabel(region)} ${number(held)}`)) || "none"}${rights.pool ? `; ${number(rights.pool)} in the pool` : ""}.`),
    ledger.length > 0 && [h("h3", null, "Concurrent writes"), h("ul", null, ledger.slice(0, 3).map(lost)),
      ledger.length > 3 && h("details", null, h("summary", null, count(ledger.length - 3, "earlier conflict")), h("ul", null, ledger.slice(3).map(lost)))],
    h("div", { class: "row" }, h("h3", null, count(found.length, look.next ? "recent event" : "event")),
      rights && h("label", { class: "check quiet" }, h("input", { type: "checkbox", checked: look.internal, onchange: actions.toggleInternal }), "Show rights transfers")),
    h("ol", { class: "events", tabindex: "0", "aria-label": "Events" }, (look.isFull ? found : found.slice(0, SHOWN)).map((one) => line(one, path))),
    found.length > SHOWN && !look.isFull ? h("button", { class: "plain text", onclick: actions.showAll }, `Show ${count(found.length - SHOWN, "earlier event")}`)
      : look.next && h("button", { class: "plain text", onclick: actions.more }, "Load earlier events"));
}
