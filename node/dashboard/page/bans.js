// @ts-check
/** Bans and unbans token subjects, and displays the bans that concern an aggregate. */
import { Refused, get, mayAdminister, mayOnAll, me, open, preview } from "./api.js";
import { ask } from "./ask.js";
import { h, show } from "./dom.js";
import { moment, time } from "./format.js";
import { callAll, reachOf } from "./shard.js";

const SUBJECTS = 6, REFRESH_MS = 30_000;

/** @param {string} subject */
const pathOf = (subject) => `/subjects/${encodeURIComponent(subject)}/ban`;

/** A node without authentication enforces no bans, and a token cannot ban its own subject. @param {string} subject */
export const mayBan = (subject) => mayAdminister() && !open.value && subject !== me.subject;

/** @typedef {{subject: string, reason: string, until: string | null, bannedBy: string, bannedAt: string}} Ban */

/** @param {Ban} one */
const describe = (one) => h("p", null, h("strong", null, `${one.subject} is banned${one.until ? ` until ${time(one.until)}` : ""}.`),
  ` Banned by ${one.bannedBy} at ${time(one.bannedAt)}.`, one.reason && [" Reason: ", h("bdi", null, one.reason)]);

/** Displays the subject's ban in `place`, and resolves to the precondition that it still holds. @param {string} subject @param {HTMLElement} place */
async function display(subject, place) {
  const { facts, condition } = await preview("GET", pathOf(subject));
  show(place, describe(facts));
  return condition;
}

/** @param {string[]} subjects  to suggest @param {string} [proposed]  the initial value, which staff can edit */
export function ban(subjects, proposed = subjects[0]) {
  const replaced = h("div", { class: "warn" }), conditions = new Map();
  let subject = "";
  return ask({
    title: "Ban a subject?", button: "Ban", danger: true,
    text: [replaced, h("p", null, "Every region rejects all requests whose token has this subject. Existing data is not changed. The reason is also stored with the ban, where tokens with the scope audit:read can read it."),
      reachOf("bans"),
      h("label", null, "Token subject", h("input", { name: "subject", value: proposed, list: "subjects", required: true, autocomplete: "off", spellcheck: "false" })),
      h("datalist", { id: "subjects" }, subjects.map((subject) => h("option", { value: subject }))),
      h("p", { class: "quiet" }, "Name a player as player:PLAYER_ID or player:SUB. A subject without that prefix blocks a server too. Clear the field to see all suggestions."),
      h("p", { class: "warn" }, "A ban of a player does not stop a game server from writing for that player. A ban of a game server blocks all of that server's requests."),
      h("label", null, "Until (leave empty for a permanent ban)", h("input", { type: "datetime-local", name: "until" }))],
    act: ({ reason, form, options }) => {
      subject = String(form.get("subject"));
      return callAll("POST", pathOf(subject), { reason, until: moment(String(form.get("until"))) || null },
        { headers: { ...options.headers, ...conditions.get(subject) ?? { "If-None-Match": "*" } } });
    },
    refresh: async () => {
      conditions.set(subject, await display(subject, replaced));
      replaced.append(h("p", null, "Your ban replaces that one."));
    },
  });
}

/** @param {string} subject */
async function unban(subject) {
  const lifted = h("div"), page = location.hash;
  let condition = await display(subject, lifted);
  return location.hash === page && ask({
    title: `Unban ${subject}?`, button: "Unban", text: [lifted, h("p", null, "Every region lifts this ban."), reachOf("bans")],
    act: ({ reason, options }) => callAll("DELETE", pathOf(subject), { reason }, { headers: { ...options.headers, ...condition } }),
    refresh: async () => { condition = await display(subject, lifted); },
  });
}

/**
 * The subjects that concern an aggregate are its players, or else its ID, and the subjects that wrote to it most recently.
 * @param {string} id @param {AbortSignal} signal @param {() => void} draw
 */
export function bansOf(id, signal, draw) {
  /** @type {string[]} */
  let subjects = [];
  /** @type {string[]} */
  let suggested = [];
  /** @type {Ban[]} */
  let bans = [];
  let readAt = 0, asked = 0, proposed = "";

  async function read() {
    const mine = ++asked;
    readAt = Date.now();
    const found = await Promise.all(subjects.map((subject) => get(pathOf(subject), signal).catch((error) => {
      if (!(error instanceof Refused)) throw error;
      return error.status === 404 ? null : bans.find((one) => one.subject === subject);
    })));
    // Both subjects of one player can return the same ban.
    if (mine === asked) bans = [...new Map(found.filter(Boolean).map((one) => [one.subject, one])).values()];
  }
  /** @param {boolean} done */
  const changed = async (done) => {
    if (done) await read();
    draw();
  };
  return {
    /** @param {import("./fields.js").Event[]} events  newest first @param {import("./players.js").Players} players @param {boolean} [atOnce] */
    async refresh(events, players, atOnce) {
      const writers = events.filter((event) => !event.eventType.startsWith("gs.")).map((event) => event.actor);
      // A writer may be a game server, and a group has many players, so the dialog proposes neither.
      proposed = players.only ?? (players.all.length > 0 ? "" : `player:${id}`);
      const named = players.all.length > 0 ? players.all : [`player:${id}`];
      const all = [...new Set([proposed, ...named, ...writers])].filter((subject) => subject && !["(erased)", "gs.timer"].includes(subject));
      const next = mayOnAll("events:read") ? all.slice(0, SUBJECTS) : [];
      suggested = all.filter(mayBan);
      const stale = atOnce || next.some((subject) => !subjects.includes(subject)) || Date.now() - readAt > REFRESH_MS;
      subjects = next;
      if (stale) await read();
    },
    button() {
      const others = suggested.filter((subject) => !bans.some((one) => one.subject === subject));
      return others.length > 0 && h("button", { "data-key": "ban", onclick: () => ban(others, others.includes(proposed) ? proposed : "").then(changed) }, "Ban …");
    },
    show: () => bans.map((one) => h("section", { class: "banned row", "aria-label": `Ban of ${one.subject}`, "data-key": `ban ${one.subject}` },
      describe(one),
      mayAdminister() && h("button", { onclick: () => unban(one.subject).then(changed) }, "Unban …"))),
  };
}
