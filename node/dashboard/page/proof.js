// @ts-check
/** The proof that regions agree: one hash over all of the state, of each, at the same events. */
import { Refused, call, get, pause } from "./api.js";
import { h } from "./dom.js";
import { count, hash, list, number } from "./format.js";

/** @typedef {{sync: any, error: string}} Check */

/** Starts a comparison and follows it. @param {Check} check @param {AbortSignal} signal @param {() => void} draw */
export async function startProof(check, signal, draw) {
  check.error = "";
  try {
    check.sync = await call("POST", "/sync", { mode: "verify" }, { signal });
    await follow(check, signal, draw);
  } catch (error) {
    if (signal.aborted) return;
    check.error = error instanceof Refused ? error.message : String(error);
    draw();
  }
}

/** Until it is over. @param {Check} check @param {AbortSignal} signal @param {() => void} draw */
export async function follow(check, signal, draw) {
  while (!signal.aborted && ["queued", "running"].includes(check.sync.status)) {
    draw();
    const path = `/sync/${check.sync.syncId}`;
    await call("GET", `${path}?watch=1`, undefined, { signal, hear: (sync) => {
      if (sync.syncId) check.sync = sync;
      draw();
    } }).catch(() => pause(1000, signal)); // a node that has no thread to spare is asked again
    check.sync = await get(path, signal);
  }
  draw();
}

/** Both digests of a comparison, one above the other, so that eyes can compare them too. @param {any} peer @param {string} here */
function pair(peer, here) {
  const equal = peer.localDigest !== null && peer.localDigest === peer.remoteDigest;
  const events = Object.values(peer.vector ?? {}).reduce((/** @type {number} */ sum, /** @type {any} */ seq) => sum + seq, 0);
  return h("li", { class: equal ? "equal" : peer.error ? "failed" : "" },
    h("div", { class: "digests" },
      h("span", null, here), h("code", { title: peer.localDigest }, hash(peer.localDigest)),
      h("span", null, peer.region), h("code", { title: peer.remoteDigest }, hash(peer.remoteDigest))),
    h("p", null, equal ? `Equal, after the same ${count(events, "event")}` : peer.error ? peer.error
      : peer.localDigest ? `${count(peer.aggregatesDiffering, "aggregate")} differ${peer.aggregatesDiffering === 1 ? "s" : ""}` : `${peer.stage} …`));
}

/** @param {Check} check @param {string} here */
export function proof(check, here) {
  const sync = check.sync;
  if (check.error) return h("p", { class: "error", role: "alert" }, check.error);
  if (!sync) return null;
  const over = !["queued", "running"].includes(sync.status);
  const equal = sync.peers.filter((/** @type {any} */ peer) => peer.localDigest && peer.localDigest === peer.remoteDigest);
  return h("section", { class: `proof ${over ? (equal.length === sync.peers.length ? "ok" : "bad") : "busy"}`, "aria-live": "polite", "aria-label": "Proof" },
    h("h2", null, !over ? `Comparing all of the state: ${number(sync.progress.percent)} %`
      : equal.length === sync.peers.length ? "Proved: the states are the same, bit for bit"
        : `${list(sync.peers.filter((/** @type {any} */ peer) => !equal.includes(peer)).map((/** @type {any} */ peer) => peer.region))}: no proof`),
    !over && h("progress", { max: 100, value: sync.progress.percent, "aria-label": "Progress" }),
    h("ul", null, sync.peers.map((/** @type {any} */ peer) => pair(peer, here))),
    over && h("p", { class: "quiet" }, "Each line is one hash over every aggregate, as both regions had it at the same events. ",
      h("a", { href: `#/sync/${sync.syncId}` }, "Details")));
}
