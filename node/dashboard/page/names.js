// @ts-check
/** Displays players and their aggregates under indexed names. Players choose names freely, so a name never identifies one. */
import { Refused } from "./api.js";
import { h } from "./dom.js";
import { valueAt } from "./fields.js";
import { isName, keyOf, list, readSchemas } from "./holdings.js";
import { aggregateLink, playerLink, shortId } from "./links.js";
import { isId, namesOf, readExisting } from "./lookup.js";
import { OUTLINE } from "./outline.js";
import { idOf, isPlayerId, nameIn, playersIn, rulesOf } from "./players.js";

/** @typedef {{aggregateType: string, aggregateId: string}} Key @typedef {ReturnType<typeof directory>} Names */

const AGGREGATES = 300, SEARCHES = 20, CHARACTERS = 60;

/** Other indexed texts, such as a country or a clan's name, do not name the aggregate. @param {any} schema */
const namePaths = (schema) => Object.keys(schema?.fields ?? {}).filter((path) => schema.fields[path].index && isName(path))
  .sort((a, b) => a.split("/").length - b.split("/").length);

/** The names that one page or dialog has read. What the token cannot read keeps its ID. @param {AbortSignal} signal */
export function directory(signal = new AbortController().signal) {
  /** @type {Map<string, {id: string, owner: string | null, name: string | undefined}>} */
  const known = new Map(), searched = new Set();

  /** @param {any} item  a state @param {any} schema */
  function add(item, schema) {
    const name = namePaths(schema).map((path) => valueAt(item.state, path)).find((one) => typeof one === "string" && one.trim());
    known.set(keyOf(item), { id: item.aggregateId, owner: nameIn(playersIn(item.aggregateId, item.state, schema?.access).only ?? ""),
      name: name?.length > CHARACTERS ? `${name.slice(0, CHARACTERS)}…` : name });
  }
  /** An aggregate with the player's own ID decides, or else the only named one that the player owns. @param {string} player  a `sub` or an ID */
  function of(player) {
    const ids = [player, idOf(player)], own = [...known.values()].filter((one) => one.name && ids.includes(one.owner ?? one.id));
    return (own.find((one) => ids.includes(one.id)) ?? (own.length === 1 ? own[0] : undefined))?.name;
  }
  /** @param {Key[]} keys @param {string[]} players */
  async function read(keys, players) {
    const schemas = await readSchemas(signal), types = [...schemas.keys()].filter((type) => namePaths(schemas.get(type)).length > 0);
    const addAll = (/** @type {any[]} */ items) => items.forEach((item) => add(item, schemas.get(item.aggregateType)));
    const fields = [...new Set([...schemas.values()].flatMap((schema) => [...namePaths(schema), ...rulesOf(schema.access)]))].filter((path) => /^\/[^,]*$/.test(path));
    const query = `outline=${OUTLINE}&fields=${encodeURIComponent(fields.slice(0, 100).join(",") || "/gs.nothing")}`;
    const fresh = [...new Map(keys.filter((key) => !known.has(keyOf(key))).map((key) => [keyOf(key), key])).values()].slice(0, AGGREGATES);
    addAll(fresh); // the ID alone can name the player of a deleted aggregate
    addAll(await readExisting(fresh.map((key) => ({ type: key.aggregateType, id: key.aggregateId })), query, signal));
    const wanted = [...new Set([...[...known.values()].map((one) => one.owner), ...players])].filter(isId).filter((one) => !searched.has(one)).slice(0, AGGREGATES);
    wanted.forEach((one) => searched.add(one));
    addAll(await readExisting(namesOf(wanted.flatMap((one) => [one, idOf(one)]), types), query, signal));
    const named = new Set([...known.values()].filter((one) => one.name).map((one) => one.id));
    await Promise.all(namesOf(wanted.filter((one) => !named.has(one) && !named.has(idOf(one))), types).slice(0, SEARCHES).map(({ type, id }) => list(type, `prefix=${idOf(id)}::`, signal).then(addAll)));
  }
  /** @param {string} id */
  const player = (id) => playerLink(id, of(id) ?? shortId(id));
  /** @param {Key} key */
  const ownerOf = (key) => known.get(keyOf(key))?.owner ?? null;
  /** The type, with the name or ID unless that is the owner's. @param {Key} key */
  function title(key) {
    const owner = ownerOf(key), name = known.get(keyOf(key))?.name, isSame = owner && (owner === key.aggregateId || (name && name === of(owner)));
    return [key.aggregateType, !isSame && [" ", h("bdi", null, name ?? shortId(key.aggregateId))]];
  }
  /** For example "Ada's hero". @param {Key} key */
  const label = (key, owner = ownerOf(key)) => [owner && [h("bdi", null, of(owner) ?? shortId(owner)), "’s "], title(key)];
  return {
    add, of, player, ownerOf, label,
    called: (/** @type {Key} */ key) => known.get(keyOf(key))?.name,
    aggregate: (/** @type {Key} */ key) => aggregateLink(key, title(key)),
    place: (/** @type {Key} */ key) => aggregateLink(key, label(key)),
    /** Looks up the aggregates and players that occur in a response. @param {unknown} response */
    async learn(response) {
      const keys = [], players = [], values = /** @type {any[]} */ ([response]);
      for (const value of values) {
        if (typeof value === "string" && isPlayerId(value)) players.push(value);
        if (value === null || typeof value !== "object") continue;
        if (isId(value.aggregateType) && isId(value.aggregateId)) keys.push({ aggregateType: value.aggregateType, aggregateId: value.aggregateId });
        for (const [name, member] of Object.entries(value)) values.push(name === "path" && typeof member === "string" ? member.split("/") : member);
      }
      await read(keys, players).catch((error) => { if (!(error instanceof Refused)) throw error; });
    },
  };
}
