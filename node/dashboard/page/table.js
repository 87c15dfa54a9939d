// @ts-check
/** A table whose rows become lines of text on a phone, and a list that says where it is cut. */
import { h } from "./dom.js";
import { number } from "./format.js";

const SHOWN = 20;

/** A phone shows no column headers, so each figure has a label. @param {import("./dom.js").Child} row @param {string[]} columns */
function labeled(row, columns) {
  if (row instanceof HTMLTableRowElement) for (const cell of row.cells) if (cell.matches(".figure")) cell.dataset["label"] = columns[cell.cellIndex];
  return row;
}

/** @param {string} label @param {string[]} columns @param {import("./dom.js").Child[]} rows @param {string[]} [figures]  the columns of numbers */
export const table = (label, columns, rows, figures = []) => h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": label }, h("table", { class: "lines" },
  h("thead", null, h("tr", null, columns.map((name) => h("th", { scope: "col", class: figures.includes(name) ? "figure" : null }, name)))),
  h("tbody", null, rows.map((row) => labeled(row, columns)))));

/** The first items of a list. @template T @param {T[]} items @param {(item: T) => import("./dom.js").Child} line */
export const some = (items, line) => h("ul", { class: "diff" }, items.slice(0, SHOWN).map((item) => h("li", null, line(item))),
  items.length > SHOWN && h("li", { class: "quiet" }, `… and ${number(items.length - SHOWN)} more.`));
