// @ts-check
/** Exports and erases one aggregate, and displays an erased aggregate. */
import { Refused, at, call, every, get, mayAdminister, mayOn, shard } from "./api.js";
import { InvalidInput, ask } from "./ask.js";
import { h, saveJson, show } from "./dom.js";
import { count, time } from "./format.js";
import { isPlayerId } from "./players.js";
import { callAll, named, reachable } from "./shard.js";

/** @typedef {{type: string, id: string, name?: string}} Aggregate */

const POLL_MS = 2000, LISTS = ["events", "conflicts", "violations", "audit", "parts"];

/** @param {Aggregate} aggregate */
export const mayErase = ({ type, id }) => !type.startsWith("gs.") && mayOn("admin", type, id);

/** @param {unknown} error */
export const isErased = (error) => error instanceof Refused && error.code === "erased";

/** Integers beyond 2⁵³ are written as strings, because a JSON reader would round them. @param {string} _name @param {unknown} value */
export const exact = (_name, value) => (typeof value === "bigint" ? String(value) : value);

/** Joins all pages of an export. @param {string} path @param {Parameters<typeof call>[3]} options */
export async function readAll(path, options) {
  const { next, ...all } = await call("GET", path, undefined, options);
  for (let cursor = next; cursor !== null;) {
    const more = await call("GET", `${path}?cursor=${encodeURIComponent(cursor)}`, undefined, options);
    for (const name of LISTS) all[name]?.push(...more[name]);
    cursor = more.next;
  }
  return all;
}

/** @param {string | null} player @param {string} verb */
const wholePlayer = (player, verb) => player && mayAdminister() && h("p", null, `This covers one aggregate. To ${verb} the whole player, follow the link to the player's page.`);

/** Saves one JSON file. @param {Aggregate} aggregate @param {string | null} player  the subject of its player */
export const download = ({ type, id, name = id }, player) => ask({
  title: `Export ${type} ${name}?`, button: "Download",
  text: [h("p", null, "The file contains everything that this region has about the aggregate: its state, events, conflicts, violations and audit log entries."),
    wholePlayer(player, "export")],
  act: async ({ options }) => saveJson(`${type}-${id}.json`, JSON.stringify(await readAll(`/state/${at(type, id)}/export`, options), exact, 1)),
});

const wordFor = (/** @type {string} */ name) => (name.length > 32 ? "erase" : name);

/** @param {Aggregate} aggregate @param {string | null} player  the subject of its player */
export const erase = ({ type, id, name = id }, player) => ask({
  title: `Erase ${type} ${name}?`, button: "Erase permanently", danger: true,
  text: [h("p", null, "Every region erases the aggregate's state and history, and rejects all later writes to this ID. An erasure cannot be undone."),
    h("p", { class: "warn" }, "The type, the ID and the reason are retained permanently, so do not put personal data into the reason."),
    isPlayerId(id) && h("p", { class: "warn" }, `The ID is a player ID. If this person signs up again, no ${type} can be created under it.`),
    wholePlayer(player, "erase"),
    name !== id && h("p", null, "Names need not be unique. The ID is ", h("code", null, id), "."),
    h("label", null, `Enter ${wordFor(name)} to confirm`, h("input", { name: "confirm", required: true, autocomplete: "off", spellcheck: "false" }))],
  act: async ({ reason, form, options }) => {
    if (![id, wordFor(name)].includes(String(form.get("confirm")))) throw new InvalidInput(`Enter ${wordFor(name)} to confirm the erasure.`);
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
