// @ts-check
/** This region's audit log. The page opens on changes, because most reads are the dashboard's own. */
import { call, get } from "./api.js";
import { h, show } from "./dom.js";
import { count, list, moment, time } from "./format.js";
import { playerLink } from "./links.js";
import { nameIn } from "./players.js";
import { regionNames } from "./regions.js";

const PAGE = 100, CHANGES = "write admin";
/** The kinds of entries that each button asks for. @type {[string, string][]} */
const VIEWS = [[CHANGES, "Changes"], ["admin", "Administration"], ["read", "Reads"], ["refusal", "Rejected"], ["", "All"]];
/** Exports count as administration, and so do all reads with the scope admin in the entries of release 0.8. */
const READ = /^(GET|HEAD) /;
const AGGREGATE = /^\/state\/([\w.:-]{1,128}\/[\w.:-]{1,128})$/;

/** Reads the entries of one aggregate. @param {{aggregateType: string, aggregateId: string}} key @param {Record<string, string>} filters @param {Parameters<typeof call>[3]} options */
export const auditOf = (key, filters, options) => call("GET", `/audit?${new URLSearchParams({ aggregate: `${key.aggregateType}/${key.aggregateId}`, ...filters })}`, undefined, options);

/** @param {{aggregateType: string, aggregateId: string}} key @param {import("./dom.js").Child} label */
export const auditLink = (key, label) => h("a", { href: `#/audit/${encodeURIComponent(`/state/${key.aggregateType}/${key.aggregateId}`)}` }, label);

/** @param {string} here */
export function lackedRegions(here) {
  const others = regionNames().filter((region) => region !== here);
  return others.length > 0 && `This is the audit log of ${here}. It lacks the requests that ${list(others)} served, which only their dashboards show. `;
}

/** The route is omitted if the entry's path repeats it. @param {any} one */
export const actionOf = (one) => (one.target && !one.target.startsWith("/state/") ? one.action.replace(/ \/\S*/, "")
  : one.action.replace(/ \/state\/\{\}\/\{\}(?= |$)/, one.target ? "" : "$&").replaceAll("{}", "…"));

/** @param {any} one */
export const resultOf = (one) => h("span", { class: `state ${one.status < 400 ? "ok" : "away"}` }, one.status < 400 ? "succeeded" : one.code ?? String(one.status));

/**
 * One page of entries of several kinds. The node filters by one kind at a time, but all kinds share one numbering, and
 * a cursor is an entry's number. A page can be short, so the result ends where the first of the searches has stopped.
 * @param {string} kinds @param {URLSearchParams} query @param {AbortSignal} signal
 */
async function read(kinds, query, signal) {
  const pages = await Promise.all(kinds.split(" ").map((kind) => get(`/audit?${query}${kind && `&kind=${kind}`}`, signal)));
  const reached = Math.max(...pages.map((page) => Number(page.next)));
  const all = pages.flatMap((page) => page.entries).filter((one) => one.number >= reached).sort((a, b) => b.number - a.number);
  const entries = all.slice(0, PAGE), next = all.length > PAGE ? entries.at(-1).number : reached;
  return { entries: entries.filter((one) => kinds !== CHANGES || !READ.test(one.action)), next: next > 0 ? String(next) : null };
}

/** @param {any} one */
const row = (one) => h("tr", { "data-key": one.number },
  h("td", { class: "nowrap" }, time(one.time)), h("th", { scope: "row" }, one.subject || h("span", { class: "quiet" }, "unauthenticated")),
  h("td", { class: "wrap" }, actionOf(one)),
  h("td", { class: "value wrap" }, one.target ?? (one.count > 1 ? count(one.count, "request") : "")),
  h("td", null, resultOf(one)), h("td", { class: "wrap" }, one.reason && h("bdi", null, one.reason)));

/** @param {HTMLElement} root @param {AbortSignal} signal @param {string[]} parts  the path and the subject to filter by, if any */
export async function audit(root, signal, [path = "", subject = ""]) {
  const wanted = { subject, target: path, since: "", until: "" };
  /** @type {any[]} */
  let entries = [];
  /** @type {string | null} */
  let next = null;
  let kinds = subject ? "" : CHANGES, asked = 0;
  /** @param {boolean} more */
  async function load(more) {
    const mine = ++asked, query = new URLSearchParams({ limit: String(PAGE) });
    const aggregate = AGGREGATE.exec(wanted.target)?.[1];
    for (const [name, value] of Object.entries(aggregate ? { ...wanted, target: "", aggregate } : wanted)) if (value) query.set(name, value);
    if (more && next) query.set("cursor", next);
    const page = await read(kinds, query, signal);
    if (mine !== asked || signal.aborted) return;
    [entries, next] = [more ? [...entries, ...page.entries] : page.entries, page.next];
    draw();
  }
  /** @param {keyof typeof wanted} name @param {(value: string) => string} [convert] */
  const typed = (name, convert = (value) => value.trim()) => (/** @type {Event} */ event) => { wanted[name] = convert(/** @type {HTMLInputElement} */ (event.target).value); load(false).catch(() => {}); };
  function draw() {
    const player = nameIn(wanted.subject);
    show(root, h("header", { class: "top" }, h("h1", null, "Audit log"), h("p", { class: "quiet" }, "Requests to this region, newest first")),
      h("div", { class: "search" },
        h("label", null, "Subject", h("input", { type: "search", value: subject, oninput: typed("subject"), autocomplete: "off" })),
        h("label", null, "Aggregate or path prefix", h("input", { type: "search", value: path, oninput: typed("target"), placeholder: "/state/player/ada", autocomplete: "off" })),
        h("label", null, "From", h("input", { type: "datetime-local", onchange: typed("since", moment) })),
        h("label", null, "To", h("input", { type: "datetime-local", onchange: typed("until", moment) }))),
      h("div", { class: "buttons" }, VIEWS.map(([value, name]) => h("button", { "aria-pressed": String(value === kinds), onclick: () => { kinds = value; load(false); } }, name)),
        h("button", { class: "aside", onclick: () => load(false) }, "Refresh")),
      h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Entries" }, h("table", { class: "lines" },
        h("thead", null, h("tr", null, ["Time", "Subject", "Action", "Path", "Result", "Reason"].map((name) => h("th", { scope: "col" }, name)))),
        h("tbody", null, entries.map(row)))),
      entries.length === 0 && h("p", { class: "quiet" }, next ? "No entries match so far. Load more to search older entries." : "No entries match."),
      player !== null && h("p", { class: "quiet", "data-key": "player" }, "Each region has only the requests that it has served. ", playerLink(player, "The player's page"), " names the player's region, and lists rejected calls with their reasons."),
      next && h("button", { onclick: () => load(true) }, "Load more"));
  }
  await load(false);
}
