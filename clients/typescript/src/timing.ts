// Delays, backoff and cancellation.

const PAUSE_MS = 50; // before the second attempt; doubled for each further one
const PAUSE_MAX_MS = 2000;

/** Settles like `promise`, but resolves to undefined after `ms` and rejects when `signal` aborts. */
export function within<T>(promise: Promise<T>, ms: number, signal?: AbortSignal): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
        const settle = <V>(how: (value: V) => void) => (value: V): void => {
            clearTimeout(timer);
            signal?.removeEventListener("abort", abort);
            how(value);
        };
        const abort = (): void => settle(reject)(signal?.reason);
        const timer = setTimeout(settle(resolve), Math.min(ms, 2 ** 31 - 1), undefined);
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
    return Math.min(PAUSE_MAX_MS, PAUSE_MS * 2 ** attempt) * (0.5 + Math.random() / 2);
}
