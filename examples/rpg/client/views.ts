// Turns states and results into lines of text.
import { type Int, Problem } from "globalstate";
import type { LadderArgs } from "../generated/schema.js";
import { lettersOf, type Session, stateOf } from "./session.js";

interface Goods { gold?: Int; stack?: string; count?: Int; item?: string }

const ERASED = "(erased)";
const list = (texts: string[]): string => texts.join(", ") || "nothing";

/** An erased player has no name, so commands such as `claim` and `kick` need the id. */
async function nameOf(game: Session, player: string): Promise<string> {
    try {
        return (await game.actions.profile({ player })).result.name;
    } catch (error) {
        if (error instanceof Problem && error.reason === "no_such_player") {
            return `${ERASED} ${player}`;
        }
        throw error;
    }
}

/** Makes one request at a time, because a player may have only a few in progress. */
async function each<T>(values: (T | null)[] | undefined, show: (value: T) => Promise<string>): Promise<string[]> {
    const lines = [];
    for (const value of values ?? []) {
        if (value !== null) {
            lines.push(await show(value));
        }
    }
    return lines;
}

export async function goods(game: Session, { gold, stack, count, item }: Goods): Promise<string> {
    const unique = item && stateOf(await game.states.item.get(item));
    const parts = [gold && `${gold} gold`, stack && `${count} ${stack}`, unique && `${unique.kind}+${unique.power}`];
    return list(parts.filter(Boolean).map(String));
}

export async function hero(game: Session): Promise<string[]> {
    const { name, player, gold, bag, gear, friends } = await game.hero();
    const { energy } = (await game.actions.profile({ player })).result;
    const stacks = Object.entries(bag ?? {}).filter(([, count]) => count);
    return [
        `${name}: ${gold} gold, ${energy} energy`,
        `Bag: ${list(stacks.map(([stack, count]) => `${count} ${stack}`))}`,
        `Gear: ${list(await each(gear, (item) => goods(game, { item })))}`,
        `Friends: ${(await each(friends, (friend) => nameOf(game, friend))).join(", ") || "none"}`,
    ];
}

export async function mailbox(game: Session): Promise<string[]> {
    const box = await game.mailbox();
    const lines = [
        ...await each(lettersOf(box), async (letter) => {
            const [from, contents] = [await nameOf(game, letter.key.from), await goods(game, letter)];
            return `${from} ${letter.key.letter}: ` + (letter.price ? `offers ${contents} for ${letter.price} gold`
                : `"${(await game.actions.mail_read(letter.key)).result.text}" with ${contents}`);
        }),
        ...await each(box.friendRequests, async (from) => `${await nameOf(game, from)} wants to be your friend`),
        ...await each(Object.keys(box.invitations ?? {}), async (from) =>
            `${await nameOf(game, from)} invites you to a guild`),
        ...Object.entries(box.prizes ?? {}).map(([season, gold]) => `Prize of season ${season}: ${gold} gold`),
    ];
    return lines.length > 0 ? lines : ["Your mailbox is empty."];
}

export async function guild(game: Session): Promise<string[]> {
    const { guild: id, player } = await game.hero();
    const { guild: name } = (await game.actions.profile({ player })).result;
    if (id === undefined || name === undefined) {
        return ["You are not in a guild."];
    }
    const { members } = stateOf(await game.states.guild.get(id));
    const roster = await each(members, async (member) => {
        const hero = await nameOf(game, member);
        const role = !hero.startsWith(ERASED) && (await game.actions.profile({ player: member })).result.role;
        return role ? `${hero} (${role})` : `${ERASED} ${member}`;
    });
    const lines = await each((await game.actions.guild_chat()).result.lines, async ({ from, text }) =>
        `<${await nameOf(game, from)}> ${text}`);
    return [`${name}: ${list(roster.sort())}`, ...lines];
}

export async function ladder(game: Session, args: LadderArgs): Promise<string[]> {
    const { season, rows } = (await game.actions.ladder(args)).result;
    const calendar = stateOf(await game.states.calendar.get("world"));
    const end = season === calendar.season ? `, until ${new Date(Number(calendar.endsAt)).toLocaleString()}` : "";
    const lines = rows.map(({ rank, name = ERASED, score }) => `${rank}. ${name} ${score}`);
    return [`Season ${season}${end}`, ...lines];
}
