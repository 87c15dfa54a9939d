/* The reasons for which a token is rejected.
 *
 * A client may learn the reason only if the token's signature is valid. Those texts name exactly one claim. */
#ifndef GS_NODE_AUTH_FLAW_H
#define GS_NODE_AUTH_FLAW_H

#include <stdbool.h>

enum gs_token_flaw {
    GS_FLAW_NONE,
    GS_FLAW_MALFORMED,
    GS_FLAW_ALGORITHM,
    GS_FLAW_KEY,
    GS_FLAW_SIGNATURE,
    /* From here on, the signature is valid. */
    GS_FLAW_CLAIMS,
    GS_FLAW_EXP,
    GS_FLAW_EXPIRED,
    GS_FLAW_NBF,
    GS_FLAW_ISS,
    GS_FLAW_AUD,
    GS_FLAW_SUB,
    GS_FLAW_SCOPE,
    GS_FLAW_SCP,
    GS_FLAW_AGGREGATES,
    GS_FLAW_AGGREGATE_COUNT,
    GS_FLAW_JTI,
    GS_FLAW_REVOKED,
    GS_FLAW_COUNT
};

/* One word for metrics, and one sentence for people. Both are in static storage. */
const char *gs_token_flaw_name(enum gs_token_flaw flaw);
const char *gs_token_flaw_text(enum gs_token_flaw flaw);

/* Returns whether the client may learn this reason. */
static inline bool gs_token_flaw_is_public(enum gs_token_flaw flaw) {
    return flaw >= GS_FLAW_CLAIMS;
}

#endif
