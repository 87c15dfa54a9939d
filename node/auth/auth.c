#define _GNU_SOURCE /* memmem */
#include "node/auth/auth.h"

#include "node/auth/claims.h"

#include <globalstate/json.h>

#include <string.h>

/* NULL stays NULL. */
static void copy_text(struct gs_auth *auth, const char *text, const char **ret_copy) {
    *ret_copy = text != NULL ? gs_arena_copy(&auth->arena, text, strlen(text) + 1) : NULL;
}

static void add_key(struct gs_auth *auth, enum gs_jwt_algorithm algorithm, struct gs_slice bytes, struct gs_slice kid) {
    struct gs_jwt_key *key = &auth->policy.keys[auth->policy.key_count];
    const void *copy = gs_arena_copy(&auth->arena, bytes.bytes, bytes.length);
    const void *id = gs_arena_copy(&auth->arena, kid.bytes, kid.length);
    *key = (struct gs_jwt_key){
        .algorithm = algorithm, .bytes = gs_slice_make(copy, bytes.length), .kid = gs_slice_make(id, kid.length)};
    auth->policy.key_count++;
}

static void add_names(struct gs_auth *auth, const struct gs_auth_config *config) {
    struct gs_jwt_policy *policy = &auth->policy;
    copy_text(auth, config->issuer, &policy->issuer);
    copy_text(auth, config->audience, &policy->audience);
    copy_text(auth, config->provider_issuer, &policy->provider.issuer);
    copy_text(auth, config->provider_audience, &policy->provider.audience);
    copy_text(auth, config->scope_prefix, &auth->scope_prefix);
}

static int check_config(const struct gs_auth_config *config, struct gs_problem *problem) {
    if ((config->provider_issuer == NULL) != (config->provider_audience == NULL)) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "an identity provider needs an issuer and an audience");
    }
    if (config->secret.length == 0 && config->public_key.length == 0 && config->key_count == 0 &&
        config->provider_issuer == NULL) {
        return gs_problem_set(problem, GS_EINVAL, NULL,
                              "no key is configured to verify tokens: set JWT_SECRET (32 bytes or more), "
                              "JWT_PUBLIC_KEY_FILE, JWT_KEYS_FILE or JWT_JWKS_URL");
    }
    if (config->key_count + 2 > GS_JWT_KEYS_MAX) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "%u token keys are configured; the maximum is %d",
                              (unsigned)config->key_count, GS_JWT_KEYS_MAX - 2);
    }
    if (config->secret.length > 0 &&
        (config->secret.length < GS_JWT_SECRET_MIN || config->secret.length > GS_JWT_SECRET_MAX)) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "JWT_SECRET has %zu bytes; it must have %d to %d",
                              config->secret.length, GS_JWT_SECRET_MIN, GS_JWT_SECRET_MAX);
    }
    if (config->public_key.length > 0 && config->public_key.length != GS_JWT_PUBLIC_KEY_SIZE) {
        return gs_problem_set(problem, GS_EINVAL, NULL,
                              "the public key for tokens has %zu bytes; an Ed25519 key has %d",
                              config->public_key.length, GS_JWT_PUBLIC_KEY_SIZE);
    }
    return 0;
}

int gs_auth_init(struct gs_auth *auth, const struct gs_auth_config *config, struct gs_problem *problem) {
    *auth = (struct gs_auth){.off = config->off, .is_development = config->is_development};
    if (config->off) {
        return 0;
    }
    const struct gs_slice none = {0};
    const int error = check_config(config, problem);
    if (error != 0) {
        return error;
    }
    if (config->secret.length > 0) {
        add_key(auth, GS_JWT_HS256, config->secret, none);
    }
    if (config->public_key.length > 0) {
        add_key(auth, GS_JWT_EDDSA, config->public_key, none);
    }
    for (uint32_t i = 0; i < config->key_count; i++) {
        add_key(auth, config->keys[i].algorithm, config->keys[i].bytes, config->keys[i].kid);
    }
    add_names(auth, config);
    gs_deny_list_copy(&config->denied, &auth->arena, &auth->denied);
    return 0;
}

void gs_auth_close(struct gs_auth *auth) {
    gs_arena_close(&auth->arena);
    *auth = (struct gs_auth){0};
}

void gs_principal_close(struct gs_principal *principal) {
    gs_arena_close(&principal->arena);
    *principal = (struct gs_principal){0};
}

/* The text of a claim, copied; GS_ESIGNATURE if it is not a string of at most `max` bytes. */
static int read_text(struct gs_principal *principal, struct gs_slice value, size_t max, struct gs_slice *ret_text) {
    if (gs_value_kind(value) != GS_KIND_STR) {
        return GS_ESIGNATURE;
    }
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    struct gs_slice text = gs_read_str(&reader, max);
    if (reader.error != 0) {
        return GS_ESIGNATURE;
    }
    const void *copy = gs_arena_copy(&principal->arena, text.bytes, text.length);
    *ret_text = gs_slice_make(copy, text.length);
    return 0;
}

/* Records the flaw if `error` is GS_ESIGNATURE. Returns `error`. */
static int blame(int error, enum gs_token_flaw flaw, struct gs_jwt_outcome *outcome) {
    outcome->flaw = error == GS_ESIGNATURE ? flaw : outcome->flaw;
    return error;
}

/* A null value is an error, because treating it as absent would lift the restriction. */
static int read_patterns(struct gs_principal *principal, struct gs_slice value, struct gs_jwt_outcome *outcome) {
    if (value.bytes == NULL) {
        return 0;
    }
    if (gs_value_kind(value) != GS_KIND_ARRAY) {
        return blame(GS_ESIGNATURE, GS_FLAW_AGGREGATES, outcome);
    }
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    uint32_t count = gs_read_array(&reader, GS_AGGREGATE_PATTERNS_MAX);
    if (reader.error != 0) {
        return blame(GS_ESIGNATURE, GS_FLAW_AGGREGATE_COUNT, outcome);
    }
    principal->limited = true;
    principal->patterns = gs_arena_alloc(&principal->arena, (count + 1) * sizeof *principal->patterns);
    for (uint32_t i = 0; i < count; i++) {
        int error = read_text(principal, gs_skip_value(&reader), GS_AGGREGATE_PATTERN_BYTES, &principal->patterns[i]);
        if (error != 0 || !gs_pattern_valid(principal->patterns[i])) {
            return blame(error != 0 ? error : GS_ESIGNATURE, GS_FLAW_AGGREGATES, outcome);
        }
        principal->pattern_count++;
    }
    /* No name contains an asterisk, so only a pattern for all types matches this one. */
    principal->limited = !gs_principal_covers_type(principal, gs_slice_make("*", 1));
    return 0;
}

/* `exp` was checked to be a number. A fraction is cut off, as there. */
static int64_t read_expiry(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    int64_t expires_s = gs_value_kind(value) == GS_KIND_INT ? gs_read_int(&reader) : (int64_t)gs_read_double(&reader);
    return expires_s > INT64_MAX - GS_JWT_LEEWAY_S ? INT64_MAX : expires_s + GS_JWT_LEEWAY_S;
}

static int make_player(struct gs_principal *principal) {
    const size_t prefix = sizeof GS_PLAYER_PREFIX - 1;
    const struct gs_slice sub = principal->subject;
    if (prefix + sub.length > GS_SUBJECT_MAX) {
        return GS_ESIGNATURE;
    }
    uint8_t *subject = gs_arena_alloc(&principal->arena, prefix + sub.length);
    memcpy(subject, GS_PLAYER_PREFIX, prefix);
    memcpy(subject + prefix, sub.bytes, sub.length);
    principal->subject = gs_slice_make(subject, prefix + sub.length);
    principal->player_sub = sub;
    principal->player_names = gs_player_from_sub(sub);
    principal->player = true;
    return 0;
}

/* The scopes of a token that begin with a prefix. */
struct scopes {
    const char *prefix; /* NULL: no scope counts */
    bool any;           /* a scope has the prefix, even if this API does not define it */
    uint32_t bits;
};

static void add_scope(struct scopes *scopes, const uint8_t *name, size_t length) {
    const size_t prefix = strlen(scopes->prefix);
    if (length > 0 && length >= prefix && memcmp(name, scopes->prefix, prefix) == 0) {
        scopes->any = true;
        scopes->bits |= gs_scope_parse((const char *)name + prefix, length - prefix);
    }
}

/* The claim is absent, an array of names, or a string of names with spaces between them. */
static int add_scopes(struct scopes *scopes, struct gs_slice claim) {
    if (claim.bytes == NULL || scopes->prefix == NULL) {
        return 0;
    }
    struct gs_reader reader;
    gs_reader_init(&reader, claim.bytes, claim.length);
    if (gs_value_kind(claim) == GS_KIND_ARRAY) {
        for (uint32_t left = gs_read_array(&reader, GS_JWT_TOKEN_MAX); left > 0 && reader.error == 0; left--) {
            const struct gs_slice name = gs_read_str(&reader, GS_JWT_TOKEN_MAX);
            add_scope(scopes, name.bytes, name.length);
        }
        return reader.error == 0 ? 0 : GS_ESIGNATURE;
    }
    const struct gs_slice list = gs_read_str(&reader, GS_JWT_TOKEN_MAX);
    for (size_t at = 0; at < list.length;) {
        const uint8_t *space = memchr(list.bytes + at, ' ', list.length - at);
        const size_t end = space != NULL ? (size_t)(space - list.bytes) : list.length;
        add_scope(scopes, list.bytes + at, end - at);
        at = end + 1;
    }
    return reader.error == 0 ? 0 : GS_ESIGNATURE;
}

/* Applications define `roles` in many shapes. One that is not a list of names is ignored. */
static void add_roles(struct scopes *scopes, struct gs_slice claim) {
    struct scopes with_roles = *scopes;
    if (add_scopes(&with_roles, claim) == 0) {
        *scopes = with_roles;
    }
}

static int read_scopes(const struct gs_auth *auth, struct gs_slice claims, struct gs_principal *principal,
                       struct gs_jwt_outcome *outcome) {
    struct scopes scopes = {.prefix = outcome->is_of_provider ? auth->scope_prefix : ""};
    int error = blame(add_scopes(&scopes, gs_claims_get(claims, "scope")), GS_FLAW_SCOPE, outcome);
    if (error == 0 && outcome->is_of_provider) {
        error = blame(add_scopes(&scopes, gs_claims_get(claims, "scp")), GS_FLAW_SCP, outcome);
        add_roles(&scopes, gs_claims_get(claims, "roles"));
    }
    principal->scopes = scopes.bits & GS_SCOPE_ALL;
    bool is_player = scopes.bits == GS_SCOPE_PLAYER || (outcome->is_of_provider && !scopes.any);
    return error == 0 && is_player ? blame(make_player(principal), GS_FLAW_SUB, outcome) : error;
}

static int read_principal(const struct gs_auth *auth, struct gs_slice claims, struct gs_principal *principal,
                          struct gs_jwt_outcome *outcome) {
    gs_arena_expect(&principal->arena, GS_SUBJECT_MAX); /* every connection holds a principal */
    int error = read_text(principal, gs_map_get(claims, "sub"), GS_SUBJECT_MAX, &principal->subject);
    error = blame(error == 0 && principal->subject.length == 0 ? GS_ESIGNATURE : error, GS_FLAW_SUB, outcome);
    error = error != 0 ? error : read_scopes(auth, claims, principal, outcome);
    error = error != 0 ? error : read_patterns(principal, gs_map_get(claims, "aggregates"), outcome);
    principal->expires_s = read_expiry(gs_map_get(claims, "exp"));
    return error;
}

/* A token without an id cannot be on the list. */
static int check_denied(const struct gs_auth *auth, struct gs_slice claims, struct gs_principal *principal,
                        struct gs_jwt_outcome *outcome) {
    struct gs_slice value = gs_claims_get(claims, "jti");
    struct gs_slice id = {0};
    int error = value.bytes == NULL ? 0 : blame(read_text(principal, value, GS_JWT_ID_MAX, &id), GS_FLAW_JTI, outcome);
    return error == 0 && gs_deny_list_has(&auth->denied, id) ? blame(GS_ESIGNATURE, GS_FLAW_REVOKED, outcome) : error;
}

/* A provider's token for a server has a scope of this API behind a prefix, which a node without keys does not know. */
static bool has_player_scopes(struct gs_slice claims) {
    static const char *const names[] = {"scope", "scp", "roles"};
    static const char *const marks[] = {"admin", "state:", "events:", "sync:", "audit:"};
    bool is_player = gs_map_text(claims, "sub").length > 0;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const struct gs_slice value = gs_claims_get(claims, names[i]);
        for (size_t j = 0; j < sizeof marks / sizeof marks[0] && value.length > 0; j++) {
            is_player = is_player && memmem(value.bytes, value.length, marks[j], strlen(marks[j])) == NULL;
        }
    }
    return is_player;
}

/* Replaces the anonymous principal if the token is a player's. */
static int read_unverified(const struct gs_auth *auth, struct gs_slice token, struct gs_principal *principal) {
    const size_t prefix = sizeof GS_PLAYER_PREFIX - 1;
    struct gs_buffer claims = {0};
    struct gs_slice sub = {0};
    int error = 0;
    if (token.length >= prefix && memcmp(token.bytes, GS_PLAYER_PREFIX, prefix) == 0) {
        sub = gs_slice_make(token.bytes + prefix, token.length - prefix);
        error = auth->is_development && sub.length > 0 && gs_utf8_valid(sub.bytes, sub.length) ? 0 : GS_ESIGNATURE;
    } else if (auth->is_development) {
        const bool is_readable = gs_jwt_read_unverified(token, &claims) == 0;
        const struct gs_slice all = gs_slice_make(claims.bytes, claims.length);
        sub = is_readable && has_player_scopes(all) ? gs_map_text(all, "sub") : sub;
    }
    if (error == 0 && sub.length > 0) {
        principal->scopes = 0;
        principal->subject = gs_slice_make(gs_arena_copy(&principal->arena, sub.bytes, sub.length), sub.length);
        error = make_player(principal);
    }
    gs_buffer_close(&claims);
    return error;
}

int gs_auth_authenticate(const struct gs_auth *auth, struct gs_slice token, int64_t now_s,
                         struct gs_principal *ret_principal, struct gs_jwt_outcome *outcome) {
    *outcome = (struct gs_jwt_outcome){0};
    if (auth->off) {
        static const char anonymous[] = "anonymous";
        struct gs_principal principal = {
            .subject = {(const uint8_t *)anonymous, sizeof anonymous - 1},
            .scopes = GS_SCOPE_ALL,
            .expires_s = INT64_MAX,
        };
        const int error = blame(read_unverified(auth, token, &principal), GS_FLAW_MALFORMED, outcome);
        if (error != 0) {
            gs_principal_close(&principal);
            return error;
        }
        *ret_principal = principal;
        return 0;
    }
    struct gs_buffer claims = {0};
    struct gs_principal principal = {0};
    int error = gs_jwt_verify(&auth->policy, token, now_s, &claims, outcome);
    if (error == 0) {
        error = read_principal(auth, gs_slice_make(claims.bytes, claims.length), &principal, outcome);
    }
    if (error == 0) {
        error = check_denied(auth, gs_slice_make(claims.bytes, claims.length), &principal, outcome);
    }
    gs_buffer_close(&claims);
    if (error != 0) {
        gs_principal_close(&principal);
        return error;
    }
    *ret_principal = principal;
    return 0;
}
