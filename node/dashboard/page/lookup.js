// @ts-check
/** Reads aggregates of which only an ID is known, in every reachable shard. */
import { call, may, mayOn, shard } from "./api.js";
import { getAll, reachable, shardOf } from "./shard.js";

/** @typedef {{type: string, id: string}} Name */

const READ_MAX = 1000, READS_MAX = 3;

/** @param {unknown} text @returns {text is string} */
export const isId = (text) => typeof text === "string" && /^[\w.:-]{1,128}$/.test(text);

/** The game's durable types. @param {AbortSignal} signal @returns {Promise<string[]>} */
export async function readTypes(signal) {
  const lists = may("state:read") ? await getAll("/state", signal) : [];
  return [...new Set(lists.flatMap((list) => list.types).filter((one) => !one.volatile).map((one) => String(one.aggregateType)))].filter((type) => !type.startsWith("gs."));
}

/** Each ID with each type. @param {string[]} ids @param {string[]} types @returns {Name[]} */
export const namesOf = (ids, types) => [...new Set(ids)].flatMap((id) => types.map((type) => ({ type, id })));

/**
 * The states of those of the first 3,000 aggregates that exist, and that the token covers.
 * @param {Name[]} names @param {string} query @param {AbortSignal} signal @returns {Promise<any[]>}
 */
export async function readExisting(names, query, signal) {
  const covered = names.filter(({ type, id }) => mayOn("state:read", type, id)).slice(0, READ_MAX * READS_MAX), reads = [];
  for (const index of reachable()) {
    const own = covered.filter(({ id }) => shard.count === 0 || shardOf(id) === index);
    for (let at = 0; at < own.length; at += READ_MAX) reads.push(call("POST", `/state/read?${query}`, { aggregates: own.slice(at, at + READ_MAX) }, { signal, shard: index }));
  }
  return (await Promise.all(reads)).flatMap((read) => read.items).filter(Boolean);
}
