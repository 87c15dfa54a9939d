import type {
    CreatingEvent, CreatingEventBatch, CreatingEventOverSeveral,
    Entries, EntriesWanted, Event, EventBatch, EventOverSeveral, Feed, Free, History, Int, NewEvent, NewEventBatch,
    NewEventOverSeveral, Op, Patch, State, StateList, Subscribe,
} from "./api.js";
import { type Arguments, type CallOptions, Calls, type Methods, type OperationId, type RequestOptions } from "./calls.js";
import type { WebSocketType } from "./connection.js";
import { eachShard, type EachShardOptions, type ShardPosition } from "./each_shard.js";
import type { Operations } from "./generated/operations.js";
import type { PastState } from "./generated/schemas.js";
import { Layout, type Shard, SHARDS_MAX } from "./layout.js";
import { Live } from "./live.js";
import type { Reply } from "./outcome.js";
import { platformFetch } from "./platform_fetch.js";
import { Problem } from "./problem.js";
import { type RegionAddress, Regions } from "./regions.js";
import { Keys, Retries } from "./retries.js";
import { Shards } from "./shards.js";
import type { Handlers, Subscription } from "./subscribed.js";
import { DISCOVERY, Transport } from "./transport.js";
import { work, type WorkEvent, type WorkHandler, type WorkOptions } from "./worker.js";

export type * from "./api.js";
export type * as Api from "./generated/schemas.js";
export { parseJson, stringifyJson } from "./json.js";
export { type Condition, op, pointer } from "./ops.js";
export { playerId } from "./player_id.js";
export { NoAnswer, Problem } from "./problem.js";
export type {
    Arguments, CallOptions, EachShardOptions, Handlers, Methods, OperationId, Operations, RegionAddress, RequestOptions,
    ShardPosition, Subscription, WebSocketType, WorkEvent, WorkHandler, WorkOptions,
};

export interface Options {
    /** The addresses of the regions, nearest first. The client fails over to the others. */
    regions: (string | RegionAddress)[];
    /** The access token, or a function that returns a valid one. The function is called for each attempt. */
    token?: string | (() => string | Promise<string>);
    /** Milliseconds after which a call without a final response fails (default 30,000). */
    timeout?: number;
    /** Replaces the platform's class, for example with that of the package `ws`. */
    WebSocket?: WebSocketType;
    fetch?: typeof globalThis.fetch;
    /** With "websocket", requests use the WebSocket where possible. That is the default unless `fetch` is given. */
    requests?: "websocket" | "http";
    /** By default, the client learns the number of shards from responses, and follows splits. With "auto", it also asks
     * before its first call. A number fixes it. With shards, `regions` lists their routers. */
    shards?: number | "auto" | undefined;
}

export interface Answer<Body = unknown> {
    status: number;
    headers: Headers;
    body: Body;
}

export interface ReadOptions extends CallOptions {
    /** JSON Pointers. Each `state` contains only these fields. */
    fields?: string[];
    /** Truncates each object and array of a `state` to this number of entries. */
    outline?: number;
}

export interface WriteOptions extends CallOptions {
    /** Makes the write safe to retry. The client generates a key by default; null disables it. */
    idempotencyKey?: string | null;
    /** Milliseconds for which the write may wait for other regions. */
    wait?: number;
    /** The number of regions that must have the write on disk before the response. */
    storedIn?: number;
    /**
     * With "borrow", the write returns each home that it acquires to the region that had it. With "claim", the homes
     * of a server's write stay in the region that applies it, if it succeeds.
     */
    home?: "borrow" | "claim";
    /** "retry" marks the resend of a write that another client may have sent with this key. */
    prefer?: Required<ReturnOptions>["prefer"];
}

export interface StateWriteOptions extends WriteOptions {
    ifMatch?: string;
    ifNoneMatch?: "*";
}

export interface ActionOptions extends WriteOptions {
    /** The player id for which a server calls the action. */
    player?: string;
    /** Returns the event without writing it. Only a server may set this. */
    dryRun?: boolean;
}

export interface ActionReply<Result = unknown> {
    /** What the function returned. It is null if the function returned nothing, or if `resultGone` is true. */
    result: Result;
    /** Absent if the call wrote nothing. */
    eventId?: string;
    /** An earlier attempt was applied, but this region no longer has its result. */
    resultGone: boolean;
    /** The response is that of an earlier attempt with the same idempotency key. */
    replayed: boolean;
    /** The event that a dry run would have written. */
    event?: Free;
}

/** Limits the state that a write returns. */
export interface ReturnOptions {
    /** JSON Pointers. The returned `state` contains only these fields. */
    fields?: string[];
    /**
     * With "return=minimal", the write returns null instead of the state. With "return=representation", a score or an
     * append also returns a state above 64 KiB.
     */
    prefer?: "retry" | `return=${"minimal" | "representation"}${"" | ", retry"}`;
}

/** A state and its `etag`, which a write takes as `baseVersion` or `ifMatch`. */
export type Tagged<T> = State<T> & {
    etag: string;
    /** The write only scored or appended, and the state exceeds 64 KiB. Reading `state` or `conflicts` then throws. */
    stateOmitted?: true;
};

/** The members that a state has only if it was read with `at` or `atVersion`. */
export type PastMembers = Partial<Omit<PastState, keyof State>>;

/** The arguments of an operation, except those that a method takes by position. */
type Rest<K extends OperationId, Given extends string = never> = Omit<Arguments<K>, "type" | "id" | Given>;

/** The internal option with which `shard()` creates a client on existing connections. */
const SHARDS = Symbol("shards");

/** A client of all regions. A program needs only one. */
export class GlobalState {
    /** Every operation of the OpenAPI document, by `operationId`: `api.putSchema({ type, body })`. */
    readonly api: Methods;
    readonly #shards: Shards;
    readonly #shardClients = new Map<Shard, GlobalState>();
    readonly #calls: Calls;

    constructor(options: Options) {
        this.#shards = (options as { [SHARDS]?: Shards })[SHARDS] ?? shardsOf(options);
        this.#calls = new Calls(this.#shards);
        this.api = this.#calls.methods;
    }

    /** The number of shards that was given, or that the client has learned so far. It is 1 without shards. */
    get shardCount(): number {
        return this.#shards.all.length;
    }

    /** Returns `shardCount`. Unless that is fixed, it first asks a region for the current number. */
    async discoverShards({ signal, timeout }: Pick<CallOptions, "signal" | "timeout"> = {}): Promise<number> {
        const { layout } = this.#shards;
        if (layout.isAuto) {
            await layout.first.retries.send({ ...DISCOVERY, signal, timeout });
            layout.needsDiscovery = false;
        }
        return this.shardCount;
    }

    /** Returns the number of the shard that has the aggregates with this id. */
    shardOf(id: string): number {
        return this.#shards.indexOf(id);
    }

    /** Returns a client that sends all calls to one shard. It shares this client's connections and causal tokens. */
    shard(index: number): GlobalState {
        return this.#clientOf(this.#shards.at(index));
    }

    /** Runs `task` concurrently on all shards, for example to read a list or a feed. If a split interrupts a task, the
     * task runs again on each successor, with the `position.cursor` that it has reached. The first other error aborts
     * the signals of all tasks, and is thrown when they have ended. */
    eachShard(task: (shard: GlobalState, position: ShardPosition, signal: AbortSignal) => Promise<unknown>,
        options: EachShardOptions = {}): Promise<void> {
        return eachShard(this.#shards, async (shard, ...rest) => task(this.#clientOf(shard), ...rest), options);
    }

    #clientOf(shard: Shard): GlobalState {
        const options = { regions: [], [SHARDS]: new Shards(this.#shards.layout, shard) };
        const client = shard === this.#shards.only ? this : this.#shardClients.get(shard) ?? new GlobalState(options);
        this.#shardClients.set(shard, client);
        return client;
    }

    /** The newest causal token. A client that is given this token reads this client's writes. */
    get causalToken(): string | undefined {
        return this.#shards.causalToken;
    }

    /** Adds a causal token. `undefined` clears all tokens, so that calls stop waiting for earlier writes. */
    set causalToken(token: string | undefined) {
        this.#shards.causalToken = token;
    }

    /** Reads an aggregate, or its past with `at` or `atVersion`. Returns null if it does not exist. */
    async getState<T = Free>(type: string, id: string, options: Rest<"getState", "ifMatch" | "ifNoneMatch"> = {}):
    Promise<(Tagged<T> & PastMembers) | null> {
        const args = { type, id, ifMatch: undefined, ifNoneMatch: undefined };
        const reply = await unlessMissing(this.#invoke("getState", options, args));
        return reply && tagged<T>(reply);
    }

    /** Returns a page of the aggregates of a type. `where` and `order` search the type's indexed fields. */
    async listStates<T = Free>(type: string, options: Rest<"listStates", "count"> = {}): Promise<StateList<T>> {
        return (await this.#invoke("listStates", options, { type })).body as StateList<T>;
    }

    /** Reads several aggregates from one consistent snapshot, in the given order. A missing one is null. */
    async readStates<T = Free>(aggregates: { type: string; id: string }[], options: ReadOptions = {}):
    Promise<(State<T> | null)[]> {
        const reply = await this.#invoke("readStates", options, { body: { aggregates } });
        return (reply.body as { items: (State<T> | null)[] }).items.map((item) => item && withConflicts(item));
    }

    /** Returns a page of a leaderboard, set, map, list or log. */
    async getEntries<N extends Int = number>(type: string, id: string, path: string,
        options: EntriesWanted & CallOptions = {}): Promise<Entries<N>> {
        return (await this.#invoke("getEntries", options, { type, id, path })).body as Entries<N>;
    }

    /** Creates an aggregate. The node chooses its `aggregateId`, which begins with `prefix`. */
    async createState<T extends object = Free>(type: string, state: T,
        options: WriteOptions & { prefix?: string; fields?: string[] } = {}): Promise<Tagged<T>> {
        const created = tagged<T>(await this.#calls.invoke("createState", { ...options, type, body: state }));
        if (created === null) {
            throw new TypeError("createState: the state is empty; give at least one field, such as { level: 1 }");
        }
        return created;
    }

    /** Applies operations. Returns the resulting state, or null if the aggregate does not exist afterward. */
    async patchState<T = Free>(type: string, id: string, patch: Patch<Int> | Op<Int>[],
        options: StateWriteOptions & ReturnOptions = {}): Promise<Tagged<T> | null> {
        const body = Array.isArray(patch) ? { ops: patch } : patch;
        return tagged<T>(await this.#invoke("patchState", options, { type, id, body }));
    }

    /** Replaces the state. With `baseVersion`, the `etag` of the state that you read, later changes are preserved. */
    async putState<T extends object = Free>(type: string, id: string, state: T,
        options: StateWriteOptions & ReturnOptions & { baseVersion?: string } = {}): Promise<Tagged<T> | null> {
        return tagged<T>(await this.#invoke("putState", options, { type, id, body: state }));
    }

    /** Deletes an aggregate. Returns false if it did not exist. */
    async deleteState(type: string, id: string, options: StateWriteOptions & { baseVersion?: string } = {}):
    Promise<boolean> {
        return await unlessMissing(this.#invoke("deleteState", options, { type, id })) !== null;
    }

    /** Writes an event of one aggregate, an event of several aggregates, or a batch. */
    postEvents(events: NewEvent<Int>, options?: WriteOptions): Promise<Event>;
    postEvents(events: NewEventOverSeveral<Int>, options?: WriteOptions): Promise<EventOverSeveral>;
    postEvents(events: CreatingEvent<Int>, options?: WriteOptions): Promise<Event>;
    postEvents(events: CreatingEventOverSeveral<Int>, options?: WriteOptions): Promise<EventOverSeveral>;
    postEvents(events: CreatingEventBatch<Int>, options?: WriteOptions): Promise<EventBatch>;
    postEvents(events: NewEventBatch<Int>, options?: WriteOptions): Promise<EventBatch>;
    async postEvents(events: object, options: WriteOptions = {}): Promise<unknown> {
        return (await this.#invoke("postEvents", options, { body: events })).body;
    }

    /** Calls an action, which takes effect at most once. `ctx.reject` causes a `Problem` with its `reason`. */
    async callAction<Result = unknown>(name: string, args: object = {}, options: ActionOptions = {}):
    Promise<ActionReply<Result>> {
        const { headers, body } = await this.#calls.invoke("callAction", { ...options, action: name, body: args });
        const replayed = headers["idempotency-replayed"] === "true";
        return { result: null as Result, resultGone: false, replayed, ...body as object };
    }

    /** Returns the events that a region applied after the cursor `since`, waiting up to `wait` milliseconds for one. */
    async getFeed(since = "", options: Omit<Arguments<"getFeed">, "since"> = {}): Promise<Feed> {
        return (await this.#invoke("getFeed", { since: since || undefined, ...options }, {})).body as Feed;
    }

    /** Returns a page of the events of an aggregate. */
    async getHistory(type: string, id: string, options: Rest<"getHistory"> = {}): Promise<History> {
        return (await this.#invoke("getHistory", options, { type, id })).body as History;
    }

    /** Returns the access token's subject, and its player id if it is a player token. */
    async getMe(options: Pick<CallOptions, "signal" | "timeout" | "via"> = {}):
    Promise<{ subject: string; playerId?: string }> {
        return (await this.#calls.request("GET", "/me", options)).body as { subject: string; playerId?: string };
    }

    /** Like the methods of `api`, but also returns the status and the headers. */
    async call<K extends OperationId>(operation: K, args: Arguments<K>): Promise<Answer<Operations[K]["result"]>> {
        return answerOf(await this.#calls.invoke(operation, args)) as Answer<Operations[K]["result"]>;
    }

    /** Sends any request. If a POST or PATCH may have been applied, it is retried only with an `Idempotency-Key`. */
    async request(method: string, path: string, options: RequestOptions = {}): Promise<Answer> {
        return answerOf(await this.#calls.request(method, path, options));
    }

    /** Starts a live query, which keeps its states up to date and reports each change once. */
    subscribe<T = Free>(subscribe: Subscribe, handlers: Handlers<T> = {}): Subscription<T> {
        return this.#shards.forQuery(subscribe).live.subscribe(subscribe, handlers);
    }

    /** Calls `handler` for each event of a subscription, at least once. An event is redelivered if the handler throws.
     * Resolves after `signal` aborts, and rejects if the node rejects the worker. */
    work(subscription: string, handler: WorkHandler, options: WorkOptions = {}): Promise<void> {
        return work(this.#shards, subscription, handler, options);
    }

    /** Ends all live queries and closes the WebSockets. Calls in progress and later calls use HTTP. */
    close(): void {
        this.#shards.close();
    }

    #invoke(id: OperationId, options: object, args: object): Promise<Reply> {
        return this.#calls.invoke(id, { ...options, ...args });
    }
}

function shardsOf(options: Options): Shards {
    const { token, shards: count, WebSocket = (globalThis as { WebSocket?: WebSocketType }).WebSocket } = options;
    const { requests = options.fetch === undefined ? "websocket" : "http" } = options;
    if (requests !== "websocket" && requests !== "http") {
        throw new TypeError('requests: must be "websocket" or "http"');
    }
    const isAuto = count === undefined || count === "auto";
    if (!isAuto && !(Number.isInteger(count) && count >= 1 && count <= SHARDS_MAX)) {
        throw new TypeError(`shards: must be an integer from 1 to ${SHARDS_MAX}, such as 3, or "auto"`);
    }
    const keys = new Keys();
    const layout = new Layout(isAuto ? 0 : count, isAuto, (place, owner) => {
        const regions = new Regions(options.regions);
        const streams = owner.retired[0]?.transport.streamsRequests ?? requests === "websocket"; // false after close()
        const transport = new Transport(regions, typeof token === "function" ? token : () => token ?? undefined,
            options.fetch ?? platformFetch, WebSocket, streams, place, owner);
        const retries = new Retries(regions, transport, options.timeout ?? 30_000, isAuto ? keys : new Keys(), owner);
        const live = new Live(regions, transport, (subscribe) => new Shards(owner, shard).forQuery(subscribe).live);
        const shard: Shard = { ...place, regions, transport, retries, live, volatile: new Set() };
        return shard;
    });
    layout.needsDiscovery = count === "auto";
    return new Shards(layout, layout.count === 0 ? layout.first : undefined);
}

async function unlessMissing(reply: Promise<Reply>): Promise<Reply | null> {
    try {
        return await reply;
    } catch (error) {
        if (error instanceof Problem && error.code === "not_found") {
            return null;
        }
        throw error;
    }
}

function answerOf({ status, headers, body }: Reply): Answer {
    return { status, headers: new Headers(headers), body };
}

/** The node sends no `conflicts` to a player. */
function withConflicts<T>(state: State<T>): State<T> {
    state.conflicts ??= [];
    return state;
}

/** A patch with `once` has a response body even if it has no state. */
function tagged<T>({ headers, body }: Reply): Tagged<T> | null {
    const etag = headers["etag"] ?? "";
    if (typeof body !== "object" || body === null) {
        return null;
    }
    if ("stateOmitted" in body) {
        return Object.defineProperties({ ...body, etag }, { state: OMITTED, conflicts: OMITTED }) as Tagged<T>;
    }
    return "state" in body ? { ...withConflicts(body as State<T>), etag } : null;
}

const OMITTED: PropertyDescriptor = {
    get() {
        throw new TypeError('the write succeeded, but omitted its large state: pass prefer: "return=representation"');
    },
};
