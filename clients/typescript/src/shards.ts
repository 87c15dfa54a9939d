// Holds the connections and state of each shard, and chooses the shard of a call (section 10 of the specification).
import type { Subscribe } from "./api.js";
import type { Live } from "./live.js";
import { problem } from "./problem.js";
import type { Regions } from "./regions.js";
import type { Retries } from "./retries.js";
import { playerOfToken } from "./token_player.js";
import type { Call, Transport } from "./transport.js";

export const SHARDS_MAX = 64;
const encoder = new TextEncoder();

/** Everything that belongs to one shard, or to a deployment without shards. */
export interface Shard {
    regions: Regions;
    transport: Transport;
    retries: Retries;
    live: Live;
    /** The types that have rejected an idempotency key. */
    volatile: Set<string>;
}

/** The shards that one client uses: `only`, or else the one of `all` that each call names. */
export class Shards {
    constructor(readonly all: readonly Shard[], readonly only: Shard | undefined) {}

    get used(): readonly Shard[] {
        return this.only === undefined ? this.all : [this.only];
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
        return this.only ?? this.at(this.#place(call, body, key));
    }

    /** Returns the shard of the player for whom an action is called. */
    async forAction(call: Call): Promise<Shard> {
        const named = /[?&]player=([^&]*)/.exec(call.target)?.[1];
        if (named !== undefined) {
            return this.at(this.indexOf(decodeURIComponent(named)));
        }
        // An unsettled call returns to its shard even if no token is available, so that it is reported as uncertain.
        const earlier = this.all.find(({ retries }) => retries.isUnsettled(call));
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
        if (this.only !== undefined) {
            return this.only;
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
        return this.at(first);
    }

    get causalToken(): string | undefined {
        if (this.only !== undefined) {
            return this.only.regions.causalToken;
        }
        const parts = this.all.map(({ regions: { causalToken } }, index) => causalToken && `${index}:${causalToken}`);
        return parts.filter(Boolean).join(",") || undefined;
    }

    set causalToken(token: string | undefined) {
        if (token === undefined || this.only !== undefined) {
            this.used.forEach(({ regions }) => (regions.causalToken = token));
            return;
        }
        const parts = token.split(",").filter(Boolean).map((part) => {
            const [, index, plain] = /^(\d+):(.+)$/.exec(part) ?? [];
            const shard = this.all[Number(index)];
            if (shard === undefined) {
                throw new TypeError('causalToken: must look like "0:TOKEN,2:TOKEN"; give a plain token to gs.shard(i)');
            }
            return { shard, plain };
        });
        parts.forEach(({ shard, plain }) => (shard.regions.causalToken = plain));
    }

    #place({ method, target }: Call, body: unknown, key: string | undefined): number {
        const [path = "", query] = target.split(/\?(.*)/);
        const id = /^\/(?:state|events|public|timers)\/[^/]+\/([^/]+)/.exec(path)?.[1];
        if (id !== undefined) {
            return this.indexOf(decodeURIComponent(id));
        }
        if (path === "/me") {
            return 0;
        }
        if (method === "POST" && (path === "/events" || path === "/state/read")) {
            return this.indexOf(firstId(body));
        }
        if (method === "POST" && /^\/state\/[^/]+$/.test(path)) {
            const prefix = new URLSearchParams(query).get("prefix") ?? "";
            return prefix.includes("::") ? this.indexOf(prefix)
                : crc32(key ?? String(Math.random())) % this.all.length;
        }
        throw problem(400, "shard_required", `${method} ${path} names no aggregate; call it on a shard: gs.shard(0)`);
    }
}

/** Returns "", which belongs to shard 0, if the body has neither an id nor a prefix with "::". */
function firstId(body: unknown): string {
    const { aggregateId, id, prefix, changes, events, aggregates } = (body ?? {}) as Record<string, unknown>;
    const parts = changes ?? events ?? aggregates;
    return Array.isArray(parts) ? parts.map(firstId).find(Boolean) ?? ""
        : String(aggregateId ?? id ?? (String(prefix).includes("::") ? prefix : ""));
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
