// @ts-check
/** The stored actions with this node's counts of their calls, and the pending timers. */
import { at, call, every, get, shard } from "./api.js";
import { InvalidInput, ask } from "./ask.js";
import { h, show } from "./dom.js";
import { ago, count, duration, number, time, timed } from "./format.js";
import { aggregateLink, playerLink } from "./links.js";
import { inForce, readRevision } from "./revision.js";
import { shardOf } from "./shard.js";
import { table } from "./table.js";

const PAGE = 50, OVERDUE_SECONDS = 60, REVISION_MS = 10_000;
const FIGURES = ["Calls", "Rejections", "Failures", "No home", "Steps per call", "Share of cost"];

/** @typedef {{code: string, detail: string, time?: string}} Failure */
/** @typedef {{calls: number, rejections: number, failures: number, steps: number, lastError?: Failure, homeRejections?: number, lastHomeError?: Failure}} Stats */
/** @typedef {{time: string, detail: string, aggregate?: string, actor: string, player: string | null, args: object | null, requestId: string | null, timer: string | null, revision: string | null, traceback: string, output: string}} FailedCall */
/** @typedef {{name: string, players?: boolean, stats: Stats}} Action */
/** @typedef {{aggregateType: string, aggregateId: string, key: string, action: string, at: number, home: string | null, failures: number, lastError: Failure | null}} Timer */

/** @param {string} text */
const figure = (text) => h("td", { class: "figure" }, text);

/** @param {number} failures */
const failureCount = (failures) => h("td", { class: failures > 0 ? "figure error" : "figure" }, number(failures));

/** @param {Failure | null | undefined} error */
const lastError = (error) => h("td", { class: "wrap" }, error && [h("bdi", null, error.detail || error.code), error.time && h("span", { class: "quiet" }, ` (${ago(error.time)})`)]);

/** @param {...import("./dom.js").Child} text */
const verbatim = (...text) => h("td", { class: "wrap verbatim" }, h("bdi", null, text));

/** The aggregate of a violated rule, before its detail. @param {{aggregate?: string}} call */
export function violator({ aggregate = "" }) {
  const [aggregateType = "", aggregateId] = aggregate.split("/");
  return aggregateId && [aggregateLink({ aggregateType, aggregateId }), ": "];
}

/** @param {string} name @param {FailedCall[]} calls */
const failurePanel = (name, calls) => h("section", { class: "panel", "data-key": "failures" }, h("h2", null, `Recent failures of ${name}`),
  calls.length === 0 ? h("p", null, "This node has no recorded failure of the action.") :
    table("Recent failures", ["Time", "Caller", "Arguments", "Revision", "Error", "Output"], calls.map((one) => h("tr", null,
      h("td", { class: "nowrap" }, time(one.time)),
      verbatim(one.timer ? `timer ${one.timer}` : one.actor, one.player && ["\n", playerLink(one.player)], one.requestId && `\nrequest ${one.requestId}`),
      verbatim(one.args === null ? "(too large)" : timed(one.args, Infinity)), h("td", { class: "wrap" }, one.revision ?? "–"),
      verbatim(violator(one), `${one.detail}\n${one.traceback}`), verbatim(one.output)))));

/** @param {Action[]} items @param {(name: string) => void} select shows an action's failures */
function actionTable(items, select) {
  const steps = items.reduce((sum, one) => sum + one.stats.steps, 0);
  return table("Actions", ["Name", "Callers", ...FIGURES, "Last error"], items.map(({ name, players, stats }) => h("tr", { "data-key": name },
    h("th", { scope: "row" }, name), h("td", { class: "quiet" }, players ? "players and servers" : "servers"),
    figure(number(stats.calls)), figure(number(stats.rejections - (stats.homeRejections ?? 0))),
    stats.failures > 0 ? h("td", { class: "figure error" }, h("button", { onclick: () => select(name), title: `Show the recent failures of ${name}` }, number(stats.failures))) : figure("0"),
    failureCount(stats.homeRejections ?? 0),
    figure(stats.calls > 0 ? number(Math.round(stats.steps / stats.calls)) : "–"), figure(stats.steps > 0 ? `${Math.round(100 * stats.steps / steps)}%` : "–"),
    lastError((stats.lastHomeError?.time ?? "") > (stats.lastError?.time ?? "") ? stats.lastHomeError : stats.lastError))), FIGURES);
}

/** @param {Timer} timer */
function due(timer) {
  const moment = Number(timer.at), late = (Date.now() - moment) / 1000;
  return h("span", { class: `state ${late > OVERDUE_SECONDS ? "away" : timer.failures > 0 ? "late" : "ok"}`, title: time(moment) },
    late < 0 ? `in ${duration(-late)}` : `${duration(late)} late`);
}

/** @param {Timer} timer */
function deleteTimer(timer) {
  const { aggregateType: type, aggregateId: id, key } = timer, where = { shard: shard.isRouter ? shardOf(id) : shard.index }, text = h("p");
  const draw = () => show(text, `The action ${timer.action} will not run for ${type}/${id} at ${time(Number(timer.at))}. A rollback does not restore the timer.`);
  draw();
  return ask({
    title: `Delete the timer ${key}?`, button: "Delete", danger: true,
    text: [text, h("label", { class: "check" }, h("input", { type: "checkbox", name: "any" }), "Delete it even if it has been set again (for a repeating timer)")],
    act: ({ form, options }) => call("DELETE", `/timers/${at(type, id)}/${encodeURIComponent(key)}${form.has("any") ? "" : `?at=${timer.at}`}`, undefined, { ...options, ...where }),
    refresh: async () => {
      const found = (await call("GET", `/timers?${new URLSearchParams({ type, id, limit: "1000" })}`, undefined, where)).items.find((/** @type {Timer} */ one) => one.key === key);
      if (!found) throw new InvalidInput("The timer has fired, or was removed.");
      timer = found;
      draw();
    },
  });
}

/** @param {Timer} timer @param {() => void} refresh */
function timerRow(timer, refresh) {
  const aggregate = at(timer.aggregateType, timer.aggregateId), name = `${timer.aggregateType}/${timer.aggregateId}`;
  const remove = () => deleteTimer(timer).then((done) => { if (done) refresh(); });
  return h("tr", { "data-key": `${name}/${timer.key}` },
    h("th", { scope: "row" }, h("a", { href: `#/state/${aggregate}` }, name)), h("td", { class: "wrap" }, timer.key), h("td", { class: "wrap" }, timer.action),
    h("td", null, due(timer)), h("td", null, timer.home ?? "–"), failureCount(timer.failures), lastError(timer.lastError),
    h("td", null, h("button", { onclick: remove }, "Delete …")));
}

/** @param {Timer[]} timers @param {() => void} refresh */
export const timerTable = (timers, refresh) => table("Timers", ["Aggregate", "Key", "Action", "Due", "Home", "Failures", "Last error", "Manage"], timers.map((timer) => timerRow(timer, refresh)), FIGURES);

/** @param {HTMLElement} root @param {AbortSignal} signal */
export async function actions(root, signal) {
  /** The cursors that lead to the displayed page of timers. @type {string[]} */
  let cursors = [];
  let filter = "", selected = "", asked = 0, revision = /** @type {import("./revision.js").Deployment | null} */ (null), revisionAt = 0;
  /** The periodic refresh reports any error that persists. */
  const refresh = () => { load().catch(() => {}); };
  /** @param {string[]} next */
  const turn = (next) => () => { cursors = next; refresh(); };
  /** @param {Event} event */
  const search = (event) => {
    const input = /** @type {HTMLInputElement} */ (event.target);
    if (!input.reportValidity()) return;
    [filter, cursors] = [input.value, []];
    refresh();
  };
  async function load() {
    const mine = ++asked, [type, id] = filter.split("/"), query = new URLSearchParams({ limit: String(PAGE) });
    for (const [name, value] of Object.entries({ type, id, cursor: cursors.at(-1) })) if (value) query.set(name, value);
    const [{ items }, timers] = await Promise.all([get("/actions", signal), get(`/timers?${query}`, signal)]);
    if (Date.now() - revisionAt > REVISION_MS) [revision, revisionAt] = [await readRevision(signal), Date.now()];
    const failing = items.filter((/** @type {Action} */ one) => one.stats.failures > 0).map((/** @type {Action} */ one) => one.name);
    const shown = failing.includes(selected) ? selected : failing[0];
    const failures = shown && await get(`/actions/${encodeURIComponent(shown)}/errors`, signal);
    if (mine !== asked || signal.aborted) return;
    show(root, h("header", { class: "top" }, h("h1", null, "Actions"), h("p", { class: "quiet" }, "Calls and timer runs on this node since it started")),
      inForce(revision),
      items.length > 0 ? actionTable(items, (name) => { selected = name; refresh(); }) : h("p", null, "There are no actions. Store some with ", h("code", null, "globalstate schema apply DIR"), "."),
      failures && failurePanel(shown, failures.items),
      h("section", { class: "panel", "data-key": "timers" }, h("h2", null, "Timers"),
        h("p", { class: "quiet" }, `${count(timers.total, "pending timer")} in all regions. Only the dashboard of a timer's home shows its failures.`),
        h("div", { class: "search" }, h("label", null, "Type or aggregate",
          h("input", { type: "search", oninput: search, placeholder: "hero/ada", pattern: "[\\w.:\\-]{1,128}(/[\\w.:\\-]{0,128})?", autocomplete: "off" }))),
        timers.items.length > 0 ? timerTable(timers.items, refresh) : timers.total > 0 && h("p", null, "No timers match."),
        h("div", { class: "buttons" }, cursors.length > 0 && h("button", { "data-key": "previous", onclick: turn(cursors.slice(0, -1)) }, "Previous page"),
          timers.next && h("button", { "data-key": "next", onclick: turn([...cursors, timers.next]) }, "Next page"))));
  }
  await every(2000, signal, load);
}
