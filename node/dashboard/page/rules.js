// @ts-check
/** A type's rules: what they are, what new ones would have refused in the past, and putting them in force. */
import { Refused, at, call, every, get, may, mayOn, preview, shard } from "./api.js";
import { ask } from "./ask.js";
import { h, show } from "./dom.js";
import { rows, valueAt } from "./fields.js";
import { count, json, list, number, parse, same, stringify, time, violated } from "./format.js";
import { callAll, reachOf, reachable } from "./shard.js";
import { table } from "./table.js";

const STEP_MS = 500, SHOWN = 100;
/** To begin with. */
const EXAMPLE = { fields: { "/gold": { type: "bounded_counter", min: 0, max: 1000000 } } };

const EXAMPLE_CHECK = `function check(before, after, event)
  -- after is nil for a delete; a missing field is nil
  local gold = after and after.gold
  if type(gold) == "number" and gold > 1000000 then
    return "gold must not exceed 1,000,000"
  end
end`;

/** What a refusal is about, as one reads it: `fields › /gold › type`. @param {unknown} pointer */
const placeOf = (pointer) => String(pointer ?? "").replace(/^\/schema(?=\/|$)/, "").split("/").slice(1)
  .map((name) => name.replace(/~1/g, "/").replace(/~0/g, "~")).join(" › ");

/** @typedef {{schema: string, check: string, base: any, trial?: any}} Draft  `base` is the stored schema that it began with, or null */

/** Throws where the text is no JSON. @param {Draft} draft */
const schemaOf = ({ schema, check }) => (check.trim() ? { ...parse(schema), check } : parse(schema));

/** A shard's stored schema, without the members that the node adds to it. @param {string} path @param {AbortSignal} signal @param {number} shard */
const readStored = (path, signal, shard) => preview("GET", path, undefined, { signal, shard }).then(({ facts, condition }) =>
  ({ facts: Object.fromEntries(Object.entries(facts).filter(([name]) => !["indexes", "homes", "storedAs"].includes(name))), condition }), (error) => {
  if (error instanceof Refused && error.status === 404) return { facts: null, condition: { "If-None-Match": "*" } };
  throw error;
});

/** One row for each setting that differs. @param {any} before @param {any} after */
function difference(before, after) {
  const opens = (/** @type {string} */ path) => valueAt(before, path) !== undefined && valueAt(after, path) !== undefined;
  const changed = [...new Set([before, after].flatMap((one) => rows(one, opens)).filter((row) => !row.branch).map((row) => row.path))].filter((path) => !same(valueAt(before, path), valueAt(after, path)));
  const cell = (/** @type {any} */ value) => h("td", { class: "wrap verbatim value" }, value === undefined ? "–" : typeof value === "string" ? value : json(value, Infinity));
  return changed.length === 0 ? h("p", null, "No setting changes.") : table("Changes", ["Setting", "Stored now", "Afterward"],
    changed.map((path) => h("tr", null, h("th", { scope: "row", class: "wrap" }, placeOf(path)), cell(valueAt(before, path)), cell(valueAt(after, path)))));
}

/** @param {string} type @param {any} trial */
function verdict(type, trial) {
  const running = trial.status === "running" || trial.status === "queued";
  const found = `${number(trial.breaches)} of ${count(trial.events, "event")} would have been rejected`;
  return h("section", { class: "panel", "aria-live": "polite", "data-key": "verdict" },
    h("h2", null, trial.events === 0 && !running ? `The type ${type} has no events` : running ? `${found} so far` : trial.breaches === 0 ? `No violations in ${count(trial.events, "event")}` : found),
    running && h("progress", { max: 100, value: trial.percent, "aria-label": "Backtest progress" }),
    trial.error && h("p", { class: "error" }, trial.error),
    trial.unknown > 0 && h("p", { class: "quiet" }, `${count(trial.unknown, "event")} could not be evaluated, because retention has removed the preceding state.`),
    (trial.actors ?? []).length > 0 && h("p", null, "Violations by actor: ", list(trial.actors.map((/** @type {any} */ one) => `${one.actor} (${number(one.breaches)})`)), "."),
    (trial.first ?? []).length > 0 && h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Violations" }, h("table", { class: "lines" },
      h("thead", null, h("tr", null, ["Time", "Actor", "Event type", "Aggregate", "Violation"].map((name) => h("th", { scope: "col" }, name)))),
      h("tbody", null, trial.first.map((/** @type {any} */ { event, violations }) => h("tr", { "data-key": `${event.eventId} ${event.aggregateId}` },
        h("td", null, time(event.timestamp)), h("th", { scope: "row" }, event.actor), h("td", null, event.eventType),
        h("td", null, h("a", { href: `#/state/${at(event.aggregateType, event.aggregateId)}` }, event.aggregateId)), h("td", null, violated(violations))))))),
    trial.breaches > (trial.first ?? []).length && !running && h("p", { class: "quiet" }, `The table has the first ${number(trial.first.length)} violations.`));
}

/** What the rules would say of what is there now. @param {any} plan */
const contradictions = (plan) => (plan.contradicting === 0
  ? h("p", null, plan.complete ? "All existing aggregates satisfy the schema." : `The first ${number(plan.checked)} aggregates satisfy the schema.`)
  : [h("p", { class: "warn" }, `${number(plan.contradicting)} of ${count(plan.checked, "aggregate")} ${plan.contradicting === 1 ? "violates" : "violate"} the schema. Existing data is not changed, but writes that make a violation worse are rejected.`),
    h("ul", { class: "diff" }, plan.contradictions.slice(0, 8).map((/** @type {any} */ one) => h("li", null, `${one.aggregateId}: ${violated(one.violations)}`)))]);

/** Who a list of access rules admits. @param {string[]} rules */
const admitted = (rules) => (rules.includes("*") ? "Every player"
  : `Players named by ${rules.map((rule) => (rule === "id" ? "the aggregate's id" : rule)).join(" or ")}`);

/** What player tokens may do under a valid schema. @param {any} schema */
function playerAccess(schema) {
  const { read = [], write = {} } = schema?.access ?? {};
  const lines = [...(read.length > 0 ? [`${admitted(read)} may read the whole state.`] : []),
    ...Object.entries(write).filter(([, { who }]) => who.length > 0)
      .map(([path, { who, ops }]) => `${admitted(who)} may use ${list(ops)} on ${path || "every field"}.`)];
  return h("p", { class: lines.length > 0 ? null : "quiet", "data-key": "access" }, lines.join(" ") || "Player tokens have no access to this type.");
}

/** @param {HTMLElement} root @param {AbortSignal} signal @param {string[]} parts */
export async function rules(root, signal, parts) {
  const [schemas, found] = may("state:read") ? await Promise.all([get("/schema", signal), get("/state", signal)]) : [{ items: [] }, { types: [] }];
  if (signal.aborted) return;
  /** @type {Map<string, any>} */
  const known = new Map(schemas.items.map((/** @type {any} */ one) => [one.aggregateType, one.schema]));
  const types = [...new Set([...found.types.map((/** @type {any} */ one) => one.aggregateType), ...known.keys()])].sort();
  const type = parts[0] || types[0] || "";
  const key = `globalstate-draft ${type}`, path = `/schema/${encodeURIComponent(type)}`;
  const begin = ({ check = "", ...rest } = known.get(type) ?? EXAMPLE) => ({ schema: stringify(rest, 2), check, base: known.get(type) ?? null });
  /** Each edit replaces it, and thereby drops the backtest. @type {Draft} */
  let draft = parse(sessionStorage.getItem(key) ?? "null") ?? begin();
  let error = "", busy = false, resets = 0;
  const isEdited = () => draft.schema !== begin().schema || draft.check !== begin().check;
  /** Displays a draft, and stores it for this tab if it differs from the schema. @param {Draft} next */
  function keep(next) {
    draft = next;
    if (isEdited()) sessionStorage.setItem(key, stringify({ ...draft, trial: draft.trial?.status === "completed" ? draft.trial : undefined }));
    else sessionStorage.removeItem(key);
    draw();
  }
  const reset = () => { resets++; keep(begin()); };

  /** What a button does with the form's rules; a mistake in them is said above the buttons. @param {(schema: any) => Promise<void>} act */
  const withSchema = (act) => async (/** @type {Event} */ event) => {
    event.preventDefault();
    [busy, error] = [true, ""];
    draw();
    try {
      await act(schemaOf(draft));
    } catch (problem) {
      if (signal.aborted) return;
      if (!(problem instanceof Refused || problem instanceof SyntaxError)) throw problem;
      const place = problem instanceof Refused ? placeOf(problem.problem.field) : "The schema is not valid JSON";
      error = `${place && `${place}: `}${problem instanceof Refused && place ? problem.problem.detail : problem.message}`;
    } finally {
      busy = false;
      draw();
    }
  };
  const tryIt = withSchema(async (schema) => {
    const tested = draft, over = new AbortController();
    tested.trial = null;
    await every(STEP_MS, AbortSignal.any([signal, over.signal]), async () => {
      tested.trial = await (tested.trial ? get(`/rules/checks/${tested.trial.checkId}`, signal) : call("POST", "/rules/check", { type, schema, limit: SHOWN }, { signal }));
      keep(draft);
      if (!["running", "queued"].includes(tested.trial.status)) over.abort();
    });
  });
  /** Asks, and replaces exactly the stored schemas that the dialog has displayed. @param {any} [schema]  undefined deletes the schema */
  async function store(schema) {
    const text = h("div", { class: "ask-text" });
    /** @type {Awaited<ReturnType<typeof readStored>>[]} */
    let stored = [];
    async function refresh() {
      const now = await Promise.all(reachable().map((index) => readStored(path, signal, index))), plans = schema ? await callAll("PUT", `${path}?dryRun=true`, schema, { signal }) : [];
      stored = now;
      show(text, now.some((one) => !same(one.facts, draft.base)) && h("p", { class: "warn" }, "The stored schema has changed since you began. This reverts those changes, as the table shows."),
        h("p", null, schema ? "Every region will reject writes that violate the schema." : "Existing data is not changed. No region will validate writes to this type."), reachOf("schemas"), schema && playerAccess(schema),
        now.map((one, index) => [now.length > 1 && h("h3", null, `Shard ${index}`), difference(one.facts, schema), schema && contradictions(plans[index]),
          (plans[index]?.warnings ?? []).map((/** @type {any} */ each) => h("p", { class: "warn" }, `Warning: ${each.detail}.`))]));
    }
    await refresh();
    if (!await ask({ title: schema ? `Apply this schema to the type ${type}?` : `Delete the schema of the type ${type}?`, button: schema ? "Apply" : "Delete schema", danger: !schema, text, refresh,
      act: ({ options }) => callAll(schema ? "PUT" : "DELETE", path, schema, options, stored) })) return;
    if (schema) known.set(type, (await readStored(path, signal, shard.index)).facts);
    else known.delete(type);
    reset();
  }
  /** @param {"schema" | "check"} name */
  const editor = (name) => h("textarea", { name, rows: 14, spellcheck: "false", required: name === "schema", oninput: (/** @type {any} */ { target }) => keep({ ...draft, [name]: target.value, trial: null }) }, draft[name]);
  function draw() {
    if (signal.aborted) return;
    show(root, h("header", { class: "top" }, h("h1", null, "Rules"), h("p", { class: "quiet" }, "The schema of each aggregate type. Backtest a change before you apply it.")),
      types.length === 0 ? h("p", null, "There are no aggregate types yet.") : [
        h("nav", { class: "types", "aria-label": "Types" }, types.map((one) => h("a", { href: `#/rules/${encodeURIComponent(one)}`, "aria-current": one === type ? "true" : null }, one, known.has(one) && h("small", null, " has a schema")))),
        playerAccess(known.get(type)),
        h("form", { class: "rules", onsubmit: tryIt, "data-key": `${type} ${resets}` },
          h("p", { role: "status" }, isEdited() ? ["This is a draft, which is not applied. ", h("button", { type: "button", class: "plain text", onclick: reset }, "Discard the draft")]
            : known.has(type) ? "This is the stored schema." : h("span", { class: "warn" }, `The type ${type} has no schema. This is only an example.`)),
          h("label", null, "Schema (JSON)", editor("schema")),
          h("label", null, "Check function (Lua, optional)", editor("check")),
          h("figure", { class: "example" }, h("figcaption", { class: "quiet" }, "Example of a check function"), h("pre", { tabindex: "0" }, EXAMPLE_CHECK)),
          error && h("p", { class: "error", role: "alert" }, error),
          h("div", { class: "buttons" }, h("button", { class: "main", disabled: busy }, "Backtest"),
            mayOn("admin", type) && h("button", { type: "button", onclick: withSchema(store), disabled: busy }, "Apply …"),
            mayOn("admin", type) && known.has(type) && h("button", { type: "button", onclick: () => store(), disabled: busy }, "Delete …"),
            h("span", { class: "quiet" }, "A backtest evaluates the schema against past events and changes nothing."))),
        draft.trial && verdict(type, draft.trial)]);
  }
  draw();
}
