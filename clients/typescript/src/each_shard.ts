// Runs a task on every shard, and continues it on the successors after a split (section 15 of the specification).
import type { Shard } from "./layout.js";
import { Problem } from "./problem.js";
import { Shards } from "./shards.js";

/** The progress of a task in shard `index` of `count`. A deployment without shards is shard 0 of 1. */
export interface ShardPosition {
    readonly index: number;
    readonly count: number;
    /** The task starts at this cursor, and updates it as it proceeds. */
    cursor?: string | undefined;
}

export interface EachShardOptions {
    /** Positions from an earlier run, also from before a split. */
    saved?: readonly ShardPosition[] | undefined;
    signal?: AbortSignal | undefined;
}

type Task = (shard: Shard, position: ShardPosition, signal: AbortSignal) => Promise<unknown>;

/** Rejects with the first error, after all tasks have ended. */
export async function eachShard(shards: Shards, task: Task, { saved = [], signal }: EachShardOptions): Promise<void> {
    const errors: unknown[] = [];
    const stopping = shards.used.map((shard) => ({ shard, controller: new AbortController() }));
    const stop = (): void => stopping.forEach(({ controller }) => controller.abort(signal?.reason));
    signal?.addEventListener("abort", stop);
    if (signal?.aborted) {
        stop();
    }
    await Promise.all(stopping.map(({ shard, controller }) => {
        const position = positionOf(shard.index, shard.count || 1, saved);
        return task(shard, position, controller.signal).catch((error: unknown) => {
            if (!(error instanceof Problem && error.code === "shard_required" && shard.transport.isRetired)) {
                throw error;
            }
            const options = { saved: [...saved, position], signal: controller.signal };
            return eachShard(new Shards(shards.layout, shard), task, options);
        }).catch((error: unknown) => {
            errors.push(error);
            stop();
        });
    }));
    signal?.removeEventListener("abort", stop);
    if (errors.length > 0) {
        throw errors[0];
    }
}

/** Takes the last saved cursor of the shard, or else of its nearest predecessor. */
function positionOf(index: number, count: number, saved: readonly ShardPosition[]): ShardPosition {
    const { cursor } = saved.filter((each) => count % each.count === 0 && index % each.count === each.index)
        .reduce((nearest, each) => (each.count >= nearest.count ? each : nearest), { index: 0, count: 1 });
    return { index, count, cursor };
}
