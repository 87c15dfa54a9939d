/* The reasons for which a token is rejected.
 *
 * A client may learn the reason only if the token's signature is valid. The message for the client then names exactly
 * one claim. */
#ifndef GS_NODE_AUTH_FLAW_H
#define GS_NODE_AUTH_FLAW_H

#include <stdbool.h>

enum gs_token_flaw {
    GS_FLAW_NONE,
    GS_FLAW_MALFORMED,
    GS_FLAW_ALGORITHM,
    GS_FLAW_KEY,
    GS_FLAW_SIGNATURE,
    /* The reasons below apply to tokens whose signature is valid. */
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

/* These describe why a token was rejected: the name is one word for metrics, and the text is a sentence for people.
 * Both strings are static. */
const char *gs_token_flaw_name(enum gs_token_flaw flaw);
const char *gs_token_flaw_text(enum gs_token_flaw flaw);

/* Returns whether a client may learn that its token was rejected for this reason. */
static inline bool gs_token_flaw_is_public(enum gs_token_flaw flaw) {
    return flaw >= GS_FLAW_CLAIMS;
}

#endif
