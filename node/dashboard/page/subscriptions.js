// @ts-check
/** Services that work through this region's events: how far behind they are, and what they could not do. */
import { at, call, every, get } from "./api.js";
import { ask } from "./ask.js";
import { h, show } from "./dom.js";
import { ago, count, duration, list, number } from "./format.js";

/** @param {any} one */
const about = (one) => `${one.eventTypes ? list(one.eventTypes) : "every event"} of ${one.types ? list(one.types) : "everything"}`;

/** @param {any} one */
function state(one) {
  if (one.parked > 0) return h("span", { class: "state away" }, `${count(one.parked, "event")} parked`);
  if (one.lag.events === 0) return h("span", { class: "state ok" }, "up to date");
  return h("span", { class: `state ${one.lag.seconds > 60 ? "late" : "ok"}` }, one.leased > 0 ? "at work" : one.lag.seconds > 60 ? "nobody works on it" : "behind");
}

/** @param {any} event @param {any} parked */
const failure = (event, parked) => h("li", { "data-key": event.eventId },
  h("b", null, event.eventType), " ", (event.changes ?? [event]).map((/** @type {any} */ one) => [h("a", { href: `#/state/${at(one.aggregateType, one.aggregateId)}` }, `${one.aggregateType} ${one.aggregateId}`), " "]),
  h("span", { class: "quiet" }, `by ${event.actor}, failed ${count(parked?.attempts ?? 0, "time")}, parked ${parked ? ago(parked.parkedAt) : ""}`));

/** @param {HTMLElement} root @param {AbortSignal} signal @param {string[]} parts */
export async function subscriptions(root, signal, parts) {
  const chosen = parts[0] ?? "";
  /** @param {any} one */
  const retry = (one) => () => ask({ title: `Give ${count(one.parked, "event")} to ${one.name} again?`, button: "Give them again",
    text: h("p", null, `The workers of ${one.name} get them next, as if they had never been tried. Correct first what made them fail.`),
    act: () => call("POST", `/subscriptions/${encodeURIComponent(one.name)}/parked/retry`, {}) }).then((done) => { if (done) look(); });
  async function look() {
    const { items } = await get("/subscriptions", signal);
    const current = items.find((/** @type {any} */ one) => one.name === chosen);
    const parked = current?.parked > 0 ? await get(`/subscriptions/${encodeURIComponent(chosen)}/parked`, signal) : null;
    if (signal.aborted) return;
    show(root, h("header", { class: "top" }, h("h1", null, "Subscriptions"), h("p", { class: "quiet" }, "services that work through this region's events")),
      items.length === 0 ? h("p", null, "There is none. A service makes one with ", h("code", null, "PUT /subscriptions/NAME"), ".") :
        h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Subscriptions" }, h("table", null,
          h("thead", null, h("tr", null, h("th", { scope: "col" }, "Name"), h("th", { scope: "col" }, "State"), h("th", { scope: "col", class: "figure" }, "To do"), h("th", { scope: "col", class: "figure" }, "Oldest"), h("th", { scope: "col", class: "figure" }, "With workers"), h("th", { scope: "col" }, "Gets"))),
          h("tbody", null, items.map((/** @type {any} */ one) => h("tr", { "data-key": one.name, class: one === current ? "chosen" : "" },
            h("th", { scope: "row" }, h("a", { href: `#/subscriptions/${encodeURIComponent(one.name)}` }, one.name)), h("td", null, state(one)),
            h("td", { class: "figure" }, `${number(one.lag.events)}${one.lag.more ? " and more" : ""}`), h("td", { class: "figure" }, one.lag.events > 0 ? duration(one.lag.seconds) : "–"), h("td", { class: "figure" }, number(one.leased)), h("td", { class: "quiet nowrap" }, about(one))))))),
      current && h("section", { class: "panel", "data-key": current.name }, h("h2", null, current.name),
        h("p", { class: "quiet" }, `A worker has its events for ${duration(current.ackSeconds)}. What fails is ${current.retries > 0 ? `tried ${count(current.retries, "time")} more, then parked` : "parked at once"}.`, current.gone > 0 && ` ${count(current.gone, "event")} were no longer kept when their turn came.`),
        parked ? [h("ul", { class: "failures" }, parked.events.slice(0, 50).map((/** @type {any} */ event) => failure(event, parked.parked.find((/** @type {any} */ one) => one.eventId === event.eventId)))),
          h("div", null, h("button", { onclick: retry(current) }, "Try them again …"))] : h("p", null, "Nothing is parked.")));
  }
  await every(2000, signal, look);
}
