// @ts-check
/** One event: who caused it with which arguments, what it changed, and its undoing on all of its aggregates. */
import { Refused, get, may, mayOnAll, shard } from "./api.js";
import { auditOf } from "./audit.js";
import { differenceTable, notesOf } from "./differences.js";
import { h, show } from "./dom.js";
import { isMap, timersOf, titleOf, words } from "./fields.js";
import { count, json, number, time, timed } from "./format.js";
import { actorLink, eventLink, linkerOf, playerLink, rich } from "./links.js";
import { directory } from "./names.js";
import { isPlayerId, nameIn } from "./players.js";
import { hue } from "./regions.js";
import { readRevision } from "./revision.js";
import { consequences, rollBack, warnings } from "./rollback.js";
import { getAll, reachable } from "./shard.js";
import { some, table } from "./table.js";
import { cancellations } from "./violations.js";
import { signature } from "./why.js";

/** @typedef {import("./dom.js").Child} Child @typedef {import("./links.js").Linker} Linker @typedef {import("./names.js").Names} Names */

const CHARACTERS = 4000;

/** `POST /rollback` needs a token without aggregate patterns, and cancels few of the node's own events. @param {any} event */
const mayUndo = (event) => mayOnAll("state:write") &&
  (!event.eventType.startsWith("gs.") || ["gs.import", "gs.rollback"].includes(event.eventType));

/** @param {any} plan @param {Names} names */
const preview = (plan, names) => (plan.aggregates.length === 0 ? h("p", null, "The event itself is already canceled on all of its aggregates.")
  : h("div", null, h("p", null, `The rollback cancels ${count(plan.canceled, "event")}, with this result:`), differenceTable(plan.aggregates, names),
    !may("state:read") && h("p", { class: "warn" }, "Items and other values are displayed only for a token with the scope state:read.")));

/** @param {NonNullable<Awaited<ReturnType<typeof rollBack>>>} outcome @param {Names} names */
const report = ({ result, options }, names) => h("section", { class: "trouble", role: "status", "aria-label": "Result", "data-key": "result" },
  result.eventId ? [h("h2", null, eventLink(result.eventId, "The rollback"), ` has canceled ${count(result.canceled, "event")} on ${count(result.aggregates.length, "aggregate")}.`),
    warnings(result, names), h("p", null, "It changed these aggregates:"), some(result.aggregates, (/** @type {any} */ part) => [names.place(part), notesOf(part).map((note) => `, ${note}`)]),
    consequences(result.consequences, options, names)] : h("h2", null, "Nothing was left to cancel."));

/**
 * The audit entry with an event's reason has the event's actor and timestamp. Only the region that served the request has it.
 * @param {any} event @param {{signal: AbortSignal, shard: number}} options @returns {Promise<Child>}
 */
async function readReason(event, options) {
  const quiet = (/** @type {string} */ text) => h("span", { class: "quiet" }, text), region = event.region.split("~")[0];
  const change = (event.changes ?? [event]).find((/** @type {any} */ one) => !one.aggregateType.startsWith("gs."));
  if (event.eventType === "gs.rollback" && typeof event.data?.reason === "string") return h("bdi", null, event.data.reason);
  if (!change || event.actor === "" || event.actor.startsWith("gs.") || nameIn(event.actor) !== null) return false;
  if (!may("audit:read")) return quiet("Reasons require a token with the scope audit:read.");
  if (region !== (await get("/health", options.signal)).region) return quiet(`If the request had a reason, the dashboard of ${region} shows it.`);
  return auditOf(change, { subject: event.actor, since: event.timestamp, until: event.timestamp, hasReason: "true" }, options)
    .then((page) => page.entries.length > 0 && h("bdi", null, page.entries[0].reason), (error) => quiet(`The audit log cannot be read: ${error.message}`));
}

/** @param {any} event @param {Child} reason @param {import("./revision.js").Deployment | null} current @param {Linker} link @param {Names} names */
function facts(event, reason, current, link, names) {
  const { args, result, cancels, ...rest } = isMap(event.data) ? event.data : {}, { player, revision, ...metadata } = isMap(event.metadata) ? event.metadata : {};
  const isRollback = event.eventType === "gs.rollback" && Array.isArray(cancels), hasPlayer = isPlayerId(String(player));
  const value = (/** @type {unknown} */ one) => one !== undefined && h("span", { class: "value" }, rich(one, link, CHARACTERS));
  const members = (/** @type {object} */ map) => json(map) !== "{}" && value(map);
  /** @type {[string, Child][]} */
  const rows = [
    ["Event type", titleOf(event)], ["ID", h("code", null, event.eventId)], ["Time", [time(event.timestamp), h("span", { class: "quiet" }, ` (${event.timestamp})`)]],
    ["Actor", actorLink(hasPlayer && nameIn(event.actor) === null ? { actor: event.actor } : event)], ["Player", hasPlayer && playerLink(player, names.of(player))],
    ["Reason", reason], ["Region", [h("i", { class: `dot hue-${hue(event.region)}` }), event.region, " · ", signature(event)]],
    ["Revision", typeof revision === "string" && [h("code", null, revision), current && h("span", { class: "quiet" }, current.revision === revision ? " (in force)" : ` (${current.revision} is in force now)`)]],
    ["Arguments", value(args)], ["Result", value(result)],
    ["Cancels", isRollback && some(cancels, (id) => eventLink(String(id), h("code", null, String(id))))],
    ["Data", event.dataErased ? "erased" : event.dataWithheld ? "withheld from this token" : !isMap(event.data) ? value(event.data ?? undefined) : members({ ...rest, cancels: isRollback ? undefined : cancels })],
    ["Metadata", members({ ...metadata, player: hasPlayer ? undefined : player, revision: typeof revision === "string" ? undefined : revision })]];
  return h("table", { class: "record", "data-key": "facts" }, h("tbody", null,
    rows.filter(([, content]) => content).map(([name, content]) => h("tr", null, h("th", { scope: "row" }, name), h("td", null, content)))));
}

/** @param {any} change @param {Names} names */
const changeRow = (change, names) => h("tr", null, h("th", { scope: "row" }, names.place(change)), h("td", { class: "figure" }, number(change.version)),
  h("td", { class: "value" }, change.erased ? "erased" : h("ul", { class: "diff" },
    [...change.ops.map((/** @type {any} */ op) => `${(op.path ?? "").slice(1)} ${words(op, (one) => timed(one, 300))}`), ...timersOf(change)].map((line) => h("li", null, line)))));

/** @param {HTMLElement} root @param {AbortSignal} signal @param {string} id */
export async function event(root, signal, id) {
  const [pages, current] = await Promise.all([getAll(`/history?eventId=${encodeURIComponent(id)}`, signal), readRevision(signal)]);
  const place = pages.findIndex((page) => page.events.length > 0), found = pages[place]?.events[0], index = reachable()[place] ?? shard.index;
  if (!found) throw new Refused(404, { detail: `This region's history has no event ${id} that the token covers. It may not have arrived yet, or retention may have removed it.` });
  const changes = found.changes ?? [found], link = linkerOf(signal, draw), names = directory(signal);
  const readState = async () => (await cancellations(found.timestamp, signal, index))(found);
  const [state, reason] = await Promise.all([readState(), readReason(found, { signal, shard: index }), names.learn(found)]);
  let undone = state;
  /** @type {Awaited<ReturnType<typeof rollBack>>} */
  let outcome = null;

  async function undo() {
    outcome = await rollBack({ title: `Undo “${found.eventType}” on all of its aggregates?`, button: "Undo", path: "/rollback", goal: { events: [id] },
      describe: (plan) => preview(plan, names), names, shard: index }) ?? outcome;
    draw();
    undone = await readState();
    draw();
  }
  function draw() {
    if (signal.aborted) return;
    show(root, h("header", { class: "top" }, h("h1", null, h("a", { href: "#/events", class: "quiet" }, "event"), " ", found.eventType),
      undone && h("p", { "data-key": "undone" }, h("span", { class: "state late" }, eventLink(undone.by, undone.isWhole ? "Canceled by a rollback" : "Canceled on some of its aggregates"))),
      mayUndo(found) && h("button", { class: "aside", "data-key": "undo", onclick: undo }, "Undo …")),
    outcome && report(outcome, names), facts(found, reason, current, link, names),
    h("section", { class: "panel", "data-key": "changes" }, h("h2", null, "Changes"), table("Changes", ["Aggregate", "Version", "Operations"], changes.map((/** @type {any} */ one) => changeRow(one, names)), ["Version"])));
  }
  draw();
}
