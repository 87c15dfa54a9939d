// @ts-check
/** All versions of an aggregate in a row, each in the colour of the region that wrote it. */
import { mayWrite } from "./api.js";
import { h, s } from "./dom.js";
import { actorOf, movesRights, timersOf, titleOf } from "./fields.js";
import { count, time } from "./format.js";
import { eventLink } from "./links.js";
import { choosePair } from "./pair.js";
import { hue } from "./regions.js";

/** @typedef {import("./aggregate.js").Look} Look */
/** @typedef {{travel: (version: number | null) => Promise<void>, travelTo: (moment: string) => Promise<void>, pin: () => void, compare: (regions: string[] | null) => unknown, rollBack: () => unknown, more: () => unknown, choose: (path: string) => unknown}} Actions */

/** @param {Look} look @param {number} version */
function describe(look, version) {
  const event = look.events.find((one) => one.version === version);
  if (event?.ops.length && event.ops.every(movesRights)) return [`Version ${version} · rights transfer in ${event.region} · ${time(event.timestamp)}`];
  const timers = event ? timersOf(event) : [], changed = timers.length > 1 ? ` · ${count(timers.length, "timer change")}` : timers.map((one) => ` · ${one}`).join("");
  return event ? [`Version ${version} · ${titleOf(event)} by ${actorOf(event)} in ${event.region} · ${time(event.timestamp)}${changed}`] : [`Version ${version}`];
}

/** "version 7", or the time that a state was asked for by. @param {any} state */
export const momentOf = (state) => (state.at ? time(state.at) : `version ${state.version}`);

/** @param {Look} look @param {Actions} actions */
export function timeline(look, actions) {
  const last = look.now.version, first = Math.max(1, look.gone, Math.min(look.version ?? last, (look.events[look.events.length - 1]?.version ?? 1) - 1));
  const at = look.version ?? last, span = Math.max(1, last - first), current = look.shown.at ? undefined : look.events.find((one) => one.version === at);
  // A lane a region: of thousands of events none hides another one's colour.
  const lanes = [...new Set(look.events.map((event) => hue(event.region)))].sort(), lane = 10 / lanes.length;
  const marks = lanes.map((color, i) => look.events.filter((event) => hue(event.region) === color && event.version <= last)
    .map((event) => `M${(((event.version - first) / span) * 1000).toFixed(1)} ${(i * lane).toFixed(2)}v${(lane * 0.86).toFixed(2)}`).join(""));
  /** @param {Event} event */
  const slide = (event) => actions.travel(Number(/** @type {HTMLInputElement} */ (event.target).value));
  /** @param {Event} event */
  const moment = (event) => {
    const input = /** @type {HTMLInputElement} */ (event.target);
    if (input.value) actions.travelTo(input.value).catch((error) => { input.setCustomValidity(error.message); input.reportValidity(); input.setCustomValidity(""); });
  };
  return h("section", { class: "timeline", "aria-label": "Time" },
    h("div", { class: "track" },
      s("svg", { viewBox: "0 0 1000 10", preserveAspectRatio: "none", "aria-hidden": "true" }, marks.map((d, i) => s("path", { class: `mark hue-${lanes[i]}`, d }))),
      h("input", { type: "range", min: first, max: last, value: at, oninput: slide, "aria-label": "Version", "aria-valuetext": describe(look, at)[0] })),
    h("div", { class: "row" },
      h("p", null, look.moment === null ? h("strong", null, "Now") : h("strong", { class: "past" }, "Past"), ` · ${look.shown.at ? `includes the writes of all regions up to ${time(look.shown.at)}` : describe(look, at)[0]}`,
        current && [" · ", eventLink(current.eventId, "Open the event")]),
      h("span", { class: "buttons" },
        h("button", { onclick: () => actions.travel(Math.max(first, at - 1)), disabled: at <= first, "aria-label": "Previous version" }, "◀"),
        h("button", { onclick: () => actions.travel(at + 1), disabled: look.version === null, "aria-label": "Next version" }, "▶"),
        h("button", { onclick: () => actions.travel(null), disabled: look.moment === null }, "Now"),
        h("button", { onclick: actions.pin, "aria-pressed": String(look.pinned !== null) }, look.pinned ? `Unpin ${momentOf(look.pinned)}` : "Pin"),
        h("button", { onclick: () => actions.choose(""), "aria-pressed": String(look.path === "") }, "All events"),
        choosePair(look, actions.compare),
        h("label", { class: "inline", "data-key": "at" }, "As of ", h("input", { type: "datetime-local", step: 1, onchange: moment })),
        look.shown !== look.now && look.version !== null && mayWrite(look.type, look.id) && h("button", { class: "danger", onclick: actions.rollBack }, `Roll back to ${momentOf(look.shown)} …`))),
    look.next && h("p", { class: "quiet" }, `${count((look.events[look.events.length - 1]?.version ?? 1) - 1 - look.gone, "earlier event")} not loaded. `, h("button", { class: "plain text", onclick: actions.more }, "Load more")),
    look.gone > 0 && h("p", { class: "quiet" }, `Retention has removed the oldest ${count(look.gone, "event")}.`));
}
