// The states and constants that the server and the page share. The schemas in ../schemas enforce the same fields.

export const DAILY_GOLD = 100;
export const DIG_COST = 50;
export const PRIZE_GOLD = 500;
export const BID_STEP = 10;
export const KINDS = ["Sword", "Crown", "Gem", "Potion", "Ring", "Key"] as const;

export interface Person {
    id: string;
    name: string;
}

export interface Player {
    name: string;
    guild: string;
    gold: number;
    rewardDay?: number;
    items?: string[];
}

export interface Item {
    name: string;
    kind: string;
    /** The appraised value, which is only a guide for bidders. */
    worth: number;
    owner?: Person;
    /** The end of the auction, in milliseconds since 1970. Absent if the item is not for sale. */
    endsAt?: number;
    bidder?: Person;
    price?: number;
    /** The number of changes since the item was created. */
    step?: number;
}

export interface Market {
    /** The ids of the items that are for sale. */
    lots?: string[];
    /** The names of the players on the leaderboard, by id. */
    names?: Record<string, string>;
}

export interface Guild {
    /** Names by player id. */
    members: Record<string, string>;
    chat?: { from: string; text: string }[];
}

export const dayOf = (time: number): number => Math.floor(time / 86_400_000);

/** Weeks begin on Monday at 00:00 UTC. */
export const weekOf = (time: number): number => Math.floor((dayOf(time) + 3) / 7);
