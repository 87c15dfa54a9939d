// The states and constants that the server and the page share. The schemas in ../schemas enforce the same fields.

export const DAILY_GOLD = 100;
export const DIG_COST = 50;
export const PRIZE_GOLD = 500;
export const BID_STEP = 10;
export const KINDS = ["Sword", "Crown", "Gem", "Potion", "Ring", "Key"] as const;

/** Other aggregates hold only a player's id, so that the name is erased with the player. */
export interface Profile {
    name: string;
}

export interface Player {
    guild: string;
    gold: number;
    rewardDay?: number;
    items?: string[];
    /** The texts of the player's chat messages, by key. */
    said?: Record<string, string>;
}

export interface Item {
    name: string;
    kind: string;
    /** The appraised value, which is only a guide for bidders. */
    worth: number;
    owner?: string;
    /** The end of the auction, in milliseconds since 1970. Absent if the item is not for sale. */
    endsAt?: number;
    bidder?: string;
    price?: number;
    /** The number of changes since the item was created. */
    step?: number;
}

export interface Market {
    /** The ids of the items that are for sale. */
    lots?: string[];
}

export interface Guild {
    members?: string[];
    chat?: { from: string; key: string }[];
}

export interface Chat {
    lines: { from: string; text: string }[];
}

export const dayOf = (time: number): number => Math.floor(time / 86_400_000);

/** Weeks begin on Monday at 00:00 UTC. */
export const weekOf = (time: number): number => Math.floor((dayOf(time) + 3) / 7);
