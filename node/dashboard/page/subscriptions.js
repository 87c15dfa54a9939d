// @ts-check
/** Services that work through this region's events: how far behind they are, and what they could not do. */
import { call, every, get, may } from "./api.js";
import { ask } from "./ask.js";
import { h, show } from "./dom.js";
import { ago, count, duration, json, list, number, time } from "./format.js";
import { aggregateLink, eventLink } from "./links.js";

const PAGE = 50;

/** @param {any} one */
const about = (one) => `${one.eventTypes ? list(one.eventTypes) : "all events"} on ${one.types ? list(one.types) : "all types"}`;

/** @param {any} one */
function state(one) {
  if (one.gap > 0) return h("span", { class: "state away" }, "stopped by a gap");
  if (one.parked > 0) return h("span", { class: "state away" }, `${count(one.parked, "event")} dead-lettered`);
  if (one.lag.events === 0) return h("span", { class: "state ok" }, "up to date");
  if (one.lag.awaitsRegions && one.leased === 0 && one.lag.seconds > 2) return h("span", { class: "state late" }, "waiting for another region");
  return h("span", { class: `state ${one.lag.seconds > 60 ? "late" : "ok"}` }, one.leased > 0 ? "processing" : one.lag.seconds > 60 ? "stalled" : "lagging");
}

/** @param {any} event @param {any} parked */
const failure = (event, parked) => h("li", { "data-key": event.eventId },
  eventLink(event.eventId, h("b", null, event.eventType)), " ", (event.changes ?? [event]).map((/** @type {any} */ one) => [aggregateLink(one), " "]),
  h("span", { class: "quiet" }, `by ${event.actor} at ${time(event.timestamp)}, failed ${count(parked?.attempts ?? 0, "time")}, dead-lettered ${parked ? ago(parked.parkedAt) : ""}`),
  h("code", null, h("bdi", null, `${event.eventId} ${json(event.data ?? (event.changes ?? [event]).flatMap((/** @type {any} */ one) => one.ops ?? []), 200)}`)));

/** @param {HTMLElement} root @param {AbortSignal} signal @param {string[]} parts */
export async function subscriptions(root, signal, parts) {
  const chosen = parts[0] ?? "";
  let limit = PAGE;
  /** @param {any} one @param {any[]} parked */
  const retry = (one, parked) => () => ask({ title: `Redeliver ${count(parked.length, "event")} to ${one.name}?`, button: "Redeliver",
    text: h("p", null, `The workers of ${one.name} receive these events next, and the attempt counts are reset. Fix the cause of the failures first.`),
    act: ({ options }) => call("POST", `/subscriptions/${encodeURIComponent(one.name)}/parked/retry`, { events: parked.map((each) => each.eventId) }, options) }).then((done) => { if (done) look(); });
  async function look() {
    const { items, otherRegions } = await get("/subscriptions", signal);
    const current = items.find((/** @type {any} */ one) => one.name === chosen);
    const parked = current?.parked > 0 ? await get(`/subscriptions/${encodeURIComponent(chosen)}/parked`, signal) : null;
    if (signal.aborted) return;
    show(root, h("header", { class: "top" }, h("h1", null, "Subscriptions"), h("p", { class: "quiet" }, "Durable work queues (consumer groups) of this region's events")),
      items.length === 0 ? h("p", null, "This region has no subscriptions. Create one with ", h("code", null, "PUT /subscriptions/NAME"), ".") :
        h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Subscriptions" }, h("table", null,
          h("thead", null, h("tr", null, h("th", { scope: "col" }, "Name"), h("th", { scope: "col" }, "Status"), h("th", { scope: "col", class: "figure" }, "Lag (events)"), h("th", { scope: "col", class: "figure" }, "Lag (time)"), h("th", { scope: "col", class: "figure" }, "In flight"), h("th", { scope: "col" }, "Filter"))),
          h("tbody", null, items.map((/** @type {any} */ one) => h("tr", { "data-key": one.name, class: one === current ? "chosen" : "" },
            h("th", { scope: "row" }, h("a", { href: `#/subscriptions/${encodeURIComponent(one.name)}` }, one.name)), h("td", null, state(one)),
            h("td", { class: "figure" }, `${number(one.lag.events)}${one.lag.more ? "+" : ""}`), h("td", { class: "figure" }, one.lag.events > 0 ? duration(one.lag.seconds) : "–"), h("td", { class: "figure" }, number(one.leased)), h("td", { class: "quiet nowrap" }, about(one))))))),
      otherRegions.length > 0 && h("p", null, `Other regions have ${list(otherRegions.map((/** @type {any} */ one) => `${one.name} (${one.region})`))}. Their dashboards show the lag and the dead letters.`),
      current && h("section", { class: "panel", "data-key": current.name }, h("h2", null, current.name),
        h("p", { class: "quiet" }, `A worker must acknowledge events within ${duration(current.ackSeconds)}. A failed event is ${current.retries > 0 ? `retried ${count(current.retries, "time")} and then dead-lettered` : "dead-lettered immediately"}.`, current.gone > 0 && ` Accepted gaps have skipped up to ${count(current.gone, "event")}.`),
        current.gap > 0 && h("p", { class: "warn" }, `This region lacks up to ${count(current.gap, "unprocessed event")}. Process them in another region, and then run `, h("code", null, `globalstate subscription resume ${current.name}`), " here. To skip them instead, add ", h("code", null, "--accept-gap"), "."),
        parked ? [h("div", { class: "row" }, h("p", null, `Showing ${number(Math.min(limit, parked.events.length))} of ${count(parked.parked.length, "dead letter")}.`),
          may("events:consume") && h("button", { onclick: retry(current, parked.parked) }, "Redeliver …")),
        h("ul", { class: "failures" }, parked.events.slice(0, limit).map((/** @type {any} */ event) => failure(event, parked.parked.find((/** @type {any} */ one) => one.eventId === event.eventId)))),
        parked.events.length > limit && h("div", null, h("button", { onclick: () => { limit += PAGE * 2; look(); } }, "Show more"))] : h("p", null, "There are no dead-lettered events.")));
  }
  await every(2000, signal, look);
}
