// @ts-check
/** A type's rules: what they are, what new ones would have refused in the past, and putting them in force. */
import { Refused, at, call, every, get, may } from "./api.js";
import { ask } from "./ask.js";
import { h, show } from "./dom.js";
import { count, list, number, parse, stringify, time } from "./format.js";

const STEP_MS = 500, SHOWN = 100;
/** To begin with. */
const EXAMPLE = { fields: { "/gold": { type: "bounded_counter", min: 0, max: 1000000 } } };

/** What a refusal is about, as one reads it: `fields › /gold › type`. @param {unknown} pointer */
const placeOf = (pointer) => String(pointer ?? "").replace(/^\/schema(?=\/|$)/, "").split("/").slice(1)
  .map((name) => name.replace(/~1/g, "/").replace(/~0/g, "~")).join(" › ");

/** @param {any[]} violations */
const broken = (violations) => violations.map((one) => `${one.path && `${one.path.slice(1)} `}${one.detail}`).join("; ");

/** @param {HTMLFormElement} form  Throws where the text is no JSON. */
function schemaOf(form) {
  const data = new FormData(form), check = String(data.get("check") ?? "");
  const schema = parse(String(data.get("schema")));
  return check.trim() ? { ...schema, check } : schema;
}

/** @param {string} type @param {any} trial */
function verdict(type, trial) {
  const running = trial.status === "running" || trial.status === "queued";
  const found = `${number(trial.breaches)} of ${count(trial.events, "event")} would have been refused`;
  return h("section", { class: "panel", "aria-live": "polite", "data-key": "verdict" },
    h("h2", null, trial.events === 0 && !running ? `Nothing was ever written to a ${type}` : running ? `${found} so far` : trial.breaches === 0 ? `All ${count(trial.events, "event")} of the past keep to it` : found),
    running && h("progress", { max: 100, value: trial.percent, "aria-label": "How much of the past has been looked at" }),
    trial.error && h("p", { class: "error" }, trial.error),
    trial.unknown > 0 && h("p", { class: "quiet" }, `${count(trial.unknown, "event")} could not be judged: what was there before is no longer kept.`),
    (trial.actors ?? []).length > 0 && h("p", null, "By ", list(trial.actors.map((/** @type {any} */ one) => `${one.actor} (${number(one.breaches)})`)), "."),
    (trial.first ?? []).length > 0 && h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Events that break it" }, h("table", { class: "lines" },
      h("thead", null, h("tr", null, ["When", "Who", "What", "On", "Breaks the rule, as it"].map((name) => h("th", { scope: "col" }, name)))),
      h("tbody", null, trial.first.map((/** @type {any} */ { event, violations }) => h("tr", { "data-key": `${event.eventId} ${event.aggregateId}` },
        h("td", null, time(event.timestamp)), h("th", { scope: "row" }, event.actor), h("td", null, event.eventType),
        h("td", null, h("a", { href: `#/state/${at(event.aggregateType, event.aggregateId)}` }, event.aggregateId)), h("td", null, broken(violations))))))),
    trial.breaches > (trial.first ?? []).length && !running && h("p", { class: "quiet" }, `These are the first ${number(trial.first.length)}.`));
}

/** What the rules would say of what is there now. @param {any} plan */
const contradictions = (plan) => (plan.contradicting === 0
  ? h("p", null, plan.complete ? "Everything that is there now keeps to it." : `The first ${number(plan.checked)} aggregates keep to it.`)
  : [h("p", { class: "warn" }, `${count(plan.contradicting, "aggregate")} of ${number(plan.checked)} ${plan.contradicting === 1 ? "does" : "do"} not keep to it. They stay as they are; a write may not make them worse.`),
    h("ul", { class: "diff" }, plan.contradictions.slice(0, 8).map((/** @type {any} */ one) => h("li", null, `${one.aggregateId}: ${broken(one.violations)}`)))]);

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
      const place = problem instanceof Refused ? placeOf(problem.problem.field) : "the rules are no JSON";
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
    const plan = await call("PUT", `${path}?dryRun=true`, schema, { signal });
    const done = await ask({ title: `Hold every ${type} to these rules?`, button: "Use them in every region", act: () => call("PUT", path, schema),
      text: [h("p", null, "From now on, each region refuses writes that break them."), contradictions(plan)] });
    if (done) known.set(type, schema);
  });
  const free = () => ask({ title: `Let every ${type} be without rules?`, button: "Take the rules away in every region", danger: true,
    act: () => call("DELETE", `/schema/${encodeURIComponent(type)}`), text: h("p", null, "State stays as it is. From now on nothing checks what is written to it.") })
    .then((done) => { if (done && known.delete(type)) draw(); });
  function draw() {
    show(root, h("header", { class: "top" }, h("h1", null, "Rules"), h("p", { class: "quiet" }, "what a player, guild or shop may be; try new ones on the past first")),
      types.length === 0 ? h("p", null, "Nothing has been written yet, so there is nothing to make rules for.") : [
        h("nav", { class: "types", "aria-label": "Types" }, types.map((one) => h("a", { href: `#/rules/${encodeURIComponent(one)}`, "aria-current": one === type ? "true" : null }, one, known.has(one) && h("small", null, " has rules")))),
        h("form", { class: "rules", onsubmit: tryIt, "data-key": type },
          h("label", null, "Fields, and what they may hold (JSON)", h("textarea", { name: "schema", rows: 14, spellcheck: "false", required: true }, stringify(rest, 2))),
          h("label", null, "A check of your own (Lua), if you need one", h("textarea", { name: "check", rows: 14, spellcheck: "false", placeholder: 'function check(before, after)\n  if after.gold > 1000000 then return "too rich" end\nend' }, check)),
          error && h("p", { class: "error", role: "alert" }, error),
          h("div", { class: "buttons" }, h("button", { class: "main", disabled: busy }, "Try on the past"),
            may("admin") && h("button", { type: "button", onclick: use, disabled: busy }, "Put in force …"),
            may("admin") && known.has(type) && h("button", { type: "button", onclick: free, disabled: busy }, "Take away …"),
            h("span", { class: "quiet" }, "Trying changes nothing."))),
        trial && verdict(type, trial)]);
  }
  draw();
}
