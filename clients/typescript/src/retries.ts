// Retries a call until it has a final result, and chooses the region for each attempt. A write that may have been
// applied in one region is never sent to another, unless it is repeatable.
import type { Reply } from "./outcome.js";
import { NoAnswer, Problem } from "./problem.js";
import type { Region, Regions } from "./regions.js";
import { pauseAfter, sleep, throwIfAborted, within } from "./timing.js";
import type { Call, Transport } from "./transport.js";

const UNCERTAIN_KEYS_MAX = 10_000;
/** Like most 422 responses, these codes show that the region did not find the key and ran the action. */
const AFTER_RUN = new Set(["insufficient_rights", "wrong_season", "erased", "home_unreachable"]);

export class Retries {
    readonly #uncertain = new Map<string, Region>(); // by idempotency key: the region that may have applied the write
    readonly #running = new Map<string, Promise<Reply>>(); // by idempotency key

    constructor(
        private readonly regions: Regions,
        private readonly transport: Transport,
        private readonly timeout: number,
    ) {}

    /** Writes with the same key take turns, because they could otherwise choose different regions. */
    async send(call: Call): Promise<Reply> {
        const key = keyOf(call);
        const end = this.#endOf(call);
        if (key === undefined || call.repeatable) {
            return this.#run(call, key, end);
        }
        for (let other; (other = this.#running.get(key)) !== undefined;) {
            if (!await within(other.then(() => true, () => true), end - Date.now(), call.signal)) {
                throw new NoAnswer(true, key, new Error("another call with this idempotency key is in progress"));
            }
        }
        const reply = this.#run(call, key, end).finally(() => this.#running.delete(key));
        this.#running.set(key, reply);
        return reply;
    }

    /** True if a write with this call's key is in progress or uncertain. */
    isUnsettled(call: Call): boolean {
        const key = keyOf(call);
        return key !== undefined && (this.#running.has(key) || this.#uncertain.has(key));
    }

    /** Returns the current access token. Throws if the token function throws or outlasts the call. */
    async token(call: Call, end = this.#endOf(call)): Promise<string | undefined> {
        const result = this.transport.token();
        if (typeof result !== "object") {
            return result;
        }
        const got = await within(Promise.all([result]), Math.max(1000, end - Date.now()), call.signal);
        if (got === undefined) {
            throw new NoAnswer(false, keyOf(call), new Error("the token function has not returned"));
        }
        return got[0];
    }

    #endOf(call: Call): number {
        return Date.now() + (call.timeout ?? this.timeout) + call.waitMs;
    }

    async #run(call: Call, key: string | undefined, end: number): Promise<Reply> {
        const earlier = key === undefined ? undefined : this.#uncertain.get(key);
        const unsure = new Set<Region>(earlier && [earlier]);
        try {
            const reply = await this.#attempt(call, unsure, end);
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
    async #attempt(call: Call, unsure: Set<Region>, end: number): Promise<Reply> {
        const key = call.headers["Idempotency-Key"];
        const choose = (): Region =>
            (call.repeatable ? undefined : [...unsure][0]) ?? call.region ?? this.regions.choose();
        const currentToken = async (): Promise<string | undefined> => {
            try {
                return await this.token(call, end);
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
                settle(call, rejection, region, unsure);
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

/** A read, such as a dry run, has no effect on the write whose key it carries. */
function keyOf(call: Call): string | undefined {
    return call.reads ? undefined : call.headers["Idempotency-Key"];
}

function followsKeyLookup(call: Call, { status, code }: Problem): boolean {
    return call.isAction ? (status === 422 && code !== "too_large") || AFTER_RUN.has(code)
        : status !== 401 && status !== 403;
}

/** Removes the regions in which this rejection proves that no earlier attempt was applied. */
function settle(call: Call, rejection: Error, region: Region, unsure: Set<Region>): void {
    if (rejection instanceof Problem && followsKeyLookup(call, rejection)) {
        unsure.delete(region);
        if (rejection.code === "volatile_type") {
            unsure.clear();
        }
    }
}
