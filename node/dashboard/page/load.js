// @ts-check
/** The node's load in the last hour, as charts. */
import { chart } from "./chart.js";
import { h } from "./dom.js";
import { ago, duration, number, short } from "./format.js";

/**
 * @typedef {"requests" | "rejected" | "failed" | "localEvents" | "remoteEvents" | "lagEvents"} Counter
 * @typedef {"readP50" | "readP99" | "writeP50" | "writeP99" | "commitP99"} Latency
 * @typedef {{end: string, ms: number, waits: Record<string, number>} & Record<Counter, number> & Record<Latency, number | null>} Interval
 *   an interval of GET /analytics/load
 */

/** A line begins at the start of its first interval, so one interval is already visible.
 * @param {Interval[]} intervals @param {(interval: Interval) => number | null} valueOf @returns {[number, number][]} */
function points(intervals, valueOf) {
  return intervals.flatMap((one, i) => {
    const value = valueOf(one), end = Date.parse(one.end), before = intervals[i - 1];
    if (value === null) return [];
    return /** @type {[number, number][]} */ (before && valueOf(before) !== null ? [[end, value]] : [[end - one.ms, value], [end, value]]);
  });
}

/** @param {Interval[]} intervals */
function span(intervals) {
  const first = intervals[0], last = intervals.at(-1), to = last ? Date.parse(last.end) : Date.now();
  return { from: first ? Date.parse(first.end) - first.ms : to - 1, to };
}

/** @param {Interval[]} intervals */
export function loadCharts(intervals) {
  const rate = (/** @type {Counter} */ key, /** @type {string} */ name, /** @type {string} */ hue) =>
    ({ name, hue, points: points(intervals, (one) => (one[key] * 1000) / one.ms) });
  const latency = (/** @type {Latency} */ key, /** @type {string} */ name, /** @type {string} */ hue, dashed = false) =>
    ({ name, hue, dashed, points: points(intervals, (one) => (one[key] === null ? null : one[key] / 1000)) });
  const rates = { ...span(intervals), format: (/** @type {number} */ value) => `${short(value)}/s`, least: 1 };
  const times = { ...span(intervals), format: duration, least: 0.001 }, since = ago(rates.from);
  return h("div", { class: "charts" },
    chart({ id: "requests", title: "Requests", ...rates, series: [rate("requests", "all", "2"), rate("rejected", "4xx", "3"), rate("failed", "5xx", "away")] }),
    chart({ id: "events", title: "Events", ...rates, series: [rate("localEvents", "local", "0"), rate("remoteEvents", "replicated", "1")] }),
    chart({ id: "writes", title: "Write latency", ...times, empty: `No writes since ${since}.`,
      series: [latency("writeP50", "p50", "0"), latency("writeP99", "p99", "0", true), latency("commitP99", "commit p99", "3")] }),
    chart({ id: "reads", title: "Read latency", ...times, empty: `No reads since ${since}.`,
      series: [latency("readP50", "p50", "1"), latency("readP99", "p99", "1", true)] }));
}

/** @param {Interval[]} intervals */
export const lagChart = (intervals) => chart({ id: "lag", title: "Replication lag (events)", format: number, least: 10, ...span(intervals),
  series: [{ name: "slowest peer", hue: "0", points: points(intervals, (one) => one.lagEvents) }] });
