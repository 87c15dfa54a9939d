// @ts-check
/** Requests to this node, with the token that this tab was opened with. */
import { parse, stringify, time, violated } from "./format.js";

/** @typedef {"state:read"|"state:write"|"events:read"|"events:write"|"events:consume"|"sync:read"|"sync:write"|"audit:read"|"admin"} Scope */

const KEY = "globalstate-token";

/** What a refusal says to a person. @param {number} status @param {any} problem @returns {string} */
function plain(status, { code, home, detail, title, violations }) {
  if (code === "rule_violated" && violations) return `Nothing was written, because the change violates the schema: ${violated(violations)}.`;
  if (code !== "home_unreachable" || !home) return detail ?? title ?? `The node responded with status ${status}.`;
  return `Nothing was written: the home region ${home.region} has been unreachable since ${home.heard ? time(home.heard) : "this node started"}. ` +
    `Retry when ${home.region} is available. If you suspend or retire it, another region becomes the home.`;
}

/** A refusal of the node (RFC 9457), or a node that cannot be reached (status 0). */
export class Refused extends Error {
  /** @param {number} status @param {any} problem */
  constructor(status, problem) {
    super(plain(status, problem));
    this.status = status;
    this.code = String(problem.code ?? "");
    this.problem = problem;
  }
}

const noResponse = () => new Refused(0, { detail: "The node did not respond." });

/** `#token=…` is kept for this tab, and leaves the address at once. */
export function takeToken() {
  const found = /[#&]token=([^&]+)/.exec(location.hash);
  if (found?.[1]) {
    sessionStorage.setItem(KEY, decodeURIComponent(found[1]));
    history.replaceState(null, "", location.pathname + location.search + "#/");
  }
}

export const token = () => sessionStorage.getItem(KEY);

/** @param {string | null} value */
export function setToken(value) {
  if (value) sessionStorage.setItem(KEY, value);
  else sessionStorage.removeItem(KEY);
}

/** What the token says of itself; the node is who decides. @returns {{sub?: string, scope?: string, exp?: number, aggregates?: unknown}} */
export function claims() {
  try {
    const part = (token() ?? "").split(".")[1] ?? "";
    const bytes = Uint8Array.from(atob(part.replace(/-/g, "+").replace(/_/g, "/")), (c) => c.charCodeAt(0));
    return JSON.parse(new TextDecoder().decode(bytes));
  } catch {
    return {};
  }
}

/** The shard that requests name, which shard.js sets. `count` is 0 without shards. */
export const shard = { index: 0, count: 0, isRouter: false };

/** True where the node wants no tokens. */
export const open = { value: false };

/** @param {Scope} scope */
export function may(scope) {
  const scopes = (claims().scope ?? "").split(" ");
  return open.value || scopes.includes(scope) || scopes.includes("admin");
}

/**
 * Whether the token has the scope and, if it has aggregate patterns, one that matches. Only a wildcard matches the
 * default ID "*", which therefore stands for all aggregates of the type.
 * @param {Scope} scope @param {string} type
 */
export function mayOn(scope, type, id = "*") {
  const patterns = open.value ? undefined : claims().aggregates;
  const matches = (/** @type {string} */ pattern) => new RegExp(`^${pattern.replace(/[^\w*]/g, "\\$&").replaceAll("*", ".*")}$`).test(`${type}/${id}`);
  return may(scope) && (!Array.isArray(patterns) || patterns.some(matches));
}

/** @param {string} type @param {string} id */
export const mayWrite = (type, id) => mayOn("state:write", type, id);

/** Whether the token has the scope and no aggregate patterns. @param {Scope} scope */
export const mayOnAll = (scope) => may(scope) && (open.value || claims().aggregates === undefined);

/** Decisions about the whole cluster require a token without aggregate patterns. */
export const mayAdminister = () => mayOnAll("admin");

/** EventSource cannot send a token. @param {ReadableStream} body @param {(data: any) => void} hear */
async function listen(body, hear) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const lines = (rest + part.value).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) if (line.startsWith("data:")) hear(parse(line.slice(5)));
  }
}

/**
 * @param {string} method @param {string} path @param {unknown} [body]
 * @param {{signal?: AbortSignal | undefined, headers?: Record<string, string>, hear?: (data: any) => void, shard?: number}} [options]
 *   `hear` gets each server-sent event, until the answer ends; `shard` replaces the tab's shard
 * @returns {Promise<any>}  the JSON, or text where it is none; null for 204
 */
export async function call(method, path, body, options = {}) {
  /** @type {Record<string, string>} */
  const headers = { ...options.headers };
  const bearer = token();
  if (bearer) headers["Authorization"] = `Bearer ${bearer}`;
  if (shard.count > 0) headers["Shard"] = String(options.shard ?? shard.index);
  if (method !== "GET") headers["Home"] = "borrow"; // a player's home must not stay in the operator's region
  if (body !== undefined) headers["Content-Type"] = "application/json";
  let answer, text;
  try {
    answer = await fetch(path, {
      method, headers, cache: "no-store", signal: options.signal ?? null,
      body: body === undefined ? null : stringify(body),
    });
  } catch (error) {
    if (options.signal?.aborted) throw error;
    throw noResponse();
  }
  const type = answer.headers.get("Content-Type") ?? "";
  if (options.hear && answer.body && type.includes("event-stream")) return listen(answer.body, options.hear);
  try {
    text = await answer.text();
  } catch (error) {
    throw options.signal?.aborted ? error : noResponse();
  }
  const value = type.includes("json") && text ? parse(text) : text || null;
  // An unhealthy node describes itself at /health. A problem document there is the router's.
  if (!answer.ok && (path !== "/health" || value?.shards !== undefined)) throw new Refused(answer.status, value ?? {});
  return value;
}

/** @param {string} path @param {AbortSignal} [signal] */
export const get = (path, signal) => call("GET", path, undefined, { signal });

/** The path of an aggregate. @param {string} type @param {string} id */
export const at = (type, id) => `${encodeURIComponent(type)}/${encodeURIComponent(id)}`;

/** Until the time is over, or one of the signals ends it. @param {number} ms @param {...AbortSignal} signals */
export function pause(ms, ...signals) {
  return new Promise((resolve) => {
    const timer = setTimeout(done, signals.some((signal) => signal.aborted) ? 0 : ms);
    function done() {
      clearTimeout(timer);
      for (const signal of signals) signal.removeEventListener("abort", done);
      resolve(null);
    }
    for (const signal of signals) signal.addEventListener("abort", done);
  });
}

/** Waits until somebody looks at the tab. False: the page was left. @param {AbortSignal} signal */
export async function visible(signal) {
  while (document.hidden && !signal.aborted) await pause(250, signal);
  return !signal.aborted;
}

/**
 * Calls `step` now and then every `ms` while the page is looked at, until `signal` ends it; never twice at once.
 * @param {number} ms @param {AbortSignal} signal @param {() => Promise<void>} step
 */
export async function every(ms, signal, step) {
  while (await visible(signal)) {
    await step();
    await pause(ms, signal);
  }
}

/**
 * Polls a slow resource beside a page, which does not wait for it. `value` is null until a response arrives, and while
 * the node refuses the request.
 * @param {string} path @param {number} ms @param {AbortSignal} signal @param {() => unknown} changed
 */
export function latest(path, ms, signal, changed) {
  const resource = { value: /** @type {any} */ (null) };
  every(ms, signal, async () => {
    resource.value = await get(path, signal).catch(() => null);
    changed();
  });
  return resource;
}
