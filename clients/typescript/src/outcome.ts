// Classifies the result of one attempt, as in section 3 of clients/SPECIFICATION.md.
import type { ProblemDocument } from "./api.js";
import { Problem } from "./problem.js";
import type { Region } from "./regions.js";

/** A response from either transport. Header names are in lower case. */
export interface Reply {
    status: number;
    headers: Record<string, string>;
    body: unknown;
}

/** A success, a final rejection, or a failure that allows a retry. `unsure`: the write may have been applied.
 * `isRepaired`: the causal token covered lost writes, and was replaced. `isLoad`: a load rejection. */
export type Outcome =
    | { reply: Reply }
    | { rejection: Error }
    | { error: unknown; unsure: boolean; pauseMs: number; isRepaired?: boolean; isLoad?: boolean };

const SUSPENDING = new Set([
    "overloaded", "starting", "clock_wrong", "store_unavailable", "out_of_memory", "shutting_down", "request_timeout",
    "region_retired", "standby", "draining",
]);
const NOT_SUSPENDING = new Set([
    "rate_limited", "not_caught_up", "wrong_region", "store_outcome_unknown", "not_yet_stored",
]);
const UNCERTAIN = new Set(["store_outcome_unknown", "not_yet_stored", "shutting_down"]);

/** The error codes of Node's fetch for a failed name lookup, connection, certificate validation or TLS handshake. */
const NEVER_SENT = new RegExp(`^(${[
    "ECONNREFUSED|ENOTFOUND|EAI_AGAIN|EHOSTUNREACH|ENETUNREACH|UND_ERR_CONNECT_TIMEOUT",
    "(CERT|CRL|UNABLE_TO|ERROR_IN_CERT|ERROR_IN_CRL|ERR_TLS_CERT_ALTNAME)_.*",
    "DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|INVALID_CA|INVALID_PURPOSE|PATH_LENGTH_EXCEEDED",
    "HOSTNAME_MISMATCH|ERR_TLS_DH_PARAM_SIZE|ERR_TLS_HANDSHAKE_TIMEOUT",
    "ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|UNSUPPORTED_PROTOCOL|.*_KEY_TOO_SMALL|UNSAFE_LEGACY_.*)",
    "ERR_SSL_.*(HANDSHAKE_FAILURE|PROTOCOL_VERSION|UNRECOGNIZED_NAME|INSUFFICIENT_SECURITY|UNKNOWN_CA)",
    "ERR_SSL_.*(CERTIFICATE_REQUIRED|BAD_CERTIFICATE|NO_APPLICATION_PROTOCOL)",
].join("|")})$`);

/** False if a failed fetch certainly sent nothing. Browsers do not report this. */
export function wasSent(error: unknown): boolean {
    const cause = (error as { cause?: { code?: string; syscall?: string; message?: string } } | undefined)?.cause;
    const { code = "", syscall = "", message = "" } = cause ?? {};
    if (syscall === "read" || syscall === "write") {
        return true;
    }
    return !(syscall === "connect" || syscall === "getaddrinfo" || NEVER_SENT.test(code) ||
        message.includes("before secure TLS connection was established"));
}

/** True for a problem that a later attempt may not have. */
export function isTemporary(problem: Problem): boolean {
    return SUSPENDING.has(problem.code) || NOT_SUSPENDING.has(problem.code) || problem.failover === "pending";
}

/** Also suspends the region, or ends its suspension. */
export function classify(region: Region, reply: Reply): Outcome {
    if (reply.status < 400) {
        region.answered();
        return { reply };
    }
    const pauseMs = Number(reply.headers["retry-after"] ?? 0) * 1000 || 0;
    if (typeof (reply.body as ProblemDocument | undefined)?.code !== "string") { // from a proxy
        const error = Object.assign(new Error(`${region.url} responded with status ${reply.status}`),
            { status: reply.status });
        if (reply.status < 500) {
            return { rejection: error };
        }
        region.failed(pauseMs || undefined);
        return { error, unsure: true, pauseMs };
    }
    const problem = new Problem(reply.body as ProblemDocument);
    if (!isTemporary(problem)) {
        region.answered();
        return { rejection: problem };
    }
    if (problem.code === "overloaded" && problem.load === true) {
        const ms = Number(problem.retryAfterMs);
        return { error: problem, unsure: false, pauseMs: ms > 0 ? ms : pauseMs, isLoad: true };
    }
    if (SUSPENDING.has(problem.code)) {
        region.failed(pauseMs || undefined);
    }
    return { error: problem, unsure: UNCERTAIN.has(problem.code), pauseMs };
}
