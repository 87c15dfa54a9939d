// @ts-check
/** The dialog of every rollback: its options, the preview of a dry run with them, and its consequences. */
import { Refused, call, preview as read, shard as own } from "./api.js";
import { InvalidInput, ask } from "./ask.js";
import { pathOf } from "./differences.js";
import { h, saveJson, show } from "./dom.js";
import { count, list, number, stringify, time } from "./format.js";
import { actorLink, eventLink } from "./links.js";
import { directory } from "./names.js";
import { some } from "./table.js";
import { placesOf, uncertainPlaces } from "./uncertain.js";

/** @typedef {import("./dom.js").Child} Child @typedef {import("./names.js").Names} Names @typedef {{follow?: true, keepTimers?: true, keep?: string[]}} Options */

/** The member of a plan that has its precondition. The download omits it. */
const CONDITION = Symbol("condition");
/** Why an event could not have happened. @type {Record<string, string>} */
const CAUSES = { bound: "would exceed a bound of", absent: "relied on", gain: "removes a canceled gain from", timer: "ran for a canceled timer of" };
/** Why the node does not follow into an event. @type {Record<string, string>} */
const KEPT = {
  migration: "it is a migration", once: "a server gave it a once name, as for a paid purchase", keep: "you keep its type",
  erased: "its data is erased", cross_shard: "it changed another shard", gone: "retention has removed its history", too_large: "it is too large",
};

/** @param {string} key @param {Child} title @param {Child} items @param {boolean} [warns] */
const part = (key, title, items, warns) => h("div", { "data-key": key }, h("p", { class: warns ? "warn" : null }, title), items);

/** @param {any[]} rules @param {Names} names */
const brokenRules = (rules, names) => rules.length > 0 && part("rules", `The rollback leaves ${count(rules.length, "rule")} broken:`,
  some(rules, (one) => [names.place(one), `: ${one.path && `${one.path.slice(1)} `}${one.detail}`]), true);

/** @param {any} one @param {Names} names */
const dependent = (one, names) => [eventLink(one.eventId, one.eventType), " by ", actorLink(one, names.of), ` at ${time(one.timestamp)} `,
  h("span", { class: "quiet" }, `${CAUSES[one.cause] ?? one.cause} `, one.path && [pathOf(one.path, names), " in "], names.place(one)),
  one.keptBecause && `. It stays, because ${KEPT[one.keptBecause] ?? one.keptBecause}.`];

/** What follows from a rollback of events, in its preview and in its result. @param {any} found @param {Options} options @param {Names} names @returns {Child} */
export function consequences(found, { follow }, names) {
  if (!found) return null;
  /** @type {{eventType: string, count: number, kept: number}[]} */
  const types = found.dependentTypes;
  const all = types.reduce((sum, one) => sum + one.count, 0), kept = types.reduce((sum, one) => sum + Number(one.kept), 0);
  const them = all === 1 ? "that event" : "them";
  const byType = list(types.map((one) => `${number(one.count)} ${one.eventType}`)), staying = found.dependents.filter((/** @type {any} */ one) => one.keptBecause);
  return [
    all === 0 ? h("p", { "data-key": "independent" }, "No later event depends on it.")
      : part("dependents", `${count(all, "later event")} could not have happened without it: ${byType}. The rollback ${
        !follow || kept === all ? `leaves ${them} in effect` : kept === 0 ? `cancels ${them} too` : `cancels ${number(all - kept)} of them`}.`,
      some(found.dependents.filter((/** @type {any} */ one) => !one.keptBecause), (one) => dependent(one, names)), !follow),
    staying.length > 0 && part("kept", `${count(kept, "dependent event")} cannot be canceled with it:`, some(staying, (one) => dependent(one, names)), true),
    found.pendingTimers.length > 0 && part("timers", `The rollback leaves ${count(found.pendingTimers.length, "timer")} of these events pending:`,
      some(found.pendingTimers, (/** @type {any} */ one) => [names.place(one), `: ${one.key} runs ${one.action} at ${time(one.dueAt)}`]), true),
    found.overwrites > 0 && h("p", { "data-key": "overwrites" }, `${count(found.overwrites, "later event")} overwrote a canceled value, which the rollback does not change.`),
    found.otherPlayers > 0 && h("p", { "data-key": "players" }, `The rollback affects ${count(found.otherPlayers, "other player")}.`),
    h("p", { class: "quiet", "data-key": "caveat" }, found.caveat)];
}

/** What a reader must see before the changes. @param {any} plan @param {Names} names */
export const warnings = (plan, names) => [uncertainPlaces(plan, names), brokenRules((plan.consequences ?? plan).brokenRules ?? [], names), plan.consequences?.incomplete &&
  h("p", { class: "warn", "data-key": "incomplete" }, `This is an estimate, because its lists may be incomplete: ${plan.consequences.incomplete}`)];

/** Why the node would reject the rollback. @param {any} plan @returns {any[]} */
const obstaclesOf = (plan) => [plan, ...plan.aggregates ?? []].filter((one) => one.obstacle);

/** @param {any} plan */
const hasTimers = (plan) => [plan, ...plan.aggregates ?? []].some((one) => one.timers?.length > 0);

/**
 * Previews a rollback, and sends it after the confirmation. A change of an option repeats the preview, and so does the node's
 * finding that it is outdated.
 * @param {{title: string, button: string, path: string, goal: object, describe: (plan: any) => Child, shard?: number, names?: Names}} question
 *   `goal` is the body without options and reason; `describe` displays the changes of a dry run
 * @returns {Promise<{result: any, options: Options} | null>} null if nothing was sent
 */
export async function rollBack({ title, button, path, goal, describe, shard = own.index, names = directory() }) {
  /** Only those that are chosen are sent. @type {Options} */
  const options = {};
  async function dryRun() {
    const { facts: next, condition } = await read("POST", `${path}?dryRun=true`, { ...goal, ...options }, { shard });
    await names.learn([next.aggregates, next.consequences, next.brokenRules]);
    return { ...next, [CONDITION]: condition };
  }
  const controls = h("div", { class: "options" });
  const page = location.hash, preview = h("div", { class: "ask-text" });
  let plan = await dryRun(), result = null, error = "", asked = 0, shown = 0, previewed = { ...options };
  if (location.hash !== page) return null;
  /** An option is offered from the first preview in which it would make a difference. @type {Set<string>} */
  const offered = new Set(), keepable = new Set();
  let downloadError = "";

  /** Saves the displayed plan. The lists that the node has cut are requested whole. */
  async function save() {
    const whole = (/** @type {string} */ target) => call("POST", target, { ...goal, ...previewed }, { shard });
    try {
      const all = plan.aggregates?.some((/** @type {any} */ one) => one.differencesOmitted) ? await whole(`${path}?dryRun=true&differences=all`) : plan;
      saveJson("rollback-preview.json", stringify(all.consequences?.incomplete ? { ...all, consequences: await whole(`${path}/consequences`) } : all, 1));
      downloadError = "";
    } catch (problem) {
      if (!(problem instanceof Refused)) throw problem;
      downloadError = problem.message;
    }
    draw();
  }
  /** @param {keyof Options} name @param {string} type  the event type for `keep` */
  function toggle(name, type) {
    if (name === "keep") options.keep = options.keep?.includes(type) ? options.keep.filter((one) => one !== type) : [...options.keep ?? [], type];
    else if (options[name]) delete options[name];
    else options[name] = true;
    return refresh();
  }
  async function refresh() {
    const mine = ++asked;
    draw();
    const next = await dryRun().catch((problem) => { if (problem instanceof Refused) return { problem }; throw problem; });
    if (mine !== asked) return;
    shown = mine;
    error = next.problem ? `${next.problem.message}${next.problem.code === "too_large" ? " The command globalstate rollback has higher limits." : ""}` : "";
    if (!error) [plan, previewed] = [next, { ...options }];
    draw();
    preview.closest("dialog")?.scrollTo(0, 0); // the warnings are at the top
  }
  /** @param {keyof Options} name @param {boolean} matters @param {string} label */
  function option(name, matters, label, type = "") {
    if (matters) offered.add(name);
    return offered.has(name) && h("label", { class: "check", "data-key": `${name} ${type}` }, h("input", { type: "checkbox", name, onchange: () => toggle(name, type) }), label);
  }
  function draw() {
    const obstacles = obstaclesOf(plan);
    for (const one of placesOf(plan)) if (one.reason === "deleted_aggregate") keepable.add(one.eventType);
    show(preview,
      h("div", { class: "ask-text", "data-key": "plan", "aria-live": "polite", "aria-busy": String(shown !== asked) },
        error ? h("p", { class: "error" }, error) : [
          obstacles.length > 0 && part("obstacles", "The node would reject this rollback:",
            some(obstacles, (one) => [one.aggregateId && [names.place(one), ": "], one.obstacle.detail]), true),
          warnings(plan, names), describe(plan), consequences(plan.consequences, previewed, names)]));
    show(controls,
      option("follow", plan.consequences?.dependents.some((/** @type {any} */ one) => !one.keptBecause), "Also cancel the dependent events"),
      option("keepTimers", hasTimers(plan), "Leave all timers as they are"),
      [...keepable].map((type) => option("keep", true, `Keep the ${type} events`, type)),
      h("button", { type: "button", class: "plain text aside", "data-key": "save", onclick: save }, "Download the whole preview (JSON)"),
      downloadError && h("span", { class: "error", role: "status" }, downloadError));
  }
  draw();
  const done = await ask({ title, button, text: preview, controls, danger: true, refresh,
    act: async ({ reason, options: sending }) => {
      if (shown !== asked || error) throw new InvalidInput("There is no preview with these options yet.");
      result = await call("POST", path, { ...goal, ...options, reason }, { headers: { ...sending.headers, ...plan[CONDITION] }, shard });
    } });
  return done ? { result, options } : null;
}
