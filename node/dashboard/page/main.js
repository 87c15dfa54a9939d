// @ts-check
/** The frame: who is signed in, which page is shown, and what happens when one fails. */
import { Refused, identify, may, me, open, setToken, shard, takeToken, token } from "./api.js";
import { h, show } from "./dom.js";
import { sentence } from "./problems.js";
import { remember, readCluster } from "./regions.js";
import { world } from "./world.js";
import { now } from "./now.js";
import { actions } from "./actions.js";
import { aggregates } from "./aggregates.js";
import { rules } from "./rules.js";
import { troubles } from "./troubles.js";
import { sync } from "./sync.js";
import { analytics } from "./analytics.js";
import { closeDialog } from "./ask.js";
import { audit } from "./audit.js";
import { events } from "./events.js";
import { players } from "./search.js";
import { readHealth, selector, shardOf, switchTo } from "./shard.js";
import { shards } from "./shards.js";
import { standBy } from "./standby.js";
import { subscriptions } from "./subscriptions.js";

/** @typedef {(root: HTMLElement, signal: AbortSignal, parts: string[]) => Promise<void>} View */
/** @typedef {{group: string, path: string, name: string, scope: import("./api.js").Scope | null, view: View}} Page */

/** @type {Page[]} */
const PAGES = [
  { group: "Health", path: "", name: "Cluster", scope: "sync:read", view: world },
  { group: "Health", path: "now", name: "Node", scope: null, view: now },
  { group: "Health", path: "sync", name: "Sync", scope: "sync:read", view: sync },
  { group: "Health", path: "shards", name: "Shards", scope: null, view: shards },
  { group: "Data", path: "players", name: "Players", scope: "events:read", view: players },
  { group: "Data", path: "state", name: "Aggregates", scope: "state:read", view: aggregates },
  { group: "Data", path: "events", name: "Events", scope: "events:read", view: events },
  { group: "Data", path: "troubles", name: "Conflicts", scope: null, view: troubles },
  { group: "Game logic", path: "rules", name: "Rules", scope: "audit:read", view: rules },
  { group: "Game logic", path: "actions", name: "Actions", scope: "admin", view: actions },
  { group: "Game logic", path: "subscriptions", name: "Subscriptions", scope: "events:read", view: subscriptions },
  { group: "Reports", path: "analytics", name: "Analytics", scope: "events:read", view: analytics },
  { group: "Reports", path: "audit", name: "Audit", scope: "audit:read", view: audit },
];

const body = document.body;
const root = /** @type {HTMLElement} */ (document.getElementById("page"));
/** @type {any} */
let health = null;
let looking = new AbortController();
/** What is shown follows the address once it is known who asks. */
let started = false;

function theme() {
  const dark = matchMedia("(prefers-color-scheme: dark)").matches;
  const next = (document.documentElement.dataset["theme"] ?? (dark ? "dark" : "light")) === "dark" ? "light" : "dark";
  document.documentElement.dataset["theme"] = next;
  localStorage.setItem("globalstate-theme", next);
}

const offered = () => PAGES.filter((page) => page.view !== shards || shard.isRouter);

const addressParts = () => location.hash.replace(/^#\/?/, "").split("/").map((part) => { try { return decodeURIComponent(part); } catch { return part; } });

/** An aggregate is displayed in the shard that owns it. Returns true if that takes a reload. */
function followsAggregate() {
  const [page, , id] = addressParts(), owner = shard.isRouter && page === "state" && id ? shardOf(id) : shard.index;
  if (owner !== shard.index) switchTo(owner);
  return owner !== shard.index;
}

/** @param {Page | undefined} current */
function frame(current) {
  const who = me.subject, pages = offered().filter((page) => page.scope === null || may(page.scope));
  show(/** @type {HTMLElement} */ (document.getElementById("bar")),
    h("a", { class: "brand", href: "#/" }, "Global State"),
    h("span", { class: "here" }, health?.region ?? "…"),
    selector(`#/${addressParts().slice(0, ["state", "rules"].includes(current?.path ?? "") ? 2 : 1).map(encodeURIComponent).join("/")}`),
    h("nav", { "aria-label": "Pages" }, [...new Set(pages.map((page) => page.group))].map((group) =>
      h("div", { role: "group", "aria-label": group }, pages.filter((page) => page.group === group).map((page) =>
        h("a", { href: `#/${page.path}`, "aria-current": page === current ? "page" : null }, page.name))))),
    h("span", { class: "who", title: who }, open.value ? "authentication off" : who ?? ""),
    h("button", { class: "plain", onclick: theme, title: "Toggle dark mode", "aria-label": "Toggle dark mode" }, "◐"),
    token() && !open.value && h("button", { class: "plain", onclick: () => { setToken(null); start(); } }, "Sign out"));
}

/** @param {string} [why] */
function signIn(why) {
  closeDialog();
  /** @param {SubmitEvent} event */
  const submit = (event) => {
    event.preventDefault();
    const data = new FormData(/** @type {HTMLFormElement} */ (event.target));
    setToken(String(data.get("token")).trim());
    start();
  };
  show(root, h("form", { class: "sign-in", onsubmit: submit },
    h("h1", null, "Sign in"), why && h("p", { class: "error", role: "alert" }, why),
    h("label", null, "Token", h("input", { name: "token", type: "password", required: true, autocomplete: "off", spellcheck: "false" })),
    h("button", { class: "main" }, "Sign in"),
    h("p", { class: "quiet" }, "Create a token with ", h("code", null, "globalstate token"), ", or open the URL that ", h("code", null, "deploy/up.sh"), " prints.")));
}

/** Ends what is shown, with its requests and timers. */
function begin() {
  looking.abort();
  looking = new AbortController();
  return looking.signal;
}

const again = () => (started ? route() : start());

/** @param {unknown} error @param {AbortSignal} of  the page that failed */
function failed(error, of) {
  if (of.aborted) return;
  const signal = begin();
  if (error instanceof Refused && error.status === 401) {
    signIn(token() ? `This token cannot sign in. ${sentence(error.message)}` : undefined);
    return;
  }
  if (error instanceof Refused && error.code === "standby") started = false;
  const lacks = error instanceof Refused && error.status === 403;
  const away = error instanceof Refused && [0, 429, 502, 503, 504].includes(error.status);
  show(root, h("section", { class: "failed", role: "alert" }, h("h1", null, lacks ? "Access denied" : away ? `${shard.isRouter ? `Shard ${shard.index}` : "The node"} is unavailable` : "The request failed"),
    h("p", null, error instanceof Error ? error.message : String(error)),
    away && h("p", { class: "quiet" }, "The page retries every 2 seconds."),
    !lacks && h("button", { onclick: again }, "Retry")));
  if (!(error instanceof Refused)) console.error(error);
  if (away) setTimeout(() => { if (!signal.aborted) again(); }, 2000);
}

async function route() {
  const signal = begin();
  if (followsAggregate()) return;
  const parts = addressParts();
  const current = offered().find((page) => page.path === parts[0]) ?? PAGES[0];
  document.title = `${current?.name} – ${health?.region ?? "Global State"}${shard.count > 0 ? `, shard ${shard.index}` : ""}`;
  frame(current);
  if (!current) return;
  const view = current.path === "" && !may("sync:read") ? PAGES.find((page) => page.scope === null) ?? current : current;
  body.dataset["page"] = view.path || "world";
  root.replaceChildren();
  const link = /** @type {HTMLElement | null} */ (document.querySelector("#bar [aria-current]"));
  link?.closest("nav")?.scrollBy(link.getBoundingClientRect().left - innerWidth / 3, 0); // on a phone the row of pages scrolls
  try {
    await view.view(root, signal, parts.slice(1));
  } catch (error) {
    failed(error, signal);
  }
}

/** @returns {Promise<void>} */
async function start() {
  const signal = begin();
  started = false;
  try {
    const refusal = await identify(signal).catch((error) => error); // a standby refuses, but has a page
    health = await readHealth();
    if (health.role === "standby") {
      frame(undefined);
      await standBy(root, health, signal);
      return signal.aborted ? undefined : start();
    }
    if (refusal) throw refusal;
    if (may("sync:read")) remember(await readCluster(signal));
  } catch (error) {
    if (signal.aborted || followsAggregate()) return;
    if (me.scopes && shard.isRouter && addressParts()[0] === "shards") return route(); // this page does not need the selected shard
    frame(undefined);
    failed(error, signal);
    return;
  }
  started = true;
  await route();
}

/** What a button was refused. What was asked for a page that is left already matters to nobody. */
addEventListener("unhandledrejection", (event) => {
  const error = event.reason;
  if (error?.name === "AbortError") event.preventDefault();
  if (!(error instanceof Refused)) return;
  event.preventDefault();
  const notice = h("p", { class: "notice", role: "alert" }, error.message, h("button", { class: "plain", onclick: () => notice.remove(), "aria-label": "Close" }, "✕"));
  body.append(notice);
  setTimeout(() => notice.remove(), 10_000);
});

// Its address would be taken for that of a page.
document.querySelector(".skip")?.addEventListener("click", (event) => {
  event.preventDefault();
  root.focus();
});

const chosen = localStorage.getItem("globalstate-theme");
if (chosen) document.documentElement.dataset["theme"] = chosen;
takeToken();
addEventListener("hashchange", () => {
  const before = token();
  takeToken();
  if (token() !== before) start();
  else if (started) route();
  else if (shard.isRouter) start();
});
start();
