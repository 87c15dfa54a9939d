// @ts-check
/** Who did what. */
import { get } from "./api.js";
import { h, show } from "./dom.js";
import { moment } from "./events.js";
import { count, time } from "./format.js";

const KINDS = [["", "Everything"], ["write", "Writes"], ["admin", "Decisions"], ["read", "Reads"], ["refusal", "Refusals"]];

/** @param {HTMLElement} root @param {AbortSignal} signal */
export async function audit(root, signal) {
  const wanted = { kind: "", subject: "", target: "", since: "", until: "" };
  /** @type {any[]} */
  let entries = [];
  /** @type {string | null} */
  let next = null;
  let asked = 0;
  /** @param {boolean} more */
  async function load(more) {
    const mine = ++asked, query = new URLSearchParams({ limit: "100" });
    for (const [name, value] of Object.entries(wanted)) if (value) query.set(name, value);
    if (more && next) query.set("cursor", next);
    const page = await get(`/audit?${query}`, signal);
    if (mine !== asked || signal.aborted) return;
    [entries, next] = [more ? [...entries, ...page.entries] : page.entries, page.next];
    draw();
  }
  /** @param {keyof wanted} name @param {(value: string) => string} [read] */
  const typed = (name, read = (value) => value.trim()) => (/** @type {Event} */ event) => { wanted[name] = read(/** @type {HTMLInputElement} */ (event.target).value); load(false).catch(() => {}); };
  function draw() {
    show(root, h("header", { class: "top" }, h("h1", null, "Audit"), h("p", { class: "quiet" }, "who did what in this region, the newest first")),
      h("div", { class: "search" },
        h("label", null, "Who", h("input", { type: "search", oninput: typed("subject"), autocomplete: "off" })),
        h("label", null, "On which path", h("input", { type: "search", oninput: typed("target"), placeholder: "/state/player/ada", autocomplete: "off" })),
        h("label", null, "From", h("input", { type: "datetime-local", onchange: typed("since", moment) })),
        h("label", null, "To", h("input", { type: "datetime-local", onchange: typed("until", moment) }))),
      h("div", { class: "buttons" }, KINDS.map(([value, name]) => h("button", { "aria-pressed": String(value === wanted.kind), onclick: () => { wanted.kind = value ?? ""; load(false); } }, name)), h("button", { onclick: () => load(false) }, "Look again")),
      h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Entries" }, h("table", { class: "lines" },
        h("thead", null, h("tr", null, ["When", "Who", "What", "On", "Outcome"].map((name) => h("th", { scope: "col" }, name)))),
        h("tbody", null, entries.map((one) => h("tr", { "data-key": one.number }, h("td", { class: "nowrap" }, time(one.time)), h("th", { scope: "row" }, one.subject || h("span", { class: "quiet" }, "nobody known")),
          h("td", null, one.target ? one.action.replace(/ \/.*/, "") : one.action.replaceAll("{}", "…")), h("td", { class: "value" }, one.target ?? (one.count > 1 ? count(one.count, "request") : "")),
          h("td", null, h("span", { class: `state ${one.status < 400 ? "ok" : "away"}` }, one.status < 400 ? "done" : one.code ?? String(one.status)))))))),
      entries.length === 0 && h("p", { class: "quiet" }, "There is none."),
      next && h("button", { onclick: () => load(true) }, "More"));
  }
  await load(false);
}
