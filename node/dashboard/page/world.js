// @ts-check
/** The regions and what lies between them. */
import { every, get, latest, may, mayAdminister } from "./api.js";
import { h, show } from "./dom.js";
import { ago, bytes, duration, number } from "./format.js";
import { lagChart } from "./load.js";
import { map } from "./map.js";
import { findings } from "./problems.js";
import { processes } from "./standby.js";
import { proof, startProof } from "./proof.js";
import { describe, hue, level, missing, readCluster, remember, verdict } from "./regions.js";

/** @typedef {import("./regions.js").Cluster} Cluster */

const RATE_MS = 5000, SLOW_POLL_MS = 10_000;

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
    const report = diagnosis?.regions.find((one) => one.region === region), status = peer ? report?.status : health.status;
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

/** @param {HTMLElement} root @param {AbortSignal} signal */
export async function world(root, signal) {
  const check = { sync: /** @type {any} */ (null), error: "" };
  const prove = () => startProof(check, signal, draw);
  /** @type {any} */
  let health = null;
  const diagnosis = mayAdminister() ? latest("/doctor", SLOW_POLL_MS, signal, draw) : null;
  const load = latest("/analytics/load", SLOW_POLL_MS / 2, signal, draw);
  function draw() {
    const cluster = seen[seen.length - 1]?.cluster;
    if (!cluster || !health || signal.aborted) return;
    const word = verdict(cluster, health.problems ?? []);
    show(root,
      h("header", { class: `hero ${word.level}` },
        h("div", null, h("div", { role: "status" }, h("h1", null, word.title)), h("p", null, word.text)),
        cluster.peers.length > 0 && may("sync:write") && h("button", { class: "main", onclick: prove, disabled: check.sync?.status === "running" }, "Verify convergence")),
      // An old proof says nothing of a region that is out of reach now.
      (word.level === "ok" || check.sync?.status === "running") && proof(check, cluster.region),
      regions(cluster, health, diagnosis?.value),
      findings(health, diagnosis?.value),
      processes(health),
      h("div", { class: "two wide-left wider" }, map(cluster, rates()), cluster.peers.length > 0 && load.value && lagChart(load.value.intervals)));
  }
  await every(1000, signal, async () => {
    [health] = await Promise.all([get("/health", signal), readCluster(signal).then((cluster) => {
      remember(cluster);
      seen.push({ at: Date.now(), cluster });
      while (seen[0] && seen[0].at < Date.now() - RATE_MS) seen.shift();
    })]);
    draw();
  });
}
