// The loop of a worker that processes a subscription in one region: take, handle, acknowledge.
import type { PastEvent, PastEventOverSeveral } from "./api.js";
import { Calls, type Methods } from "./calls.js";
import { eachShard } from "./each_shard.js";
import type { DoneRequest, SubscriptionSettings, TakenEvents } from "./generated/schemas.js";
import { isTemporary } from "./outcome.js";
import { NoAnswer, Problem, problem } from "./problem.js";
import { Shards } from "./shards.js";
import { abortReason, pauseAfter, sleep } from "./timing.js";

const LIMIT = 100;
const POLL_MS = 25_000;
const LAST_DONE_MS = 2000; // the timeout of the acknowledgment when the worker is stopping

export type WorkEvent = PastEvent | PastEventOverSeveral;
export type WorkHandler = (event: WorkEvent) => unknown;

type InTurn = (callbacks: () => Promise<void>) => Promise<void>;

export interface WorkOptions {
    /** Creates or updates the subscription with these settings first. */
    settings?: SubscriptionSettings;
    /** The index or URL of the region; by default the first. A worker never fails over. */
    via?: number | string;
    /** The maximum number of events for each lease (default 100). The worker takes fewer if they are slow. */
    limit?: number;
    /** Stops the worker after the event that it is handling. */
    signal?: AbortSignal;
    /** Receives the errors after which the worker continues. `event` is set if the error concerns its handler. */
    error?(error: unknown, event?: WorkEvent): void;
}

/** Runs the worker on the client's shard, and after a split on all of that shard's successors. */
export async function work(shards: Shards, subscription: string, handler: WorkHandler, options: WorkOptions):
Promise<void> {
    const { layout, only } = shards;
    const { limit = LIMIT } = options;
    let turn: Promise<unknown> = Promise.resolve();
    const inTurn: InTurn = (callbacks) => {
        const ended = turn.then(callbacks);
        turn = ended.catch(() => {});
        return ended;
    };
    const run = (part: Shards, own: WorkOptions): Promise<void> =>
        poll(new Calls(part).methods, subscription, handler, inTurn, own);
    if (!layout.isAuto) {
        return run(shards, options);
    }
    // The shards share the limit, because their leases wait for the same handler.
    return eachShard(shards, (shard, { count }, signal) => run(new Shards(layout, shard),
        { ...options, signal, limit: Math.floor(limit * (only?.count || 1) / count) || 1 }), options);
}

async function poll(api: Methods, subscription: string, handler: WorkHandler, inTurn: InTurn, options: WorkOptions):
Promise<void> {
    const { via = 0, limit = LIMIT, signal } = options;
    let { settings } = options;
    const finish = async (body: DoneRequest): Promise<void> => {
        const limits = signal?.aborted ? { timeout: LAST_DONE_MS } : { signal };
        await api.finishEvents({ subscription, via, body, ...limits }).catch(async (error: unknown) => {
            if (error !== abortReason(signal)) {
                throw error;
            }
            await api.finishEvents({ subscription, via, body, timeout: LAST_DONE_MS });
        });
    };
    for (let failures = 0, size = 1; !signal?.aborted;) {
        try {
            if (settings !== undefined) {
                await api.putSubscription({ subscription, via, signal, body: settings });
                settings = undefined;
            }
            const take = { limit: Math.min(size, limit), waitMs: POLL_MS };
            const sent = performance.now();
            const taken = await api.takeEvents({ subscription, via, signal, body: take });
            failures = 0;
            if (taken.lease !== null) {
                size = await handle(taken, sent, handler, inTurn, finish, options);
            }
        } catch (error) {
            if (signal?.aborted) {
                return;
            }
            const temporary = error instanceof Problem && (isTemporary(error) || error.code === "gone");
            if (!temporary && !(error instanceof NoAnswer)) {
                throw error;
            }
            options.error?.(error);
            size = 1;
            await sleep(pauseAfter(failures++), signal).catch(() => {});
        }
    }
}

/** Handles and acknowledges the events of one lease. Returns the number of events for the next one. */
async function handle(taken: TakenEvents, sent: number, handler: WorkHandler, inTurn: InTurn,
    finish: (body: DoneRequest) => Promise<void>, options: WorkOptions): Promise<number> {
    const { ackSeconds, waitedMs = 0 } = taken;
    const leaseMs = (ackSeconds ?? Infinity) * 1000; // A node of 0.8 does not report it.
    const arrived = performance.now();
    const midpoint = sent + waitedMs + leaseMs / 2;
    const waiting = [...taken.events as WorkEvent[]];
    const failed: string[] = [];
    const skipped = ackSeconds === undefined ? failed : [];
    let running: string[] | undefined;
    let isOpen = true;
    const done = (): Promise<void> => {
        skipped.push(...waiting.splice(0).map(({ eventId }) => eventId));
        isOpen = running !== undefined;
        return finish({ lease: taken.lease ?? "", failed: failed.splice(0),
            ...skipped.length > 0 && { released: skipped.splice(0) }, ...running && { running } });
    };
    const tooSlow = (what: string, event?: WorkEvent): void => options.error?.(problem(410, "gone",
        `${what} took too long for a lease of ${ackSeconds} s: if this recurs, raise ackSeconds`), event);
    let early: Promise<void> | undefined;
    const timer = ackSeconds && setTimeout(() => void (early = done()).catch(() => {}), midpoint - arrived);
    const blocked = new Set<string>(); // Skipping their events preserves the order within an aggregate.
    let started = 0;
    await inTurn(async () => {
        if (arrived >= midpoint) {
            tooSlow("the response to take");
        }
        for (let event; !options.signal?.aborted && performance.now() < midpoint && (event = waiting.shift());) {
            const names = ("changes" in event ? event.changes : [event, ...event.alsoChanged ?? []])
                .map(({ aggregateType, aggregateId }) => `${aggregateType}/${aggregateId}`);
            if (names.some((name) => blocked.has(name))) {
                skipped.push(event.eventId);
                names.forEach((name) => blocked.add(name));
                continue;
            }
            const began = performance.now();
            started++;
            running = [event.eventId];
            try {
                await handler(event);
            } catch (error) {
                options.error?.(error, event);
                failed.push(event.eventId);
                names.forEach((name) => blocked.add(name));
            }
            running = undefined;
            if (performance.now() - began > leaseMs) {
                tooSlow(`the handler of event ${event.eventId}`, event);
            }
        }
    }).finally(() => clearTimeout(timer));
    const size = started * (ackSeconds ? leaseMs / 8 : 1000) / Math.max(performance.now() - arrived, 1);
    await early;
    if (isOpen) {
        await done();
    }
    return Math.floor(size) || 1;
}
