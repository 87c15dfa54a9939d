// A player's connection to the node of one region: the live states, chat and presence.
import { type Entries, GlobalState, op, type RegionAddress, type Subscription } from "globalstate";
import type { Chat, Guild, Item, Market, Player, Profile } from "../server/model.js";

const HEARTBEAT_MS = 5000;
const SAID_MAX = 50; // the guild retains as many messages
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
    readonly markets = new Followed<Market>(this, "market", ["/lots"]);
    readonly profiles = new Followed<Profile>(this, "profile");
    readonly items = new Followed<Item>(this, "item");
    readonly presence = new Followed<{ region: string }>(this, "presence");
    board: Entries["entries"] = [];
    chat: Chat["lines"] = [];
    #reads = Promise.resolve();
    readonly #queued = new Set<string>();
    #isClosed = false;
    readonly #heartbeat = setInterval(() => this.#announce(), HEARTBEAT_MS);

    constructor(readonly account: Account, region: RegionAddress, private readonly readChat: () => Promise<Chat>,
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

    nameOf(id = ""): string {
        return this.profiles.get(id)?.name ?? "Somebody";
    }

    async say(text: string): Promise<void> {
        const { player, account } = this;
        if (player !== undefined) {
            const key = String(Date.now());
            const old = Object.keys(player.said ?? {}).sort().slice(0, -SAID_MAX);
            await this.gs.patchState("player", account.id,
                [op.set(`/said/${key}`, text), ...old.map((each) => op.unset(`/said/${each}`))]);
            await this.gs.patchState("guild", player.guild, [op.append("/chat", { from: account.id, key })]);
        }
    }

    /** Follows the aggregates that the current states refer to, after a change to an aggregate of this type. */
    refresh(type: string): void {
        const { player, guild, market } = this;
        this.guilds.follow(player ? [player.guild] : []);
        this.items.follow([...market.lots ?? [], ...player?.items ?? []]);
        this.presence.follow(guild?.members ?? []);
        const traders = (market.lots ?? []).flatMap((id) => [this.items.get(id)?.owner, this.items.get(id)?.bidder]);
        this.profiles.follow([this.account.id, ...guild?.members ?? [], ...traders,
            ...this.board.map(({ member }) => member)].flatMap((id) => id ?? []));
        if ((type === "market" || type === "guild") && !this.#queued.has(type)) {
            this.#queued.add(type);
            this.#reads = this.#reads.then(() => this.#read(type)).catch(this.failed);
        }
        this.changed();
    }

    close(): void {
        this.#isClosed = true;
        clearInterval(this.#heartbeat);
        this.gs.close();
    }

    async #read(type: "market" | "guild"): Promise<void> {
        this.#queued.delete(type);
        if (!this.#isClosed && type === "guild") {
            this.chat = (await this.readChat()).lines;
        } else if (!this.#isClosed) {
            this.board = (await this.gs.getEntries("market", "main", "/bestSales", { top: 10 })).entries;
        }
        if (!this.#isClosed) {
            this.refresh("");
        }
    }

    #announce(): void {
        this.gs.patchState("presence", this.account.id, [op.set("/region", this.account.region)]).catch(this.failed);
    }
}
