// @ts-check
/** SHA-256 (FIPS 180-4), because `crypto.subtle` is not available on plain HTTP. */

const PRIMES = [...Array(312).keys()].filter((n) => n > 1 && [2, 3, 5, 7, 11, 13, 17].every((p) => p >= n || n % p !== 0));

/** The first 32 bits of the fractional part. @param {number} root */
const bits = (root) => ((root % 1) * 2 ** 32) | 0;
const START = PRIMES.slice(0, 8).map((p) => bits(Math.sqrt(p))), ROUNDS = PRIMES.map((p) => bits(Math.cbrt(p)));

/** @param {number} word @param {number} by */
const turn = (word, by) => (word >>> by) | (word << (32 - by));

/** @param {number[]} state @param {DataView} block */
function compress(state, block) {
  const words = new Int32Array(64), word = (/** @type {number} */ i) => words[i] ?? 0;
  let [a = 0, b = 0, c = 0, d = 0, e = 0, f = 0, g = 0, h = 0] = state;
  for (const [i, constant] of ROUNDS.entries()) {
    const x = word(i - 15), y = word(i - 2);
    words[i] = i < 16 ? block.getInt32(4 * i) : word(i - 16) + (turn(x, 7) ^ turn(x, 18) ^ (x >>> 3)) + word(i - 7) + (turn(y, 17) ^ turn(y, 19) ^ (y >>> 10));
    const first = h + (turn(e, 6) ^ turn(e, 11) ^ turn(e, 25)) + ((e & f) ^ (~e & g)) + constant + word(i);
    const second = (turn(a, 2) ^ turn(a, 13) ^ turn(a, 22)) + ((a & b) ^ (a & c) ^ (b & c));
    [a, b, c, d, e, f, g, h] = [(first + second) | 0, a, b, c, (d + first) | 0, e, f, g];
  }
  return [a, b, c, d, e, f, g, h].map((one, i) => (one + (state[i] ?? 0)) | 0);
}

/** The hash of a text's UTF-8, in hexadecimal. @param {string} text */
export function sha256(text) {
  const bytes = new TextEncoder().encode(text), padded = new Uint8Array(Math.ceil((bytes.length + 9) / 64) * 64);
  padded.set([...bytes, 0x80]);
  new DataView(padded.buffer).setUint32(padded.length - 4, bytes.length * 8);
  let state = START;
  for (let at = 0; at < padded.length; at += 64) state = compress(state, new DataView(padded.buffer, at, 64));
  return state.map((one) => (one >>> 0).toString(16).padStart(8, "0")).join("");
}
