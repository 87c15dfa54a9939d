// Converts errors into the responses that players see.
import { NoAnswer, Problem } from "globalstate";

const MESSAGES = {
    bad_request: "The request is not valid.",
    signed_out: "Sign in again.",
    no_such_player: "This player has not been replicated to this region yet.",
    no_such_item: "This item does not exist in this region.",
    not_yours: "You do not own this item.",
    already_listed: "This item is already for sale.",
    auction_ended: "This auction has ended.",
    own_item: "You cannot bid on your own item.",
    already_leading: "You already have the highest bid.",
    outbid: "Another player has bid first. Check the new price.",
    insufficient: "You do not have enough gold.",
    unreachable: "Your gold is held by a region that is unreachable. Try again after it reconnects.",
    home_unreachable: "This item belongs to a region that is unreachable. Try again after it reconnects.",
    unavailable: "The region did not respond. Check the result before you try again.",
};
type Reason = keyof typeof MESSAGES;

/** A request that the game's rules do not allow. */
export class Rejection extends Error {
    constructor(readonly reason: Reason, message = MESSAGES[reason]) {
        super(message);
    }
}

/** Returns undefined for an error that is a defect of the game. */
export function asRejection(error: unknown): Rejection | undefined {
    if (error instanceof Problem) {
        const reason = error.reason ?? error.code;
        return Object.hasOwn(MESSAGES, reason) ? new Rejection(reason as Reason) : undefined;
    }
    return error instanceof NoAnswer ? new Rejection("unavailable") : error instanceof Rejection ? error : undefined;
}
