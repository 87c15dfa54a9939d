// @ts-check
/** The regions where they are, or on a ring if they have not said that. */
import { h, s } from "./dom.js";
import { short } from "./format.js";
import { LAND, NORTH, STEP } from "./land.js";
import { hue, level } from "./regions.js";

/** @typedef {import("./regions.js").Cluster} Cluster @typedef {import("./regions.js").Peer} Peer */
/** @typedef {{region: string, x: number, y: number, peer: Peer | null, place: string | null}} Spot */

const WIDTH = 144, HEIGHT = 54;

/** One path for all: thousands of dots cost as much as one. */
const land = LAND.map((row, y) => [...row].map((c, x) => (c === "#" ? `M${x + 0.5} ${y + 0.5}h0` : "")).join("")).join("");

/** "53.3,-6.3 Dublin" @param {string | null} text */
function parse(text) {
  const found = /^\s*([-+.\d]+),\s*([-+.\d]+)\s*(.*)$/.exec(text ?? "");
  const latitude = Number(found?.[1]), longitude = Number(found?.[2]);
  return found && Math.abs(latitude) <= 90 && Math.abs(longitude) <= 180 ? { latitude, longitude, place: found[3] || null } : null;
}

/** @param {Cluster} cluster @returns {{spots: Spot[], mapped: boolean}} */
function place(cluster) {
  const all = [{ region: cluster.region, location: parse(cluster.location), peer: /** @type {Peer | null} */ (null) },
    ...cluster.peers.filter((peer) => !peer.retired).map((peer) => ({ region: peer.region, location: parse(peer.location), peer }))];
  const mapped = all.every((one) => one.location);
  const ring = [...all].sort((a, b) => (a.region < b.region ? -1 : 1));
  return { mapped, spots: all.map(({ region, location, peer }) => {
    if (mapped && location) {
      return { region, peer, place: location.place, x: (location.longitude + 180) / STEP, y: Math.min(HEIGHT - 1, Math.max(1, (NORTH - location.latitude) / STEP)) };
    }
    const angle = (ring.findIndex((one) => one.region === region) / all.length) * 2 * Math.PI - Math.PI / 2;
    return { region, peer, place: null, x: WIDTH / 2 + Math.cos(angle) * WIDTH * 0.3, y: HEIGHT / 2 + Math.sin(angle) * HEIGHT * 0.34 };
  }) };
}

/** An arc from one to the other that bends to the north. @param {Spot} a @param {Spot} b */
function arc(a, b) {
  const far = Math.hypot(a.x - b.x, a.y - b.y);
  return `M${a.x} ${a.y}Q${(a.x + b.x) / 2} ${Math.max(1, (a.y + b.y) / 2 - far * 0.22)} ${b.x} ${b.y}`;
}

/** Below its region, or above if another one is close there. @param {Spot} spot @param {Spot[]} spots */
function side(spot, spots) {
  const close = spots.some((other) => other !== spot && Math.abs(other.x - spot.x) < 22 && other.y > spot.y - 0.01 && other.y - spot.y < 12);
  return close || spot.y > HEIGHT - 12 ? "above" : "below";
}

/** What is shown: all of the world, or on a phone the part with the regions. @param {Spot[]} spots */
function frame(spots) {
  if (innerWidth > 800) return { x: 0, y: 0, width: WIDTH, height: HEIGHT };
  const xs = spots.map((spot) => spot.x), ys = spots.map((spot) => spot.y);
  const width = Math.min(WIDTH, Math.max(60, Math.max(...xs) - Math.min(...xs) + 26)), height = Math.min(HEIGHT, width * 0.6);
  const fit = (/** @type {number[]} */ all, /** @type {number} */ size, /** @type {number} */ most) =>
    Math.min(most - size, Math.max(0, (Math.min(...all) + Math.max(...all) - size) / 2));
  return { x: fit(xs, width, WIDTH), y: fit(ys.map((y) => y + 3), height, HEIGHT), width, height };
}

/** @param {Cluster} cluster @param {Record<string, number>} rates  events a second that each region writes @returns {HTMLElement} */
export function map(cluster, rates) {
  const { spots, mapped } = place(cluster);
  const home = /** @type {Spot} */ (spots[0]), seen = frame(spots);
  return h("div", { class: `map${mapped ? "" : " ring"}`, "data-key": "map" },
    s("svg", { viewBox: `${seen.x} ${seen.y} ${seen.width} ${seen.height}`, "aria-hidden": "true" },
      mapped && s("path", { class: "land", d: land }),
      spots.slice(1).map((spot) => {
        const state = spot.peer ? level(spot.peer) : "ok";
        return [s("path", { class: `link ${state}`, d: arc(home, spot) }),
          state === "ok" && [
            (rates[home.region] ?? 0) > 0 && s("path", { class: `flow hue-${hue(home.region)}`, d: arc(home, spot), pathLength: "100" }),
            (rates[spot.region] ?? 0) > 0 && s("path", { class: `flow back hue-${hue(spot.region)}`, d: arc(home, spot), pathLength: "100" })]];
      }),
      spots.map((spot) => s("g", { class: `spot hue-${hue(spot.region)} ${spot.peer ? level(spot.peer) : "ok"}` },
        s("circle", { class: "halo", cx: spot.x, cy: spot.y, r: 1.9 }), s("circle", { cx: spot.x, cy: spot.y, r: 0.9 })))),
    h("ul", { class: "labels" }, spots.map((spot) => {
      const state = spot.peer ? level(spot.peer) : "ok";
      return h("li", { class: `label ${side(spot, spots)} ${state}`, style: `left:${((spot.x - seen.x) / seen.width) * 100}%;top:${((spot.y - seen.y) / seen.height) * 100}%` },
        h("strong", null, spot.region), spot.place && h("span", { class: "place" }, spot.place),
        (rates[spot.region] ?? 0) > 0 && h("span", { class: "detail" }, `${short(rates[spot.region] ?? 0)} writes/s`));
    })),
    !mapped && h("p", { class: "hint" }, "To display a map, set the location of each node: ", h("code", null, "GS_LOCATION=\"53.3,-6.3 Dublin\"")));
}
