/* GS_COMMAND_STABILITY: why an aggregate's bookkeeping, or a deleted aggregate, is still remembered: who has not shown
 * that it has applied what was written to it. The rule is that of compact.c; this says the same by name. */
#include "node/core/cold/cold.h"
#include "node/core/exchange/update.h"
#include "node/core/log/group.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/acting.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"
#include "node/core/show/show.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"

#include <stdio.h>
#include <string.h>

struct explanation {
    const struct gs_core *core;
    const struct gs_context *context; /* of the aggregate */
    struct gs_report report;
    struct gs_stability_result *result; /* has room for each origin and each trusted key */
};

/* Whoever has applied `applied` holds the aggregate back if that lacks some of its events. */
static int look_at(struct explanation *all, const struct gs_vector *applied, const gs_public_key *key,
                   const char *region, const gs_origin *origin) {
    struct gs_vector lacks = {0};
    struct gs_vector shown = {0};
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < all->context->count; i++) {
        struct gs_head needed = {.origin = all->context->entries[i].origin};
        struct gs_head has = {.origin = needed.origin, .seq = gs_vector_seq(applied, &needed.origin)};
        needed.seq = gs_context_seq(all->context, &needed.origin);
        error = has.seq < needed.seq ? gs_vector_set(&lacks, &needed) : 0;
        error = error == 0 && has.seq < needed.seq && has.seq > 0 ? gs_vector_set(&shown, &has) : error;
    }
    if (error == 0 && lacks.count > 0) {
        struct gs_stability_holder *holder = &all->result->holders[all->result->holder_count++];
        if (origin != NULL) {
            holder->region = gs_report_origin(&all->report, origin);
        } else {
            (void)snprintf(holder->region.text, sizeof holder->region.text, "%s", region);
        }
        holder->is_linked = gs_members_link(all->core, key) != NULL;
        holder->needed = gs_report_vector(&all->report, &lacks);
        holder->shown = gs_report_vector(&all->report, &shown);
    }
    gs_vector_close(&lacks);
    gs_vector_close(&shown);
    return error;
}

/* An origin that may still write: what its last batch names, and its own. */
static int look_at_origins(struct explanation *all) {
    const struct gs_core *core = all->core;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < core->log.stored.count; i++) {
        const struct gs_origin_state *origin = gs_registry_find(core, &core->log.stored.heads[i].origin);
        struct gs_vector applied = {0};
        if (!gs_stable_may_write(core, origin)) {
            continue;
        }
        error = gs_stable_shown(core, origin, &applied);
        error = error != 0 ? error : look_at(all, &applied, &origin->key, NULL, &origin->origin);
        gs_vector_close(&applied);
    }
    return error;
}

static bool may_write(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->log.stored.count; i++) {
        const struct gs_origin_state *origin = gs_registry_find(core, &core->log.stored.heads[i].origin);
        if (memcmp(&origin->key, key, sizeof *key) == 0 && gs_stable_may_write(core, origin)) {
            return true;
        }
    }
    return false;
}

/* A trusted key of which nothing is here, or only closed lives: it may begin one at any time. */
static int look_at_keys(struct explanation *all) {
    const struct gs_core *core = all->core;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        struct gs_vector known = {0};
        if (!gs_stable_counts(core, trusted) || may_write(core, &trusted->key)) {
            continue;
        }
        error = gs_stable_known(core, &trusted->key, &known);
        error = error != 0 ? error : look_at(all, &known, &trusted->key, trusted->region, NULL);
        gs_vector_close(&known);
    }
    return error;
}

static void look_at_erasure(const struct gs_core *core, const struct gs_cell *cell,
                            struct gs_stability_result *result) {
    gs_public_key receiver;
    result->erasure_wait = gs_erasure_awaits(core, cell, &receiver);
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (result->erasure_wait == GS_ERASURE_AWAITS_REGION ? gs_acting_counts(core, trusted)
                                                             : memcmp(&trusted->key, &receiver, sizeof receiver) == 0) {
            memcpy(result->holders[result->holder_count++].region.text, trusted->region, sizeof trusted->region);
        }
    }
}

void gs_stability_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_STABILITY);
    const struct gs_read_key *key = &command->request.stability.key;
    if (gs_cold_holds_keys(core, command, key, 1, update)) {
        return;
    }
    const struct gs_cell *cell = gs_cell_find(core, key->aggregate_type, key->aggregate_id);
    if (cell == NULL || cell->version == 0) {
        command->error = GS_ENOTFOUND;
        gs_update_answer(update, command);
        return;
    }
    struct gs_stability_result *result = &command->result.stability;
    struct explanation all = {.core = core,
                              .context = gs_aggregate_context(cell->aggregate),
                              .report = {.core = core, .arena = &command->arena},
                              .result = result};
    *result = (struct gs_stability_result){
        .key = *key,
        .vector = gs_report_context(&all.report, all.context),
        .holders = gs_report_array(&all.report, (size_t)core->log.stored.count + core->config.trust->count,
                                   sizeof *result->holders),
        .is_compacted = !cell->unclean,
        .undecided_forks = core->stats.forks,
    };
    int error = look_at_origins(&all);
    error = error != 0 ? error : look_at_keys(&all);
    if (error == 0 && cell->erased) {
        look_at_erasure(core, cell, result);
    }
    command->error = error;
    /* It speaks of what may not be stored yet, and nobody sees that before it is. */
    gs_group_answer(core, command, command->error == 0 ? cell->last_group : 0, update);
}
