// @ts-check
/** The dialog of every rollback: its options, the preview of a dry run with them, and its consequences. */
import { Refused, call, shard as own } from "./api.js";
import { InvalidInput, ask } from "./ask.js";
import { h, show } from "./dom.js";
import { nameOf } from "./fields.js";
import { count, list, number, time } from "./format.js";
import { actorLink, aggregateLink, eventLink } from "./links.js";

/** @typedef {import("./dom.js").Child} Child @typedef {{follow?: true, keepTimers?: true}} Options */

const SHOWN = 20;

/** Why an event could not have happened. @type {Record<string, string>} */
const CAUSES = { bound: "would exceed a bound of", absent: "would lack something in", gain: "removes a canceled gain from", timer: "ran for a canceled timer of" };
/** Why the node does not follow into an event. @type {Record<string, string>} */
const KEPT = {
  migration: "it is a migration", once: "a server gave it a once name, as for a paid purchase", keep: "its type is excluded",
  erased: "its data is erased", cross_shard: "it changed another shard", gone: "retention has removed its history", too_large: "it is too large",
};

/** The first items of a list. @template T @param {T[]} items @param {(item: T) => Child} line */
export const some = (items, line) => h("ul", { class: "diff" }, items.slice(0, SHOWN).map((item) => h("li", null, line(item))),
  items.length > SHOWN && h("li", { class: "quiet" }, `… and ${number(items.length - SHOWN)} more.`));

/** @param {string} key @param {Child} title @param {Child} items @param {boolean} [warns] */
const part = (key, title, items, warns) => h("div", { "data-key": key }, h("p", { class: warns ? "warn" : null }, title), items);

/** @param {any[]} rules */
const brokenRules = (rules = []) => rules.length > 0 && part("rules", `The rollback leaves ${count(rules.length, "rule")} broken:`,
  some(rules, (one) => [aggregateLink(one), `: ${one.path && `${one.path.slice(1)} `}${one.detail}`]), true);

/** @param {any} one */
const dependent = (one) => [eventLink(one.eventId, one.eventType), " by ", actorLink(one), ` at ${time(one.timestamp)} `,
  h("span", { class: "quiet" }, `${CAUSES[one.cause] ?? one.cause} ${one.path ? `${nameOf(one.path)} in ` : ""}`, aggregateLink(one)),
  one.keptBecause && `. It stays, because ${KEPT[one.keptBecause] ?? one.keptBecause}.`];

/** What follows from a rollback of events, in its preview and in its result. @param {any} found @param {Options} options @returns {Child} */
export function consequences(found, { follow }) {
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
      some(found.dependents.filter((/** @type {any} */ one) => !one.keptBecause), dependent), !follow),
    staying.length > 0 && part("kept", `${count(kept, "dependent event")} cannot be canceled with it:`, some(staying, dependent), true),
    brokenRules(found.brokenRules),
    found.pendingTimers.length > 0 && part("timers", `The rollback leaves ${count(found.pendingTimers.length, "timer")} of these events pending:`,
      some(found.pendingTimers, (/** @type {any} */ one) => [aggregateLink(one), `: ${one.key} runs ${one.action} at ${time(one.dueAt)}`]), true),
    found.overwrites > 0 && h("p", { "data-key": "overwrites" }, `${count(found.overwrites, "later event")} overwrote a canceled value, which the rollback does not change.`),
    found.otherPlayers > 0 && h("p", { "data-key": "players" }, `The rollback affects ${count(found.otherPlayers, "other player")}.`),
    found.incomplete && h("p", { class: "warn", "data-key": "incomplete" }, `These lists may be incomplete: ${found.incomplete}`),
    h("p", { class: "quiet", "data-key": "caveat" }, found.caveat)];
}

/** Why the node would reject the rollback. @param {any} plan @returns {any[]} */
const obstaclesOf = (plan) => [plan, ...plan.aggregates ?? []].filter((one) => one.obstacle);

/** @param {any} plan */
const hasTimers = (plan) => [plan, ...plan.aggregates ?? []].some((one) => one.timers?.length > 0);

/**
 * Previews a rollback, and sends it after the confirmation. A change of an option repeats the preview.
 * @param {{title: string, button: string, path: string, goal: object, describe: (plan: any) => Child, shard?: number}} question
 *   `goal` is the body without options and reason; `describe` displays the changes of a dry run
 * @returns {Promise<{result: any, options: Options} | null>} null if nothing was sent
 */
export async function rollBack({ title, button, path, goal, describe, shard = own.index }) {
  /** Only those that are chosen are sent. @type {Options} */
  const options = {};
  const dryRun = () => call("POST", `${path}?dryRun=true`, { ...goal, ...options }, { shard });
  // A link leaves the page that the dialog belongs to.
  const preview = h("div", { class: "ask-text", onclick: (/** @type {Event} */ event) => { if (event.target instanceof Element && event.target.closest("a")) preview.closest("dialog")?.close(); } });
  let plan = await dryRun(), result = null, error = "", asked = 0, shown = 0, previewed = { ...options };
  /** An option is offered from the first preview in which it would make a difference. @type {Set<string>} */
  const offered = new Set();

  /** @param {keyof Options} name */
  async function toggle(name) {
    const mine = ++asked;
    if (options[name]) delete options[name];
    else options[name] = true;
    draw();
    const next = await dryRun().catch((problem) => { if (problem instanceof Refused) return { problem }; throw problem; });
    if (mine !== asked) return;
    shown = mine;
    error = next.problem ? `${next.problem.message}${next.problem.code === "too_large" ? " The command globalstate rollback has higher limits." : ""}` : "";
    if (!error) [plan, previewed] = [next, { ...options }];
    draw();
  }
  /** @param {keyof Options} name @param {boolean} matters @param {string} label */
  function option(name, matters, label) {
    if (matters) offered.add(name);
    return offered.has(name) && h("label", { class: "check", "data-key": name }, h("input", { type: "checkbox", name, onchange: () => toggle(name) }), label);
  }
  function draw() {
    const obstacles = obstaclesOf(plan);
    show(preview,
      h("div", { class: "ask-text", "data-key": "plan", "aria-live": "polite", "aria-busy": String(shown !== asked) },
        error ? h("p", { class: "error" }, error) : [
          obstacles.length > 0 && part("obstacles", "The node would reject this rollback:",
            some(obstacles, (one) => [one.aggregateId && [aggregateLink(one), ": "], one.obstacle.detail]), true),
          describe(plan), brokenRules(plan.brokenRules), consequences(plan.consequences, previewed)]),
      option("follow", plan.consequences?.dependents.some((/** @type {any} */ one) => !one.keptBecause), "Also cancel the dependent events"),
      option("keepTimers", hasTimers(plan), "Leave all timers as they are"));
  }
  draw();
  const done = await ask({ title, button, text: preview, danger: true,
    act: async ({ reason, options: sending }) => {
      if (shown !== asked || error) throw new InvalidInput("There is no preview with these options yet.");
      result = await call("POST", path, { ...goal, ...options, reason }, { ...sending, shard });
    } });
  return done ? { result, options } : null;
}
