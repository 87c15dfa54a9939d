// @ts-check
/** The node's own figures, as it gives them to Prometheus, read by a page. */

/** @typedef {{at: number, values: Map<string, {labels: Record<string, string>, value: number}[]>}} Sample */

/** @param {string} text @returns {Sample} */
export function parse(text) {
  /** @type {Sample["values"]} */
  const values = new Map();
  for (const line of text.split("\n")) {
    const found = /^([a-z_0-9]+)(?:\{(.*)\})? (\S+)$/i.exec(line);
    if (!found) continue;
    /** @type {Record<string, string>} */
    const labels = {};
    for (const [, name, value] of (found[2] ?? "").matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)) labels[String(name)] = String(value);
    const list = values.get(String(found[1])) ?? [];
    list.push({ labels, value: found[3] === "+Inf" ? Infinity : Number(found[3]) });
    values.set(String(found[1]), list);
  }
  return { at: Date.now(), values };
}

/** The sum over all labels that fit. @param {Sample} sample @param {string} name @param {Record<string, string>} [where] */
export function total(sample, name, where = {}) {
  return (sample.values.get(name) ?? []).reduce((sum, { labels, value }) =>
    Object.entries(where).every(([key, wanted]) => labels[key] === wanted) ? sum + value : sum, 0);
}

/** A second. @param {Sample} before @param {Sample} after @param {string} name @param {Record<string, string>} [where] */
export function rate(before, after, name, where) {
  const seconds = (after.at - before.at) / 1000;
  return seconds > 0 ? Math.max(0, total(after, name, where) - total(before, name, where)) / seconds : 0;
}

/**
 * Quantiles of what a histogram has counted between two moments; null if that is nothing. Within a bucket values are
 * taken to be spread evenly.
 * @param {Sample} before @param {Sample} after @param {string} name @param {(labels: Record<string, string>) => boolean} fits
 * @param {number[]} wanted @returns {number[] | null}
 */
export function quantiles(before, after, name, fits, wanted) {
  /** @type {Map<number, number>} */
  const buckets = new Map();
  for (const [sample, sign] of /** @type {[Sample, number][]} */ ([[after, 1], [before, -1]])) {
    for (const { labels, value } of sample.values.get(`${name}_bucket`) ?? []) {
      const le = labels["le"] === "+Inf" ? Infinity : Number(labels["le"]);
      if (fits(labels)) buckets.set(le, (buckets.get(le) ?? 0) + sign * value);
    }
  }
  const sorted = [...buckets].sort((a, b) => a[0] - b[0]);
  const all = sorted[sorted.length - 1]?.[1] ?? 0;
  if (all <= 0) return null;
  return wanted.map((part) => {
    let low = 0, below = 0;
    for (const [le, count] of sorted) {
      if (count >= part * all) return le === Infinity ? low : low + ((le - low) * (part * all - below)) / Math.max(1, count - below);
      [low, below] = [le, count];
    }
    return low;
  });
}
