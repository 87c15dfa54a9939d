// Builders for the operations that an application can send.
import type { Int, Op } from "./api.js";

/** `Op` for a number, and `Op<Int>` for a `bigint`. */
type OpOf<N> = Op<[N] extends [number] ? number : Int>;
type OneOf<T> = { [K in keyof T]: Pick<T, K> & { [Other in Exclude<keyof T, K>]?: never } }[keyof T];

export interface Condition<N extends Int = Int> {
    min?: N;
    max?: N;
    equals?: unknown;
    exists?: boolean;
    contains?: unknown;
    /** Returned as the problem's `reason` if the condition fails. */
    reason?: string;
}

/** Builds a path from names that may contain "/" or "~": `pointer("members", "a/b")` is "/members/a~1b". */
export function pointer(...names: string[]): string {
    return names.map((name) => `/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`).join("");
}

/** Each `path` is a JSON Pointer, such as "/gold". */
export const op = {
    set: (path: string, value: unknown): Op => ({ op: "set", path, value }),
    unset: (path: string, options: { force?: boolean } = {}): Op => ({ op: "unset", path, ...options }),
    /** Adds to a counter. An increment with `once` is applied only once under that name. */
    increment: <N extends Int>(path: string, by: N, options: { once?: string } = {}) =>
        ({ op: "increment", path, by, ...options }) as OpOf<N>,
    /** Adds an element to a set. */
    add: (path: string, value: unknown): Op => ({ op: "add", path, value }),
    /** Removes an element from a set. */
    remove: (path: string, value: unknown): Op => ({ op: "remove", path, value }),
    /** Keeps the greater of the field's value and `by`. */
    max: <N extends Int>(path: string, by: N) => ({ op: "max", path, by }) as OpOf<N>,
    /** Keeps the smaller of the field's value and `by`. */
    min: <N extends Int>(path: string, by: N) => ({ op: "min", path, by }) as OpOf<N>,
    /** Sets a leaderboard score (`to`), adds to it (`by`), or keeps the best (`max` or `min`). */
    score: <N extends Int = number>(path: string, member: string,
        score: OneOf<Record<"to" | "by" | "max" | "min", unknown>>
            & { to?: N; by?: N; max?: N; min?: N; season?: number }) =>
        ({ op: "score", path, member, ...score }) as OpOf<N>,
    /** Permanently removes a member from an ended season. */
    strike: (path: string, member: string, season: number): Op => ({ op: "strike", path, member, season }),
    /** Starts a season. */
    reset: (path: string, season: number): Op => ({ op: "reset", path, season }),
    /** Counts a value in an estimate of distinct values. */
    observe: (path: string, value: unknown): Op => ({ op: "observe", path, value }),
    /** Creates a field of the given type. */
    create: <N extends Int = number>(path: string, type: string, options: { bound?: N; initial?: N } = {}) =>
        ({ op: "create", path, type, ...options }) as OpOf<N>,
    /** Transfers rights of a bounded counter to the region `to`. */
    transfer: <N extends Int>(path: string, to: string, by: N) => ({ op: "transfer", path, to, by }) as OpOf<N>,
    /** Rejects the whole write unless the condition holds. */
    require: <N extends Int = number>(path: string, condition: Condition<N>) =>
        ({ op: "require", path, ...condition }) as OpOf<N>,
    /** Sets the aggregate's expiry. `at: null` removes it. */
    expire: (when: OneOf<{ inSeconds: number; at: string | null }>): Op => ({ op: "expire", ...when }),
    /** Inserts into a list, by default at its end. */
    insert: (path: string, value: unknown, options: { index?: number } = {}): Op =>
        ({ op: "insert", path, value, ...options }),
    /** Appends to a log. `keep` limits the log to its last entries. */
    append: (path: string, value: unknown, options: { keep?: number } = {}): Op =>
        ({ op: "append", path, value, ...options }),
    /** Deletes entries of a list or log. With `id`, the write fails if that entry does not exist. */
    delete: (path: string, options: { index?: number; count?: number; id?: string } = {}): Op =>
        ({ op: "delete", path, ...options }),
    /** Replaces the value of a log entry. The write fails if the entry does not exist. */
    update: (path: string, id: string, value: unknown): Op => ({ op: "update", path, id, value }),
    enable: (path: string): Op => ({ op: "enable", path }),
    disable: (path: string): Op => ({ op: "disable", path }),
};
