// @ts-check
/** The revision of the game's backend that is in force in this region. */
import { get, mayAdminister } from "./api.js";
import { h } from "./dom.js";
import { time } from "./format.js";

/** @typedef {{revision: string, time: string, author: string, kind: string}} Deployment */

/** Null if none was deployed, or if the token may not list them. @param {AbortSignal} signal @returns {Promise<Deployment | null>} */
export const readRevision = async (signal) => (mayAdminister() && (await get("/revisions", signal)).items.findLast((/** @type {any} */ one) => one.current && one.revision)) || null;

/** @param {Deployment | null} current */
export const inForce = (current) => current && h("p", { "data-key": "revision" }, "Revision ", h("code", null, current.revision), " is in force. ",
  h("span", { class: "quiet" }, `${current.kind === "rollback" ? "Restored" : "Deployed"} by ${current.author} at ${time(current.time)}.`));
