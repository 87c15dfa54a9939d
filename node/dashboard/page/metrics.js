// @ts-check
/** The node's own figures, as it gives them to Prometheus, read by a page. */

/** @typedef {{values: Map<string, {labels: Record<string, string>, value: number}[]>}} Sample */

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
  return { values };
}

/** The sum over all labels that fit. @param {Sample} sample @param {string} name @param {Record<string, string>} [where] */
export function total(sample, name, where = {}) {
  return (sample.values.get(name) ?? []).reduce((sum, { labels, value }) =>
    Object.entries(where).every(([key, wanted]) => labels[key] === wanted) ? sum + value : sum, 0);
}
