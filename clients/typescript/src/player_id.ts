// The player id. SHA-256 (FIPS 180-4) is implemented here, because `crypto.subtle` is asynchronous, and is missing in
// React Native and on pages without HTTPS.

type Hash = [number, number, number, number, number, number, number, number];

const INITIAL: Hash = [
    0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19,
];
const ROUNDS = [
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
];
const BLOCK_BYTES = 64;

/** Returns the player id for the `sub` claim of a player token. */
export function playerId(subject: string): string {
    if (typeof subject !== "string") {
        throw new TypeError('playerId: the subject must be a string, such as "auth0|123"');
    }
    const words = sha256(new TextEncoder().encode(subject)).slice(0, 4);
    return `pl_${words.map((word) => word.toString(16).padStart(8, "0")).join("")}`;
}

function sha256(bytes: Uint8Array): Hash {
    const padded = new Uint8Array(Math.ceil((bytes.length + 9) / BLOCK_BYTES) * BLOCK_BYTES);
    padded.set(bytes);
    padded[bytes.length] = 0x80;
    const view = new DataView(padded.buffer);
    view.setUint32(padded.length - 8, bytes.length >>> 29);
    view.setUint32(padded.length - 4, bytes.length << 3);
    let hash = INITIAL;
    for (let start = 0; start < padded.length; start += BLOCK_BYTES) {
        hash = compress(hash, new DataView(padded.buffer, start, BLOCK_BYTES));
    }
    return hash;
}

/** Overwrites the block with the last 16 words of the message schedule. */
function compress(hash: Hash, block: DataView): Hash {
    const rotate = (x: number, bits: number): number => (x >>> bits) | (x << (32 - bits));
    const word = (round: number): number => block.getUint32(round % 16 * 4);
    const result = ROUNDS.reduce(([a, b, c, d, e, f, g, h], constant, round): Hash => {
        if (round >= 16) {
            const [x, y] = [word(round - 15), word(round - 2)];
            block.setUint32(round % 16 * 4, word(round - 16) + (rotate(x, 7) ^ rotate(x, 18) ^ (x >>> 3)) +
                word(round - 7) + (rotate(y, 17) ^ rotate(y, 19) ^ (y >>> 10)));
        }
        const t1 = h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + ((e & f) ^ (~e & g)) + constant + word(round);
        const t2 = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + ((a & b) ^ (a & c) ^ (b & c));
        return [(t1 + t2) | 0, a, b, c, (d + t1) | 0, e, f, g];
    }, hash);
    return result.map((value, index) => (value + (hash[index] ?? 0)) >>> 0) as Hash;
}
