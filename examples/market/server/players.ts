// Creates players, gives them the daily reward, and reads their chat.
import { type GlobalState, op } from "globalstate";
import { type Chat, DAILY_GOLD, dayOf, type Guild, type Player } from "./model.js";

/** Returns the new player's id. */
export async function createPlayer(gs: GlobalState, name: string, guild: string): Promise<string> {
    const { aggregateId: id } = await gs.createState("player", { guild }, { prefix: "p-" });
    await gs.putState("profile", id, { name });
    await gs.patchState("guild", guild, [op.add("/members", id)], { prefer: "return=minimal" });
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

/** Returns undefined for a player who was erased, or has not been replicated to this region. */
export async function findPlayer(gs: GlobalState, id: string): Promise<Player | undefined> {
    return (await gs.readStates<Player>([{ type: "player", id }]))[0]?.state;
}

/** The guild holds only references, so an erased player's messages disappear. */
export async function readChat(gs: GlobalState, guild: string): Promise<Chat> {
    const { chat = [] } = (await gs.getState<Guild>("guild", guild, { fields: ["/chat"] }))?.state ?? {};
    const ids = chat.map(({ from }) => ({ type: "player", id: from }));
    const authors = ids.length > 0 ? await gs.readStates<Player>(ids, { fields: ["/said"] }) : [];
    return { lines: chat.flatMap(({ from, key }, index) => {
        const text = authors[index]?.state.said?.[key];
        return typeof text === "string" ? [{ from, text }] : [];
    }) };
}
