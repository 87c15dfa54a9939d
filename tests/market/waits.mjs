// Waiting for a condition.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

export const PATIENCE_MS = Number(process.env.PATIENCE_SECONDS ?? 90) * 1000;

/** Polls until `read` returns the expected value without throwing. */
export async function eventually(read, expected) {
    for (const end = Date.now() + PATIENCE_MS; ; await sleep(100)) {
        try {
            return assert.deepEqual(await read(), expected);
        } catch (error) {
            if (Date.now() > end) {
                throw error;
            }
        }
    }
}
