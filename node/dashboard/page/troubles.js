// @ts-check
/** What needs a person, or may: what happened in plain words, and the buttons that end it. */
import { Refused, at, call, get, may, mayAdminister, mayWrite } from "./api.js";
import { ask } from "./ask.js";
import { ban, mayBan } from "./bans.js";
import { h, show } from "./dom.js";
import { RULES, nameOf, timersOf, valueAt, words } from "./fields.js";
import { ago, bytes, count, duration, json, number, time, timed, violated } from "./format.js";
import { aggregateLink as link, eventLink } from "./links.js";
import { everything, follow } from "./live.js";
import { lostWritesOf } from "./lost.js";
import { OUTLINE } from "./outline.js";
import { problems } from "./problems.js";
import { hue, regionNames } from "./regions.js";
import { rollBack } from "./rollback.js";
import { some } from "./table.js";
import { violationsOf } from "./violations.js";

/** @typedef {import("./dom.js").Child} Child */

const PAGE = 60, CALM_MS = 2000, HELD_MS = 5000;

/** @param {string} region */
const named = (region) => h("span", { class: `region hue-${hue(region)}` }, region);

/** Why a batch is held, and what ends that by itself. @type {Record<string, string>} */
const HELD = {
  clock: "The timestamps are too far ahead of this region's clock. The events are applied when that time is reached, or when their region has corrected its clock and rewritten them.",
  claims: "The events refer to writes that their region had not received. They are not applied.",
  form: "The events are malformed. They are not applied.",
  rights: "The events spend more of a bounded counter than their region had rights for. If you release them, the counter may go below its minimum.",
  fork: "The events come from a region that has signed two different histories. Resolve the fork below.",
  closed: "The events are, or depend on, writes made after an incarnation was closed. They are not applied.",
  closing: "The events close an earlier incarnation of a region, and some of their dependencies have not arrived. The node retries automatically.",
};

/** The states of a fork after an operator has chosen a branch. @type {Record<string, string>} */
const FORKS = {
  following: "A branch was chosen, and this region is applying the decision.",
  decided: "The fork is resolved.",
  unfit: "This region's history diverges from the chosen branch at another point. Restart the region with an empty store.",
  forked_again: "The chosen branch has forked again. Revoke the key of the forked region.",
};

/** @param {any} item @param {() => void} again */
function held(item, again) {
  const events = item.lastSeq !== undefined ? count(item.lastSeq - item.firstSeq + 1, "event") : bytes(item.bytes);
  const release = () => ask({ title: `Release ${events} from ${item.region}?`, button: "Release", danger: true,
    text: [h("p", null, `Events ${number(item.firstSeq)} to ${number(item.lastSeq)} from ${item.region} will be applied in every region.`), h("p", { class: "quiet" }, item.detail)],
    act: ({ reason, options }) => call("POST", `/quarantine/${item.id}/release`, { reason }, options) }).then((done) => { if (done) again(); });
  return h("article", { class: "trouble", "data-key": item.id },
    h("h3", null, "Quarantined: ", events, " from ", named(item.region)),
    h("p", null, HELD[item.reason]),
    h("p", { class: "quiet" }, item.detail, item.heldAt && ` · quarantined ${ago(item.heldAt)}`, item.dueAt && ` · due ${time(item.dueAt)}`),
    item.releasable && mayAdminister() && h("footer", null, h("button", { onclick: release }, "Release …")));
}

/** @param {any} fork @param {() => void} again */
function forked(fork, again) {
  const decided = fork.state !== "undecided";
  /** Only a region that has applied a branch can write it again, and this node may know of none. @param {any} kept */
  const importer = (kept) => !fork.branches.some((/** @type {any} */ one) => one !== kept && (one.here || (kept.here && one.heldBy))) &&
    h("label", null, "Region that applied the other branch (see that region's Conflicts page)",
      h("select", { name: "importer", required: true }, ["", ...regionNames()].map((name) => h("option", { value: name }, name))));
  /** @param {any} branch @param {"import" | "drop"} others */
  const decide = (branch, others) => () => ask({
    title: `Keep this branch of the history of ${fork.region}?`, danger: others === "drop",
    button: others === "import" ? "Keep this branch" : "Discard the other branch",
    text: [h("p", null, `The branch that begins with event ${number(branch.firstSeq)} (${branch.hash.slice(0, 12)}) becomes the history of ${fork.region} in every region.`),
      h("p", null, others === "import" ? "The events of the other branch are imported as new events." : "The events of the other branch are permanently removed from the state."),
      others === "import" && importer(branch)],
    act: ({ reason, form, options }) => call("POST", `/forks/${fork.origin}/decide`, { keep: branch.hash, others, reason, importer: form.get("importer") ?? undefined }, options) }).then((done) => { if (done) again(); });
  return h("article", { class: "trouble", "data-key": fork.origin },
    h("h3", null, named(fork.region), " has signed two different histories"),
    h("p", null, decided ? FORKS[fork.state] ?? fork.state : "Two nodes ran on copies of the same disk, or an old disk was restored. The other regions accept no more events from that incarnation until an operator chooses a branch."),
    !fork.located && !decided && h("p", { class: "quiet" }, fork.branches.some((/** @type {any} */ one) => one.alone) ? "No region has the other branch. It exists only on the machine that wrote it." :
      "The point of divergence is not known yet. It is found when two regions with different branches connect."),
    h("ul", { class: "branches" }, fork.branches.map((/** @type {any} */ branch) => h("li", { "data-key": branch.hash },
      h("p", null, h("code", null, branch.hash.slice(0, 12)), ` from event ${number(branch.firstSeq)}`, branch.here ? `, applied here: ${count(branch.eventsHere, "event")}` : branch.heldBy ? `, applied in ${branch.heldBy}` : ""),
      !decided && (fork.located || branch.alone) && mayAdminister() && h("footer", null, fork.located && h("button", { onclick: decide(branch, "import") }, "Keep this branch, import the other …"), h("button", { onclick: decide(branch, "drop") }, "Keep this branch, discard the other …"))))));
}

/** @param {any} one @param {() => void} again */
function violation(one, again) {
  const path = `/state/${at(one.aggregateType, one.aggregateId)}/rollback`;
  const undo = async () => {
    const done = await rollBack({ title: `Roll back the event ${one.eventType} by ${one.actor}?`, button: "Roll back", path, goal: { events: [one.eventId] },
      describe: (plan) => [h("p", null, "A new event reverts this change to ", link(one), ". Later events are not affected."),
        some([...plan.ops.map((/** @type {any} */ op) => `${(op.path ?? "").slice(1)} ${words(op, timed)}`), ...timersOf(plan)], (line) => h("span", { class: "value" }, line))] });
    if (done) again();
  };
  return h("article", { class: "trouble", "data-key": `${one.eventId} ${one.aggregateId}` },
    h("h3", null, link(one), ": ", violated(one.violations)),
    h("p", null, eventLink(one.eventId, one.eventType), ` by ${one.actor} in `, named(one.region), ` at ${time(one.timestamp)} was valid in that region, but violates the rule in combination with concurrent writes from other regions. `,
      one.done === "compensated" ? h("span", { class: "state ok nowrap" }, "The event was rolled back.") : one.reason ?? "The event is still in effect."),
    one.done !== "compensated" && h("footer", null, mayWrite(one.aggregateType, one.aggregateId) && h("button", { onclick: undo }, "Roll back …"),
      mayBan(one.actor) && h("button", { onclick: () => ban([one.actor]).then((done) => { if (done) again(); }) }, `Ban ${one.actor} …`)));
}

/** @param {any} entry @param {any} value  the chosen one @param {any} current  undefined if the field is absent */
function settle(entry, value, current) {
  const { path } = entry, field = nameOf(path) || "the whole aggregate", target = `/state/${at(entry.aggregateType, entry.aggregateId)}`, replaced = h("p");
  const draw = () => show(replaced, current === undefined ? "The field no longer exists." : ["This replaces the current value ", h("b", { class: "value" }, json(current, 300)), "."]);
  draw();
  return ask({ title: `Use ${json(value, 40)} instead?`, button: `Set ${field} to ${json(value, 30)}`,
    text: [h("p", null, "In ", link(entry), `, ${field} becomes `, h("b", { class: "value" }, json(value, 300)), " in every region."), replaced],
    act: ({ options }) => call("PATCH", target, { ops: [{ op: "require", path: "", exists: true },
      { op: "require", path, ...current === undefined ? { exists: false } : { equals: current } }, { op: "set", path, value }], eventType: "conflict.settled" }, options),
    refresh: async () => { current = valueAt((await get(target)).state, path); draw(); } });
}

/** To the aggregate as each of the two had it. @param {any} entry */
function bothThen({ aggregateType, aggregateId, winner, losers: [loser] }) {
  const later = winner.timestamp && loser?.timestamp && [winner.timestamp, loser.timestamp].sort()[1];
  return later && may("events:read") && h("p", null, h("a", { href: `#/state/${[aggregateType, aggregateId, winner.region, loser.region, later].map(encodeURIComponent).join("/")}` }, "Compare the regions at that time"));
}

/** @param {any} entry @param {() => void} again @param {any} state  the aggregate as it is now; undefined: not known
 * @param {number} earlier  conflicts in the same field */
function conflict(entry, again, state, earlier) {
  const field = nameOf(entry.path) || "the whole aggregate";
  const now = json(valueAt(state?.state, entry.path), 1e6);
  const is = (/** @type {any} */ one) => (state ? json(one.value, 1e6) === now : one === entry.winner);
  const since = state && ["register", "mvregister"].includes(entry.type) && ![entry.winner, ...entry.losers].some(is);
  const choose = (/** @type {any} */ value) => () => settle(entry, value, state ? valueAt(state.state, entry.path) : entry.winner.value).then((done) => { if (done) again(); });
  const settable = ["register", "mvregister"].includes(entry.type) && mayWrite(entry.aggregateType, entry.aggregateId);
  const side = (/** @type {any} */ one) => h("li", { class: is(one) ? "won" : "" },
    h("span", { class: "value" }, one.valueBytes ? `${bytes(one.valueBytes)}, too large for the conflict ledger` : one.type ? `a ${one.type}` : json(one.value, 90)),
    h("span", { class: "quiet" }, named(one.region), one.timestamp && `, ${time(one.timestamp)}`),
    is(one) ? h("small", null, "current") : settable && !since && !one.valueBytes && !one.type ? h("button", { onclick: choose(one.value) }, "Use this value …") : h("small", null, one === entry.winner ? "won" : "lost"));
  return h("article", { class: "trouble", "data-key": `${entry.recordedBy} ${entry.number}` },
    h("h3", null, link(entry), ` · ${field}`, earlier > 0 && h("small", null, ` and ${count(earlier, "earlier conflict")}`)),
    h("ul", { class: "sides" }, side(entry.winner), entry.losers.map(side)),
    h("p", { class: "quiet" }, `The writes were concurrent, ${entry.window.ms > 0 ? `${duration(entry.window.ms / 1000)} apart` : "in the same millisecond"}. ${RULES[entry.rule] ?? entry.rule} Detected ${ago(entry.detectedAt)}.`,
      !is(entry.winner) && state && entry.type === "register" && !since && " The losing value was written again later.",
      since && [" The field was overwritten later and is now ", h("b", { class: "value" }, json(valueAt(state.state, entry.path), 60)), "."]),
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
    h("h2", null, "Concurrent writes"),
    h("div", { class: "search" }, may("events:read") && h("label", null, "Actor", h("input", { type: "search", oninput: typed("actor"), autocomplete: "off" })),
      h("label", null, "Aggregate type", h("input", { type: "search", oninput: typed("type"), placeholder: "player", autocomplete: "off" }))),
    real.length === 0 ? h("p", { class: "quiet" }, wanted.actor || wanted.type ? "No conflicts match." : "No conflicts were detected.")
      : h("div", { class: "cards" }, [...fields.values()].map(([entry, ...earlier]) => conflict(entry, again, states.get(`${entry.aggregateType}/${entry.aggregateId}`), earlier.length))),
    same > 0 && h("p", { class: "quiet" }, `Not listed: ${count(same, "conflict")} in which the regions wrote the same value.`),
    conflicts.next && h("button", { onclick: more }, "Load earlier conflicts"));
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
  const broken = violationsOf(signal), lost = lostWritesOf(signal, look);
  let limit = PAGE, asked = 0;
  async function look() {
    const mine = ++asked, query = new URLSearchParams({ limit: String(limit) });
    for (const [name, value] of Object.entries(wanted)) if (value) query.set(name, value);
    const [health, quarantine, forks, violations, conflicts] = await Promise.all([get("/health", signal), maybe(may("sync:read"), "/quarantine"),
      maybe(may("sync:read"), lost.path()), maybe(may("audit:read"), broken), maybe(may("state:read"), `/conflicts?${query}`)]);
    const states = conflicts ? await present(conflicts.conflicts.filter((/** @type {any} */ entry) => !harmless(entry)), signal) : new Map();
    if (signal.aborted || mine !== asked) return;
    const clock = health.checks.clock;
    show(root, h("header", { class: "top" }, h("h1", null, "Conflicts"), h("p", { class: "quiet" }, "Concurrent writes, rule violations, quarantined events and forks")),
      problems(health),
      h("div", { class: "all" },
        quarantine && section("Quarantine", "No quarantined events", quarantine.items.filter((/** @type {any} */ item) => item.reason !== "fork").map((/** @type {any} */ item) => held(item, look))),
        forks && section("Forks", "No forks", forks.items.map((/** @type {any} */ fork) => forked(fork, look))),
        forks && lost.section(forks.imports),
        section("Clocks", "Clocks are synchronized", clock.status === "ok" ? [] :
          [h("p", null, clock.status === "wrong" ? `This node's clock is ${duration(Math.abs(clock.aheadMs) / 1000)} ${clock.aheadMs < 0 ? "behind" : "ahead of"} its peers. The node rejects writes until the clock is corrected.` : "The clock of another region is ahead. See the quarantined events.")]),
        violations && section("Rule violations", "No rule violations", violations.map((/** @type {any} */ one) => violation(one, look)))),
      conflicts && ledger(conflicts, states, wanted, look, () => { limit = Math.min(1000, limit + PAGE * 2); look(); }));
  }
  // What is held back changes no aggregate, and so is in no stream.
  await follow({ aggregates: () => (may("state:read") ? everything(signal) : []), calmMs: () => CALM_MS, idleMs: HELD_MS }, signal, look);
}
