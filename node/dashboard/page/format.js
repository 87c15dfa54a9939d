// @ts-check
/** Numbers, times and sizes as people write them. */

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const clock = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit" });
const day = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });
const dayOfYear = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short", year: "numeric" });

/** 1234567 → "1,234,567"; a fraction keeps three figures. @param {number | bigint} value */
export function number(value) {
  if (typeof value === "bigint") return whole.format(value).replace("-", "−");
  if (!Number.isFinite(value)) return "–";
  const size = Math.abs(value);
  if (Number.isInteger(value) || size >= 100) return whole.format(value).replace("-", "−");
  return String(Number(value.toPrecision(size < 1 ? 2 : 3))).replace("-", "−");
}

/** 1234567 → "1.23 M". @param {number | bigint} exact */
export function short(exact) {
  const value = Number(exact), size = Math.abs(value);
  for (const [least, unit] of /** @type {[number, string][]} */ ([[1e9, " G"], [1e6, " M"], [1e4, " k"]])) {
    if (size >= least) return number(Number((value / (unit === " k" ? 1e3 : least)).toPrecision(3))) + unit;
  }
  return number(value);
}

/** @param {number} value */
export function bytes(value) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${number(unit === 0 ? value : Number(value.toPrecision(3)))} ${units[unit]}`;
}

/** @param {number} seconds */
export function duration(seconds) {
  if (seconds === 0) return "0";
  if (seconds < 0.001) return `${number(Math.round(seconds * 1e6))} µs`;
  if (seconds < 1) return `${number(Number((seconds * 1000).toPrecision(2)))} ms`;
  if (seconds < 10) return `${number(Number(seconds.toPrecision(2)))} s`;
  if (seconds < 120) return `${Math.round(seconds)} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.round(seconds / 3600)} h` : `${whole.format(Math.round(seconds / 86400))} days`;
}

/** "14:02:11", with the day if it is another. @param {string | number} at */
export function time(at) {
  const date = new Date(at), now = new Date();
  if (date.toDateString() === now.toDateString()) return clock.format(date);
  return `${(date.getFullYear() === now.getFullYear() ? day : dayOfYear).format(date)}, ${clock.format(date)}`;
}

/** The value of a datetime-local input as RFC 3339, or "" if it is empty. @param {string} local */
export const moment = (local) => (local ? new Date(local).toISOString() : "");

/** "3 min ago". @param {string | number} at */
export function ago(at) {
  const seconds = (Date.now() - new Date(at).getTime()) / 1000;
  return Math.abs(seconds) < 2 ? "just now" : seconds < 0 ? `in ${duration(-seconds)}` : `${duration(Math.round(seconds))} ago`;
}

/** "1 event", "2 events". @param {number} count @param {string} noun @param {string} [plural] */
export function count(count, noun, plural = noun + "s") {
  return `${number(count)} ${count === 1 ? noun : plural}`;
}

/** "a, b and c". @param {string[]} names */
export function list(names) {
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names[names.length - 1]}`;
}

/** Rule violations in one line. @param {{path: string, detail: string}[]} violations */
export const violated = (violations) => violations.map((one) => `${one.path && `${one.path.slice(1)} `}${one.detail}`).join("; ");

/** JSON whose integers beyond 2⁵³ stay exact, as BigInt, where the browser shows their digits. @param {string} text */
export const parse = (text) => (/(^|[:,[\s])-?\d{16}/.test(text) ? JSON.parse(text, (_, value, /** @type {any} */ context = {}) =>
  (typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(context.source ?? "") ? BigInt(context.source) : value)) : JSON.parse(text));

/** @param {unknown} value @param {number} [indent] */
export const stringify = (value, indent) => JSON.stringify(value, (_, one) => (typeof one === "bigint" ? /** @type {any} */ (JSON).rawJSON(String(one)) : one), indent);

/** @param {unknown} a @param {unknown} b */
export const same = (a, b) => a === b || stringify(a) === stringify(b);

/** A value as JSON in one line, cut where it is long; 12345 as 12,345. @param {unknown} value @param {number} [most] */
export function json(value, most = 120) {
  if (typeof value === "bigint" || (typeof value === "number" && Number.isSafeInteger(value) && Math.abs(value) >= 1e4)) return whole.format(value);
  const text = stringify(value) ?? "absent";
  return text.length > most ? text.slice(0, most - 1) + "…" : text;
}

/** Whether a value is likely to be a time in milliseconds: an integer for the years 2017 to 2103. @param {unknown} value */
export const isTime = (value) => Number.isInteger(value) && Number(value) >= 1.5e12 && Number(value) < 4.2e12;

/** Splits JSON at its numbers and its strings, of which the last may be cut off. @param {string} text */
export const tokens = (text) => text.split(/("(?:[^"\\]|\\.)*"?|-?\d[\d.eE+-]*)/).filter(Boolean);

/** Like `json`, with times in place of milliseconds. @param {unknown} value @param {number} [most] */
export const timed = (value, most) => (isTime(value) ? time(Number(value)) : tokens(json(value, most)).map((part) => (isTime(Number(part)) ? time(Number(part)) : part)).join(""));

/** The start of a long hash, in groups that eyes can compare. @param {string | null} hash */
export const hash = (hash) => (hash ? `${hash.slice(0, 4)} ${hash.slice(4, 8)} ${hash.slice(8, 12)} ${hash.slice(12, 16)}` : "–");
