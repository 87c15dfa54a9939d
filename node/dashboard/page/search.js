// @ts-check
/** Finds a player by subject, player ID or indexed name. */
import { may } from "./api.js";
import { h, show } from "./dom.js";
import { list } from "./format.js";
import { LIMIT, aggregatesOf, findByName, isName, readSchemas } from "./holdings.js";
import { aggregateLink, playerLink, shortId } from "./links.js";
import { player } from "./player.js";
import { PREFIX, idOf, isPlayerId, nameIn } from "./players.js";
import { getAll } from "./shard.js";
import { table } from "./table.js";

/** Whether a player with this `sub` has an event or an aggregate. @param {string} sub @param {boolean} isTyped  the result if the history cannot be read @param {AbortSignal} signal */
async function exists(sub, isTyped, signal) {
  const pages = await getAll(`/history?limit=1&subject=${PREFIX}${idOf(sub)}`, signal).catch(() => null);
  return (!pages && isTyped) || pages?.some((page) => page.events.length > 0) || (await aggregatesOf({ id: idOf(sub), sub }, [], signal)).items.length > 0;
}

/** Says which names a search covers, and which index it lacks. @param {import("./holdings.js").Schemas} schemas */
function coverage(schemas) {
  const fields = (/** @type {boolean} */ isIndexed) => [...schemas].flatMap(([type, schema]) => Object.keys(schema.fields ?? {})
    .filter((path) => isName(path) && Boolean(schema.fields[path].index) === isIndexed).map((path) => `${path} of ${type}`));
  const [indexed, others] = [fields(true), fields(false)];
  return !may("state:read") ? h("p", { class: "quiet" }, "A search by name requires a token with the scope state:read.") : [
    indexed.length > 0 && h("p", { class: "quiet" }, `The search covers ${list(indexed)}. It tries the whole name as typed, in lower case, in upper case and capitalized.`),
    (others.length > 0 || indexed.length === 0) && h("p", { class: indexed.length > 0 ? "quiet" : "warn" }, others.length > 0
      ? `The search does not cover ${list(others)}, because the index is missing. Add "index": true to the field in its schema.`
      : `No schema has an index of names. To search by name, declare a field such as /name with "index": true.`)];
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
  if (!name) draw();
  const schemas = await readSchemas(signal);
  /** @param {import("./dom.js").Child} problems */
  const showMissing = (problems) => draw(h("div", { role: "status" }, h("h2", { class: "missing" }, "No player was found for “", h("bdi", null, name || text), "”."),
    coverage(schemas), problems));
  if (name) return player(root, signal, name, showMissing);
  if (!text) return undefined;
  const sub = nameIn(text) ?? text, { items, error } = isPlayerId(sub) ? { items: [], error: "" } : await findByName(text, schemas, signal);
  // Anybody can choose a name that is another player's subject, so the search never picks one of two players.
  const tried = [...new Set([sub, sub.toLowerCase()])], exist = await Promise.all(tried.map((one) => exists(one, one === sub, signal)));
  const subs = exist.includes(true) || items.length > 0 || error ? tried.filter((_, at) => exist[at]) : [sub];
  const found = [...subs, ...items.map((one) => one.player)], [first] = found;
  if (signal.aborted) return undefined;
  if (first && !error && found.every((one) => one && idOf(one) === idOf(first))) return location.replace(`#/players/${encodeURIComponent(first)}`);
  const problem = error && h("p", { class: "warn" }, `The search by name is incomplete. ${error}`);
  return found.length === 0 ? showMissing(problem) : draw(problem, table("Matches", ["Player", "Match"], [
    subs.map((one) => h("tr", null, h("th", { scope: "row" }, playerLink(one)), h("td", null, "the subject"))),
    items.map((one) => h("tr", null, h("th", { scope: "row" }, one.player ? playerLink(one.player, shortId(one.player)) : "–"),
      h("td", { class: "wrap" }, h("bdi", null, one.spelling), `, the ${one.path.slice(1)} of `, aggregateLink(one.item, shortId(`${one.item.aggregateType} ${one.item.aggregateId}`)))))]),
  items.length >= LIMIT && h("p", { class: "quiet" }, `Only the first ${LIMIT} matches of each spelling are listed. The Aggregates page can filter for all.`));
}
