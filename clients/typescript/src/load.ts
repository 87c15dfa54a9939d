// The rules for overloaded regions, as in section 16 of clients/SPECIFICATION.md.
import { jittered } from "./timing.js";

const LINGER_MS = 3000; // longer than any backoff, so that the retries of a single call belong to one overload
const JUDGE_MS = 5000; // by then, the attempts that began an overload have ended, and show the region's speed
const BURST_MS = 1000;
const BUDGET = 10;
const REGAIN_MS = 500;
const LEAVE_MS = 10_000;
const STAY_MS = 30_000;

class Overload {
    readonly since = Date.now();
    until = 0;
    patienceMs = 0; // the longest time that a call had left when it joined the backlog
    burst = 0; // the calls of its first second that have joined the backlog
    backlog = 0;
    served = 0;
    tokens = 0;
    hasReads = false;
    isHopeless = false;
}

/** Regions are identified by their indexes. */
export class Load {
    preferred = 0;
    readonly #overloads = new Map<number, Overload>();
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
            this.#overloads.set(region, overload = new Overload());
            this.#asksAt = Math.max(this.#asksAt, now + jittered(LEAVE_MS));
        }
        overload.until = Math.max(overload.until, now + pauseMs + LINGER_MS);
    }

    /** Adds a call to the region's backlog, which may make the overload hopeless. */
    join(region: number, reads: boolean, began: number, end: number): void {
        const overload = this.#overloads.get(region) ?? new Overload();
        overload.backlog++;
        overload.burst += began < overload.since + BURST_MS ? 1 : 0;
        overload.patienceMs = Math.max(overload.patienceMs, end - Date.now());
        overload.hasReads ||= reads;
        const { backlog, burst, served, patienceMs } = overload;
        const age = Date.now() - overload.since;
        overload.isHopeless ||=
            age >= JUDGE_MS && backlog > 2 * burst && 3 * backlog * age > 2 * (served + BUDGET) * patienceMs;
    }

    /** Records a final response. */
    serve(region: number, reads: boolean, isBacklog: boolean): void {
        const overload = this.#overloads.get(region);
        if (overload !== undefined && !overload.isHopeless && (!reads || overload.hasReads)) {
            overload.served++;
            overload.backlog -= isBacklog && overload.backlog > 0 ? 1 : 0;
            overload.tokens = Math.min(overload.tokens + 2, overload.backlog);
        }
    }

    /** Decides about a retry after a load rejection. */
    takeToken(region: number): "send" | "wait" | "end" {
        const [overload, now] = [this.#overloads.get(region), Date.now()];
        const fullAt = Math.max(this.#fullAt, now) + REGAIN_MS;
        if (overload === undefined || overload.until <= now) {
            return "send";
        }
        if (overload.tokens > 0) {
            overload.tokens--;
        } else if (fullAt <= now + BUDGET * REGAIN_MS) {
            this.#fullAt = fullAt;
        } else {
            overload.until = Math.max(overload.until, now + LINGER_MS);
            return overload.isHopeless ? "end" : "wait";
        }
        return "send";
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
