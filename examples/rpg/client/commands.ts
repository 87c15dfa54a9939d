// The commands of a player who has logged in. They enforce no rule of the game: the actions do.
import { playerId } from "globalstate";
import { subjectOf } from "../local/provider.js";
import type { Session } from "./session.js";
import * as views from "./views.js";

/** A command returns its output. Any other value is shown as "Done." */
type Command = (game: Session, ...words: string[]) => Promise<string | string[] | object>;

/** A real game exchanges player ids as friend codes. Here, a login name also works. */
const idOf = (name: string): string => name.startsWith("pl_") ? name : playerId(subjectOf(name));
const letterOf = (from: string, number: string) => ({ from: idOf(from), letter: Number(number) });

/** Finds an item in the hero's gear by its kind, such as `sword`, or with its power, such as `sword+7`. */
async function itemOf(game: Session, name: string): Promise<string> {
    const ids = ((await game.hero()).gear ?? []).map(String);
    const items = ids.length > 0 ? await game.states.item.getMany(ids) : [];
    const found = items.find((item) => [item?.state.kind, `${item?.state.kind}+${item?.state.power}`].includes(name));
    if (!found) {
        throw new Error(`your gear has no ${name}; gold and stacks need an amount, as in 2iron`);
    }
    return found.aggregateId;
}

/** Parses `30gold`, `2iron`, an item, or `nothing`. */
async function goodsOf(game: Session, word: string) {
    const [, amount, stack] = /^(-?\d+)(\D+)$/.exec(word) ?? [];
    if (stack === undefined) {
        return word === "nothing" ? {} : { item: await itemOf(game, word) };
    }
    return stack === "gold" ? { gold: Number(amount) } : { stack, count: Number(amount) };
}

async function received(game: Session, call: Promise<{ result: object | null }>): Promise<string> {
    return `You receive ${await views.goods(game, (await call).result ?? {})}.`;
}

/** The commands by their usage. A word in brackets is optional. */
export const COMMANDS: Record<string, Command> = {
    "hero": views.hero,
    "shop": async (game) => Object.entries((await game.actions.shop()).result.prices)
        .map(([offer, price]) => `${offer}: ${price} gold`),
    "buy OFFER": (game, offer) => received(game, game.actions.buy({ offer })),
    "sell ITEM": async (game, item) => received(game, game.actions.sell({ item: await itemOf(game, item) })),
    "craft sword|bow": (game, recipe) => received(game, game.actions.craft({ recipe })),
    "open": (game) => received(game, game.actions.open_box()),
    "daily": async (game) => {
        const { gold, streak } = (await game.actions.daily()).result;
        return `You receive ${gold} gold for day ${streak} of your streak.`;
    },
    "fight [ITEM]": async (game, item = "") => {
        const { result } = await game.actions.fight(item ? { item: await itemOf(game, item) } : {});
        return `You win ${result.gold} gold and ${result.points} points, and have ${result.energy} energy left.`;
    },

    "friend PLAYER": async (game, player) =>
        (await game.actions.friend_add({ player: idOf(player) })).result.mutual ? "You are friends." : "Request sent.",
    "unfriend PLAYER": (game, player) => game.actions.friend_remove({ player: idOf(player) }),
    "mailbox": views.mailbox,
    "send PLAYER GOODS [TEXT]": async (game, to, goods, ...text) =>
        game.actions.mail_send({ to: idOf(to), text: text.join(" "), ...await goodsOf(game, goods) }),
    "claim PLAYER NUMBER": (game, from, number) => received(game, game.actions.mail_claim(letterOf(from, number))),
    "offer PLAYER GOODS PRICE": async (game, to, goods, price) =>
        game.actions.trade_offer({ to: idOf(to), price: Number(price), ...await goodsOf(game, goods) }),
    "accept PLAYER NUMBER": (game, from, number) => game.actions.trade_accept(letterOf(from, number)),
    "decline PLAYER NUMBER": (game, from, number) => game.actions.trade_decline(letterOf(from, number)),

    "guild": views.guild,
    "found NAME": (game, ...name) => game.actions.guild_found({ name: name.join(" ") }),
    "invite PLAYER": (game, player) => game.actions.guild_invite({ player: idOf(player) }),
    "join PLAYER": (game, from) => game.actions.guild_join({ from: idOf(from) }),
    "appoint PLAYER member|officer|leader": (game, player, role) =>
        game.actions.guild_appoint({ player: idOf(player), role }),
    "kick PLAYER": (game, player) => game.actions.guild_kick({ player: idOf(player) }),
    "leave": (game) => game.actions.guild_leave(),
    "say TEXT": (game, ...text) => game.actions.guild_say({ text: text.join(" ") }),

    "ladder [friends|SEASON]": (game, which = "") =>
        views.ladder(game, /^\d+$/.test(which) ? { season: Number(which) } : { friends: which === "friends" }),
    "prize SEASON": (game, season) => received(game, game.actions.prize_claim({ season: Number(season) })),
};
