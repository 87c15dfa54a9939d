// @ts-check
/** The dialogs that change an aggregate: edit a field, grant an amount, delete. */
import { Refused, at, call } from "./api.js";
import { InvalidInput, ask, randomId } from "./ask.js";
import { h, show } from "./dom.js";
import { editsOf, integerOf } from "./edits.js";
import { TYPE_NAMES, isCounter, step } from "./fields.js";
import { value } from "./tree.js";

/**
 * @typedef {{type: string, id: string, name: string}} Aggregate
 * @typedef {import("./edits.js").Field} Field
 * @typedef {import("./ask.js").Confirmed["options"]} Options
 */

/** Without this condition, a write to an aggregate that was deleted meanwhile would create it again. */
const EXISTS = { op: "require", path: "", exists: true };

/** @param {string} method @param {Aggregate} aggregate @param {unknown} body @param {Options} options */
async function write(method, { type, id }, body, options) {
  const send = (/** @type {Record<string, string>} */ headers) => call(method, `/state/${at(type, id)}`, body, { headers: { ...headers, Prefer: "return=minimal" } });
  try {
    await send(options.headers);
  } catch (error) {
    if (!(error instanceof Refused) || error.code !== "volatile_type" || error.problem.field !== "Idempotency-Key") throw error;
    await send({ "Audit-Reason": options.headers["Audit-Reason"] ?? "" }); // volatile types record no keys
  }
}

/** @param {Aggregate} aggregate @param {string} eventType @param {import("./fields.js").Op[]} ops @param {Options} options */
async function patch(aggregate, eventType, ops, options) {
  try {
    await write("PATCH", aggregate, { ops: [EXISTS, ...ops], eventType }, options);
  } catch (error) {
    if (!(error instanceof Refused) || error.code !== "guard_failed") throw error;
    throw new InvalidInput(`Nothing was written: ${
      error.problem.field === "/ops/0" ? `${aggregate.type} ${aggregate.name} was deleted after this dialog was opened.`
        : ops[0]?.["contains"] !== undefined ? "the field does not contain this entry."
          : "the field changed after this dialog was opened. Cancel, check the new value, and edit it again."}`);
  }
}

/** @param {import("./edits.js").Input} input */
const inputOf = ({ name, label, initial = "", json }) => (json === undefined
  ? h("label", null, label, h("input", { name, value: initial, required: true, autocomplete: "off", spellcheck: "false" }))
  : [h("label", null, label, h("textarea", { name, rows: 2, spellcheck: "false" }, initial)),
    h("label", { class: "check" }, h("input", { type: "checkbox", name: "json", checked: json }), "Read as JSON (for numbers, true, false, null and arrays)")]);

/** @param {Aggregate} aggregate @param {Field} field */
export function edit(aggregate, field) {
  const edits = editsOf(field), inputs = h("div", { class: "ask-text" });
  let chosen = /** @type {import("./edits.js").Edit} */ (edits[0]);
  /** @param {number} index */
  const choose = (index) => {
    chosen = edits[index] ?? chosen;
    show(inputs, h("div", { class: "ask-text", "data-key": index }, chosen.inputs.map(inputOf)));
  };
  choose(0);
  return ask({
    title: `Edit ${field.path.slice(1)} of ${aggregate.type} ${aggregate.name}`, button: chosen.inputs.length > 0 ? "Apply" : chosen.label,
    text: [h("p", null, "Current value", TYPE_NAMES[field.type] && ` (${TYPE_NAMES[field.type]})`, ": ", h("span", { class: "value" }, value(field.value, field.type, field.size))),
      edits.length > 1 && h("label", null, "Operation",
        h("select", { onchange: (/** @type {Event} */ event) => choose(/** @type {HTMLSelectElement} */ (event.target).selectedIndex) }, edits.map((one) => h("option", null, one.label)))),
      inputs],
    act: ({ form, options }) => patch(aggregate, "support.edit", chosen.ops(form), options),
  });
}

/**
 * The `once` name makes the grant count once even if two attempts reach different regions.
 * @param {Aggregate} aggregate @param {string[]} counters  their paths @param {any} schema  of the type, if it has one
 */
export function grant(aggregate, counters, schema) {
  const once = `support-${randomId()}`, member = h("div");
  const declared = schema?.fields ? Object.keys(schema.fields).filter((path) => isCounter(schema.fields[path].type)) : counters.map((path) => path.replace(/(?<=.\/)[^/]*$/, "*"));
  const paths = [...new Set([...counters, ...declared.filter((path) => !path.includes("/*/"))])];
  const choose = (/** @type {any} */ { target }) => show(member, target.value.endsWith("/*") && inputOf({ name: "member", label: "Exact name" }));
  return ask({
    title: `Grant to ${aggregate.type} ${aggregate.name}`, button: "Grant",
    text: [h("p", null, "The amount is added to the counter once, even if the request is retried."),
      h("label", null, "Counter", h("select", { name: "path", required: true, onchange: choose }, h("option", { value: "" }, "Choose one"),
        paths.map((path) => h("option", { value: path }, path.slice(1).replace(/(?<=^|\/)\*$/, "… (another name)"))))), member,
      h("label", null, "Amount", h("input", { name: "by", required: true, inputmode: "numeric", autocomplete: "off" }))],
    act: ({ form, options }) => {
      const by = integerOf(form, "by");
      if (by <= 0n) throw new InvalidInput("The amount must be greater than 0. To subtract, edit the field.");
      return patch(aggregate, "support.grant", [{ op: "increment", path: String(form.get("path")).replace(/\/\*$/, () => step(String(form.get("member")).trim())), by, once }], options);
    },
  });
}

/** @param {Aggregate} aggregate */
export const remove = (aggregate) => ask({
  title: `Delete ${aggregate.type} ${aggregate.name}?`, button: `Delete ${aggregate.name}`, danger: true,
  text: [h("p", null, "All of its fields are deleted in every region. Its history is retained. To remove personal data, erase the aggregate instead."),
    h("p", { class: "quiet" }, "A later write to the same ID creates the aggregate again.")],
  act: ({ options }) => write("DELETE", aggregate, undefined, options),
});
