/* Takes the digest tree at the end of a commit, for the commands, comparisons and snapshots that wait for it. */
#include "gossip/attestation.h"
#include "node/core/compare/compare.h"
#include "node/core/digest/digest.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/digest/private.h"
#include "node/core/exchange/update.h"
#include "node/core/log/group.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"
#include "node/core/snapshot/giving.h"
#include "node/core/waits/waits.h"

static void take_tree(struct gs_core *core, struct gs_digest_tree *ret_tree) {
    gs_digest_flush(core);
    gs_digest_tree_share(ret_tree, &core->digest->tree);
}

int gs_digest_take(struct gs_core *core, struct gs_digest_tree *ret_tree) {
    if (core->log.in_flight || !gs_group_is_empty(core) || !gs_digest_prepare_flush(core)) {
        core->digest->wanted = true;
        return GS_EBUSY;
    }
    take_tree(core, ret_tree);
    return 0;
}

void gs_digest_sealed(struct gs_core *core) {
    struct gs_digest *digest = core->digest;
    if (!digest->wanted || !gs_digest_prepare_flush(core)) {
        return;
    }
    gs_digest_tree_close(&digest->sealed);
    take_tree(core, &digest->sealed);
    gs_givings_sealed(core, &digest->sealed);
    digest->wanted = false;
    digest->taken = true;
}

static void respond(struct gs_core *core, struct gs_command *command, const struct gs_digest_tree *tree,
                    struct gs_update *update) {
    struct gs_report report = {.core = core, .arena = &command->arena};
    struct gs_digest_result *result = &command->result.digest;
    const struct gs_vector *stored = &core->log.stored;
    struct gs_vector *vector = gs_report_array(&report, 1, sizeof *vector);
    struct gs_head *heads = gs_arena_copy(&command->arena, stored->heads, stored->count * sizeof *heads);
    result->region = gs_report_text(&report, core->origins.self->region);
    result->vector = gs_report_vector(&report, stored);
    result->cluster = core->config.cluster;
    *vector = (struct gs_vector){.heads = heads, .count = stored->count};
    gs_digest_attest(core, tree, vector, &result->attestation);
    gs_update_answer(update, command);
}

void gs_digest_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_DIGEST);
    struct gs_digest_tree tree;
    if (gs_digest_take(core, &tree) == 0) {
        respond(core, command, &tree, update);
        gs_digest_tree_close(&tree);
        return;
    }
    gs_gate_wait(command, GS_WAIT_DIGEST, UINT64_MAX);
    gs_waits_add(core, command, update);
}

int gs_digest_stored(struct gs_core *core, struct gs_update *update) {
    struct gs_digest *digest = core->digest;
    struct gs_digest_tree tree = digest->sealed;
    int error = 0;
    if (digest->taken) {
        digest->taken = false;
        digest->sealed = (struct gs_digest_tree){0};
    } else if (digest->wanted && gs_group_is_empty(core) && gs_digest_prepare_flush(core)) {
        digest->wanted = false;
        error = gs_digest_take(core, &tree);
        if (error == 0) {
            gs_givings_sealed(core, &tree);
        }
    } else {
        return 0;
    }
    while (error == 0 && gs_waits_count(core, GS_LINE_DIGEST) > 0) {
        respond(core, gs_waits_pop(core, GS_LINE_DIGEST), &tree, update);
    }
    if (error == 0) {
        error = gs_compares_take(core, &tree, update);
    }
    gs_digest_tree_close(&tree);
    return error;
}

int gs_digest_offer(struct gs_core *core, struct gs_update *update) {
    return core->log.in_flight ? 0 : gs_digest_stored(core, update);
}
