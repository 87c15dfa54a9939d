// @ts-check
/** The table of who loses and who gains what in a rollback. */
import { h } from "./dom.js";
import { isMap, nameOf, timersOf } from "./fields.js";
import { count, number, same, timed } from "./format.js";
import { shortId } from "./links.js";
import { idOf, isPlayerId } from "./players.js";
import { some, table } from "./table.js";

/** @typedef {import("./dom.js").Child} Child @typedef {import("./names.js").Names} Names */

const MEMBERS = 8, DEPTH = 3, CHARACTERS = 80;
const COLUMNS = ["Loses", "Gains", "Other changes"];

/** @param {Child[]} items @param {string} between */
export const joined = (items, between) => items.map((item, index) => [index > 0 && between, item]);

/** @param {string} path @param {Names} names */
export const pathOf = (path, names) => joined(path.split("/").slice(1).map(nameOf).map((name) => (isPlayerId(name) ? names.player(name) : h("bdi", null, shortId(name)))), "/");

/** A value in words. The texts of an object come first, because they usually say what it is. @param {any} value @param {Names} names @returns {Child} */
function describe(value, names, depth = 0) {
  if (typeof value === "string" && isPlayerId(value)) return names.player(value);
  if (typeof value === "string" && value.trim()) return h("bdi", null, value.length > CHARACTERS ? `${value.slice(0, CHARACTERS)}…` : value);
  const members = value !== null && typeof value === "object" && depth < DEPTH ? Object.entries(value) : [];
  if (members.length === 0) return h("bdi", null, timed(value, CHARACTERS));
  if (isMap(value)) members.sort(([, a], [, b]) => Number(typeof b === "string") - Number(typeof a === "string"));
  const text = [joined(members.slice(0, MEMBERS).map(([name, member]) => [isMap(value) && h("small", null, describe(name, names), "\u00a0"), describe(member, names, depth + 1)]), ", "),
    members.length > MEMBERS && h("small", null, ` and ${number(members.length - MEMBERS)} more`)];
  return depth > 0 ? ["(", text, ")"] : text;
}

/** Two long arrays start at their first difference, which could otherwise be cut off. @param {any} change @param {Names} names */
function replacement({ before, after }, names) {
  let start = 0;
  if ([before, after].every((one) => Array.isArray(one) && one.length >= MEMBERS)) {
    while (start + 1 < Math.min(before.length, after.length) && same(before[start], after[start])) start++;
  }
  return joined([before, after].map((one) => (start > 0 ? ["…, ", describe(one.slice(start), names)] : describe(one, names))), " → ");
}

/** What both a dry run and a result say about an aggregate. @param {any} part @returns {string[]} */
export const notesOf = (part) => [...timersOf(part), ...(part.keptSeasons ?? []).map((/** @type {any} */ one) => `${one.path.slice(1)} keeps the ${one.kept} of season ${one.season}`)];

/** The lines of one aggregate, for each of the columns. @param {any} part @param {Names} names @returns {Child[][]} */
function linesOf(part, names) {
  const [losses, gains, others] = /** @type {[Child[], Child[], Child[]]} */ ([[], [], []]), counters = new Set((part.counters ?? []).map((/** @type {any} */ one) => one.path));
  /** @type {any[]} */
  const items = (part.differences ?? []).filter((/** @type {any} */ one) => one.element || !counters.has(one.path) ||
    [one.before, one.after].some((value) => !["undefined", "number", "bigint"].includes(typeof value)));
  for (const { path, before, after } of part.counters ?? []) {
    if (items.some((one) => one.path && path.startsWith(`${one.path}/`))) continue; // its object displays it
    const by = BigInt(after) - BigInt(before);
    (by < 0 ? losses : gains).push([h("b", null, number(by < 0 ? -by : by), " ", pathOf(path, names)), " ", h("small", { class: "nowrap" }, `(${number(before)} → ${number(after)})`)]);
  }
  for (const one of items) {
    const place = one.path ? pathOf(one.path, names) : `the whole ${part.aggregateType}`, isLost = "before" in one;
    if (isLost && "after" in one) others.push([place, ": ", h("b", null, replacement(one, names))]);
    else (isLost ? losses : gains).push([place, ": ", h("b", null, describe(isLost ? one.before : one.after, names))]);
  }
  if (part.differencesOmitted > 0) others.unshift(h("span", { class: "warn" }, `${count(part.differencesOmitted, "more change")} in the download`));
  others.push(...notesOf(part));
  if (losses.length + gains.length + others.length === 0) others.push(h("span", { class: "quiet" }, part.differences ? "No value changes." : "The preview has no details."));
  return [losses, gains, others];
}

/** One row for each aggregate, with those of players first. Players with equal names also get their IDs. @param {any[]} parts @param {Names} names */
export function differenceTable(parts, names) {
  const rows = parts.map((part) => {
    const owner = names.ownerOf(part), name = owner && names.of(owner);
    return { part, owner, name, lines: linesOf(part, names), order: `${owner ? `0 ${name ?? ""} ${owner}` : 1} ${part.aggregateType} ${part.aggregateId}` };
  }).sort((a, b) => a.order.localeCompare(b.order));
  const columns = COLUMNS.filter((_, index) => index < 2 || rows.some((row) => row.lines[index]?.length));
  return h("div", { class: "differences", "data-key": "differences" }, table("Losses and gains", ["Who", ...columns], rows.map(({ part, owner, name, lines }) => h("tr", null,
    h("th", { scope: "row" }, owner ? [names.player(owner), " ", h("small", null, names.aggregate(part),
      rows.some((row) => row.owner !== owner && row.name && row.name === name) && ` ${shortId(idOf(owner))}`)] : names.aggregate(part)),
    columns.map((column, index) => h("td", { "data-label": column }, Boolean(lines[index]?.length) && some(lines[index] ?? [], (line) => line)))))));
}
