// @ts-check
/** From an aggregate's events to its fields: of what type each is, who wrote it last, and why it is what it is. */

/**
 * @typedef {{op: string, path?: string, [name: string]: any}} Op
 * @typedef {{eventId: string, eventType: string, version: number, region: string, timestamp: string, actor: string,
 *   signature: string, ops: Op[], data: any, seq: number, alsoChanged?: {aggregateType: string, aggregateId: string}[]}} Event
 * @typedef {{path: string, name: string, depth: number, value: unknown, branch: boolean}} Row
 */

/** By operation; `set` and `unset` work on any. @type {Record<string, string>} */
const TYPES = {
  increment: "counter", add: "set", remove: "set", enable: "flag", disable: "flag", max: "max", min: "min", insert: "list",
  delete: "list", score: "leaderboard", reset: "leaderboard",
  observe: "hyperloglog", transfer: "bounded_counter", takeover: "bounded_counter",
  draw: "bounded_counter", set: "register",
};

/** @type {Record<string, string>} */
export const TYPE_NAMES = {
  counter: "counter", bounded_counter: "bounded counter", set: "set", set_rw: "remove-wins set", register: "register",
  mvregister: "multi-value register", flag: "flag", flag_ew: "flag", flag_dw: "flag (off wins)", max: "greatest", min: "least",
  list: "list", leaderboard: "leaderboard", hyperloglog: "distinct count", map: "map",
};

/** What decided, in plain words. @type {Record<string, string>} */
export const RULES = {
  last_writer_wins: "the later write is shown",
  remove_wins: "for this set, taking away wins against adding",
  enable_wins: "for this flag, on wins against off",
  disable_wins: "for this flag, off wins against on",
  all_kept: "all values are kept until somebody chooses",
  type_precedence: "the regions made fields of different types under one name; both are kept, and a fixed order says which is shown",
  crossed_requests: "one request was carried out in two regions before they heard of each other; both count",
  crossed_keys: "two different requests with one Idempotency-Key crossed; both count",
};

/** @param {unknown} value */
export const isMap = (value) => value !== null && typeof value === "object" && !Array.isArray(value);

/** One step of a JSON Pointer. @param {string} name */
export const step = (name) => "/" + name.replace(/~/g, "~0").replace(/\//g, "~1");

/** @param {string} path */
export const nameOf = (path) => (path.split("/").pop() ?? "").replace(/~1/g, "/").replace(/~0/g, "~");

/** Whether an operation on `other` says something about `path`. @param {string} other @param {string} path */
export const touches = (other, path) => other === path || path.startsWith(other + "/") || other.startsWith(path + "/");

/** The newest event that touched a field. @param {Event[]} events newest first @param {string} path */
export const lastOf = (events, path) => events.find((event) => event.ops.some((op) => op.path !== undefined && touches(op.path, path)));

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

/** What an operation did, in a few words. @param {Op} op @param {(value: unknown) => string} json */
export function words(op, json) {
  const by = () => (op["by"] < 0 ? `−${json(-op["by"])}` : `+${json(op["by"])}`);
  switch (op.op) {
    case "increment": return `${by()}${op["once"] ? ` (once: ${op["once"]})` : ""}`;
    case "set": return `= ${json(op["value"])}`;
    case "unset": return "taken away";
    case "add": return `with ${json(op["value"])}`;
    case "remove": return `without ${json(op["value"])}`;
    case "enable": return "on";
    case "disable": return "off";
    case "max": return `at least ${json(op["by"])}`;
    case "min": return `at most ${json(op["by"])}`;
    case "score": return `${op["member"]} ${op["to"] !== undefined ? `= ${json(op["to"])}` : by()}`;
    case "insert": return `inserts ${json(op["values"] ?? op["value"])}`;
    case "delete": return `deletes ${op["count"] ?? 1}`;
    case "reset": return `begins season ${json(op["season"])}`;
    case "observe": return `counts ${json(op["value"])}`;
    case "create": return `made a ${TYPE_NAMES[op["type"]] ?? op["type"]}${op["initial"] !== undefined ? ` of ${json(op["initial"])}` : ""}`;
    case "transfer": return `${json(op["by"])} rights to ${op["to"]}`;
    case "expire": return op["at"] ? `ends at ${op["at"]}` : "stays";
    default: return op.op;
  }
}

/**
 * The events that made a field, newest first, and for counters what it was after each.
 * @param {Event[]} events newest first @param {string} path @param {unknown} value
 * @returns {{event: Event, ops: Op[], after: number | null}[]}
 */
export function reasons(events, path, value) {
  let running = typeof value === "number" ? value : null;
  const found = [];
  for (const event of events) {
    const ops = event.ops.filter((op) => op.path !== undefined && touches(op.path, path));
    if (ops.length === 0) continue;
    const adds = ops.every((op) => op.op === "increment" && op.path === path);
    found.push({ event, ops, after: adds ? running : null });
    running = adds && running !== null ? running - ops.reduce((sum, op) => sum + Number(op["by"]), 0) : null;
  }
  return found;
}
