/* The list of checks that `serve`, `serve --check` and `doctor` share. A new reason to reject a start belongs in it. */
#ifndef GS_NODE_CLI_START_CHECKS_H
#define GS_NODE_CLI_START_CHECKS_H

#include "node/cli/own_key.h"
#include "node/cli/token_keys.h"

/* The caller sets the pointers, which are borrowed, and closes what the checks have read into them. */
struct gs_start {
    struct gs_own_key *key; /* with the settings, and the places for the key and the trust list of any region */
    struct gs_token_keys *token_keys;
    /* NULL for `serve`. Otherwise it receives each mistake with the code of its finding, and the checks continue. They
     * then include the store, which `serve` passes to the same functions only once it has the lock. */
    void (*report)(void *context, const char *code, const struct gs_problem *problem);
    void *context;
};

/* Changes nothing on disk. Returns 0, or without `report` the first error. */
int gs_start_check(const struct gs_start *start, struct gs_problem *problem);
/* Checks that GS_TIMELINE suits a store whose timeline is `stored`, which may be empty. Returns 0 or GS_EINVAL. */
int gs_start_check_timeline(const struct gs_serve_config *config, const char *stored, struct gs_problem *problem);
/* Checks that the trust list assigns the key to the configured region. Returns 0, GS_EUNTRUSTED or GS_EINVAL. */
int gs_start_check_identity(const struct gs_serve_config *config, const gs_public_key *own_key,
                            const struct gs_trust *trust, struct gs_problem *problem);
/* These log warnings. */
void gs_start_warn_of_two_keys(const struct gs_trust *trust);
void gs_start_warn_of_settings(const struct gs_serve_config *config, const struct gs_trust *trust);

#endif
