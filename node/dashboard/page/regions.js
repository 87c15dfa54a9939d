// @ts-check
/** What the node says of the cluster, and what that means in a sentence. */
import { call, shard } from "./api.js";
import { count, duration, list } from "./format.js";

/**
 * @typedef {{region: string, to: string, since: string, returning: boolean}} Drain
 * @typedef {{region: string, state: "voting" | "closing" | "suspended" | "returning", heir: string}} Suspension
 * @typedef {{region: string, address: string, state: string, retired: boolean, suspended: boolean, reach: string, via: string | null,
 *   silentMs: number | null, roundTripMs: number | null, version: string | null, notice: string | null,
 *   lag: {events: number, bytes: number, seconds: number}, vector: Record<string, number>, location: string | null,
 *   drain?: Drain | undefined}} Peer
 * @typedef {{region: string, vector: Record<string, number>, retired: boolean, location: string | null, peers: Peer[],
 *   drains: Drain[], fenced: boolean, suspension: Suspension | null,
 *   origins: Record<string, string>, counters: Record<string, number>}} Cluster
 * @typedef {"ok" | "late" | "away" | "left"} Level
 * @typedef {import("./problems.js").Condition} Condition
 * @typedef {{level: Level, title: string, text: string, cause?: {detail: string, remedy: string} | undefined}} Verdict
 */

const LATE_SECONDS = 3;

/** The health conditions of a region that lacks events. */
const BEHIND = ["behind", "catching_up", "left_behind"];

/** @param {AbortSignal} signal @param {number} [index]  of a shard @returns {Promise<Cluster>} */
export async function readCluster(signal, index = shard.index) {
  /** @type {Cluster} */
  const cluster = await call("GET", "/cluster", undefined, { signal, shard: index });
  for (const peer of cluster.peers) peer.drain = cluster.drains.find((drain) => drain.region === peer.region);
  return cluster;
}

/** Regions keep their colour on every page. @type {string[]} */
let names = [];

/** Region names by origin, the hexadecimal ID of an incarnation. @type {Map<string, string>} */
const origins = new Map();

/** @param {Cluster} cluster */
export function remember(cluster) {
  for (const [name, origin] of Object.entries(cluster.origins)) origins.set(origin, name);
  names = [cluster.region, ...cluster.peers.map((peer) => peer.region)].sort();
}

export const regionNames = () => names;

/** A region for display. The node names it "eu-west", "eu-west~1a2b" (an earlier incarnation) or by origin. @param {string} name */
export const regionLabel = (name) => (/^[0-9a-f]{32}$/.test(name) ? origins.get(name) ?? "another region" : name).replace(/~[0-9a-f]+$/, " (earlier incarnation)");

/** "0" to "7"; for an earlier life of a region, that of the region. @param {string} region */
export function hue(region) {
  const at = names.indexOf(region.split("~")[0] ?? region);
  return String(at < 0 ? 7 : at % 7);
}

/** @param {Peer} peer @returns {Level} */
export function level(peer) {
  if (peer.retired || (peer.state === "left" && (peer.drain || peer.suspended))) return "left";
  if (peer.state !== "alive" || peer.reach === "none") return "away";
  return peer.lag.seconds > LATE_SECONDS ? "late" : "ok";
}

/** Events that the peer has and this region has not. @param {Cluster} cluster @param {Peer} peer */
export function missing(cluster, peer) {
  return Object.entries(peer.vector).reduce((sum, [name, seq]) => sum + Math.max(0, seq - (cluster.vector[name] ?? seq)), 0);
}

/** @param {Peer} peer */
export function describe(peer) {
  if (peer.suspended) return level(peer) === "away" || level(peer) === "left" ? "suspended" : "returning";
  if (peer.drain) return `${peer.drain.returning ? "returning" : "drained"}${peer.state === "alive" ? "" : ", not running"}`;
  switch (level(peer)) {
    case "left": return "retired";
    case "away": return peer.state === "left" ? "stopped" : peer.silentMs === null ? "never connected" : `unreachable for ${duration(peer.silentMs / 1000)}`;
    case "late": return `lagging by ${count(peer.lag.events, "event")}`;
    default: return peer.reach === "indirect" ? `reachable through ${peer.via}` : peer.reach === "oneWay" ? "one-way connection" : "up to date";
  }
}

/** @param {Suspension} suspension @returns {{level: Level, title: string, text: string}} */
function suspended({ region, state, heir }) {
  if (state === "suspended") {
    return { level: "late", title: `${region} is suspended`,
      text: `${heir} uses its homes and rights, so its players continue in the other regions. ${region} returns by itself when it is reachable again.` };
  }
  return state === "returning"
    ? { level: "late", title: `${region} is returning from a suspension`, text: `${heir} readmits ${region} once it has caught up.` }
    : { level: "away", title: `${region} is being suspended`, text: `Writes that need its homes or rights fail until ${heir} has taken them over.` };
}

/** @param {string[]} regions @param {string} state */
const are = (regions, state) => `${list(regions)} ${regions.length === 1 ? "is" : "are"} ${state}`;

/** The state of replication in one line, and what it means in another.
 * @param {Cluster} cluster @param {Condition[]} conditions  the `problems` of /health
 * @returns {{level: Level, title: string, text: string}} */
function replication(cluster, conditions) {
  const homes = conditions.filter((one) => one.code === "home_unreachable").map((one) => one.region ?? "");
  const lockout = homes.length > 0 ? `Writes that need a home in ${list(homes)} fail, so their players are locked out. ` : "";
  const of = (/** @type {Level} */ wanted) => cluster.peers.filter((peer) => level(peer) === wanted);
  const away = of("away").filter((peer) => !peer.drain), late = of("late"), ok = of("ok");
  const here = [cluster.region, ...ok.map((peer) => peer.region)];
  const { suspension } = cluster;
  if (cluster.fenced && suspension?.region !== cluster.region) {
    return { level: "away", title: `${cluster.region} is fenced`,
      text: "No other region has responded or confirmed its log lately, so it rejects writes that need a home or rights, and its timers wait. Reads and other writes continue." };
  }
  // A further failure matters more than the suspension.
  if (suspension && [...away.map((peer) => peer.region), ...homes].every((region) => region === suspension.region)) return suspended(suspension);
  if (away.length > 0) {
    return { level: "away", title: are(away.map((peer) => peer.region), away.every((peer) => peer.state === "left") ? "stopped" : "unreachable"),
      text: `${lockout}${list(here)} ${here.length > 1 ? "serve" : "serves"} reads, and writes that need no home or rights from an unreachable region. ` +
        "Writes from both sides merge automatically when the connection is restored" +
        (cluster.peers.filter((peer) => !peer.retired).length < 2 ? "." // a suspension needs three regions
          : ", unless a region is suspended first, which can lose its unreplicated writes. That can happen automatically to a region that sets GS_SUSPEND_AFTER.") };
  }
  if (homes.length > 0) {
    return { level: "away", title: `Homes in ${list(homes)} are unavailable`, text: `${lockout}Reads and other writes continue.` };
  }
  if (cluster.drains.length > 0) {
    return { level: "late", title: are(cluster.drains.map((drain) => drain.region), "drained"),
      text: cluster.drains.map(({ region, to, returning }) => `${region} rejects writes, and ${to} uses its homes and rights. ` +
        (returning ? "It returns when all regions are linked." : "A restart or globalstate drain --end brings it back.")).join(" ") };
  }
  const behind = [...conditions.some((one) => BEHIND.includes(one.code)) ? [cluster.region] : [], ...late.map((peer) => peer.region)];
  if (behind.length > 0) return { level: "late", title: are(behind, "catching up"), text: late.map((peer) => `${peer.region} is ${describe(peer)}.`).join(" ") };
  if (cluster.peers.length === 0) return { level: "ok", title: "One region", text: "This node has no peers." };
  return { level: "ok", title: `${here.length} regions are up to date`, text: "" };
}

/**
 * The state of the worst region of one shard. `cause` is the health condition that explains it.
 * @param {Cluster} cluster @param {{status: string, problems?: Condition[]}} health
 * @param {{regions: {region: string, status: string}[], findings: import("./problems.js").Finding[]} | null} diagnosis @returns {Verdict}
 */
export function verdict(cluster, health, diagnosis) {
  const conditions = health.problems ?? [], down = conditions.filter((one) => ["peer_failed", "store_away"].includes(one.code));
  if (diagnosis?.regions.some((one) => one.status === "unknown" && cluster.peers.some((peer) => peer.region === one.region && peer.reach === "direct"))) diagnosis = null; // it predates a region's return
  const ill = [{ region: cluster.region, status: health.status }, ...diagnosis?.regions.slice(1) ?? []].filter((one) => ["degraded", "down"].includes(one.status));
  let word = replication(cluster, conditions);
  if (word.level !== "away" && down.length > 0) return { level: "away", title: `${list(down.map((one) => one.region ?? cluster.region))} cannot write`, text: "", cause: down[0] };
  if (word.level === "ok" && ill.length > 0) word = { level: "late", title: are(ill.map((one) => one.region), "degraded"), text: "" };
  const isNamed = (/** @type {string | null} */ region) => word.title.split(/,? /).includes(region ?? cluster.region);
  const reported = diagnosis?.findings.filter((one) => one.consequence.endsWith("as a problem") && one.regions.some(isNamed)) ?? [];
  const [cause] = [...conditions.filter((one) => isNamed(one.region)), ...health.status === "ok" ? [] : conditions, ...reported];
  return { ...word, cause: word.level === "ok" ? undefined : cause };
}
