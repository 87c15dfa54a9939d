// @ts-check
/** What happened in the whole region: by who wrote it, what it is, on what, and when. */
import { at, get, may } from "./api.js";
import { h, show } from "./dom.js";
import { words } from "./fields.js";
import { count, json, time } from "./format.js";
import { everything, follow, liveMark } from "./live.js";
import { hue } from "./regions.js";

const PAGE = 50, SHOWN = 3;

/** A day and time of this browser as the node reads it. @param {string} local */
export const moment = (local) => (local ? new Date(local).toISOString() : "");

/** @param {any} op */
const did = (op) => `${(op.path ?? "").slice(1)} ${words(op, (value) => json(value, 30))}`;

/** @param {any} event */
function row(event) {
  const changes = event.changes ?? [event];
  const ops = changes.flatMap((/** @type {any} */ one) => one.ops);
  return h("tr", { "data-key": event.eventId }, h("td", { class: "nowrap" }, time(event.timestamp)), h("th", { scope: "row" }, event.actor),
    h("td", null, event.eventType),
    h("td", null, changes.slice(0, SHOWN).map((/** @type {any} */ one) => [h("a", { href: `#/state/${at(one.aggregateType, one.aggregateId)}` }, `${one.aggregateType} ${one.aggregateId}`), " "]),
      changes.length > SHOWN && `and ${changes.length - SHOWN} more`),
    h("td", { class: "value clip" }, ops.slice(0, SHOWN).map(did).join(", "), ops.length > SHOWN && ` and ${ops.length - SHOWN} more`),
    h("td", { class: "nowrap" }, h("i", { class: `dot hue-${hue(event.region)}` }), event.region));
}

/** @param {HTMLElement} root @param {AbortSignal} signal */
export async function events(root, signal) {
  const wanted = { actor: "", eventType: "", type: "", from: "", to: "" };
  /** @type {{events: any[], next: string | null}} */
  let page = { events: [], next: null };
  let asked = 0, error = "", paused = false, live = /** @type {boolean | null} */ (null);
  /** @param {boolean} more */
  async function load(more) {
    const mine = ++asked, query = new URLSearchParams({ limit: String(PAGE) });
    for (const [name, value] of Object.entries(wanted)) if (value) query.set(name, value);
    if (more && page.next) query.set("cursor", page.next);
    const found = await get(`/history?${query}`, signal).catch((problem) => { if (signal.aborted) throw problem; return { problem }; });
    if (mine !== asked) return;
    error = found.problem?.message ?? "";
    if (!error) page = { events: more ? [...page.events, ...found.events] : found.events, next: found.next };
    draw();
  }
  /** @param {keyof wanted} name @param {(value: string) => string} [read] */
  const typed = (name, read = (value) => value.trim()) => (/** @type {Event} */ event) => {
    wanted[name] = read(/** @type {HTMLInputElement} */ (event.target).value);
    load(false).catch(() => {});
  };
  function draw() {
    show(root, h("header", { class: "top" }, h("h1", null, "Events"), h("p", { class: "quiet" }, paused ? h("span", { class: "state left" }, "paused") : liveMark(live), " · what happened in every region, the newest first"),
      h("button", { class: "aside", onclick: () => { paused = !paused; return paused ? draw() : load(false); } }, paused ? "Go on" : "Pause")),
      h("div", { class: "search" },
        h("label", null, "Who", h("input", { type: "search", oninput: typed("actor"), autocomplete: "off" })),
        h("label", null, "What", h("input", { type: "search", oninput: typed("eventType"), placeholder: "trade.settled", autocomplete: "off" })),
        h("label", null, "On any", h("input", { type: "search", oninput: typed("type"), placeholder: "player", autocomplete: "off" })),
        h("label", null, "From", h("input", { type: "datetime-local", onchange: typed("from", moment) })),
        h("label", null, "To", h("input", { type: "datetime-local", onchange: typed("to", moment) }))),
      error && h("p", { class: "error", role: "alert" }, error),
      h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Events" }, h("table", { class: "lines" },
        h("thead", null, h("tr", null, ["When", "Who", "What", "On", "Did", "Where"].map((name) => h("th", { scope: "col" }, name)))),
        h("tbody", null, page.events.map(row)))),
      page.events.length === 0 && h("p", { class: "quiet" }, page.next ? "None among the newest: go on." : "There is none."),
      page.events.length > 0 && h("p", { class: "quiet" }, `${count(page.events.length, "event")}${page.next ? ", and there are earlier ones" : ""}.`),
      page.next && h("button", { onclick: () => { paused = true; return load(true); } }, "Earlier ones"));
  }
  await follow({ aggregates: () => (may("state:read") ? everything(signal) : []), calmMs: () => 1000 }, signal, async (now) => {
    live = now;
    // Rows do not move away under the pointer or the keyboard.
    if (!paused && !root.querySelector("tbody a:hover, tbody a:focus")) await load(false);
  });
}
