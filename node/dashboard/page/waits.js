// @ts-check
/** Where the requests' time goes, which requests were slow, and which aggregates are in demand. */
import { h } from "./dom.js";
import { count, duration, list, time } from "./format.js";
import { aggregateLink } from "./links.js";
import { table } from "./table.js";

const RECENT_MS = 300_000, KINDS_SHOWN = 5, SLOW_SHOWN = 8;

/** The kinds of `Server-Timing`. @type {Record<string, string>} */
const KINDS = {
  queue: "Waiting in a queue", load: "Loading state", home: "Waiting for a home", rights: "Waiting for rights", causal: "Waiting for a causal token",
  lua: "Running Lua", commit: "Waiting for the commit", regions: "Waiting for other regions", work: "Processing", client: "Waiting for the client",
};

/** @param {Record<string, number>} waits */
const longestFirst = (waits) => Object.entries(waits).sort((a, b) => b[1] - a[1]);

/** @param {import("./load.js").Interval[]} intervals */
export function whereTimeGoes(intervals) {
  const last = Date.parse(intervals.at(-1)?.end ?? "");
  /** @type {Record<string, number>} */
  const sums = {};
  for (const { waits } of intervals.filter((one) => last - Date.parse(one.end) < RECENT_MS)) {
    for (const [kind, ms] of Object.entries(waits)) sums[kind] = (sums[kind] ?? 0) + ms;
  }
  const all = Object.values(sums).reduce((sum, ms) => sum + ms, 0);
  return h("section", { class: "panel", "aria-label": "Where the time goes" }, h("h2", null, "Where the time goes ", h("small", null, "last 5 minutes")),
    all === 0 ? h("p", { class: "quiet" }, "No request has waited.") : h("ol", { class: "bars" }, longestFirst(sums).slice(0, KINDS_SHOWN).map(([kind, ms]) =>
      h("li", { title: duration(ms / 1000) }, h("span", null, KINDS[kind] ?? kind), h("meter", { min: 0, max: all, value: ms, "aria-label": KINDS[kind] ?? kind }),
        h("b", null, `${Math.round((ms / all) * 100)} %`)))));
}

/** @param {any} request  an entry of `slow` in GET /analytics/requests */
function slowRow(request) {
  const [kind, ms] = longestFirst(request.waits)[0] ?? ["work", request.ms];
  return h("tr", { "data-key": `${request.time} ${request.requestId}` },
    h("td", null, time(request.time)),
    h("td", { title: `Request ${request.requestId}` }, h("code", null, `${request.method} ${request.action ? `/actions/${request.action}` : request.route.replace("{}/{}", "TYPE/ID").replace(/(?<=state\/)\{}/, "TYPE").replaceAll("{}", "NAME")}`), ` ${request.status}`,
      request.traceId && h("small", { class: "trace" }, `Trace ${request.traceId}`)),
    h("td", { class: "figure" }, duration(request.ms / 1000)),
    h("td", null, `${KINDS[kind] ?? kind}, ${duration(ms / 1000)}`, request.regions.length > 0 && ` (${list(request.regions)})`),
    h("td", null, request.aggregates.map((/** @type {any} */ one, /** @type {number} */ i) => [i > 0 && ", ", aggregateLink(one)])));
}

/** @param {any[]} slow */
export function slowRequests(slow) {
  const columns = ["Time", "Request", "Duration", "Longest part", "Aggregates"];
  return h("section", { class: "panel" }, h("h2", null, "Slow requests ", h("small", null, "the five slowest of each minute")),
    slow.length === 0 ? h("p", { class: "quiet" }, "No request has taken 50 ms in the last hour.") : table("Slow requests", columns, slow.slice(0, SLOW_SHOWN).map(slowRow), ["Duration"]),
    slow.length > SLOW_SHOWN && h("details", null, h("summary", null, count(slow.length - SLOW_SHOWN, "earlier request")),
      table("Earlier slow requests", columns, slow.slice(SLOW_SHOWN).map(slowRow), ["Duration"])));
}

/** @param {string} title @param {string} column @param {any[]} aggregates @param {(aggregate: any) => string} figure */
export const ranking = (title, column, aggregates, figure) => h("section", { class: "panel" }, h("h2", null, title),
  aggregates.length === 0 ? h("p", { class: "quiet" }, "There are none yet.") : table(title, ["Aggregate", column], aggregates.slice(0, KINDS_SHOWN).map((one) =>
    h("tr", null, h("td", null, aggregateLink(one)), h("td", { class: "figure" }, figure(one)))), [column]));
