// @ts-check
/** The newest events that break a rule, and whether somebody has taken them back. */
import { get, may } from "./api.js";

const SHOWN = 20, PAGE = 200;

/** Ids of events that stand cancelled: a rollback can be rolled back. @param {string} from @param {AbortSignal} signal */
async function cancelled(from, signal) {
  const { events } = await get(`/history?eventType=gs.rollback&limit=${PAGE}&from=${from}`, signal).catch(() => ({ events: [] }));
  const ids = new Set();
  for (const event of events) {
    if (!ids.has(event.eventId)) for (const id of event.data?.cancels ?? []) ids.add(id);
  }
  return ids;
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
      const undone = items.length > 0 && may("events:read") ? await cancelled(items[0].timestamp, signal) : new Set();
      return items.map((one) => (undone.has(one.eventId) ? { ...one, done: "compensated" } : one)).reverse();
    }
  };
}
