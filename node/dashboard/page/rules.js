// @ts-check
/** A type's rules: what they are, what new ones would have refused in the past, and putting them in force. */
import { Refused, at, call, every, get, may, mayOn } from "./api.js";
import { ask } from "./ask.js";
import { h, show } from "./dom.js";
import { count, list, number, parse, stringify, time, violated } from "./format.js";
import { callAll, reachOf } from "./shard.js";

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

/** @param {HTMLFormElement} form  Throws where the text is no JSON. */
function schemaOf(form) {
  const data = new FormData(form), check = String(data.get("check") ?? "");
  const schema = parse(String(data.get("schema")));
  return check.trim() ? { ...schema, check } : schema;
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
  const { check = "", ...rest } = known.get(type) ?? EXAMPLE;
  /** @type {any} */
  let trial = null;
  let error = "", busy = false;

  /** What a button does with the form's rules; a mistake in them is said above the buttons. @param {(schema: any) => Promise<void>} act */
  const withSchema = (act) => async (/** @type {Event} */ event) => {
    event.preventDefault();
    const form = /** @type {HTMLFormElement} */ (root.querySelector("form.rules"));
    [busy, error, trial] = [true, "", null];
    draw();
    try {
      await act(schemaOf(form));
    } catch (problem) {
      if (signal.aborted) return;
      if (!(problem instanceof Refused || problem instanceof SyntaxError)) throw problem;
      const place = problem instanceof Refused ? placeOf(problem.problem.field) : "The schema is not valid JSON";
      error = `${place && `${place}: `}${problem.message}`;
    } finally {
      busy = false;
      if (!signal.aborted) draw();
    }
  };
  const tryIt = withSchema(async (schema) => {
    trial = await call("POST", "/rules/check", { type, schema, limit: SHOWN }, { signal });
    const over = new AbortController();
    signal.addEventListener("abort", () => over.abort(), { once: true });
    if (!["running", "queued"].includes(trial.status)) return;
    await every(STEP_MS, over.signal, async () => {
      trial = await get(`/rules/checks/${trial.checkId}`, signal);
      draw();
      if (!["running", "queued"].includes(trial.status)) over.abort();
    });
  });
  const use = withSchema(async (schema) => {
    const path = `/schema/${encodeURIComponent(type)}`;
    const plans = await callAll("PUT", `${path}?dryRun=true`, schema, { signal });
    const done = await ask({ title: `Apply this schema to the type ${type}?`, button: "Apply", act: ({ options }) => callAll("PUT", path, schema, options),
      text: [h("p", null, "Every region will reject writes that violate the schema."), reachOf("schemas"), playerAccess(schema),
        plans.map((plan, index) => [plans.length > 1 && h("h3", null, `Shard ${index}`), contradictions(plan),
          (plan.warnings ?? []).map((/** @type {any} */ one) => h("p", { class: "warn" }, `Warning: ${one.detail}.`))])] });
    if (done) known.set(type, schema);
  });
  const free = () => ask({ title: `Delete the schema of the type ${type}?`, button: "Delete schema", danger: true,
    act: ({ options }) => callAll("DELETE", `/schema/${encodeURIComponent(type)}`, undefined, options),
    text: [h("p", null, "Existing data is not changed. No region will validate writes to this type."), reachOf("schemas")] })
    .then((done) => { if (done && known.delete(type)) draw(); });
  function draw() {
    show(root, h("header", { class: "top" }, h("h1", null, "Rules"), h("p", { class: "quiet" }, "The schema of each aggregate type. Backtest a change before you apply it.")),
      types.length === 0 ? h("p", null, "There are no aggregate types yet.") : [
        h("nav", { class: "types", "aria-label": "Types" }, types.map((one) => h("a", { href: `#/rules/${encodeURIComponent(one)}`, "aria-current": one === type ? "true" : null }, one, known.has(one) && h("small", null, " has a schema")))),
        playerAccess(known.get(type)),
        h("form", { class: "rules", onsubmit: tryIt, "data-key": type },
          h("label", null, "Schema (JSON)", h("textarea", { name: "schema", rows: 14, spellcheck: "false", required: true }, stringify(rest, 2))),
          h("label", null, "Check function (Lua, optional)", h("textarea", { name: "check", rows: 14, spellcheck: "false" }, check)),
          h("figure", { class: "example" }, h("figcaption", { class: "quiet" }, "Example of a check function"), h("pre", { tabindex: "0" }, EXAMPLE_CHECK)),
          error && h("p", { class: "error", role: "alert" }, error),
          h("div", { class: "buttons" }, h("button", { class: "main", disabled: busy }, "Backtest"),
            mayOn("admin", type) && h("button", { type: "button", onclick: use, disabled: busy }, "Apply …"),
            mayOn("admin", type) && known.has(type) && h("button", { type: "button", onclick: free, disabled: busy }, "Delete …"),
            h("span", { class: "quiet" }, "A backtest evaluates the schema against past events and changes nothing."))),
        trial && verdict(type, trial)]);
  }
  draw();
}
