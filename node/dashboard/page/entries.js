// @ts-check
/** A leaderboard, set, map, list or log of any size, page by page. */
import { Refused, get } from "./api.js";
import { h } from "./dom.js";
import { nameOf } from "./fields.js";
import { json, number } from "./format.js";
import { rich } from "./links.js";

const PAGE = 15;

/** @param {string} path  of the aggregate @param {AbortSignal} signal @param {() => void} draw @param {import("./links.js").Linker} link */
export function entriesOf(path, signal, draw, link) {
  /** @type {string | null} */
  let field = null;
  /** @type {{total: number, entries: any[], next?: number, season?: number, final?: boolean} | null} */
  let page = null;
  let from = 1, member = "", error = "", asked = 0;
  let isBoard = false, ascending = false, season = "";  // the last two apply to leaderboards

  /** @param {string | null} wanted  the collection's path; null: none */
  async function look(wanted) {
    const mine = ++asked;
    if (wanted !== field) [field, page, from, member, isBoard, ascending, season] = [wanted, null, 1, "", false, false, ""];
    if (field === null) return;
    const query = (member ? `around=${encodeURIComponent(member)}&n=${PAGE}` : `from=${from}&limit=${PAGE}`)
      + (ascending ? "&order=asc" : "") + (season && `&season=${encodeURIComponent(season)}`);
    const found = await get(`${path}/entries?${query}${field && `&path=${encodeURIComponent(field)}`}`, signal)
      .catch((problem) => { if (problem instanceof Refused) return { problem }; throw problem; });
    if (mine !== asked) return;
    error = found.problem?.message ?? "";
    if (!error) page = found;
    isBoard ||= page?.season !== undefined || page?.entries[0]?.rank !== undefined;
  }
  /** @param {number} place @param {string} name */
  const go = (place, name = "") => {
    [from, member] = [Math.max(1, Math.min(Math.floor(place) || 1, page?.total ?? 1)), name];
    return look(field).then(draw);
  };
  const typed = (/** @type {Event} */ event) => /** @type {HTMLInputElement} */ (event.target).value;

  function show() {
    if (field === null || !page) return null;
    const { total, entries, next } = page, first = (next ?? total + 1) - entries.length, one = entries[0] ?? {};
    const heads = one.rank ? ["Rank", "Member", "Score"] : one.key !== undefined ? ["Position", "Key", "Value"] : ["Position", "Value"];
    return h("section", { class: "panel entries", "aria-label": "Entries", "data-key": `entries ${field}` },
      h("div", { class: "row" }, h("h2", null, nameOf(field) || "All fields", " ",
        h("small", { role: "status" }, entries.length > 0 ? `${number(first)} to ${number(first + entries.length - 1)} of ${number(total)}` : member ? `${member} was not found` : "empty"),
        page.final !== undefined && h("small", null, page.final ? " (final)" : " (not final yet)")),
      h("span", { class: "buttons" },
        (page.season !== undefined || season !== "") && h("input", { type: "number", min: 0, "aria-label": "Season", placeholder: `Season ${page.season}`, onchange: (/** @type {Event} */ event) => { season = typed(event); return go(1, member); } }),
        isBoard && h("button", { onclick: () => { ascending = !ascending; return go(1, member); }, "aria-pressed": String(ascending) }, "Lowest first"),
        one.index === undefined && h("input", { type: "search", value: member, "aria-label": "Find by name", placeholder: "Find by name", spellcheck: "false", oninput: (/** @type {Event} */ event) => go(1, typed(event)) }),
        h("input", { type: "number", min: 1, max: total, "aria-label": "Go to position", placeholder: "Position", oninput: (/** @type {Event} */ event) => go(Number(typed(event))) }),
        h("button", { onclick: () => go(first - PAGE), disabled: first <= 1, "aria-label": "Previous page" }, "◀"),
        h("button", { onclick: () => go(next ?? 1), disabled: !next, "aria-label": "Next page" }, "▶"))),
      error && h("p", { class: "error", role: "alert" }, error),
      entries.length > 0 && h("table", null,
        h("thead", null, h("tr", null, heads.map((name, i) => h("th", { scope: "col", class: i === 0 || name === "Score" ? "figure" : null }, name)))),
        h("tbody", null, entries.map((entry, i) => h("tr", { class: member && String(entry.member ?? entry.key ?? entry.value) === member ? "chosen" : null },
          h("td", { class: "figure quiet" }, number(first + i)), heads.length > 2 && h("th", { scope: "row" }, link(entry.member ?? entry.key)),
          entry.rank ? h("td", { class: "figure" }, json(entry.score)) : h("td", { class: "value" }, rich(entry.value, link)))))));
  }
  return { look, show };
}
