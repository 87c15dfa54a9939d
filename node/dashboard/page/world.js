// @ts-check
/** The regions and what lies between them. */
import { every, get, may } from "./api.js";
import { chart } from "./chart.js";
import { h, show } from "./dom.js";
import { bytes, duration, number } from "./format.js";
import { map } from "./map.js";
import { problems } from "./problems.js";
import { processes } from "./standby.js";
import { proof, startProof } from "./proof.js";
import { describe, hue, level, missing, readCluster, remember, verdict } from "./regions.js";

/** @typedef {import("./regions.js").Cluster} Cluster */

const SPAN_MS = 300_000, RATE_MS = 5000;

/** What was seen lately; it outlives a look at another page. @type {{at: number, cluster: Cluster}[]} */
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

function lagChart() {
  const to = seen.at(-1)?.at ?? Date.now(), from = Math.max(to - SPAN_MS, Math.min(seen[0]?.at ?? to, to - 1));
  const last = /** @type {Cluster} */ (seen[seen.length - 1]?.cluster);
  return chart({
    id: "lag", title: "Replication lag (events)", format: number, from, to, least: 10,
    series: last.peers.filter((peer) => !peer.retired).map((peer) => ({
      name: peer.region, hue: hue(peer.region),
      points: seen.filter((one) => one.at >= from).flatMap(({ at, cluster }) => {
        const then = cluster.peers.find((each) => each.region === peer.region);
        return then ? [/** @type {[number, number]} */ ([at, then.lag.events])] : [];
      }),
    })),
  });
}

/** @param {Cluster} cluster */
function table(cluster) {
  return h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Regions" }, h("table", { class: "regions" },
    h("caption", null, `Peers of ${cluster.region}`),
    h("thead", null, h("tr", null, ["Region", "Status", "Round trip", "Outbound lag", "Inbound lag", "Version"].map((name) =>
      h("th", { scope: "col", class: ["Round trip", "Outbound lag", "Inbound lag"].includes(name) ? "figure" : null }, name)))),
    h("tbody", null, cluster.peers.map((peer) => h("tr", { "data-key": peer.region },
      h("th", { scope: "row" }, h("i", { class: `dot hue-${hue(peer.region)}` }), peer.region),
      h("td", null, h("span", { class: `state ${level(peer)}` }, describe(peer))),
      h("td", { class: "figure" }, peer.roundTripMs === null ? "–" : peer.roundTripMs === 0 ? "< 1 ms" : duration(peer.roundTripMs / 1000)),
      h("td", { class: "figure", title: bytes(peer.lag.bytes) }, number(peer.lag.events)),
      h("td", { class: "figure" }, number(missing(cluster, peer))),
      h("td", null, peer.version ?? "–", peer.notice && h("span", { class: "quiet" }, ` ${peer.notice}`)))))));
}

/** @param {HTMLElement} root @param {AbortSignal} signal */
export async function world(root, signal) {
  const check = { sync: /** @type {any} */ (null), error: "" };
  const prove = () => startProof(check, signal, draw);
  /** @type {any} */
  let health = null;
  function draw() {
    const cluster = seen[seen.length - 1]?.cluster;
    if (!cluster || signal.aborted) return;
    const word = verdict(cluster, health?.problems ?? []);
    show(root,
      h("header", { class: `hero ${word.level}` },
        h("div", null, h("div", { role: "status" }, h("h1", null, word.title)), h("p", null, word.text)),
        cluster.peers.length > 0 && may("sync:write") && h("button", { class: "main", onclick: prove, disabled: check.sync?.status === "running" }, "Verify convergence")),
      // An old proof says nothing of a region that is out of reach now.
      (word.level === "ok" || check.sync?.status === "running") && proof(check, cluster.region),
      health && problems(health),
      health && processes(health),
      map(cluster, rates()),
      cluster.peers.length > 0 && h("div", { class: "two" }, lagChart(), table(cluster)));
  }
  await every(1000, signal, async () => {
    [health] = await Promise.all([get("/health", signal), readCluster(signal).then((cluster) => {
      remember(cluster);
      seen.push({ at: Date.now(), cluster });
      while (seen[0] && seen[0].at < Date.now() - SPAN_MS - 5000) seen.shift();
    })]);
    draw();
  });
}
