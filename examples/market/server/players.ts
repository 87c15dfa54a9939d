// Creates players and gives them the daily reward.
import { type GlobalState, op } from "globalstate";
import { Rejection } from "./errors.js";
import { DAILY_GOLD, dayOf, type Person, type Player } from "./model.js";

/** Returns the new player's id. */
export async function createPlayer(gs: GlobalState, name: string, guild: string): Promise<string> {
    const { aggregateId: id } = await gs.createState("player", { name, guild }, { prefix: "p-" });
    await gs.patchState("guild", guild, [op.set(`/members/${id}`, name)], { prefer: "return=minimal" });
    return id;
}

/** Returns false if the player has already claimed today's reward. */
export async function claimReward(gs: GlobalState, id: string, now: number): Promise<boolean> {
    const day = dayOf(now);
    const player = await gs.patchState("player", id, {
        once: `daily-${day}`,
        ops: [
            op.require("", { exists: true, reason: "no_such_player" }),
            op.increment("/gold", DAILY_GOLD),
            op.max("/rewardDay", day),
        ],
    });
    return player?.alreadyApplied === false;
}

export async function findPlayer(gs: GlobalState, id: string): Promise<Person> {
    const player = await gs.getState<Player>("player", id, { fields: ["/name"] });
    if (player === null) {
        throw new Rejection("no_such_player");
    }
    return { id, name: player.state.name };
}
