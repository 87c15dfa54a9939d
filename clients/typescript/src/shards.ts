// Chooses the shard of a call (sections 10 and 14 of the specification).
import type { Subscribe } from "./api.js";
import { type Layout, type Place, type Shard, SHARDS_MAX } from "./layout.js";
import { problem } from "./problem.js";
import { playerOfToken } from "./token_player.js";
import type { Call } from "./transport.js";

const encoder = new TextEncoder();
const WHOLE: Place = { index: 0, count: 0 };

/** The shards that one client uses: `only` or its successors, or else the one of `all` that each call names. */
export class Shards {
    constructor(readonly layout: Layout, readonly only: Shard | undefined) {}

    get all(): readonly Shard[] {
        return this.layout.all;
    }

    get used(): readonly Shard[] {
        return this.layout.within(this.only ?? WHOLE);
    }

    /** `only`, unless it was split. */
    get #single(): Shard | undefined {
        return this.only?.transport.isRetired ? undefined : this.only;
    }

    close(): void {
        const { index, count } = this.only ?? WHOLE;
        for (const shard of [...this.layout.retired, ...this.all]) {
            if (shard.count >= count && shard.index % (count || 1) === index) {
                shard.live.close();
                shard.transport.close();
            }
        }
    }

    at(index: number): Shard {
        const shard = this.all[index];
        if (shard === undefined) {
            throw new RangeError(`shard: ${index} is not an integer from 0 to ${this.all.length - 1}`);
        }
        return shard;
    }

    indexOf(id: string): number {
        return crc32(id.split("::", 1).join("")) % this.all.length;
    }

    /** `body` is the call's body before encoding, and `key` is its idempotency key. */
    forCall(call: Call, body: unknown, key = call.headers["Idempotency-Key"]): Shard {
        return this.only ?? this.at(this.#place(call, firstId(body), key));
    }

    /** Returns a call's `follow`. It reads the body now, because the application may change it during the call. */
    follower(body: unknown): (call: Call) => Promise<Shard> {
        const id = this.layout.isAuto ? firstId(body) : "";
        return async (call) => this.#successor(call.isAction
            ? (await this.forAction(call)).index : this.#place(call, id, call.headers["Idempotency-Key"]));
    }

    /** Only a successor has the idempotency keys of its predecessor. */
    #successor(wanted: number): Shard {
        const { index, count } = this.only ?? WHOLE;
        return this.at(wanted % (count || 1) === index ? wanted : index);
    }

    /** Returns the shard of the player for whom an action is called. */
    async forAction(call: Call): Promise<Shard> {
        const named = parameterOf(call.target, "player");
        if (named !== undefined) {
            return this.at(this.indexOf(named));
        }
        // An unsettled call returns to its shard even if no token is available, so that it is reported as uncertain.
        const earlier = this.layout.isAuto ? undefined : this.all.find(({ retries }) => retries.isUnsettled(call));
        if (earlier !== undefined) {
            return earlier;
        }
        const player = playerOfToken(await this.at(0).retries.token(call));
        if (player === undefined) {
            throw problem(400, "shard_required", "the call is for no player; set the option player, or use gs.shard(0)");
        }
        return this.at(this.indexOf(player));
    }

    forQuery({ aggregates }: Subscribe): Shard {
        if (this.#single !== undefined) {
            return this.#single;
        }
        const [first = 0, ...others] = aggregates.map((selector) => {
            const { id = "*", prefix = "" } = selector as { id?: string; prefix?: string };
            if (id === "*" && !prefix.includes("::")) {
                throw problem(400, "shard_required",
                    'a live query for a type, or for a prefix without "::", needs a shard: gs.shard(0).subscribe(…)');
            }
            return this.indexOf(id === "*" ? prefix : id);
        });
        if (others.some((index) => index !== first)) {
            throw problem(422, "cross_shard",
                "the live query selects aggregates of several shards; start one for each gs.shardOf(id)");
        }
        return this.#successor(first);
    }

    get causalToken(): string | undefined {
        if (this.#single !== undefined) {
            return this.#single.regions.causalToken;
        }
        const parts = this.used.map(({ regions: { causalToken }, transport }) =>
            causalToken && `${transport.shardName}:${causalToken}`);
        return parts.filter(Boolean).join(",") || undefined;
    }

    set causalToken(list: string | undefined) {
        const { layout, only } = this;
        if (list === undefined) {
            layout.clearTokens(only ?? WHOLE);
            return;
        }
        if (only !== undefined && !(layout.isAuto && list.includes(":"))) {
            this.used.forEach(({ regions }) => (regions.causalToken = list));
            return;
        }
        list.split(",").filter(Boolean).map((part) => {
            const [, index, count, token = ""] = /^(\d+)(?:\/(\d\d?))?:(.+)$/.exec(part) ?? [];
            const imported = { index: Number(index), count: count === undefined ? undefined : Number(count), token };
            if (!(layout.isAuto ? imported.index < (imported.count ?? SHARDS_MAX) : layout.fits(imported))) {
                throw new TypeError('causalToken: must look like "0:TOKEN,2:TOKEN"; give a plain token to gs.shard(i)');
            }
            return imported;
        }).forEach((imported) => layout.addToken(imported));
    }

    #place({ method, target }: Call, bodyId: string, key: string | undefined): number {
        const [path = ""] = target.split("?", 1);
        const id = /^\/(?:state|events|public|timers)\/[^/]+\/([^/]+)/.exec(path)?.[1];
        if (id !== undefined) {
            return this.indexOf(decodeURIComponent(id));
        }
        if (path === "/me") {
            return 0;
        }
        if (method === "POST" && (path === "/events" || path === "/state/read")) {
            return this.indexOf(bodyId);
        }
        const [named, prefix] = [parameterOf(target, "id"), parameterOf(target, "prefix")];
        if (named && /^\/(events|timers|violations)$/.test(path)) {
            return this.indexOf(named);
        }
        const isOfType = /^\/state\/[^/]+$/.test(path);
        if (isOfType && prefix?.includes("::")) {
            return this.indexOf(prefix);
        }
        if (isOfType && method === "POST") {
            return crc32(key ?? String(Math.random())) % this.all.length;
        }
        throw problem(400, "shard_required",
            `${method} ${path} names no aggregate; use gs.eachShard, or one shard such as gs.shard(0)`);
    }
}

/** Returns "", which belongs to shard 0, if the body has neither an id nor a prefix with "::". */
function firstId(body: unknown): string {
    const { aggregateId, id, prefix, changes, events, aggregates } = (body ?? {}) as Record<string, unknown>;
    const parts = changes ?? events ?? aggregates;
    return Array.isArray(parts) ? parts.map(firstId).find(Boolean) ?? ""
        : [aggregateId, id].find((each) => typeof each === "string") ??
            (typeof prefix === "string" && prefix.includes("::") ? prefix : "");
}

/** Some versions of React Native lack `URLSearchParams.get`. */
function parameterOf(target: string, name: string): string | undefined {
    const value = new RegExp(`[?&]${name}=([^&]*)`).exec(target)?.[1];
    return value && decodeURIComponent(value);
}

function crc32(text: string): number {
    let crc = ~0;
    for (const byte of encoder.encode(text)) {
        crc ^= byte;
        for (let bit = 0; bit < 8; bit++) {
            crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
        }
    }
    return ~crc >>> 0;
}
