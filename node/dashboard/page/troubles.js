// @ts-check
/** What needs a person, or may: what happened in plain words, and the buttons that end it. */
import { Refused, at, call, get, may } from "./api.js";
import { ask } from "./ask.js";
import { h, show } from "./dom.js";
import { RULES, nameOf, valueAt, words } from "./fields.js";
import { ago, bytes, count, duration, json, list, number, time } from "./format.js";
import { everything, follow } from "./live.js";
import { OUTLINE } from "./outline.js";
import { problems } from "./problems.js";
import { hue, regionNames } from "./regions.js";
import { violationsOf } from "./violations.js";

/** @typedef {import("./dom.js").Child} Child */

const PAGE = 60, CALM_MS = 2000, HELD_MS = 5000;

/** @param {string} region */
const named = (region) => h("span", { class: `region hue-${hue(region)}` }, region);
/** @param {any} one */
const link = (one) => h("a", { href: `#/state/${at(one.aggregateType, one.aggregateId)}` }, `${one.aggregateType} ${one.aggregateId}`);
const key = () => ({ headers: { "Idempotency-Key": crypto.getRandomValues(new Uint32Array(4)).join("-") } });

/** Why a batch is held, and what ends that by itself. @type {Record<string, string>} */
const HELD = {
  clock: "is stamped too far ahead of this region's clock. It is applied when that time comes, or as soon as its region has a right clock and has written it again.",
  claims: "claims to know what its author had not seen. It stays out.",
  form: "breaks the format. It stays out.",
  rights: "spends more of a bounded counter than its region held. Released, the counter may pass its bound.",
  fork: "comes from a region that has signed two histories: decide below which one counts.",
  closed: "lies behind the end of an earlier life of its region. It stays out.",
  closing: "decides about the end of a region's earlier life, and not all that it depends on is here yet. It is tried again by itself.",
};

/** @param {any} item @param {() => void} again */
function held(item, again) {
  const events = item.lastSeq !== undefined ? count(item.lastSeq - item.firstSeq + 1, "event") : bytes(item.bytes);
  const release = () => ask({ title: `Apply ${events} of ${item.region} all the same?`, button: "Apply them in every region", danger: true, reason: "Why? History keeps it.",
    text: [h("p", null, `Events ${number(item.firstSeq)} to ${number(item.lastSeq)} of ${item.region} become part of the state, here and in every other region.`), h("p", { class: "quiet" }, item.detail)],
    act: (reason) => call("POST", `/quarantine/${item.id}/release`, { reason }, key()) }).then((done) => { if (done) again(); });
  return h("article", { class: "trouble", "data-key": item.id },
    h("h3", null, events, " of ", named(item.region), " held back"),
    h("p", null, `What it wrote ${HELD[item.reason] ?? item.detail}`),
    h("p", { class: "quiet" }, item.detail, item.heldAt && ` · held ${ago(item.heldAt)}`, item.dueAt && ` · due ${time(item.dueAt)}`),
    item.releasable && may("admin") && h("footer", null, h("button", { onclick: release }, "Apply them now …")));
}

/** @param {any} fork @param {() => void} again */
function forked(fork, again) {
  const decided = fork.state !== "undecided";
  /** Only a region that has applied a branch can write it again, and this node may know of none. @param {any} kept */
  const importer = (kept) => !fork.branches.some((/** @type {any} */ one) => one !== kept && (one.here || (kept.here && one.heldBy))) &&
    h("label", null, "Which region has applied the other branch? Its own Conflicts page says so.",
      h("select", { name: "importer", required: true }, ["", ...regionNames()].map((name) => h("option", { value: name }, name))));
  /** @param {any} branch @param {"import" | "drop"} others */
  const decide = (branch, others) => () => ask({
    title: `Keep this history of ${fork.region}?`, danger: others === "drop", reason: "Why? History keeps it.",
    button: others === "import" ? "Keep it, and write the other's events again" : "Keep it, and drop the other's events",
    text: [h("p", null, `The branch that begins with event ${number(branch.firstSeq)} (${branch.hash.slice(0, 12)}) goes on as ${fork.region}, in every region.`),
      h("p", null, others === "import" ? "The other branch's events are written again as new ones: nothing is lost." : "The other branch's events are gone from the state for good."),
      others === "import" && importer(branch)],
    act: (reason, form) => call("POST", `/forks/${fork.origin}/decide`, { keep: branch.hash, others, reason, importer: form.get("importer") ?? undefined }, key()) }).then((done) => { if (done) again(); });
  return h("article", { class: "trouble", "data-key": fork.origin },
    h("h3", null, named(fork.region), " has signed two histories"),
    h("p", null, decided ? `It is decided (${fork.state.replace(/_/g, " ")}).` : "A copy of its disk has run beside it, or an old one was put back. The others take nothing more of that life of it until somebody decides which branch counts."),
    !fork.located && !decided && h("p", { class: "quiet" }, fork.branches.some((/** @type {any} */ one) => one.alone) ? "No region has the other history: it is on the machine that wrote it, if that is still there." :
      "Where the histories part is not known yet: it is as soon as two regions with different ones have met."),
    h("ul", { class: "branches" }, fork.branches.map((/** @type {any} */ branch) => h("li", { "data-key": branch.hash },
      h("p", null, h("code", null, branch.hash.slice(0, 12)), ` from event ${number(branch.firstSeq)}`, branch.here ? `, applied here: ${count(branch.eventsHere, "event")}` : branch.heldBy ? `, applied in ${branch.heldBy}` : ""),
      !decided && (fork.located || branch.alone) && may("admin") && h("footer", null, fork.located && h("button", { onclick: decide(branch, "import") }, "Keep this, write the other's again …"), h("button", { onclick: decide(branch, "drop") }, "Keep this, drop the other …"))))));
}

/** @param {any} one @param {() => void} again */
function violation(one, again) {
  const path = `/state/${at(one.aggregateType, one.aggregateId)}/rollback`;
  const undo = async () => {
    const plan = await call("POST", `${path}?dryRun=true`, { events: [one.eventId] });
    const done = await ask({ title: `Take ${one.eventType} of ${one.actor} back?`, button: "Take this event back", danger: true, reason: "Why? History keeps it.",
      text: [h("p", null, "In ", link(one), ", by a new event. What came later stays."), h("ul", { class: "diff" }, plan.ops.slice(0, 12).map((/** @type {any} */ op) => h("li", { class: "value" }, `${(op.path ?? "").slice(1)} ${words(op, json)}`)))],
      act: (reason) => call("POST", path, { events: [one.eventId], reason }, key()) });
    if (done) again();
  };
  const ban = () => ask({ title: `Ban ${one.actor}?`, button: `Ban ${one.actor}`, danger: true, reason: "Why? The audit log keeps it.",
    text: h("p", null, `Every request of ${one.actor} is refused, in every region, until the ban is lifted. What it wrote stays.`),
    act: (reason) => call("POST", `/subjects/${encodeURIComponent(one.actor)}/ban`, { reason }, key()) }).then((done) => { if (done) again(); });
  return h("article", { class: "trouble", "data-key": `${one.eventId} ${one.aggregateId}` },
    h("h3", null, link(one), ": ", list(one.violations.map((/** @type {any} */ each) => `${each.path.slice(1)} ${each.detail}`.trim()))),
    h("p", null, `${one.eventType} by ${one.actor} in `, named(one.region), ` at ${time(one.timestamp)} was allowed there, and breaks the rule together with what other regions wrote. `,
      one.done === "compensated" ? h("span", { class: "state ok nowrap" }, "It was taken back.") : one.reason ?? "It stands."),
    one.done !== "compensated" && h("footer", null, may("state:write") && h("button", { onclick: undo }, "Take it back …"), may("admin") && h("button", { onclick: ban }, `Ban ${one.actor} …`)));
}

/** To the aggregate as each of the two had it. @param {any} entry */
function bothThen({ aggregateType, aggregateId, winner, losers: [loser] }) {
  const later = winner.timestamp && loser?.timestamp && [winner.timestamp, loser.timestamp].sort()[1];
  return later && may("events:read") && h("p", null, h("a", { href: `#/state/${[aggregateType, aggregateId, winner.region, loser.region, later].map(encodeURIComponent).join("/")}` }, "What each region saw"));
}

/** @param {any} entry @param {() => void} again @param {any} state  the aggregate as it is now; undefined: not known
 * @param {number} earlier  conflicts in the same field */
function conflict(entry, again, state, earlier) {
  const field = nameOf(entry.path) || "the whole aggregate";
  const now = json(valueAt(state?.state, entry.path), 1e6);
  const is = (/** @type {any} */ one) => (state ? json(one.value, 1e6) === now : one === entry.winner);
  const since = state && ["register", "mvregister"].includes(entry.type) && ![entry.winner, ...entry.losers].some(is);
  /** @param {any} value */
  const choose = (value) => () => ask({ title: `Show ${json(value, 40)} instead?`, button: `Set ${field} to ${json(value, 30)}`,
    text: [h("p", null, "In ", link(entry), `, ${field} becomes `, h("b", { class: "value" }, json(value, 300)), " in every region."), h("p", { class: "quiet" }, `It was ${json(entry.winner.value, 300)} when the regions met.`)],
    act: () => call("PATCH", `/state/${at(entry.aggregateType, entry.aggregateId)}`, { ops: [{ op: "set", path: entry.path, value }], eventType: "conflict.settled" }, key()) }).then((done) => { if (done) again(); });
  const settable = ["register", "mvregister"].includes(entry.type) && may("state:write");
  const side = (/** @type {any} */ one) => h("li", { class: is(one) ? "won" : "" },
    h("span", { class: "value" }, one.valueBytes ? `${bytes(one.valueBytes)}, too long to be kept here` : one.type ? `a ${one.type}` : json(one.value, 90)),
    h("span", { class: "quiet" }, named(one.region), one.timestamp && `, ${time(one.timestamp)}`),
    is(one) ? h("small", null, "shown") : settable && !since && !one.valueBytes && !one.type ? h("button", { onclick: choose(one.value) }, "Show this …") : h("small", null, one === entry.winner ? "won" : "lost"));
  return h("article", { class: "trouble", "data-key": `${entry.recordedBy} ${entry.number}` },
    h("h3", null, link(entry), ` · ${field}`, earlier > 0 && h("small", null, ` and ${count(earlier, "time")} before`)),
    h("ul", { class: "sides" }, side(entry.winner), entry.losers.map(side)),
    h("p", { class: "quiet" }, `Written ${entry.window.ms > 0 ? `${duration(entry.window.ms / 1000)} apart` : "in the same millisecond"}, neither knowing of the other; ${RULES[entry.rule] ?? entry.rule}. Met ${ago(entry.detectedAt)}.`,
      !is(entry.winner) && state && entry.type === "register" && !since && " The other one was written again since.",
      since && [" Written again since: now ", h("b", { class: "value" }, json(valueAt(state.state, entry.path), 60)), "."]),
    bothThen(entry));
}

/** Both wrote the same: nobody lost anything. @param {any} entry */
const harmless = (entry) => entry.losers.every((/** @type {any} */ one) => !one.type && json(one.value, 1e6) === json(entry.winner.value, 1e6) && !one.valueBytes);

/** The aggregates of the entries, as they are now. @param {any[]} entries @param {AbortSignal} signal @returns {Promise<Map<string, any>>} */
async function present(entries, signal) {
  const names = [...new Set(entries.map((one) => `${one.aggregateType}/${one.aggregateId}`))];
  const aggregates = names.map((name) => ({ type: name.split("/")[0], id: name.split("/")[1] }));
  const fields = [...new Set(entries.map((one) => one.path))].filter(Boolean);
  const part = fields.length > 0 && fields.length <= 100 && !fields.some((one) => one.includes(",")) ? `fields=${encodeURIComponent(fields.join(","))}` : `outline=${OUTLINE}`;
  const { items } = names.length > 0 ? await call("POST", `/state/read?${part}`, { aggregates }, { signal }) : { items: [] };
  return new Map(items.map((/** @type {any} */ state, /** @type {number} */ i) => [names[i], state ?? { state: {} }]));
}

/** @typedef {{actor: string, type: string}} Wanted */

/** @param {any} conflicts @param {Map<string, any>} states @param {Wanted} wanted @param {() => void} again @param {() => void} more */
function ledger(conflicts, states, wanted, again, more) {
  const real = conflicts.conflicts.filter((/** @type {any} */ entry) => !harmless(entry)), same = conflicts.conflicts.length - real.length;
  /** A field that is fought over is one card, the newest; its own page has the rest. @type {Map<string, any[]>} */
  const fields = new Map();
  for (const entry of real) {
    const name = `${entry.aggregateType}/${entry.aggregateId}${entry.path}`;
    fields.set(name, [...fields.get(name) ?? [], entry]);
  }
  /** @param {keyof Wanted} name */
  const typed = (name) => (/** @type {Event} */ event) => { wanted[name] = /** @type {HTMLInputElement} */ (event.target).value.trim(); if (name === "type") wanted.type = wanted.type.replace(/[^A-Za-z0-9_.:-]/g, ""); again(); };
  return h("section", { class: "troubles", "data-key": "ledger" },
    h("h2", null, "Written at the same time"),
    h("div", { class: "search" }, may("events:read") && h("label", null, "By whom", h("input", { type: "search", oninput: typed("actor"), autocomplete: "off" })),
      h("label", null, "On any", h("input", { type: "search", oninput: typed("type"), placeholder: "player", autocomplete: "off" }))),
    real.length === 0 ? h("p", { class: "quiet" }, wanted.actor || wanted.type ? "None of these." : "No two regions have written different values without knowing of each other.")
      : h("div", { class: "cards" }, [...fields.values()].map(([entry, ...earlier]) => conflict(entry, again, states.get(`${entry.aggregateType}/${entry.aggregateId}`), earlier.length))),
    same > 0 && h("p", { class: "quiet" }, `${count(same, "time")} both wrote the same, so nobody lost anything.`),
    conflicts.next && h("button", { onclick: more }, "Earlier ones"));
}

/** @param {string} title @param {Child} none @param {Child[]} items */
const section = (title, none, items) => items.length > 0
  ? h("section", { class: "troubles", "data-key": title }, h("h2", null, title), items)
  : h("p", { class: "none", "data-key": title }, h("span", { class: "state ok" }, none));

/** @param {HTMLElement} root @param {AbortSignal} signal */
export async function troubles(root, signal) {
  /** What a token may not see is left out. @param {boolean} allowed @param {string | (() => Promise<any>)} what */
  const maybe = (allowed, what) => (allowed ? (typeof what === "string" ? get(what, signal) : what()).catch((error) => { if (error instanceof Refused && error.status === 403) return null; throw error; }) : null);
  /** @type {Wanted} */
  const wanted = { actor: "", type: "" };
  const broken = violationsOf(signal);
  let limit = PAGE, asked = 0;
  async function look() {
    const mine = ++asked, query = new URLSearchParams({ limit: String(limit) });
    for (const [name, value] of Object.entries(wanted)) if (value) query.set(name, value);
    const [health, quarantine, forks, violations, conflicts] = await Promise.all([get("/health", signal), maybe(may("sync:read"), "/quarantine"),
      maybe(may("sync:read"), "/forks"), maybe(may("audit:read"), broken), maybe(may("state:read"), `/conflicts?${query}`)]);
    const states = conflicts ? await present(conflicts.conflicts.filter((/** @type {any} */ entry) => !harmless(entry)), signal) : new Map();
    if (signal.aborted || mine !== asked) return;
    const clock = health.checks.clock;
    show(root, h("header", { class: "top" }, h("h1", null, "Conflicts"), h("p", { class: "quiet" }, "and whatever else needs a person")),
      problems(health),
      h("div", { class: "all" },
        quarantine && section("Held back", "Nothing is held back", quarantine.items.filter((/** @type {any} */ item) => item.reason !== "fork").map((/** @type {any} */ item) => held(item, look))),
        forks && section("Two histories", "Each region has one history", forks.items.map((/** @type {any} */ fork) => forked(fork, look))),
        section("Clocks", "The clocks agree", clock.status === "ok" ? [] :
          [h("p", null, clock.status === "wrong" ? `This node's clock is ${duration(Math.abs(clock.aheadMs) / 1000)} ${clock.aheadMs < 0 ? "behind" : "ahead of"} the others: it takes no writes until the clock is set right.` : "A region writes with a clock that is ahead: see what is held back.")]),
        violations && section("Broken rules", "No rule is broken", violations.map((/** @type {any} */ one) => violation(one, look)))),
      conflicts && ledger(conflicts, states, wanted, look, () => { limit = Math.min(1000, limit + PAGE * 2); look(); }));
  }
  // What is held back changes no aggregate, and so is in no stream.
  await follow({ aggregates: () => (may("state:read") ? everything(signal) : []), calmMs: () => CALM_MS, idleMs: HELD_MS }, signal, look);
}
