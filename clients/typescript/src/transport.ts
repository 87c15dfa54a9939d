// Makes one attempt of a call in one region, over the region's WebSocket or over HTTP, and records causal tokens.
import type { ProblemDocument } from "./api.js";
import { Connection, type WebSocketType } from "./connection.js";
import { parseJson } from "./json.js";
import type { Layout, Place, Shard } from "./layout.js";
import { classify, type Outcome, type Reply, wasSent } from "./outcome.js";
import { Problem, problem } from "./problem.js";
import type { Region, Regions } from "./regions.js";
import { Slots } from "./slots.js";
import { abortReason, jittered, throwIfAborted, within } from "./timing.js";

const ATTEMPT_MS = 5000; // in addition to the call's wait
const IMPATIENT_CALLS = 4; // after an idle time, these calls use HTTP while the WebSocket opens again
const WAY_BACK_MAX_MS = 1000;
const QUESTION_MS = 2000; // the timeout of a question for an heir or for room
const ANSWER_MS = 1000; // for how long an answer about the heir serves other calls
const FAILED_OVER_MS = 30_000; // the suspension of a region that the other regions cannot reach either
const REOPEN_MS = 250; // after a WebSocket that served no requests; doubled each time
const REOPEN_MAX_MS = 30_000;
const REPLACED_MS = 1000; // doubled for each replacement
const REPLACED_MEMORY_MS = 300_000;

export type TokenSource = () => string | undefined | Promise<string | undefined>;

export interface Call {
    method: string;
    /** The path with its query. */
    target: string;
    headers: Record<string, string>;
    /** JSON text. */
    body?: string | undefined;
    /** The time for which the call asks the node to wait. */
    waitMs: number;
    /** The call changes nothing. */
    reads: boolean;
    /** The call can be retried in the same region after an uncertain attempt. */
    idempotent: boolean;
    /** The call can be retried in any region after an uncertain attempt. */
    repeatable?: boolean;
    /** The call runs an action. */
    isAction?: boolean;
    /** The call is a `take` or `done`. */
    isWorker?: boolean;
    /** The call waits for events, and does not count against the limit of HTTP attempts. */
    isLongPoll?: boolean;
    /** A WebSocket can carry the call. */
    streamable?: boolean;
    /** The call asks for the number of shards. */
    discovers?: boolean;
    /** Only the Idempotency-Region of the response counts. */
    asksName?: boolean;
    /** Returns the shard that continues the call after a split. */
    follow?(call: Call): Promise<Shard>;
    /** The only region that may receive the call. */
    region?: Region | undefined;
    timeout?: number | undefined;
    signal?: AbortSignal | undefined;
}

/** The Idempotency-Region of a write. If it is undefined, the next attempt takes the name of its region. */
export interface Fence {
    name: string | undefined;
}

/** The region that decides an uncertain write for `name`, or undefined if none does yet. */
interface Answer {
    name: string;
    decider: Region | undefined;
    at: number;
}

const READ = { method: "POST", headers: {}, waitMs: 0, reads: true, idempotent: true };
const CATCH_UP: Call = { ...READ, target: "/state/read", body: '{"aggregates":[]}' };
const ROOM: Call = { ...CATCH_UP, headers: { Prefer: "room" }, asksName: true };
const NAME: Call = { ...CATCH_UP, asksName: true };
const TICKET: Call = { ...READ, target: "/stream/ticket" };
export const DISCOVERY: Call = { ...READ, method: "GET", target: "/health", discovers: true };
const STREAM: Call = { ...READ, method: "GET", target: "/stream" };

/** The transport's state for one region. */
class Link {
    connection: Connection | undefined;
    failures = 0;
    reopensAt = 0;
    /** The idle time after which the previous connection was closed, or 0 if it ended for another reason. */
    idleMs = 0;
    lastCallAt = 0;
    /** The number of further calls that do not wait for the WebSocket. */
    impatient = 0;
    readonly slots = new Slots();
    naming: Promise<Outcome> | undefined;
    readonly catchingUp = new Map<string, Promise<Outcome>>(); // by causal token
    /** The question for the region's heir that is in progress, and the latest answer. */
    question: Promise<Answer> | undefined;
    answer: Answer | undefined;
}

export class Transport {
    readonly #links = new Map<Region, Link>();
    #replacements = 0;
    #replacedUntil = 0;

    constructor(
        private readonly regions: Regions,
        readonly token: TokenSource,
        private readonly fetch: typeof globalThis.fetch,
        readonly WebSocket: WebSocketType | undefined,
        public streamsRequests: boolean,
        private readonly shard: Place,
        private readonly layout: Layout,
    ) {}

    /** True if the shard was split. */
    get isRetired(): boolean {
        return this.shard.count !== this.layout.count;
    }

    /** The value of the `Shard` header of requests. A router rejects "I/N" if it has another N. */
    get shardName(): string | undefined {
        const { index, count } = this.shard;
        return count === 0 ? undefined : this.layout.isAuto ? `${index}/${count}` : String(index);
    }

    discover(region: number): Promise<Outcome> {
        return this.#exchange(this.regions.find(region), DISCOVERY, undefined, undefined, Infinity);
    }

    /** Positive while no WebSocket may open, because the node has replaced one with another of the same player. */
    get replacedMs(): number {
        return this.#replacedUntil - Date.now();
    }

    /** Closes the WebSockets. Later calls use HTTP. */
    close(): void {
        this.streamsRequests = false;
        for (const { connection } of this.#links.values()) {
            connection?.close();
        }
    }

    /** Returns the region's connection, which may still be opening. */
    connect(region: Region, WebSocket: WebSocketType): Connection {
        const link = this.#link(region);
        return link.connection ??= new Connection(region, {
            WebSocket,
            token: this.token,
            ticket: (token, signal) => this.attempt(region, { ...TICKET, signal }, token, Date.now() + ATTEMPT_MS),
            isMissing: (signal) => this.#lacksStream(region, signal),
            requests: this.streamsRequests,
            shard: this.shardName,
            ended: ({ served, idleMs, replaced }) => {
                if (replaced) {
                    this.#delayReopening();
                }
                link.connection = undefined;
                link.idleMs = idleMs;
                link.impatient = !served ? Infinity : idleMs > 0 ? IMPATIENT_CALLS : 0;
                link.failures = served ? 0 : link.failures + 1;
                link.reopensAt = served ? 0 : Date.now() + Math.min(REOPEN_MAX_MS, REOPEN_MS * 2 ** link.failures);
            },
        });
    }

    /** Rejects only if the call is canceled before it is sent. */
    async attempt(region: Region, call: Call, token: string | undefined, end: number, fence?: Fence): Promise<Outcome> {
        if (call.discovers) {
            return this.#exchange(region, call, undefined, undefined, end);
        }
        const [carried, ...others] = this.regions.foreign(region);
        for (const causal of others) { // a request carries only one causal token
            const outcome = await within(this.#catchUp(region, causal, token), end - Date.now(), call.signal)
                ?? unsent(region);
            if ("error" in outcome) {
                return { ...outcome, unsure: false };
            }
        }
        const [link, { restsUntil }] = [this.#link(region), region];
        const hasFailed = (): boolean => region.restsUntil > restsUntil || (this.isRetired && !!call.follow);
        const connection = call.streamable ? this.#connectionFor(region) : undefined;
        if (connection?.serves(token)) {
            link.impatient = 0;
        } else if (connection !== undefined) {
            const prepared = connection.prepare(token);
            if (link.impatient-- <= 0) {
                await within(prepared, (end - Date.now()) / 4, call.signal);
            }
        }
        if (fence !== undefined && fence.name === undefined && region.name === undefined && !hasFailed()) {
            link.naming ??= this.#exchange(region, NAME, token, undefined, Infinity)
                .finally(() => (link.naming = undefined));
            const outcome = await within(link.naming, end - Date.now(), call.signal) ?? unsent(region);
            if ("error" in outcome) {
                return { ...outcome, unsure: false };
            }
        }
        // A ticket does not queue, because the WebSocket relieves the queue.
        const queues = !connection?.serves(token) && !call.isLongPoll && call.target !== TICKET.target;
        if (queues && (hasFailed() || !await link.slots.take((end - Date.now()) * 0.8, call.signal))) {
            return unsent(region);
        }
        try {
            throwIfAborted(call.signal);
            const name = fence === undefined ? undefined : fence.name ??= region.name;
            const named = name ? { ...call, headers: { "Idempotency-Region": name, ...call.headers } } : call;
            const socket = connection?.serves(token) ? connection : undefined;
            return hasFailed() ? unsent(region) : await this.#exchange(region, named, token, carried, end, socket);
        } finally {
            if (queues) {
                link.slots.release();
            }
        }
    }

    /** Returns the region that decides an uncertain write of `pinned` for `name`, or undefined if none does yet. Calls
     * share the question, but use only an answer that has arrived after `since`. */
    async findDecider(pinned: Region, name: string, since: number, call: Call, token: string | undefined, end: number):
    Promise<Region | undefined> {
        const link = this.#link(pinned);
        let answer = link.answer && link.answer.at > Math.max(since, Date.now() - ANSWER_MS) ? link.answer : undefined;
        while (answer?.name !== name) {
            link.question ??= this.#askForHeir(pinned, name, token).finally(() => (link.question = undefined));
            if ((answer = await within(link.question, end - Date.now(), call.signal)) === undefined) {
                return undefined;
            }
        }
        return answer.decider;
    }

    /** May ask another region for room, in the background, after an attempt in `region`. */
    reviewLoad(region: Region, outcome: Outcome, token: string | undefined): void {
        const { load } = this.regions;
        const isRejected = "error" in outcome && outcome.isLoad === true;
        const other = region === this.regions.choose() ? load.candidate(region.index, isRejected) : undefined;
        if (other !== undefined) {
            this.#exchange(this.regions.find(other), ROOM, token, undefined, Date.now() + QUESTION_MS)
                .then((answer) => "reply" in answer && load.prefer(other), () => {});
        }
    }

    async #askForHeir(pinned: Region, name: string, token: string | undefined): Promise<Answer> {
        const ask = { ...NAME, headers: { "Idempotency-Region": name } };
        let decider: Region | undefined = pinned;
        for (const region of this.regions.all.filter((each) => each !== pinned)) {
            const outcome = await this.#exchange(region, ask, token, undefined, Date.now() + QUESTION_MS);
            const { failover } = ("reply" in outcome && outcome.reply.body || {}) as { failover?: string };
            decider = "error" in outcome ? decider : failover === "heir" ? region : failover ? undefined : pinned;
            if (decider !== undefined && !("error" in outcome)) {
                break;
            }
        }
        if (decider !== pinned) {
            pinned.failed(FAILED_OVER_MS);
        }
        return this.#link(pinned).answer = { name, decider, at: Date.now() };
    }

    /** A successful connection does not reset the delay, or a player's clients would replace each other endlessly. */
    #delayReopening(): void {
        this.#replacements = -this.replacedMs > REPLACED_MEMORY_MS ? 0 : this.#replacements + 1;
        this.#replacedUntil = Date.now() + jittered(Math.min(REOPEN_MAX_MS, REPLACED_MS * 2 ** this.#replacements));
    }

    /** A WebSocket does not report the status of its handshake, so a plain request asks if the route exists. A node
     * that serves it also returns 404, but with a `field`. */
    async #lacksStream(region: Region, signal: AbortSignal): Promise<boolean> {
        // With a token, a browser would send a preflight request, which fails for a route that does not exist.
        const reply = await this.#fetch(region, { ...STREAM, signal }, {}, undefined, ATTEMPT_MS).catch(() => undefined);
        const { code, field } = (reply?.body ?? {}) as Record<string, unknown>;
        return code === "unknown_route" && field === undefined;
    }

    #link(region: Region): Link {
        return this.#links.get(region) ?? this.#links.set(region, new Link()).get(region) as Link;
    }

    /** Concurrent calls share the request, because a failover can leave hundreds of calls with hundreds of tokens. */
    #catchUp(region: Region, causal: string, token: string | undefined): Promise<Outcome> {
        const { catchingUp } = this.#link(region);
        const outcome = catchingUp.get(causal) ??
            this.#exchange(region, CATCH_UP, token, causal, Infinity).finally(() => catchingUp.delete(causal));
        catchingUp.set(causal, outcome);
        return outcome;
    }

    /** Opens no WebSocket during the backoff after a failure, or for calls so rare that it would be closed as idle. */
    #connectionFor(region: Region): Connection | undefined {
        if (!this.streamsRequests || this.WebSocket === undefined) {
            return undefined;
        }
        const link = this.#link(region);
        const now = Date.now();
        const rare = link.idleMs > 0 && now - link.lastCallAt >= link.idleMs;
        link.lastCallAt = now;
        const waits = now < link.reopensAt || this.replacedMs > 0;
        return link.connection ?? (rare || waits ? undefined : this.connect(region, this.WebSocket));
    }

    async #exchange(region: Region, call: Call, token: string | undefined, carried: string | undefined, end: number,
        connection?: Connection): Promise<Outcome> {
        const headers: Call["headers"] =
            carried === undefined ? { ...call.headers } : { ...call.headers, "Causal-Token": carried };
        const ms = Math.max(1, Math.min(ATTEMPT_MS + call.waitMs, end - Date.now()));
        // In a browser, the header needs a preflight request, which a token causes anyway.
        if (connection !== undefined || !("origin" in globalThis) || token || call === ROOM) {
            const deadline = `deadline=${Math.ceil(ms - Math.min(WAY_BACK_MAX_MS, ms / 5))}`;
            headers["Prefer"] = headers["Prefer"] ? `${headers["Prefer"]}, ${deadline}` : deadline;
        }
        const sentAt = this.regions.tick();
        let reply;
        try {
            reply = await (connection?.request(call, headers, ms) ?? this.#fetch(region, call, headers, token, ms));
        } catch (error) {
            const isExcused = wasSent(error) && this.regions.load.isOverloaded(region.index);
            // A connection that ends suspends the region itself.
            if (!call.signal?.aborted && !connection?.hasEnded && !isExcused) {
                region.failed();
            }
            return { error, unsure: wasSent(error), pauseMs: 0 };
        }
        region.name = reply.headers["idempotency-region"] ?? region.name;
        if (call.isAction && reply.status < 400 && typeof reply.body !== "object") { // from a proxy
            region.failed();
            return { error: new Error(`the response of ${region.url} is not JSON`), unsure: true, pauseMs: 0 };
        }
        const { code, causalToken: rest } = (reply.status === 409 && reply.body || {}) as Partial<ProblemDocument>;
        if (code === "causal_token_lost" && carried !== undefined && rest && rest !== carried) {
            const error = new Problem(reply.body as ProblemDocument);
            this.regions.repair(carried, rest, error);
            return { error, unsure: false, pauseMs: 0, isRepaired: true };
        }
        const named = reply.headers["shard"];
        const isForeign = this.layout.isAuto && named !== undefined && named !== this.shardName;
        const owner = isForeign && (reply.status < 500 || call.discovers) ? this.layout.learn(named) : undefined;
        const causal = call.asksName ? undefined : reply.headers["causal-token"];
        if (causal !== undefined && !isForeign && !this.isRetired) {
            this.regions.note(region, causal, sentAt, reply.status < 400 ? carried : undefined);
        } else if (causal !== undefined) { // from a successor, or a late response of the predecessor
            for (const { regions } of owner ? [owner] : isForeign ? [] : this.layout.within(this.shard)) {
                regions.note(regions.find(region.index), causal, 0, undefined);
            }
        }
        const outcome = this.#classify(region, call, reply);
        if ("error" in outcome && outcome.isLoad) {
            this.regions.load.note(region.index, outcome.pauseMs);
        }
        if (call.asksName && !("error" in outcome)) {
            region.name ??= "";
        }
        if (!this.layout.isAuto || call.discovers || !isMisrouted(call, outcome, named, isForeign)) {
            return outcome;
        }
        if (!this.isRetired) {
            region.failed();
            await within(this.layout.discover(region), end - Date.now(), call.signal).catch(() => {});
        }
        return { error: new Error(`${region.url} has another number of shards`), unsure: false, pauseMs: 0 };
    }

    #classify(region: Region, call: Call, reply: Reply): Outcome {
        const rejection = call.reads && reply.status < 400 ? this.#wrongShard(reply) : undefined;
        if (rejection !== undefined) {
            return { rejection };
        }
        // A health route reports an unhealthy node with status 503 and its usual body.
        const isHealth = call.target.startsWith("/health") && typeof (reply.body as Health)?.status === "string";
        return isHealth && call.region !== undefined ? { reply } : classify(region, reply);
    }

    #wrongShard({ headers: { shard: actual } }: Reply): Error | undefined {
        const expected = `${this.shard.index}/${this.shard.count}`;
        return this.shard.count === 0 || actual === undefined || actual === expected ? undefined
            : problem(421, "wrong_shard", `the node is shard ${actual}, not ${expected}; check the option "shards"`);
    }

    async #fetch(region: Region, call: Call, headers: Record<string, string>, token: string | undefined, ms: number):
    Promise<Reply> {
        const abort = new AbortController();
        const stop = (): void => abort.abort(abortReason(call.signal));
        const timer = setTimeout(() => abort.abort(new Error(`${region.url} does not respond`)), ms);
        call.signal?.addEventListener("abort", stop, { once: true });
        try {
            const response = await this.fetch(region.url + call.target, {
                method: call.method,
                headers: {
                    ...headers,
                    ...(this.shardName === undefined ? {} : { Shard: this.shardName }),
                    ...(token ? { Authorization: `Bearer ${token}` } : {}),
                    ...(call.body === undefined ? {} : { "Content-Type": "application/json" }),
                },
                signal: abort.signal,
                ...(call.body === undefined ? {} : { body: call.body }),
            });
            const text = await response.text();
            const reply: Reply = { status: response.status, headers: {}, body: undefined };
            response.headers.forEach((value, name) => {
                reply.headers[name] = value;
            });
            if (text !== "") {
                const isJson = /^application\/(problem\+)?json/.test(reply.headers["content-type"] ?? "");
                reply.body = isJson ? parseJson(text) : text;
            }
            return reply;
        } finally {
            clearTimeout(timer);
            call.signal?.removeEventListener("abort", stop);
        }
    }
}

function unsent(region: Region): Outcome {
    return { error: new Error(`${region.url} does not respond`), unsure: false, pauseMs: 0 };
}

type Health = { status?: unknown } | undefined;

/** True if the response shows that the region has another number of shards. `named` is its `Shard` header. */
function isMisrouted(call: Call, outcome: Outcome, named: string | undefined, isForeign: boolean): boolean {
    if (!("rejection" in outcome)) {
        return isForeign && call.reads && "reply" in outcome;
    }
    const code = outcome.rejection instanceof Problem ? outcome.rejection.code : "";
    return named === undefined ? code === "wrong_shard" || code === "shard_required" : isForeign;
}
