// @ts-check
/** Comparing regions: start one, see it go on, and what it proved. */
import { call, every, get, may, shard } from "./api.js";
import { ask } from "./ask.js";
import { h, show } from "./dom.js";
import { ago, bytes, count, duration, hash, json, number, time } from "./format.js";
import { backlogOf, follow, proof, stageOf } from "./proof.js";
import { hue, readCluster } from "./regions.js";
import { within } from "./shard.js";

/** @type {Record<string, [string, string]>} */
const MODES = {
  verify: ["Verify", "Compares the digest of each region's state with that of this region. A region rebuilds an incorrect state from its own signed log."],
  delta: ["Replicate now", "Exchanges missing events immediately, without waiting for the next anti-entropy round."],
  full: ["Repair", "Verifies, and also replaces damaged records of this region's log with copies from other regions."],
  bootstrap: ["Snapshot load", ""], history: ["History verification", ""],
};

/** @param {any} sync */
const running = (sync) => ["queued", "running"].includes(sync.status);

/** @param {any} sync */
function verdict(sync) {
  if (running(sync)) return h("span", { class: "state late" }, `${number(sync.progress.percent)} %`);
  if (sync.status === "cancelled") return h("span", { class: "state left" }, "canceled");
  if (sync.dryRun && sync.status === "completed") return h("span", { class: "state left" }, "dry run");
  return sync.converged ? h("span", { class: "state ok" }, "converged") : sync.status === "failed" ? h("span", { class: "state away" }, sync.error ?? "failed") : h("span", { class: "state late" }, "not converged");
}

/** @param {any} peer */
function peerOf(peer) {
  return h("article", { class: "peer", "data-key": peer.region },
    h("h3", null, h("i", { class: `dot hue-${hue(peer.region)}` }), peer.region),
    h("progress", { max: 100, value: peer.percent, "aria-label": `Progress with ${peer.region}` }),
    h("p", null, peer.error ?? (peer.status === "running" ? `${stageOf(peer)}${peer.etaSeconds ? `, about ${duration(Math.ceil(peer.etaSeconds))} remaining` : ""}` : peer.converged ? "Converged when the job ended" : stageOf(peer))),
    h("dl", { class: "small" },
      [["Received", `${count(peer.eventsReceived, "event")}, ${bytes(peer.bytesReceived)}`], ["Sent", `${count(peer.eventsSent, "event")}, ${bytes(peer.bytesSent)}`],
        ...(backlogOf(peer) > 0 ? [["Still missing", count(backlogOf(peer), "event")]] : []),
        ["Ranges compared", number(peer.rangesCompared)], ["Aggregates that differ", number(peer.aggregatesDiffering)], ["Aggregates repaired", number(peer.aggregatesRepaired)],
        ["Local digest", hash(peer.localDigest)], ["Remote digest", hash(peer.remoteDigest)]].map(([name, value]) => h("div", null, h("dt", null, name), h("dd", null, value)))),
    peer.differences.length > 0 && h("details", null, h("summary", null, count(peer.differences.length, "difference")), h("ul", null, peer.differences.map((/** @type {any} */ one) =>
      h("li", null, `${one.aggregateType} ${one.aggregateId}: `, one.fields.map((/** @type {any} */ field) => `${field.path || "history"}: local ${json(field.local, 40)}, remote ${json(field.remote, 40)}`).join("; "), one.repaired && " (repaired)")))));
}

/** @param {HTMLElement} root @param {AbortSignal} signal @param {string[]} parts */
export async function sync(root, signal, parts) {
  let chosen = parts[0] ?? "";
  /** @type {any[]} */
  let items = [];
  let cluster = await readCluster(signal);
  /** Those whose progress the node is sending. @type {Map<string, import("./proof.js").Check>} */
  const followed = new Map();
  /** @param {string} mode */
  const start = (mode) => async () => {
    const begin = async (options = {}) => { chosen = (await call("POST", "/sync", { mode }, options)).syncId; };
    if (mode === "full") {
      await ask({ title: `Verify and repair all regions${within([shard.index])}?`, button: "Repair", act: ({ options }) => begin(options),
        text: [h("p", null, "Each region rebuilds the aggregates that do not match its own signed log. No region copies state from another region."), h("p", { class: "quiet" }, "Reads and writes continue during the repair.")] });
    } else {
      await begin();
    }
    await look();
  };
  const cancel = () => call("DELETE", `/sync/${chosen}`).then(look);
  async function look() {
    [{ items }, cluster] = await Promise.all([get("/sync", signal), readCluster(signal)]);
    draw();
    const sync = items.find((one) => one.syncId === chosen), check = { sync, error: "", shard: shard.index };
    if (!sync || !running(sync) || followed.has(chosen)) return;
    followed.set(chosen, check);
    follow(check, signal, draw).finally(() => followed.delete(sync.syncId));
  }
  function draw() {
    if (signal.aborted) return;
    items = items.map((one) => followed.get(one.syncId)?.sync ?? one);
    const current = items.find((/** @type {any} */ one) => one.syncId === chosen) ?? items.find(running) ?? items[0];
    chosen = current?.syncId ?? "";
    show(root, h("header", { class: "top" }, h("h1", null, "Sync"), h("p", { class: "quiet" }, "Replication is automatic. Use this page to verify or repair it.")),
      may("sync:write") && h("div", { class: "modes" }, ["verify", "delta", "full"].map((mode) => h("div", null,
        h("button", { class: mode === "verify" ? "main" : "", onclick: start(mode), disabled: items.some((/** @type {any} */ one) => running(one) && one.mode === mode) }, `${MODES[mode]?.[0]}${mode === "full" ? " …" : ""}`), h("p", { class: "quiet" }, MODES[mode]?.[1])))),
      current && h("section", { class: "panel", "data-key": current.syncId },
        h("div", { class: "row" }, h("h2", null, `${MODES[current.mode]?.[0] ?? current.mode}, ${time(current.startedAt)} `), (!current.converged || current.mode === "delta" || current.peers.length === 0) && verdict(current), running(current) && may("sync:write") && h("button", { onclick: cancel }, "Cancel")),
        current.mode !== "delta" && !current.dryRun && current.peers.length > 0 && proof({ sync: current, error: "", shard: shard.index }, cluster),
        h("div", { class: "peers" }, current.peers.map(peerOf))),
      items.length > 1 && h("section", { class: "panel" }, h("h2", null, "Recent jobs"), h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Recent sync jobs" }, h("table", null, h("tbody", null,
        items.map((/** @type {any} */ one) => h("tr", { "data-key": one.syncId, class: one === current ? "chosen" : "" },
          h("th", { scope: "row" }, h("button", { class: "field", onclick: () => { chosen = one.syncId; look(); } }, `${MODES[one.mode]?.[0] ?? one.mode}${one.scheduled ? " (scheduled)" : ""}`)),
          h("td", null, verdict(one)), h("td", { class: "quiet" }, ago(one.startedAt)), h("td", { class: "quiet" }, one.finishedAt ? `took ${duration((Date.parse(one.finishedAt) - Date.parse(one.startedAt)) / 1000)}` : ""))))))));
  }
  // For syncs that others start.
  await every(5000, signal, look);
}
