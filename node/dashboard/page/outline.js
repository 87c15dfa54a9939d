// @ts-check
/** Reads an aggregate of any size: of each collection the first entries, and how many there are (`sizes`). */
import { Refused, get } from "./api.js";
import { isMap, nameOf, step, touches, valueAt } from "./fields.js";

export const OUTLINE = 300;
/** So many entries that the node should not write them all for each look. */
const LARGE = 5000, FIELDS = 100, WHOLE_MS = 60_000;

/** @param {any} state @returns {string[]} */
export const largeOf = (state) => Object.keys(state?.sizes ?? {}).filter((path) => state.sizes[path] > LARGE);

/** What is not there, or was not, is a state without fields. @param {string} path @param {string} query @param {AbortSignal} signal */
export const read = (path, query, signal) => get(`${path}?outline=${OUTLINE}${query}`, signal).catch((error) => {
  if (error instanceof Refused && error.status === 404) return { version: 0, state: {}, sizes: {}, conflicts: [], exists: false };
  throw error;
});

/** The fewest paths that name all but the large ones. @param {any} value @param {string[]} large @returns {string[]} */
function beside(value, large, path = "") {
  if (!large.some((one) => touches(one, path))) return [path];
  return large.includes(path) || !isMap(value) ? [] : Object.keys(value).flatMap((name) => beside(value[name], large, path + step(name)));
}

/** As a state shows them. @param {any[]} entries */
const valueOf = (entries) => (entries[0]?.key !== undefined ? Object.fromEntries(entries.map((one) => [one.key, one.value]))
  : entries.map((one) => (one.rank ? { member: one.member, score: one.score } : one.value)));

/** @param {any} state @param {string} path @param {unknown} value */
function put(state, path, value) {
  const above = path.slice(0, path.lastIndexOf("/"));
  if (!isMap(valueAt(state, above))) put(state, above, {});
  Object.defineProperty(valueAt(state, above), nameOf(path), { value, enumerable: true, configurable: true });
}

/**
 * The state of now. What `before` has shown to be large is asked for by itself, which costs the node what it answers.
 * @param {string} path @param {any} before @param {string[]} touched  paths that were written since @param {AbortSignal} signal
 */
export async function readNow(path, before, touched, signal) {
  const whole = async () => ({ ...await read(path, "", signal), wholeAt: Date.now() });
  const large = largeOf(before), known = beside(before?.state, large);
  const fields = [...new Set([...known, ...touched.filter((one) => ![...large, ...known].some((other) => touches(one, other)))])];
  if (large.length === 0 || large.includes("") || fields.length > FIELDS || fields.some((one) => one.includes(","))) return whole();
  const now = await read(path, `&fields=${encodeURIComponent(fields.join(",") || "/gs.nothing")}`, signal);
  // Without all events a new field goes unnoticed.
  if (now.version !== before.version && Date.now() - before.wholeAt > WHOLE_MS) return whole();
  for (const one of large) {
    const page = await get(`${path}/entries?path=${encodeURIComponent(one)}&limit=${OUTLINE}`, signal).catch(() => ({ total: 0 }));
    if (page.total <= LARGE) return whole();
    put(now.state, one, valueOf(page.entries));
    now.sizes[one] = page.total;
  }
  return { ...now, wholeAt: before.wholeAt };
}
