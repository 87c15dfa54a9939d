// @ts-check
/** One player: ban, aggregates, rejected calls, timers, lost writes, audit entries and events. A part that fails leaves the others. */
import { Refused, at, call, get, may, mayAdminister, mayOnAll, shard } from "./api.js";
import { timerTable, violator } from "./actions.js";
import { glance } from "./aggregates.js";
import { actionOf, auditLink, auditOf, lackedRegions, resultOf } from "./audit.js";
import { bansOf } from "./bans.js";
import { h, show } from "./dom.js";
import { eventTable, isInternal } from "./events.js";
import { ago, count, list, number, time } from "./format.js";
import { aggregatesOf, keyOf } from "./holdings.js";
import { aggregateLink, eventLink } from "./links.js";
import { isId } from "./lookup.js";
import { lostWrite } from "./lost.js";
import { mergedOf } from "./merged.js";
import { directory } from "./names.js";
import { PREFIX, idOf, isPlayerId, nameIn } from "./players.js";
import { erasePlayer, erasureSection, exportPlayer, readErasure } from "./privacy.js";
import { regionNames } from "./regions.js";
import { getAll, reachable, shardOf } from "./shard.js";
import { table } from "./table.js";
import { cancellations } from "./violations.js";

/** @typedef {import("./dom.js").Child} Child @typedef {{items: any[], error: string, lack?: string}} Part */

/** The own aggregates whose events, timers and audit entries are read. */
const FOLLOWED = 10;
const TIMERS = 100, LOST = 20, AUDITED = 20, ERASURE_POLL_MS = 2000;

/** @param {string} id */
const shardFor = (id) => (shard.isRouter ? shardOf(id) : shard.index);

/** @param {string | false} lack  the scope that the token would need @param {() => Promise<any[] | Part>} read @returns {Promise<Part>} */
async function partOf(lack, read) {
  try {
    const found = lack ? { items: [], error: "", lack } : await read();
    return Array.isArray(found) ? { items: found, error: "" } : found;
  } catch (error) {
    if (!(error instanceof Refused) || error.status === 401) throw error;
    return { items: [], error: error.message };
  }
}

/** @param {import("./api.js").Scope} scope */
const lacks = (scope) => !mayOnAll(scope) && (may(scope) ? `${scope} without aggregate patterns` : scope);

/** Those that the player's calls have set anywhere, and all on the player's own aggregates. @param {string} id @param {any[]} own @param {AbortSignal} signal */
async function readTimers(id, own, signal) {
  const pages = (await Promise.all([getAll(`/timers?limit=${TIMERS}&player=${id}`, signal), ...own.map(({ aggregateType, aggregateId }) =>
    call("GET", `/timers?limit=${TIMERS}&type=${aggregateType}&id=${aggregateId}`, undefined, { signal, shard: shardFor(aggregateId) }))])).flat();
  const timers = new Map(pages.flatMap((page) => page.items).map((one) => [`${one.aggregateType}/${one.aggregateId}/${one.key}`, one]));
  return { items: [...timers.values()].sort((a, b) => Number(a.at) - Number(b.at)), error: pages.some((page) => page.next) ? "There are more timers. The Actions page lists them all." : "" };
}

/** The player's own, and anybody's on the player's aggregates. @param {string[]} names  the ID and the `sub` @param {any[]} own @param {AbortSignal} signal */
async function readLost(names, own, signal) {
  const keys = new Set(own.map(keyOf)), isOwn = (/** @type {any} */ change) => keys.has(keyOf(change)) || names.includes(change.aggregateId);
  const read = async (/** @type {string} */ query) => (await getAll(`/forks?allRegions=true&${query}`, signal)).flatMap((page) => page.imports.refused);
  const [made = [], ...others] = await Promise.all([`actor=${PREFIX}${names[0]}`,
    ...[...new Set([...names, ...own.map((item) => item.aggregateId)])].filter(isId).map((one) => `aggregateId=${one}`)].map(read));
  return [...new Map([...made, ...others.flat().filter((write) => write.changes?.some(isOwn))].map((write) => [write.eventId, write])).values()];
}

/** The latest entries with a reason, however many calls have followed, and the latest requests of servers and staff. @param {any[]} own @param {AbortSignal} signal */
async function readAudit(own, signal) {
  let error = "";
  const found = await Promise.all(own.flatMap((item) => ["true", "false"].map(async (hasReason) => {
    const { entries, next } = await auditOf(item, { hasReason, limit: String(AUDITED) }, { signal, shard: shardFor(item.aggregateId) });
    if (next && hasReason === "true") error = "Older entries with a reason may be missing here. An aggregate's page links to all of its entries.";
    return entries.filter((/** @type {any} */ one) => (hasReason === "true" || (!one.reason && nameIn(one.subject) === null))).map((/** @type {any} */ one) => ({ ...one, item }));
  })));
  const all = found.flat().sort((a, b) => b.time.localeCompare(a.time)), plain = new Set(all.filter((one) => !one.reason).slice(0, AUDITED / 4));
  return { items: all.filter((one) => one.reason || plain.has(one)), error };
}

/** @param {any} one @param {import("./names.js").Names} names @param {any} [event]  which an entry with a reason has written */
const auditRow = (one, names, event) => h("tr", null, h("td", { class: "nowrap" }, time(one.time)), h("th", { scope: "row" }, h("bdi", null, one.subject)),
  h("td", { class: "wrap" }, event ? eventLink(event.eventId, event.eventType) : actionOf(one)), h("td", null, names.aggregate(one.item)), h("td", null, resultOf(one)), h("td", { class: "wrap" }, h("bdi", null, one.reason)));

/** @type {Record<string, string>} */
const TITLES = { aggregates: "Aggregates", rejections: "Rejected calls", timers: "Pending timers", lost: "Lost writes", audit: "Audit entries of staff and servers", events: "Events" };

/** @param {any[]} items */
const aggregateTable = (items) => table("Aggregates", ["Aggregate", "State", "Home", "Updated"], items.map((item) => h("tr", { "data-key": `${item.aggregateType}/${item.aggregateId}` },
  h("td", { class: "names" }, aggregateLink(item), !item.isOwn && h("small", null, "names the player")), h("td", { class: "clip" }, glance(item, item.schema)),
  h("td", null, item.home?.region ?? "–"), h("td", { class: "quiet" }, ago(item.updatedAt)))));

/** @param {any} one */
const rejectionRow = (one) => h("tr", null, h("td", null, time(one.lastTime), one.count > 1 && h("small", null, ` ${number(one.count)} times since ${time(one.time)}`)), h("th", { scope: "row" }, one.action),
  h("td", { class: "wrap" }, h("bdi", null, one.reason ?? "–")), h("td", null, one.code),
  h("td", { class: "wrap" }, violator(one), h("bdi", null, !(one.reason && one.detail?.endsWith(`: ${one.reason}`)) && one.detail)));

/** Each region has only the rejections of its own calls. @param {string} here @param {any[]} calls  the player's, newest first @param {any[]} own */
function whereRejected(here, calls, own) {
  const [last, ...earlier] = calls.map((event) => event.region.split("~")[0]), homes = own.flatMap((item) => item.home?.region ?? []);
  const others = [...new Set([last ?? here, ...homes, ...earlier])].filter((region) => region !== here), rest = regionNames().filter((region) => region !== here);
  const why = last && last !== here ? `The player's last successful call was in ${last}` : homes.some((home) => home !== here) ? `The player has a home in ${others[0]}` : `The player has also called ${others[0]}`;
  return [h("p", { class: "quiet" }, `This list is from ${here}, which keeps the latest rejections since its node started.`,
    others.length === 0 && rest.length > 0 && (last ? ` The player's recent successful calls were in ${here} too.` : ` The player may have called ${list(rest)}, which keep their own lists.`)),
  others.length > 0 && h("p", { class: "warn" }, `${why}. Open this page in the dashboard of ${others.join(" or ")} for the calls that were rejected there.`)];
}

/**
 * @param {HTMLElement} root @param {AbortSignal} signal @param {string} name  a `sub` or a player ID
 * @param {(problems: Child) => void} showMissing  replaces the page if nothing is known about the player
 */
export async function player(root, signal, name, showMissing) {
  const id = idOf(name), subject = PREFIX + id, bans = bansOf(id, signal, draw), here = (await get("/health", signal)).region;
  /** @type {{aggregates?: Part, rejections?: Part, timers?: Part, lost?: Part, audit?: Part, events?: Part}} */
  const parts = {};
  /** @type {Awaited<ReturnType<typeof cancellations>>[]} */
  let canceled = [];
  let sub = isPlayerId(name) ? null : name, history = mergedOf(signal), calls = /** @type {any[]} */ ([]), busy = false, names = directory(signal);
  /** @type {Part} */
  let erasure = { items: [], error: "" };
  let erasureTimer = 0;
  const pageTitle = document.title;
  const owned = () => (parts.aggregates?.items ?? []).filter((item) => item.isOwn);
  /** Each type comes first once, so that many items do not displace a mailbox. */
  const own = (all = owned()) => [...new Set([...all.filter((item, at) => item.aggregateType !== all[at - 1]?.aggregateType), ...all])].slice(0, FOLLOWED);

  /** @param {keyof typeof parts} part @param {Parameters<typeof partOf>} how */
  async function fill(part, ...how) {
    parts[part] = await partOf(...how);
    draw();
  }
  /** @param {() => Promise<unknown>} read */
  const fillEvents = (read) => fill("events", false, async () => {
    const { error } = await partOf(false, async () => [await read()]);
    const items = history.events().filter((event) => event.eventType === "gs.rollback" || !isInternal(event));
    canceled = items.length > 0 ? await Promise.all(reachable().map((index) => cancellations(items.at(-1).timestamp, signal, index))) : [];
    await names.learn(items);
    return { items, error };
  });
  /** The player's events reveal the `sub` and some aggregates, which have the other events and timers. */
  async function follow() {
    history = mergedOf(signal);
    const first = await partOf(false, async () => {
      await Promise.all(reachable().map((index) => history.add(`/history?subject=${subject}`, index)));
      return history.events("");
    });
    calls = first.items.filter((event) => !event.actor.startsWith("gs.") && !event.eventType.startsWith("gs."));
    sub ??= first.items.map((event) => nameIn(event.actor)).find((one) => one !== null && !isPlayerId(one) && idOf(one) === id) ?? null;
    await fill("aggregates", !may("state:read") && "state:read", async () => {
      const found = await aggregatesOf({ id, sub }, first.items, signal);
      names = directory(signal);
      for (const item of found.items) names.add(item, item.schema);
      return found;
    });
    await Promise.all([fill("timers", lacks("admin"), () => readTimers(id, own(), signal)),
      fill("lost", lacks("sync:read"), () => readLost([id, sub ?? id], owned(), signal)), fill("audit", !may("audit:read") && "audit:read", () => readAudit(own(), signal)),
      fillEvents(() => Promise.all(own().map((item) => history.add(`/events/${at(item.aggregateType, item.aggregateId)}?order=desc`, shardFor(item.aggregateId)))))]);
    if (parts.events) parts.events.error ||= first.error;
  }
  /** @param {() => Promise<unknown>} work */
  async function alone(work) {
    if (busy) return;
    busy = true;
    await work().finally(() => { busy = false; });
    draw();
  }
  async function followErasure() {
    erasure = await partOf(false, async () => [await readErasure(sub ?? id, id, signal)].filter(Boolean));
    clearTimeout(erasureTimer);
    if (erasure.items[0]?.status === "running") erasureTimer = setTimeout(() => signal.aborted || followErasure(), ERASURE_POLL_MS);
    draw();
  }
  /** @param {string} title */
  async function erase(title) {
    const { items: [isDone], error } = await partOf(false, async () => [await erasePlayer(sub ?? id, title, signal)]);
    erasure.error = error;
    draw();
    if (isDone) await load();
  }
  const load = () => alone(() => Promise.all([follow(), followErasure(), bans.refresh([], { all: [subject], only: subject }, true),
    fill("rejections", lacks("audit:read"), async () => (await getAll(`/audit?subject=${subject}&kind=refusal&limit=1`, signal))
      .flatMap((page) => page.rejections ?? []).sort((a, b) => b.lastTime.localeCompare(a.lastTime)))]));

  /** A part without items takes no space. @param {keyof typeof parts} key @param {(items: any[]) => Child} content @param {Child} [note] */
  const section = (key, content, note, items = parts[key]?.items ?? []) => items.length > 0 && h("section", { class: "panel", "data-key": key }, h("h2", null, TITLES[key]), content(items), note);

  function draw() {
    if (signal.aborted) return;
    const read = Object.entries(TITLES).flatMap(([key, title]) => { const part = parts[/** @type {keyof typeof parts} */ (key)]; return part ? [{ ...part, title }] : []; });
    const isLoading = read.length < Object.keys(TITLES).length, exists = read.some((part) => part.items.length > 0) || bans.show().length > 0 || history.hasMore() || erasure.items.length > 0;
    const empty = read.filter((part) => part.items.length === 0 && !part.error && !part.lack).map((part) => `no ${part.title.toLowerCase()}`), title = names.of(sub ?? id);
    const problems = [...read, { ...erasure, title: "Erasure" }].map((part) => part.error && h("p", { class: "warn" }, `${part.title}: ${part.error}`)), [source, elsewhere] = whereRejected(here, calls, own());
    const hidden = [...read, { title: "A ban", lack: lacks("events:read") }].flatMap((part) => (part.lack ? `${part.title.toLowerCase()} (${part.lack})` : []));
    const unseen = hidden.length > 0 && ` This token's scopes do not show ${list(hidden)}.`;
    if (!exists && !isLoading && !busy) {
      document.title = pageTitle;
      showMissing([problems, unseen && h("p", { class: "quiet" }, unseen)]);
      return;
    }
    document.title = `${title ?? sub ?? id} – ${pageTitle}`;
    show(root, h("header", { class: "top" }, h("h1", null, h("a", { href: "#/players", class: "quiet" }, "player"), " ", h("bdi", null, title ?? sub ?? id)),
      title && sub !== null && h("bdi", { class: "quiet", "data-key": "sub" }, PREFIX + sub), (title || sub !== null) && h("code", { class: "quiet", "data-key": "id" }, id),
      h("div", { class: "buttons aside", role: "group", "aria-label": "Actions", "data-key": "actions" },
        may("audit:read") && h("a", { class: "quiet", href: `#/audit//${encodeURIComponent(PREFIX + (sub ?? id))}` }, "Player's requests"),
        exists && mayAdminister() && [h("button", { "data-key": "export", onclick: () => exportPlayer(sub ?? id, id, title ?? sub ?? id) }, "Export …"),
          h("button", { "data-key": "erase", onclick: () => erase(title ?? sub ?? id) }, "Erase …")],
        exists && bans.button(), h("button", { "data-key": "refresh", onclick: load }, "Refresh"))),
    bans.show(), h("div", { "data-key": "notes" }, problems, empty.includes("no rejected calls") && elsewhere,
      h("p", { class: "quiet" }, isLoading ? "Loading …" : empty.length > 0 && `The region ${here} has ${list(empty)} for this player.`,
        !isLoading && empty.includes("no rejected calls") && " It keeps its own rejections until a restart.",
        empty.some((text) => text.startsWith("no audit")) && [" ", lackedRegions(here)], !isLoading && unseen)),
    erasure.items.map(erasureSection), section("aggregates", aggregateTable),
    section("rejections", (items) => table("Rejected calls", ["Time", "Action", "Reason", "Code", "Detail"], items.map(rejectionRow)), parts.aggregates && [source, elsewhere]),
    section("timers", (items) => timerTable(items, load)),
    section("lost", (items) => [items.slice(0, LOST).map((write) => lostWrite(write)), items.length > LOST &&
      h("p", { class: "quiet" }, `… and ${count(items.length - LOST, "more write")}, which the Conflicts page lists.`)]),
    section("audit", (items) => table("Audit entries", ["Time", "Subject", "Action", "Aggregate", "Result", "Reason"], items.map((one) =>
      auditRow(one, names, one.reason && parts.events?.items.find((event) => event.timestamp === one.time && event.actor === one.subject)))),
      h("p", { class: "quiet" }, lackedRegions(here), "Of the entries without a reason, only the latest are listed. All entries: ",
        own().map((item, at) => [at > 0 && ", ", auditLink(item, item.aggregateType)]), owned().length > FOLLOWED ? ". The other aggregates have theirs on their own pages." : ".")),
    section("events", (items) => eventTable(items, false, (event) => canceled.map((one) => one(event)).find(Boolean), names)),
    parts.events && history.hasMore() && h("p", { "data-key": "more" }, h("button", { onclick: () => alone(() => fillEvents(history.more)) }, "Load earlier events")));
  }
  draw();
  await load();
}
