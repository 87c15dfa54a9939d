// @ts-check
/** A table whose rows become lines of text on a phone. */
import { h } from "./dom.js";

/** @param {string} label @param {string[]} columns @param {import("./dom.js").Child[]} rows @param {string[]} [figures]  the columns of numbers */
export const table = (label, columns, rows, figures = []) => h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": label }, h("table", { class: "lines" },
  h("thead", null, h("tr", null, columns.map((name) => h("th", { scope: "col", class: figures.includes(name) ? "figure" : null }, name)))),
  h("tbody", null, rows)));
