// @ts-check
/** "Why is this 70?": the events that made a field, and who lost. */
import { h } from "./dom.js";
import { nameOf, reasons, RULES, TYPE_NAMES, valueAt, words } from "./fields.js";
import { count, duration, json, list, number, time } from "./format.js";
import { hue } from "./regions.js";
import { typeIn } from "./tree.js";

/** @typedef {import("./aggregate.js").Look} Look @typedef {import("./fields.js").Event} Event */

const SHOWN = 60, OPS = 3;

/** @type {Record<string, [string, string]>} */
const SIGNATURES = { valid: ["signed", "ok"], invalid: ["signature is wrong", "away"], unknown_key: ["signed with a key that is not trusted here", "late"] };

/** @param {ReturnType<typeof reasons>} found @param {unknown} value @param {string} type */
function sentence(found, value, type) {
  const newest = found[0];
  if (!newest) return "No event that is loaded touched it: it is older.";
  const sums = new Map();
  const adds = found.filter((one) => one.ops.every((op) => op.op === "increment"));
  if (typeof value === "number" && adds.length === found.length && ["counter", "bounded_counter"].includes(type)) {
    for (const { event, ops } of adds) sums.set(event.region, (sums.get(event.region) ?? 0) + ops.reduce((sum, op) => sum + Number(op["by"]), 0));
    const rest = value - [...sums.values()].reduce((sum, one) => sum + one, 0);
    return [`Every change counts, wherever it was made: `, [...sums].sort().map(([region, sum], i) => [i > 0 && ", ", h("span", { class: `region hue-${hue(region)}` }, region), `\u00a0${sum < 0 ? "−" : "+"}${number(Math.abs(sum))}`]),
      rest !== 0 && `, and ${number(rest)} from before`, "."];
  }
  return [`${newest.event.actor} wrote it last, in `, h("span", { class: `region hue-${hue(newest.event.region)}` }, newest.event.region), `, at ${time(newest.event.timestamp)}.`];
}

/** @param {any} entry */
function lost(entry) {
  const writer = (/** @type {any} */ one) => [h("span", { class: `region hue-${hue(one.region)}` }, one.region), " wrote ", h("b", { class: "value" }, json(one.value, 60))];
  return h("li", { class: "clash" },
    h("p", null, writer(entry.winner), "; ", entry.losers.map((/** @type {any} */ one, /** @type {number} */ i) => [i > 0 && ", ", writer(one)]), ", neither knowing of the other."),
    h("p", { class: "quiet" }, `${RULES[entry.rule] ?? entry.rule} · met at ${time(entry.detectedAt)}${entry.window ? ` · ${duration(Math.max(1, entry.window.ms) / 1000)} apart` : ""}`));
}

/** @param {Look} look @param {Event[]} events @param {(path: string) => void} choose @param {{more: () => unknown}} actions */
export function why(look, events, choose, actions) {
  const path = look.path ?? "", value = valueAt(look.shown.state, path);
  const type = typeIn(look, events, path), found = reasons(events, path, value);
  const ledger = look.ledger.filter((entry) => entry.path === path);
  const rights = look.shown.rights?.[path];
  return h("aside", { class: "why", tabindex: "-1", "aria-label": "Why" },
    h("header", null, h("h2", null, value !== null && typeof value === "object" ? `What made ${nameOf(path)}?` : [`Why is ${nameOf(path)} `, h("span", { class: "value" }, json(value, 60)), "?"]), h("button", { class: "plain", onclick: () => choose(path), "aria-label": "Close" }, "✕")),
    h("p", null, sentence(found, value, type)),
    rights && h("p", { class: "quiet" }, `A ${TYPE_NAMES["bounded_counter"]}: never below ${number(rights.bound)}. Rights to take from it: ${
      list(Object.entries(rights.regions).map(([region, held]) => `${region} ${number(Number(held))}`)) || "none"}${rights.pool ? `, ${number(rights.pool)} not given out yet` : ""}.`),
    ledger.length > 0 && [h("h3", null, "Written at the same time"), h("ul", null, ledger.slice(0, 3).map(lost)),
      ledger.length > 3 && h("details", null, h("summary", null, `${count(ledger.length - 3, "time")} before`), h("ul", null, ledger.slice(3).map(lost)))],
    h("h3", null, `The ${look.next ? "newest " : ""}${count(found.length, "event")} behind it`),
    h("ol", { class: "events", tabindex: "0", "aria-label": "Events" }, found.slice(0, SHOWN).map(({ event, ops, after }) => {
      const [word, level] = SIGNATURES[event.signature] ?? ["", "left"];
      return h("li", { "data-key": event.eventId },
        h("b", { class: "value" }, ops.slice(0, OPS).map((op) => `${op.path === path ? "" : `${nameOf(op.path ?? "")} `}${words(op, (one) => json(one, 50))}`).join(", "), ops.length > OPS && h("small", null, ` and ${number(ops.length - OPS)} more`)),
        after !== null && h("span", { class: "after value" }, `→ ${number(after)}`),
        h("span", { class: "quiet" }, h("i", { class: `dot hue-${hue(event.region)}` }), `${event.eventType} by ${event.actor}${event.signature === "valid" ? "" : ` in ${event.region}`}, ${time(event.timestamp)} · `, h("span", { class: `signed ${level}` }, word, event.signature === "valid" && ` by ${event.region}`)));
    })),
    found.length > SHOWN && h("p", { class: "quiet" }, `… and ${found.length - SHOWN} before.`),
    look.next && h("button", { class: "plain text", onclick: actions.more }, "Look further back"));
}
