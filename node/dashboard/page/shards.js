// @ts-check
/** The health of every shard in this region. */
import { Refused, call, every, shard } from "./api.js";
import { h, show } from "./dom.js";
import { fullSentence } from "./problems.js";
import { reachable, switchTo } from "./shard.js";

const POLL_MS = 2000, TIMEOUT_MS = 10_000;

/** @typedef {{status: string, problems?: {detail: string, remedy: string}[]}} Health */

/** @param {number} index @param {Health | null | undefined} health  null: unreachable; undefined: no response yet */
function row(index, health) {
  const problems = health?.problems ?? [];
  const level = health === undefined ? "left" : health?.status === "ok" ? "ok" : health?.status === "degraded" ? "late" : "away";
  return h("tr", { "data-key": index },
    h("th", { scope: "row", class: "nowrap" }, `Shard ${index}`),
    h("td", null, h("span", { class: `state ${level}` }, health === null ? "unreachable" : health?.status ?? "checking")),
    h("td", null, health && problems.length === 0 ? h("span", { class: "quiet" }, "None") : problems.map((one) => h("div", null, fullSentence(one.detail), " ", fullSentence(one.remedy)))),
    h("td", null, index === shard.index ? h("span", { class: "quiet" }, "Selected")
      : h("button", { "aria-label": `Open shard ${index}`, onclick: () => switchTo(index, "#/") }, "Open")));
}

/** @param {HTMLElement} root @param {AbortSignal} signal */
export async function shards(root, signal) {
  /** @type {(Health | null | undefined)[]} */
  const healths = [];
  const draw = () => signal.aborted || show(root,
    h("header", { class: "top" }, h("h1", null, "Shards"),
      h("p", { class: "quiet" }, "Each shard is a separate cluster. Apart from the Cluster page's heading and verification, the other pages display only the selected shard.")),
    h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Shards" }, h("table", null,
      h("thead", null, h("tr", null, ["Shard", "Status in this region", "Health conditions", "Dashboard"].map((name) => h("th", { scope: "col" }, name)))),
      h("tbody", null, reachable().map((index) => row(index, healths[index]))))));
  draw();
  // Each shard has its own loop, so a shard that hangs does not delay the others.
  await Promise.all(reachable().map((index) => every(POLL_MS, signal, async () => {
    healths[index] = await call("GET", "/health", undefined, { shard: index, signal: AbortSignal.timeout(TIMEOUT_MS) }).catch((error) => {
      if (!(error instanceof Refused) && !["TimeoutError", "AbortError"].includes(error.name)) throw error;
      return null;
    });
    draw();
  })));
}
