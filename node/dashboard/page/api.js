// @ts-check
/** Requests to this node, with the token that this tab was opened with. */
import { parse, stringify, time, violated } from "./format.js";

/** @typedef {"state:read"|"state:write"|"events:read"|"events:write"|"events:consume"|"sync:read"|"sync:write"|"audit:read"|"admin"} Scope */

const KEY = "globalstate-token";

/** What a refusal says to a person. @param {number} status @param {any} problem @returns {string} */
function plain(status, { code, home, detail, field, title, violations }) {
  if (field && /^(must|is|has|does|cannot) /.test(detail)) return `The value of "${field.replace(/^\//, "")}" ${detail}.`; // the field is the subject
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
  const found = new URLSearchParams(location.hash.slice(1)).get("token");
  if (found) {
    sessionStorage.setItem(KEY, found);
    history.replaceState(null, "", location.pathname + location.search + "#/");
  }
}

export const token = () => sessionStorage.getItem(KEY);

/** @param {string | null} value */
export function setToken(value) {
  if (value) sessionStorage.setItem(KEY, value);
  else sessionStorage.removeItem(KEY);
}

/** The shard that requests name, which shard.js sets. `count` is 0 without shards. */
export const shard = { index: 0, count: 0, isRouter: false };

/** True where the node wants no tokens. */
export const open = { value: false };

/** The node's response to GET /me. It is empty while nobody is signed in. @type {{subject?: string, scopes?: Scope[], aggregates?: string[]}} */
export let me = {};

/** Asks the node what the token may do. Any shard can respond. @param {AbortSignal} signal */
export async function identify(signal) {
  [me, open.value] = [{}, false];
  const found = await call("GET", "/me", undefined, { signal, shard: null });
  if (found.playerId) throw new Refused(401, { detail: "It is a player token. Staff need a scope of this API, with the prefix GS_JWKS_SCOPE_PREFIX in a token of an identity provider." });
  [me, open.value] = [found, !token()];
}

/** @param {Scope} scope */
export const may = (scope) => me.scopes?.includes(scope) ?? false;

/**
 * Whether the token has the scope and, if it has aggregate patterns, one that matches. Only a wildcard matches the
 * default ID "*", which therefore stands for all aggregates of the type.
 * @param {Scope} scope @param {string} type
 */
export function mayOn(scope, type, id = "*") {
  const matches = (/** @type {string} */ pattern) => new RegExp(`^${pattern.replace(/[^\w*]/g, "\\$&").replaceAll("*", ".*")}$`).test(`${type}/${id}`);
  return may(scope) && (me.aggregates?.some(matches) ?? true);
}

/** @param {string} type @param {string} id */
export const mayWrite = (type, id) => mayOn("state:write", type, id);

/** Whether the token has the scope and no aggregate patterns. @param {Scope} scope */
export const mayOnAll = (scope) => may(scope) && !me.aggregates;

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
 * @param {{signal?: AbortSignal | undefined, headers?: Record<string, string>, hear?: (data: any) => void, tagged?: (tag: string) => void, shard?: number | null}} [options]
 *   `hear` gets each server-sent event, until the answer ends; `shard` replaces the tab's shard, and null names none
 * @returns {Promise<any>}  the JSON, or text where it is none; null for 204
 */
export async function call(method, path, body, options = {}) {
  /** @type {Record<string, string>} */
  const headers = { ...options.headers };
  const bearer = token();
  if (/[^ -~]/.test(bearer ?? "")) throw new Refused(401, { detail: "A token has no special characters." }); // fetch would throw
  if (bearer) headers["Authorization"] = `Bearer ${bearer}`;
  if (shard.count > 0 && options.shard !== null) headers["Shard"] = String(options.shard ?? shard.index);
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
  if (answer.ok) options.tagged?.((answer.headers.get("Preview-Tag") ?? answer.headers.get("ETag") ?? "").replace(/^W\//, ""));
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

/** Like `call`, for facts that a user confirms. `condition` has the header with which the write requires them. @param {Parameters<typeof call>} request */
export async function preview(...[method, path, body, options]) {
  let tag = "";
  return { facts: await call(method, path, body, { ...options, tagged: (found) => { tag = found; } }), condition: { "If-Match": tag } };
}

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
 * @param {string} path @param {number} ms @param {AbortSignal} signal @param {() => unknown} changed @param {number} [index]  of a shard
 */
export function latest(path, ms, signal, changed, index = shard.index) {
  const resource = { value: /** @type {any} */ (null) };
  every(ms, signal, async () => {
    resource.value = await call("GET", path, undefined, { signal, shard: index }).catch(() => null);
    changed();
  });
  return resource;
}
