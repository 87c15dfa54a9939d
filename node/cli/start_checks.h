/* The checks of a region's settings and keys that both `serve` and `doctor` make. */
#ifndef GS_NODE_CLI_START_CHECKS_H
#define GS_NODE_CLI_START_CHECKS_H

#include "gossip/trust.h"
#include "node/runtime/config/config.h"

/* Checks that the trust list assigns the key to the configured region. Returns 0, GS_EUNTRUSTED or GS_EINVAL. */
int gs_start_check_identity(const struct gs_serve_config *config, const gs_public_key *own_key,
                            const struct gs_trust *trust, struct gs_problem *problem);
/* These log warnings. */
void gs_start_warn_of_two_keys(const struct gs_trust *trust);
void gs_start_warn_of_settings(const struct gs_serve_config *config, const struct gs_trust *trust);

#endif
