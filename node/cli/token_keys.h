/* The keys that tokens are checked with, and the tokens that are refused all the same, from the files that the
 * configuration names: read at the start, and again on SIGHUP. */
#ifndef GS_NODE_CLI_TOKEN_KEYS_H
#define GS_NODE_CLI_TOKEN_KEYS_H

#include "node/auth/auth.h"
#include "node/runtime/config/config.h"

#include <limits.h>

struct gs_token_keys {
    struct gs_arena arena; /* holds what `auth` points to */
    struct gs_auth_config auth;
    struct gs_jwt_key keys[GS_JWT_KEYS_MAX];
};

/* GS_EIO, GS_EINVAL, with the file in the detail; close it in any case. A secret that can be guessed is invalid, except
 * with --dev or without authentication. */
int gs_token_keys_read(const struct gs_serve_config *config, struct gs_token_keys *ret_keys,
                       struct gs_problem *problem);
/* Overwrites the secrets. */
void gs_token_keys_close(struct gs_token_keys *keys);

/* Writes and returns the path of the deny list that applies without JWT_DENY_FILE. That file need not exist. */
const char *gs_deny_file_default(const char *data_dir, char ret_path[PATH_MAX]);

/* Logs a warning if every user of the machine may read this file, which holds a secret. */
void gs_secret_warn_if_readable(const char *path);

#endif
