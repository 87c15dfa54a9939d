// One request, sent until it is answered: what may be repeated is, and counts once.
import type { ProblemDocument } from "./api.js";
import { NoAnswer, Problem } from "./problem.js";
import { type Region, Regions } from "./regions.js";

const ANSWER_MS = 5000; // for one try, beside what the request itself lets the region wait
const PAUSE_MS = 50; // before the second try; doubled each time
const PAUSE_MAX_MS = 2000;

export interface Call {
    method: string;
    path: string;
    query?: { [name: string]: string | number | undefined };
    headers?: { [name: string]: string | undefined };
    body?: unknown;
    /** Changes nothing: any region may answer, as often as it is asked. */
    reads: boolean;
    /** A write that is the same in however many regions it is done. */
    repeatable?: boolean;
    signal?: AbortSignal | undefined;
}

export interface Answer {
    status: number;
    headers: Headers;
    body: unknown;
}

/** What became of one try. `unsure`: the region may have carried it out, and it alone knows. */
export type Outcome =
    | { answer: Answer }
    | { refusal: Error }
    | { error: unknown; unsure: boolean; pauseMs: number };

/** Refusals that pass, after which any region may be asked: the write was not carried out. */
const ELSEWHERE = new Set([
    "overloaded", "starting", "clock_wrong", "store_unavailable", "out_of_memory", "shutting_down", "request_timeout",
    "region_retired", "standby", "draining",
]);
/** … after which the same one is asked again. */
const HERE = new Set(["rate_limited", "not_caught_up"]);
/** The region may have carried it out, or has, and says more when it is asked again. */
const UNSURE = new Set(["store_outcome_unknown", "not_yet_stored"]);
/** Errors of Node's fetch that come before a request is on its way. A browser does not tell. */
const NEVER_SENT = new Set([
    "ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "EHOSTUNREACH", "ENETUNREACH", "UND_ERR_CONNECT_TIMEOUT",
]);

function wasSent(error: unknown): boolean {
    const cause = error instanceof Error ? (error.cause as { code?: unknown } | undefined) : undefined;
    return !(typeof cause?.code === "string" && NEVER_SENT.has(cause.code));
}

export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
        const stop = (): void => {
            clearTimeout(timer);
            reject(signal?.reason);
        };
        const timer = setTimeout(() => {
            signal?.removeEventListener("abort", stop);
            resolve();
        }, ms);
        signal?.addEventListener("abort", stop, { once: true });
    });
}

/** Longer each time, and never the same for all clients. */
export function pauseAfter(attempt: number): number {
    return Math.min(PAUSE_MAX_MS, PAUSE_MS * 2 ** attempt) * (0.5 + Math.random() / 2);
}

export class Http {
    constructor(
        readonly regions: Regions,
        private readonly token: () => string | undefined | Promise<string | undefined>,
        private readonly timeout: number,
        private readonly fetch: typeof globalThis.fetch,
    ) {}

    async send(call: Call): Promise<Answer> {
        call.signal?.throwIfAborted();
        const end = Date.now() + this.timeout + waitOf(call);
        const key = call.headers?.["Idempotency-Key"];
        const mayRepeat = call.reads || key !== undefined || call.method === "PUT" || call.method === "DELETE";
        let unsure = false;
        let holder: Region | undefined; // may have carried it out, and knows
        for (let attempt = 0; ; attempt++) {
            const region = holder ?? this.regions.choose();
            const outcome = await this.try(region, call, end);
            if ("answer" in outcome) {
                return outcome.answer;
            }
            if ("refusal" in outcome) {
                throw outcome.refusal;
            }
            call.signal?.throwIfAborted();
            if (outcome.unsure && !call.reads) {
                unsure = true;
                holder ??= call.repeatable ? undefined : region;
            }
            const next = holder ?? this.regions.choose();
            const pauseMs = next !== region && next.restsUntil <= Date.now()
                ? 0 : Math.max(outcome.pauseMs, pauseAfter(attempt));
            if ((unsure && !mayRepeat) || Date.now() + pauseMs >= end) {
                const known = outcome.error instanceof Problem &&
                    (!unsure || outcome.error.code === "not_yet_stored");
                throw known ? outcome.error : new NoAnswer(unsure, key, outcome.error);
            }
            await sleep(pauseMs, call.signal);
        }
    }

    /** Once, in one region, which first gets to know what others have answered. */
    async try(region: Region, call: Call, end: number): Promise<Outcome> {
        const [carried, ...others] = this.regions.foreign(region);
        for (const token of others) { // one fits into a request
            const read = { method: "POST", path: "/state/read", body: { aggregates: [] }, reads: true, signal: call.signal };
            const outcome = await this.exchange(region, read, token, end);
            if ("error" in outcome) {
                return { ...outcome, unsure: false };
            }
        }
        return this.exchange(region, call, carried, end);
    }

    private async exchange(region: Region, call: Call, carried: string | undefined, end: number): Promise<Outcome> {
        const headers = await this.headersOf(call, carried);
        const abort = new AbortController();
        const stop = (): void => abort.abort(call.signal?.reason);
        const timer = setTimeout(() => abort.abort(new Error(`${region.url} does not respond`)),
            Math.max(1, Math.min(ANSWER_MS + waitOf(call), end - Date.now())));
        call.signal?.addEventListener("abort", stop, { once: true });
        try {
            const sentAt = this.regions.tick();
            const response = await this.fetch(region.url + call.path + queryOf(call), {
                method: call.method,
                headers,
                signal: abort.signal,
                ...(call.body === undefined ? {} : { body: JSON.stringify(call.body) }),
            });
            const text = await response.text();
            const token = response.headers.get("Causal-Token");
            if (token !== null) {
                this.regions.note(region, token, sentAt, response.ok ? carried : undefined);
            }
            return judge(region, response, text);
        } catch (error) {
            if (!call.signal?.aborted) {
                region.failed();
            }
            return { error, unsure: wasSent(error), pauseMs: 0 };
        } finally {
            clearTimeout(timer);
            call.signal?.removeEventListener("abort", stop);
        }
    }

    private async headersOf(call: Call, carried: string | undefined): Promise<Record<string, string>> {
        const token = await this.token();
        const headers: Record<string, string> = {};
        for (const [name, value] of Object.entries({
            ...call.headers,
            Authorization: token ? `Bearer ${token}` : undefined,
            "Content-Type": call.body === undefined ? undefined : "application/json",
            "Causal-Token": carried,
        })) {
            if (value !== undefined) {
                headers[name] = value;
            }
        }
        return headers;
    }
}

/** Milliseconds that the region may take because the caller wants it to wait. */
function waitOf(call: Call): number {
    return Number(call.headers?.["Wait"] ?? call.query?.["wait"] ?? 0);
}

function queryOf(call: Call): string {
    const query = new URLSearchParams();
    for (const [name, value] of Object.entries(call.query ?? {})) {
        if (value !== undefined) {
            query.set(name, String(value));
        }
    }
    const text = query.toString();
    return text === "" ? "" : `?${text}`;
}

function judge(region: Region, response: Response, text: string): Outcome {
    const isJson = /^application\/(problem\+)?json/.test(response.headers.get("Content-Type") ?? "");
    const body: unknown = isJson && text !== "" ? JSON.parse(text) : undefined;
    const pauseMs = Number(response.headers.get("Retry-After") ?? 0) * 1000 || 0;
    if (response.status < 400) {
        region.answered();
        return { answer: { status: response.status, headers: response.headers, body } };
    }
    if (typeof (body as ProblemDocument | undefined)?.code !== "string") { // of a proxy in front of the region
        const error = new Error(`${region.url} responded with status ${response.status}`);
        if (response.status < 500) {
            return { refusal: error };
        }
        region.failed(pauseMs || undefined);
        return { error, unsure: true, pauseMs };
    }
    const problem = new Problem(body as ProblemDocument);
    if (ELSEWHERE.has(problem.code)) {
        region.failed(pauseMs || undefined);
    } else if (!HERE.has(problem.code) && !UNSURE.has(problem.code)) {
        region.answered();
        return { refusal: problem };
    }
    return { error: problem, unsure: UNSURE.has(problem.code), pauseMs };
}
