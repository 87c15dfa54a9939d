// @ts-check
/** One player: ban, aggregates, rejected calls, timers, lost writes and events. A part that fails leaves the others. */
import { Refused, at, call, claims, get, may, mayAdminister, open, shard } from "./api.js";
import { timerTable, violator } from "./actions.js";
import { glance } from "./aggregates.js";
import { bansOf } from "./bans.js";
import { h, show } from "./dom.js";
import { eventTable, isInternal } from "./events.js";
import { ago, count, list, number, time } from "./format.js";
import { aggregatesOf } from "./holdings.js";
import { aggregateLink } from "./links.js";
import { lostWrite } from "./lost.js";
import { mergedOf } from "./merged.js";
import { directory } from "./names.js";
import { PREFIX, idOf, isPlayerId, nameIn } from "./players.js";
import { erasePlayer, erasureSection, exportPlayer, readErasure } from "./privacy.js";
import { regionNames } from "./regions.js";
import { getAll, reachable, shardOf } from "./shard.js";
import { table } from "./table.js";
import { cancellations } from "./violations.js";

/** @typedef {import("./dom.js").Child} Child @typedef {{items: any[], error: string}} Part */

/** The own aggregates whose events and timers are read. */
const FOLLOWED = 10;
const TIMERS = 100, LOST = 20, ERASURE_POLL_MS = 2000;

/** @param {string} id */
const shardFor = (id) => (shard.isRouter ? shardOf(id) : shard.index);

/** @param {string | false} lack  why the token cannot read it @param {() => Promise<any[] | Part>} read @returns {Promise<Part>} */
async function partOf(lack, read) {
  try {
    const found = lack ? { items: [], error: `This requires a token ${lack}.` } : await read();
    return Array.isArray(found) ? { items: found, error: "" } : found;
  } catch (error) {
    if (!(error instanceof Refused) || error.status === 401) throw error;
    return { items: [], error: error.message };
  }
}

/** @param {import("./api.js").Scope} scope */
const lacks = (scope) => (!may(scope) || (!open.value && claims().aggregates !== undefined)) && `with the scope ${scope} and without aggregate patterns`;

/** Those that the player's calls have set anywhere, and all on the player's own aggregates. @param {string} id @param {any[]} own @param {AbortSignal} signal */
async function readTimers(id, own, signal) {
  const pages = (await Promise.all([getAll(`/timers?limit=${TIMERS}&player=${id}`, signal), ...own.map(({ aggregateType, aggregateId }) =>
    call("GET", `/timers?limit=${TIMERS}&type=${aggregateType}&id=${aggregateId}`, undefined, { signal, shard: shardFor(aggregateId) }))])).flat();
  const timers = new Map(pages.flatMap((page) => page.items).map((one) => [`${one.aggregateType}/${one.aggregateId}/${one.key}`, one]));
  return { items: [...timers.values()].sort((a, b) => Number(a.at) - Number(b.at)), error: pages.some((page) => page.next) ? "There are more timers. The Actions page lists them all." : "" };
}

/** @type {Record<string, string>} */
const TITLES = { aggregates: "Aggregates", rejections: "Rejected calls", timers: "Pending timers", lost: "Lost writes", events: "Events" };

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
  /** @type {{aggregates?: Part, rejections?: Part, timers?: Part, lost?: Part, events?: Part}} */
  const parts = {};
  /** @type {Awaited<ReturnType<typeof cancellations>>[]} */
  let canceled = [];
  let sub = isPlayerId(name) ? null : name, history = mergedOf(signal), calls = /** @type {any[]} */ ([]), busy = false, names = directory(signal);
  /** @type {Part} */
  let erasure = { items: [], error: "" };
  let erasureTimer = 0;
  const pageTitle = document.title;
  const own = () => (parts.aggregates?.items ?? []).filter((item) => item.isOwn).slice(0, FOLLOWED);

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
    await fill("aggregates", !may("state:read") && "with the scope state:read", async () => {
      const found = await aggregatesOf({ id, sub }, first.items, signal);
      names = directory(signal);
      for (const item of found.items) names.add(item, item.schema);
      return found;
    });
    await Promise.all([fill("timers", lacks("admin"), () => readTimers(id, own(), signal)),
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
      .flatMap((page) => page.rejections ?? []).sort((a, b) => b.lastTime.localeCompare(a.lastTime))),
    fill("lost", lacks("sync:read"), async () => (await getAll(`/forks?allRegions=true&actor=${subject}`, signal)).flatMap((page) => page.imports.refused))]));

  /** A part without items takes no space. @param {keyof typeof parts} key @param {(items: any[]) => Child} content @param {Child} [note] */
  const section = (key, content, note, items = parts[key]?.items ?? []) => items.length > 0 && h("section", { class: "panel", "data-key": key }, h("h2", null, TITLES[key]), content(items), note);

  function draw() {
    if (signal.aborted) return;
    const read = Object.entries(TITLES).flatMap(([key, title]) => { const part = parts[/** @type {keyof typeof parts} */ (key)]; return part ? [{ ...part, title }] : []; });
    const isLoading = read.length < Object.keys(TITLES).length, exists = read.some((part) => part.items.length > 0) || bans.show().length > 0 || history.hasMore() || erasure.items.length > 0;
    const empty = read.filter((part) => part.items.length === 0 && !part.error).map((part) => `no ${part.title.toLowerCase()}`), title = names.of(sub ?? id);
    const problems = [...read, { ...erasure, title: "Erasure" }].map((part) => part.error && h("p", { class: "warn" }, `${part.title}: ${part.error}`)), [source, elsewhere] = whereRejected(here, calls, own());
    if (!exists && !isLoading && !busy) {
      document.title = pageTitle;
      showMissing(problems);
      return;
    }
    document.title = `${title ?? sub ?? id} – ${pageTitle}`;
    show(root, h("header", { class: "top" }, h("h1", null, h("a", { href: "#/players", class: "quiet" }, "player"), " ", h("bdi", null, title ?? sub ?? id)),
      title && sub !== null && h("bdi", { class: "quiet", "data-key": "sub" }, PREFIX + sub), (title || sub !== null) && h("code", { class: "quiet", "data-key": "id" }, id),
      h("div", { class: "buttons aside", role: "group", "aria-label": "Actions", "data-key": "actions" },
        may("audit:read") && h("a", { class: "quiet", href: `#/audit//${encodeURIComponent(PREFIX + (sub ?? id))}` }, "Audit log"),
        exists && mayAdminister() && [h("button", { "data-key": "export", onclick: () => exportPlayer(sub ?? id, id, title ?? sub ?? id) }, "Export …"),
          h("button", { "data-key": "erase", onclick: () => erase(title ?? sub ?? id) }, "Erase …")],
        exists && bans.button(), h("button", { "data-key": "refresh", onclick: load }, "Refresh"))),
    bans.show(), h("div", { "data-key": "notes" }, problems, parts.rejections?.items.length === 0 && elsewhere,
      h("p", { class: "quiet" }, isLoading ? "Loading …" : empty.length > 0 && `The region ${here} has ${list(empty)} for this player.`,
        !isLoading && empty.includes("no rejected calls") && " It keeps its own rejections until a restart.",
        !mayAdminister() && " A ban is displayed only for a token with the scope admin.")),
    erasure.items.map(erasureSection), section("aggregates", aggregateTable),
    section("rejections", (items) => table("Rejected calls", ["Time", "Action", "Reason", "Code", "Detail"], items.map(rejectionRow)), parts.aggregates && [source, elsewhere]),
    section("timers", (items) => timerTable(items, load)),
    section("lost", (items) => [items.slice(0, LOST).map((write) => lostWrite(write)), items.length > LOST &&
      h("p", { class: "quiet" }, `… and ${count(items.length - LOST, "more write")}, which `, h("code", null, "globalstate forks --actor"), " lists.")]),
    section("events", (items) => eventTable(items, false, (event) => canceled.map((one) => one(event)).find(Boolean), names)),
    parts.events && history.hasMore() && h("p", { "data-key": "more" }, h("button", { onclick: () => alone(() => fillEvents(history.more)) }, "Load earlier events")));
  }
  draw();
  await load();
}
