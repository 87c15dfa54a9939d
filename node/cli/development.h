/* `globalstate serve --dev`: creates what a region of one node needs, so that the node starts without any setting.
 *
 * The region's key and the token secret are files in the data directory. Without GS_DATA_DIR, that is a temporary
 * directory, which gs_development_close removes. Settings that the user has given remain in effect. */
#ifndef GS_NODE_CLI_DEVELOPMENT_H
#define GS_NODE_CLI_DEVELOPMENT_H

#include "node/runtime/config/config.h"

#include <limits.h>

/* The paths of the files that `serve --dev` creates. Zero-initialize the struct. The node's configuration points to
 * these strings. */
struct gs_development {
    char temporary[PATH_MAX]; /* the temporary data directory, or "" if the user has chosen a directory */
    char key_file[PATH_MAX], trust_file[PATH_MAX], secret_file[PATH_MAX];
};

/* Creates the data directory, key, trust file and token secret that `config` needs but lacks, and sets their paths in
 * it. Turns authentication off unless it is configured or the node is exposed to the network. Returns 0, GS_EINVAL or
 * GS_EIO. Close `development` even after an error. */
int gs_development_prepare(struct gs_development *development, struct gs_serve_config *config,
                           struct gs_problem *problem);
/* Appends an administrator's token and a NUL to `token`. Returns 0, or an error if the secret cannot be read. */
int gs_development_mint_token(const struct gs_serve_config *config, struct gs_buffer *token);
/* Prints the node's address and, if the node requires tokens, an administrator's token. */
void gs_development_announce(const struct gs_development *development, const struct gs_serve_config *config,
                             uint16_t port);
void gs_development_close(struct gs_development *development);

#endif
