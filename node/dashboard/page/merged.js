// @ts-check
/** Several paginated histories as one list, newest first. */
import { call } from "./api.js";

/** @typedef {{path: string, shard: number, events: any[], next: string | null}} Source  `next` is "" before the first page */

const PAGE = 25, EMPTY_PAGES = 5;

/** @param {AbortSignal} signal */
export function mergedOf(signal) {
  /** @type {Source[]} */
  const sources = [];
  /** Before this time, some source has events that are not loaded. */
  const horizon = () => sources.flatMap((source) => (source.next && source.events.at(-1)?.timestamp) || []).sort().at(-1) ?? "";

  /** A search can return empty pages before its end. @param {Source} source */
  async function advance(source) {
    for (let pages = 0, known = source.events.length; source.next !== null && source.events.length === known && pages < EMPTY_PAGES; pages++) {
      const page = await call("GET", `${source.path}&limit=${PAGE}${source.next && `&cursor=${source.next}`}`, undefined, { signal, shard: source.shard });
      [source.events, source.next] = [[...source.events, ...page.events], page.next];
    }
  }
  return {
    /** Reads the first page of another history. Of an event in several, the first one's form is listed. @param {string} path  with a query @param {number} shard */
    add(path, shard) {
      const source = { path, shard, events: [], next: "" };
      sources.push(source);
      return advance(source);
    },
    hasMore: () => sources.some((source) => source.next),
    more(from = horizon()) {
      return Promise.all(sources.filter((source) => (source.events.at(-1)?.timestamp ?? from) >= from).map(advance));
    },
    events(from = horizon()) {
      /** @type {Map<string, any>} */
      const found = new Map();
      for (const event of sources.flatMap((source) => source.events)) if (event.timestamp >= from && !found.has(event.eventId)) found.set(event.eventId, event);
      return [...found.values()].sort((a, b) => b.timestamp.localeCompare(a.timestamp));
    },
  };
}
