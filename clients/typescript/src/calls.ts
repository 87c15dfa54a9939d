// Turns an operation of the API and its arguments into a call: validates the arguments, and adds the idempotency key.
import { type Operations, ROUTES } from "./generated/operations.js";
import { stringifyJson } from "./json.js";
import type { Reply } from "./outcome.js";
import { NoAnswer, Problem } from "./problem.js";
import { isRepeatable } from "./repeatable.js";
import type { Retries } from "./retries.js";
import { Shards } from "./shards.js";
import type { Call } from "./transport.js";

const STREAM_BODY_MAX = 65_536; // characters; an oversized message would close the WebSocket for all calls
const STREAM_ROUTE = new RegExp(`^(${[
    "(GET|PUT|PATCH|DELETE) /state/[^/]+/[^/]+", "GET /state/[^/]+/[^/]+/entries", "(GET|POST) /state/[^/]+",
    "POST /events", "POST /actions/[^/]+", "POST /subscriptions/[^/]+/(take|done)",
].join("|")})$`);
/** The routes of replicated data, which any region can serve. All other routes concern one region. */
const REPLICATED_ROUTE =
    /^\/(actions(?=\/)|state|events|history|public|schema|bans|erasures|stream|subjects\/[^/]+\/ban)(\/|$)/;
const COMMON_HEADERS = {
    causalWait: "Causal-Wait", requestId: "X-Request-Id", auditReason: "Audit-Reason", traceparent: "traceparent",
};

/** Options that every call accepts. */
export interface CallOptions {
    signal?: AbortSignal | undefined;
    /** Replaces the client's `timeout`. */
    timeout?: number | undefined;
    /** Sends the call only to the region with this index or URL. */
    via?: number | string | undefined;
    /** Milliseconds for which a region may wait until it has this client's earlier writes. */
    causalWait?: number | undefined;
    requestId?: string | undefined;
    /** Stored in the request's audit entry. */
    auditReason?: string | undefined;
    /** The W3C trace context, which the node records in the request's log line and audit entry. */
    traceparent?: string | undefined;
}

type Scalar = string | number | bigint | boolean;

export interface RequestOptions extends Pick<CallOptions, "signal" | "timeout" | "via"> {
    /** An array repeats its parameter. For `fields` and `members`, it becomes a comma-separated list. */
    query?: { [name: string]: Scalar | readonly Scalar[] | undefined };
    headers?: { [name: string]: string | undefined };
    body?: unknown;
}

export type Route = readonly [string, string, readonly string[], readonly string[], boolean];
export type OperationId = keyof Operations;
export type Arguments<K extends OperationId> = Operations[K]["arguments"] & CallOptions;
type Method<K extends OperationId, Result> = object extends Operations[K]["arguments"]
    ? (args?: Arguments<K>) => Promise<Result> : (args: Arguments<K>) => Promise<Result>;

/** One method for each `operationId`. A method returns the response body, or the headers for a HEAD operation. */
export type Methods = { [K in keyof Operations]: Method<K, Operations[K]["result"]> } &
    { [K in OperationId as (typeof ROUTES)[K][0] extends "GET" ? `${K}Head` : never]: Method<K, Headers> };

export class Calls {
    readonly methods: Methods;

    constructor(private readonly shards: Shards) {
        const methods: Record<string, (args?: object) => Promise<unknown>> = {};
        for (const id of Object.keys(ROUTES) as OperationId[]) {
            methods[id] = async (args = {}) => (await this.invoke(id, args)).body;
            if (ROUTES[id][0] === "GET") {
                methods[`${id}Head`] = async (args = {}) => new Headers((await this.invoke(id, args, "HEAD")).headers);
            }
        }
        this.methods = methods as Methods;
    }

    /** Throws a TypeError for an argument that the operation does not have. */
    async invoke(id: OperationId, args: object, method: string = ROUTES[id][0]): Promise<Reply> {
        const { path, options } = bind(id, args as Record<string, unknown>);
        const call = this.#prepare(method, path, options);
        if (call.isAction) {
            return this.#sendAction(call, options, args);
        }
        call.repeatable = (id === "patchState" || id === "postEvents") && isRepeatable(options.body ?? {});
        const given = args as { idempotencyKey?: unknown; type?: string; body?: { aggregateType?: string } };
        const type = (id === "postEvents" ? given.body?.aggregateType : given.type) ?? "";
        const [, , , headerNames]: Route = ROUTES[id];
        const key = given.idempotencyKey === undefined && headerNames.includes("Idempotency-Key")
            ? newKey() : undefined;
        const { regions, retries, volatile } = this.shards.forCall(call, options.body, key);
        const { via = REPLICATED_ROUTE.test(path) ? undefined : 0 } = options;
        call.region = via === undefined ? undefined : regions.find(via);
        // `createState` always sends a key, which determines the new aggregate's id.
        if (key === undefined || (volatile.has(type) && id !== "createState")) {
            return this.#send(retries, call);
        }
        try {
            const headers = { ...call.headers, "Idempotency-Key": key };
            return await this.#send(retries, { ...call, headers, idempotent: true });
        } catch (error) {
            if (!(error instanceof Problem && error.code === "volatile_type" && error.field === "Idempotency-Key")) {
                throw error;
            }
            if (type !== "") {
                volatile.add(type);
            }
            return retries.send(call);
        }
    }

    request(method: string, path: string, options: RequestOptions): Promise<Reply> {
        const call = this.#prepare(method, path, options);
        if (call.isAction) {
            return this.#sendAction(call, options, {});
        }
        const { regions, retries } = this.shards.forCall(call, options.body);
        call.region = options.via === undefined ? undefined : regions.find(options.via);
        return this.#send(retries, call);
    }

    /** The successor that replays a creation from before a split may not have the aggregate. */
    async #send(retries: Retries, call: Call): Promise<Reply> {
        const reply = await retries.send(call);
        const { layout } = this.shards;
        const { location = "", shard } = reply.headers;
        const id = layout.isAuto && reply.status === 204 ? /^\/state\/[^/]+\/(.+)/.exec(location)?.[1] : undefined;
        if (!id || !shard || parseInt(shard) === this.shards.indexOf(decodeURIComponent(id))) {
            return reply;
        }
        const { signal, timeout } = call;
        try {
            const calls = new Calls(new Shards(layout, layout.first));
            return await calls.request("GET", location, { signal, timeout });
        } catch (error) {
            throw signal?.aborted ? error : new NoAnswer(true, call.headers["Idempotency-Key"], error);
        }
    }

    async #sendAction(call: Call, { via }: RequestOptions, given: { idempotencyKey?: unknown }): Promise<Reply> {
        if (!call.reads && given.idempotencyKey === undefined) {
            call.headers["Idempotency-Key"] ??= newKey();
            call.idempotent = true;
        }
        const { regions, retries } = this.shards.only ?? await this.shards.forAction(call);
        return retries.send({ ...call, region: via === undefined ? undefined : regions.find(via) });
    }

    #prepare(method: string, path: string, options: RequestOptions): Call {
        const { query = {}, signal, timeout } = options;
        const headers = headersOf(options.headers ?? {});
        const body = options.body === undefined ? undefined : stringifyJson(options.body);
        const route = `${method} ${path.split("?", 1)[0]}`;
        const target = path + queryOf(query, path.includes("?") ? "&" : "?");
        const isAction = /^POST \/actions\/[^/]+$/.test(route);
        const reads = isAction ? /[?&]dryRun=true(&|$)/.test(target)
            : /^(GET|HEAD) |^POST \/(state\/read|stream\/ticket)$/.test(route);
        const isWorker = /^POST \/subscriptions\/[^/]+\/(take|done)$/.test(route);
        const pollMs = isWorker ? Number((options.body as { waitMs?: number } | undefined)?.waitMs ?? 0) : 0;
        const feedMs = query["wait"] ?? /[?&]wait=(\d+)/.exec(path)?.[1];
        const waits = [headers["Wait"], headers["Causal-Wait"], feedMs, pollMs];
        return {
            method, target, headers, body, reads, isAction, isWorker, signal, timeout,
            isLongPoll: pollMs > 0 || (reads && Number(feedMs) > 0),
            follow: this.shards.follower(options.body),
            waitMs: Math.min(1e9, waits.reduce<number>((sum, wait) => sum + (Number(wait) || 0), 0)),
            idempotent: reads || isWorker || "Idempotency-Key" in headers || method === "PUT" || method === "DELETE",
            // Only HTTP can cancel a waiting `take`. On a WebSocket, it would lease events to a stopped worker.
            streamable: STREAM_ROUTE.test(route) && (body?.length ?? 0) <= STREAM_BODY_MAX && pollMs === 0 &&
                !("Accept" in headers || "Authorization" in headers),
        };
    }
}

/** "If-Match" becomes "ifMatch". */
function argumentOf(header: string): string {
    return header.charAt(0).toLowerCase() + header.slice(1).replaceAll("-", "");
}

function headerOf(id: OperationId, name: string): string | undefined {
    const [, , , headerNames]: Route = ROUTES[id];
    return Object.hasOwn(COMMON_HEADERS, name) ? COMMON_HEADERS[name as keyof typeof COMMON_HEADERS]
        : headerNames.find((each) => argumentOf(each) === name);
}

/** Assigns each argument to the path, the query, a header or the body. */
function bind(id: OperationId, args: Record<string, unknown>): { path: string; options: RequestOptions } {
    const [, template, parameters, headerNames, hasBody]: Route = ROUTES[id];
    const query: Record<string, unknown> = {};
    const headers: Record<string, string> = {};
    const options: Record<string, unknown> = { query, headers };
    for (const [name, value] of Object.entries(args)) {
        if (value === undefined || template.includes(`{${name}}`)) {
            continue;
        }
        if (name === "signal" || name === "timeout" || name === "via" || (name === "body" && hasBody)) {
            options[name] = value;
        } else if (parameters.includes(name)) {
            query[name] = value;
        } else {
            const header = headerOf(id, name);
            if (header === undefined) {
                const known = [...parameters, ...headerNames.map(argumentOf), "signal", "timeout", "via"];
                throw new TypeError(`${id} has no option "${name}"; its options include ${known.join(", ")}`);
            }
            if (value !== null) {
                headers[header] = name === "auditReason" ? encodeURIComponent(String(value)) : String(value);
            }
        }
    }
    const path = template.replace(/\{(\w+)\}/g, (_, name: string) => {
        if (args[name] === undefined || args[name] === null) {
            throw new TypeError(`${id} requires "${name}" for the path ${template}`);
        }
        return encodeURIComponent(String(args[name]));
    });
    return { path, options };
}

/** Capitalizes the names, and rejects values that fetch would reject with an error that looks like a lost request. */
function headersOf(given: NonNullable<RequestOptions["headers"]>): Record<string, string> {
    const headers: Record<string, string> = {};
    for (const [name, value] of Object.entries(given)) {
        if (value !== undefined) {
            if (/[^\t\x20-\x7e\x80-\xff]/.test(value)) {
                throw new TypeError(`${name} must be printable ASCII or Latin-1; use encodeURIComponent(text)`);
            }
            headers[name.toLowerCase().replace(/\b[a-z]/g, (letter) => letter.toUpperCase())] = String(value);
        }
    }
    return headers;
}

function queryOf(query: NonNullable<RequestOptions["query"]>, separator: string): string {
    const between = (name: string): string => name === "members" ? String(query["separator"] ?? ",") : ",";
    const pairs = Object.entries(query).flatMap(([name, value]) =>
        (["fields", "members"].includes(name) && Array.isArray(value) ? [value.join(between(name))] : [value].flat())
            .filter((each) => each !== undefined)
            .map((each) => `${encodeURIComponent(name)}=${encodeURIComponent(String(each))}`));
    return pairs.length === 0 ? "" : separator + pairs.join("&");
}

/** React Native has no global `crypto`. */
function randomWords(): number[] {
    const words = new Uint32Array(4);
    return [...globalThis.crypto?.getRandomValues(words) ?? words.map(() => Math.random() * 2 ** 32)];
}

const KEY_PREFIX = [Date.now(), ...randomWords()].map((word) => word.toString(36)).join("-");
let keys = 0;

function newKey(): string {
    return `${KEY_PREFIX}-${++keys}`;
}
