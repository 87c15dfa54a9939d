// Creates unique items and sells them by auction. Each step is one atomic event, so gold and items are never lost or
// duplicated.
import { randomInt } from "node:crypto";
import { type GlobalState, type NewChange, op, type Op, Problem } from "globalstate";
import { Rejection } from "./errors.js";
import { BID_STEP, DIG_COST, type Item, KINDS } from "./model.js";
import { findPlayer } from "./players.js";

const ADJECTIVES = ["Ancient", "Gilded", "Sunken", "Frozen", "Cursed", "Radiant", "Silent", "Royal"];
const ORIGINS = ["Dawn", "Embers", "Tides", "Storms", "Echoes", "Thorns", "Stars", "Ash"];

const pick = (words: readonly string[]): string => words[randomInt(words.length)] ?? "";

const change = (aggregateType: string, aggregateId: string, ...ops: Op[]): NewChange =>
    ({ aggregateType, aggregateId, ops });

/** An erased player accepts no changes, and must not block an auction. */
const changePlayer = async (gs: GlobalState, id: string | undefined, ...ops: Op[]): Promise<NewChange[]> =>
    id !== undefined && await findPlayer(gs, id) ? [change("player", id, ...ops)] : [];

/** Changes an item only if it has not changed since it was read. */
const changeItem = (id: string, item: Item, ...ops: Op[]): NewChange =>
    change("item", id, op.require("/step", { equals: item.step, reason: "outbid" }), op.increment("/step", 1), ...ops);

/** Pays with a grant, which the player can spend in their own region, whichever region wrote the payment. */
const pay = (id: string, item: Item): Op => op.increment("/gold", item.price ?? 0, { once: `${id}-${item.step}` });

/** Sells the player a new item, and returns its id. */
export async function dig(gs: GlobalState, player: string): Promise<string> {
    const kind = pick(KINDS);
    const item: Item = { name: `${pick(ADJECTIVES)} ${kind} of ${pick(ORIGINS)}`, kind, worth: 10 * randomInt(3, 21) };
    const { aggregateId: id } = await gs.createState("item", item, { prefix: "i-" });
    try {
        await gs.postEvents({ eventType: "item.found", changes: [
            change("player", player, op.increment("/gold", -DIG_COST), op.add("/items", id)),
            change("item", id, op.set("/owner", player), op.increment("/step", 1)),
        ] });
    } catch (error) {
        if (error instanceof Problem) { // after NoAnswer, the player may own the item
            await gs.deleteState("item", id);
        }
        throw error;
    }
    return id;
}

export async function openAuction(gs: GlobalState, seller: string, id: string, endsAt: number): Promise<void> {
    await gs.postEvents({ eventType: "auction.opened", changes: [
        change("item", id,
            op.require("/owner", { equals: seller, reason: "not_yours" }),
            op.require("/endsAt", { exists: false, reason: "already_listed" }),
            op.set("/endsAt", endsAt), op.set("/price", 0), op.increment("/step", 1)),
        change("market", "main", op.add("/lots", id)),
    ] });
}

export async function bid(gs: GlobalState, bidder: string, id: string, price: number, now: number): Promise<void> {
    const item = await readAuction(gs, id);
    if (bidder === item.owner || bidder === item.bidder) {
        throw new Rejection(bidder === item.owner ? "own_item" : "already_leading");
    }
    await gs.postEvents({ eventType: "auction.bid", changes: [
        changeItem(id, item,
            op.require("/endsAt", { min: now, reason: "auction_ended" }),
            op.require("/price", { max: price - BID_STEP, reason: "outbid" }),
            op.set("/price", price), op.set("/bidder", bidder)),
        change("player", bidder, op.increment("/gold", -price)),
        ...await changePlayer(gs, item.bidder, pay(id, item)),
    ] });
}

/** Ends the seller's auction early. */
export async function endAuction(gs: GlobalState, seller: string, id: string): Promise<void> {
    const item = await readAuction(gs, id);
    if (item.owner !== seller) {
        throw new Rejection("not_yours");
    }
    await close(gs, id, item);
}

/** Closes the expired auctions of the items whose home is this region. */
export async function closeExpired(gs: GlobalState, now: number): Promise<void> {
    let cursor: string | undefined;
    do {
        const { items, next } = await gs.listStates<Item>("item", { where: `/endsAt:lt:${now}`, cursor });
        for (const { aggregateId, state } of items.filter(({ home, region }) => home?.region === region)) {
            await close(gs, aggregateId, state);
        }
        cursor = next ?? undefined;
    } while (cursor !== undefined);
}

async function close(gs: GlobalState, id: string, item: Item): Promise<void> {
    const { owner: seller, bidder: buyer, price } = item;
    const end = [op.unset("/endsAt"), op.unset("/price")];
    const unlist = change("market", "main", op.remove("/lots", id));
    if (seller === undefined || buyer === undefined) {
        await gs.postEvents({ eventType: "auction.unsold", changes: [changeItem(id, item, ...end), unlist] });
        return;
    }
    await gs.postEvents({ eventType: "auction.sold", data: { seller, price }, changes: [
        changeItem(id, item, ...end, op.unset("/bidder"), op.set("/owner", buyer)),
        ...await changePlayer(gs, seller, op.remove("/items", id), pay(id, item)),
        ...await changePlayer(gs, buyer, op.add("/items", id)),
        unlist,
    ] });
}

async function readAuction(gs: GlobalState, id: string): Promise<Item> {
    const item = await gs.getState<Item>("item", id, { newest: "true" });
    if (item?.state.endsAt === undefined) {
        throw new Rejection(item === null ? "no_such_item" : "auction_ended");
    }
    return item.state;
}
