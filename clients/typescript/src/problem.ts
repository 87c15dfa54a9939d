import type { ProblemDocument } from "./api.js";

/** An error response. `code` is stable; docs/reference/errors.md has advice for each. */
export class Problem extends Error implements ProblemDocument {
    declare readonly type: string;
    declare readonly title: string;
    declare readonly status: number;
    declare readonly code: string;
    declare readonly detail: string;
    declare readonly field?: string;
    declare readonly reason?: string;
    declare readonly requestId: string;
    declare readonly currentVersion?: number;
    declare readonly currentETag?: string;
    declare readonly oldest?: NonNullable<ProblemDocument["oldest"]>;
    declare readonly behind?: NonNullable<ProblemDocument["behind"]>;
    declare readonly causalToken?: string;
    declare readonly rights?: NonNullable<ProblemDocument["rights"]>;
    declare readonly home?: NonNullable<ProblemDocument["home"]>;
    declare readonly failover?: NonNullable<ProblemDocument["failover"]>;
    declare readonly load?: boolean;
    declare readonly retryAfterMs?: number;
    declare readonly storedIn?: number;
    declare readonly violations?: NonNullable<ProblemDocument["violations"]>;
    declare readonly shard?: number;
    declare readonly shards?: number;

    constructor(document: ProblemDocument) {
        super(`${document.code}: ${document.detail}`);
        Object.assign(this, document);
        this.name = "Problem";
    }
}

/** A rejection by the client itself. */
export function problem(status: number, code: string, detail: string): Problem {
    return new Problem({ type: `urn:globalstate:problem:${code}`, title: code, status, code, detail, requestId: "" });
}

/** No region has answered in time. */
export class NoAnswer extends Error {
    /** True: the write may have been carried out. Send it again with this `idempotencyKey`, and it counts once. */
    readonly mayHaveCounted: boolean;
    readonly idempotencyKey: string | undefined;

    constructor(mayHaveCounted: boolean, idempotencyKey: string | undefined, cause: unknown) {
        const why = cause instanceof Error ? cause.message : String(cause);
        super(`no response in time${mayHaveCounted ? ", and the write may have been applied" : ""}: ${why}`, { cause });
        this.name = "NoAnswer";
        this.mayHaveCounted = mayHaveCounted;
        this.idempotencyKey = idempotencyKey;
    }
}
