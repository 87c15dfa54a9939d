// Computer players, so that one person can play alone. They perform the same actions as the page.
import { randomInt } from "node:crypto";
import type { Game } from "../server/game.js";
import { BID_STEP, type Item, type Market, type Player } from "../server/model.js";

const AUCTION_SECONDS = 60;

export class Bot {
    private constructor(private readonly game: Game, readonly id: string, private readonly token: string) {}

    static async signIn(game: Game, name: string, guild: string): Promise<Bot> {
        const { id, token } = await game.act("sign-in", "", { name, guild }) as { id: string; token: string };
        return new Bot(game, id, token);
    }

    /** Keeps one item for sale, and bids on a random lot that costs less than its appraised value. */
    async takeTurn(): Promise<void> {
        const { gs } = this.game;
        const act = (action: string, input = {}): Promise<object> => this.game.act(action, this.token, input);
        const player = await gs.getState<Player>("player", this.id);
        await gs.patchState("presence", this.id, [{ op: "set", path: "/region", value: player?.region }]);
        await act("reward");
        const { lots = [] } = (await gs.getState<Market>("market", "main", { fields: ["/lots"] }))?.state ?? {};
        const { items = [] } = player?.state ?? {};
        const lot = lots[randomInt(Math.max(1, lots.length))];
        const item = lot === undefined ? undefined : (await gs.getState<Item>("item", lot))?.state;
        if (item?.price !== undefined && item.price < item.worth &&
            item.owner !== this.id && item.bidder !== this.id) {
            await act("bid", { item: lot, price: Math.min(item.worth, item.price + BID_STEP * randomInt(1, 5)) });
        } else if (!items.some((id) => lots.includes(id))) {
            const id = items[0] ?? (await act("dig") as { item: string }).item;
            await act("sell", { item: id, seconds: AUCTION_SECONDS });
        }
    }
}
