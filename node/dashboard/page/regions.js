// @ts-check
/** What the node says of the cluster, and what that means in a sentence. */
import { get } from "./api.js";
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
 */

const LATE_SECONDS = 3;

/** @param {AbortSignal} signal @returns {Promise<Cluster>} */
export async function readCluster(signal) {
  /** @type {Cluster} */
  const cluster = await get("/cluster", signal);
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
  if (peer.retired || peer.state === "left") return "left";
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
    case "left": return peer.retired ? "retired" : "shut down";
    case "away": return peer.silentMs === null ? "never connected" : `unreachable for ${duration(peer.silentMs / 1000)}`;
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

/** The state of the world in one line, and what it means in another.
 * @param {Cluster} cluster @param {{code: string, region: string}[]} conditions  the `problems` of /health
 * @returns {{level: Level, title: string, text: string}} */
export function verdict(cluster, conditions) {
  const homes = conditions.filter((one) => one.code === "home_unreachable").map((one) => one.region);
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
    return { level: "away", title: `${list(away.map((peer) => peer.region))} ${away.length === 1 ? "is" : "are"} unreachable`,
      text: `${lockout}${list(here)} ${here.length > 1 ? "serve" : "serves"} reads, and writes that need no home or rights from an unreachable region. ` +
        "Writes from both sides merge automatically when the connection is restored" +
        (cluster.peers.filter((peer) => !peer.retired).length < 2 ? "." // a suspension needs three regions
          : ", unless a region is suspended first, which can lose its unreplicated writes. That can happen automatically to a region that sets GS_SUSPEND_AFTER.") };
  }
  if (homes.length > 0) {
    return { level: "away", title: `Homes in ${list(homes)} are unavailable`, text: `${lockout}Reads and other writes continue.` };
  }
  if (cluster.drains.length > 0) {
    return { level: "late", title: `${list(cluster.drains.map((drain) => drain.region))} ${cluster.drains.length === 1 ? "is" : "are"} drained`,
      text: cluster.drains.map(({ region, to, returning }) => `${region} rejects writes, and ${to} uses its homes and rights. ` +
        (returning ? "It returns when all regions are linked." : "A restart or globalstate drain --end brings it back.")).join(" ") };
  }
  if (late.length > 0) {
    return { level: "late", title: `${list(late.map((peer) => peer.region))} ${late.length === 1 ? "is" : "are"} catching up`, text: "" };
  }
  if (cluster.peers.length === 0) return { level: "ok", title: "One region", text: "This node has no peers." };
  return { level: "ok", title: `${here.length} regions are up to date`, text: "" };
}
