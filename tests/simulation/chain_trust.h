/* The operator's trust file in a chain (chain.h), and its edits. Each edit makes a new version, and the versions stay
 * valid until sim_trust_file_close, because a retired or lost region keeps the version that it had. */
#ifndef GS_TESTS_SIMULATION_CHAIN_TRUST_H
#define GS_TESTS_SIMULATION_CHAIN_TRUST_H

#include "gossip/rotation.h"
#include "tests/simulation/world.h"

enum { SIM_TRUST_LINES_MAX = 32, SIM_TRUST_VERSIONS_MAX = 2 * SIM_TRUST_LINES_MAX };

/* Zero-initialize it. */
struct sim_trust_file {
    struct sim_trust_line {
        uint32_t name; /* the region is "region-NAME" */
        gs_public_key key;
        bool is_revoked, rotates;
        struct gs_rotation rotation;
    } lines[SIM_TRUST_LINES_MAX];
    uint32_t line_count;
    struct gs_trust versions[SIM_TRUST_VERSIONS_MAX];
    uint32_t version_count;
};

/* Appends a line with a new key for the region `name`, and returns the key pair in `*ret_keys`. If `old_keys` is not
 * NULL, the new key rotates them. The first keys equal those that sim_world_open gives to the nodes. */
void sim_trust_file_add(struct sim_trust_file *file, uint32_t name, const struct gs_key_pair *old_keys,
                        struct gs_key_pair *ret_keys);
void sim_trust_file_revoke(struct sim_trust_file *file, const gs_public_key *key);
/* Gives the newest version to a node. A running node reloads it, and closes its links to revoked keys. */
void sim_trust_file_install(struct sim_world *world, const struct sim_trust_file *file, struct sim_node *node);
void sim_trust_file_close(struct sim_trust_file *file);

#endif
