// The loop of a worker that processes a subscription in one region: take, handle, acknowledge.
import type { PastEvent, PastEventOverSeveral } from "./api.js";
import { Calls, type Methods } from "./calls.js";
import { eachShard } from "./each_shard.js";
import type { SubscriptionSettings } from "./generated/schemas.js";
import { isTemporary } from "./outcome.js";
import { NoAnswer, Problem } from "./problem.js";
import { Shards } from "./shards.js";
import { abortReason, pauseAfter, sleep } from "./timing.js";

const LIMIT = 100;
const POLL_MS = 25_000;
const LAST_DONE_MS = 2000; // the timeout of the acknowledgment when the worker is stopping

export type WorkEvent = PastEvent | PastEventOverSeveral;
export type WorkHandler = (event: WorkEvent) => unknown;

export interface WorkOptions {
    /** Creates or updates the subscription with these settings first. */
    settings?: SubscriptionSettings;
    /** The index or URL of the region; by default the first. A worker never fails over. */
    via?: number | string;
    /** The maximum number of events for each lease (default 100). They must be handled within `ackSeconds`. */
    limit?: number;
    /** Stops the worker after the event that it is handling. */
    signal?: AbortSignal;
    /** Receives the errors after which the worker continues. `event` is set if the handler threw the error. */
    error?(error: unknown, event?: WorkEvent): void;
}

/** Runs the worker on the client's shard, and after a split on all of that shard's successors. */
export async function work(shards: Shards, subscription: string, handler: WorkHandler, options: WorkOptions):
Promise<void> {
    const { layout, only } = shards;
    const { limit = LIMIT } = options;
    let turn: Promise<unknown> = Promise.resolve();
    const inTurn: typeof handle = (...lease) => {
        const failed = turn.then(() => handle(...lease));
        turn = failed.catch(() => {});
        return failed;
    };
    const run = (part: Shards, own: WorkOptions): Promise<void> =>
        poll(new Calls(part).methods, subscription, (events) => inTurn(events, handler, own), own);
    if (!layout.isAuto) {
        return run(shards, options);
    }
    // The shards share the limit, because their leases wait for the same handler.
    return eachShard(shards, (shard, { count }, signal) => run(new Shards(layout, shard),
        { ...options, signal, limit: Math.floor(limit * (only?.count || 1) / count) || 1 }), options);
}

async function poll(api: Methods, subscription: string, handleAll: (events: WorkEvent[]) => Promise<string[]>,
    options: WorkOptions): Promise<void> {
    const { via = 0, limit = LIMIT, signal } = options;
    let { settings } = options;
    for (let failures = 0; !signal?.aborted;) {
        try {
            if (settings !== undefined) {
                await api.putSubscription({ subscription, via, signal, body: settings });
                settings = undefined;
            }
            const take = { limit, waitMs: POLL_MS };
            const { events, lease } = await api.takeEvents({ subscription, via, signal, body: take });
            failures = 0;
            if (lease !== null) {
                const body = { lease, failed: await handleAll(events as WorkEvent[]) };
                const limits = signal?.aborted ? { timeout: LAST_DONE_MS } : { signal };
                await api.finishEvents({ subscription, via, body, ...limits }).catch(async (error: unknown) => {
                    if (error !== abortReason(signal)) {
                        throw error;
                    }
                    await api.finishEvents({ subscription, via, body, timeout: LAST_DONE_MS });
                });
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
            await sleep(pauseAfter(failures++), signal).catch(() => {});
        }
    }
}

/** Returns the ids of the events that failed or were skipped. Skipping preserves the order within an aggregate. */
async function handle(events: WorkEvent[], handler: WorkHandler, options: WorkOptions): Promise<string[]> {
    const failed: string[] = [];
    const blocked = new Set<string>();
    for (const event of events) {
        const names = ("changes" in event ? event.changes : [event, ...event.alsoChanged ?? []])
            .map(({ aggregateType, aggregateId }) => `${aggregateType}/${aggregateId}`);
        if (!options.signal?.aborted && !names.some((name) => blocked.has(name))) {
            try {
                await handler(event);
                continue;
            } catch (error) {
                options.error?.(error, event);
            }
        }
        failed.push(event.eventId);
        names.forEach((name) => blocked.add(name));
    }
    return failed;
}
