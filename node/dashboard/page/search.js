// @ts-check
/** Finds a player by subject, player ID or indexed name. */
import { h, show } from "./dom.js";
import { aggregatesOf, findByName } from "./holdings.js";
import { aggregateLink, playerLink } from "./links.js";
import { player } from "./player.js";
import { PREFIX, idOf, isPlayerId, nameIn } from "./players.js";
import { getAll } from "./shard.js";
import { table } from "./table.js";

/** Whether a player with this `sub` has an event or an aggregate. @param {string} sub @param {AbortSignal} signal */
async function exists(sub, signal) {
  const pages = await getAll(`/history?limit=1&subject=${PREFIX}${idOf(sub)}`, signal).catch(() => null);
  return !pages || pages.some((page) => page.events.length > 0) || (await aggregatesOf({ id: idOf(sub), sub }, [], signal)).items.length > 0;
}

/** @param {HTMLElement} root @param {AbortSignal} signal @param {string[]} parts  a player, or else a text to search for */
export async function players(root, signal, [name = "", text = ""]) {
  /** @param {SubmitEvent} event */
  const submit = (event) => {
    event.preventDefault();
    location.hash = `#/players//${encodeURIComponent(String(new FormData(/** @type {HTMLFormElement} */ (event.target)).get("player")).trim())}`;
  };
  /** @param {...import("./dom.js").Child} results */
  const draw = (...results) => show(root, h("header", { class: "top" }, h("h1", null, "Players"), h("p", { class: "quiet" }, "A player's aggregates, events, timers and rejected calls")),
    h("form", { class: "search", role: "search", onsubmit: submit },
      h("label", null, "Subject, player ID or indexed name", h("input", { type: "search", name: "player", value: name || text, required: true, autocomplete: "off", spellcheck: "false" })),
      h("button", { class: "main" }, "Find")), results);
  /** @param {import("./dom.js").Child} problems */
  const showMissing = (problems) => draw(h("div", { role: "status" }, h("h2", { class: "missing" }, "No player was found for “", h("bdi", null, name || text), "”."),
    h("p", { class: "quiet" }, "A name must match exactly, including upper and lower case."), problems));
  if (name) return player(root, signal, name, showMissing);
  draw();
  if (!text) return undefined;
  const sub = nameIn(text) ?? text, { items, error } = isPlayerId(sub) ? { items: [], error: "" } : await findByName(text, signal);
  // Anybody can choose a name that is another player's subject, so the search never picks one of two players.
  const isSubject = (items.length === 0 && !error) || await exists(sub, signal);
  const found = [...isSubject ? [sub] : [], ...items.map((one) => one.player)], [first] = found;
  if (signal.aborted) return undefined;
  if (first && !error && found.every((one) => one && idOf(one) === idOf(first))) return location.replace(`#/players/${encodeURIComponent(first)}`);
  const problem = error && h("p", { class: "warn" }, `The search by name is incomplete. ${error}`);
  return found.length === 0 ? showMissing(problem) : draw(problem, table("Matches", ["Player", "Match"], [
    isSubject && h("tr", null, h("th", { scope: "row" }, playerLink(sub)), h("td", null, "the subject")),
    items.map((one) => h("tr", null, h("th", { scope: "row" }, one.player ? playerLink(one.player) : "–"), h("td", { class: "wrap" }, `${one.path.slice(1)} of `, aggregateLink(one.item))))]));
}
