// @ts-check
/** Determines which players an aggregate belongs to, from its ID and the access rules of its type. */
import { Refused, at, get } from "./api.js";
import { isMap, valueAt } from "./fields.js";
import { sha256 } from "./sha256.js";

export const PREFIX = "player:";
const PLAYER_ID = /^pl_[0-9a-f]{32}$/, REFRESH_MS = 30_000;

/**
 * @typedef {{all: string[], only: string | null}} Players  Token subjects. `only` is the player whom the aggregate
 *   represents; it is null if there are several, or if the player is merely a member of a collection.
 */

/** @param {string} text */
export const isPlayerId = (text) => PLAYER_ID.test(text);

/** The ID of the player with this `sub` or ID. @param {string} name */
export const idOf = (name) => (isPlayerId(name) ? name : `pl_${sha256(name).slice(0, 32)}`);

/** The `sub` or ID in a player's subject, or null for any other subject. @param {string} subject */
export const nameIn = (subject) => (subject.startsWith(PREFIX) && subject !== PREFIX ? subject.slice(PREFIX.length) : null);

/** Whom the access rules of a schema admit: "*", "id" or paths. @param {any} access @returns {string[]} */
export const rulesOf = (access) => [...access?.read ?? [], ...Object.values(access?.write ?? {}).flatMap((rule) => rule.who)];

/** @param {unknown[]} names */
const subjectsOf = (names) => [...new Set(names.filter((name) => typeof name === "string" && name !== "").map((name) => PREFIX + name))];

/** @param {string} id @param {any} state @param {any} access  of the schema @returns {Players} */
export function playersIn(id, state, access) {
  const rules = rulesOf(access);
  const values = rules.filter((rule) => rule.startsWith("/")).map((rule) => valueAt(state, rule));
  const members = values.flatMap((value) => (isMap(value) ? Object.keys(value) : Array.isArray(value) ? value : []));
  const own = subjectsOf([(isPlayerId(id) || (rules.includes("id") && !isPlayerId(id.split("::")[0] ?? ""))) && id]);
  const owners = subjectsOf(values), all = [...new Set([...own, ...owners, ...subjectsOf(members)])];
  if (all.length > 0) return { all, only: own[0] ?? (all.length === 1 ? owners[0] ?? null : null) };
  // The prefix of an ID cannot change, so it counts only if no field names a current owner.
  const creator = subjectsOf(id.split("::").slice(0, 1).filter(isPlayerId));
  return { all: creator, only: creator[0] ?? null };
}

/** @param {string} type @param {string} id @param {AbortSignal} signal */
export function playersOf(type, id, signal) {
  let readAt = 0;
  /** @type {Map<string, string>} */
  const actors = new Map();
  return {
    /** Null until the schema has been read, so that no action uses a guess. @type {Players | null} */
    now: null,
    /** @type {any} */
    schema: null,
    /** @param {any} state @param {import("./fields.js").Event[]} events  newest first */
    async refresh(state, events) {
      if (Date.now() - readAt > REFRESH_MS) {
        try {
          this.schema = await get(`/schema/${encodeURIComponent(type)}`, signal);
        } catch (error) {
          if (!(error instanceof Refused)) throw error;
          if (![400, 403, 404, 422].includes(error.status)) return this.now; // the next refresh tries again
          this.schema = null;
        }
        readAt = Date.now();
      }
      const { only } = (this.now = playersIn(id, state, this.schema?.access));
      if (only && !actors.has(only) && isPlayerId(only.slice(PREFIX.length)) && events.some((event) => event.actor.startsWith(PREFIX))) {
        const page = await get(`/events/${at(type, id)}?order=desc&limit=1&from=${events.at(-1)?.version}&actor=${only}`, signal).catch(() => null);
        actors.set(only, page?.events[0]?.actor ?? only);
      }
      return this.now;
    },
    /** The subject with the player's `sub`, if an event reveals it. The audit log has an index only for that form. @param {string} subject */
    actor: (subject) => actors.get(subject) ?? subject,
  };
}
