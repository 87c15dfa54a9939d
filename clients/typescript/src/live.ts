// Keeps all live queries of a client subscribed on one connection, and reconnects whenever that connection ends.
import type { ProblemDocument, Subscribe } from "./api.js";
import type { Connection, End, WebSocketType } from "./connection.js";
import { Problem } from "./problem.js";
import type { Regions } from "./regions.js";
import { type Handlers, type Message, Subscribed, type Subscription } from "./subscribed.js";
import { background, jittered, pauseAfter, sleep, within } from "./timing.js";
import type { Transport } from "./transport.js";

const LIMITED_MS = 2000;

export class Live {
    readonly #subscribed = new Map<string, Subscribed<unknown>>();
    #connection: Connection | undefined;
    #detach: (() => void) | undefined;
    #running = false;
    #count = 0;

    /** `successorFor` chooses where a query continues after a split, and throws if no single shard covers it. */
    constructor(private readonly regions: Regions, private readonly transport: Transport,
        private readonly successorFor: (subscribe: Subscribe) => Live) {}

    subscribe<T>(subscribe: Subscribe, handlers: Handlers<T>): Subscription<T> {
        const { WebSocket } = this.transport;
        if (WebSocket === undefined) {
            throw new TypeError(
                "this platform has no WebSocket: pass the one from the ws package, new GlobalState({ …, WebSocket })");
        }
        const subscribed = new Subscribed<T>(subscribe, handlers);
        this.#add(subscribed, WebSocket);
        return subscribed;
    }

    #add(subscribed: Subscribed<unknown>, WebSocket: WebSocketType): void {
        const id = subscribed.id = `s${++this.#count}`;
        subscribed.leave = () => this.#leave(id);
        this.#subscribed.set(id, subscribed);
        this.#connection?.send(subscribed.request());
        if (!this.#running) {
            void this.#run(WebSocket);
        }
    }

    #moveToSuccessors(WebSocket: WebSocketType): void {
        for (const subscribed of this.#subscribed.values()) {
            subscribed.leave();
            try {
                this.successorFor(subscribed.subscribe).#add(subscribed, WebSocket);
            } catch (error) {
                subscribed.fail(error as Error);
            }
        }
    }

    close(): void {
        [...this.#subscribed.keys()].forEach((id) => this.#leave(id));
    }

    #leave(id: string): void {
        if (this.#subscribed.delete(id)) {
            this.#connection?.send({ unsubscribe: id });
        }
        if (this.#subscribed.size === 0) {
            this.#detach?.();
        }
    }

    async #run(WebSocket: WebSocketType): Promise<void> {
        this.#running = true;
        let candidates = this.regions.all; // without the regions that have just reported that they serve no WebSocket
        for (let attempt = 0; this.#subscribed.size > 0; attempt++) {
            if (this.transport.isRetired) {
                this.#moveToSuccessors(WebSocket);
                break;
            }
            if (this.transport.replacedMs > 0) {
                await within(new Promise<void>((resolve) => (this.#detach = resolve)), this.transport.replacedMs);
                continue;
            }
            const region = this.regions.choose(candidates);
            const end = await this.#follow(this.transport.connect(region, WebSocket));
            if (end === undefined || (this.transport.isRetired && !end.heard)) {
                continue;
            }
            const others = candidates.filter((other) => other !== region);
            const ends = end.rejected || (end.missing && others.length === 0);
            candidates = end.missing && !ends ? others : this.regions.all;
            for (const subscribed of [...this.#subscribed.values()]) {
                subscribed[ends ? "fail" : "lost"](end.cause);
            }
            if (this.#subscribed.size > 0) {
                attempt = end.heard ? 0 : attempt;
                const next = this.regions.choose();
                await sleep(!end.missing && next !== region && next.restsUntil <= Date.now() ? 0 : pauseAfter(attempt));
            }
        }
        this.#running = false;
    }

    /** Resolves when the connection ends, or to undefined when the last live query is closed. */
    #follow(connection: Connection): Promise<End | undefined> {
        return new Promise((resolve) => {
            const finish = (end?: End): void => {
                this.#connection = this.#detach = undefined;
                connection.listen(undefined);
                resolve(end);
            };
            this.#detach = finish;
            connection.listen({
                opened: () => {
                    this.#connection = connection;
                    this.#subscribed.forEach((subscribed) => connection.send(subscribed.request()));
                },
                message: (message) => this.#hear(message),
                ended: finish,
            });
        });
    }

    #hear(message: Message): void {
        const id = (message.snapshot ?? message.change ?? message.reset ?? message.error)?.id ?? "";
        const subscribed = this.#subscribed.get(id);
        if (subscribed === undefined) {
            return;
        }
        if (message.error?.code === "rate_limited" && subscribed.limitedRetries-- > 0) {
            // A player exceeds its rate when it starts or resumes many queries at once.
            const connection = this.#connection;
            background(setTimeout(() => {
                if (connection === this.#connection && this.#subscribed.has(id)) {
                    connection?.send(subscribed.request());
                }
            }, jittered(LIMITED_MS)));
        } else if (message.error !== undefined && subscribed.dropsPages(message.error)) {
            this.#connection?.send(subscribed.request());
        } else if (message.error !== undefined) {
            const { id: _, ...problem } = message.error;
            subscribed.fail(new Problem(problem as ProblemDocument));
        } else {
            subscribed.limitedRetries = Infinity;
            subscribed.hear(message);
        }
    }
}
