/* GS_COMMAND_DIGEST: returns the signed root of the digest tree. */
#ifndef GS_NODE_MODEL_COMMANDS_DIGEST_H
#define GS_NODE_MODEL_COMMANDS_DIGEST_H

#include "gossip/attestation.h"
#include "node/model/names.h"

struct gs_digest_result {
    const char *region;
    struct gs_named_vector vector;
    gs_cluster cluster;
    struct gs_attestation attestation; /* its vector is in the arena */
};

#endif
