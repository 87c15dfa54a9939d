// @ts-check
/** The lost writes, and the dialogs that repeat or dismiss them. The node decides about each write. */
import { call, mayAdminister } from "./api.js";
import { ask } from "./ask.js";
import { h, show } from "./dom.js";
import { actorOf, timersOf, words } from "./fields.js";
import { count, list, number, time, timed } from "./format.js";
import { aggregateLink, shortId } from "./links.js";
import { hue } from "./regions.js";
import { some } from "./table.js";

/** @typedef {import("./dom.js").Child} Child @typedef {Record<string, string>} Query */

const SHOWN = 60, DATA_CHARACTERS = 2000;
const FILTERS = { actor: "Subject", aggregateType: "Type", aggregateId: "ID" };
/** The heading of each outcome in a preview. The outcomes that need a decision come first. */
const PREVIEWS = {
  unconfirmed: "Not repeated until you confirm each", rejected: "Rejected", postponed: "Not possible here or now",
  dependent: "Decided after an earlier write", repeated: "To repeat",
  retried: "Already retried, so only removed from the list", dismissed: "To dismiss",
};

/** @param {any} change */
const lostChange = (change) => h("li", { class: "value" }, aggregateLink(change), ": ",
  [...change.ops.map((/** @type {any} */ op) => `${(op.path ?? "").slice(1)} ${words(op, timed)}`), ...timersOf(change)].join(", "));

/** @param {any} write @param {Child} [end] */
export const lostWrite = (write, end) => h("article", { class: "trouble", "data-key": write.eventId },
  h("h3", null, write.changes ? `${write.eventType} by ${actorOf(write)} at ${time(write.timestamp)}` : "A write", " in ", h("span", { class: `region hue-${hue(write.region)}` }, write.region)),
  h("p", { class: "quiet" }, h("code", null, write.eventId), `: ${write.detail}.`, write.retried && " Its client has repeated it.",
    write.pending && " The node keeps trying to apply it."),
  write.changes && h("ul", { class: "diff" }, write.changes.map(lostChange),
    ["data", "metadata"].map((name) => Object.keys(write[name] ?? {}).length > 0 && h("li", { class: "value" }, `${name}: ${timed(write[name], DATA_CHARACTERS)}`))),
  end);

/** Sends the request for all pages. @param {"repeat" | "dismiss"} verb @param {Query} query @param {Parameters<typeof call>[3]} options */
async function settle(verb, query, options) {
  const items = [];
  for (let cursor = 0; ;) {
    const page = await call("POST", `/forks/refused/${verb}?${new URLSearchParams({ ...query, cursor: String(cursor) })}`, undefined, options);
    items.push(...page.items);
    if (page.next === undefined) return { items, warning: page.warning };
    cursor = page.next;
  }
}

/** @param {any[]} items */
const groups = (items) => Object.entries(PREVIEWS).map(([outcome, title]) => ({ outcome, title, items: items.filter((item) => item.outcome === outcome) }))
  .filter((group) => group.items.length > 0);

/** @param {any} item */
const line = (item) => [item.eventType ? shortId(`${item.eventType} on ${item.aggregateType} ${item.aggregateId} by ${item.actor}`) : item.eventId,
  item.detail && h("span", { class: "quiet" }, `: ${item.detail}`)];

/** The section of the Conflicts page. @param {AbortSignal} signal @param {() => void} again  reads and draws the page */
export function lostWritesOf(signal, again) {
  /** @type {Query} */
  const filter = {};
  /** The outcomes of the last dialog. @type {any[]} */
  let outcomes = [], isBusy = false;

  /**
   * Sends only the writes that the preview has chosen, one by one, because the list may have grown. Only a dialog for one
   * write confirms it, and only if its preview has displayed the doubt.
   * @param {"repeat" | "dismiss"} verb @param {Query} query
   */
  async function open(verb, query) {
    if (isBusy) return;
    isBusy = true;
    again();
    const text = h("div", { class: "ask-text" });
    let tag = "";
    async function refresh() {
      const found = await settle(verb, { ...query, dryRun: "true" }, { signal, tagged: (one) => { tag = one; } });
      show(text, h("p", { class: "warn" }, found.warning ?? "These writes stay lost, and no region lists them any longer."),
        groups(found.items).map((group) => h("div", null, h("h3", null, `${group.title} (${number(group.items.length)})`), some(group.items, line))));
      return found.items;
    }
    const items = await refresh().finally(() => { isBusy = false; again(); });
    const confirms = "eventId" in query && items[0]?.outcome === "unconfirmed", name = verb === "repeat" ? "Repeat" : "Dismiss";
    const chosen = confirms ? 1 : items.filter((item) => ["repeated", "dismissed"].includes(item.outcome)).length;
    const most = chosen + items.filter((item) => item.outcome === "dependent").length;
    await ask({ title: `${name} ${chosen < items.length ? `${number(chosen)}${most > chosen ? ` to ${number(most)}` : ""} of ` : ""}${count(items.length, "lost write")}?`, button: confirms ? "Confirm and repeat" : name, danger: confirms || verb === "dismiss", text, refresh,
      act: async ({ options }) => {
        outcomes = [];
        for (const item of items) {
          outcomes.push(...!confirms && ["unconfirmed", "rejected", "postponed"].includes(item.outcome) ? [item]
            : (await settle(verb, { eventId: item.eventId, ...confirms && { confirm: "true" } }, confirms ? { headers: { ...options.headers, "If-Match": tag } } : options)).items);
        }
      } });
    again();
  }
  /** @param {Query} query @param {string} what */
  const buttons = (query, what) => [h("button", { disabled: isBusy, onclick: () => open("repeat", { ...query }) }, `Repeat${what} …`),
    h("button", { disabled: isBusy, onclick: () => open("dismiss", { ...query }) }, `Dismiss${what} …`)];
  /** @param {string} name */
  const typed = (name) => (/** @type {Event} */ event) => {
    const value = /** @type {HTMLInputElement} */ (event.target).value.trim();
    if (value) filter[name] = value;
    else delete filter[name];
    again();
  };
  /** @param {any} write */
  function card(write) {
    const last = outcomes.find((item) => item.eventId === write.eventId && item.detail);
    return lostWrite(write, [last && h("p", { class: "warn" }, `The write is ${last.outcome}: ${last.detail}.`),
      !write.pending && mayAdminister() && h("footer", null, buttons({ eventId: write.eventId }, ""))]);
  }
  /** @param {any} imports */
  function section(imports) {
    const isFiltered = Object.keys(filter).length > 0, total = imports.refusedCount;
    return (total > 0 || isFiltered || outcomes.length > 0) && h("section", { class: "troubles", "data-key": "lost" }, h("h2", null, "Lost writes"),
      mayAdminister() && h("div", { class: "search", "data-key": "filter" },
        Object.entries(FILTERS).map(([name, label]) => h("label", null, label, h("input", { type: "search", oninput: typed(name), autocomplete: "off" }))),
        total > 0 && buttons(filter, isFiltered ? " these" : " all")),
      outcomes.length > 0 && h("p", { role: "status", "data-key": "result" }, `Result: ${list(groups(outcomes).map((group) => `${number(group.items.length)} ${group.outcome}`))}.`),
      h("p", { class: "quiet" }, total === 0 ? `No ${isFiltered ? "matching " : ""}lost writes remain.` : `The cluster has not applied ${count(total, `${isFiltered ? "matching " : ""}acknowledged write`)}.`,
        total > SHOWN && ` The first ${SHOWN} follow.`),
      imports.refused.slice(0, SHOWN).map(card));
  }
  return { path: () => `/forks?${new URLSearchParams({ allRegions: "true", ...filter })}`, section };
}
