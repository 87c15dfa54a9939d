// @ts-check
/** An aggregate's fields, with one state or two beside each other. */
import { mayWrite } from "./api.js";
import { h } from "./dom.js";
import { editsOf } from "./edits.js";
import { actorOf, isCounter, isMap, lastOf, rows, typeOf, TYPE_NAMES, valueAt } from "./fields.js";
import { ago, count, json, number, same, time } from "./format.js";
import { rich } from "./links.js";
import { OUTLINE } from "./outline.js";
import { hue } from "./regions.js";

/** @typedef {import("./aggregate.js").Look} Look @typedef {import("./fields.js").Event} Event */

export const CHIPS = 12;

/** @param {unknown} one @param {string} type  of its field @param {number} [size]  of a collection of which this is the beginning @param {import("./links.js").Linker} [link] */
export function value(one, type, size, link = (text, label = text) => label) {
  if (one === undefined) return h("span", { class: "quiet" }, "–");
  if (!Array.isArray(one)) return size ? count(size, "entry", "entries") : isCounter(type) ? json(one) : rich(one, link);
  if (one.length === 0) return h("span", { class: "quiet" }, "empty");
  const some = one.slice(0, one.some(isMap) ? 3 : CHIPS), more = (size ?? one.length) - some.length;
  const text = (/** @type {any} */ each) => (typeof each === "string" ? link(each, each.slice(0, 60)) : typeof each?.member === "string" && "score" in each ? [link(each.member), ` ${json(each.score)}`] : rich(each, link, 60));
  return [some.map((each) => [h("span", { class: "chip" }, text(each)), " "]), more > 0 && h("span", { class: "quiet nowrap" }, ` and ${number(more)} more`)];
}

/** @param {Look} look @param {Event[]} events @param {string} path @returns {string} */
export const typeIn = (look, events, path) => look.shown.types?.[path] ?? look.types[path] ?? typeOf(events, path, look.shown);

/** A field of the current state. @param {Look} look @param {Event[]} events @param {string} path @returns {import("./edits.js").Field} */
export const fieldOf = (look, events, path) => ({ path, type: typeIn(look, events, path), value: valueAt(look.now.state, path), size: look.now.sizes[path],
  partial: Object.keys(look.now.sizes).some((one) => one === path || one.startsWith(`${path}/`)) });

/** Only the current state can be changed. @param {Look} look */
export const isWritable = (look) => look.shown === look.now && !look.pair && !look.pinned && look.now.exists !== false && mayWrite(look.type, look.id);

/** @param {Look} look @returns {any[]} */
function sidesOf(look) {
  if (look.pair) return look.pair;
  return look.pinned ? [look.pinned, look.shown] : look.version !== null ? [look.shown, look.now] : [look.now];
}

/** @param {any} state @param {Look} look */
const label = (state, look) => state.as ?? (state === look.now ? "Now" : state.at ? time(state.at) : `Version ${number(state.version)}`);

/** What the two sides are, and whether they differ. @param {Look} look @param {any[]} sides @param {number} changed */
function verdict(look, sides, changed) {
  return h("p", null, h("strong", null, changed === 0 ? `The two ${look.pair ? "regions" : "versions"} are identical.` : `${count(changed, "field")} ${changed === 1 ? "differs" : "differ"}.`),
    h("span", { class: "quiet" }, look.pair && ` ${sides.map((state) => (state.at ? `${state.as} as of its write at ${time(state.at)}` : state.version > 0 ? `${state.as} as of now` : `${state.as} did not have this aggregate at its last write`)).join("; ")}.`,
      sides.some((state) => Object.keys(state.sizes).length > 0) && ` For large collections, only the size and the first ${OUTLINE} entries are compared.`));
}

/** @param {Look} look @param {Event[]} events  up to the moment shown @param {(path: string) => void} choose @param {() => void} more
 * @param {(path: string) => unknown} edit */
export function tree(look, events, choose, more, edit) {
  const sides = sidesOf(look), writable = isWritable(look);
  const type = (/** @type {string} */ path) => typeIn(look, events, path);
  const opens = (/** @type {string} */ path) => !sides.some((state) => state.sizes[path]) && ["", "map"].includes(type(path));
  const all = new Map(sides.flatMap((state) => rows(state.state, opens).map((row) => [row.path.replaceAll("/", "\0"), row])));
  const sorted = [...all].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, row]) => row);
  const [left, right = left] = sides;
  const changed = new Set(sorted.filter(({ branch, path }) => !branch && (left.sizes[path] !== right.sizes[path] || !same(valueAt(left.state, path), valueAt(right.state, path)))));
  const oldest = look.events[look.events.length - 1];
  return h("section", { class: "fields", "aria-label": "State" },
    sides.length === 2 && verdict(look, sides, changed.size),
    h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Fields" }, h("table", null,
      h("thead", null, h("tr", null, h("th", { scope: "col" }, "Field"),
        sides.map((state) => h("th", { scope: "col" }, h("span", { class: state.as && `region hue-${hue(state.as)}` }, label(state, look)))),
        h("th", { scope: "col" }, "Type"), h("th", { scope: "col" }, "Last write"), writable && h("td", { class: "edit" }))),
      h("tbody", null, sorted.slice(0, look.rows).map((row) => {
        const last = row.branch ? undefined : lastOf(events, row.path);
        const contested = look.shown.conflicts.some((/** @type {any} */ one) => one.path === row.path);
        return h("tr", { "data-key": row.path, class: `${changed.has(row) ? "changed" : ""}${look.path === row.path ? " chosen" : ""}` },
          h("th", { scope: "row", class: `depth-${Math.min(row.depth, 6)}` }, row.branch ? look.link(row.name) : h("button", { class: "field", "aria-pressed": String(look.path === row.path), onclick: () => choose(row.path), title: "Show the history of this field" }, row.name)),
          sides.map((state) => h("td", { class: "value", "data-label": sides.length > 1 && !row.branch ? label(state, look) : null }, !row.branch && value(valueAt(state.state, row.path), type(row.path), state.sizes[row.path], look.link))),
          h("td", { class: "quiet type" }, row.branch ? "map" : TYPE_NAMES[type(row.path)] ?? type(row.path), contested && [" ", h("span", { class: "state late" }, "conflict")]),
          h("td", { class: "last" }, last ? [h("span", { class: "nowrap" }, h("i", { class: `dot hue-${hue(last.region)}` }), `${actorOf(last)} in ${last.region}`), " ", h("span", { class: "quiet nowrap" }, ago(last.timestamp))]
            : !row.branch && oldest && oldest.version > 1 && h("span", { class: "quiet" }, `before version ${number(oldest.version)}`)),
          writable && h("td", { class: "edit" }, editsOf(fieldOf(look, events, row.path)).length > 0 &&
            h("button", { class: "plain text", "aria-label": `Edit ${row.path.slice(1)}`, onclick: () => edit(row.path) }, "Edit")));
      })))),
    sorted.length > look.rows && h("p", { class: "quiet" }, `The table has the first ${number(look.rows)} of ${number(sorted.length)} fields. `, h("button", { class: "plain text", onclick: more }, "Show more")),
    sorted.length === 0 && h("p", { class: "quiet" }, look.shown.exists !== false ? "This aggregate has no fields." : look.version === null ? "This aggregate is deleted." : "This aggregate did not exist at that time."),
    sorted.length > 0 && look.path === null && events.length > 0 && h("p", { class: "quiet" }, "Select a field to see its history."));
}
