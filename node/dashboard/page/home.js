// @ts-check
/** The region that decides about an aggregate, where its type has homes; and moving it to another one. */
import { Refused, call, every, get, may } from "./api.js";
import { ask } from "./ask.js";
import { h } from "./dom.js";
import { list, time } from "./format.js";
import { describe, hue, level, readCluster } from "./regions.js";

/**
 * @typedef {import("./dom.js").Child} Child
 * @typedef {import("./regions.js").Cluster} Cluster
 * @typedef {{aggregateType: string, aggregateId: string, region: string | null, since: string | null, agreed: boolean, missing: string[]}} Home
 */

const STEP_MS = 5000;

/** @param {string} region */
const named = (region) => h("b", { class: `region hue-${hue(region)}` }, region);

/** Regions that writes cannot wait for. @param {Cluster | null} cluster @param {string} region */
const away = (cluster, region) => cluster?.peers.find((peer) => peer.region === region && ["away", "left"].includes(level(peer)));

/** Who holds the type's change up, and what to do. @param {Home} home @param {Cluster | null} cluster */
function disagreed({ aggregateType, missing }, cluster) {
  const running = cluster ? missing.filter((region) => !away(cluster, region)) : [];
  const stopped = missing.filter((region) => !running.includes(region));
  return [
    h("p", null, `Homes (owner regions) are not in effect for the type ${aggregateType} until all regions confirm the schema change. Until then, its writes wait or fail.`),
    stopped.map((region) => h("p", { class: "warn", "data-key": region }, named(region), " has not confirmed the change. Start it or restore its network connection. If it is permanently lost, retire it: ", h("code", null, `globalstate retire ${region}`))),
    running.length > 0 && h("p", { class: "quiet" }, `Confirmation from ${list(running)} is pending. This takes a few seconds.`)];
}

/** @param {Home} home @param {Cluster | null} cluster @returns {Child} */
function sentence({ region, since }, cluster) {
  if (region === null) return h("p", { class: "quiet" }, "The home (owner region) of this aggregate is not known yet.");
  const lost = away(cluster, region);
  return [h("p", null, "Home (owner region): ", named(region), h("span", { class: "quiet" }, since ? ` since ${time(since)}` : ", from the first write on")),
    lost && !lost.retired && h("p", { class: "warn" }, `${region} is unavailable (${describe(lost)}). Other regions cannot write to this aggregate until ${region} returns. If you suspend or retire it, another region becomes the home.`)];
}

/**
 * Looks after an aggregate's home until `signal` ends it.
 * @param {{type: string, name: string}} aggregate @param {string} path  of the aggregate @param {AbortSignal} signal @param {() => void} draw
 */
export function homeOf(aggregate, path, signal, draw) {
  /** @type {Home | null} */
  let home = null;
  /** @type {Cluster | null} */
  let cluster = null;
  let moved = "", transfers = 0;

  /** Types without homes are asked about once. */
  async function look() {
    try {
      const before = transfers, found = await get(`${path}/home`, signal);
      if (before !== transfers) return; // the response may be older than the transfer
      home = found;
      if (may("sync:read")) cluster = await readCluster(signal);
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      if (error.status === 404) home = null;
    }
    if (moved !== home?.region) moved = "";
  }
  /** @param {SubmitEvent} event */
  const move = async (event) => {
    event.preventDefault();
    const region = String(new FormData(/** @type {HTMLFormElement} */ (event.target)).get("region"));
    const done = await ask({ title: `Make ${region} the home of ${aggregate.type} ${aggregate.name}?`, button: "Transfer ownership",
      text: [h("p", null, "Ownership moves to ", named(region), " from the region that has it then. The state does not change."),
        h("p", { class: "quiet" }, "A later write in another region can transfer ownership again.")],
      act: async ({ options }) => { home = await call("POST", `${path}/home`, { region }, options); transfers++; } });
    if (done) moved = region;
    draw();
  };
  return {
    /** @param {any} state  a newer one */
    hear: async (state) => { if (state.home && state.home.region !== home?.region) await look(); },
    watch: () => every(STEP_MS, signal, async () => {
      if (home) await look();
      draw();
    }),
    look,
    show: () => {
      const others = may("admin") && home?.agreed && home.region && !away(cluster, home.region) && cluster ?
        [cluster.region, ...cluster.peers.filter((peer) => !away(cluster, peer.region)).map((peer) => peer.region)].filter((region) => region !== home?.region).sort() : [];
      return home && h("section", { class: "panel", "aria-label": "Home", "data-key": "home" },
        h("div", { class: "row" }, h("div", null, home.agreed ? sentence(home, cluster) : disagreed(home, cluster)),
          others.length > 0 && h("form", { class: "buttons", onsubmit: move },
            h("label", null, "New home ", h("select", { name: "region" }, others.map((region) => h("option", { value: region, "data-key": region }, region)))), h("button", null, "Transfer …"))),
        h("p", { class: "quiet", role: "status" }, moved && `Ownership was transferred to ${moved}.`));
    },
  };
}
