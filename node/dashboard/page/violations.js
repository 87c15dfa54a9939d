// @ts-check
/** The newest events that break a rule, and whether somebody has taken them back. */
import { call, get, may, shard as own } from "./api.js";

const SHOWN = 20, PAGE = 200;

/** @param {any} event @returns {string[]} */
const aggregatesOf = (event) => (event.changes ?? [event, ...event.alsoChanged ?? []]).map((/** @type {any} */ one) => `${one.aggregateType}/${one.aggregateId}`);

/** @typedef {{by: string, isWhole: boolean}} Cancellation  the ID of a rollback; `isWhole` if no aggregate of the event is left */

/**
 * Reads the newest rollbacks since a time, except those that were rolled back themselves.
 * @param {string} from @param {AbortSignal} signal @param {number} [shard]
 * @returns {Promise<(event: any) => Cancellation | undefined>}
 */
export async function cancellations(from, signal, shard = own.index) {
  const { events } = await call("GET", `/history?eventType=gs.rollback&limit=${PAGE}&from=${from}`, undefined, { signal, shard }).catch(() => ({ events: [] }));
  /** @type {Map<string, any[]>} */
  const rollbacks = new Map();
  for (const event of events) {
    if (!rollbacks.has(event.eventId)) for (const id of event.data?.cancels ?? []) rollbacks.set(id, [...rollbacks.get(id) ?? [], event]);
  }
  return (event) => {
    const found = rollbacks.get(event.eventId), covered = new Set(found?.flatMap(aggregatesOf));
    return found && { by: found[0].eventId, isWhole: aggregatesOf(event).every((name) => covered.has(name) || name.startsWith("gs.")) };
  };
}

/** The node lists the oldest first: each look goes on at the last page of the one before. @param {AbortSignal} signal */
export function violationsOf(signal) {
  let place = { cursor: "", before: /** @type {any[]} */ ([]) };
  return async function look() {
    for (;;) {
      const { cursor, before } = place;
      const page = await get(`/violations?limit=${PAGE}${cursor && `&cursor=${cursor}`}`, signal);
      const items = [...before, ...page.items].slice(-SHOWN);
      if (page.next) {
        place = { cursor: page.next, before: items };
        continue;
      }
      const undone = items.length > 0 && may("events:read") ? await cancellations(items[0].timestamp, signal) : null;
      return items.map((one) => (undone?.(one) ? { ...one, done: "compensated" } : one)).reverse();
    }
  };
}
