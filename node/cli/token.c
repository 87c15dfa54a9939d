#include "node/auth/auth.h"
#include "node/base/clock.h"
#include "node/base/stray.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/files.h"
#include "node/cli/options.h"
#include "node/cli/token_revoke.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ID_BYTES = 12 /* of a random `jti` */, ID_SIZE = 17 /* in base64, with the NUL */ };

enum { PATTERNS_MAX = GS_AGGREGATE_PATTERNS_MAX, DAYS_MAX = 3650 };

struct wanted {
    const char *secret_file;
    const char *key_file;
    const char *kid;
    const char *id;
    const char *subject;
    const char *scopes;
    const char *days;
    const char *minutes;
    const char *delay;
    const char *issuer;
    const char *audience;
    const char *patterns[PATTERNS_MAX];
    uint32_t pattern_count;
};

/* Seconds. */
struct life {
    uint64_t delay_s;
    uint64_t length_s;
};

static int read_secret(const struct wanted *wanted, struct gs_buffer *ret_secret, struct gs_problem *problem) {
    const char *secret = getenv("JWT_SECRET");
    if (wanted->secret_file != NULL) {
        return gs_file_read_secret(wanted->secret_file, ret_secret, problem);
    }
    if (secret == NULL) {
        return gs_problem_set(problem, GS_EINVAL, "", "--secret-file, --key-file or JWT_SECRET is required");
    }
    const char *stray = gs_stray_describe_secret(gs_slice_make(secret, strlen(secret)));
    gs_buffer_text(ret_secret, secret);
    return stray == NULL ? 0 : gs_problem_set(problem, GS_EINVAL, "", "JWT_SECRET %s", stray);
}

/* The key to sign with; its bytes in `bytes`. */
static int read_key(const struct wanted *wanted, struct gs_buffer *bytes, struct gs_jwt_key *ret_key,
                    struct gs_problem *problem) {
    struct gs_key_pair pair;
    int error = 0;
    if (wanted->key_file != NULL) {
        error = gs_key_file_read(wanted->key_file, &pair, problem);
        if (error == 0) {
            gs_buffer_append(bytes, pair.secret_key, sizeof pair.secret_key);
        }
        sodium_memzero(&pair, sizeof pair);
        *ret_key = (struct gs_jwt_key){.algorithm = GS_JWT_EDDSA, .bytes = gs_slice_make(bytes->bytes, bytes->length)};
    } else {
        error = read_secret(wanted, bytes, problem);
        *ret_key = (struct gs_jwt_key){.algorithm = GS_JWT_HS256, .bytes = gs_slice_make(bytes->bytes, bytes->length)};
    }
    if (wanted->kid != NULL) {
        ret_key->kid = gs_slice_make(wanted->kid, strlen(wanted->kid));
    }
    return error;
}

static int check(const struct wanted *wanted, struct life *ret_life) {
    struct gs_slice unknown = {0};
    (void)gs_scopes_parse(gs_slice_make(wanted->scopes, strlen(wanted->scopes)), &unknown);
    if (unknown.length > 0) {
        return gs_cli_usage("token", "unknown scope \"%.*s\"", (int)unknown.length, (const char *)unknown.bytes);
    }
    for (uint32_t i = 0; i < wanted->pattern_count; i++) {
        if (!gs_pattern_valid(gs_slice_make(wanted->patterns[i], strlen(wanted->patterns[i])))) {
            return gs_cli_usage("token", "\"%s\" is not an aggregate pattern like player/*", wanted->patterns[i]);
        }
    }
    if (wanted->secret_file != NULL && wanted->key_file != NULL) {
        return gs_cli_usage("token", "--secret-file and --key-file cannot be used together");
    }
    if (wanted->kid != NULL && (wanted->kid[0] == '\0' || strlen(wanted->kid) > GS_JWT_KID_MAX)) {
        return gs_cli_usage("token", "--kid must have 1 to %d bytes", GS_JWT_KID_MAX);
    }
    if (wanted->id != NULL && !gs_jwt_id_valid(gs_slice_make(wanted->id, strlen(wanted->id)))) {
        return gs_cli_usage("token", "--jti must have 1 to %d printable ASCII characters other than \"#\"",
                            GS_JWT_ID_MAX);
    }
    if (wanted->days != NULL && wanted->minutes != NULL) {
        return gs_cli_usage("token", "--days and --minutes cannot be used together");
    }
    uint64_t count = 1;
    bool valid = true;
    if (wanted->minutes != NULL) {
        valid = gs_option_number("token", "minutes", wanted->minutes, 1, DAYS_MAX * 1440, &count);
    } else if (wanted->days != NULL) {
        valid = gs_option_number("token", "days", wanted->days, 1, DAYS_MAX, &count);
    }
    ret_life->length_s = count * (wanted->minutes != NULL ? 60 : 86400);
    valid = valid && (wanted->delay == NULL ||
                      gs_option_number("token", "delay", wanted->delay, 0, DAYS_MAX * 86400, &ret_life->delay_s));
    return valid ? 0 : 2;
}

static int mint(const struct wanted *wanted, const struct life *life) {
    struct gs_buffer secret = {0};
    struct gs_buffer token = {0};
    struct gs_problem problem = {0};
    struct gs_jwt_key key = {0};
    char id[ID_SIZE];
    uint8_t random[ID_BYTES];
    randombytes_buf(random, sizeof random);
    sodium_bin2base64(id, sizeof id, random, sizeof random, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    int error = read_key(wanted, &secret, &key, &problem);
    if (error == 0) {
        int64_t from = (int64_t)(gs_wall_ms() / 1000) + (int64_t)life->delay_s;
        struct gs_jwt_claims claims = {
            .subject = wanted->subject,
            .scope = wanted->scopes,
            .aggregates = wanted->pattern_count > 0 ? wanted->patterns : NULL,
            .aggregate_count = wanted->pattern_count,
            .id = wanted->id != NULL ? wanted->id : id,
            .issuer = wanted->issuer,
            .audience = wanted->audience,
            .issued_s = (int64_t)(gs_wall_ms() / 1000),
            .not_before_s = life->delay_s > 0 ? from : 0,
            .expires_s = from + (int64_t)life->length_s,
        };
        error = gs_jwt_mint(&key, &claims, &token);
        if (error != 0) {
            gs_problem_set(&problem, error, "", "the secret must have %d to %d bytes, and the token at most %d bytes",
                           GS_JWT_SECRET_MIN, GS_JWT_SECRET_MAX, GS_JWT_TOKEN_MAX);
        }
    }
    int status = 0;
    if (error == 0) {
        gs_print("%.*s\n", (int)token.length, (const char *)token.bytes);
    } else {
        status = gs_cli_fail("token", "%s", problem.detail);
    }
    gs_secret_close(&secret);
    gs_buffer_close(&token);
    return status;
}

int gs_cli_token(int argc, char **argv) {
    if (argc > 0 && strcmp(argv[0], "revoke") == 0) {
        return gs_cli_token_revoke(argc - 1, argv + 1);
    }
    struct wanted wanted = {.audience = GS_JWT_AUDIENCE_DEFAULT};
    struct gs_option options[] = {
        {"secret-file", "file containing the HS256 key (default: use JWT_SECRET)", .value = &wanted.secret_file},
        {"key-file", "sign with this Ed25519 key from `globalstate keygen` (see JWT_PUBLIC_KEY_FILE)",
         .value = &wanted.key_file},
        {"kid", "key id in JWT_KEYS_FILE", .value = &wanted.kid},
        {"jti", "token id, used for revocation (default: random)", .value = &wanted.id},
        {"subject", "identity of the client that uses the token (required)", .value = &wanted.subject},
        {"scopes", "space-separated scopes, such as \"state:read state:write\", \"player\" or \"admin\" (required)",
         .value = &wanted.scopes},
        {"days", "lifetime in days (default 1)", .value = &wanted.days},
        {"minutes", "lifetime in minutes", .value = &wanted.minutes},
        {"delay", "seconds until the token becomes valid (default 0)", .value = &wanted.delay},
        {"aggregate", "restrict the token to aggregates that match a pattern such as player/*; repeatable",
         .value = wanted.patterns, .max = PATTERNS_MAX, .count = &wanted.pattern_count},
        {"issuer", "value of the `iss` claim (see GS_JWT_ISSUER)", .value = &wanted.issuer},
        {"audience", "value of the `aud` claim (default globalstate; see GS_JWT_AUDIENCE)", .value = &wanted.audience},
        {0},
    };
    gs_options_parse("token", "--subject NAME --scopes SCOPES [--secret-file FILE | --key-file FILE] …", argc, argv,
                     options, NULL, 0);
    if (wanted.subject == NULL || wanted.subject[0] == '\0') {
        return gs_cli_usage("token", "--subject is required");
    }
    if (wanted.scopes == NULL) {
        return gs_cli_usage(
            "token", "--scopes is required: \"player\" for a player, \"admin\" for an operator, or a list such as "
                     "\"state:read state:write events:read events:write\" for a game server");
    }
    struct life life = {0};
    int status = check(&wanted, &life);
    return status != 0 ? status : mint(&wanted, &life);
}
