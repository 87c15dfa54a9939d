/* Reads and records the evidence from which a core decides whether it continues the incarnation
 * (node/core/identity/evidence.h). */
#include "node/base/system/log.h"
#include "node/core/recover.h"
#include "node/runtime/loop/node_impl.h"
#include "node/runtime/recovery/store_look.h"

#include <string.h>

void gs_node_read_evidence(const struct gs_node *node, const struct gs_store_witness *witness,
                           struct gs_core_config *config) {
    const struct gs_numbered *numbered = NULL;
    config->witness = *witness;
    config->last_write = gs_last_write_read(node->last_write);
    if (node->shared.has_numbered) { /* this process has been active since then, and its own record is exact */
        numbered = &node->shared.numbered;
        config->witness = (struct gs_store_witness){.state = GS_STORE_WITNESS_VOID, .is_revoked = witness->is_revoked};
    } else if (witness->state == GS_STORE_WITNESS_NONE || witness->directory != 0) {
        numbered = gs_last_run_read(node->last_run);
    }
    config->has_numbered = numbered != NULL;
    config->numbered = numbered != NULL ? *numbered : (struct gs_numbered){0};
}

static void set_witness(struct gs_node *node) {
    const gs_origin origin = gs_core_origin(node->core);
    if (node->shared.is_witness_set && gs_origin_equal(&origin, &node->shared.witnessed)) {
        return;
    }
    const bool has_standbys = node->config.lease != NULL;
    if (has_standbys) { /* the witness is the only evidence from now on */
        gs_last_run_erase(node->last_run);
        (void)gs_notes_remove(node->notes.directory, GS_NOTE_SELF);
    }
    node->shared.store->methods->set_witness(node->shared.store, &origin,
                                             has_standbys ? 0 : gs_last_write_directory(node->last_write));
    node->shared.witnessed = origin;
    node->shared.is_witness_set = true;
}

void gs_node_record_evidence(struct gs_node *node, bool is_stored, bool has_commit) {
    /* A start can be decided in a step without a commit. The witness must not wait for the region's next write. */
    const bool lacks_witness = node->shared.store != NULL && !node->shared.is_witness_set;
    struct gs_numbered numbered;
    const bool is_numbered = (is_stored || has_commit || lacks_witness) && gs_core_get_numbered(node->core, &numbered);
    if (has_commit) {
        gs_last_write_expect(node->last_write, is_numbered ? &numbered : NULL);
    }
    if (!is_numbered) {
        return;
    }
    if (node->shared.store != NULL) {
        set_witness(node);
    }
    if (node->config.lease != NULL) {
        node->shared.numbered = numbered;
        node->shared.has_numbered = true;
    } else if (is_stored || has_commit) {
        gs_last_run_write(node->last_run, &numbered);
    }
}

void gs_node_report_loss(struct gs_node *node) {
    gs_last_write_sync(node->last_write); /* it may be the only record of the lost events */
    node->store_went_back++;
    gs_log(GS_LOG_ERROR, "store_went_back",
           "THE STORE WENT BACK: it has lost acknowledged writes (after a failover to a lagging standby, or a "
           "restore of an old backup); the node continues as a new incarnation and fetches the missing events that "
           "its peers have");
}

void gs_node_report_start(struct gs_node *node) {
    struct gs_core_stats stats;
    gs_core_get_stats(node->core, &stats);
    if (stats.store_went_back) {
        gs_node_report_loss(node);
    }
}

static bool is_of_this_region(const struct gs_node *node, const struct gs_core *core, const gs_origin *origin) {
    const struct gs_core_config *config = &node->config.core;
    const struct gs_trust_entry *self = gs_trust_find_key(config->trust, &config->keys.public_key);
    char name[GS_CAUSAL_NAME_SIZE];
    gs_core_write_name(core, origin, name, sizeof name);
    name[strcspn(name, "~")] = '\0';
    return self == NULL || strcmp(name, self->region) == 0;
}

int gs_node_check_owner(const struct gs_node *node, const struct gs_core *core, const struct gs_store_witness *witness,
                        struct gs_problem *problem) {
    const struct gs_vector *applied = gs_core_applied(core);
    bool has_written = false; /* a region that replaces one whose key is lost has not, and inherits its database */
    if (witness->state != GS_STORE_WITNESS_VALID || gs_vector_find(applied, &witness->origin) == NULL ||
        is_of_this_region(node, core, &witness->origin)) {
        return 0;
    }
    for (uint32_t i = 0; i < applied->count; i++) {
        has_written = has_written || is_of_this_region(node, core, &applied->heads[i].origin);
    }
    char owner[GS_CAUSAL_NAME_SIZE];
    gs_core_write_name(core, &witness->origin, owner, sizeof owner);
    return !has_written
               ? 0
               : gs_problem_set(problem, GS_EINVAL, NULL, GS_STORE_OF_OTHER_REGION, (int)strcspn(owner, "~"), owner);
}
