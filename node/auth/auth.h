/* Who a client is, and what it may do.
 *
 * A principal is what a good token says: a subject, scopes, and (optionally) patterns that limit which aggregates it
 * may touch. Pure: time is an argument. */
#ifndef GS_NODE_AUTH_AUTH_H
#define GS_NODE_AUTH_AUTH_H

#include "gossip/actor.h"
#include "node/auth/deny_list.h"
#include "node/auth/jwt.h"
#include "node/base/player_id.h"

enum gs_scope {
    GS_SCOPE_STATE_READ = 1 << 0,
    GS_SCOPE_STATE_WRITE = 1 << 1,
    GS_SCOPE_EVENTS_READ = 1 << 2,
    GS_SCOPE_EVENTS_WRITE = 1 << 3,
    GS_SCOPE_SYNC_READ = 1 << 4,
    GS_SCOPE_SYNC_WRITE = 1 << 5,
    GS_SCOPE_AUDIT_READ = 1 << 6,
    GS_SCOPE_EVENTS_CONSUME = 1 << 7,
    GS_SCOPE_ADMIN = 1 << 8, /* implies all others */
    GS_SCOPE_ALL = (1 << 9) - 1,
    GS_SCOPE_PLAYER = 1 << 9 /* only a result of parsing: a principal has `player` instead */
};

enum {
    GS_SUBJECT_MAX = 256,            /* bytes of a subject: what an event's actor holds */
    GS_AGGREGATE_PATTERNS_MAX = 64,  /* in one token */
    GS_AGGREGATE_PATTERN_BYTES = 257 /* "type/id" */
};

/* "state:read" → its bit; 0 for a name that is not known. "admin" gives GS_SCOPE_ALL. */
uint32_t gs_scope_parse(const char *name, size_t length);
/* Bits of a list with spaces between; unknown names are skipped (they may be another service's), or reported in
 * `ret_unknown` (the first one; NULL: not wanted). */
uint32_t gs_scopes_parse(struct gs_slice list, struct gs_slice *ret_unknown);
/* Name of a single scope; "?" for anything else. Static storage. */
const char *gs_scope_name(uint32_t scope);

/* Zero-initialise; gs_principal_close frees. */
struct gs_principal {
    struct gs_arena arena;      /* holds what follows */
    struct gs_slice subject;    /* for events, audit, bans, rate limits and idempotency keys */
    uint32_t scopes;            /* 0 for a player */
    bool player;                /* only the access rules of schemas give this token any permission */
    struct gs_slice player_sub; /* of a player: the token's `sub`, any UTF-8 text */
    int64_t expires_s;          /* with leeway: at this second it is no longer good */
    bool limited;               /* only aggregates that match a pattern; false if one of them matches everything */
    uint32_t pattern_count;
    struct gs_slice *patterns;
    struct gs_player_names player_names; /* of a player: what access rules and bans compare */
};

void gs_principal_close(struct gs_principal *principal);

/* Is one of the scopes `any_of` given? */
bool gs_principal_has(const struct gs_principal *principal, uint32_t any_of);
/* Returns true if the token lacks the further scope that the type needs. No pattern then covers the type. */
bool gs_principal_is_barred(const struct gs_principal *principal, struct gs_slice type);
/* May the aggregate be touched at all? */
bool gs_principal_covers(const struct gs_principal *principal, struct gs_slice type, struct gs_slice id);
/* The same for its events. It includes bans, whose events are shown without the reason if that is necessary. */
bool gs_principal_covers_events(const struct gs_principal *principal, struct gs_slice type, struct gs_slice id);
/* May every aggregate of the type be touched? (Lists, feeds.) */
bool gs_principal_covers_type(const struct gs_principal *principal, struct gs_slice type);

/* May every aggregate of the type be touched whose id begins with `prefix`? */
bool gs_principal_covers_prefix(const struct gs_principal *principal, struct gs_slice type, struct gs_slice prefix);

/* May any aggregate of the type be touched? */
bool gs_principal_covers_part(const struct gs_principal *principal, struct gs_slice type);

/* Patterns are "type/id", in both of which "*" stands for any run of bytes: see the README for examples.
 * "*" alone is everything. */
bool gs_pattern_valid(struct gs_slice pattern);
bool gs_pattern_matches(struct gs_slice pattern, struct gs_slice type, struct gs_slice id);

struct gs_auth_config {
    struct gs_slice secret;        /* HS256; empty: none */
    struct gs_slice public_key;    /* Ed25519, 32 bytes; empty: none */
    const struct gs_jwt_key *keys; /* more, with their ids */
    uint32_t key_count;
    struct gs_deny_list denied; /* tokens that are refused all the same */
    const char *issuer;         /* NULL: not checked */
    const char *audience;       /* NULL: see struct gs_jwt_policy */
    /* An identity provider. Its keys are set separately, in `policy.provider` of struct gs_auth. */
    const char *provider_issuer, *provider_audience; /* NULL: there is none */
    const char *scope_prefix;                        /* NULL: all of its tokens are player tokens */
    bool off;                                        /* GS_AUTH=off: everybody is "anonymous" with all scopes */
    bool is_development; /* with `off`: a player's token is that player, without any verification */
};

/* How this node tells who is who. Owned copies of the configuration. */
struct gs_auth {
    bool off, is_development;
    struct gs_arena arena;
    struct gs_jwt_policy policy;
    const char *scope_prefix;
    struct gs_deny_list denied;
};

/* Zero-initialise first. GS_EINVAL: no key although not off, or one of a wrong size; `problem->detail` says which. */
int gs_auth_init(struct gs_auth *auth, const struct gs_auth_config *config, struct gs_problem *problem);
void gs_auth_close(struct gs_auth *auth);

/* The principal of a token. Returns 0, GS_ENOMEM, or GS_ESIGNATURE for every kind of bad token, and always fills in
 * `outcome`. `ret_principal` is unchanged on failure.
 *
 * When auth is off, the principal is the anonymous one, except for players' tokens on a development node. Any other
 * node rejects the token "player:NAME".
 *
 * A provider's token is a player token unless it has a scope that begins with `scope_prefix`; only those scopes count,
 * without the prefix. Any token whose only scope of this API is `player` is also a player token. */
int gs_auth_authenticate(const struct gs_auth *auth, struct gs_slice token, int64_t now_s,
                         struct gs_principal *ret_principal, struct gs_jwt_outcome *outcome);

#endif
