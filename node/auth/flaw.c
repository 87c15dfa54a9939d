#include "node/auth/flaw.h"

#include "node/auth/auth.h"

#include <assert.h>

static_assert(GS_AGGREGATE_PATTERNS_MAX == 64 && GS_SUBJECT_MAX == 256 && GS_JWT_ID_MAX == 128 &&
                  GS_JWT_TOKEN_MAX == 8192 && sizeof GS_PLAYER_PREFIX == 8,
              "the texts name these limits");

static const struct {
    const char *name, *text;
} flaws[GS_FLAW_COUNT] = {
    [GS_FLAW_NONE] = {"none", "the token is valid"},
    [GS_FLAW_MALFORMED] = {"malformed", "the token is not a signed JSON Web Token of at most 8192 bytes"},
    [GS_FLAW_ALGORITHM] = {"algorithm", "the token's header has \"crit\", or its \"alg\" is not the algorithm of its "
                                        "key; HS256, EdDSA, RS256 and ES256 are supported"},
    [GS_FLAW_KEY] = {"unknown_key", "no key matches the \"kid\" and \"alg\" in the token's header"},
    [GS_FLAW_SIGNATURE] = {"signature", "the token's signature is invalid"},
    [GS_FLAW_CLAIMS] = {"claims", "the token's claims must be a JSON object with unique keys"},
    [GS_FLAW_EXP] = {"exp", "the token's claim \"exp\" is required, and must be a number of seconds since 1970"},
    [GS_FLAW_EXPIRED] = {"expired", "the token has expired: its claim \"exp\" is in the past"},
    [GS_FLAW_NBF] = {"nbf", "the token is not valid yet: its claim \"nbf\" is in the future, or is not a number"},
    [GS_FLAW_ISS] = {"iss", "the token's claim \"iss\" does not name the issuer that this node requires"},
    [GS_FLAW_AUD] = {"aud", "the token's claim \"aud\" does not name the audience that this node requires"},
    [GS_FLAW_SUB] = {"sub", "the token's claim \"sub\" must be a string of 1 to 256 bytes, or 1 to 249 for a player"},
    [GS_FLAW_SCOPE] = {"scope", "the token's claim \"scope\" must be a string or an array of strings"},
    [GS_FLAW_SCP] = {"scp", "the token's claim \"scp\" must be a string or an array of strings"},
    [GS_FLAW_AGGREGATES] = {"aggregates",
                            "the token's claim \"aggregates\" must be an array of patterns such as player/*"},
    [GS_FLAW_AGGREGATE_COUNT] = {"aggregate_count", "the token's claim \"aggregates\" has more than 64 patterns"},
    [GS_FLAW_JTI] = {"jti", "the token's claim \"jti\" must be a string of at most 128 bytes"},
    [GS_FLAW_REVOKED] = {"revoked", "the token has been revoked: its claim \"jti\" is on the deny list"},
};

const char *gs_token_flaw_name(enum gs_token_flaw flaw) {
    return flaws[flaw].name;
}

const char *gs_token_flaw_text(enum gs_token_flaw flaw) {
    return flaws[flaw].text;
}
