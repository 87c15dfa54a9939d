// @ts-check
/** What changes, how fast, what comes next, and what is odd. */
import { anomalies, keyOf } from "./anomalies.js";
import { at, every, get } from "./api.js";
import { chart } from "./chart.js";
import { h, show } from "./dom.js";
import { bytes, duration, number, short, time } from "./format.js";
import { hue } from "./regions.js";

/** @type {[string, string, number][]} */
const WINDOWS = [["1m", "Minute", 60e3], ["1h", "Hour", 36e5], ["24h", "Day", 864e5]];
const DAY_STEP_MS = 30_000;

/** What has been asked, to draw the past beside the forecast. @type {Map<string, [number, number][]>} */
const pasts = new Map();

/**
 * Appends a measurement and drops those that have left the window. A measurement is an average over the whole window,
 * so the line of the oldest one extends back to the window's start.
 * @param {[number, number][]} points @param {number} rate @param {number} now @param {number} length @returns {[number, number][]}
 */
function extend(points, rate, now, length) {
  const recent = points.filter(([when]) => when > now - length);
  return [[now - length, recent[0]?.[1] ?? rate], ...recent, [now, rate]];
}

/** @param {string} name @param {{name: import("./dom.js").Child, part: number, text: string}[]} items */
const ranking = (name, items) => h("section", { class: "panel" }, h("h2", null, name), items.length === 0 ? h("p", { class: "quiet" }, "No entries in this window.") : h("ol", { class: "bars" }, items.map((item) =>
  h("li", null, h("span", { class: "clip" }, item.name), h("meter", { min: 0, max: 1, value: item.part, "aria-label": "Relative to the highest count" }), h("b", null, item.text)))));

/** @param {HTMLElement} root @param {AbortSignal} signal */
export async function analytics(root, signal) {
  let window = "1m", scope = "cluster";
  /** What was odd an hour ago still is: whatever the window, those of the day. */
  let day = { at: 0, scope, anomalies: /** @type {any[]} */ ([]) };
  async function look() {
    const [state, events] = await Promise.all([get(`/analytics/state?window=${window}&scope=${scope}`, signal), get(`/analytics/events?window=${window}&scope=${scope}`, signal).catch(() => null)]);
    if (day.scope !== scope || Date.now() - day.at > DAY_STEP_MS) day = { at: Date.now(), scope, anomalies: (await get(`/analytics/state?window=24h&scope=${scope}`, signal)).anomalies };
    const odd = [...new Map([...day.anomalies, ...state.anomalies].map((one) => [keyOf(one), one])).values()];
    if (signal.aborted) return;
    const key = window + scope, now = Date.now(), length = WINDOWS.find(([name]) => name === window)?.[2] ?? 60e3;
    const past = extend(pasts.get(key) ?? [], state.changesPerSecond, now, length);
    pasts.set(key, past);
    const ahead = state.forecast.changesPerSecond.map((/** @type {any} */ one) => ({ ...one, at: Date.parse(one.at) }));
    const most = (/** @type {any[]} */ items, /** @type {string} */ name) => Math.max(1, ...items.map((item) => item[name]));
    const choice = (/** @type {string} */ name, /** @type {string} */ value, /** @type {string} */ current, /** @type {(value: string) => void} */ pick) =>
      h("button", { "aria-pressed": String(value === current), onclick: () => { pick(value); look(); } }, name);
    show(root, h("header", { class: "top row" }, h("h1", null, "Analytics"), h("span", { class: "buttons aside", role: "group", "aria-label": "Window" },
      WINDOWS.map(([value, name]) => choice(name, value, window, (next) => { window = next; }))),
    h("span", { class: "buttons", role: "group", "aria-label": "Scope" }, choice("All regions", "cluster", scope, (next) => { scope = next; }), choice("This region", "region", scope, (next) => { scope = next; }))),
      h("dl", { class: "facts" }, [["Changes", short(state.changed)], ["Changes per second", number(Number(state.changesPerSecond.toPrecision(3)))], ["Aggregates changed", short(state.distinct.aggregates)], ["Actors", short(state.distinct.actors)],
        ["Change size, p50", state.bytes.p50 === null ? "–" : bytes(state.bytes.p50)], ...(events?.latencyMs.visible ?? []).filter((/** @type {any} */ one) => one.p50 !== null).map((/** @type {any} */ one) => [`Lag from ${one.region}, p50`, duration(Math.max(1, one.p50) / 1000)])]
        .map(([name, value]) => h("div", { class: "fact" }, h("dt", null, name), h("dd", null, value)))),
      state.since && h("p", { class: "quiet" }, `The counts are complete only from ${time(state.since)} on.`),
      ahead.length > 0 ? chart({ id: `forecast ${key}`, title: "Changes per second, with forecast", format: (value) => `${short(value)}/s`, from: Math.min(past[0]?.[0] ?? now, ahead[0].at), to: ahead[ahead.length - 1].at, least: 1,
        note: "Shaded area: 90% prediction interval, which widens with time", series: [{ name: "average over the window", hue: "0", gapless: true, points: past }, { name: "forecast", hue: "2", dashed: true, points: ahead.map((/** @type {any} */ one) => [one.at, one.expected]), band: ahead.map((/** @type {any} */ one) => [one.at, one.low, one.high]) }] })
        : h("p", { class: "quiet" }, "There is no forecast yet: this window has too little history."),
      anomalies(odd),
      h("div", { class: "two even" },
        ranking("Most changed aggregates", state.hottest.map((/** @type {any} */ one) => ({ name: h("a", { href: `#/state/${at(one.aggregateType, one.aggregateId)}` }, `${one.aggregateType} ${one.aggregateId}`), part: one.changes / most(state.hottest, "changes"), text: short(one.changes) }))),
        ranking("Most active actors", state.busiest.filter((/** @type {any} */ one) => one.actor).map((/** @type {any} */ one) => ({ name: one.actor, part: one.changes / most(state.busiest, "changes"), text: short(one.changes) }))),
        events && ranking("Events by type", events.byType.filter((/** @type {any} */ one) => !one.eventType.startsWith("gs.")).slice(0, 10).map((/** @type {any} */ one) => ({ name: one.eventType, part: one.count / most(events.byType, "count"), text: short(one.count) }))),
        events && ranking("Events by region", events.byRegion.map((/** @type {any} */ one) => ({ name: h("span", { class: `region hue-${hue(one.region)}` }, one.region), part: one.count / most(events.byRegion, "count"), text: short(one.count) })))));
  }
  await every(5000, signal, look);
}
