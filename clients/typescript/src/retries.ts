// Retries a call until it has a final result, and chooses the region for each attempt. A write that may have been
// applied in one region is never sent to another, unless it is repeatable.
import type { Reply } from "./outcome.js";
import { NoAnswer, Problem } from "./problem.js";
import type { Region, Regions } from "./regions.js";
import { pauseAfter, sleep, throwIfAborted, within } from "./timing.js";
import type { Call, Transport } from "./transport.js";

const UNCERTAIN_KEYS_MAX = 1024;

export class Retries {
    readonly #uncertain = new Map<string, Region>(); // by idempotency key: the region that may have applied the write

    constructor(
        private readonly regions: Regions,
        private readonly transport: Transport,
        private readonly timeout: number,
    ) {}

    async send(call: Call): Promise<Reply> {
        const key = call.headers["Idempotency-Key"];
        const earlier = key === undefined ? undefined : this.#uncertain.get(key);
        const unsure = new Set<Region>(earlier && [earlier]);
        try {
            const reply = await this.#attempt(call, unsure);
            unsure.clear();
            return reply;
        } finally {
            if (key !== undefined && !call.repeatable) {
                this.#remember(key, [...unsure][0]);
            }
        }
    }

    #remember(key: string, region: Region | undefined): void {
        this.#uncertain.delete(key);
        if (region !== undefined && this.#uncertain.set(key, region).size > UNCERTAIN_KEYS_MAX) {
            this.#uncertain.delete(this.#uncertain.keys().next().value as string);
        }
    }

    /** Updates `unsure`, the regions that may have applied the write. */
    async #attempt(call: Call, unsure: Set<Region>): Promise<Reply> {
        const end = Date.now() + (call.timeout ?? this.timeout) + call.waitMs;
        const key = call.headers["Idempotency-Key"];
        const choose = (): Region =>
            (call.repeatable ? undefined : [...unsure][0]) ?? call.region ?? this.regions.choose();
        const currentToken = async (): Promise<string | undefined> => {
            try {
                const result = this.transport.token();
                if (typeof result !== "object") {
                    return result;
                }
                const got = await within(Promise.all([result]), Math.max(1000, end - Date.now()), call.signal);
                if (got === undefined) {
                    throw new NoAnswer(false, key, new Error("the token function has not returned"));
                }
                return got[0];
            } catch (error) {
                throw unsure.size > 0 && !call.signal?.aborted ? new NoAnswer(true, key, error) : error;
            }
        };
        let problem: Problem | undefined;
        let renewed = false;
        let token = await currentToken();
        let region = choose();
        for (let attempt = 0; ; attempt++) {
            throwIfAborted(call.signal);
            const outcome = await this.transport.attempt(region, call, token, end);
            if ("reply" in outcome) {
                return outcome.reply;
            }
            if ("rejection" in outcome) {
                const { rejection } = outcome;
                const rejected = token;
                // The limit stops a token function that returns another invalid token each time.
                if (rejection instanceof Problem && rejection.status === 401 && !renewed &&
                    (token = await currentToken()) !== rejected) {
                    renewed = true;
                    continue;
                }
                settle(rejection, region, unsure);
                throw unsure.size > 0 ? new NoAnswer(true, key, rejection) : rejection;
            }
            if (outcome.unsure && !call.reads) {
                unsure.add(region);
            }
            throwIfAborted(call.signal);
            if (outcome.error instanceof Problem && problem?.code !== "not_yet_stored") {
                problem = outcome.error;
            }
            const next = choose();
            const pauseMs = next !== region && next.restsUntil <= Date.now()
                ? 0 : Math.max(outcome.pauseMs, pauseAfter(attempt));
            if ((unsure.size > 0 && !call.idempotent) || Date.now() + pauseMs >= end) {
                throw problem !== undefined && (unsure.size === 0 || problem.code === "not_yet_stored")
                    ? problem : new NoAnswer(unsure.size > 0, key, outcome.error);
            }
            await sleep(pauseMs, call.signal);
            token = await currentToken();
            renewed = false;
            region = pauseMs === 0 ? next : choose();
        }
    }
}

/** Removes the regions in which this rejection proves that no earlier attempt was applied. */
function settle(rejection: Error, region: Region, unsure: Set<Region>): void {
    if (rejection instanceof Problem && rejection.status !== 401 && rejection.status !== 403) {
        unsure.delete(region);
        if (rejection.code === "volatile_type") {
            unsure.clear();
        }
    }
}
