import type {
    Entries, EntriesWanted, Event, EventBatch, EventOverSeveral, Feed, Free, History, NewEvent, NewEventBatch, NewEventOverSeveral, Op,
    Patch, State, StateList, Subscribe,
} from "./api.js";
import { type Answer, type Call, Http } from "./http.js";
import { type Handlers, Live, type Subscription, type WebSocketType } from "./live.js";
import { Problem } from "./problem.js";
import { type RegionAddress, Regions } from "./regions.js";
import { isRepeatable } from "./repeatable.js";

export type * from "./api.js";
export { NoAnswer, Problem } from "./problem.js";
export type { Answer, Handlers, RegionAddress, Subscription, WebSocketType };

export interface Options {
    /** Addresses of regions, the nearest first. The others are asked while it does not answer. */
    regions: (string | RegionAddress)[];
    /** The token, or what gives one that is still good; it is asked for each request. */
    token?: string | (() => string | Promise<string>);
    /** Milliseconds until a request that nobody answers is given up; 30,000. */
    timeout?: number;
    /** For a Node without one (18 and 20): that of the package `ws`. */
    WebSocket?: WebSocketType;
    fetch?: typeof globalThis.fetch;
}

export interface ReadOptions {
    /** JSON Pointers: of each `state` these fields only. */
    fields?: string[];
    signal?: AbortSignal;
}

/** The headers of a write. */
export interface WriteOptions {
    /** Names this write, so that it counts once however often it is sent. Made for you; null: none, and no repetition. */
    idempotencyKey?: string | null;
    /** Milliseconds that it may wait for other regions. */
    wait?: number;
    /** So many regions have it on disk before it is answered. */
    storedIn?: number;
    signal?: AbortSignal;
}

export interface StateWriteOptions extends WriteOptions {
    ifMatch?: string;
    ifNoneMatch?: "*";
}

/** A state and its `etag`, which a write takes as `baseVersion` or `ifMatch`. */
export type Tagged<T> = State<T> & { etag: string };

/** The state of a game, in the nearest region that answers. One is enough for a program. */
export class GlobalState {
    readonly #regions: Regions;
    readonly #http: Http;
    readonly #live: Live;
    readonly #volatile = new Set<string>(); // types whose writes nobody remembers

    constructor(options: Options) {
        const { token, WebSocket = (globalThis as { WebSocket?: WebSocketType }).WebSocket } = options;
        this.#regions = new Regions(options.regions);
        this.#http = new Http(this.#regions, typeof token === "function" ? token : () => token, options.timeout ?? 30_000,
            options.fetch ?? ((...request) => globalThis.fetch(...request)));
        this.#live = new Live(this.#http, WebSocket);
    }

    /** Stands for all that this client has read and written. Given to another one, that one sees it, too. */
    get causalToken(): string | undefined {
        return this.#regions.causalToken;
    }

    /** What this client has to see from now on. `undefined`: it need not, if a region is lost with what only it had. */
    set causalToken(token: string | undefined) {
        this.#regions.causalToken = token;
    }

    /** An aggregate as it is now; null if there is none. */
    async getState<T = Free>(type: string, id: string, options: ReadOptions = {}): Promise<Tagged<T> | null> {
        try {
            return tagged<T>(await this.#read("GET", pathOf("state", type, id), options));
        } catch (error) {
            if (error instanceof Problem && error.code === "not_found") {
                return null;
            }
            throw error;
        }
    }

    /** All aggregates of a type, page by page. */
    async listStates<T = Free>(type: string, options: ReadOptions & { limit?: number; cursor?: string } = {}):
    Promise<StateList<T>> {
        const { limit, cursor } = options;
        return (await this.#read("GET", pathOf("state", type), options, { limit, cursor })).body as StateList<T>;
    }

    /** Several aggregates as they were together, in the order asked for; null where there is none. */
    async readStates<T = Free>(aggregates: { type: string; id: string }[], options: ReadOptions = {}):
    Promise<(State<T> | null)[]> {
        const answer = await this.#read("POST", "/state/read", options, {}, { aggregates });
        return (answer.body as { items: (State<T> | null)[] }).items;
    }

    /** A page of a leaderboard, set, map, list or log. */
    async getEntries(type: string, id: string, path: string,
        options: EntriesWanted & { signal?: AbortSignal } = {}): Promise<Entries> {
        const { signal, members, ...wanted } = options;
        return (await this.#read("GET", pathOf("state", type, id, "entries"), signal ? { signal } : {},
            { path, ...wanted, members: members?.join(",") })).body as Entries;
    }

    /** Changes fields. Answers the state after it; null where that leaves nothing. */
    async patchState<T = Free>(type: string, id: string, patch: Patch | Op[], options: StateWriteOptions = {}):
    Promise<Tagged<T> | null> {
        const body = Array.isArray(patch) ? { ops: patch } : patch;
        return tagged<T>(await this.#write("PATCH", pathOf("state", type, id), options, body, type));
    }

    /** Makes the aggregate this. `baseVersion`, the `etag` of what you had read, keeps what others wrote since. */
    async putState<T extends object = Free>(type: string, id: string, state: T,
        options: StateWriteOptions & { baseVersion?: string } = {}): Promise<Tagged<T> | null> {
        return tagged<T>(await this.#write("PUT", pathOf("state", type, id), options, state, type));
    }

    /** Takes the aggregate away; false if there was none. */
    async deleteState(type: string, id: string, options: StateWriteOptions & { baseVersion?: string } = {}):
    Promise<boolean> {
        try {
            await this.#write("DELETE", pathOf("state", type, id), options, undefined, type);
            return true;
        } catch (error) {
            if (error instanceof Problem && error.code === "not_found") {
                return false;
            }
            throw error;
        }
    }

    /** Writes an event, one over several aggregates, or a batch. */
    postEvents(events: NewEvent, options?: WriteOptions): Promise<Event>;
    postEvents(events: NewEventOverSeveral, options?: WriteOptions): Promise<EventOverSeveral>;
    postEvents(events: NewEventBatch, options?: WriteOptions): Promise<EventBatch>;
    async postEvents(events: NewEvent | NewEventOverSeveral | NewEventBatch, options: WriteOptions = {}): Promise<unknown> {
        const type = "aggregateType" in events ? events.aggregateType : "";
        return (await this.#write("POST", "/events", options, events, type)).body;
    }

    /** Everything that a region applied, in order, from the cursor `since` on; held back for `wait` milliseconds until
     * there is something. */
    async getFeed(since = "", options: { type?: string; id?: string; wait?: number; limit?: number;
        signal?: AbortSignal } = {}): Promise<Feed> {
        const { signal, ...query } = options;
        return (await this.#read("GET", "/events", signal ? { signal } : {}, { since: since || undefined, ...query }))
            .body as Feed;
    }

    /** What happened to an aggregate. */
    async getHistory(type: string, id: string,
        options: { order?: "asc" | "desc"; limit?: number; cursor?: string; signal?: AbortSignal } = {}): Promise<History> {
        const { order, limit, cursor, signal } = options;
        return (await this.#read("GET", pathOf("events", type, id), signal ? { signal } : {}, { order, limit, cursor }))
            .body as History;
    }

    /** Any other request of the API. POST and PATCH are repeated only if you send an `Idempotency-Key`. */
    request(method: string, path: string, options: Omit<Call, "method" | "path" | "reads" | "repeatable"> = {}): Promise<Answer> {
        return this.#http.send({ ...options, method, path, reads: method === "GET" });
    }

    /** Keeps states up to date, and tells every change once. */
    subscribe<T = Free>(subscribe: Subscribe, handlers: Handlers<T> = {}): Subscription<T> {
        return this.#live.subscribe(subscribe, handlers);
    }

    #read(method: string, path: string, options: ReadOptions, query: Call["query"] = {}, body?: unknown): Promise<Answer> {
        const { fields, signal } = options;
        return this.#http.send({ method, path, query: { ...query, fields: fields?.join(",") }, body, reads: true, signal });
    }

    async #write(method: string, path: string, options: StateWriteOptions & { baseVersion?: string }, body: unknown,
        type: string): Promise<Answer> {
        const { idempotencyKey: key, wait, storedIn, ifMatch, ifNoneMatch, baseVersion, signal } = options;
        const headers = {
            "Wait": wait?.toString(), "Stored-In": storedIn?.toString(),
            "If-Match": ifMatch, "If-None-Match": ifNoneMatch, "Base-Version": baseVersion,
        };
        const repeatable = (method === "PATCH" || method === "POST") && isRepeatable(body);
        const call = { method, path, body, reads: false, repeatable, signal };
        if (key !== undefined || this.#volatile.has(type)) {
            return this.#http.send({ ...call, headers: { ...headers, "Idempotency-Key": key ?? undefined } });
        }
        try {
            return await this.#http.send({ ...call, headers: { ...headers, "Idempotency-Key": newKey() } });
        } catch (error) {
            if (!(error instanceof Problem && error.code === "volatile_type" && error.field === "Idempotency-Key")) {
                throw error;
            }
            if (type !== "") {
                this.#volatile.add(type);
            }
            return this.#http.send({ ...call, headers });
        }
    }
}

const random = (): string => Math.random().toString(36).slice(2);
const program = `${Date.now().toString(36)}-${random()}${random()}`;
let keys = 0;

/** Unique, which is all that it has to be; so it needs no `crypto`, which Node 18 and pages without TLS lack. */
function newKey(): string {
    return `${program}-${++keys}`;
}

function pathOf(...parts: string[]): string {
    return "/" + parts.map(encodeURIComponent).join("/");
}

/** A write that leaves no aggregate is answered without one. */
function tagged<T>(answer: Answer): Tagged<T> | null {
    const exists = answer.status !== 204 && "state" in (answer.body as object); // a patch with `once` always has a body
    return exists ? { ...(answer.body as State<T>), etag: answer.headers.get("ETag") ?? "" } : null;
}
