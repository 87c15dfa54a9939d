// The game server of one region: validates players' requests, and runs the periodic tasks.
import { setTimeout as sleep } from "node:timers/promises";
import type { GlobalState } from "globalstate";
import { bid, closeExpired, dig, endAuction, openAuction } from "./auction.js";
import { payPrize, recordSales, startWeek } from "./board.js";
import { asRejection, Rejection } from "./errors.js";
import { weekOf } from "./model.js";
import { claimReward, createPlayer, findPlayer, readChat } from "./players.js";
import { issueToken, verifyToken } from "./tokens.js";

const TICK_MS = 1000;

export type Input = Record<string, unknown>;

export class Game {
    #week = 0;
    readonly #unpaidWeeks = new Set<number>();

    /** `gs` is a client of this region only, and `secret` is the nodes' `JWT_SECRET`. */
    constructor(readonly gs: GlobalState, private readonly secret: string, private readonly now = Date.now) {}

    /** Performs a player's action. `asRejection` converts the errors that it throws. */
    async act(action: string, token: string, input: Input): Promise<object> {
        const { gs } = this;
        if (action === "sign-in") {
            const name = text(input, "name", /^\S(.{0,30}\S)?$/u, "Ada");
            const id = await createPlayer(gs, name, text(input, "guild", /^(owls|foxes)$/, "owls"));
            return { id, token: issueToken(this.secret, id) };
        }
        const player = verifyToken(this.secret, token);
        const state = await findPlayer(gs, player);
        if (state === undefined) {
            throw new Rejection("no_such_player");
        }
        const item = (): string => text(input, "item", /^i-[\w-]{1,64}$/, "i-4k2x");
        switch (action) {
        case "arrive": // fails if the player has not been replicated to this region
            return {};
        case "chat":
            return readChat(gs, state.guild);
        case "reward":
            return { claimed: await claimReward(gs, player, this.now()) };
        case "dig":
            return { item: await dig(gs, player) };
        case "sell":
            await openAuction(gs, player, item(), this.now() + 1000 * integer(input, "seconds", 3600));
            return {};
        case "bid":
            await bid(gs, player, item(), integer(input, "price", 1_000_000), this.now());
            return {};
        case "end":
            await endAuction(gs, player, item());
            return {};
        default:
            throw new Rejection("bad_request", "The actions are sign-in, arrive, chat, reward, dig, sell, bid, end.");
        }
    }

    /** Starts a new week, pays prizes and closes auctions when these are due. Every region can repeat each task. */
    async tick(): Promise<void> {
        const week = weekOf(this.now());
        if (week !== this.#week) {
            await startWeek(this.gs, week);
            this.#week = week;
            this.#unpaidWeeks.add(week - 1);
        }
        await closeExpired(this.gs, this.now());
        for (const unpaid of this.#unpaidWeeks) {
            if (await payPrize(this.gs, unpaid)) {
                this.#unpaidWeeks.delete(unpaid);
            }
        }
    }

    /** Runs the worker and the periodic tasks until `signal` aborts. */
    async run(signal: AbortSignal): Promise<void> {
        await Promise.all([recordSales(this.gs, signal), repeat(TICK_MS, signal, () => this.tick())]);
    }
}

/** Calls `task` periodically until `signal` aborts, and logs its unexpected errors. */
export async function repeat(ms: number, signal: AbortSignal, task: () => Promise<void>): Promise<void> {
    while (!signal.aborted) {
        await task().catch((error: unknown) => asRejection(error) ?? (signal.aborted || console.error(error)));
        await sleep(ms, undefined, { signal }).catch(() => {});
    }
}

function text(input: Input, name: string, pattern: RegExp, example: string): string {
    const value = input[name];
    if (typeof value !== "string" || !pattern.test(value)) {
        throw new Rejection("bad_request", `"${name}" is not valid. A valid example is "${example}".`);
    }
    return value;
}

function integer(input: Input, name: string, max: number): number {
    const value = input[name];
    if (typeof value !== "number" || !Number.isInteger(value) || value < 1 || value > max) {
        throw new Rejection("bad_request", `"${name}" must be an integer from 1 to ${max}.`);
    }
    return value;
}
