// @ts-check
/** The Node page: load, waits, storage and components. */
import { Refused, every, get, latest, mayOnAll } from "./api.js";
import { h, show } from "./dom.js";
import { ago, bytes, duration, number, short } from "./format.js";
import { loadCharts } from "./load.js";
import { parse, total } from "./metrics.js";
import { problems } from "./problems.js";
import { processes } from "./standby.js";
import { storage } from "./storage.js";
import { ranking, slowRequests, whereTimeGoes } from "./waits.js";

/** @typedef {import("./metrics.js").Sample} Sample */

const STEP_MS = 2000, STORAGE_MS = 60_000;

/** @param {string} name @param {Child} value @param {Child} [note] @typedef {import("./dom.js").Child} Child */
const fact = (name, value, note) => h("div", { class: "fact" }, h("dt", null, name), h("dd", null, value, note && h("small", null, note)));

/** @param {Sample} sample */
function caches(sample) {
  const levels = /** @type {[string, string, string][]} */ ([["l1", "Memory", "this process"], ["l2", "Redis", "shared"], ["l3", "Store", "disk"]]);
  const hits = levels.map(([level]) => total(sample, "gs_cache_hits_total", { level }));
  const all = hits.reduce((sum, one) => sum + one, 0);
  const known = new Set((sample.values.get("gs_cache_hits_total") ?? []).map(({ labels }) => labels["level"]));
  return h("section", { class: "panel" }, h("h2", null, "Reads by cache level"),
    h("ol", { class: "bars" }, levels.map(([level, name, what], i) => h("li", null,
      h("span", null, name, " ", h("small", null, what)),
      h("meter", { min: 0, max: 1, value: all ? (hits[i] ?? 0) / all : 0, "aria-label": name }),
      h("b", null, known.has(level) ? (all ? `${number(((hits[i] ?? 0) / all) * 100)} %` : "–") : "off")))),
    h("p", { class: "quiet" }, `${short(all)} state reads since the node started. The memory cache holds ${bytes(total(sample, "gs_cache_bytes", { level: "l1" }))}.`));
}

/** @param {Sample} sample @param {any} health */
function parts(sample, health) {
  const free = total(sample, "gs_disk_free_bytes"), size = total(sample, "gs_disk_size_bytes");
  const words = ["closed", "half-open", "open"];
  const breaker = (/** @type {string} */ dependency) => (sample.values.get("gs_breaker_state") ?? []).find(({ labels }) => labels["dependency"] === dependency);
  const checks = health.checks ?? {};
  const rows = /** @type {[string, string, string][]} */ ([
    ["Store", checks.store?.status, `${checks.store?.engine}; circuit breaker ${words[breaker("store")?.value ?? 0]}`],
    ["Redis", checks.cache?.status, checks.cache?.redis ? `circuit breaker ${words[breaker("redis")?.value ?? 0]}; ${duration(checks.cache.redis.roundTripMs / 1000)} round trip` : "not configured"],
    ["Peers", checks.gossip?.status, `${checks.gossip?.peersAlive} of ${checks.gossip?.peersConfigured} reachable`],
    ["Clock", checks.clock?.status, !checks.clock?.aheadMs ? "no offset from the peers" : `${duration(Math.abs(checks.clock?.aheadMs ?? 0) / 1000)} ${checks.clock?.aheadMs < 0 ? "behind" : "ahead of"} the peers`],
    ["Live streams", checks.stream?.status, checks.stream?.status === "ok" ? "at /stream" : "disabled"],
    ["Disk", size && free / size < 0.05 ? "degraded" : "ok", size ? `${bytes(free)} free of ${bytes(size)}` : "–"]]);
  return h("section", { class: "panel" }, h("h2", null, "Components"), h("table", null, h("tbody", null, rows.map(([name, status, text]) =>
    h("tr", null, h("th", { scope: "row" }, name), h("td", null, h("span", { class: `state ${status === "ok" ? "ok" : status === "off" ? "left" : "away"}` }, status)), h("td", { class: "quiet" }, text))))));
}

/** @param {Sample | null} sample @param {any} stored */
function facts(sample, stored) {
  const backupAge = sample?.values.get("gs_backup_age_seconds")?.[0]?.value;
  return h("dl", { class: "facts" },
    sample && [fact("Aggregates", short(total(sample, "gs_aggregates"))), fact("Memory", bytes(total(sample, "gs_resident_bytes")))],
    stored && fact("Storage", bytes(stored.bytes), stored.estimatedBytesAtRetention !== null && ` about ${bytes(stored.estimatedBytesAtRetention)} at retention`),
    sample && fact("Last backup", backupAge === undefined ? "none" : ago(Date.now() - backupAge * 1000)));
}

/** @param {{health: any, sample: Sample | null, intervals: import("./load.js").Interval[], requests: any, stored: any}} node */
function draw({ health, sample, intervals, requests, stored }) {
  return [
    h("header", { class: "top spread" }, h("h1", null, "Node"), h("p", { class: "quiet" }, health.region), facts(sample, stored)),
    problems(health),
    processes(health),
    h("div", { class: "two wide-left wider" }, loadCharts(intervals), whereTimeGoes(intervals)),
    requests && slowRequests(requests.slow),
    stored && storage(stored),
    requests && h("div", { class: "three" },
      ranking("Most awaited", "Estimated wait", requests.mostAwaited, (one) => duration(one.estimatedWaitMs / 1000)),
      ranking("Most read", "Estimated reads", requests.mostRead, (one) => short(one.estimatedReads)),
      stored && ranking("Largest", "Memory", stored.largest, (one) => bytes(one.memoryBytes))),
    sample && h("div", { class: "two even" }, caches(sample), parts(sample, health))];
}

/** A proxy can reserve the metrics for Prometheus. @param {unknown} error */
function withoutMetrics(error) {
  if (error instanceof Refused && [403, 404].includes(error.status)) return null;
  throw error;
}

/** @param {HTMLElement} root @param {AbortSignal} signal */
export async function now(root, signal) {
  const seesAggregates = mayOnAll("events:read");
  /** @type {Omit<Parameters<typeof draw>[0], "stored"> | null} */
  let node = null;
  /** @type {() => unknown} */
  const redraw = () => node && !signal.aborted && show(root, ...draw({ ...node, stored: stored?.value }));
  const stored = seesAggregates ? latest("/analytics/storage", STORAGE_MS, signal, redraw) : null;
  await every(STEP_MS, signal, async () => {
    const [sample, health, { intervals }, requests] = await Promise.all([get("/metrics", signal).then(parse, withoutMetrics), get("/health", signal),
      get("/analytics/load", signal), seesAggregates && get("/analytics/requests", signal)]);
    node = { health, sample, intervals, requests };
    redraw();
  });
}
