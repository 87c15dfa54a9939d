// A player's connection to the node of one region: the live states, chat and presence.
import { type Entries, GlobalState, op, type RegionAddress, type Subscription } from "globalstate";
import type { Guild, Item, Market, Player } from "../server/model.js";

const HEARTBEAT_MS = 5000;
const QUERY_MAX = 100; // aggregates in one live query of a player

export interface Account {
    id: string;
    token: string;
    region: string;
}

/** The live states of some aggregates of one type. */
class Followed<T> {
    #ids = "";
    #queries: Subscription<T>[] = [];
    readonly #states = new Map<string, T>();

    constructor(private readonly session: Session, private readonly type: string, private readonly show?: string[]) {}

    get(id: string): T | undefined {
        return this.#states.get(id);
    }

    /** Replaces the live queries if the ids have changed. */
    follow(wanted: string[]): void {
        const ids = [...new Set(wanted)].sort();
        if (ids.join() !== this.#ids) {
            this.#ids = ids.join();
            const previous = this.#queries;
            this.#queries = [];
            for (let start = 0; start < ids.length; start += QUERY_MAX) {
                this.#queries.push(this.#subscribe(ids.slice(start, start + QUERY_MAX)));
            }
            previous.forEach((query) => query.close());
            [...this.#states.keys()].filter((id) => !ids.includes(id)).forEach((id) => this.#states.delete(id));
        }
    }

    #subscribe(ids: string[]): Subscription<T> {
        const { session, type, show } = this;
        const copyStates = (): void => {
            for (const id of ids) {
                const state = query.states.get(`${type}/${id}`)?.state;
                if (state === undefined) {
                    this.#states.delete(id);
                } else {
                    this.#states.set(id, state);
                }
            }
            session.refresh(type);
        };
        const error = (cause: Error): void => {
            this.#ids = ""; // the next call of follow() subscribes again
            session.failed(cause);
        };
        const query = session.gs.subscribe<T>(
            { aggregates: ids.map((id) => ({ type, id })), ...show && { show } },
            { snapshot: copyStates, change: copyStates, error },
        );
        return query;
    }
}

export class Session {
    readonly gs: GlobalState;
    readonly players = new Followed<Player>(this, "player");
    readonly guilds = new Followed<Guild>(this, "guild");
    readonly markets = new Followed<Market>(this, "market", ["/lots", "/names"]);
    readonly items = new Followed<Item>(this, "item");
    readonly presence = new Followed<{ region: string }>(this, "presence");
    board: Entries["entries"] = [];
    #boardReads = Promise.resolve();
    #isBoardQueued = false;
    #isClosed = false;
    readonly #heartbeat = setInterval(() => this.#announce(), HEARTBEAT_MS);

    constructor(readonly account: Account, region: RegionAddress,
        private readonly changed: () => void, readonly failed: (error: unknown) => void) {
        this.gs = new GlobalState({ regions: [region], token: account.token });
        this.players.follow([account.id]);
        this.markets.follow(["main"]);
        this.#announce();
    }

    get player(): Player | undefined {
        return this.players.get(this.account.id);
    }

    get guild(): Guild | undefined {
        return this.player && this.guilds.get(this.player.guild);
    }

    get market(): Market {
        return this.markets.get("main") ?? {};
    }

    async say(text: string): Promise<void> {
        const { player, account } = this;
        if (player !== undefined) {
            await this.gs.patchState("guild", player.guild, [op.append("/chat", { from: account.id, text })]);
        }
    }

    /** Follows the aggregates that the current states refer to, after a change to an aggregate of this type. */
    refresh(type: string): void {
        const { player, guild, market } = this;
        this.guilds.follow(player ? [player.guild] : []);
        this.items.follow([...market.lots ?? [], ...player?.items ?? []]);
        this.presence.follow(Object.keys(guild?.members ?? {}));
        if (type === "market" && !this.#isBoardQueued) {
            this.#isBoardQueued = true;
            this.#boardReads = this.#boardReads.then(() => this.#readBoard()).catch(this.failed);
        }
        this.changed();
    }

    close(): void {
        this.#isClosed = true;
        clearInterval(this.#heartbeat);
        this.gs.close();
    }

    async #readBoard(): Promise<void> {
        this.#isBoardQueued = false;
        if (!this.#isClosed) {
            this.board = (await this.gs.getEntries("market", "main", "/bestSales", { top: 10 })).entries;
            this.changed();
        }
    }

    #announce(): void {
        this.gs.patchState("presence", this.account.id, [op.set("/region", this.account.region)]).catch(this.failed);
    }
}
