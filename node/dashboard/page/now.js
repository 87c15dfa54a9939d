// @ts-check
/** How busy this node is, how fast it answers, and how its parts are. */
import { every, get } from "./api.js";
import { chart } from "./chart.js";
import { h, show } from "./dom.js";
import { bytes, duration, number, short } from "./format.js";
import { parse, quantiles, rate, total } from "./metrics.js";
import { problems } from "./problems.js";
import { processes } from "./standby.js";

/** @typedef {import("./metrics.js").Sample} Sample */
/** @typedef {[number, number]} Point */

const SPAN_MS = 300_000, FIRST_MS = 400, STEP_MS = 2000, ASIDE_MS = 5000;
/** Over how many steps a latency is taken: few requests make a jumpy line. */
const SMOOTH = 5;

/** @type {Sample[]} */
const samples = [];
/** @type {Record<string, Point[]>} */
const lines = { written: [], received: [], requests: [], reads50: [], reads99: [], writes50: [], writes99: [], commit: [] };

const WRITES = ["PUT", "PATCH", "POST", "DELETE"];
const own = ["/cluster", "/health", "/metrics"]; // what this page asks for
/** @param {Record<string, string>} labels */
const isWrite = (labels) => WRITES.includes(labels["method"] ?? "") && /^\/(state|events)/.test(labels["route"] ?? "");
/** @param {Record<string, string>} labels */
const isRead = (labels) => labels["method"] === "GET" && !own.includes(labels["route"] ?? "") && !(labels["route"] ?? "").startsWith("/dashboard");

/** A line begins at the start of its first interval, so one measurement is already visible. @param {string} name @param {number | null | undefined} value @param {number} at */
function note(name, value, at) {
  const line = lines[name] ?? [];
  if (value !== null && value !== undefined && line.length === 0) line.push([samples.at(-2)?.at ?? at, value]);
  if (value !== null && value !== undefined) line.push([at, value]);
  while (line[0] && line[0][0] < at - SPAN_MS) line.shift();
}

/** @param {Sample} sample */
function add(sample) {
  if (sample.at - (samples[samples.length - 1]?.at ?? 0) < FIRST_MS / 2) return; // too short a time for a rate
  samples.push(sample);
  if (samples.length > SMOOTH + 1) samples.shift();
  const before = samples[samples.length - 2], first = samples[0];
  if (!before || !first || first === sample) return;
  note("written", rate(before, sample, "gs_events_local_total"), sample.at);
  note("received", rate(before, sample, "gs_events_remote_total"), sample.at);
  note("requests", rate(before, sample, "gs_http_requests_total"), sample.at);
  const reads = quantiles(first, sample, "gs_http_request_seconds", isRead, [0.5, 0.99]);
  const writes = quantiles(first, sample, "gs_http_request_seconds", isWrite, [0.5, 0.99]);
  note("reads50", reads?.[0], sample.at);
  note("reads99", reads?.[1], sample.at);
  note("writes50", writes?.[0], sample.at);
  note("writes99", writes?.[1], sample.at);
  note("commit", quantiles(first, sample, "gs_store_commit_seconds", () => true, [0.99])?.[0], sample.at);
}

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
    ["Clock", checks.clock?.status, `${duration(Math.abs(checks.clock?.aheadMs ?? 0) / 1000)} ${checks.clock?.aheadMs < 0 ? "behind" : "ahead of"} the peers`],
    ["Live streams", checks.stream?.status, checks.stream?.port ? `port ${checks.stream.port}` : "disabled"],
    ["Disk", size && free / size < 0.05 ? "degraded" : "ok", size ? `${bytes(free)} free of ${bytes(size)}` : "–"]]);
  return h("section", { class: "panel" }, h("h2", null, "Components"), h("table", null, h("tbody", null, rows.map(([name, status, text]) =>
    h("tr", null, h("th", { scope: "row" }, name), h("td", null, h("span", { class: `state ${status === "ok" ? "ok" : status === "off" ? "left" : "away"}` }, status)), h("td", { class: "quiet" }, text))))));
}

/** @param {any} health @param {Sample} sample */
function draw(health, sample) {
  const to = sample.at, first = lines["written"]?.[0]?.[0] ?? to;
  const shared = { from: Math.max(to - SPAN_MS, Math.min(first, to - 1)), to };
  /** @param {string} what @param {(labels: Record<string, string>) => boolean} fits */
  const idle = (what, fits) => {
    const ever = quantiles({ at: 0, values: new Map() }, sample, "gs_http_request_seconds", fits, [0.5, 0.99]);
    return ever ? `No recent ${what}. Since the node started: p50 ${duration(ever[0] ?? 0)}, p99 ${duration(ever[1] ?? 0)}.` : `No ${what} since the node started.`;
  };
  const last = (/** @type {string} */ name) => lines[name]?.[(lines[name]?.length ?? 0) - 1]?.[1];
  const perSecond = (/** @type {number} */ value) => `${short(value)}/s`;
  const line = (/** @type {string} */ id, /** @type {string} */ name, /** @type {string} */ hue, dashed = false) => ({ name, hue, dashed, points: lines[id] ?? [] });
  const facts = /** @type {[string, string, string][]} */ ([["written", "Local events", "/s"], ["received", "Replicated events", "/s"], ["writes99", "Write latency, p99", ""], ["reads99", "Read latency, p99", ""]]);
  return [
    h("header", { class: "top" }, h("h1", null, "Node"), h("p", { class: "quiet" }, `${health.region}, refreshed every 2 seconds`)),
    problems(health),
    processes(health),
    h("dl", { class: "facts" }, facts.map(([id, name, unit]) => {
      const value = last(id);
      return fact(name, value === undefined ? "–" : unit ? number(value >= 100 ? Math.round(value) : Number(value.toFixed(1))) : duration(value), unit && value !== undefined && " per second");
    }), fact("Aggregates", short(total(sample, "gs_aggregates"))), fact("Memory", bytes(total(sample, "gs_resident_bytes")))),
    h("div", { class: "two even" },
      chart({ id: "events", title: "Events per second", format: perSecond, least: 1, ...shared, series: [line("written", "local", "0"), line("received", "replicated", "1")] }),
      chart({ id: "requests", title: "Requests per second", format: perSecond, least: 1, ...shared, series: [line("requests", "all", "2")] }),
      chart({ id: "writes", title: "Write latency", empty: idle("writes", isWrite), format: duration, least: 0.001, ...shared, series: [line("writes50", "p50", "0"), line("writes99", "p99", "0", true), line("commit", "commit p99", "3")] }),
      chart({ id: "reads", title: "Read latency", empty: idle("reads", isRead), format: duration, least: 0.0001, ...shared, series: [line("reads50", "p50", "1"), line("reads99", "p99", "1", true)] })),
    h("div", { class: "two even" }, caches(sample), parts(sample, health))];
}

/** While another page is looked at: the node keeps no past of these figures, and charts should not begin empty. @param {AbortSignal} signal */
export const sampleAside = (signal) => every(ASIDE_MS, signal, () => get("/metrics", signal).then((text) => add(parse(text)), () => {}));

/** @param {HTMLElement} root @param {AbortSignal} signal */
export async function now(root, signal) {
  // Rates need two looks: the first page does not wait two seconds for them.
  if (samples.length < 2) {
    add(parse(await get("/metrics", signal)));
    await new Promise((resolve) => setTimeout(resolve, FIRST_MS));
  }
  await every(STEP_MS, signal, async () => {
    const [text, health] = await Promise.all([get("/metrics", signal), get("/health", signal)]);
    const sample = parse(text);
    add(sample);
    if (!signal.aborted) show(root, ...draw(health, sample));
  });
}
