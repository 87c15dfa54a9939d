/* Parses the claims of a token whose signature has been verified.
 *
 * Issuers add claims for other services, and copy profile data into them. Such a claim must not make a token invalid,
 * even if it is nested deeply, is repeated or has half of a surrogate pair (RFC 7519 section 4). */
#ifndef GS_NODE_AUTH_CLAIMS_H
#define GS_NODE_AUTH_CLAIMS_H

#include <globalstate/memory.h>

/* Appends the canonical value of `json` to `out`. If the strict parser rejects an object for another reason than its
 * syntax, the result has only the claims that the node reads. One whose value cannot be parsed becomes an empty map,
 * which grants nothing, and one that is repeated is an error. Returns 0 or an error of gs_json_parse; `out` may then
 * hold part of a value. */
int gs_claims_parse(struct gs_slice json, struct gs_buffer *out);

/* The value of a claim, borrowed from the canonical map `claims`; {NULL, 0} if it is absent or null. */
struct gs_slice gs_claims_get(struct gs_slice claims, const char *name);

#endif
