// The steps of start.sh: `prepare NAME=URL…`, `await-members` and `open-world`. Only this file uses the admin token.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { GlobalState } from "globalstate";
import { TypedClient } from "../generated/schema.js";
import { FOLDER, readRegions, REGIONS } from "./files.js";
import { createKeys } from "./provider.js";

const TYPES_WITH_HOMES = ["account", "calendar", "hero"];
const PATIENCE_MS = 120_000;

/** Waits for a condition in one region after another. The causal token makes each catch up with the one before. */
async function inEveryRegion(what: string, isDone: (gs: GlobalState) => Promise<unknown>): Promise<void> {
    const token = readFileSync(new URL("token", FOLDER), "utf8").trim();
    const deadline = Date.now() + PATIENCE_MS;
    let causalToken: string | undefined;
    for (const [name, url] of readRegions()) {
        const gs = new GlobalState({ regions: [url], token, requests: "http" });
        gs.causalToken = causalToken;
        let cause: unknown;
        while (!await isDone(gs).catch((error: unknown) => void (cause = error))) {
            if (Date.now() > deadline) {
                throw new Error(`timed out waiting for ${what} in ${name}`, { cause });
            }
            await sleep(100);
        }
        causalToken = gs.causalToken;
    }
}

const [step, ...addresses] = process.argv.slice(2);
if (step === "prepare") {
    mkdirSync(FOLDER, { recursive: true });
    writeFileSync(REGIONS, JSON.stringify(addresses.map((address) => address.split("="))));
    createKeys();
} else if (step === "await-members") {
    await inEveryRegion("the other regions", async (gs) => (await gs.api.getCluster()).membersAgreed);
} else {
    // Until all regions have confirmed a schema, the writes of its type wait or fail.
    for (const type of TYPES_WITH_HOMES) {
        await inEveryRegion(`the homes of ${type}`, async (gs) => (await gs.api.getSchema({ type })).homes?.agreed);
    }
    await inEveryRegion("the first season", (gs) => new TypedClient(gs).actions.open_world());
}
