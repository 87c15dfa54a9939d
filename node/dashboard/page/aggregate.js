// @ts-check
/** One aggregate: what it is now, what it was at any moment, and for each field why. */
import { Refused, at, get, may } from "./api.js";
import { bansOf } from "./bans.js";
import { h, show } from "./dom.js";
import { entriesOf } from "./entries.js";
import { download, erase, erased, isErased, mayErase } from "./erasure.js";
import { isMap, reasons, rows, timersOf, valueAt } from "./fields.js";
import { ago, count, list, number, same, time } from "./format.js";
import { homeOf } from "./home.js";
import { linkerOf, playerLink } from "./links.js";
import { follow, liveMark } from "./live.js";
import { directory } from "./names.js";
import { largeOf, read, readNow } from "./outline.js";
import { readPair } from "./pair.js";
import { isPlayerId, nameIn, playersOf } from "./players.js";
import { poolsOf, rights } from "./rights.js";
import { rollBack } from "./rollback.js";
import { edit, grant, remove } from "./support.js";
import { momentOf, timeline } from "./timeline.js";
import { CHIPS, fieldOf, isWritable, tree, typeIn, value } from "./tree.js";
import { why } from "./why.js";

/**
 * @typedef {import("./fields.js").Event} Event
 * @typedef {{type: string, id: string, name: string, now: any, types: Record<string, string>, events: Event[], gone: number,
 *   next: string | null, ledger: any[], version: number | null, moment: number | null, shown: any, pinned: any,
 *   regions: string[] | null, pair: any[] | null, path: string | null, rows: number, live: boolean | null, note: string,
 *   internal: boolean, isFull: boolean, link: import("./links.js").Linker}} Look  `internal`: rights transfers are displayed
 *   `name` is the indexed name, or else the ID
 *   `isFull`: the user has asked for earlier events, so all loaded ones are displayed and kept
 *   `version` and `moment` are what is looked at, null for now; `shown`, `pinned` and the `pair` of `regions` are states
 */

/** Events are asked for so that a page has about OPS operations: one event may have a thousand. */
const PAGE = 500, FEW = 2, OPS = 2000, KEPT = 5000, ROWS = 300, SEARCHED_PAGES = 10;

/** What was written up to the moment that is shown. @param {Look} look */
const eventsOf = (look) => look.events.filter((event) => (look.shown.at ? event.timestamp <= look.shown.at : event.version <= look.shown.version));

/** @param {Look} look */
function limitOf(look) {
  const some = look.events.slice(-20), ops = some.reduce((sum, event) => sum + event.ops.length, 1);
  const most = largeOf(look.now).length > 0 ? 10 * look.events.length : PAGE;
  return Math.max(FEW, Math.min(PAGE, most, some.length > 0 ? Math.floor((OPS * some.length) / ops) : PAGE));
}

/** The collection to turn pages in: the chosen field, else the first that is too long to be shown. @param {Look} look */
function pagedOf({ path, now, types, version, regions }) {
  if (version !== null || regions) return null;
  if (!path) return Object.keys(now.sizes).sort()[0] ?? null;
  if (types[path] === "leaderboard") return path;  // even an empty one has earlier seasons
  const chosen = valueAt(now.state, path);
  return now.sizes[path] || (Array.isArray(chosen) && (chosen.length > CHIPS || chosen.some(isMap))) ? path : null;
}

/** What a rollback would do, before and after. @param {any} plan @param {Look} look */
function preview(plan, look) {
  const opens = () => true, timers = timersOf(plan);
  const paths = [...new Set([...rows(plan.before, opens), ...rows(plan.after, opens)].filter((row) => !row.branch).map((row) => row.path))].sort();
  const changed = paths.filter((path) => !same(valueAt(plan.before, path), valueAt(plan.after, path)));
  const others = new Set(plan.cancels.flatMap((/** @type {any} */ one) => one.alsoChanged.map((/** @type {any} */ other) => `${other.aggregateType}/${other.aggregateId}`)));
  return [
    changed.length === 0 ? h("p", null, "The rollback would not change any field.") : h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Changes" }, h("table", null,
      h("thead", null, h("tr", null, ["Field", "Current value", "After rollback"].map((name) => h("th", { scope: "col" }, name)))),
      h("tbody", null, changed.slice(0, 40).map((path) => h("tr", null, h("th", { scope: "row" }, path.slice(1)),
        [plan.before, plan.after].map((state) => h("td", { class: "value" }, value(valueAt(state, path), typeIn(look, look.events, path))))))))),
    changed.length > 40 && h("p", null, `… and ${changed.length - 40} more fields.`),
    timers.length > 0 && [h("p", null, `The rollback changes ${count(timers.length, "timer")}. A timer whose time has passed fires at once.`),
      h("ul", { class: "diff" }, timers.slice(0, 40).map((timer) => h("li", { class: "value" }, timer)))],
    h("p", null, `The rollback writes a new event that reverts ${count(plan.cancels.length, "event")}. All events remain in the history, together with the reason, and the rollback can itself be rolled back.`),
    others.size > 0 && h("p", { class: "warn" }, `These events also changed ${list([...others].slice(0, 5).map(String))}${others.size > 5 ? " and others" : ""}. Those changes are not reverted.`)];
}

/** @param {Look} look */
const restore = (look) => rollBack({ title: `Roll back ${look.type} ${look.name} to ${momentOf(look.shown)}?`, button: "Roll back", describe: (plan) => preview(plan, look),
  path: `/state/${at(look.type, look.id)}/rollback`, goal: look.shown.at ? { to: look.shown.at } : { toVersion: look.shown.version } });

/** Appends earlier events. @param {Look} look @param {AbortSignal} signal */
async function older(look, signal) {
  const cursor = look.next;
  const page = await get(`/events/${at(look.type, look.id)}?order=desc&limit=${limitOf(look)}${cursor ? `&cursor=${cursor}` : ""}`, signal);
  if (cursor === look.next) [look.events, look.gone, look.next] = [[...look.events, ...page.events], page.gone, page.next];
}

/** Appends earlier events until one of them has changed the chosen field. @param {Look} look @param {AbortSignal} signal */
async function earlier(look, signal) {
  const found = () => reasons(look.events, look.path ?? "", null, look.internal).length, known = found();
  look.isFull = true;
  for (let pages = 0; look.next && found() === known && pages < SEARCHED_PAGES; pages++) await older(look, signal);
}

/** Puts new events in front, and returns them. @param {Look} look @param {AbortSignal} signal @returns {Promise<Event[]>} */
async function newer(look, signal) {
  const known = look.events[0]?.version ?? 0;
  const page = known === 0 ? null : await get(`/events/${at(look.type, look.id)}?order=desc&limit=${PAGE}&from=${known + 1}`, signal);
  if (page && !page.next && (page.events.length === 0 || look.events.length < KEPT || look.isFull)) {
    look.events = [...page.events, ...look.events];
  } else if (look.moment === null) { // the row of events has no gaps: it begins anew
    const fresh = { ...look, events: [], next: null };
    await older(fresh, signal);
    [look.events, look.gone, look.next] = [fresh.events, fresh.gone, fresh.next];
  }
  return page?.events ?? [];
}

/** Brings state, events and conflicts up to now. @param {Look} look @param {string} path @param {AbortSignal} signal */
async function refresh(look, path, signal) {
  // The state first, so that all its events are here; but of a large one the events say what is to be read.
  const before = look.now, whole = largeOf(before).length === 0 && await readNow(path, null, [], signal);
  look.now ??= whole;
  const events = look.note ? [] : await newer(look, signal).catch((error) => {
    if (error.code === "volatile_type") look.note = "This aggregate is volatile: it exists only in memory and has no history.";
    else if (!(error instanceof Refused)) throw error;
    return []; // the state is shown also while history cannot be read
  });
  const ops = events.flatMap((event) => event.ops), last = look.events[0];
  const now = whole || await readNow(path, before, ops.flatMap((op) => op.path || []), signal);
  if (now.exists === false && !before && !last) throw new Refused(404, { detail: `The aggregate ${look.type}/${look.id} does not exist.` });
  look.now = now.exists === false && last ? { ...now, version: last.version, updatedAt: last.timestamp } : now;
  if (look.version === null) look.shown = look.now;
  for (const op of ops) if (op.op === "unset") delete look.types[op.path ?? ""];
  if (last && look.now.version !== before?.version) look.ledger = (await get(`${path}/conflicts?limit=100`, signal)).conflicts;
}

/** Events do not always tell a field's type. A state that is made of the log does. @param {Look} look @param {string} path @param {AbortSignal} signal */
async function learnTypes(look, path, signal) {
  const { state, sizes, version, vectorClock = {} } = look.now;
  const unknown = rows(state, (one) => look.types[one] === "map" && !sizes[one]).filter((row) => look.types[row.path] === undefined);
  if (unknown.length === 0 || Object.keys(vectorClock).length === 0) return;
  const { types } = await read(path, `&atVersion=${version}&fields=/gs.nothing`, signal).catch(() => ({}));
  // An alias is no field of its own, and is not asked about again.
  if (types) look.types = { ...look.types, ...Object.fromEntries(unknown.map((row) => [row.path, ""])), ...types };
}

/** @param {HTMLElement} root @param {AbortSignal} signal @param {string[]} parts  type and id; perhaps two regions and a time */
export async function aggregate(root, signal, parts) {
  const stop = new AbortController();
  try {
    await existing(root, AbortSignal.any([signal, stop.signal]), parts);
  } catch (error) {
    if (!isErased(error)) throw error;
    stop.abort();
    await erased(root, signal, { type: parts[0] ?? "", id: parts[1] ?? "" });
  }
}

/** @param {HTMLElement} root @param {AbortSignal} signal @param {string[]} parts */
async function existing(root, signal, [type = "", id = "", one, other, when]) {
  const path = `/state/${at(type, id)}`;
  /** @type {Look} */
  const look = { type, id, name: id, now: null, types: {}, events: [], gone: 0, next: null, ledger: [], version: null, moment: null, shown: null, pinned: null,
    regions: one && other ? [one, other] : null, pair: null, path: history.state?.field ?? null, rows: ROWS, live: null, internal: false,
    isFull: false, link: linkerOf(signal, draw, `${type}/${id}`),
    note: may("events:read") ? "" : "The history requires a token with the scope events:read." };
  const home = homeOf(look, path, signal, draw), entries = entriesOf(path, signal, draw, look.link), bans = bansOf(id, signal, draw);
  const pools = poolsOf(path, () => look.now, signal, draw), players = playersOf(type, id, signal);
  const names = directory(signal), key = { aggregateType: type, aggregateId: id };
  let asked = 0, queue = Promise.resolve(), outcome = "";

  /** One at a time, and of those that wait the last: a slider asks faster than a node answers. @param {number | null} version @param {number | null} [moment] */
  function travel(version, moment = null) {
    const mine = ++asked;
    [look.version, look.moment] = [version === null || (moment === null && version >= look.now.version) ? null : version, moment];
    return (queue = queue.catch(() => {}).then(async () => {
      if (mine !== asked) return;
      // After a partition the events up to a time are not the first so many of this region.
      const past = look.version === null ? null : await read(path, moment === null ? `&atVersion=${look.version}` : `&at=${moment}`, signal);
      const then = moment ?? (past?.updatedAt ? Date.parse(past.updatedAt) : null);
      const [pair] = await Promise.all([readPair({ ...look, moment: then }, path, signal), entries.look(pagedOf(look))]);
      if (mine !== asked) return;
      [look.shown, look.moment, look.pair] = [past ?? look.now, then, pair];
      draw();
    }));
  }
  /** @param {string} text */
  async function travelTo(text) {
    const moment = new Date(text).getTime();
    await travel((await get(`${path}?at=${moment}&fields=/gs.nothing`, signal)).version, moment);
  }
  /** @param {string[] | null} regions */
  const compare = (regions) => { look.regions = regions; return travel(look.version, look.shown.at ? look.moment : null); };
  const actions = {
    travel, travelTo, compare, choose,
    pin: () => { look.pinned = look.pinned ? null : look.shown; return compare(null); },
    rollBack: () => restore(look).then((done) => (done ? travel(null) : undefined)),
    more: () => earlier(look, signal).then(draw),
    showAll: () => { look.isFull = true; draw(); },
    toggleInternal: () => { look.internal = !look.internal; draw(); },
  };
  /** The live stream brings the new state. @param {Promise<boolean>} dialog @param {string} text */
  async function report(dialog, text) {
    outcome = "";
    draw();
    if (await dialog) outcome = text;
    draw();
  }
  /** @param {Event[]} events */
  function toolbar(events) {
    const writable = isWritable(look), typeOf = (/** @type {string} */ field) => typeIn(look, events, field);
    const counters = writable ? rows(look.now.state, (field) => ["", "map"].includes(typeOf(field))).map((row) => row.path).filter((field) => typeOf(field).endsWith("counter")) : [];
    const player = players.now?.only ?? null, actor = player && players.actor(player), name = actor && nameIn(actor);
    return h("div", { class: "buttons aside", role: "group", "aria-label": "Actions" },
      may("events:read") && name && h("span", { "data-key": "player" }, playerLink(name, isPlayerId(name) ? "Player" : `Player ${name}`)),
      may("audit:read") && h("a", { class: "quiet", href: `#/audit/${encodeURIComponent(`/state/${type}/${id}`)}` }, "Audit log"),
      may("audit:read") && actor && h("a", { class: "quiet", "data-key": "requests", href: `#/audit//${encodeURIComponent(actor)}` }, "Player's requests"),
      counters.length > 0 && h("button", { "data-key": "grant", onclick: () => report(grant(look, counters, players.schema), "The grant was applied.") }, "Grant …"),
      bans.button(),
      writable && h("button", { "data-key": "delete", onclick: () => report(remove(look), "The aggregate was deleted.") }, "Delete …"),
      mayErase(look) && players.now && [h("button", { "data-key": "export", onclick: () => report(download(look, actor), "The export was downloaded.") }, "Export …"),
        h("button", { "data-key": "erase", onclick: () => report(erase(look, player), "The aggregate was erased.") }, "Erase …")]);
  }
  /** @param {string} selector */
  const focus = (selector) => /** @type {HTMLElement | null} */ (root.querySelector(selector))?.focus();
  /** @param {string} field */
  async function choose(field) {
    look.path = look.path === field ? null : field;
    history.replaceState({ field: look.path }, ""); // for the way back from an event
    if (look.path === null) focus(".chosen .field");
    draw();
    focus(".why");
    await entries.look(pagedOf(look));
    draw();
  }

  function draw() {
    if (signal.aborted) return;
    const events = eventsOf(look);
    show(root,
      h("header", { class: "top" }, h("h1", null, h("a", { href: `#/state/${encodeURIComponent(type)}`, class: "quiet" }, type), " ", h("bdi", null, look.name)),
        look.name !== id && h("code", { class: "quiet", "data-key": "id" }, id),
        h("p", { class: "quiet" }, liveMark(look.live), look.now.updatedAt && ` · version ${number(look.now.version)}, ${ago(look.now.updatedAt)}`, look.now.expiresAt && ` · expires at ${time(look.now.expiresAt)}`),
        h("p", { class: "outcome", role: "status" }, outcome), toolbar(events)),
      bans.show(),
      home.show(),
      look.events.length > 0 && timeline(look, actions),
      look.note && h("p", { class: "quiet" }, look.note),
      h("div", { class: `detail${look.path !== null ? " two" : ""}` },
        h("div", { class: "stack" }, tree(look, events, choose, () => { look.rows += ROWS; draw(); },
          (field) => report(edit(look, fieldOf(look, events, field)), "The edit was applied.")), rights(look.shown, look.version === null ? pools.holder() : null), entries.show()),
        look.path !== null && why(look, events, choose, actions)));
  }

  await follow({ aggregates: () => [{ type, id }], calmMs: () => (largeOf(look.now).length > 0 ? 1000 : 200) }, signal, async (live) => {
    look.live = live;
    await refresh(look, path, signal);
    if (live === null) await names.learn(key);
    if (players.schema) names.add({ ...key, state: look.now.state }, players.schema);
    look.name = names.called(key) ?? id;
    await (live === null ? home.look() : home.hear(look.now));
    if (live === null && when) await travelTo(when);
    else if (look.version === null) await travel(null);
    if (live === null) home.watch(); // "3 s ago" goes on, too
    if (live === null) pools.watch();
    await Promise.all([learnTypes(look, path, signal), pools.look(),
      players.refresh(look.now.state, look.events).then((found) => found && bans.refresh(look.events, found))]);
    draw();
  });
}
