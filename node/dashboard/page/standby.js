// @ts-check
/** Regions with GS_STANDBY: which process is active, and whether a standby could replace it. */
import { get, pause } from "./api.js";
import { h, show } from "./dom.js";

/** @typedef {{role?: string, region: string, checks: {lease?: {status: string, holder: string | null, standbys: number}}}} Health */

const POLL_MS = 1000;

/** Names the active process, and warns if there is no standby. @param {Health} health */
export function processes(health) {
  const lease = health.checks.lease;
  if (!lease) return null;
  const active = lease.holder ? `The active process of ${health.region} is ${lease.holder}.` : `${health.region} has no active process.`;
  if (lease.standbys > 0) return h("p", { class: "quiet" }, `${active} Standbys: ${lease.standbys}.`);
  return h("section", { class: "problems", "aria-label": "Standbys" }, h("article", null,
    h("h2", null, `${health.region} has no standby`),
    h("p", null, `${active} If it fails, the region is unavailable. Start another process with GS_STANDBY=on.`)));
}

/** @param {Health} health */
function describe(health) {
  if (health.checks.lease?.status === "ok") return processes(health);
  return h("p", { class: "error", role: "alert" }, "This standby cannot take over. It cannot reach the database, or its version is too old for the schema.");
}

/**
 * The only page of a standby, which has no state to display. Resolves when the process is active or the page is left.
 * @param {HTMLElement} root @param {Health} health @param {AbortSignal} signal
 */
export async function standBy(root, health, signal) {
  while (health.role === "standby" && !signal.aborted) {
    show(root, h("header", { class: "hero" }, h("div", null, h("h1", null, "This process is a standby"),
      h("p", null, "Open the dashboard through the region's proxy, or at the active process. This page continues if the standby takes over."))),
    describe(health));
    await pause(POLL_MS, signal);
    health = await get("/health", signal);
  }
}
