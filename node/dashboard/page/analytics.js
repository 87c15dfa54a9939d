// @ts-check
/** What changes, how fast, what comes next, and what is odd. */
import { at, every, get } from "./api.js";
import { chart } from "./chart.js";
import { h, show } from "./dom.js";
import { ago, bytes, count, duration, number, short } from "./format.js";
import { hue } from "./regions.js";

/** @type {[string, string, number][]} */
const WINDOWS = [["1m", "Minute", 60e3], ["1h", "Hour", 36e5], ["24h", "Day", 864e5]];
const DAY_STEP_MS = 30_000;

/** @type {Record<string, string>} */
const MEASURES = { size: "in one event", sum: "in a day", speed: "events in ten seconds" };

/** What has been asked, to draw the past beside the forecast. @type {Map<string, [number, number][]>} */
const pasts = new Map();

/** @param {string} name @param {{name: import("./dom.js").Child, part: number, text: string}[]} items */
const ranking = (name, items) => h("section", { class: "panel" }, h("h2", null, name), items.length === 0 ? h("p", { class: "quiet" }, "None stands out.") : h("ol", { class: "bars" }, items.map((item) =>
  h("li", null, h("span", { class: "clip" }, item.name), h("meter", { min: 0, max: 1, value: item.part, "aria-label": "Share of the greatest" }), h("b", null, item.text)))));

/** @param {any} one */
const keyOf = (one) => `${one.actor} ${one.aggregateId} ${one.path} ${one.measure}`;

/** @param {any} one */
const anomaly = (one) => h("li", { class: "trouble", "data-key": keyOf(one) },
  h("h3", null, one.actor, " · ", h("a", { href: `#/state/${at(one.aggregateType, one.aggregateId)}` }, `${one.aggregateType} ${one.aggregateId}`), one.path && ` · ${one.path.slice(1)}`),
  h("p", null, `${short(one.seen)} ${MEASURES[one.measure] ?? ""}, where ${short(one.expected)} is the most that is usual: ${number(Math.round(one.score))} times as much.`),
  h("p", { class: "quiet" }, `${one.eventType}, ${ago(one.since)}. A place to look, and no proof.`));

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
    const past = [...(pasts.get(key) ?? []), /** @type {[number, number]} */ ([now, state.changesPerSecond])].filter(([when]) => when > now - length);
    pasts.set(key, past);
    const ahead = state.forecast.changesPerSecond.map((/** @type {any} */ one) => ({ ...one, at: Date.parse(one.at) }));
    const most = (/** @type {any[]} */ items, /** @type {string} */ name) => Math.max(1, ...items.map((item) => item[name]));
    const choice = (/** @type {string} */ name, /** @type {string} */ value, /** @type {string} */ current, /** @type {(value: string) => void} */ pick) =>
      h("button", { "aria-pressed": String(value === current), onclick: () => { pick(value); look(); } }, name);
    show(root, h("header", { class: "top row" }, h("h1", null, "Analytics"), h("span", { class: "buttons aside", role: "group", "aria-label": "Window" },
      WINDOWS.map(([value, name]) => choice(name, value, window, (next) => { window = next; }))),
    h("span", { class: "buttons", role: "group", "aria-label": "Where" }, choice("All regions", "cluster", scope, (next) => { scope = next; }), choice("This region", "region", scope, (next) => { scope = next; }))),
      h("dl", { class: "facts" }, [["Changes", short(state.changed)], ["A second", number(Number(state.changesPerSecond.toPrecision(3)))], ["Aggregates changed", short(state.distinct.aggregates)], ["By", count(state.distinct.actors, "subject")],
        ["Size of a change", state.bytes.p50 === null ? "–" : bytes(state.bytes.p50)], ...(events?.latencyMs.visible ?? []).filter((/** @type {any} */ one) => one.p50 !== null).map((/** @type {any} */ one) => [`Delay from ${one.region}`, duration(Math.max(1, one.p50) / 1000)])]
        .map(([name, value]) => h("div", { class: "fact" }, h("dt", null, name), h("dd", null, value)))),
      state.since && h("p", { class: "quiet" }, `Everything is counted since ${ago(state.since)}.`),
      ahead.length > 0 ? chart({ id: `forecast ${key}`, title: "Changes a second, and what is expected", format: (value) => `${short(value)}/s`, from: Math.min(past[0]?.[0] ?? now, ahead[0].at), to: ahead[ahead.length - 1].at, least: 1,
        note: "the band holds nine of ten steps", series: [{ name: "so far", hue: "0", points: past }, { name: "expected", hue: "2", dashed: true, points: ahead.map((/** @type {any} */ one) => [one.at, one.expected]), band: ahead.map((/** @type {any} */ one) => [one.at, one.low, one.high]) }] })
        : h("p", { class: "quiet" }, "A forecast comes after two minutes of changes."),
      h("section", { class: "panel" }, h("h2", null, "Odd in the last day"), odd.length === 0 ? h("p", null, h("span", { class: "state ok" }, "Nobody gains or changes far more than is usual.")) : h("ul", { class: "cards" }, odd.map(anomaly))),
      h("div", { class: "two even" },
        ranking("Hottest aggregates", state.hottest.map((/** @type {any} */ one) => ({ name: h("a", { href: `#/state/${at(one.aggregateType, one.aggregateId)}` }, `${one.aggregateType} ${one.aggregateId}`), part: one.changes / most(state.hottest, "changes"), text: short(one.changes) }))),
        ranking("Who changes most", state.busiest.map((/** @type {any} */ one) => ({ name: one.actor, part: one.changes / most(state.busiest, "changes"), text: short(one.changes) }))),
        events && ranking("Events by type", events.byType.slice(0, 10).map((/** @type {any} */ one) => ({ name: one.eventType, part: one.count / most(events.byType, "count"), text: short(one.count) }))),
        events && ranking("Events by region", events.byRegion.map((/** @type {any} */ one) => ({ name: h("span", { class: `region hue-${hue(one.region)}` }, one.region), part: one.count / most(events.byRegion, "count"), text: short(one.count) })))));
  }
  await every(5000, signal, look);
}
