// @ts-check
/**
 * Looks again when the node's WebSocket (docs/guides/live.md) says that something has changed.
 *
 * The stream is a bell: a round subscribes from now on, looks, and ends with the first change. So nothing falls between
 * two looks, and a region with 50,000 changes a second costs the page what one with a single change does.
 */
import { call, get, open, pause, shard, token, visible } from "./api.js";
import { h } from "./dom.js";

const AGAIN_MS = 2000, IDLE_MS = 30_000, CONNECT_MS = 10_000;
/** A look that was slow is followed by so many times as long without one. */
const REST = 3;

/** @typedef {{type: string, id?: string, prefix?: string}} Selector */

/** @param {AbortSignal} signal @returns {Promise<WebSocket | null>}  null: there are no streams to be had */
async function connect(signal) {
  if ((await get("/health", signal)).checks?.stream?.status !== "ok") return null;
  const query = new URLSearchParams(shard.count > 0 ? { shard: String(shard.index) } : {});
  if (!open.value || token()) query.set("ticket", (await call("POST", "/stream/ticket", undefined, { signal })).ticket);
  const socket = new WebSocket(`${location.origin.replace(/^http/, "ws")}/stream${String(query) && `?${query}`}`);
  const timer = setTimeout(() => socket.close(), CONNECT_MS);
  await new Promise((resolve) => { socket.onopen = socket.onclose = resolve; });
  clearTimeout(timer);
  return socket.readyState === WebSocket.OPEN ? socket : null;
}

/**
 * Aborts `bell` at the next change, or when the connection is lost.
 * @param {WebSocket} socket @param {string} id @param {Selector[]} aggregates @param {AbortController} bell
 * @returns {Promise<boolean>} whether the node listens
 */
function arm(socket, id, aggregates, bell) {
  return new Promise((resolve) => {
    const timer = setTimeout(() => bell.abort(), CONNECT_MS);
    bell.signal.addEventListener("abort", () => {
      if (socket.readyState === WebSocket.OPEN) socket.send(JSON.stringify({ unsubscribe: id }));
      clearTimeout(timer);
      resolve(false);
    });
    socket.onclose = () => bell.abort();
    socket.onmessage = ({ data }) => {
      const { snapshot, change, reset, error } = JSON.parse(String(data));
      if ((change ?? reset ?? error)?.id === id) bell.abort();
      if (snapshot?.id !== id) return;
      clearTimeout(timer);
      resolve(true);
    };
    socket.send(JSON.stringify({ subscribe: { id, aggregates, content: "versions", since: "now" } }));
  });
}

/**
 * Calls `look` at once and after changes, never twice at a time, until `signal` ends it; every 2 seconds where there is
 * no stream. `look` is told which it is, null at first.
 * @param {{aggregates: () => Selector[] | Promise<Selector[]>, calmMs: () => number, idleMs?: number}} wanted
 *   `calmMs`: the least time between two looks; `idleMs`: the most, for what no change announces
 * @param {AbortSignal} signal @param {(live: boolean | null) => Promise<void>} look
 */
export async function follow({ aggregates, calmMs, idleMs = IDLE_MS }, signal, look) {
  let socket = /** @type {WebSocket | null} */ (null), rung = true;
  await look(null);
  try {
    for (let round = 0; await visible(signal); round++) {
      const bell = new AbortController(), names = await aggregates();
      if (names.length > 0 && socket?.readyState !== WebSocket.OPEN) socket = await connect(signal).catch(() => null);
      const live = names.length > 0 && socket !== null && await arm(socket, `r${round}`, names, bell);
      const begun = performance.now();
      await look(live);
      const calm = Math.max(calmMs(), live ? 0 : AGAIN_MS, Math.min(idleMs, REST * (performance.now() - begun)));
      // The log may tell of a change a moment before reads show it: one more look follows the last.
      await Promise.all([pause(calm, signal), live && pause(rung ? AGAIN_MS : idleMs, signal, bell.signal)]);
      rung = bell.signal.aborted;
      bell.abort();
    }
  } finally {
    socket?.close();
  }
}

/** All that has a history, as far as the token may know of it. @param {AbortSignal} signal @returns {Promise<Selector[]>} */
export async function everything(signal) {
  /** @type {{types: {aggregateType: string, volatile: boolean}[]}} */
  const { types } = await get("/state", signal);
  return types.filter((one) => !one.volatile).map((one) => ({ type: one.aggregateType, id: "*" }));
}

/** @param {boolean | null} live */
export const liveMark = (live) => h("span", { class: `state ${live ? "ok" : "left"}` }, live ? "live" : live === null ? "connecting" : "polling");
