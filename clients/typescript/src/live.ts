// Live changes: one WebSocket for all subscriptions of a client, made again whenever it ends.
import type { ProblemDocument, Subscribe } from "./api.js";
import { type Http, pauseAfter, sleep } from "./http.js";
import { Problem } from "./problem.js";
import type { Region } from "./regions.js";
import { type Handlers, type Message, Subscribed, type Subscription } from "./subscribed.js";

export type { Handlers, Subscription };

const CONNECT_MS = 5000;
const SILENCE_MS = 20_000; // then the node is asked for a sign of life
const TOKEN_ENDED = 4001;

/** What browsers, Node from 22 on, and the package `ws` have. */
export type WebSocketType = new (url: string) => {
    onopen: ((event: any) => void) | null;
    onmessage: ((event: any) => void) | null;
    onclose: ((event: any) => void) | null;
    onerror: ((event: any) => void) | null;
    send(data: string): void;
    close(): void;
};

/** How a connection ended. */
interface End {
    cause: Error;
    /** The node had said something. */
    heard: boolean;
}

export class Live {
    readonly #subscribed = new Map<string, Subscribed<any>>();
    #send: ((message: object) => void) | undefined; // while it is open
    #end: (() => void) | undefined;
    #running = false;
    #count = 0;

    constructor(private readonly http: Http, private readonly WebSocket: WebSocketType | undefined) {}

    subscribe<T>(subscribe: Subscribe, handlers: Handlers<T>): Subscription<T> {
        if (this.WebSocket === undefined) {
            throw new TypeError(
                "this platform has no WebSocket: pass the one from the ws package, new GlobalState({ …, WebSocket })");
        }
        const id = `s${++this.#count}`;
        const subscribed = new Subscribed<T>(id, subscribe, handlers, () => this.#leave(id));
        this.#subscribed.set(id, subscribed);
        this.#send?.(subscribed.request());
        if (!this.#running) {
            void this.#run(this.WebSocket);
        }
        return subscribed;
    }

    #leave(id: string): void {
        if (this.#subscribed.delete(id)) {
            this.#send?.({ unsubscribe: id });
        }
        if (this.#subscribed.size === 0) {
            this.#end?.();
        }
    }

    async #run(WebSocket: WebSocketType): Promise<void> {
        const { regions } = this.http;
        this.#running = true;
        for (let attempt = 0; this.#subscribed.size > 0; attempt++) {
            const region = regions.choose();
            const end = await this.#connect(region, WebSocket);
            if (this.#subscribed.size > 0) {
                attempt = end.heard ? 0 : attempt;
                for (const subscribed of this.#subscribed.values()) {
                    subscribed.lost(end.cause);
                }
                const next = regions.choose();
                await sleep(next !== region && next.restsUntil <= Date.now() ? 0 : pauseAfter(attempt));
            }
        }
        this.#running = false;
    }

    /** From the ticket to the end of the connection. */
    async #connect(region: Region, WebSocket: WebSocketType): Promise<End> {
        const call = { method: "POST", path: "/stream/ticket", reads: true };
        let outcome;
        try {
            outcome = await this.http.try(region, call, Date.now() + CONNECT_MS);
        } catch (error) { // there is no token
            outcome = { refusal: error as Error };
        }
        if ("refusal" in outcome) {
            for (const subscribed of [...this.#subscribed.values()]) {
                subscribed.fail(outcome.refusal);
            }
            return { cause: outcome.refusal, heard: false };
        }
        if ("error" in outcome) {
            return { cause: outcome.error as Error, heard: false };
        }
        if (this.#subscribed.size === 0) {
            return { cause: new Error("the connection is no longer needed"), heard: false };
        }
        const { ticket } = outcome.answer.body as { ticket: string };
        return this.#converse(region, new WebSocket(`${region.stream}?ticket=${ticket}`));
    }

    #converse(region: Region, socket: InstanceType<WebSocketType>): Promise<End> {
        return new Promise((resolve) => {
            let heard = false;
            let silent = false;
            let opened = false;
            const finish = (why: string, failed = true): void => {
                clearTimeout(opening);
                clearInterval(pulse);
                this.#send = this.#end = undefined;
                socket.onopen = socket.onmessage = socket.onclose = null; // a dead connection takes its time to say so
                socket.onerror = () => {};
                socket.close();
                if (failed) {
                    region.failed();
                }
                resolve({ cause: new Error(`${region.stream} ${why}`), heard });
                if (failed && !opened) {
                    region.streamRefused();
                }
            };
            const opening = setTimeout(() => finish("does not respond"), CONNECT_MS);
            // Any answer will do; that there is no such subscription is one.
            const pulse = setInterval(() => {
                if (silent) {
                    finish("has stopped sending messages");
                } else {
                    silent = true;
                    this.#send?.({ unsubscribe: "-" });
                }
            }, SILENCE_MS);
            this.#end = () => finish("is no longer needed", false);
            socket.onopen = () => {
                opened = true;
                clearTimeout(opening);
                this.#send = (message) => socket.send(JSON.stringify(message));
                for (const subscribed of this.#subscribed.values()) {
                    this.#send(subscribed.request());
                }
            };
            socket.onmessage = ({ data }: { data: unknown }) => {
                silent = false;
                heard = true;
                this.#hear(JSON.parse(String(data)) as Message);
            };
            socket.onerror = () => {}; // a close follows
            socket.onclose = ({ code, reason }: { code: number; reason: string }) =>
                finish(`closed the connection (${code} ${reason})`, code !== TOKEN_ENDED);
        });
    }

    #hear(message: Message): void {
        const body = message.snapshot ?? message.change ?? message.reset ?? message.error;
        const subscribed = this.#subscribed.get(body?.id ?? "");
        if (message.error !== undefined && subscribed?.dropsPages(message.error)) {
            this.#send?.(subscribed.request());
        } else if (subscribed !== undefined && message.error !== undefined) {
            const { id: _, ...problem } = message.error;
            subscribed.fail(new Problem(problem as ProblemDocument));
        } else {
            subscribed?.hear(message);
        }
    }
}

