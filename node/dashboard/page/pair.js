// @ts-check
/**
 * An aggregate as two regions had it. Each signed batch of a region names all that it had applied, so this node can
 * tell from its own log what another one showed whenever that wrote: also what it showed while it was cut off.
 */
import { h } from "./dom.js";
import { read } from "./outline.js";
import { regionNames } from "./regions.js";

/** @typedef {import("./aggregate.js").Look} Look */

/** An event counts from when its batch was sealed, which is a little after its own stamp. */
const SEALED_MS = [0, 20, 200, 2000, 20_000];
/** Later than anything: this browser's clock has no say. */
const LATEST = "2200-01-01T00:00:00Z";

/** @param {Look} look @param {string} path @param {string} region @param {AbortSignal} signal */
async function stateIn(look, path, region, signal) {
  const at = (/** @type {string | number} */ moment) => read(path, `&as=${encodeURIComponent(region)}&at=${moment}`, signal);
  const moment = look.moment;
  if (moment === null) return region === look.now.region ? look.now : at(LATEST);
  const own = look.events.find((event) => event.region === region && Date.parse(event.timestamp) <= moment);
  let state;
  for (const later of SEALED_MS) {
    state = await at(moment + later);
    if (!own || state.vectorClock?.[region] >= own.seq) break;
  }
  return state;
}

/** @param {Look} look @param {string} path @param {AbortSignal} signal */
export const readPair = (look, path, signal) => look.regions && Promise.all(look.regions.map(async (as) => ({ ...await stateIn(look, path, as, signal), as })));

/** @param {Look} look @param {(regions: string[] | null) => unknown} compare */
export function choosePair(look, compare) {
  const { regions } = look;
  const names = [...new Set([look.now.region, ...regionNames(), ...Object.keys(look.now.vectorClock ?? {}), ...regions ?? []])].filter(Boolean);
  return names.length > 1 && h("span", { class: "buttons", "data-key": "pair" },
    h("button", { "aria-pressed": String(regions !== null), onclick: () => compare(regions ? null : names.slice(0, 2)) }, "Compare regions"),
    regions?.map((region, side) => h("select", { "aria-label": side === 0 ? "First region" : "Second region",
      onchange: (/** @type {Event} */ event) => compare((look.regions ?? regions).with(side, /** @type {HTMLSelectElement} */ (event.target).value)) },
    names.map((name) => h("option", { value: name, selected: name === region, "data-key": name }, name)))));
}
