#include "node/cli/token_keys.h"

#include "gossip/trust.h"
#include "node/auth/key_file.h"
#include "node/auth/verifier.h"
#include "node/auth/weakness.h"
#include "node/base/clock.h"
#include "node/base/stray.h"
#include "node/base/system/log.h"
#include "node/cli/files.h"

#include <globalstate/text.h>

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { KEYS_FILE_MAX = 64 * 1024 };

static void keep(struct gs_token_keys *keys, const void *bytes, size_t length, struct gs_slice *ret_slice) {
    const void *copy = gs_arena_copy(&keys->arena, bytes, length);
    *ret_slice = gs_slice_make(copy, length);
}

void gs_secret_warn_if_readable(const char *path) {
    struct stat about;
    if (stat(path, &about) == 0 && S_ISREG(about.st_mode) && (about.st_mode & S_IROTH) != 0) {
        gs_log(GS_LOG_WARNING, "secret_readable",
               "%s holds a secret, and its mode lets every user read it: run chmod o-r on it", path);
    }
}

static int read_secret(const struct gs_serve_config *config, struct gs_token_keys *keys, struct gs_problem *problem) {
    if (config->jwt_secret != NULL) {
        keep(keys, config->jwt_secret, strlen(config->jwt_secret), &keys->auth.secret);
        return 0;
    }
    if (config->jwt_secret_file == NULL) {
        return 0;
    }
    struct gs_buffer secret = {0};
    int error = gs_file_read_secret(config->jwt_secret_file, &secret, problem);
    if (error == 0) {
        gs_secret_warn_if_readable(config->jwt_secret_file);
        keep(keys, secret.bytes, secret.length, &keys->auth.secret);
    }
    gs_secret_close(&secret);
    return error;
}

/* Base64, base64url as in the member "x" of a JSON Web Key, or PEM. */
static bool parse_public_key(struct gs_slice text, gs_public_key *ret_key) {
    size_t length = 0;
    return gs_public_key_parse((const char *)text.bytes, text.length, ret_key) == 0 ||
           (sodium_base642bin(ret_key->bytes, sizeof ret_key->bytes, (const char *)text.bytes, text.length, NULL,
                              &length, NULL, sodium_base64_VARIANT_URLSAFE_NO_PADDING) == 0 &&
            length == sizeof ret_key->bytes && crypto_core_ed25519_is_valid_point(ret_key->bytes) == 1) ||
           gs_ed25519_read_pem(text, ret_key->bytes);
}

static int read_public_key(const struct gs_serve_config *config, struct gs_token_keys *keys,
                           struct gs_problem *problem) {
    const char *path = config->jwt_public_key_file;
    if (path == NULL) {
        return 0;
    }
    struct gs_buffer text = {0};
    gs_public_key key;
    int error = gs_file_read(path, KEYS_FILE_MAX, &text, problem);
    const struct gs_slice value = gs_stray_skip(gs_slice_make(text.bytes, text.length));
    if (error == 0 && !parse_public_key(value, &key)) {
        const char *stray = gs_stray_describe_secret(value);
        error = gs_problem_set(problem, GS_EINVAL, "JWT_PUBLIC_KEY_FILE", "%s %s", path,
                               stray != NULL ? stray
                                             : "does not contain an Ed25519 public key as base64 or PEM; for RSA and "
                                               "P-256 keys, use JWT_JWKS_FILE");
        gs_text_explain(value, problem);
    }
    if (error == 0) {
        keep(keys, key.bytes, sizeof key.bytes, &keys->auth.public_key);
    }
    gs_buffer_close(&text);
    return error;
}

static int read_keys(const struct gs_serve_config *config, struct gs_token_keys *keys, struct gs_problem *problem) {
    if (config->jwt_keys_file == NULL) {
        return 0;
    }
    struct gs_buffer text = {0};
    int error = gs_file_read(config->jwt_keys_file, KEYS_FILE_MAX, &text, problem);
    if (error == 0) {
        error = gs_jwt_keys_parse((const char *)text.bytes, text.length, &keys->arena, keys->keys,
                                  &keys->auth.key_count, problem);
        if (error != 0) {
            struct gs_problem cause = *problem;
            gs_problem_set(problem, error, "JWT_KEYS_FILE", "%s, %s", config->jwt_keys_file, cause.detail);
            gs_text_explain(gs_slice_make(text.bytes, text.length), problem);
        }
    }
    bool has_secret = false;
    for (uint32_t i = 0; error == 0 && i < keys->auth.key_count; i++) {
        has_secret = has_secret || keys->keys[i].algorithm == GS_JWT_HS256;
    }
    if (has_secret) {
        gs_secret_warn_if_readable(config->jwt_keys_file);
    }
    gs_secret_close(&text);
    return error;
}

const char *gs_deny_file_default(const char *data_dir, char ret_path[PATH_MAX]) {
    (void)snprintf(ret_path, PATH_MAX, "%s/denied", data_dir);
    return ret_path;
}

static int read_denied(const struct gs_serve_config *config, struct gs_token_keys *keys, struct gs_problem *problem) {
    char usual[PATH_MAX];
    const char *path =
        config->jwt_deny_file != NULL ? config->jwt_deny_file : gs_deny_file_default(config->data_dir, usual);
    if (config->jwt_deny_file == NULL && access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)) {
        return 0;
    }
    struct gs_buffer text = {0};
    int error = gs_file_read(path, GS_DENY_FILE_MAX, &text, problem);
    if (error == 0) {
        error = gs_deny_list_parse((const char *)text.bytes, text.length, (int64_t)(gs_machine_ms() / 1000),
                                   &keys->arena, &keys->auth.denied, problem);
        if (error != 0) {
            struct gs_problem cause = *problem;
            gs_problem_set(problem, error, "JWT_DENY_FILE", "%s, %s", path, cause.detail);
            gs_text_explain(gs_slice_make(text.bytes, text.length), problem);
        }
    }
    gs_buffer_close(&text);
    return error;
}

/* gs_auth_init reports a secret that is too short. */
static int check_strength(const char *which, struct gs_slice secret, struct gs_problem *problem) {
    const char *weakness = secret.length >= GS_JWT_SECRET_MIN ? gs_secret_weakness(secret) : NULL;
    return weakness == NULL
               ? 0
               : gs_problem_set(problem, GS_EINVAL, NULL,
                                "%s %s, so it can be guessed; replace it in every region with the output of "
                                "`head -c 48 /dev/urandom | base64`, and issue new tokens",
                                which, weakness);
}

static int check_secrets(const struct gs_serve_config *config, const struct gs_auth_config *auth,
                         struct gs_problem *problem) {
    int error = check_strength(config->jwt_secret != NULL ? "JWT_SECRET" : "the secret in JWT_SECRET_FILE",
                               auth->secret, problem);
    for (uint32_t i = 0; error == 0 && i < auth->key_count; i++) {
        if (auth->keys[i].algorithm == GS_JWT_HS256) {
            error = check_strength("a secret in JWT_KEYS_FILE", auth->keys[i].bytes, problem);
        }
    }
    return error;
}

int gs_token_keys_read(const struct gs_serve_config *config, struct gs_token_keys *ret_keys,
                       struct gs_problem *problem) {
    *ret_keys = (struct gs_token_keys){.auth = {.issuer = config->jwt_issuer,
                                                .audience = config->jwt_audience,
                                                .provider_issuer = config->jwks.issuer,
                                                .provider_audience = config->jwks.audience,
                                                .scope_prefix = config->jwks.scope_prefix,
                                                .off = config->auth_off,
                                                .is_development = config->is_development}};
    ret_keys->auth.keys = ret_keys->keys;
    int error = read_keys(config, ret_keys, problem);
    if (error == 0) {
        error = read_public_key(config, ret_keys, problem);
    }
    if (error == 0) {
        error = read_secret(config, ret_keys, problem);
    }
    if (error == 0 && !config->auth_off && !config->is_development) {
        error = check_secrets(config, &ret_keys->auth, problem);
    }
    return error == 0 ? read_denied(config, ret_keys, problem) : error;
}

void gs_token_keys_close(struct gs_token_keys *keys) {
    if (keys->auth.secret.bytes != NULL) {
        sodium_memzero((void *)(uintptr_t)keys->auth.secret.bytes, keys->auth.secret.length);
    }
    for (uint32_t i = 0; i < keys->auth.key_count; i++) {
        sodium_memzero((void *)(uintptr_t)keys->keys[i].bytes.bytes, keys->keys[i].bytes.length);
    }
    gs_arena_close(&keys->arena);
    *keys = (struct gs_token_keys){0};
}
