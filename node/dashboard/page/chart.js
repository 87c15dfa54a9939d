// @ts-check
/** Lines over time, with axes, units and the values under the pointer. */
import { h, morph, s } from "./dom.js";
import { duration, time } from "./format.js";

/**
 * @typedef {{name: string, hue: string, points: [number, number][], band?: [number, number, number][], dashed?: boolean, gapless?: boolean}} Series
 *   points: [milliseconds since 1970, value]; band: [milliseconds, low, high]
 * @typedef {{id: string, title: string, series: Series[], format: (value: number) => string, from: number, to: number,
 *            least?: number, note?: string, empty?: string}} Options
 *   `least`: the axis goes up to this at least; `empty`: what is displayed while there is no line to draw
 */

/** No line is drawn across a longer time in which nobody looked. */
const GAP_MS = 15_000;

/** Where the pointer is, 0 to 1, by chart. @type {Map<string, number>} */
const pointers = new Map();

/** The next of 1, 2, 5, 10, 20 … @param {number} value */
function ceiling(value) {
  const unit = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 5, 10].find((step) => step * unit >= value * 0.999) ?? 10) * unit;
}

/** @param {Series} series @param {number} at */
function valueAt(series, at) {
  let best = series.points[0];
  for (const point of series.points) {
    if (best === undefined || Math.abs(point[0] - at) < Math.abs(best[0] - at)) best = point;
  }
  return best;
}

/** @param {Options} options */
function topOf(options) {
  const values = options.series.flatMap((one) => [...one.points.map((p) => p[1]), ...(one.band ?? []).map((b) => b[2])]);
  return ceiling(Math.max(options.least ?? 0, ...values, 1e-6));
}

/** @param {number} at @param {number} from @param {number} to */
function moment(at, from, to) {
  const now = Date.now();
  if (Math.abs(at - now) < Math.max(250, (to - from) / 50)) return "now";
  return to - from > 36e5 ? time(at).replace(/:\d\d$/, "") : at < now ? `${duration((now - at) / 1000)} ago` : `in ${duration((at - now) / 1000)}`;
}

/** @param {Options} options @returns {HTMLElement} */
export function chart(options) {
  const { id, title, series, format, from, to } = options;
  const top = topOf(options);
  const x = (/** @type {number} */ at) => ((at - from) / (to - from)) * 1000;
  const y = (/** @type {number} */ value) => 100 - (value / top) * 100;
  const pointer = pointers.get(id);
  const looked = pointer === undefined ? null : from + pointer * (to - from);
  const line = (/** @type {[number, number][]} */ points, gap = Infinity) =>
    points.map(([at, value], i) => `${i === 0 || at - (points[i - 1]?.[0] ?? at) > gap ? "M" : "L"}${x(at).toFixed(1)} ${y(value).toFixed(2)}`).join("");
  /** @param {PointerEvent} event */
  const follow = (event) => {
    const figure = /** @type {HTMLElement} */ (event.currentTarget);
    const box = /** @type {Element} */ (figure.querySelector(".plot")).getBoundingClientRect();
    pointers.set(id, Math.min(1, Math.max(0, (event.clientX - box.left) / box.width)));
    morph(figure, chart(options));
  };
  /** @param {PointerEvent} event */
  const leave = (event) => {
    pointers.delete(id);
    morph(/** @type {HTMLElement} */ (event.currentTarget), chart(options));
  };
  return h("figure", { class: "chart", "data-key": id, onpointermove: follow, onpointerleave: leave },
    h("figcaption", null,
      h("span", { class: "chart-title" }, title, looked !== null && h("span", { class: "quiet" }, ` ${moment(looked, from, to)}`)),
      h("span", { class: "legend" }, series.map((one) => {
        const point = looked === null ? one.points[one.points.length - 1] : valueAt(one, looked);
        const range = one.band?.find(([at]) => at === point?.[0]);
        return h("span", { class: `hue-${one.hue}` }, h("i", { class: one.dashed && "dashed" }), one.name, " ", h("b", null, point ? format(point[1]) : "–"),
          range && ` (${format(range[1])} to ${format(range[2])})`);
      }))),
    h("div", { class: "plot" },
      [1, 0.5, 0].map((part) => h("span", { class: "tick", style: `bottom:${part * 100}%` }, h("span", null, format(top * part)))),
      series.every((one) => one.points.length < 2) && h("p", { class: "no-data", "data-key": "empty" }, options.empty ?? "Collecting data …"),
      s("svg", { viewBox: "0 0 1000 100", preserveAspectRatio: "none", "aria-hidden": "true" },
        series.map((one) => [
          one.band && s("path", { class: `band hue-${one.hue}`, d: `${line(one.band.map(([at, , high]) => [at, high]))}${
            line([...one.band].reverse().map(([at, low]) => [at, low])).replace("M", "L")}Z` }),
          one.points.length > 1 && s("path", { class: `line hue-${one.hue}${one.dashed ? " dashed" : ""}`, d: line(one.points, one.band || one.gapless ? Infinity : GAP_MS) }),
          !one.band && one.points.length > 0 && s("path", { class: `line end hue-${one.hue}`, d: `${line(one.points.slice(-1))}h0.01` }),
        ]),
        looked !== null && s("path", { class: "pointer", d: `M${x(looked)} 0V100` }))),
    h("div", { class: "span" }, h("span", null, moment(from, from, to)), options.note && h("span", null, options.note),
      h("span", null, moment(to, from, to))));
}
