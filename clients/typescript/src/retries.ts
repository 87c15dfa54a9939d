// Retries a call until it has a final result, and chooses the region for each attempt. A write that may have been
// applied in one region is never sent to another, unless it is repeatable or the other region is the heir.
import type { Layout } from "./layout.js";
import type { Outcome, Reply } from "./outcome.js";
import { NoAnswer, Problem } from "./problem.js";
import type { Region, Regions } from "./regions.js";
import { pauseAfter, sleep, throwIfAborted, within } from "./timing.js";
import { type Call, DISCOVERY, type Fence, type Transport } from "./transport.js";

const UNCERTAIN_KEYS_MAX = 10_000;
const ASKS_AFTER_MS = 1000; // most uncertain writes are settled earlier, without a request to another region
/** Like most 422 responses, these codes show that the region did not find the key and ran the action. */
const AFTER_RUN = new Set(["insufficient_rights", "wrong_season", "erased"]);
/** After a split, these codes can reject the retry of a write that was applied before it. */
const PLACEMENT = new Set(["wrong_shard", "cross_shard", "shard_required"]);

/** The unsettled writes, by idempotency key. */
export class Keys {
    /** The indexes of the regions that may have applied the write, and the write's Idempotency-Region. */
    readonly uncertain = new Map<string, Fence & { regions: number[] }>();
    readonly running = new Map<string, Promise<Reply>>();
}

export class Retries {
    constructor(
        private readonly regions: Regions,
        private readonly transport: Transport,
        private readonly timeout: number,
        private readonly keys: Keys,
        private readonly layout: Layout,
    ) {}

    /** Writes with the same key take turns, because they could otherwise choose different regions. */
    async send(call: Call): Promise<Reply> {
        const key = keyOf(call);
        const end = this.#endOf(call);
        if (key === undefined || call.repeatable) {
            return this.#run(call, key, end);
        }
        for (let other; (other = this.keys.running.get(key)) !== undefined;) {
            if (!await within(other.then(() => true, () => true), end - Date.now(), call.signal)) {
                throw new NoAnswer(true, key, new Error("another call with this idempotency key is in progress"));
            }
        }
        const reply = this.#run(call, key, end).finally(() => this.keys.running.delete(key));
        this.keys.running.set(key, reply);
        return reply;
    }

    /** True if a write with this call's key is in progress or uncertain. */
    isUnsettled(call: Call): boolean {
        const key = keyOf(call);
        return key !== undefined && (this.keys.running.has(key) || this.keys.uncertain.has(key));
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
        const earlier = key === undefined ? undefined : this.keys.uncertain.get(key);
        const unsure = new Set<number>(earlier?.regions);
        const fence = key === undefined || call.repeatable ? undefined : { name: earlier?.name };
        try {
            const reply = await this.#attempt(call, unsure, end, fence);
            unsure.clear();
            return reply;
        } finally {
            if (key !== undefined && fence !== undefined) {
                this.#remember(key, [...unsure], fence);
            }
        }
    }

    #remember(key: string, regions: number[], { name }: Fence): void {
        this.keys.uncertain.delete(key);
        if (regions.length > 0 && this.keys.uncertain.set(key, { regions, name }).size > UNCERTAIN_KEYS_MAX) {
            this.keys.uncertain.delete(this.keys.uncertain.keys().next().value as string);
        }
    }

    /** Updates `unsure`, the regions that may have applied the write. */
    async #attempt(call: Call, unsure: Set<number>, end: number, fence: Fence | undefined): Promise<Reply> {
        const key = call.headers["Idempotency-Key"];
        let { regions, transport } = this;
        const choose = (): Region => {
            const pinned = (call.repeatable ? undefined : [...unsure][0]) ?? call.region?.index;
            return pinned === undefined ? regions.choose() : regions.find(pinned);
        };
        const fail = (error: unknown): never => {
            throw unsure.size > 0 && !call.signal?.aborted ? new NoAnswer(true, key, error) : error;
        };
        const currentToken = (): Promise<string | undefined> => this.token(call, end).catch(fail);
        if (this.layout.needsDiscovery && !call.discovers) {
            await within(this.layout.discover(choose()), (end - Date.now()) / 2, call.signal);
            if (this.layout.needsDiscovery && this.layout.holdsTokens) {
                const timeout = Math.max(end - Date.now(), 1);
                await this.layout.first.retries.send({ ...DISCOVERY, signal: call.signal, timeout }).catch(fail);
                this.layout.needsDiscovery = false;
            }
        }
        let problem: Problem | undefined;
        let renewed = false;
        let misses = 0;
        let isBacklog = false;
        const asksAt = unsure.size > 0 ? 0 : Date.now() + ASKS_AFTER_MS;
        const began = Date.now();
        let answeredAt = began;
        let token = await currentToken();
        let region = choose();
        for (let attempt = 0; ; attempt++) {
            throwIfAborted(call.signal);
            if (transport.isRetired && call.follow !== undefined) {
                ({ regions, transport } = await call.follow(call).catch(fail));
                region = choose();
            }
            if (unsure.size === 0 && !call.isWorker && !call.discovers) {
                regions.throwLoss();
            }
            // A write that took every new name would never meet it behind a balancer that alternates between regions.
            if (fence !== undefined && unsure.size === 0 && (misses & (misses - 1)) === 0) {
                fence.name = undefined;
            }
            let target: Region | undefined = region;
            if (fence?.name && unsure.size > 0 && call.region === undefined && Date.now() >= asksAt) {
                target = await transport.findDecider(region, fence.name, answeredAt, call, token, end);
                answeredAt = Date.now();
            }
            const sent = unsure.size > 0 && key !== undefined ? markRetry(call) : call;
            const outcome: Outcome = target !== undefined ? await transport.attempt(target, sent, token, end, fence)
                : { error: new Error(`${region.url} has no heir yet`), unsure: false, pauseMs: 0 };
            transport.reviewLoad(target ?? region, outcome, token);
            if (!("error" in outcome)) {
                regions.load.serve((target ?? region).index, call.reads, isBacklog);
            }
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
                settle(call, rejection, region, unsure, target !== region);
                throw unsure.size > 0 ? new NoAnswer(true, key, rejection) : rejection;
            }
            if (outcome.unsure && !call.reads) {
                unsure.add((target ?? region).index);
            }
            throwIfAborted(call.signal);
            if (outcome.error instanceof Problem && problem?.code !== "not_yet_stored") {
                problem = outcome.error;
            }
            if (outcome.error instanceof Problem && outcome.error.code === "wrong_region") {
                misses++;
            }
            const next = choose();
            const movesOn = (transport.isRetired && call.follow) || (next !== region && next.restsUntil <= Date.now());
            const pauseMs = movesOn || outcome.isRepaired ? 0 : Math.max(outcome.pauseMs, pauseAfter(attempt));
            const needsToken = outcome.isLoad && unsure.size === 0 && !call.isWorker;
            if (needsToken && !isBacklog) {
                regions.load.join(region.index, call.reads, began, end);
                isBacklog = true;
            }
            if ((unsure.size > 0 && !call.idempotent) || Date.now() + pauseMs >= end) {
                throw problem !== undefined && (unsure.size === 0 || problem.code === "not_yet_stored")
                    ? problem : new NoAnswer(unsure.size > 0, key, outcome.error);
            }
            await sleep(pauseMs, call.signal);
            for (let verdict; needsToken && (verdict = regions.load.takeToken(choose().index)) !== "send";) {
                const heldMs = pauseAfter(++attempt);
                if (verdict === "end" || Date.now() + heldMs >= end) {
                    throw outcome.error;
                }
                await sleep(heldMs, call.signal);
            }
            token = await currentToken();
            renewed = false;
            region = pauseMs === 0 && !needsToken ? next : choose();
        }
    }
}

/** A read, such as a dry run, has no effect on the write whose key it carries. */
function keyOf(call: Call): string | undefined {
    return call.reads ? undefined : call.headers["Idempotency-Key"];
}

/** The node records the rejection of such an attempt, so that a delayed earlier one cannot succeed. */
function markRetry(call: Call): Call {
    const own = call.headers["Prefer"];
    return { ...call, headers: { ...call.headers, Prefer: own ? `${own}, retry` : "retry" } };
}

function followsKeyLookup(call: Call, { status, code }: Problem): boolean {
    return call.isAction ? (status === 422 && code !== "too_large") || AFTER_RUN.has(code)
        : status !== 401 && status !== 403 && status < 500;
}

/** Empties `unsure` if this rejection proves that no earlier attempt was applied. */
function settle(call: Call, rejection: Error, region: Region, unsure: Set<number>, isHeir: boolean): void {
    if (rejection instanceof Problem && !PLACEMENT.has(rejection.code) && followsKeyLookup(call, rejection)) {
        if (isHeir || (unsure.size === 1 && unsure.has(region.index)) || rejection.code === "volatile_type") {
            unsure.clear();
        }
    }
}
