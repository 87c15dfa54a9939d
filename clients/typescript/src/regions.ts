// Which region to ask, and what it has to know before it answers.
import { Load } from "./load.js";
import type { Problem } from "./problem.js";

const REST_MS = 250; // of a region that has failed once; doubled each time
const REST_MAX_MS = 30_000;

export interface RegionAddress {
    /** Where it takes requests: `https://eu.example`. */
    url: string;
    /** The WebSocket address. The default is `url` followed by `/stream`. */
    stream?: string;
}

export class Region {
    readonly url: string;
    readonly stream: string;
    readonly hasDefaultStream: boolean;
    /** The Idempotency-Region of the latest response at this address; "" if the node sends none. */
    name: string | undefined;
    #failures = 0;
    #restsUntil = 0;

    constructor(address: string | RegionAddress, readonly index: number) {
        const { url, stream } = typeof address === "string" ? { url: address, stream: undefined } : address;
        this.url = url.replace(/\/+$/, "");
        new URL(url); // throws a TypeError if the address is invalid
        this.stream = stream ?? `${this.url.replace(/^http/i, "ws")}/stream`;
        this.hasDefaultStream = stream === undefined;
    }

    get restsUntil(): number {
        return this.#restsUntil;
    }

    answered(): void {
        this.#failures = this.#restsUntil = 0;
    }

    /** Others are asked for a while: for `ms`, or for longer each time. */
    failed(ms = Math.min(REST_MAX_MS, REST_MS * 2 ** this.#failures)): void {
        const now = Date.now();
        if (this.#restsUntil <= now) { // concurrent calls that fail together count as one failure
            this.#failures++;
        }
        this.#restsUntil = Math.max(this.#restsUntil, now + ms);
    }
}

/** A Causal-Token that no later one is known to include. */
interface Mark {
    region: Region | undefined; // undefined: the caller's
    token: string;
    receivedAt: number;
}

export class Regions {
    readonly all: Region[];
    readonly load: Load;
    #marks: Mark[] = [];
    #turn = 0;
    #loss: Problem | undefined;
    #reportedAt = 0;

    constructor(addresses: (string | RegionAddress)[]) {
        if (addresses.length === 0) {
            throw new TypeError("regions: at least one region is required");
        }
        this.all = addresses.map((address, index) => new Region(address, index));
        this.load = new Load(addresses.length);
    }

    /** The preferred region or else the first that is not suspended, or the one whose suspension ends first. */
    choose(among = this.all): Region {
        const now = Date.now();
        return among.find((region) => region.index === this.load.preferred && region.restsUntil <= now)
            ?? among.find((region) => region.restsUntil <= now)
            ?? among.reduce((best, region) => (region.restsUntil < best.restsUntil ? region : best));
    }

    /** Returns the region with this index or URL. */
    find(wanted: number | string): Region {
        const region = typeof wanted === "number"
            ? this.all[wanted] : this.all.find(({ url }) => url === wanted.replace(/\/+$/, ""));
        if (region === undefined) {
            throw new TypeError(`via: ${wanted} is not the index or URL of one of the client's regions, such as 0`);
        }
        return region;
    }

    /** Counts requests and answers, so that it is known which came before which. */
    tick(): number {
        return ++this.#turn;
    }

    /** What other regions have answered, and this one has to know first. */
    foreign(region: Region): string[] {
        return [...new Set(this.#marks.filter((mark) => mark.region !== region).map((mark) => mark.token))];
    }

    /** An answer to a request that was sent at `sentAt`, with the token `carried`, includes what was known then. */
    note(region: Region, token: string, sentAt: number, carried: string | undefined): void {
        this.#marks = this.#marks.filter((mark) => mark.token !== carried && mark.token !== token &&
            (mark.region !== region || mark.receivedAt > sentAt));
        this.#marks.push({ region, token, receivedAt: this.tick() });
    }

    /** Replaces a token that covers lost writes with the rest of it. */
    repair(token: string, rest: string, problem: Problem): void {
        for (const mark of this.#marks.filter((each) => each.token === token)) {
            Object.assign(mark, { region: undefined, token: rest });
            this.#loss = mark.receivedAt > this.#reportedAt ? problem : this.#loss;
        }
    }

    /** Throws the problem with which a call reports lost writes. The report covers all tokens received so far. */
    throwLoss(): void {
        const loss = this.#loss;
        if (loss !== undefined) {
            [this.#loss, this.#reportedAt] = [undefined, this.#turn];
            throw loss;
        }
    }

    /** Starts with the causal tokens of the shard that was split. */
    inherit(predecessor: Regions): void {
        this.#marks = predecessor.#marks
            .map((mark) => ({ ...mark, region: mark.region && this.all[mark.region.index] }));
        this.#turn = predecessor.#turn;
    }

    get causalToken(): string | undefined {
        return this.#marks.at(-1)?.token;
    }

    set causalToken(token: string | undefined) {
        this.#loss = token === undefined ? undefined : this.#loss;
        this.#marks = token === undefined ? [] : [...this.#marks, { region: undefined, token, receivedAt: this.tick() }];
    }
}
