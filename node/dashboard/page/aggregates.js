// @ts-check
/** Finds an aggregate: by type, then by id or by what it holds. */
import { Refused, at, get, may } from "./api.js";
import { aggregate } from "./aggregate.js";
import { h, show } from "./dom.js";
import { isCounter, isMap, step } from "./fields.js";
import { find, indexed, query } from "./find.js";
import { ago, count, json, number, timed } from "./format.js";
import { follow, liveMark } from "./live.js";
import { largeOf } from "./outline.js";
import { PAGE, inPlace, pagesOf } from "./pages.js";

const OUTLINE = 16, CALM_MS = 1000, CALM_LARGE_MS = 60_000, NEAR_PX = 1500;

/** A state in one line, single values first. @param {any} item @param {any} schema */
export const glance = ({ state, sizes }, schema) => Object.entries(state).sort(([, a], [, b]) => Number(typeof a === "object") - Number(typeof b === "object"))
  .slice(0, 8).map(([name, value]) => h("span", { class: "glance" }, h("span", { class: "quiet" }, name), " ",
  Array.isArray(value) && value.length > 0 && value.length <= 3 && value.every((one) => typeof one === "string") ? value.join(", ").slice(0, 60)
    : Array.isArray(value) || isMap(value) ? count(sizes[step(name)] ?? Object.keys(value).length, "entry", "entries") : (isCounter(schema?.fields?.[step(name)]?.type) ? json : timed)(value, 40), " "));

/** @param {any} item @param {any} schema */
const row = (item, schema) => h("tr", { "data-key": item.aggregateId },
  h("th", { scope: "row" }, h("a", { href: `#/state/${at(item.aggregateType, item.aggregateId)}` }, item.aggregateId)),
  h("td", { class: "clip" }, glance(item, schema)),
  h("td", { class: "figure" }, number(item.version)), h("td", { class: "nowrap quiet" }, ago(item.updatedAt)));

/** @param {HTMLElement} root @param {AbortSignal} signal @param {string[]} parts  type and id */
export async function aggregates(root, signal, parts) {
  if (parts[1]) return aggregate(root, signal, parts);
  /** @type {{aggregateType: string, aggregates: number, volatile: boolean}[]} */
  let types = (await get("/state", signal)).types;
  const type = parts[0] || types[0]?.aggregateType || "";
  const path = `/state/${encodeURIComponent(type)}?limit=${PAGE}&outline=${OUTLINE}`;
  /** Which fields it can be found by. @type {any} */
  const schema = type ? await get(`/schema/${encodeURIComponent(type)}`, signal).catch((problem) => { if (problem instanceof Refused) return null; throw problem; }) : null;
  /** @type {import("./find.js").Filter[]} */
  let filters = [];
  let order = "", prefix = "", error = "", live = /** @type {boolean | null} */ (null);
  const pages = pagesOf((cursor) => get(`${path}${prefix && `&prefix=${encodeURIComponent(prefix)}`}${query(filters, order)}${cursor && `&cursor=${encodeURIComponent(cursor)}`}`, signal),
    (turned) => { error = ""; inPlace(root, draw, turned || scrollY > NEAR_PX); });
  /** @param {boolean} restart */
  const load = (restart) => pages.look(restart).catch((problem) => {
    if (!(problem instanceof Refused) || [0, 401].includes(problem.status)) throw problem;
    error = problem.message;
    draw();
  });
  const named = () => /^[A-Za-z0-9_.:-]*$/.test(prefix);
  /** @param {Event} event */
  const search = (event) => {
    prefix = /** @type {HTMLInputElement} */ (event.target).value.trim();
    error = named() ? "" : "An ID can contain only letters, digits and the characters _ . : -";
    if (error) draw();
    else load(true);
  };
  /** Draws at once, because each control's handler has the filters of the last drawing. @param {typeof filters} next @param {string} by */
  const change = (next, by) => {
    [filters, order] = [next, by];
    draw();
    load(true);
  };
  /** @param {SubmitEvent} event */
  const open = (event) => {
    event.preventDefault();
    const items = pages.items(), only = items.length === 1 && items[0].aggregateId.startsWith(prefix) ? items[0] : null;
    if (only || prefix) location.hash = `#/state/${at(type, only?.aggregateId ?? prefix)}`;
  };
  function draw() {
    if (signal.aborted) return;
    const items = pages.items(), first = pages.first(), total = !prefix && filters.length === 0 && types.find((one) => one.aggregateType === type)?.aggregates;
    show(root,
      h("header", { class: "top" }, h("h1", null, "Aggregates"), h("p", { class: "quiet" }, liveMark(live), " · Entities such as players, guilds and items, with their state and history")),
      types.length === 0 ? h("p", null, "There are no aggregates yet.") : [
        h("nav", { class: "types", "aria-label": "Types" }, types.map((one) =>
          h("a", { href: `#/state/${encodeURIComponent(one.aggregateType)}`, "aria-current": one.aggregateType === type ? "page" : null },
            one.aggregateType, " ", h("small", null, number(one.aggregates), one.volatile && ", volatile")))),
        h("form", { class: "search", role: "search", onsubmit: open },
          h("label", null, "ID or ID prefix", h("input", { type: "search", name: "id", oninput: search, placeholder: items[0]?.aggregateId, autocomplete: "off", spellcheck: "false" })),
          h("button", { class: "main" }, "Open")),
        indexed(schema).length > 0 && find(schema, filters, order, change),
        error && h("p", { class: "error", role: "alert", "data-key": "error" }, error),
        first > 0 && h("button", { "data-key": "back", onclick: () => pages.turn(false) }, "Load previous"),
        h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Aggregates", "data-key": "list" }, h("table", { class: "list" },
          h("thead", null, h("tr", null, h("th", { scope: "col" }, "ID"), h("th", { scope: "col" }, "State"), h("th", { scope: "col", class: "figure" }, "Version"), h("th", { scope: "col" }, "Updated"))),
          h("tbody", null, items.map((item) => row(item, schema))))),
        items.length === 0 && !error && h("p", { class: "quiet" }, prefix && filters.length === 0 ? `No ${type} has an ID that begins with ${prefix}.` : "No aggregates match."),
        (items.length === 0 || error) && prefix && may("events:read") && h("p", { "data-key": "player" }, h("a", { href: `#/players//${encodeURIComponent(prefix)}` }, "Find a player with this subject or name")),
        pages.goesOn() && h("button", { "data-key": "on", onclick: () => pages.turn(true) }, "Load more"),
        (first > 0 || pages.goesOn()) && h("p", { class: "whereabouts", "data-key": "where" }, `${number(first + 1)} to ${number(first + items.length)}${total ? ` of ${number(total)}` : ""}`)]);
  }
  addEventListener("scroll", () => {
    if (document.documentElement.scrollHeight - scrollY - innerHeight < NEAR_PX) pages.turn(true);
    else if (scrollY < NEAR_PX) pages.turn(false);
  }, { signal, passive: true });
  const calmMs = () => (pages.items().some((item) => largeOf(item).length > 0) ? CALM_LARGE_MS : CALM_MS);
  await follow({ aggregates: () => (type ? [{ type, id: "*" }] : []), calmMs }, signal, async (now) => {
    live = now;
    if (live !== null) types = (await get("/state", signal)).types;
    if (type && named()) await load(false);
    else if (!type && types[0]) location.replace(`#/state/${encodeURIComponent(types[0].aggregateType)}`);
    else draw();
  });
}
