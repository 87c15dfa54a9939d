// @ts-check
/** The shard that this tab displays, and changes that must reach every shard. */
import { Refused, call, shard } from "./api.js";
import { h } from "./dom.js";
import { list } from "./format.js";

const KEY = "globalstate-shard", PROBE_MS = 10_000;

/** The shard that owns an aggregate: the CRC-32 of its ID up to the first "::", modulo the number of shards. @param {string} id */
export function shardOf(id) {
  let crc = ~0;
  for (const byte of new TextEncoder().encode(id.split("::")[0])) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return (~crc >>> 0) % shard.count;
}

/** The shards that this tab can reach. Without shards, that is one. */
export const reachable = () => (shard.isRouter ? [...Array(shard.count).keys()] : [shard.index]);

/** Only a single shard responds as itself to a request for another shard. @param {number} own @param {number} count */
async function isRouter(own, count) {
  const answer = await fetch("/health/live", { cache: "no-store", headers: { Shard: String((own + 1) % count) }, signal: AbortSignal.timeout(PROBE_MS) })
    .catch(() => { throw new Refused(0, { detail: "The node did not respond." }); });
  return answer.headers.get("Shard") !== `${own}/${count}`;
}

/** Reads /health. The first response from a sharded deployment also determines the tab's shard. */
export async function readHealth() {
  const health = await call("GET", "/health");
  if (!health?.shard || shard.count > 0) return health;
  const { index, count } = health.shard, routed = count > 1 && await isRouter(index, count);
  const wanted = sessionStorage.getItem(KEY) ?? new URLSearchParams(location.search).get("shard") ?? "";
  Object.assign(shard, { count, isRouter: routed, index: routed && /^\d+$/.test(wanted) && Number(wanted) < count ? Number(wanted) : index });
  return shard.index === index ? health : call("GET", "/health");
}

/** Reloads the page, which discards the previous shard's charts and cursors. @param {number} index @param {string} [hash] */
export function switchTo(index, hash = location.hash) {
  sessionStorage.setItem(KEY, String(index));
  history.replaceState(null, "", location.pathname + hash); // the router would load `?shard=I` only from shard I
  location.reload();
}

/** The selector in the header, or a label if there is no choice. @param {string} hash  the page to open in another shard */
export function selector(hash) {
  if (!shard.isRouter) return shard.count > 0 && h("span", { class: "here" }, `shard ${shard.index} of ${shard.count}`);
  return h("select", { class: "shard", "aria-label": "Shard", onchange: (/** @type {Event} */ event) => switchTo(/** @type {HTMLSelectElement} */ (event.target).selectedIndex, hash) },
    reachable().map((index) => h("option", { selected: index === shard.index }, `Shard ${index}`)));
}

/** @param {number[]} indexes */
export const named = (indexes) => (indexes.length === 0 ? "no shard" : `${indexes.length === 1 ? "shard" : "shards"} ${list(indexes.map(String))}`);

/** Completes a statement that holds for these shards. @param {number[]} indexes */
export const within = (indexes) => (shard.count < 2 ? "" : indexes.length === shard.count ? ` in all ${shard.count} shards` : ` in ${named(indexes)}`);

/**
 * Sends a request to every reachable shard, and resolves to the responses in order. If some shards fail, the error names
 * them. A DELETE of something that a shard does not have succeeds, so that it can be repeated.
 * @param {string} method @param {string} path @param {unknown} body @param {{headers?: Record<string, string>, signal?: AbortSignal}} options
 * @param {{condition: Record<string, string>}[]} [previews]  of each shard
 */
export async function callAll(method, path, body, options, previews = []) {
  const of = (/** @type {number} */ place) => ({ ...options, headers: { ...options.headers, ...previews[place]?.condition } });
  if (!shard.isRouter) return [await call(method, path, body, of(0))];
  const results = await Promise.allSettled(reachable().map((index) => call(method, path, body, { ...of(index), shard: index }).catch((error) => {
    if (method !== "DELETE" || !(error instanceof Refused) || error.status !== 404) throw error;
  })));
  const failure = results.find((one) => one.status === "rejected");
  if (failure?.status !== "rejected") return results.map((one) => (one.status === "fulfilled" ? one.value : null));
  const error = failure.reason, having = (/** @type {string} */ status) => reachable().filter((index) => results[index]?.status === status);
  if (error instanceof Refused && having("fulfilled").length > 0) {
    error.message = path.includes("dryRun=true") ? `Nothing was changed, because the validation failed in ${named(having("rejected"))}: ${error.message}`
      : `The change succeeded in ${named(having("fulfilled"))} and failed in ${named(having("rejected"))}. Submit it again to complete it. The first error was: ${error.message}`;
  }
  throw error;
}

/** Reads a path in every reachable shard. @param {string} path @param {AbortSignal} signal */
export const getAll = (path, signal) => Promise.all(reachable().map((index) => call("GET", path, undefined, { signal, shard: index })));

/** For the dialog of a change that goes through `callAll`. @param {string} things  such as "bans" */
export const reachOf = (things) => shard.count > 1 && (shard.isRouter
  ? h("p", null, `Each shard stores its own ${things}. This change is sent to all ${shard.count} shards.`)
  : h("p", { class: "warn" }, `Each shard stores its own ${things}, and this change reaches only shard ${shard.index}. Open the dashboard through the router to change all shards.`));
