/* The key and the trust file of a single region (node/runtime/config/single_region.h), which the node creates itself
 * unless GS_KEY and GS_TRUST replace them.
 *
 * A new key stays in memory until the node has locked its store and found it empty, and is on disk before the first
 * write. A database that is down, a crash or a second process therefore never leaves a store with the wrong key. */
#ifndef GS_NODE_CLI_OWN_KEY_H
#define GS_NODE_CLI_OWN_KEY_H

#include "gossip/trust.h"
#include "node/runtime/config/config.h"

struct gs_store;

/* The caller sets the pointers, which are borrowed, and zeroes the rest. */
struct gs_own_key {
    const struct gs_serve_config *config;
    struct gs_key_pair *pair;
    struct gs_trust *trust;
    bool lacks_key_file, lacks_trust_file, is_bound;
};

/* Fills `pair` and `trust` from the variables or files, and generates what is missing. It writes nothing. */
int gs_own_key_read(struct gs_own_key *key, struct gs_problem *problem);
/* Checks that the open store is empty or belongs to the key, and writes the missing files. Further calls do nothing
 * after a success. An error with the field GS_KEY_FILE is final, and any other one is the store's. */
int gs_own_key_bind(struct gs_own_key *key, struct gs_store *store, struct gs_problem *problem);
/* Returns static text to append to the message of a start that has failed with `error`. It may be empty. */
const char *gs_own_key_advise(const struct gs_own_key *key, int error);

#endif
