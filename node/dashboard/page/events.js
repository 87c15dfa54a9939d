// @ts-check
/** What happened in the whole region: by who wrote it, what it is, on what, and when. */
import { get, may } from "./api.js";
import { h, show } from "./dom.js";
import { event as eventPage } from "./event.js";
import { movesRights, timersOf, titleOf, words } from "./fields.js";
import { count, moment, time, timed } from "./format.js";
import { actorLink, aggregateLink, eventLink } from "./links.js";
import { everything, follow, liveMark } from "./live.js";
import { hue } from "./regions.js";
import { table } from "./table.js";

const PAGE = 50, PAGES = 5, SHOWN = 3;

/** @param {any} event @returns {import("./fields.js").Op[]} */
const opsOf = (event) => (event.changes ?? [event]).flatMap((/** @type {any} */ one) => one.ops);

/** Event types that begin with "gs." are reserved for the node. A client can also transfer rights. @param {any} event */
export const isInternal = (event) => event.eventType.startsWith("gs.") || (opsOf(event).length > 0 && opsOf(event).every(movesRights));

/**
 * The node cannot leave internal events out, so a few more pages are read if too few other events remain.
 * @param {URLSearchParams} query @param {boolean} internal @param {AbortSignal} signal
 */
async function read(query, internal, signal) {
  const events = [];
  for (let pages = 1; ; pages++) {
    const page = await get(`/history?${query}`, signal);
    events.push(...page.events.filter((/** @type {any} */ event) => internal || !isInternal(event)));
    if (internal || !page.next || events.length >= PAGE / 2 || pages === PAGES) return { events, next: page.next };
    query.set("cursor", page.next);
  }
}

/** @param {any} op */
const did = (op) => `${(op.path ?? "").slice(1)} ${words(op, (value) => timed(value, 30))}`;

/** @param {any} event @param {boolean} internal  include operations that move rights @param {import("./violations.js").Cancellation} [canceled] @param {import("./names.js").Names} [names] */
function row(event, internal, canceled, names) {
  const changes = event.changes ?? [event, ...event.alsoChanged ?? []];
  const ops = opsOf(event).filter((op) => internal || !movesRights(op)), timers = changes.flatMap(timersOf), more = ops.length + timers.length - SHOWN;
  return h("tr", { "data-key": event.eventId }, h("td", { class: "nowrap" }, eventLink(event.eventId, time(event.timestamp))), h("th", { scope: "row" }, actorLink(event, names?.of)),
    h("td", { class: "wrap" }, eventLink(event.eventId, titleOf(event)), canceled && [" ", h("span", { class: "state late" }, canceled.isWhole ? "canceled" : "partly canceled")]),
    h("td", { class: "names" }, changes.slice(0, SHOWN).map((/** @type {any} */ one) => [aggregateLink(one, names?.label(one)), " "]),
      changes.length > SHOWN && `and ${changes.length - SHOWN} more`),
    h("td", { class: "value wrap" }, [...ops.slice(0, SHOWN).map(did), ...timers].slice(0, SHOWN).join(", "), more > 0 && ` and ${more} more`),
    h("td", { class: "nowrap" }, h("i", { class: `dot hue-${hue(event.region)}` }), event.region));
}

/** @param {any[]} found @param {boolean} internal @param {(event: any) => import("./violations.js").Cancellation | undefined} [canceled] @param {import("./names.js").Names} [names] */
export const eventTable = (found, internal, canceled, names) => table("Events", ["Time", "Actor", "Event type", "Aggregate", "Operations", "Region"], found.map((event) => row(event, internal, canceled?.(event), names)));

/** @param {HTMLElement} root @param {AbortSignal} signal @param {string[]} parts  the ID of an event, if any */
export const events = (root, signal, [id]) => (id ? eventPage(root, signal, id) : search(root, signal));

/** @param {HTMLElement} root @param {AbortSignal} signal */
async function search(root, signal) {
  const wanted = { actor: "", eventType: "", type: "", from: "", to: "" };
  /** @type {{events: any[], next: string | null}} */
  let page = { events: [], next: null };
  let asked = 0, error = "", paused = false, checked = false, live = /** @type {boolean | null} */ (null);
  const internal = () => checked || wanted.eventType.startsWith("gs.") || wanted.type.startsWith("gs.");
  /** @param {boolean} more */
  async function load(more) {
    const mine = ++asked, query = new URLSearchParams({ limit: String(PAGE) });
    for (const [name, value] of Object.entries(wanted)) if (value) query.set(name, value);
    if (more && page.next) query.set("cursor", page.next);
    /** @type {any} */
    const found = await read(query, internal(), signal).catch((problem) => { if (signal.aborted) throw problem; return { problem }; });
    if (mine !== asked) return;
    error = found.problem?.message ?? "";
    if (!error) page = { events: more ? [...page.events, ...found.events] : found.events, next: found.next };
    draw();
  }
  /** @param {keyof typeof wanted} name @param {(value: string) => string} [convert] */
  const typed = (name, convert = (value) => value.trim()) => (/** @type {Event} */ event) => {
    wanted[name] = convert(/** @type {HTMLInputElement} */ (event.target).value);
    load(false).catch(() => {});
  };
  function draw() {
    show(root, h("header", { class: "top" }, h("h1", null, "Events"), h("p", { class: "quiet" }, paused ? h("span", { class: "state left" }, "paused") : liveMark(live), " · Events from all regions, newest first"),
      h("label", { class: "check aside" }, h("input", { type: "checkbox", onchange: () => { checked = !checked; return load(false); } }), "Show internal events"),
      h("button", { onclick: () => { paused = !paused; return paused ? draw() : load(false); } }, paused ? "Resume" : "Pause")),
      h("div", { class: "search" },
        h("label", null, "Actor", h("input", { type: "search", oninput: typed("actor"), autocomplete: "off" })),
        h("label", null, "Event type", h("input", { type: "search", oninput: typed("eventType"), placeholder: "trade.settled", autocomplete: "off" })),
        h("label", null, "Aggregate type", h("input", { type: "search", oninput: typed("type"), placeholder: "player", autocomplete: "off" })),
        h("label", null, "From", h("input", { type: "datetime-local", onchange: typed("from", moment) })),
        h("label", null, "To", h("input", { type: "datetime-local", onchange: typed("to", moment) }))),
      error && h("p", { class: "error", role: "alert" }, error),
      eventTable(page.events, internal()),
      page.events.length === 0 && h("p", { class: "quiet" }, page.next ? "No recent events match. Load earlier events to continue the search." : "No events match."),
      page.events.length > 0 && h("p", { class: "quiet" }, `Showing ${count(page.events.length, "event")}.`),
      page.next && h("button", { onclick: () => { paused = true; return load(true); } }, "Load earlier events"));
  }
  await follow({ aggregates: () => (may("state:read") ? everything(signal) : []), calmMs: () => 1000 }, signal, async (now) => {
    live = now;
    // Rows do not move away under the pointer or the keyboard.
    if (!paused && !root.querySelector("tbody a:hover, tbody a:focus")) await load(false);
  });
}
