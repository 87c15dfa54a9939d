// @ts-check
/** What fills the disk, by type and by table. */
import { h } from "./dom.js";
import { bytes, duration } from "./format.js";
import { table } from "./table.js";

const SHOWN = 6;

/** @param {number | null} value */
const size = (value) => h("td", { class: "figure" }, value === null ? "–" : `${value < 0 ? "−" : ""}${bytes(Math.abs(value))}`);

/** @param {string} name @param {number} stored @param {any} one */
const retained = (name, stored, one) => h("tr", null, h("td", null, h("bdi", null, name)), size(stored), size(one.estimatedBytesPerDay),
  h("td", { class: "figure" }, one.retentionSeconds === null ? "forever" : duration(one.retentionSeconds)), size(one.estimatedBytesAtRetention));

/** @param {any} report  the response of GET /analytics/storage */
export function storage(report) {
  const byType = ["Size", "Per day", "Retention", "At retention"], byTable = ["Size", "Per day"];
  return h("div", { class: "two wide-left" },
    h("section", { class: "panel" }, h("h2", null, "Storage by type ", h("small", null, "estimates")), table("Storage by type", ["History of", ...byType], [
      ...report.types.slice(0, SHOWN).map((/** @type {any} */ one) => retained(one.aggregateType ?? "Other types", one.estimatedBytes, one)),
      retained("Audit log", report.audit.bytes, report.audit)], byType)),
    h("section", { class: "panel" }, h("h2", null, "Storage by table ", h("small", null, "growth is an estimate")), table("Storage by table", ["Table or file", ...byTable],
      [...report.tables].sort((a, b) => b.bytes - a.bytes).slice(0, SHOWN + 1).map((one) =>
        h("tr", null, h("td", null, h("code", null, one.name)), size(one.bytes), size(one.estimatedBytesPerDay))), byTable)));
}
