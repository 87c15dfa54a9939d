/* A log that begins at a base (node/store/log/base.h): what a start must find beside it, and how it is believed.
 *
 * The heads at the base are vouched for by their origins: every later batch names the hash of the one before it, and
 * the newest batch of each origin is verified at START. The states are vouched for by a region: a checkpoint carries
 * the attested root of what they make at its heads, and a start that comes to these heads compares. */
#include "node/core/log/base.h"
#include "gossip/attestation.h"
#include "node/core/cold/redo.h"
#include "node/core/digest/digest.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/log/private.h"
#include "node/core/replica.h"
#include "node/model/retention.h"

#include <string.h>

void gs_base_restore(struct gs_core *core, const struct gs_vector *heads, uint64_t position, gs_hlc clock) {
    core->base->position = position;
    core->base->restored_clock = clock;
    gs_vector_copy(&core->base->vector, heads);
}

gs_hlc gs_base_restored_clock(const struct gs_core *core) {
    return core->base->restored_clock;
}

bool gs_base_matters(const struct gs_core *core) {
    return core->base->position > 0 || core->config.attest_keeps ||
           (core->config.retention != NULL && gs_retention_is_bounded(core->config.retention));
}

void gs_base_write_attestation(const struct gs_core *core, const struct gs_digest_tree *tree, struct gs_buffer *out) {
    struct gs_attestation attestation;
    if (tree == NULL) {
        gs_write_nil(out);
        return;
    }
    gs_digest_attest(core, tree, &core->origins.applied, &attestation);
    gs_write_array(out, 4);
    gs_write_bin(out, attestation.key.bytes, GS_PUBLIC_KEY_SIZE);
    gs_write_bin(out, attestation.root.bytes, GS_HASH_SIZE);
    gs_write_uint(out, attestation.count);
    gs_write_bin(out, attestation.signature, GS_SIGNATURE_SIZE);
}

int gs_base_read_attestation(struct gs_core *core, struct gs_reader *reader) {
    struct gs_attestation attestation = {.vector = &core->origins.applied};
    if (gs_peek_kind(reader) == GS_KIND_NIL) {
        gs_read_nil(reader);
        return reader->error;
    }
    gs_read_array_exact(reader, 4);
    gs_read_bin_exact(reader, attestation.key.bytes, GS_PUBLIC_KEY_SIZE);
    gs_read_bin_exact(reader, attestation.root.bytes, GS_HASH_SIZE);
    attestation.count = gs_read_uint(reader);
    gs_read_bin_exact(reader, attestation.signature, GS_SIGNATURE_SIZE);
    if (reader->error != 0) {
        return reader->error;
    }
    if (gs_trust_find_key(core->config.trust, &attestation.key) == NULL) {
        return GS_EUNTRUSTED;
    }
    int error = gs_attestation_verify(&attestation, &core->config.cluster);
    core->base->attested = error == 0;
    core->base->attested_root = attestation.root;
    core->base->attested_count = attestation.count;
    return error == GS_ESIGNATURE ? GS_ECORRUPT : error;
}

static bool is_attested(const struct gs_core *core, const struct gs_digest_tree *tree) {
    gs_hash root;
    uint64_t count = 0;
    gs_digest_tree_root(tree, &root, &count);
    return count == core->base->attested_count && memcmp(&root, &core->base->attested_root, sizeof root) == 0;
}

int gs_base_check_root(struct gs_core *core) {
    struct gs_digest_tree whole; /* what an earlier version attests */
    if (!core->base->attested) {
        return core->base->position > 0 ? GS_ECORRUPT : 0;
    }
    if (core->keep->is_inherited) {
        return 0; /* the root includes foreign aggregates, so the shell verifies it with a core of that scope */
    }
    gs_digest_flush(core);
    if (gs_redo_count(core) > 0) {
        gs_redo_verify_root_later(core);
        return 0;
    }
    if (is_attested(core, gs_digest_flushed_tree(core))) {
        return 0;
    }
    int error = gs_whole_tree(core, &whole);
    if (error != 0) {
        return error;
    }
    bool same = is_attested(core, &whole);
    gs_digest_tree_close(&whole);
    return same ? 0 : GS_ECORRUPT;
}

int gs_base_check_heads(const struct gs_core *core) {
    if (core->keep->checkpoint_position < core->base->position) {
        return GS_ECORRUPT;
    }
    for (uint32_t i = 0; i < core->base->vector.count; i++) {
        const struct gs_head *head = &core->base->vector.heads[i];
        const struct gs_head *now = gs_vector_find(&core->origins.applied, &head->origin);
        if (now == NULL || now->seq < head->seq ||
            (now->seq == head->seq && memcmp(&now->hash, &head->hash, GS_HASH_SIZE) != 0)) {
            return GS_ECORRUPT;
        }
    }
    return 0;
}

void gs_base_state_close(struct gs_core *core) {
    gs_vector_close(&core->base->vector);
}
