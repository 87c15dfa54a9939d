// A computer player that behaves like an impatient person on a bad network, and reports each of its calls.
import { createHash, randomUUID } from "node:crypto";
import { NoAnswer, Problem } from "globalstate";
import { type Login, Session } from "../client/session.js";
import { chooseMove, type Move, move, type Random } from "./moves.js";

const OLD_ITEMS = 10;

export interface Turn {
    /** The URL of the region in which the bot plays. */
    url: string;
    /** The regions to which the client library may fail over. */
    otherUrls?: string[];
    /** Double-click: send the same move to this region at the same time, with another idempotency key. */
    secondUrl?: string;
    /** Send each call again with its key, as if the response had been lost. */
    retry?: boolean;
    signUp?: boolean;
    /** Milliseconds for which the client library repeats a request. */
    timeout: number;
}

/** A rejected call has certainly written nothing. A call with an unknown outcome may have written. */
export interface Report {
    action: string;
    args?: object;
    key?: string;
    outcome: "ok" | "rejected" | "unknown";
    code?: string;
    reason?: string | undefined;
}

function failure(error: unknown): Pick<Report, "outcome" | "code" | "reason"> {
    if (error instanceof Problem) {
        const outcome = error.code === "not_yet_stored" ? "unknown" : "rejected";
        return { outcome, code: error.code, reason: error.reason };
    }
    if (error instanceof NoAnswer) {
        return { outcome: error.mayHaveCounted ? "unknown" : "rejected", code: "no_answer", reason: error.message };
    }
    throw error;
}

export class Bot {
    readonly #sessions = new Map<string, Session>();
    readonly #random: Random;
    #oldItems: string[] = [];

    constructor(readonly name: string, readonly login: Login, readonly players: string[], seed: number) {
        let draws = 0;
        this.#random = (count) => createHash("sha256").update(`${seed} ${name} ${draws++}`).digest().readUInt32LE() %
            Math.max(1, count);
    }

    async play(turn: Turn): Promise<Report[]> {
        let chosen: Move;
        try {
            chosen = turn.signUp ? move("sign_up", { name: this.name }) : await this.#choose(turn);
        } catch (error) {
            return [{ action: "read", ...failure(error) }];
        }
        const urls = turn.secondUrl ? [turn.url, turn.secondUrl] : [turn.url];
        return (await Promise.all(urls.map((url) => this.#click(chosen, url, turn)))).flat();
    }

    async #choose(turn: Turn): Promise<Move> {
        const game = this.#session(turn.url, turn);
        const [hero, mailbox] = await Promise.all([game.hero(), game.mailbox()]);
        this.#oldItems = [...new Set([...this.#oldItems, ...(hero.gear ?? []).map(String)])].slice(-OLD_ITEMS);
        return chooseMove(hero, mailbox, this.players, this.#oldItems, this.#random);
    }

    async #click({ action, args, call }: Move, url: string, turn: Turn): Promise<Report[]> {
        const key = randomUUID();
        const attempt = (): Promise<Report> => call(this.#session(url, turn), { idempotencyKey: key }).then(
            (reply) => ({ action, args, key, outcome: "ok", ...reply }),
            (error: unknown) => ({ action, args, key, ...failure(error) }));
        const first = await attempt();
        return turn.retry || first.outcome === "unknown" ? [first, await attempt()] : [first];
    }

    /** Unlike the console, a bot carries no causal token when it travels, so it also acts on stale states. */
    #session(url: string, { otherUrls = [], timeout }: Turn): Session {
        const urls = [...new Set([url, ...otherUrls])];
        const key = [...urls, timeout].join(" ");
        const session = this.#sessions.get(key) ?? new Session(this.login, urls, timeout);
        this.#sessions.set(key, session);
        return session;
    }
}
