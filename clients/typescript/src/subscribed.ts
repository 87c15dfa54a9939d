// What one subscription has heard, and what it has not: repetitions end here.
import type { Free, LiveChange, ProblemDocument, State, Subscribe, VectorClock } from "./api.js";

const REMEMBERED = 10_000; // events, and aggregates whose states are not held

export interface Handlers<T = Free> {
    /** All states as they are: at first, after a reset, and of volatile types after a lost connection. */
    snapshot?(items: State<T>[]): void;
    /** Each change once, in the order of the region. */
    change?(change: LiveChange<T>): void;
    /** What happened since the last change cannot be told one by one any more. A snapshot follows. */
    reset?(reset: { reason: string }): void;
    /** The connection was lost, or cannot be made. It is tried again, and nothing will be missed. */
    lost?(cause: Error): void;
    /** The node refuses the subscription, which has ended. Without this handler the error is thrown. */
    error?(error: Error): void;
}

export interface Subscription<T = Free> {
    /** By "type/id": the states as they are now, where `content` is `state`. */
    readonly states: ReadonlyMap<string, State<T>>;
    /** The states are there; with `since`, the subscription is made. */
    readonly ready: Promise<void>;
    /** Where it stands. Kept and given as `since`, it goes on there after a restart of your program. */
    readonly cursor: string | undefined;
    close(): void;
}

/** What a node says. */
export interface Message {
    snapshot?: { id: string; items: State<never>[]; more: boolean; resumable?: boolean; cursor: string };
    change?: LiveChange<never> & { id: string };
    reset?: { id: string; reason: string };
    error?: Partial<ProblemDocument> & { id?: string };
}

/** Has whoever knows `known` heard of everything in `clock`? */
function covers(known: VectorClock, clock: VectorClock): boolean {
    return Object.entries(clock).every(([region, event]) => (known[region] ?? 0) >= event);
}

/** What was heard of an aggregate. */
interface Known {
    vectorClock: VectorClock;
    version: number;
}

/** A region that begins a new life counts from 1 again under its name, and the life before becomes "name~XXXX", or
 * leaves the clock. So a clock alone does not tell; the version, which is the number of events, rises all the same. */
function isKnown(known: Known, next: Known): boolean {
    return Object.keys(next.vectorClock).length > 0 && next.version <= known.version &&
        covers(known.vectorClock, next.vectorClock);
}

/** Regions tell events in different orders: `added` of those of `next` are new. */
function join(known: Known | undefined, next: Known, added: number): Known {
    const renamed = Object.keys(next.vectorClock).some((name) => name.includes("~") && !known?.vectorClock[name]);
    const joined = renamed ? {} : { ...known?.vectorClock };
    for (const [region, event] of Object.entries(next.vectorClock)) {
        joined[region] = Math.max(joined[region] ?? 0, event);
    }
    return { vectorClock: joined, version: Math.max((known?.version ?? 0) + added, next.version) };
}

/** Remembers the newest. */
class Memory<V> extends Map<string, V> {
    override set(key: string, value: V): this {
        this.delete(key);
        super.set(key, value);
        if (this.size > REMEMBERED) {
            this.delete(this.keys().next().value as string);
        }
        return this;
    }
}

export class Subscribed<T> implements Subscription<T> {
    readonly states = new Map<string, State<T>>();
    readonly ready: Promise<void>;
    cursor: string | undefined;
    /** The remaining retries after `rate_limited`. They are unlimited once the node has accepted the query. */
    limitedRetries = 3;
    /** The shard that runs the query sets its `id` and `leave`. */
    id = "";
    leave = (): void => {};
    readonly close = (): void => this.leave();
    readonly #holds: boolean; // the states
    readonly #clocks = new Memory<Known>(); // of aggregates that it does not hold
    readonly #events = new Memory<true>();
    #page: State<T>[] = [];
    #pageCursor: string | undefined; // where an unfinished snapshot continues
    #forgetful = false; // there are volatile aggregates, which no cursor leads back to
    #settled = false;
    #resolve!: () => void;
    #reject!: (error: Error) => void;

    constructor(
        readonly subscribe: Subscribe,
        private readonly handlers: Handlers<T>,
    ) {
        this.cursor = subscribe.since;
        this.#holds = (subscribe.content ?? "state") === "state";
        this.ready = new Promise((resolve, reject) => {
            this.#resolve = resolve;
            this.#reject = reject;
        });
    }

    /** How it is asked for on a new connection. */
    request(): object {
        const { since: _, ...subscribe } = this.subscribe;
        if (this.#pageCursor !== undefined) {
            return { subscribe: { id: this.id, ...subscribe, page: this.#pageCursor } };
        }
        const since = this.#forgetful || this.cursor === undefined ? {} : { since: this.cursor };
        this.#page = [];
        if (this.subscribe.since !== undefined && this.subscribe.since !== "now") {
            this.#settle(); // no states come
        }
        return { subscribe: { id: this.id, ...subscribe, ...since } };
    }

    /** True if `error` says that the node cannot continue a snapshot; the next request begins it again. */
    dropsPages(error: Partial<ProblemDocument>): boolean {
        const drops = error.field === "/page" && this.#pageCursor !== undefined;
        this.#pageCursor = undefined;
        return drops;
    }

    lost(cause: Error): void {
        this.handlers.lost?.(cause);
    }

    fail(error: Error): void {
        const { error: handler } = this.handlers;
        this.close();
        if (handler !== undefined) {
            this.ready.catch(() => {});
        } else if (this.#settled) {
            queueMicrotask(() => {
                throw error;
            });
        }
        this.#reject(error);
        handler?.call(this.handlers, error);
    }

    hear({ snapshot, change, reset }: Message): void {
        if (snapshot !== undefined) {
            this.#page.push(...snapshot.items);
            this.#pageCursor = snapshot.more && snapshot.resumable ? snapshot.cursor : undefined;
            if (!snapshot.more) {
                this.#show(this.#page, snapshot.cursor);
            }
        } else if (change !== undefined) {
            const { id: _, ...rest } = change;
            this.#settle();
            this.#apply(rest);
        } else if (reset !== undefined) {
            this.#page = [];
            this.#pageCursor = undefined;
            this.handlers.reset?.({ reason: reset.reason });
        }
    }

    #settle(): void {
        this.#settled = true;
        this.#resolve();
    }

    #show(items: State<T>[], cursor: string): void {
        this.#page = [];
        this.#clocks.clear();
        this.states.clear();
        for (const item of items) {
            this.#keep(item, { vectorClock: item.vectorClock, version: item.version });
        }
        this.cursor = cursor;
        this.#settle();
        this.handlers.snapshot?.(items);
    }

    #keep(item: State<T>, known: Known): void {
        const name = `${item.aggregateType}/${item.aggregateId}`;
        this.#forgetful ||= Object.keys(known.vectorClock).length === 0;
        if (this.#holds) {
            this.states.set(name, item);
            this.#clocks.delete(name);
        } else {
            this.#clocks.set(name, known);
        }
    }

    #apply(change: LiveChange<T>): void {
        const name = `${change.aggregateType}/${change.aggregateId}`;
        const next = { vectorClock: change.vectorClock ?? {}, version: change.version ?? 0 };
        const known = this.states.get(name) ?? this.#clocks.get(name);
        this.cursor = change.cursor;
        if (known !== undefined && isKnown(known, next)) {
            return; // it came again
        }
        const events = change.events.filter(({ eventId }) => !this.#events.has(`${name} ${eventId}`)); // one may change several
        const merged = change.merged - (change.events.length - events.length);
        for (const { eventId } of events) {
            this.#events.set(`${name} ${eventId}`, true);
        }
        if (change.deleted) {
            this.states.delete(name);
            this.#clocks.set(name, next);
        } else {
            const { events: _, merged: __, cursor: ___, ...item } = change;
            this.#keep(item as unknown as State<T>, this.#holds ? next : join(known, next, merged));
        }
        this.handlers.change?.({ ...change, events, merged });
    }
}
