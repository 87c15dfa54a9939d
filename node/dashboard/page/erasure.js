// @ts-check
/** Exports and erases one aggregate and its player, and displays an erased aggregate. */
import { Refused, at, call, every, get, mayAdminister, mayOn, shard } from "./api.js";
import { InvalidInput, ask } from "./ask.js";
import { h, saveJson, show } from "./dom.js";
import { count, time } from "./format.js";
import { isPlayerId } from "./players.js";
import { callAll, named, reachable } from "./shard.js";

/** @typedef {{type: string, id: string}} Aggregate */

const POLL_MS = 2000, LISTS = ["events", "conflicts", "violations", "audit"];

/** @param {Aggregate} aggregate */
export const mayErase = ({ type, id }) => !type.startsWith("gs.") && mayOn("admin", type, id);

/** @param {unknown} error */
export const isErased = (error) => error instanceof Refused && error.code === "erased";

/** Integers beyond 2⁵³ are written as strings, because a JSON reader would round them. @param {string} _name @param {unknown} value */
const exact = (_name, value) => (typeof value === "bigint" ? String(value) : value);

/** Joins all pages of an export. @param {string} path @param {Parameters<typeof call>[3]} options */
async function readAll(path, options) {
  const { next, ...all } = await call("GET", path, undefined, options);
  for (let cursor = next; cursor !== null;) {
    const more = await call("GET", `${path}?cursor=${encodeURIComponent(cursor)}`, undefined, options);
    for (const name of LISTS) all[name]?.push(...more[name]);
    cursor = more.next;
  }
  return all;
}

/** What a subject has done in all reachable shards. @param {string} subject @param {Parameters<typeof call>[3]} options */
async function readSubject(subject, options) {
  const parts = await Promise.all(reachable().map((index) => readAll(`/subjects/${encodeURIComponent(subject)}/export`, { ...options, shard: index })));
  return { subject, events: parts.flatMap((part) => part.events), audit: parts.flatMap((part) => part.audit) };
}

/** The checkbox that extends an action to the aggregate's player. @param {string} text */
const playerOption = (text) => mayAdminister() && [
  h("label", { class: "check" }, h("input", { type: "checkbox", name: "player", checked: true }), text),
  shard.count > 1 && !shard.isRouter && h("p", { class: "warn" }, `This covers only shard ${shard.index}. Open the dashboard through the router to cover all shards.`)];

/** Saves one JSON file. @param {Aggregate} aggregate @param {string | null} player  the subject of its player */
export const download = ({ type, id }, player) => ask({
  title: `Export ${type} ${id}?`, button: "Download",
  text: [h("p", null, "The file contains everything that this region has about the aggregate: its state, events, conflicts, violations and audit log entries."),
    player && playerOption(`Include all events and requests of ${player}. This reads the whole log, which can take a long time.`)],
  act: async ({ form, options }) => {
    const all = await readAll(`/state/${at(type, id)}/export`, options);
    if (player && form.has("player")) all.player = await readSubject(player, options);
    saveJson(`${type}-${id}.json`, JSON.stringify(all, exact, 1));
  },
});

/** @param {Aggregate} aggregate @param {string | null} player  the subject of its player */
export const erase = ({ type, id }, player) => ask({
  title: `Erase ${type} ${id}?`, button: "Erase permanently", danger: true,
  text: [h("p", null, "Every region erases the aggregate's state and history, and rejects all later writes to this ID. An erasure cannot be undone."),
    h("p", { class: "warn" }, "The type, the ID and the reason are retained permanently, so do not put personal data into the reason."),
    isPlayerId(id) && h("p", { class: "warn" }, `The ID is a player ID. If this person signs up again, no ${type} can be created under it.`),
    id.includes("::") && isPlayerId(id.split("::")[0] ?? "") && h("p", null, "If an account points to this aggregate, delete the account afterward, so that the person can sign up again."),
    player && playerOption(`Also hide ${player} as the actor of all earlier events and requests. The signed log keeps the actor until retention, and the player's other aggregates and token are not affected.`),
    !player && shard.count > 1 && h("p", null, "This erases one aggregate. To erase the data of a subject's events in all shards, run ", h("code", null, "globalstate erase --actor"), " against each region's router."),
    h("label", null, `Enter ${id} to confirm`, h("input", { name: "confirm", required: true, autocomplete: "off", spellcheck: "false" }))],
  act: async ({ reason, form, options }) => {
    if (form.get("confirm") !== id) throw new InvalidInput(`Enter the ID ${id} to confirm the erasure.`);
    // The subject goes first, because an erased aggregate no longer names its player. Players' events have no data to remove, so one request per shard is enough.
    if (player && form.has("player")) await callAll("POST", `/subjects/${encodeURIComponent(player)}/erase`, {}, options);
    const path = `/state/${at(type, id)}/erase`, decision = await call("POST", path, { reason }, options);
    if (decision.needsAllShards) await callAll("POST", path, { reason }, options);
    return decision;
  },
});

/** The progress in this region. After a split it covers all shards, and `missing` lists those that do not confirm the erasure. @param {string} path @param {AbortSignal} signal */
async function readProgress(path, signal) {
  const progress = await get(path, signal);
  if (!progress.needsAllShards || !shard.isRouter) return progress;
  const parts = await Promise.all(reachable().map((index) => call("GET", path, undefined, { signal, shard: index }).catch(() => null)));
  return {
    ...progress, missing: reachable().filter((index) => !parts[index]),
    status: ["running", "retained"].find((status) => parts.some((part) => (part?.status ?? "running") === status)) ?? "completed",
    unsealedEvents: Math.max(...parts.map((part) => part?.unsealedEvents ?? 0)),
  };
}

/** @param {any} progress  of `readProgress` */
const details = (progress) => [
  progress.erasedAt && h("p", null, `Erased${progress.erasedBy ? ` by ${progress.erasedBy}` : ""} at ${time(progress.erasedAt)}. Reason: `, h("bdi", null, progress.reason)),
  h("p", { role: "status" }, `The removal from disk is ${progress.status === "completed" ? "complete" : progress.status === "retained" ? "incomplete" : "running"} in ${progress.region}.`),
  progress.waitsFor && h("p", null, `It waits until ${progress.awaitedRegions.join(" or ") || "another region"} has `,
    progress.waitsFor === "snapshot" ? "loaded its snapshot." : "received the erasure."),
  progress.needsAllShards && (!shard.isRouter || progress.missing.length > 0) && h("p", { class: "warn" },
    shard.isRouter ? `The erasure is not confirmed by ${named(progress.missing)}.` : `This covers only shard ${shard.index}.`,
    " After a split, every shard needs the erasure. Run ", h("code", null, "globalstate erase"), " against the router."),
  progress.unsealedEvents > 0 && h("p", { class: "warn" },
    `The values of ${count(progress.unsealedEvents, "event")} stay in the signed log until retention removes them. They were written before release 0.9, or under "personal":false.`)];

/** The page of an erased aggregate. @param {HTMLElement} root @param {AbortSignal} signal @param {Aggregate} aggregate */
export async function erased(root, signal, { type, id }) {
  /** @param {any} progress */
  const draw = (progress) => signal.aborted || show(root,
    h("header", { class: "top", "data-key": "erased" }, h("h1", null, h("a", { href: `#/state/${encodeURIComponent(type)}`, class: "quiet" }, type), " ", id)),
    h("section", { "aria-label": "Erasure", "data-key": "erasure" }, h("p", null, h("strong", null, "This aggregate was erased permanently.")), progress && details(progress)));
  draw(null);
  if (!mayErase({ type, id })) return;
  let finished = false;
  await every(POLL_MS, signal, async () => {
    if (finished) return;
    const progress = await readProgress(`/state/${at(type, id)}/erase`, signal);
    finished = progress.status !== "running";
    draw(progress);
  });
}
