// @ts-check
/** The proof that regions agree: one hash over all of the state, of each, at the same events. */
import { Refused, call, pause, shard } from "./api.js";
import { h } from "./dom.js";
import { ago, count, hash, list, number } from "./format.js";
import { level } from "./regions.js";
import { switchTo, within } from "./shard.js";

/** @typedef {{sync: any, error: string, shard: number, isOutdated?: boolean}} Check  `isOutdated`: the cluster's state has changed since it ended */

const CURRENT_MS = 60_000;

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
  Object.assign(check, { sync: null, error: "", isOutdated: false });
  try {
    check.sync = await call("POST", "/sync", { mode: "verify" }, { signal, shard: check.shard });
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
    await call("GET", `${path}?watch=1`, undefined, { signal, shard: check.shard, hear: (sync) => {
      if (sync.syncId) check.sync = sync;
      draw();
    } }).catch(() => pause(1000, signal)); // a node that has no thread to spare is asked again
    check.sync = await call("GET", path, undefined, { signal, shard: check.shard });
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

/** A proof is current for a minute, and only while the regions that it confirms are up to date.
 * @param {Check} check @param {import("./regions.js").Cluster} cluster @param {number[]} [shards]  those with the same result */
export function proof(check, cluster, shards = [check.shard]) {
  const sync = check.sync, where = within(shards);
  if (check.error) return h("p", { class: "error", role: "alert" }, `The verification failed${where}. ${check.error}`);
  if (!sync) return null;
  const over = !["queued", "running"].includes(sync.status), link = `#/sync/${sync.syncId}`;
  const regionsOf = (/** @type {boolean} */ wanted) => sync.peers.filter((/** @type {any} */ peer) =>
    wanted === Boolean(peer.converged && peer.localDigest && peer.localDigest === peer.remoteDigest)).map((/** @type {any} */ peer) => peer.region);
  const equal = regionsOf(true), others = regionsOf(false), members = cluster.peers.filter((peer) => !peer.retired);
  const isOutdated = over && (check.isOutdated || Date.now() - Date.parse(sync.finishedAt) > CURRENT_MS || members.some((peer) => equal.includes(peer.region) && level(peer) !== "ok"));
  const who = members.every((peer) => equal.includes(peer.region)) ? "all regions" : list([cluster.region, ...equal]);
  const what = `identical state${sync.aggregateTypes.length > 0 ? ` for ${list(sync.aggregateTypes)}` : ""}${where}`;
  const task = sync.peers.some(backlogOf) ? "Replicating missing events" : "Comparing all aggregates";
  return h("section", { class: `proof ${!over ? "busy" : isOutdated ? "outdated" : others.length === 0 ? "ok" : "bad"}`, "aria-label": "Verification" },
    h("h2", { "aria-live": "polite" }, !over ? `${task}${where}: ${number(sync.progress.percent)} %`
      : others.length > 0 ? `${isOutdated ? "Outdated: convergence was" : "Convergence is"} not confirmed for ${list(others)}${where}`
        : isOutdated ? `Outdated: ${who} had ${what}` : `Converged: ${who} have ${what}`),
    !over && h("progress", { max: 100, value: sync.progress.percent, "aria-label": "Progress" }),
    !isOutdated && h("ul", null, sync.peers.map((/** @type {any} */ peer) => pair(peer, cluster.region))),
    over && h("p", { class: "quiet" }, `The verification ended ${ago(sync.finishedAt)}. `, isOutdated ? "Verify again for a current result. " : "Each digest is a hash of all aggregates, over the same events in both regions. ",
      h("a", { href: link, onclick: check.shard === shard.index ? null : () => switchTo(check.shard, link) }, "Details")));
}
