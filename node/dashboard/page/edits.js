// @ts-check
/**
 * The edits that each field type allows, and the operations that an edit becomes.
 *
 * No edit overwrites a change that the user has not seen: it either commutes with other writes, or begins with a
 * `require` for the value that was displayed.
 */
import { InvalidInput } from "./ask.js";
import { isMap } from "./fields.js";
import { parse, stringify } from "./format.js";

/**
 * @typedef {import("./fields.js").Op} Op
 * @typedef {{path: string, type: string, value: any, size: number | undefined, partial: boolean}} Field
 *   `size`: of a collection that is displayed in part; `partial`: `value` lacks entries, at any depth
 * @typedef {{name: string, label: string, initial?: string, json?: boolean}} Input
 *   `json`: the input takes text or JSON, and this is whether it starts as JSON
 * @typedef {{label: string, inputs: Input[], ops: (form: FormData) => Op[]}} Edit
 */

const INT64 = 2n ** 63n;

/** @param {FormData} form @param {string} name */
export function integerOf(form, name) {
  const text = String(form.get(name)).trim().replace("−", "-");
  if (!/^[-+]?(\d+|\d{1,3}(,\d{3})+)$/.test(text)) throw new InvalidInput("Enter a whole number.");
  const value = BigInt(text.replaceAll(",", ""));
  if (value < -INT64 || value >= INT64) throw new InvalidInput("The number does not fit into a signed 64-bit integer.");
  return value;
}

/** The input `value`: as text, or parsed if the box "JSON" is checked. @param {FormData} form */
function valueOf(form) {
  const text = String(form.get("value"));
  if (!form.has("json")) return text;
  let value;
  try {
    value = parse(text);
  } catch {
    throw new InvalidInput("The value is not valid JSON.");
  }
  if (typeof value === "number" && !Number.isFinite(value)) throw new InvalidInput("The number is too large.");
  return value;
}

/** @param {Field} field @returns {Op} */
const unchanged = ({ path, value }) => ({ op: "require", path, equals: value });

/** @param {Field} field @param {unknown} [shown]  the value that the input starts with @returns {Edit[]} */
function replace(field, shown = field.value) {
  const json = typeof shown !== "string";
  return field.partial ? [] : [{
    label: "Set the value", inputs: [{ name: "value", label: "New value", initial: json ? stringify(shown) : shown, json }],
    ops: (form) => {
      const value = valueOf(form);
      if (isMap(value)) throw new InvalidInput("This field cannot hold a JSON object.");
      return [unchanged(field), { op: "set", path: field.path, value }];
    },
  }];
}

/** @param {Field} field @returns {Edit[]} */
function counter(field) {
  const { path, value } = field;
  return [
    { label: "Set the value", inputs: [{ name: "value", label: "New value", initial: String(value) }],
      ops: (form) => [unchanged(field), { op: "set", path, value: integerOf(form, "value") }] },
    { label: "Add or subtract", inputs: [{ name: "by", label: "Amount (negative to subtract)" }],
      ops: (form) => [{ op: "increment", path, by: integerOf(form, "by") }] }];
}

/** @param {Field} field @returns {Edit[]} */
const flag = ({ path, value }) => [{ label: value ? "Turn off" : "Turn on", inputs: [], ops: () => [{ op: value ? "disable" : "enable", path }] }];

/** @param {Field} field @returns {Input} */
const element = ({ value }) => ({ name: "value", label: "Element", json: value.length > 0 && typeof value[0] !== "string" });

/** @param {Field} field @returns {Edit[]} */
function set(field) {
  const { path } = field;
  return [
    { label: "Add an element", inputs: [element(field)], ops: (form) => [{ op: "add", path, value: valueOf(form) }] },
    { label: "Remove an element", inputs: [element(field)],
      ops: (form) => [{ op: "require", path, contains: valueOf(form) }, { op: "remove", path, value: valueOf(form) }] }];
}

/** @param {Field} field @returns {Edit[]} */
function list(field) {
  const { path, value, size } = field;
  /** @param {FormData} form */
  const remove = (form) => {
    const index = Number(integerOf(form, "position")) - 1;
    if (index < 0 || index >= value.length) throw new InvalidInput(`Enter a position from 1 to ${value.length}.`);
    return [{ op: "require", path: `${path}/${index}`, equals: value[index] }, { op: "delete", path, index }];
  };
  return [
    { label: "Append an element", inputs: [element(field)], ops: (form) => [{ op: "insert", path, index: size ?? value.length, value: valueOf(form) }] },
    { label: "Remove an element", inputs: [{ name: "position", label: "Position (the first element is 1)" }], ops: remove }];
}

/** @param {Field} field @returns {Edit[]} */
function log(field) {
  return [
    { label: "Append an entry", inputs: [element(field)], ops: (form) => [{ op: "append", path: field.path, value: valueOf(form) }] },
    ...list(field).slice(1)];
}

/** @param {Field} field @returns {Edit[]} */
function leaderboard({ path }) {
  const member = { name: "member", label: "Member" };
  return [
    { label: "Add to or subtract from a score", inputs: [member, { name: "by", label: "Amount (negative to subtract)" }],
      ops: (form) => [{ op: "score", path, member: form.get("member"), by: integerOf(form, "by") }] },
    { label: "Remove a member", inputs: [member],
      ops: (form) => [{ op: "require", path, contains: form.get("member") }, { op: "remove", path, value: form.get("member") }] }];
}

/** Removes a register, or a map with all of its members. @param {Field} field @returns {Edit[]} */
const removal = (field) => (field.partial ? [] : [{ label: "Remove the field", inputs: [], ops: () => [unchanged(field), { op: "unset", path: field.path }] }]);

/** By field type. The node turns a `set` into the operations of the field's type. @type {Record<string, (field: Field) => Edit[]>} */
const EDITS = {
  counter, bounded_counter: counter, set, set_rw: set, list, log, leaderboard, flag, flag_ew: flag, flag_dw: flag,
  mvregister: (field) => replace(field, field.value[0] ?? ""), hyperloglog: () => [], map: () => [],
};

/** @param {Field} field @returns {Edit[]} */
export const editsOf = (field) => (field.value === undefined ? [] : isMap(field.value) ? (["", "map"].includes(field.type) ? removal(field) : [])
  : EDITS[field.type]?.(field) ?? [...replace(field), ...removal(field)]);
