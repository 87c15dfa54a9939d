// @ts-check
/** Exports and erases a whole player, and displays that erasure with the shared aggregates that it has not changed. */
import { Refused, at, call, mayAdminister, preview as read, shard } from "./api.js";
import { InvalidInput, ask } from "./ask.js";
import { h, saveJson, show } from "./dom.js";
import { exact, readAll } from "./erasure.js";
import { count, time } from "./format.js";
import { aggregateLink } from "./links.js";
import { callAll, getAll, reachable } from "./shard.js";

/** The player has the first of these that a shard reports. @type {Record<string, string>} */
const STATUSES = {
  present: "has data of this player that no erasure covers.", running: "is removing the player's values from disk.",
  retained: "still has values in signed events, which only retention removes.", completed: "has completed the removal from disk.",
};

/** @param {string} name  a `sub` or a player ID @param {string} verb */
const pathOf = (name, verb) => `/players/${encodeURIComponent(name)}/${verb}`;

/** Joins the reports of the shards. @param {any[]} parts */
const join = (parts) => ({
  ...parts[0], own: parts.flatMap((part) => part.own), shared: parts.flatMap((part) => part.shared),
  status: Object.keys(STATUSES).find((status) => parts.some((part) => part.status === status)),
  gaps: [...new Set(parts.flatMap((part) => part.gaps)), ...shard.count > 1 && !shard.isRouter ? [`This covers only shard ${shard.index}. Open the dashboard through the router to cover all shards.`] : []],
});

/** The report, if the player was erased. The node searches the log for it, so this reads the record first. @param {string} name @param {string} id @param {AbortSignal} signal */
export async function readErasure(name, id, signal) {
  const isErased = await call("GET", `/state/gs.erased_subject/${id}?fields=/at`, undefined, { signal }).then(() => true, (error) => {
    if (error instanceof Refused && [403, 404].includes(error.status)) return false;
    throw error;
  });
  return !isErased ? null : mayAdminister() ? join(await getAll(pathOf(name, "erase"), signal)) : {};
}

/** A link in a dialog would change the page behind it. @param {any} item */
const plainName = (item) => h("span", { class: "name" }, `${item.aggregateType} ${item.aggregateId}`);

/** @param {string} label @param {any[]} items @param {(item: any) => Node} name @param {(item: any) => string | false} [remark] */
const listOf = (label, items, name, remark) => items.length > 0 && [h("h3", null, label),
  h("ul", { class: "holdings", "aria-label": label }, items.map((item) => h("li", null, name(item), remark && h("small", null, remark(item)))))];

/** @param {any} report */
const gapsOf = (report) => report.gaps.map((/** @type {string} */ gap) => h("p", { class: "warn" }, gap));

/** @param {any} report  of `readErasure` */
export const erasureSection = (report) => h("section", { class: "panel", "aria-label": "Erasure", "data-key": "erasure" }, h("h2", null, "Erasure"),
  !report.status ? h("p", null, "This player was erased. The details require a token with the scope admin.") : [
    report.erasures.map((/** @type {any} */ one) => h("p", null, `Erased by ${one.erasedBy} at ${time(one.erasedAt)}. Reason: `, h("bdi", null, one.reason))),
    h("p", { role: "status", class: report.status === "retained" && "warn" }, `The region ${report.region} ${STATUSES[report.status]}`), gapsOf(report),
    listOf("Shared aggregates, which were not changed", report.shared, aggregateLink),
    report.shared.length > 0 && h("p", { class: "quiet" }, "Open one to remove the player's entry. Its history keeps the entry until retention, unless you erase the aggregate."),
    listOf("The player's own aggregates", report.own, aggregateLink, (item) => ` ${item.status}`)]);

/** @param {string} name @param {string} id @param {string} title */
export const exportPlayer = (name, id, title) => ask({
  title: `Export the player ${title}?`, button: "Download",
  text: h("p", null, "The file contains everything that this region has about the player's own aggregates, events and requests. It also lists the shared aggregates that the player has written to."),
  act: async ({ options }) => {
    const all = await Promise.all(reachable().map((index) => readAll(pathOf(name, "export"), { ...options, shard: index })));
    const [shared, gaps, parts] = ["shared", "gaps", "parts"].map((list) => all.flatMap((one) => one[list]));
    saveJson(`${id}.json`, JSON.stringify({ ...all[0], shared, gaps, parts }, exact, 1));
  },
});

/** Rejects if the node cannot give a complete preview. @param {string} name @param {string} title @param {AbortSignal} signal */
export async function erasePlayer(name, title, signal) {
  const text = h("div", { class: "ask-text" });
  /** @type {Awaited<ReturnType<typeof read>>[]} */
  let previews = [];
  async function refresh() {
    previews = await Promise.all(reachable().map((index) => read("GET", pathOf(name, "erase"), undefined, { signal, shard: index })));
    const preview = join(previews.map((one) => one.facts)), own = preview.own.filter((/** @type {any} */ item) => item.status === "present");
    show(text, h("p", null, `Every region erases ${count(own.length, "aggregate")}, and hides the player in earlier events and requests. An erasure cannot be undone, and revokes no token.`),
      gapsOf(preview), listOf("Will be erased", own, plainName, (item) => (item.removal === "delete" ? " is deleted, so that the player can sign up again" : item.blocksSignUp && " cannot be created again, even after a new sign-up")),
      listOf("Shared, and will not be changed", preview.shared, plainName),
      h("p", { class: "quiet" }, "These lists and the reason are retained permanently, so do not put personal data into the reason."));
  }
  await refresh();
  return ask({
    title: `Erase the player ${title}?`, button: "Erase permanently", danger: true, text, refresh,
    controls: h("label", null, "Enter “erase” to confirm", h("input", { name: "confirm", required: true, autocomplete: "off", spellcheck: "false" })),
    act: async ({ reason, form, options }) => {
      if (form.get("confirm") !== "erase") throw new InvalidInput("Enter the word “erase” to confirm the erasure.");
      const result = join(await callAll("POST", pathOf(name, "erase"), { reason }, options, previews));
      for (const item of result.wasSplit ? result.own : []) {
        if (item.removal === "erase") await callAll("POST", `/state/${at(item.aggregateType, item.aggregateId)}/erase`, { reason }, options);
      }
    },
  });
}
