// @ts-check
/** What one looks for among aggregates, by the fields that have an index. */
import { h } from "./dom.js";

/** @typedef {{field: string, how: string, value: string}} Filter */

const WAYS = [["eq", "equals"], ["lt", "is less than"], ["lte", "is at most"], ["gt", "is greater than"], ["gte", "is at least"], ["has", "contains"]];
const FILTERS = 4;

/** @param {any} schema @returns {string[]} */
export const indexed = (schema) => Object.keys(schema?.indexes ?? {});

/** Sets, lists and multi-value registers have elements; a register may hold an array, too. @param {any} schema @param {string} field */
function waysOf(schema, field) {
  const type = schema.fields[field]?.type;
  return WAYS.filter(([how]) => type === "register" || ["set", "set_rw", "list", "log", "mvregister"].includes(type) === (how === "has"));
}

/** As the query has it; what is not complete yet is left out. @param {Filter[]} filters @param {string} order */
export const query = (filters, order) => filters.filter((one) => one.value !== "").map((one) => `&where=${encodeURIComponent(`${one.field}:${one.how}:${one.value}`)}`).join("") +
  (order && `&order=${encodeURIComponent(order)}`);

/** @param {any} schema @param {Filter[]} filters @param {string} order @param {(filters: Filter[], order: string) => void} change */
export function find(schema, filters, order, change) {
  const fields = indexed(schema), name = (/** @type {string} */ field) => field.slice(1).replace(/\//g, " › ");
  const first = (/** @type {string} */ field) => waysOf(schema, field)[0]?.[0] ?? "eq";
  /** @param {string} value @param {string} text @param {boolean} chosen */
  const option = (value, text, chosen) => h("option", { value, selected: chosen }, text);
  /** @param {number} at @param {Partial<Filter>} next */
  const set = (at, next) => change(filters.map((one, i) => (i === at ? { ...one, ...next } : one)), order);
  const valueOf = (/** @type {Event} */ event) => /** @type {HTMLInputElement} */ (event.target).value;
  const line = (/** @type {Filter} */ one, /** @type {number} */ i) => h("div", { class: "search", "data-key": `filter-${i}` },
    h("label", null, i === 0 ? "Field" : "And field", h("select", { onchange: (/** @type {Event} */ event) => { const field = valueOf(event); set(i, { field, how: first(field) }); } }, fields.map((field) => option(field, name(field), field === one.field)))),
    h("label", null, "Operator", h("select", { "data-key": one.field, onchange: (/** @type {Event} */ event) => set(i, { how: valueOf(event) }) }, waysOf(schema, one.field).map(([how, text]) => option(how ?? "", text ?? "", how === one.how)))),
    h("label", null, "Value", h("input", { type: "search", oninput: (/** @type {Event} */ event) => set(i, { value: valueOf(event).trim() }), autocomplete: "off", spellcheck: "false" })));
  return h("div", { class: "find", role: "group", "aria-label": "Filters" }, filters.map(line),
    h("div", { class: "buttons" },
      filters.length < FILTERS && h("button", { onclick: () => change([...filters, { field: fields[0] ?? "", how: first(fields[0] ?? ""), value: "" }], order) }, filters.length === 0 ? "Filter" : "Add filter"),
      filters.length > 0 && h("button", { onclick: () => change([], order) }, "Clear filters"),
      h("label", null, "Sort by ", h("select", { onchange: (/** @type {Event} */ event) => change(filters, valueOf(event)) }, option("", "ID", order === ""),
        fields.map((field) => [option(field, `${name(field)}, ascending`, order === field), option(`-${field}`, `${name(field)}, descending`, order === `-${field}`)])))));
}
