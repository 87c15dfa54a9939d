// @ts-check
/** The proof that regions agree: one hash over all of the state, of each, at the same events. */
import { Refused, call, get, pause } from "./api.js";
import { h } from "./dom.js";
import { count, hash, list, number } from "./format.js";

/** @typedef {{sync: any, error: string}} Check */

/** Labels for those values of `stage` that are not self-explanatory. @type {Record<string, string>} */
const STAGES = {
  linking: "connecting", "asking for a snapshot": "requesting a snapshot", "fetching what a start needs": "fetching recovery data",
  "waiting for a second region's word": "waiting for confirmation from a second region", installing: "installing the snapshot",
  "comparing roots": "comparing root digests", descending: "locating differences", examining: "comparing aggregates",
  "repairing here": "repairing the local replica", "repairing there": "repairing the remote replica", "checking again": "verifying the repair",
};

/** @param {{stage: string}} peer */
export const stageOf = ({ stage }) => STAGES[stage] ?? stage;

/** The number of events that one of the two regions still lacks. @param {{lacking?: {here: number, there: number}}} peer */
export const backlogOf = ({ lacking }) => (lacking ? lacking.here + lacking.there : 0);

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
  return h("li", { class: equal && backlogOf(peer) === 0 ? "equal" : peer.error ? "failed" : "" },
    h("div", { class: "digests" },
      h("span", null, here), h("code", { title: peer.localDigest }, hash(peer.localDigest)),
      h("span", null, peer.region), h("code", { title: peer.remoteDigest }, hash(peer.remoteDigest))),
    h("p", null, equal ? `Identical after the same ${count(events, "event")}${backlogOf(peer) > 0 ? `, with ${number(backlogOf(peer))} more to replicate` : ""}` : peer.error ? peer.error
      : peer.localDigest ? `${count(peer.aggregatesDiffering, "aggregate")} differ${peer.aggregatesDiffering === 1 ? "s" : ""}` : `${stageOf(peer)} …`));
}

/** @param {Check} check @param {string} here */
export function proof(check, here) {
  const sync = check.sync;
  if (check.error) return h("p", { class: "error", role: "alert" }, check.error);
  if (!sync) return null;
  const over = !["queued", "running"].includes(sync.status);
  const equal = sync.peers.filter((/** @type {any} */ peer) => peer.converged && peer.localDigest && peer.localDigest === peer.remoteDigest);
  const task = sync.peers.some(backlogOf) ? "Replicating missing events" : "Comparing all aggregates";
  return h("section", { class: `proof ${over ? (equal.length === sync.peers.length ? "ok" : "bad") : "busy"}`, "aria-live": "polite", "aria-label": "Verification" },
    h("h2", null, !over ? `${task}: ${number(sync.progress.percent)} %`
      : equal.length === sync.peers.length ? "Converged: all regions have identical state"
        : `Convergence is not confirmed for ${list(sync.peers.filter((/** @type {any} */ peer) => !equal.includes(peer)).map((/** @type {any} */ peer) => peer.region))}`),
    !over && h("progress", { max: 100, value: sync.progress.percent, "aria-label": "Progress" }),
    h("ul", null, sync.peers.map((/** @type {any} */ peer) => pair(peer, here))),
    over && h("p", { class: "quiet" }, "Each digest is a hash of all aggregates. Both regions compute it over the same set of events. ",
      h("a", { href: `#/sync/${sync.syncId}` }, "Details")));
}
