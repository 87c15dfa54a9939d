// Limits the number of concurrent HTTP attempts (rule 1.7 of the specification).
import { within } from "./timing.js";

export class Slots {
    #free = 64;
    readonly #waiting = new Set<() => void>();

    /** Waits for a slot, in the order of arrival. Returns false after `ms`, or when `signal` aborts. */
    async take(ms: number, signal: AbortSignal | undefined): Promise<boolean> {
        if (this.#free > 0) {
            this.#free--;
            return true;
        }
        let wake!: () => void;
        await within(new Promise<void>((resolve) => this.#waiting.add(wake = resolve)), ms, signal).catch(() => {});
        return !this.#waiting.delete(wake);
    }

    release(): void {
        const [next = (): void => void this.#free++] = this.#waiting;
        this.#waiting.delete(next);
        next();
    }
}
