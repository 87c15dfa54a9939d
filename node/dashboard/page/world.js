// @ts-check
/** The regions and what lies between them. */
import { Refused, call, every, latest, may, mayAdminister, shard } from "./api.js";
import { h, show } from "./dom.js";
import { ago, bytes, duration, number } from "./format.js";
import { lagChart } from "./load.js";
import { map } from "./map.js";
import { findings, fullSentence } from "./problems.js";
import { processes } from "./standby.js";
import { proof, startProof } from "./proof.js";
import { describe, hue, level, missing, readCluster, remember, verdict } from "./regions.js";
import { reachable, within } from "./shard.js";

/** @typedef {import("./regions.js").Cluster} Cluster */

const RATE_MS = 5000, SLOW_POLL_MS = 10_000;
const WORST_FIRST = ["away", "late", "left", "ok"];

/** The recent responses, from which rates are computed. @type {{at: number, cluster: Cluster}[]} */
const seen = [];

/** Events a second that each region writes. */
function rates() {
  const last = seen[seen.length - 1];
  const first = last && seen.find((one) => last.at - one.at <= RATE_MS);
  /** @type {Record<string, number>} */
  const found = {};
  if (!last || !first || last === first) return found;
  for (const [name, seq] of Object.entries(last.cluster.vector)) {
    const before = first.cluster.vector[name];
    if (before !== undefined) found[name] = ((seq - before) * 1000) / (last.at - first.at);
  }
  return found;
}

/** @param {string} status  of /health, or "unknown" */
const healthLevel = (status) => (status === "ok" ? "ok" : status === "unknown" ? "left" : status === "degraded" ? "late" : "away");

/** @param {Cluster} cluster @param {any} health @param {{regions: any[]} | null | undefined} diagnosis */
function regions(cluster, health, diagnosis) {
  const figure = (/** @type {string} */ text, title = "") => h("td", { class: "figure", title: title || null }, text);
  const row = (/** @type {string} */ region, /** @type {import("./regions.js").Peer | null} */ peer) => {
    const report = diagnosis?.regions.find((one) => one.region === region), status = !peer ? health.status : peer.state === "alive" ? report?.status : "unknown";
    return h("tr", { "data-key": region },
      h("th", { scope: "row" }, h("i", { class: `dot hue-${hue(region)}` }), region),
      h("td", null, status ? h("span", { class: `state ${healthLevel(status)}` }, status) : "–"),
      h("td", null, peer ? h("span", { class: `state ${level(peer)}` }, describe(peer)) : h("span", { class: "quiet" }, "this node")),
      figure(!peer || peer.roundTripMs === null ? "–" : peer.roundTripMs === 0 ? "< 1 ms" : duration(peer.roundTripMs / 1000)),
      peer ? [figure(number(peer.lag.events), bytes(peer.lag.bytes)), figure(number(missing(cluster, peer)))] : [figure("–"), figure("–")],
      figure(!report?.version ? "–" : report.backupAgeSeconds === null ? "none" : ago(Date.now() - report.backupAgeSeconds * 1000)),
      h("td", null, (peer ?? health).version ?? "–", peer?.notice && h("span", { class: "quiet" }, ` ${peer.notice}`)));
  };
  const figures = ["Round trip", "Outbound lag", "Inbound lag", "Last backup"];
  return h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Regions" }, h("table", { class: "regions" },
    h("thead", null, h("tr", null, ["Region", "Health", "Replication", ...figures, "Version"].map((name) =>
      h("th", { scope: "col", class: figures.includes(name) ? "figure" : null }, name)))),
    h("tbody", null, row(cluster.region, null), cluster.peers.map((peer) => row(peer.region, peer)))));
}

/** The worst item, and the shards whose items have the same label.
 * @template {{shard: number}} T @param {T[]} items @param {(item: T) => number} rank @param {(item: T) => unknown} label @returns {[T, number[]]} */
function worst(items, rank, label) {
  const first = /** @type {T} */ ([...items].sort((a, b) => rank(a) - rank(b))[0]);
  return [first, items.filter((one) => label(one) === label(first)).map((one) => one.shard)];
}

/** From the worst result to the best. A shard that has yet to respond counts as running. @param {import("./proof.js").Check} check */
const rankOf = ({ error, sync }) => (error ? 0 : !sync?.finishedAt ? 2 : sync.converged ? 3 : 1);

/** @param {HTMLElement} root @param {AbortSignal} signal */
export async function world(root, signal) {
  const shards = reachable().map((index) => ({
    shard: index, cluster: /** @type {Cluster | null} */ (null), health: /** @type {any} */ (null), failure: "",
    diagnosis: mayAdminister() ? latest("/doctor", SLOW_POLL_MS, signal, draw, index) : null,
    sync: /** @type {any} */ (null), error: "", isOutdated: false,
    word: /** @type {import("./regions.js").Verdict} */ ({ level: "left", title: "Checking the regions", text: "" }),
  }));
  const load = latest("/analytics/load", SLOW_POLL_MS / 2, signal, draw);
  function draw() {
    const { cluster, health, diagnosis } = shards.find((one) => one.shard === shard.index) ?? {};
    if (!cluster || signal.aborted) return;
    for (const one of shards) {
      const before = one.word.title;
      if (one.failure) one.word = { level: "away", title: `${cluster.region} is unavailable`, text: one.failure };
      else if (one.cluster) one.word = verdict(one.cluster, one.health, one.diagnosis?.value);
      if (one.word.title !== before && (one.sync?.finishedAt || one.error)) Object.assign(one, { isOutdated: true, error: "" });
    }
    const [{ word }, affected] = worst(shards, (one) => WORST_FIRST.indexOf(one.word.level), (one) => one.word.title);
    const [check, checked] = worst(shards, (one) => rankOf(one) - (one.isOutdated ? 0.5 : 0), (one) => `${rankOf(one)} ${one.isOutdated}`);
    show(root,
      h("header", { class: `hero ${word.level}` },
        h("div", null, h("div", { role: "status" }, h("h1", null, word.title, within(affected))), h("p", null, word.text),
          word.cause && h("p", { class: "remedy" }, fullSentence(word.cause.detail), " ", h("b", null, fullSentence(word.cause.remedy)))),
        cluster.peers.length > 0 && may("sync:write") && h("button", { class: "main", disabled: shards.some((one) => one.sync?.status === "running" && !one.error),
          onclick: () => shards.forEach((one) => startProof(one, signal, draw)) }, "Verify convergence")),
      proof(check, check.cluster ?? cluster, checked),
      shard.isRouter && h("p", { class: "quiet" }, `The rest of this page shows shard ${shard.index}.`),
      regions(cluster, health, diagnosis?.value),
      findings(health, diagnosis?.value),
      processes(health),
      h("div", { class: "two wide-left wider" }, map(cluster, rates()), cluster.peers.length > 0 && load.value && lagChart(load.value.intervals)));
  }
  // Each shard has its own loop, so a shard that hangs does not delay the others.
  await Promise.all(shards.map((one) => every(one.shard === shard.index ? 1000 : 3000, signal, async () => {
    const limited = one.shard === shard.index ? signal : AbortSignal.any([signal, AbortSignal.timeout(SLOW_POLL_MS)]);
    try {
      [one.health, one.cluster, one.failure] = await Promise.all([call("GET", "/health", undefined, { signal: limited, shard: one.shard }), readCluster(limited, one.shard), ""]);
    } catch (error) {
      if (one.shard === shard.index) throw error;
      one.failure = `${error instanceof Refused ? fullSentence(error.message) : "The node did not respond."} Start its node, or check the router.`;
    }
    if (one.shard === shard.index && one.cluster) {
      remember(one.cluster);
      seen.push({ at: Date.now(), cluster: one.cluster });
      while (seen[0] && seen[0].at < Date.now() - RATE_MS) seen.shift();
    }
    draw();
  })));
}
