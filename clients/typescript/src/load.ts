// The rules for overloaded regions, as in section 16 of clients/SPECIFICATION.md.
import { jittered } from "./timing.js";

const LINGER_MS = 3000; // longer than any backoff, so that the retries of a single call belong to one overload
const FREE_RETRIES_MS = 2000;
const BUDGET = 10;
const REGAIN_MS = 500;
const LEAVE_MS = 10_000;
const STAY_MS = 30_000;

/** Regions are identified by their indexes. */
export class Load {
    preferred = 0;
    readonly #overloads = new Map<number, { since: number; until: number }>();
    #turn = 0;
    #asksAt = 0;
    #fullAt = 0; // when the budget of retries is full again

    constructor(private readonly regionCount: number) {}

    isOverloaded(region: number): boolean {
        return Date.now() < (this.#overloads.get(region)?.until ?? 0);
    }

    /** Begins or extends the region's overload after a load rejection. */
    note(region: number, pauseMs: number): void {
        const now = Date.now();
        let overload = this.#overloads.get(region);
        if (overload === undefined || overload.until <= now) {
            this.#overloads.set(region, overload = { since: now, until: now });
            this.#asksAt = Math.max(this.#asksAt, now + jittered(LEAVE_MS));
        }
        overload.until = Math.max(overload.until, now + pauseMs + LINGER_MS);
    }

    /** False if the budget allows no retry in the overloaded region. */
    takeRetry(region: number): boolean {
        const now = Date.now();
        const fullAt = Math.max(this.#fullAt, now) + REGAIN_MS;
        if (now < (this.#overloads.get(region)?.since ?? now) + FREE_RETRIES_MS) {
            return true;
        }
        if (fullAt > now + BUDGET * REGAIN_MS) {
            return false;
        }
        this.#fullAt = fullAt;
        return true;
    }

    /** Returns the region to ask for room, if any, after an attempt in the region that new calls use. */
    candidate(region: number, isRejected: boolean): number | undefined {
        const count = isRejected ? this.regionCount : this.preferred;
        if (count === 0 || Date.now() < this.#asksAt) {
            return undefined;
        }
        this.#turn += this.#turn % count === region ? 1 : 0;
        this.#asksAt = Date.now() + jittered(isRejected ? LEAVE_MS : STAY_MS);
        const other = this.#turn++ % count;
        return other === region ? undefined : other;
    }

    /** Moves new calls to a region that has room. */
    prefer(region: number): void {
        [this.preferred, this.#turn, this.#asksAt] = [region, 0, Date.now() + jittered(STAY_MS)];
    }
}
