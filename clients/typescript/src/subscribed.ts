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
    snapshot?: { id: string; items: State<any>[]; more: boolean; cursor: string };
    change?: LiveChange<any> & { id: string };
    reset?: { id: string; reason: string };
    error?: Partial<ProblemDocument> & { id?: string };
}

/** Has whoever knows `known` heard of everything in `clock`? */
function covers(known: VectorClock, clock: VectorClock): boolean {
    return Object.entries(clock).every(([region, event]) => (known[region] ?? 0) >= event);
}

function join(a: VectorClock, b: VectorClock): VectorClock {
    const joined = { ...a };
    for (const [region, event] of Object.entries(b)) {
        joined[region] = Math.max(joined[region] ?? 0, event);
    }
    return joined;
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
    readonly #holds: boolean; // the states
    readonly #clocks = new Memory<VectorClock>(); // of aggregates that it does not hold
    readonly #events = new Memory<true>();
    #page: State<T>[] = [];
    #forgetful = false; // there are volatile aggregates, which no cursor leads back to
    #settled = false;
    #resolve!: () => void;
    #reject!: (error: Error) => void;

    constructor(
        private readonly id: string,
        private readonly subscribe: Subscribe,
        private readonly handlers: Handlers<T>,
        readonly close: () => void,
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
        const since = this.#forgetful || this.cursor === undefined ? {} : { since: this.cursor };
        this.#page = [];
        if (this.subscribe.since !== undefined && this.subscribe.since !== "now") {
            this.#settle(); // no states come
        }
        return { subscribe: { id: this.id, ...subscribe, ...since } };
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
            if (!snapshot.more) {
                this.#show(this.#page, snapshot.cursor);
            }
        } else if (change !== undefined) {
            const { id: _, ...rest } = change;
            this.#settle();
            this.#apply(rest);
        } else if (reset !== undefined) {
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
            this.#keep(item, item.vectorClock ?? {}); // older nodes send none without a state
        }
        this.cursor = cursor;
        this.#settle();
        this.handlers.snapshot?.(items);
    }

    #keep(item: State<T>, clock: VectorClock): void {
        const name = `${item.aggregateType}/${item.aggregateId}`;
        this.#forgetful ||= Object.keys(clock).length === 0;
        if (this.#holds) {
            this.states.set(name, item);
            this.#clocks.delete(name);
        } else {
            this.#clocks.set(name, clock);
        }
    }

    #apply(change: LiveChange<T>): void {
        const name = `${change.aggregateType}/${change.aggregateId}`;
        const clock = change.vectorClock ?? {};
        const known = this.states.get(name)?.vectorClock ?? this.#clocks.get(name);
        this.cursor = change.cursor;
        if (known !== undefined && Object.keys(clock).length > 0 && covers(known, clock)) {
            return; // it came again
        }
        const events = change.events.filter(({ eventId }) => !this.#events.has(`${name} ${eventId}`)); // one may change several
        const merged = change.merged - (change.events.length - events.length);
        for (const { eventId } of events) {
            this.#events.set(`${name} ${eventId}`, true);
        }
        if (change.deleted) {
            this.states.delete(name);
            this.#clocks.set(name, clock);
        } else {
            const { events: _, merged: __, cursor: ___, ...item } = change;
            this.#keep(item as unknown as State<T>, this.#holds ? clock : join(known ?? {}, clock));
        }
        this.handlers.change?.({ ...change, events, merged });
    }
}
