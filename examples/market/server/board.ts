// The weekly leaderboard of the best sales, and its prize.
import { type GlobalState, op } from "globalstate";
import { PRIZE_GOLD } from "./model.js";
import { findPlayer } from "./players.js";

/** Records each sale of this region on the leaderboard, until `signal` aborts. */
export function recordSales(gs: GlobalState, signal: AbortSignal): Promise<void> {
    // The score is stored in the sale's region and cannot outlast it, so the worker may continue during a partition.
    const settings = { eventTypes: ["auction.sold"], regions: "own" as const, from: "start", storedIn: 1 };
    return gs.work("best-sales", async (event) => {
        if (event.dataErased) { // the seller or the buyer was erased
            return;
        }
        const { seller, price } = event.data as { seller: string; price: number };
        await gs.patchState("market", "main", [op.score("/bestSales", seller, { max: price })]);
    }, { settings, signal, error: console.error });
}

export async function startWeek(gs: GlobalState, week: number): Promise<void> {
    await gs.patchState("market", "main", [op.reset("/bestSales", week)], { prefer: "return=minimal" });
}

/** Pays the winner of a past week. Returns false if another region can still deliver scores for that week. */
export async function payPrize(gs: GlobalState, week: number): Promise<boolean> {
    const { entries: [winner], final } = await gs.getEntries("market", "main", "/bestSales", { season: week, top: 1 });
    if (final && winner?.member !== undefined && await findPlayer(gs, winner.member)) {
        await gs.patchState("player", winner.member, {
            once: `prize-${week}`, ops: [op.increment("/gold", PRIZE_GOLD)],
        });
    }
    return final === true;
}
