// Delays, backoff and cancellation.

const PAUSE_MS = 50; // before the second attempt; doubled for each further one
const PAUSE_MAX_MS = 2000;

const reasons = new WeakMap<AbortSignal, Error>();

/** Returns the same reason for each call, or undefined before the abort. React Native's signals have no `reason`. */
export function abortReason(signal: AbortSignal | undefined): unknown {
    if (!signal?.aborted || signal.reason !== undefined) {
        return signal?.reason;
    }
    if (!reasons.has(signal)) {
        reasons.set(signal, Object.assign(new Error("the call was aborted"), { name: "AbortError" }));
    }
    return reasons.get(signal);
}

/** React Native's signals lack the method of this name. */
export function throwIfAborted(signal: AbortSignal | undefined): void {
    if (signal?.aborted) {
        throw abortReason(signal);
    }
}

/** Settles like `promise`, but resolves to undefined after `ms` and rejects when `signal` aborts. */
export function within<T>(promise: Promise<T>, ms: number, signal?: AbortSignal): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
        const settle = <V>(how: (value: V) => void) => (value: V): void => {
            clearTimeout(timer);
            signal?.removeEventListener("abort", abort);
            how(value);
        };
        const abort = (): void => settle(reject)(abortReason(signal));
        const timer = setTimeout(settle(resolve), Math.max(0, Math.min(ms, 2 ** 31 - 1)), undefined);
        promise.then(settle(resolve), settle(reject));
        signal?.addEventListener("abort", abort);
        if (signal?.aborted) {
            abort();
        }
    });
}

export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return within(new Promise<void>(() => {}), ms, signal);
}

/** Exponential backoff with jitter. */
export function pauseAfter(attempt: number): number {
    return jittered(Math.min(PAUSE_MAX_MS, PAUSE_MS * 2 ** attempt));
}

export function jittered(longestMs: number): number {
    return longestMs * (0.5 + Math.random() / 2);
}

export type Timer = ReturnType<typeof setTimeout>;

/** Lets a Node process exit before the timer fires. */
export function background(timer: Timer): Timer {
    (timer as { unref?(): void }).unref?.();
    return timer;
}
