// JSON with exact 64-bit integers. JSON.parse and JSON.stringify do the work; a large integer passes through them as a
// string that begins with a random marker.

const MARKER = `bigint-${Math.random().toString(36).slice(2)}${Math.random().toString(36).slice(2)}:`;
const MARKED = new RegExp(`"${MARKER}([-+.e\\d]+)"`, "g");
const LONG_NUMBER = /(?:^|[:,[\s])-?\d{16}/;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Like `JSON.parse`, but returns integers outside ±(2^53-1) as `bigint`. */
export function parseJson(text: string): unknown {
    if (!LONG_NUMBER.test(text)) {
        return JSON.parse(text);
    }
    const marked = text.replace(STRING_OR_NUMBER, (token) =>
        /^-?[1-9]\d{15,}$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${MARKER}${token}"` : token);
    return JSON.parse(marked, (_, value: unknown) =>
        typeof value === "string" && value.startsWith(MARKER) ? BigInt(value.slice(MARKER.length)) : value);
}

/** Like `JSON.stringify`, but writes a `bigint` as an integer, even if the application defines `BigInt#toJSON`. */
export function stringifyJson(value: unknown): string {
    let marked = false;
    const text = JSON.stringify(value, function (this: Record<string, unknown>, key, converted: unknown) {
        const member = typeof this[key] === "bigint" ? this[key] : converted;
        // JSON.stringify writes 1e20 as an integer, which the node would reject as out of range.
        const isHuge = typeof member === "number" && Number.isFinite(member) && Math.abs(member) >= 2 ** 63;
        if (typeof member !== "bigint" && !isHuge) {
            return converted;
        }
        marked = true;
        return MARKER + (isHuge ? member.toExponential() : member);
    });
    return marked ? text.replace(MARKED, "$1") : text;
}
