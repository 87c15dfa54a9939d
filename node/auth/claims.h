/* Parses the claims of a token whose signature has been verified.
 *
 * Issuers add claims for other services, and copy profile data into them. Such a claim must not make a token invalid,
 * even if it is nested deeply, is repeated or has half of a surrogate pair (RFC 7519 section 4). */
#ifndef GS_NODE_AUTH_CLAIMS_H
#define GS_NODE_AUTH_CLAIMS_H

#include <globalstate/memory.h>

/* Converts a token's claims from JSON to canonical MessagePack, and appends them to `out`.
 *
 * If the JSON is well-formed but the strict parser rejects it, only the claims that the node uses are converted. In
 * that case, a claim whose value cannot be parsed becomes an empty map, which grants nothing, and a repeated claim is
 * an error. Returns 0 or an error of gs_json_parse, after which `out` may hold part of a value. */
int gs_claims_parse(struct gs_slice json, struct gs_buffer *out);

/* Returns a claim's value, borrowed from `claims` (the output of gs_claims_parse), or {NULL, 0} if the claim is absent
 * or null. */
struct gs_slice gs_claims_get(struct gs_slice claims, const char *name);

#endif
