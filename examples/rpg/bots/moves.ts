// Chooses what a bot does next. Most moves fit the bot's state, and the rest try to cheat.
import type { ActionOptions, ActionReply } from "globalstate";
import { lettersOf } from "../client/session.js";
import type { HeroState, MailboxState, TypedClient } from "../generated/schema.js";

type Actions = TypedClient["actions"];
/** Returns an integer from 0 to `count` - 1. */
export type Random = (count: number) => number;

export interface Move {
    action: string;
    args: object;
    call(game: TypedClient, options: ActionOptions): Promise<ActionReply>;
}

/** The compiler checks the action's name and arguments against the generated types. */
export function move<Name extends keyof Actions>(action: Name, args: NonNullable<Parameters<Actions[Name]>[0]>): Move {
    type Method = (args: object, options: ActionOptions) => Promise<ActionReply>;
    return { action, args, call: (game, options) => (game.actions[action] as Method)(args, options) };
}

/** `players` includes the bot itself, and `oldItems` lists items that it has owned. */
export function chooseMove(hero: HeroState, box: MailboxState, players: string[], oldItems: string[],
    random: Random): Move {
    const pick = <T>(values: T[] = []): T | undefined => values[random(values.length)];
    const choices: Move[] = [];
    const add = (weight: number, ...moves: Move[]): void =>
        moves.forEach((each) => choices.push(...Array<Move>(weight).fill(each)));
    const player = pick(players) ?? hero.player;
    const to = pick(hero.friends) ?? player;
    const item = pick(random(5) === 0 ? oldItems : hero.gear);
    const stack = pick(Object.keys(hero.bag ?? {}).filter((name) => hero.bag?.[name]));
    const goods = { ...item && random(2) === 0 ? { item } : {}, ...stack ? { stack, count: 1 } : {} };

    add(5, move("fight", item ? { item } : {}));
    add(2, move("daily", {}), ...["iron", "wood"].map((offer) => move("buy", { offer })));
    add(1, ...["box", "starter"].map((offer) => move("buy", { offer })), move("ladder", { friends: true }));
    add(2, move("craft", { recipe: Number(hero.bag?.["wood"]) >= 3 ? "bow" : "sword" }));
    add(hero.bag?.["box"] ? 5 : 1, move("open_box", {}));
    if (item) {
        add(2, move("sell", { item }));
    }

    add(hero.friends?.includes(player) ? 0 : 8, move("friend_add", { player }));
    add(1, move("friend_remove", { player }));
    add(3, move("mail_send", { to, text: "A gift", gold: 1 + random(20), ...goods }));
    add(5, move("trade_offer", { to, price: 1 + random(30), ...goods }));
    for (const { key, price } of lettersOf(box)) {
        add(price ? 1 : 5, move("mail_claim", key));
        // Bots ignore a third of the offers, which then expire.
        add(price && key.letter % 3 !== 0 ? 5 : 0, move("trade_accept", key), move("trade_decline", key));
    }
    box.friendRequests?.forEach((from) => add(4, move("friend_add", { player: String(from) })));
    Object.keys(box.prizes ?? {}).forEach((season) => add(8, move("prize_claim", { season: Number(season) })));

    Object.keys(box.invitations ?? {}).forEach((from) => add(hero.guild ? 1 : 20, move("guild_join", { from })));
    add(1, move("guild_found", { name: `Clan ${random(100)}` }));
    if (hero.guild) {
        add(2, move("guild_say", { text: "Hello" }), move("guild_invite", { player: to }));
        add(2, move("guild_appoint", { player: to, role: pick(["member", "officer", "leader"]) ?? "member" }));
        add(2, move("guild_kick", { player: to }));
        add(1, move("guild_leave", {}));
    }
    return pick(choices) as Move;
}
