#include "node/core/rules/judging.h"

#include "node/base/assertion.h"
#include "node/core/closing/closing.h"
#include "node/core/drain/drain.h"
#include "node/core/exchange/update.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/relay.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/rules/duplicates.h"
#include "node/core/rules/gains_recall.h"
#include "node/core/rules/private.h"
#include "node/core/rules/unchecked.h"
#include "node/core/show/show.h"
#include "node/model/truncation.h"
#include "node/model/verdicts.h"

#include <stdlib.h>
#include <string.h>

enum { REPAIR_ROUNDS = 3 };

/* Lowers what is final to what `writer` has shown. Its next event is later than its last one, and later than every
 * event that it has applied. */
static void limit_by(const struct gs_core *core, const struct gs_origin_state *writer,
                     struct gs_verdict_origin *origins, gs_hlc *final_clock) {
    *final_clock = writer->clock_last < *final_clock ? writer->clock_last : *final_clock;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        uint64_t seq = gs_vector_seq(&writer->witnessed, &core->origins.list[i]->origin);
        if (core->origins.list[i] != writer && seq < origins[i].acknowledged) {
            origins[i].acknowledged = seq;
        }
    }
}

static void describe(const struct gs_core *core, const struct gs_command *command, struct gs_verdict_origin *origins) {
    bool known = gs_origins_are_known(core) && !core->mode.waiting_for_peers && !core->mode.catching_up;
    /* A compensation may need the rights of bounded counters that this node inherits. */
    bool lacks_rights = !gs_closing_are_own_stored(core);
    bool may_write = known && !core->mode.retired && !lacks_rights && !gs_drain_is_on(core);
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        uint64_t seq = gs_vector_seq(&core->origins.applied, &origin->origin);
        seq += origin == core->origins.self ? core->log.writer.count : 0;
        bool owned = origin == core->origins.self || command->result.origins.names[i].is_inherited;
        /* An earlier incarnation may have written a violation record that has not arrived yet. Only its closing
         * excludes that (gossip/CLOSING.md), and makes it inherited. */
        bool earlier = gs_key_equal(&origin->key, &core->origins.self->key) && core->origins.self->is_latest &&
                       origin->closed == 0; /* a suspension passes it to another region */
        origins[i] = (struct gs_verdict_origin){.seq = seq,
                                                .acknowledged = known ? seq : 0,
                                                .is_complete = gs_origins_is_complete(core, origin),
                                                .is_ours = owned || earlier,
                                                .may_write = may_write && owned};
    }
    struct gs_verdict_exchange *exchange = command->request.origins.verdicts;
    exchange->final_clock = known ? gs_clocks_hlc(core) : 0;
    exchange->has_drains = gs_drains_open_count(core) > 0;
    exchange->reaches_writers = known;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (origin != core->origins.self && !origins[i].is_complete) {
            limit_by(core, origin, origins, &exchange->final_clock);
            exchange->reaches_writers &= origin->is_latest && gs_relay_reaches(core, &origin->key);
        }
    }
}

/* Other regions wait for this node's acknowledgment before they validate. An idle cluster would never get it in two
 * cases: a restart has lost the pending acknowledgment, or an earlier incarnation's last batch is itself an
 * acknowledgment. */
static void acknowledge(struct gs_core *core) {
    struct gs_judging *judging = &core->rules->judging;
    for (uint32_t i = 0; i < core->origins.count && !gs_ack_is_scheduled(core); i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        bool awaited = !judging->has_acknowledged || (!origin->is_latest && origin->closed == 0);
        if (awaited && origin != core->origins.self &&
            gs_vector_seq(&core->origins.self->witnessed, &origin->origin) <
                gs_vector_seq(&core->origins.applied, &origin->origin)) {
            gs_ack_schedule(core, 0);
        }
    }
    judging->has_acknowledged = true;
}

void gs_judging_restore(struct gs_judging *judging, struct gs_slice bytes) {
    gs_buffer_close(&judging->progress);
    gs_buffer_append(&judging->progress, bytes.bytes, bytes.length);
}

static void exchange_progress(struct gs_core *core, struct gs_verdict_exchange *exchange, struct gs_update *update) {
    struct gs_judging *judging = &core->rules->judging;
    while (judging->instance == 0) {
        gs_rng_bytes(&core->rng, &judging->instance, sizeof judging->instance);
    }
    if (exchange->instance != judging->instance) {
        exchange->instance = judging->instance;
        gs_buffer_close(&exchange->progress);
        gs_buffer_append(&exchange->progress, judging->progress.bytes, judging->progress.length);
        return;
    }
    if (exchange->progress.length == 0) {
        return;
    }
    judging->position = exchange->position;
    judging->judged_ms = gs_hlc_ms(exchange->clock);
    gs_judging_restore(judging, gs_slice_make(exchange->progress.bytes, exchange->progress.length));
    gs_update_note(update, GS_NOTE_VERDICTS, &exchange->progress);
}

void gs_judging_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_ORIGINS);
    struct gs_verdict_exchange *exchange = command->request.origins.verdicts;
    struct gs_verdict_origin *origins = gs_arena_alloc(&command->arena, core->origins.count * sizeof *origins + 1);
    const struct gs_vector *checked = exchange->instance == core->rules->judging.instance ? exchange->checked : NULL;
    exchange_progress(core, exchange, update);
    describe(core, command, origins);
    command->error = gs_unchecked_exchange(core, checked, origins, update);
    exchange->origins = origins;
    gs_duplicates_exchange(core, exchange);
    exchange->has_rollbacks = core->rules->judging.duplicate_count > 0;
    exchange->has_due_rollbacks = false;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        exchange->has_rollbacks |=
            gs_vector_seq(&core->rules->judging.first_rollbacks, &core->origins.list[i]->origin) > 0;
        exchange->has_due_rollbacks |= origins[i].last_rollback > 0;
    }
    exchange->has_schemas = core->rules->judging.has_schemas;
    exchange->now_ms = core->now_ms;
    exchange->stored_position = core->log.position;
    if (!exchange->has_schemas && !exchange->has_rollbacks) {
        gs_update_answer(update, command);
        return;
    }
    acknowledge(core);
    uint64_t group = !gs_group_is_empty(core) ? core->log.open.number
                     : core->log.in_flight    ? core->log.flight.number
                                              : 0;
    gs_group_answer(core, command, group, update);
}

static bool has_checked_awaited(const struct gs_judging *judging) {
    bool has = true;
    for (uint32_t i = 0; has && i < judging->first_rollbacks.count; i++) {
        const struct gs_head *first = &judging->first_rollbacks.heads[i];
        has = first->seq > gs_vector_seq(&judging->awaited, &first->origin);
    }
    return has;
}

/* A repair is a rollback that may need a repair itself. A bound therefore waits for several rounds of them, but not for
 * a moment without any, which a busy game may never have. */
static bool has_repaired(struct gs_judging *judging) {
    if (judging->first_rollbacks.count > 0 && (judging->rounds == 0 || has_checked_awaited(judging))) {
        gs_vector_copy(&judging->awaited, &judging->last_rollbacks);
        judging->rounds++;
    }
    return judging->first_rollbacks.count == 0 || judging->rounds > REPAIR_ROUNDS;
}

static void choose_bound(struct gs_core *core, const struct gs_truncation *truncation) {
    struct gs_judging *judging = &core->rules->judging;
    judging->next_bound.position = truncation->low;
    judging->next_position = core->log.position;
    judging->rounds = 0;
    gs_vector_copy(&judging->next_bound.stable, &truncation->stable);
}

static bool has_validated(const struct gs_judging *judging, uint64_t position) {
    return !judging->has_schemas || judging->position >= position;
}

/* A bound applies only when the log that existed at its choice has been validated and repaired, for two reasons. The
 * stored state that replaces removed events may include later ones, up to its checkpoint. And a compensation or repair
 * needs the events that were concurrent with the canceled one, which the log has as soon as one of them is stable. */
void gs_judging_limit_truncation(struct gs_core *core, struct gs_truncation *truncation) {
    struct gs_judging *judging = &core->rules->judging;
    if (!core->config.judges) {
        return;
    }
    const bool may_repair = !core->mode.retired && !gs_drain_is_on(core);
    const bool is_idle = has_validated(judging, core->log.position) && judging->first_rollbacks.count == 0;
    if (judging->next_position == 0 || is_idle) {
        choose_bound(core, truncation);
    }
    if (judging->duplicate_count == 0 && has_validated(judging, judging->next_position) &&
        (!may_repair || has_repaired(judging))) {
        judging->bound.position = judging->next_bound.position;
        gs_vector_copy(&judging->bound.stable, &judging->next_bound.stable);
        choose_bound(core, truncation);
    }
    truncation->low = judging->bound.position;
    gs_vector_meet(&truncation->stable, &judging->bound.stable);
}

/* If there is no room for another rule, the one for all other types is extended. */
static void retain_at_least(struct gs_retention *retention, struct gs_slice type, uint64_t ms) {
    struct gs_retention_rule *own = NULL;
    struct gs_retention_rule *others = NULL;
    if (gs_retention_ms(retention, type) >= ms) {
        return;
    }
    for (uint32_t i = 0; i < retention->count; i++) {
        own = gs_slice_is(type, retention->rules[i].type) ? &retention->rules[i] : own;
        others = strcmp(retention->rules[i].type, GS_RETENTION_OTHERS) == 0 ? &retention->rules[i] : others;
    }
    if (own == NULL && retention->count < GS_RETENTION_RULES_MAX) {
        retention->rules[retention->count] = (struct gs_retention_rule){.ms = ms};
        memcpy(retention->rules[retention->count++].type, type.bytes, type.length);
    } else if (own != NULL || others != NULL) {
        (own != NULL ? own : others)->ms = ms;
    }
}

void gs_judging_retention(const struct gs_core *core, struct gs_retention *ret_retention) {
    uint64_t judged_ms = core->rules->judging.judged_ms;
    uint64_t behind_ms = core->now_ms > judged_ms ? core->now_ms - judged_ms : 0;
    *ret_retention = *core->config.retention;
    for (const struct gs_table_entry *entry = gs_table_next(&core->rules->types, NULL);
         core->config.judges && entry != NULL; entry = gs_table_next(&core->rules->types, entry)) {
        const struct gs_rules *rules = gs_rules_find(core, entry->key);
        if (rules != NULL && rules->counts_gains) {
            retain_at_least(ret_retention, entry->key, behind_ms + gs_gains_span_ms(&rules->schema));
        }
    }
}

void gs_judging_close(struct gs_judging *judging) {
    free(judging->duplicates);
    gs_vector_close(&judging->first_rollbacks);
    gs_vector_close(&judging->last_rollbacks);
    gs_vector_close(&judging->awaited);
    gs_vector_close(&judging->bound.stable);
    gs_vector_close(&judging->next_bound.stable);
    gs_buffer_close(&judging->progress);
}
