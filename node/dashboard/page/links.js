// @ts-check
/** Links to events, aggregates and players, and values in which IDs are links and timestamps are times. */
import { Refused, at, may } from "./api.js";
import { h } from "./dom.js";
import { actorOf } from "./fields.js";
import { isTime, json, time, tokens } from "./format.js";
import { isId, namesOf, readExisting, readTypes } from "./lookup.js";
import { isPlayerId, nameIn } from "./players.js";

/** @typedef {import("./dom.js").Child} Child @typedef {(text: string, label?: string) => Child} Linker */

const LOOKUPS_PER_MINUTE = 200;

/** @param {string} id @param {Child} label */
export const eventLink = (id, label) => (may("events:read") ? h("a", { href: `#/events/${encodeURIComponent(id)}` }, label) : label);

/** Abbreviates the player IDs in a text. @param {string} text */
export const shortId = (text) => text.replace(/(pl_[0-9a-f]{6})[0-9a-f]{26}/g, "$1…");

/** @param {{aggregateType: string, aggregateId: string}} one @param {Child} [label] */
export const aggregateLink = (one, label) => h("a", { class: "name", title: one.aggregateId, href: `#/state/${at(one.aggregateType, one.aggregateId)}` }, label ?? `${one.aggregateType} ${one.aggregateId}`);

/** @param {string} name  a `sub` or a player ID @param {Child} [label] */
export const playerLink = (name, label = name) => (may("events:read") ? h("a", { title: name, href: `#/players/${encodeURIComponent(name)}` }, h("bdi", null, label)) : h("bdi", null, label));

/**
 * The event's player, and the server or timer that wrote for the player. A `sub` that looks like a player ID belongs to
 * another player, so the ID that a call has recorded takes precedence.
 * @param {{actor: string, metadata?: any, player?: string}} event @param {(player: string) => string | undefined} [nameOf] @returns {Child}
 */
export function actorLink(event, nameOf) {
  const name = nameIn(event.actor), recorded = String(event.player ?? event.metadata?.player);
  if (name === null) return isPlayerId(recorded) ? [playerLink(recorded, nameOf?.(recorded) ?? shortId(recorded)), " ", h("small", null, `via ${actorOf(event)}`)] : actorOf(event);
  const player = isPlayerId(name) && isPlayerId(recorded) ? recorded : name;
  return playerLink(player, nameOf?.(player) ?? event.actor);
}

/**
 * Returns a function that turns an ID into a link, and leaves any other text as it is. It looks new texts up among the
 * aggregates of all types, and calls `draw` if it has found some.
 * @param {AbortSignal} signal @param {() => void} draw @param {string} [own]  "type/id" of the page, which needs no link
 * @returns {Linker}
 */
export function linkerOf(signal, draw, own) {
  /** The first type that has the ID, or null. @type {Map<string, string | null>} */
  const known = new Map();
  /** @type {string[]} */
  let wanted = [];
  let since = 0, asked = 0;
  async function look() {
    const ids = wanted;
    wanted = [];
    const found = await readTypes(signal).then((types) => readExisting(namesOf(ids, types), "fields=/gs.nothing", signal))
      .catch((error) => { if (error instanceof Refused) return []; throw error; }); // the IDs remain text
    for (const one of found.reverse()) if (`${one.aggregateType}/${one.aggregateId}` !== own) known.set(one.aggregateId, one.aggregateType);
    if (found.length > 0) draw();
  }
  return (text, label = text) => {
    if (isPlayerId(text)) return playerLink(text, label);
    if (Date.now() - since > 60_000) [since, asked] = [Date.now(), 0];
    if (isId(text) && !known.has(text) && asked++ < LOOKUPS_PER_MINUTE) {
      known.set(text, null);
      if (wanted.push(text) === 1) queueMicrotask(look);
    }
    const type = known.get(text);
    return type ? h("a", { href: `#/state/${at(type, text)}`, title: `${type} ${text}` }, label) : label;
  };
}

/** The exact number is in the tooltip, because only its size suggests that it is a time. @param {number} ms */
const timeOf = (ms) => h("time", { datetime: new Date(ms).toISOString(), title: String(ms) }, time(ms));

/** Like `json`, with links and times. @param {unknown} value @param {Linker} link @param {number} [most] @returns {Child} */
export function rich(value, link, most) {
  if (typeof value === "number") return isTime(value) ? timeOf(value) : json(value);
  return tokens(json(value, most)).map((part) =>
    (/^"[^\\]+"$/.test(part) ? link(part.slice(1, -1), part) : isTime(Number(part)) ? timeOf(Number(part)) : part));
}
