// @ts-check
/** From an aggregate's events to its fields: of what type each is, who wrote it last, and why it is what it is. */
import { json as amount, time } from "./format.js";
import { regionLabel } from "./regions.js";

/**
 * @typedef {{op: string, path?: string, [name: string]: any}} Op
 * @typedef {{eventId: string, eventType: string, version: number, region: string, timestamp: string, actor: string,
 *   signature: string, once?: string, ops: Op[], data: any, seq: number, alsoChanged?: {aggregateType: string, aggregateId: string}[]}} Event
 * @typedef {{path: string, name: string, depth: number, value: unknown, branch: boolean}} Row
 */

/** By operation; `set` and `unset` work on any. @type {Record<string, string>} */
const TYPES = {
  increment: "counter", add: "set", remove: "set", enable: "flag", disable: "flag", max: "max", min: "min", insert: "list",
  append: "log", update: "log", delete: "list", score: "leaderboard", reset: "leaderboard", strike: "leaderboard",
  observe: "hyperloglog", transfer: "bounded_counter", takeover: "bounded_counter",
  draw: "bounded_counter", set: "register",
};

/** @type {Record<string, string>} */
export const TYPE_NAMES = {
  counter: "counter", bounded_counter: "bounded counter", set: "set", set_rw: "remove-wins set", register: "register",
  mvregister: "multi-value register", flag: "flag", flag_ew: "flag", flag_dw: "disable-wins flag", max: "maximum", min: "minimum",
  list: "list", log: "log", leaderboard: "leaderboard", hyperloglog: "distinct count", map: "map",
};

/** What decided, in plain words. @type {Record<string, string>} */
export const RULES = {
  last_writer_wins: "The later write wins.",
  remove_wins: "In this set, a removal wins over an addition.",
  enable_wins: "For this flag, enable wins over disable.",
  disable_wins: "For this flag, disable wins over enable.",
  all_kept: "All values are retained until the next write.",
  type_precedence: "The regions created fields of different types with the same name. Both are retained, and a fixed precedence of types selects the visible one.",
  crossed_requests: "Two regions executed the same request before either write had replicated. The earlier write is canceled.",
  reused_id: "A write reused the ID of an expired aggregate that another region had renewed. The old data was deleted.",
  crossed_keys: "Two regions executed different requests with the same Idempotency-Key. Both writes apply.",
};

/** @param {unknown} value */
export const isMap = (value) => value !== null && typeof value === "object" && !Array.isArray(value);

/** Its value is never a time, however large it is. @param {string | undefined} type */
export const isCounter = (type) => type === "counter" || type === "bounded_counter";

/** One step of a JSON Pointer. @param {string} name */
export const step = (name) => "/" + name.replace(/~/g, "~0").replace(/\//g, "~1");

/** @param {string} path */
export const nameOf = (path) => (path.split("/").pop() ?? "").replace(/~1/g, "/").replace(/~0/g, "~");

/** Whether an operation on `other` says something about `path`. @param {string} other @param {string} path */
export const touches = (other, path) => other === path || path.startsWith(other + "/") || other.startsWith(path + "/");

/** The type of an event, and the name of its change if it has one. @param {{eventType: string, once?: string}} event */
export const titleOf = (event) => (event.once === undefined ? event.eventType : `${event.eventType} (once: ${event.once})`);

/** Describes each timer that an event or a rollback plan changes. @param {any} change @returns {string[]} */
export const timersOf = (change) => (change.timers ?? []).map((/** @type {any} */ timer) =>
  (timer.change === "set" ? `timer ${timer.key} set to run ${timer.action} at ${time(timer.dueAt)}` : `timer ${timer.key} removed`));

/** Events that the node writes by itself have no actor. @param {{actor: string}} event */
export const actorOf = (event) => event.actor || "the node";

/** Whether an operation only moves rights between regions, which leaves the counter's value as it is. @param {Op} op */
export const movesRights = (op) => ["transfer", "takeover", "draw"].includes(op.op);

/** Whether an event reports an expiry. A field that still exists was not changed by it. @param {Event} event */
export const isExpiry = (event) => ["gs.expired", "gs.expiry.announced"].includes(event.eventType);

/** The newest event that touched a field. @param {Event[]} events newest first @param {string} path */
export const lastOf = (events, path) => events.find((event) => !isExpiry(event) && event.ops.some((op) => op.path !== undefined && touches(op.path, path) && !movesRights(op)));

/** @param {Event[]} events newest first @param {string} path @param {any} state  with its `rights` and `conflicts` */
export function typeOf(events, path, state) {
  if (state.rights?.[path]) return "bounded_counter";
  const conflict = state.conflicts?.find((/** @type {any} */ one) => one.path === path);
  if (conflict) return conflict.type;
  let found = "";
  for (const event of events) {
    for (const op of event.ops) {
      if (op.path !== path) continue;
      if (op.op === "create") return String(op["type"]);
      if (op.op === "unset") return found;
      if (op.op === "delete") { found ||= "list"; continue; }  // an earlier operation shows whether it is a log
      if (op.op !== "set") return TYPES[op.op] ?? "";
      found ||= isMap(op["value"]) ? "map" : "register";
    }
  }
  return found;
}

/** The fields of a state, maps opened. @param {any} value @param {(path: string) => boolean} opens @returns {Row[]} */
export function rows(value, opens, path = "", depth = 0) {
  /** @type {Row[]} */
  const found = [];
  for (const [name, member] of Object.entries(value ?? {})) {
    const at = path + step(name);
    const open = isMap(member) && opens(at);
    found.push({ path: at, name, depth, value: member, branch: open });
    if (open) found.push(...rows(member, opens, at, depth + 1));
  }
  return found;
}

/** @param {any} state @param {string} path */
export function valueAt(state, path) {
  return path.split("/").slice(1).reduce((value, name) => (Object.hasOwn(Object(value), nameOf(name)) ? value[nameOf(name)] : undefined), state);
}

/** What an operation did, in a few words. @param {Op} op @param {(value: unknown) => string} json  formats values, but not amounts */
export function words(op, json) {
  const by = () => (op["by"] < 0 ? `−${amount(-op["by"])}` : `+${amount(op["by"])}`);
  switch (op.op) {
    case "increment": return `${by()}${op["once"] ? " (grant)" : ""}`;
    case "set": return `= ${json(op["value"])}`;
    case "unset": return "removed";
    case "add": return `add ${json(op["value"])}`;
    case "remove": return `remove ${json(op["value"])}`;
    case "enable": return "enabled";
    case "disable": return "disabled";
    case "max": return `max ${json(op["by"])}`;
    case "min": return `min ${json(op["by"])}`;
    case "score": {
      const how = ["to", "max", "min"].find((name) => op[name] !== undefined);
      return `${op["member"]} ${how ? `${how === "to" ? "=" : how} ${amount(op[how])}` : by()}`;
    }
    case "append": return `${op["restoredAt"] ? "restore" : "append"} ${json(op["values"] ?? op["value"])}${op["keep"] ? `, keep ${op["keep"]}` : ""}`;
    case "update": return `update an entry to ${json(op["value"])}`;
    case "insert": return `insert ${json(op["values"] ?? op["value"])}`;
    case "delete": return `delete ${op["count"] ?? 1} from the list`;
    case "strike": return `strike ${json(op["member"])} from season ${json(op["season"])}`;
    case "reset": return `reset to season ${json(op["season"])}`;
    case "observe": return `observe ${json(op["value"])}`;
    case "create": return `created as ${TYPE_NAMES[op["type"]] ?? op["type"]}${op["initial"] !== undefined ? ` with ${json(op["initial"])}` : ""}`;
    case "transfer": return `transfer ${json(op["by"])} rights to ${regionLabel(op["to"])}`;
    case "takeover": return `take over ${json(op["by"])} rights from ${regionLabel(op["from"])}`;
    case "draw": return `draw ${json(op["by"])} rights from the pool`;
    case "expire": return op["at"] ? `expires at ${time(op["at"])}` : "expiry canceled";
    default: return op.op;
  }
}

/** The exact sum of the increments. @param {Op[]} ops */
export const added = (ops) => ops.reduce((sum, op) => (op.op === "increment" ? sum + BigInt(op["by"]) : sum), 0n);

/**
 * The events that made a field, or for the path "" all events, newest first, and for counters what it was after each.
 * @param {Event[]} events newest first @param {string} path @param {unknown} value @param {boolean} withRights  include rights transfers
 * @returns {{event: Event, ops: Op[], after: bigint | null}[]}
 */
export function reasons(events, path, value, withRights) {
  let running = typeof value === "bigint" || Number.isInteger(value) ? BigInt(/** @type {number} */ (value)) : null;
  const found = [];
  for (const event of events) {
    const ops = event.ops.filter((op) => (path === "" || (op.path !== undefined && touches(op.path, path))) && (withRights || !movesRights(op)));
    if (ops.length === 0 && (path !== "" || event.ops.length > 0)) continue;
    const adds = ops.every((op) => (op.op === "increment" || movesRights(op)) && op.path === path);
    found.push({ event, ops, after: adds ? running : null });
    running = adds && running !== null ? running - added(ops) : null;
  }
  return found;
}
