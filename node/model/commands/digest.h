/* GS_COMMAND_DIGEST: returns the signed hash of this region's whole state, which is the root of its hash tree. */
#ifndef GS_NODE_MODEL_COMMANDS_DIGEST_H
#define GS_NODE_MODEL_COMMANDS_DIGEST_H

#include "gossip/attestation.h"
#include "node/model/names.h"

struct gs_digest_result {
    const char *region;
    struct gs_named_vector vector;
    gs_cluster cluster;
    struct gs_attestation attestation; /* the signed digest; its version vector is in the command's arena */
};

#endif
