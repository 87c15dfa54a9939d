// Holds the current shards, and replaces them with their successors after a split (section 14 of the specification).
import type { Live } from "./live.js";
import type { Region, Regions } from "./regions.js";
import type { Retries } from "./retries.js";
import type { Transport } from "./transport.js";

export const SHARDS_MAX = 64;
const HELD_TOKENS_MAX = 256;

/** Shard `index` of `count`. Both are 0 without shards. */
export interface Place {
    index: number;
    count: number;
}

/** Everything that belongs to one shard, or to a deployment without shards. */
export interface Shard extends Place {
    regions: Regions;
    transport: Transport;
    retries: Retries;
    live: Live;
    /** The types that have rejected an idempotency key. */
    volatile: Set<string>;
}

/** A causal token of another client. `count` is undefined if it has this client's number of shards. */
interface Imported {
    index: number;
    count: number | undefined;
    token: string;
}

export class Layout {
    /** The current shards. */
    all: readonly Shard[];
    readonly retired: Shard[] = [];
    /** With `isAuto`, the client without shards from which all others descend. */
    readonly first: Shard;
    /** True if the next call must wait for a discovery. */
    needsDiscovery = false;
    readonly #discoveries = new Map<number, Promise<unknown>>(); // by region
    #held: Imported[] = [];

    constructor(public count: number, readonly isAuto: boolean,
        private readonly create: (place: Place, layout: Layout) => Shard) {
        this.all = Array.from({ length: count || 1 }, (_, index) => create({ index, count }, this));
        this.first = this.all[0] as Shard;
    }

    /** True if no call would carry one of the imported causal tokens, because its shard is still unknown. */
    get holdsTokens(): boolean {
        return this.#held.length > 0;
    }

    /** Returns the current shards that have the aggregates of `place`. */
    within({ index, count }: Place): Shard[] {
        return this.all.filter((shard) => shard.index % (count || 1) === index);
    }

    /** Asks a region for the number of shards. Never rejects. */
    discover({ index }: Region): Promise<unknown> {
        const discovery = this.#discoveries.get(index) ?? this.first.transport.discover(index).finally(() => {
            this.needsDiscovery = this.holdsTokens;
            this.#discoveries.delete(index);
        });
        this.#discoveries.set(index, discovery);
        return discovery;
    }

    /** Follows the split that a `Shard` header reveals. Returns the current shard that the header names, if any. */
    learn(header: string): Shard | undefined {
        const [, index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(header)?.map(Number) ?? [];
        if (count > this.count && count <= SHARDS_MAX && count % this.all.length === 0) {
            const predecessors = this.all;
            this.retired.push(...predecessors);
            this.count = count;
            this.all = Array.from({ length: count }, (_, each) => this.create({ index: each, count }, this));
            for (const predecessor of predecessors) {
                this.within(predecessor).forEach(({ regions }) => regions.inherit(predecessor.regions));
            }
            this.#held.splice(0).forEach((imported) => this.addToken(imported));
        }
        return count === this.count ? this.all[index] : undefined;
    }

    /** True if the token is of a current shard, or of a predecessor of some. */
    fits({ index, count = this.count }: Imported): boolean {
        return index < count && this.all.length % count === 0;
    }

    addToken(imported: Imported): void {
        const { index, count = this.count, token } = imported;
        if (this.fits(imported)) {
            this.within({ index, count }).forEach(({ regions }) => (regions.causalToken = token));
        } else {
            this.#held = [...this.#held, imported].slice(-HELD_TOKENS_MAX);
            this.needsDiscovery = true;
        }
    }

    clearTokens(place: Place): void {
        this.#held = this.#held.filter(({ index }) => index % (place.count || 1) !== place.index);
        this.within(place).forEach(({ regions }) => (regions.causalToken = undefined));
    }
}
