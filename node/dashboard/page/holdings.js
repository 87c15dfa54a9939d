// @ts-check
/** Finds the aggregates of a player, and the players of aggregates that have a name in an indexed field. */
import { get, may, mayOn } from "./api.js";
import { nameOf } from "./fields.js";
import { isId, namesOf, readExisting, readTypes } from "./lookup.js";
import { OUTLINE } from "./outline.js";
import { PREFIX, idOf, isPlayerId, nameIn, playersIn, rulesOf } from "./players.js";
import { getAll } from "./shard.js";

/**
 * @typedef {{id: string, sub: string | null}} Player  `sub` is null until an event reveals it
 * @typedef {Map<string, any>} Schemas
 * @typedef {{type: string, path: string, how: string}} Index
 */

export const LIMIT = 20;
const INDEXES = 40, PART = `outline=${OUTLINE}`;
const NAME = /^(display|user|player|nick|screen|character|hero|account|profile|gamer)?[_-]?(name|nick|tag|handle|alias|call_?sign|login)$/i;

/** Whether a field is called like a name. @param {string} path */
export const isName = (path) => NAME.test(nameOf(path));

/** An index compares bytes, so a name is also searched in its usual spellings. @param {string} text */
const spellingsOf = (text, lower = text.toLowerCase()) => [...new Set([text, lower, text.toUpperCase(),
  ...[/^./u, /(?<=^|[\s_-])./gu].map((first) => lower.replace(first, (letter) => letter.toUpperCase()))])];

/** @param {any} item */
export const keyOf = (item) => `${item.aggregateType}/${item.aggregateId}`;

/** @param {AbortSignal} signal @returns {Promise<Schemas>} */
export const readSchemas = async (signal) => new Map((may("state:read") ? (await get("/schema", signal)).items : []).map((/** @type {any} */ one) => [one.aggregateType, one.schema]));

/** The indexed fields that can hold a text. @param {Schemas} schemas @returns {Index[]} */
const indexesOf = (schemas) => [...schemas].filter(([type]) => mayOn("state:read", type)).flatMap(([type, schema]) => Object.entries(schema.fields ?? {})
  .filter(([, field]) => field.index && ["register", "mvregister", "set", "set_rw", "list"].includes(field.type) && !["integer", "number", "boolean"].includes(field.value))
  .map(([path, field]) => ({ type, path, how: field.type === "register" ? "eq" : "has" }))).slice(0, INDEXES);

/** @param {string} type @param {string} query @param {AbortSignal} signal @returns {Promise<any[]>} */
export const list = async (type, query, signal) => (await getAll(`/state/${encodeURIComponent(type)}?limit=${LIMIT}&${PART}&${query}`, signal)).flatMap((page) => page.items);

/** @param {Index} index @param {string} text @param {AbortSignal} signal */
const having = ({ type, path, how }, text, signal) => list(type, `where=${encodeURIComponent(`${path}:${how}:${JSON.stringify(text)}`)}`, signal);

/** One index that is being built must not hide the results of the others. @template T @param {Promise<T[]>[]} searches */
async function gather(searches) {
  const results = await Promise.allSettled(searches), failed = results.find((one) => one.status === "rejected");
  return { items: results.flatMap((one) => (one.status === "fulfilled" ? one.value : [])), error: failed?.status === "rejected" ? String(failed.reason.message) : "" };
}

/** The aggregates that have this text in an indexed field, each with its player if it has one. @param {string} text @param {Schemas} schemas @param {AbortSignal} signal */
export const findByName = (text, schemas, signal) => gather(indexesOf(schemas).flatMap((index) => (isName(index.path) ? spellingsOf(text) : [text]).map(async (spelling) =>
  (await having(index, spelling, signal)).map((item) => {
    const { access } = schemas.get(index.type), { only } = playersIn(item.aggregateId, item.state, access), named = Object.values(item.state).filter((one) => isPlayerId(String(one)));
    const own = !access && isName(index.path) && named.length === 0 ? String(item.aggregateId) : null;
    return { item, path: index.path, spelling, player: only ? nameIn(only) : named.length === 1 ? String(named[0]) : own };
  }))));

/**
 * No index leads from a player to all aggregates. The candidates have the player's ID or `sub` as their ID or in an
 * indexed field, were changed by `events`, or are named by one of the player's own. IDs and access rules then decide.
 * @param {Player} player @param {any[]} events @param {AbortSignal} signal
 * @returns {Promise<{items: any[], error: string}>} states with their `schema`, and with `isOwn` unless they only name the player
 */
export async function aggregatesOf({ id, sub }, events, signal) {
  const [types, schemas] = await Promise.all([readTypes(signal), readSchemas(signal)]), names = sub === null ? [id] : [id, sub];
  const playersOf = (/** @type {any} */ item) => playersIn(item.aggregateId, item.state, schemas.get(item.aggregateType)?.access);
  const isThis = (/** @type {string | null} */ subject) => subject !== null && idOf(subject.slice(PREFIX.length)) === id;
  const isOwn = (/** @type {any} */ item) => isThis(playersOf(item).only) || (item.aggregateId === sub && playersOf(item).all.length === 0);
  const read = async (/** @type {import("./lookup.js").Name[]} */ wanted) => (await readExisting(wanted, PART, signal)).filter((item) => isOwn(item) || playersOf(item).all.some(isThis));
  const changed = new Map(events.flatMap((event) => event.changes ?? [event]).map((one) => [keyOf(one), { type: one.aggregateType, id: one.aggregateId }]));
  const first = await gather([
    read([...namesOf(names.filter(isId), types), ...[...changed.values()].filter(({ type }) => !type.startsWith("gs.")).slice(0, 5 * LIMIT)]),
    ...types.filter((type) => schemas.get(type)?.access).map((type) => list(type, `prefix=${id}::`, signal).then((items) => items.filter(isOwn))),
    ...indexesOf(schemas).flatMap((index) => (rulesOf(schemas.get(index.type).access).includes(index.path) ? names : [id]).map((name) => having(index, name, signal)))]);
  const referenced = first.items.filter(isOwn).flatMap((item) => [item.aggregateId, ...Object.values(item.state)]).filter(isId).filter((one) => !names.includes(one));
  const second = await gather([read(namesOf(referenced, types))]);
  const items = [...new Map([...first.items, ...second.items].map((item) => [keyOf(item), { ...item, isOwn: isOwn(item), schema: schemas.get(item.aggregateType) }])).values()];
  return { items: items.sort((a, b) => Number(b.isOwn) - Number(a.isOwn) || keyOf(a).localeCompare(keyOf(b))), error: first.error || second.error };
}
