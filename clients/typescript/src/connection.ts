// One WebSocket to one region, from its ticket to its end. Requests and live queries share it. It renews its token, and
// it does not keep a Node process running unless a request or live query is in progress.
import { parseJson } from "./json.js";
import type { Outcome, Reply } from "./outcome.js";
import { Problem, problem } from "./problem.js";
import type { Region } from "./regions.js";
import type { Message } from "./subscribed.js";
import { background, type Timer, within } from "./timing.js";
import type { Call, TokenSource } from "./transport.js";

const CONNECT_MS = 5000;
const PING_MS = 20_000;
const LAST_PING_MS = 5000; // the part of PING_MS for which a second ping may remain unanswered
const PAUSED_MS = 1000; // a timer that is this late shows that the program was paused
const SILENCE_MIN_MS = 500; // a shorter request that times out says nothing about the connection
const IDLE_MS = 30_000;
const IDLE_BLOCKING_EXIT_MS = 500; // for Node's own WebSocket, which keeps the process running while it is open
const TOKEN_POLL_MS = 2000;
const TOKEN_ENDED = 4001;
const REPLACED = 4002;
const PROBE = '{"request":{"id":0,"method":"POST","path":"/state/read","body":{"aggregates":[]}}}';

/* eslint-disable @typescript-eslint/no-explicit-any -- each implementation has its own event types */
/** The WebSocket class of a browser, of Node.js, or of the package `ws`. */
export type WebSocketType = new (url: string) => {
    onopen: ((event: any) => void) | null;
    onmessage: ((event: any) => void) | null;
    onclose: ((event: any) => void) | null;
    onerror: ((event: any) => void) | null;
    send(data: string): void;
    close(): void;
};
/* eslint-enable @typescript-eslint/no-explicit-any */

/** The optional members are those of the package `ws`. */
type Socket = InstanceType<WebSocketType> & { terminate?(): void; _socket?: { ref?(): void; unref?(): void } | null };

interface Incoming extends Message {
    response?: { id: number; status: number; headers?: Record<string, string>; body?: unknown };
    notice?: { code: string };
}

export interface End {
    cause: Error;
    /** The node rejected the ticket request, or the token function failed. */
    rejected: boolean;
    /** The node serves no WebSocket at this address. */
    missing?: boolean;
    /** The node closed the connection in favor of another of the same player. */
    replaced?: boolean;
    /** A message had arrived. */
    heard: boolean;
    /** The connection served requests, and the node rejected no token. */
    served: boolean;
    /** The idle time after which the connection was closed, or 0. */
    idleMs: number;
}

export interface Listener {
    opened(): void;
    message(message: Message): void;
    ended(end: End): void;
}

interface Settings {
    WebSocket: WebSocketType;
    token: TokenSource;
    ticket(token: string | undefined, signal: AbortSignal): Promise<Outcome>;
    isMissing(signal: AbortSignal): Promise<boolean>;
    /** Whether to find out if the node serves requests. */
    requests: boolean;
    shard: string | undefined;
    ended(end: End): void;
}

export class Connection {
    readonly #closing = new AbortController();
    readonly #pending = new Map<number, { resolve(reply: Reply): void; reject(error: Error): void }>();
    readonly #awaited = new Set<"open" | "token" | "probe">(["open"]); // no request is sent until this is empty
    readonly #timers: { deadline?: Timer; pulse?: Timer; idle?: Timer; token?: Timer } = {};
    #resolvePrepared!: () => void;
    #prepared = new Promise<void>((resolve) => (this.#resolvePrepared = resolve));
    #socket: Socket | undefined;
    #listener: Listener | undefined;
    #token: string | undefined;
    #renewing = false;
    #served = false;
    #requests = 0;
    #messages = 0;

    constructor(private readonly region: Region, private readonly settings: Settings) {
        this.#open().catch((error: Error) => this.#end(error, { rejected: true }));
    }

    get hasEnded(): boolean {
        return this.#closing.signal.aborted;
    }

    /** True if a request that is sent now runs with this token. */
    serves(token: string | undefined): boolean {
        return this.#served && this.#awaited.size === 0 && this.#token === token && !this.hasEnded;
    }

    /** Starts a renewal if the token has changed. Resolves when the opening or renewal has succeeded or failed. */
    prepare(token: string | undefined): Promise<void> {
        if (this.#served) {
            this.#renew(token);
        }
        return this.#prepared;
    }

    async request(call: Call, headers: Record<string, string>, ms: number): Promise<Reply> {
        const id = ++this.#requests;
        const messages = this.#messages;
        const head = JSON.stringify({ id, method: call.method, path: call.target, headers });
        try {
            const due = Date.now() + ms;
            const response = new Promise<Reply>((resolve, reject) => {
                this.#pending.set(id, { resolve, reject });
                const request = call.body === undefined ? head : `${head.slice(0, -1)},"body":${call.body}}`;
                this.#socket?.send(`{"request":${request}}`);
            });
            // After a pause, timers can run before the messages that have arrived meanwhile.
            const reply = await within(response, ms, call.signal) ??
                (Date.now() > due + PAUSED_MS ? await within(response, PAUSED_MS, call.signal) : undefined);
            if (reply === undefined) {
                if (messages === this.#messages && ms > SILENCE_MIN_MS) {
                    this.#fail("does not respond");
                }
                throw this.#error("does not respond");
            }
            return reply;
        } finally {
            this.#pending.delete(id);
            this.#watchIdle();
        }
    }

    send(message: object): void {
        if (!this.#awaited.has("open") && !this.hasEnded) {
            this.#socket?.send(JSON.stringify(message));
        }
    }

    /** Sets or removes the receiver of the messages of live queries. */
    listen(listener: Listener | undefined): void {
        this.#listener = listener;
        if (!this.#awaited.has("open")) {
            listener?.opened();
            this.#holdProcess();
        } else if (listener === undefined) {
            this.close();
        }
        this.#watchIdle();
    }

    close(): void {
        this.#end(this.#error("is no longer needed"));
    }

    async #open(): Promise<void> {
        const token = this.#token = await this.settings.token();
        const outcome = await this.settings.ticket(token, this.#closing.signal);
        if ("error" in outcome) {
            if (outcome.isLoad && this.#listener !== undefined) { // a live query needs no home, and can use any region
                this.region.failed();
            }
            this.#end(outcome.error as Error);
        } else if ("rejection" in outcome) {
            const { rejection } = outcome;
            const outdated = rejection instanceof Problem && rejection.status === 401 &&
                await this.settings.token() !== token;
            if (rejection instanceof Problem && rejection.code === "unknown_route") {
                this.#endAsMissing();
            } else {
                this.#end(rejection, { rejected: !outdated });
            }
        } else if (!this.hasEnded) {
            const { ticket } = outcome.reply.body as { ticket: string };
            const { WebSocket, shard } = this.settings;
            const query = `?ticket=${ticket}${shard === undefined ? "" : `&shard=${shard}`}`;
            const socket = this.#socket = new WebSocket(this.region.stream + query);
            this.#timers.deadline = setTimeout(() => this.#fail("does not respond"), CONNECT_MS);
            socket.onopen = () => this.#opened(socket);
            socket.onmessage = ({ data }: { data: unknown }) => this.#receive(String(data));
            socket.onerror = ({ message }: { message?: string }) =>
                void this.#lose(socket, `failed (${message ?? "no details"})`);
            socket.onclose = ({ code, reason }: { code: number; reason: string }) => {
                const why = `closed the connection (${code} ${reason})`;
                if (code === TOKEN_ENDED || code === REPLACED) {
                    this.#end(this.#error(why), { replaced: code === REPLACED });
                } else {
                    void this.#lose(socket, why);
                }
            };
        }
    }

    async #lose(socket: Socket, why: string): Promise<void> {
        socket.onerror = socket.onclose = () => {};
        const asks = this.#awaited.has("open") && this.#listener !== undefined && this.region.hasDefaultStream;
        if (asks && await this.settings.isMissing(this.#closing.signal)) {
            this.#endAsMissing();
        } else {
            this.#fail(why);
        }
    }

    #endAsMissing(): void {
        const cause = problem(404, "unknown_route", `${this.region.stream} serves no WebSocket; see STREAM_ADDR`);
        this.#end(cause, { missing: true });
    }

    /** Closing takes two unanswered pings, because a tab may fall asleep before it reads the reply to the first. */
    #pulse(): void {
        const messages = this.#messages;
        const ping = (): void => this.send({ unsubscribe: "-" }); // the node replies with an error
        this.#pulseAfter(PING_MS - LAST_PING_MS, () => {
            this.#pulseAfter(LAST_PING_MS, () =>
                (messages === this.#messages ? this.#fail("has stopped sending messages") : this.#pulse()));
            if (messages === this.#messages) {
                ping();
            }
        });
        ping();
    }

    #pulseAfter(ms: number, step: () => void): void {
        this.#timers.pulse = background(setTimeout(step, ms));
    }

    #opened(socket: Socket): void {
        this.#pulseAfter(PING_MS, () => this.#pulse());
        this.#awaited.delete("open");
        this.#listener?.opened();
        this.#holdProcess();
        if (this.settings.requests) {
            if (this.#token) {
                this.#awaited.add("token");
                this.send({ token: this.#token });
            }
            this.#awaited.add("probe");
            socket.send(PROBE);
        }
        this.#advance();
    }

    /** Ends the opening or renewal if no reply is outstanding. */
    #advance(): void {
        if (this.#awaited.size === 0) {
            clearTimeout(this.#timers.deadline);
            this.#renewing = false;
            this.#resolvePrepared();
            this.#watchIdle();
        }
    }

    #renew(token: string | undefined): void {
        if (token === this.#token || this.#awaited.size > 0 || this.hasEnded) {
            return;
        }
        clearTimeout(this.#timers.token);
        this.#token = token;
        this.#renewing = true;
        this.#awaited.add("token");
        this.#prepared = new Promise((resolve) => (this.#resolvePrepared = resolve));
        this.#timers.deadline = setTimeout(() => this.#fail("does not respond"), CONNECT_MS);
        this.send({ token: token ?? "" });
    }

    /** Polls the token function until it returns another token. The node closes the connection if it never does. */
    async #replaceExpiring(expiring: string | undefined): Promise<void> {
        try {
            this.#renew(await this.settings.token());
        } catch {
            // The next poll tries again.
        }
        if (this.#token === expiring && !this.hasEnded) {
            this.#timers.token = background(setTimeout(() => void this.#replaceExpiring(expiring), TOKEN_POLL_MS));
        }
    }

    #receive(text: string): void {
        let message;
        try {
            message = (parseJson(text) ?? {}) as Incoming;
        } catch {
            this.#fail("sent a message that is not JSON");
            return;
        }
        const { response, notice, error } = message;
        this.#messages++;
        const headers: Record<string, string> = {};
        for (const [name, value] of Object.entries(response?.headers ?? {})) {
            headers[name.toLowerCase()] = value;
        }
        if (response?.id === 0 && this.#awaited.delete("probe")) {
            this.region.name = headers["idempotency-region"] ?? this.region.name ?? "";
            this.#served = response.status !== 401;
            this.#advance();
        } else if (response !== undefined) {
            this.#pending.get(response.id)?.resolve({ status: response.status, headers, body: response.body });
        } else if (notice?.code === "token_accepted") {
            this.#awaited.delete("token");
            this.#advance();
        } else if (notice?.code === "token_expires") {
            void this.#replaceExpiring(this.#token);
        } else if (error === undefined || error.id !== undefined || error.field === "/unsubscribe") {
            this.#listener?.message(message);
        } else if (this.#renewing) { // later messages would run with the old token
            this.#end(this.#error(`rejected the new token (${error.code})`), { served: false });
        } else if (this.#awaited.size > 0) {
            this.#fail(`rejected a message (${error.code})`);
        }
    }

    #holdProcess(): void {
        this.#socket?._socket?.[this.#listener === undefined ? "unref" : "ref"]?.();
    }

    #watchIdle(): void {
        const isIdle = (): boolean =>
            this.#listener === undefined && this.#pending.size === 0 && this.#awaited.size === 0 && !this.hasEnded;
        if (!isIdle()) {
            return;
        }
        if (!this.#served) {
            this.close();
            return;
        }
        const idleMs = this.#socket?._socket?.unref || !("process" in globalThis) ? IDLE_MS : IDLE_BLOCKING_EXIT_MS;
        clearTimeout(this.#timers.idle);
        this.#timers.idle = background(setTimeout(() => {
            if (isIdle()) {
                this.#end(this.#error("is idle"), { idleMs });
            }
        }, idleMs));
    }

    #error(why: string): Error {
        return new Error(`${this.region.stream} ${why}`);
    }

    /** A WebSocket that cannot be opened suspends the region only if a live query needs it. */
    #fail(why: string): void {
        if (this.hasEnded) {
            return;
        }
        const cause = this.#error(why);
        if (this.#served || this.#listener !== undefined) {
            this.region.failed();
        }
        this.#end(cause);
        this.#socket?.terminate?.(); // a closing handshake with an unresponsive node takes 30 seconds
    }

    #end(cause: Error, details: Partial<End> = {}): void {
        if (this.hasEnded) {
            return;
        }
        this.#closing.abort(cause);
        Object.values(this.#timers).forEach(clearTimeout);
        if (this.#socket !== undefined) {
            this.#socket.onopen = this.#socket.onmessage = this.#socket.onclose = null;
            this.#socket.onerror = () => {};
            this.#socket.close();
        }
        const end = { cause, rejected: false, heard: this.#messages > 0, served: this.#served, idleMs: 0, ...details };
        this.settings.ended(end);
        this.#resolvePrepared();
        for (const { reject } of this.#pending.values()) {
            reject(cause);
        }
        this.#listener?.ended(end);
    }
}
