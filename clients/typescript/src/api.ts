// The documents of the API, named as /openapi.json names them.

/** A state as a game knows it; `getState<Player>(…)` says which. */
export type Free = { [key: string]: unknown };

/** Region → number of its last event in here. */
export type VectorClock = { [region: string]: number };

/** A 64-bit integer. The client returns a `bigint` only outside ±(2^53-1), and accepts both types for any value. */
export type Int = number | bigint;

/** One operation on a field or on the whole aggregate. Writes accept `Op<Int>`, whose numbers may be `bigint`. */
export type Op<N extends Int = number> =
    | { op: "set"; path: string; value: unknown }
    | { op: "unset"; path: string; force?: boolean }
    | { op: "increment"; path: string; by: N; once?: string }
    | { op: "add" | "remove"; path: string; value: unknown }
    | { op: "max" | "min"; path: string; by: N }
    | { op: "score"; path: string; member: string; to?: N; by?: N; max?: N; min?: N; season?: number }
    | { op: "strike"; path: string; member: string; season: number }
    | { op: "reset"; path: string; season: number }
    | { op: "observe"; path: string; value: unknown }
    | { op: "create"; path: string; type: string; bound?: N; initial?: N }
    | { op: "transfer"; path: string; to: string; by: N }
    | { op: "require"; path: string; min?: N; max?: N; equals?: unknown; exists?: boolean; contains?: unknown;
        reason?: string }
    | { op: "expire"; inSeconds?: number; at?: string | null }
    | { op: "insert"; path: string; index?: number; value?: unknown; values?: unknown[]; ids?: string[];
        after?: string; before?: string }
    | { op: "append"; path: string; value?: unknown; values?: unknown[]; keep?: number; restoredAt?: string;
        ids?: string[]; time?: string }
    | { op: "update"; path: string; id: string; value: unknown }
    | { op: "delete"; path: string; index?: number; count?: number; id?: string; ids?: string[] }
    | { op: "enable" | "disable"; path: string }
    | { op: "takeover"; path: string; from: string; by: N }
    | { op: "draw"; path: string; by: N };

export interface Patch<N extends Int = number> {
    ops: Op<N>[];
    /** Names the whole change, which the aggregate then accepts once. */
    once?: string;
    eventType?: string;
    data?: Free;
    metadata?: Free;
    expectedVersion?: number;
}

export interface State<T = Free> {
    aggregateType: string;
    aggregateId: string;
    version: number;
    vectorClock: VectorClock;
    state: T;
    /** Empty for a player token. */
    conflicts: Conflict[];
    rights?: { [path: string]: { bound: number; regions: { [region: string]: number }; pool?: number } };
    updatedAt: string;
    expiresAt?: string;
    region: string;
    home?: { region: string };
    /** With `outline`: the full size of each truncated object or array. */
    sizes?: { [path: string]: number };
    /** After a patch with `once`: true if the name was already used, so that nothing was written. */
    alreadyApplied?: boolean;
}

export interface Conflict {
    aggregateType: string;
    aggregateId: string;
    path: string;
    type: string;
    rule: string;
    winner: ConflictValue;
    losers: ConflictValue[];
    detectedAt: string;
}

export interface ConflictValue {
    value: unknown;
    type?: string;
    region: string;
    seq: number;
    timestamp?: string;
}

export interface StateList<T = Free> {
    items: State<T>[];
    /** `cursor` of the next page; null on the last one. */
    next: string | null;
}

/** Which entries: of `from`, `cursor`, `top`, `last`, `around` and `members` one. */
export interface EntriesWanted {
    /** The first place, from 1 on: the rank in a leaderboard. */
    from?: number;
    limit?: number;
    /** So many, from the first on. */
    top?: number;
    /** `n` entries (10) with this one in the middle. */
    around?: string;
    n?: number;
    /** These alone, without commas in their names. */
    members?: string[];
    /** A character that no name in `members` contains. The default is a comma. */
    separator?: string;
    /** Of a leaderboard, scores from here on, and up to there. */
    minScore?: Int;
    maxScore?: Int;
    /** The last so many entries of a log or list, oldest first. */
    last?: number;
    /** With "asc", rank 1 of a leaderboard is the lowest score. With "desc", a log or list is read backward. */
    order?: "asc" | "desc";
    /** The `cursor` of the previous page. */
    cursor?: string;
    /** The `since` of an earlier page of a log, or "0": the entries that are new or updated. */
    since?: string;
    /** The entries at an earlier time or version, or those of a leaderboard's season. */
    at?: string;
    atVersion?: number;
    season?: number;
}

/** Use `Entries<Int>` if scores can exceed 2^53. */
export interface Entries<N extends Int = number> {
    total: number;
    season?: number;
    entries: { rank?: number; member?: string; score?: N; key?: string; index?: number; id?: string; time?: string;
        value?: unknown }[];
    /** With `last`, the `cursor` that reads backward. */
    older?: string;
    /** Of a log, `since` for the next read. `more` is set if new entries remain. */
    since?: string;
    more?: boolean;
    /** `from` of the next page; absent where there is no more. */
    next?: number;
    /** `cursor` of the next page. Unlike `next`, it remains valid when entries are added or removed. */
    cursor?: string;
    at?: string;
    atVersion?: number;
    /** For a read of the past: no event can still arrive that changes it. */
    final?: boolean;
}

export interface NewChange<N extends Int = number> {
    aggregateType: string;
    aggregateId: string;
    ops?: Op<N>[];
    expectedVersion?: number;
}

/** One event on one aggregate. */
export interface NewEvent<N extends Int = number> extends NewChange<N> {
    once?: string;
    eventType: string;
    data?: Free;
    metadata?: Free;
}

/** One event on several aggregates: every region shows all of its changes, or none. */
export interface NewEventOverSeveral<N extends Int = number> {
    eventType: string;
    changes: NewChange<N>[];
    data?: Free;
    metadata?: Free;
}

/** Each event stands for itself; with `atomic`, all are written or none. */
export interface NewEventBatch<N extends Int = number> {
    events: (NewEvent<N> | NewEventOverSeveral<N>)[];
    atomic?: boolean;
}

/** Creates an aggregate. The node chooses its id, which begins with `prefix`; the prefix may be empty. */
export interface CreatingChange<N extends Int = number> extends Omit<NewChange<N>, "aggregateId"> {
    prefix: string;
}

/** An event that creates one aggregate. */
export interface CreatingEvent<N extends Int = number> extends Omit<NewEvent<N>, "aggregateId" | "once"> {
    prefix: string;
}

/** An event on several aggregates, some of which it may create. */
export interface CreatingEventOverSeveral<N extends Int = number> extends Omit<NewEventOverSeveral<N>, "changes"> {
    changes: (NewChange<N> | CreatingChange<N>)[];
}

/** A batch whose events may create aggregates. */
export interface CreatingEventBatch<N extends Int = number> extends Omit<NewEventBatch<N>, "events"> {
    events: (NewEvent<N> | CreatingEvent<N> | CreatingEventOverSeveral<N>)[];
}

export interface ProblemDocument {
    type: string;
    title: string;
    status: number;
    code: string;
    detail: string;
    field?: string;
    /** The `reason` of a failed `require`; for `insufficient_rights`, "insufficient" or "unreachable". */
    reason?: string;
    requestId: string;
    currentVersion?: number;
    currentETag?: string;
    oldest?: { version?: number; cursor?: string; time: string };
    behind?: { events: number; regions: { [region: string]: number } };
    /** For `causal_token_lost`: the token without the lost writes. The client continues with it. */
    causalToken?: string;
    rights?: { [region: string]: number };
    home?: { region: string; heard?: string };
    /** The cluster suspends an unreachable region, so a retry is likely to succeed soon. */
    failover?: "pending";
    storedIn?: number;
    /** For `not_yet_stored`: the aggregates whose ids the node chose. */
    created?: { aggregateType: string; aggregateId: string }[];
    violations?: { rule: string; path: string; detail: string }[];
    /** For `wrong_shard`: the shard that owns the aggregate, and the number of shards. */
    shard?: number;
    shards?: number;
}

export interface Change {
    aggregateType: string;
    aggregateId: string;
    version: number;
    vectorClock: VectorClock;
    once?: string;
    ops: Op[];
    /** In a stored event, the timers that it set or removed. */
    timers?: { key: string; change: "set" | "removed"; action?: string; dueAt?: string }[];
}

interface Written {
    eventId: string;
    eventType: string;
    region: string;
    seq: number;
    timestamp: string;
    actor: string;
    data: Free;
    metadata?: Free;
}

export interface Event extends Written, Change {
    /** There was nothing to do. */
    unchanged?: boolean;
    /** With `once`. If true, no event was written, and only `eventType` and the members of `Change` are present. */
    alreadyApplied?: boolean;
}

export interface EventOverSeveral extends Written {
    changes: Change[];
    unchanged?: boolean;
}

/** In the order sent; a refused event has its problem in its place. */
export interface EventBatch {
    events: (Event | EventOverSeveral | { error: ProblemDocument })[];
}

interface Past {
    dataErased?: boolean;
    /** True if the token may not read `data` and `metadata`, or the reason of a ban. */
    dataWithheld?: boolean;
    signature: "valid" | "invalid" | "unknown_key";
    position: number;
}

export interface PastEvent extends Written, Change, Past {
    alsoChanged?: { aggregateType: string; aggregateId: string }[];
}

export interface PastEventOverSeveral extends Written, Past {
    changes: Change[];
}

export interface Feed {
    events: (PastEvent | PastEventOverSeveral)[];
    /** `since` of the next request, now or any time later. */
    next: string;
    more: boolean;
}

export interface History {
    events: PastEvent[];
    next: string | null;
    gone: number;
}

/** What to hear of: one aggregate, all of a type (`id: "*"`), or those whose ids begin so. */
export type Selector = { type: string; id: string } | { type: string; prefix: string };

export interface Subscribe {
    aggregates: Selector[];
    /** `state` (the default): the state after each change; `changes`: its operations; `none`: only that it changed. */
    content?: "state" | "changes" | "none" | "versions";
    /** Only changes that touch one of these paths. */
    fields?: string[];
    /** States have only these fields (JSON Pointers), as with `fields` of a read. */
    show?: string[];
    /** Go on after this cursor, instead of with the states as they are. */
    since?: string;
}

/** What a subscription hears of one aggregate. */
export interface LiveChange<T = Free> {
    aggregateType: string;
    aggregateId: string;
    version: number;
    vectorClock: VectorClock;
    /** Empty when `deleted`. Absent where operations, or nothing, were asked for and could be told one by one. */
    state?: T;
    ops?: Op[];
    deleted?: boolean;
    /** The newest 20 of those that it stands for, oldest first. None of them was told before. */
    events: { eventId: string; eventType: string; actor: string; region: string }[];
    /** So many events it stands for. */
    merged: number;
    /** Go on after this one, some time later: `since`. */
    cursor: string;
}
