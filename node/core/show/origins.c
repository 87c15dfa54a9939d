/* Who has written, and how far the past is final.
 *
 * An origin's clocks rise, so what it may still send is stamped after the last of it that is here. The past is final
 * before the least of these over every region that the cluster trusts; a region that never wrote may still have old
 * events on its way. An earlier incarnation writes no more, but what it wrote may still be missing here: it holds the
 * past open until every region that writes has seen as much of it as we have, or it is closed: then all of it is here.
 */
#include "node/base/assertion.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/suspension.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/forks.h"
#include "node/core/origins/merged.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/push.h"
#include "node/core/replica.h"
#include "node/core/rules/judging.h"
#include "node/core/show/report.h"
#include "node/core/show/show.h"
#include "node/core/state/expiry_acks.h"
#include "node/core/waits/copies.h"
#include "node/core/waits/waits.h"

#include <string.h>

/* Have all origins that go by a region's plain name applied as much of `ended` as we have? */
static bool is_agreed(const struct gs_core *core, const struct gs_origin_state *ended) {
    uint64_t seq = gs_vector_seq(&core->log.stored, &ended->origin);
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (origin->is_latest && origin != core->origins.self &&
            gs_vector_seq(&origin->witnessed, &ended->origin) < seq) {
            return false;
        }
    }
    return true;
}

static bool has_origin(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        if (memcmp(&core->origins.list[i]->key, key, sizeof *key) == 0) {
            return true;
        }
    }
    return false;
}

bool gs_origins_are_known(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (!trusted->revoked && !has_origin(core, &trusted->key) && !gs_closing_is_over(core, &trusted->key)) {
            return false;
        }
    }
    return !gs_expiry_any_member_is_merging(core);
}

/* A suspended region's latest origin stands for the events that its return may merge. */
bool gs_origins_is_complete(const struct gs_core *core, const struct gs_origin_state *origin) {
    const struct gs_trust_entry *trusted = gs_trust_find_key(core->config.trust, &origin->key);
    const bool is_awaited = origin->is_latest && gs_suspension_holds(core, &origin->key);
    return trusted == NULL || trusted->revoked || (gs_closing_find(core, &origin->origin) != NULL && !is_awaited) ||
           gs_closing_is_over(core, &origin->key) || (!origin->is_latest && is_agreed(core, origin));
}

static uint64_t final_ms(const struct gs_core *core) {
    if (!gs_origins_are_known(core)) {
        return 0;
    }
    /* Ours: the next event is stamped now at the earliest, and after all that was seen. */
    uint64_t least = gs_hlc_ms(gs_clocks_hlc(core)) > core->now_ms ? gs_hlc_ms(gs_clocks_hlc(core)) : core->now_ms;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        uint64_t last = gs_hlc_ms(origin->clock_last);
        if (origin != core->origins.self && !gs_origins_is_complete(core, origin) && last < least) {
            least = last;
        }
    }
    return least;
}

/* Returns the last event that the histories of a fork are known to share. */
static uint64_t find_shared_seq(const struct gs_origin_state *origin) {
    struct gs_message message;
    struct gs_batch_head heads[2];
    if (!origin->located || !gs_forks_read_proof(origin, &message, heads)) {
        return 0;
    }
    gs_message_close(&message);
    return (heads[0].first_seq < heads[1].first_seq ? heads[0].first_seq : heads[1].first_seq) - 1;
}

static struct gs_origin_name *list_names(struct gs_report *report) {
    const struct gs_core *core = report->core;
    struct gs_origin_name *names = gs_report_array(report, core->origins.count, sizeof *names);
    const struct gs_merged_runs *merges = NULL;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *state = core->origins.list[i];
        names[i].origin = state->origin;
        names[i].key = state->key;
        names[i].is_latest = state->is_latest;
        names[i].is_inherited = gs_closing_inherits(core, &state->origin, &core->origins.self->origin);
        memcpy(names[i].region, state->region, sizeof names[i].region);
        gs_core_write_name(core, &state->origin, names[i].name, sizeof names[i].name);
        gs_merged_read(core, &state->origin, report->arena, &names[i].merged);
        names[i].merged.next = merges; /* so that gs_past_merges finds the list at the last name */
        merges = names[i].merged.keeps_ids ? &names[i].merged : merges;
        const struct gs_decision *decision = gs_decision_find(core, &state->origin);
        if (state->forked && decision == NULL) {
            names[i].shared_seq = find_shared_seq(state);
            names[i].decided_at = UINT64_MAX;
        }
        for (uint32_t j = 0; decision != NULL && j < decision->count; j++) {
            if (decision->decided[j].clock > names[i].decided_at) {
                names[i].shared_seq = decision->seq;
                names[i].decided_by = decision->decided[j].by;
                names[i].decided_at = decision->decided[j].clock;
            }
        }
    }
    return names;
}

struct gs_origins_result gs_origins_report(struct gs_report *report) {
    const struct gs_origin_name *names = list_names(report);
    return (struct gs_origins_result){
        .names = names, .count = report->core->origins.count, .shard = report->core->config.shard};
}

/* Nothing is stable while a trusted region has never written, because its first events may be on their way. */
static int add_stability(const struct gs_core *core, struct gs_origin_name *names, uint32_t count) {
    struct gs_vector stable = {0};
    bool is_known = false;
    int error = gs_stable_everywhere(core, &stable, &is_known);
    for (uint32_t i = 0; i < count; i++) {
        names[i].stable_seq = error == 0 && is_known ? gs_vector_seq(&stable, &names[i].origin) : 0;
    }
    gs_vector_close(&stable);
    return error;
}

static int add_copies(const struct gs_core *core, struct gs_command *command) {
    struct gs_origins_result *result = &command->result.origins;
    struct gs_vector copied = {0};
    int error = gs_copies_vector(core, command->request.origins.stored_in, &copied);
    if (error == 0 && copied.count > 0) {
        result->copied.heads = gs_arena_copy(&command->arena, copied.heads, copied.count * sizeof *copied.heads);
        result->copied.count = copied.count;
    }
    gs_vector_close(&copied);
    return error;
}

void gs_origins_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_ORIGINS);
    struct gs_report report = {.core = core, .arena = &command->arena};
    struct gs_origin_name *names = list_names(&report);
    uint32_t count = core->origins.count;
    command->result.origins = (struct gs_origins_result){.names = names, .count = count, .shard = core->config.shard};
    command->error = add_stability(core, names, count);
    command->result.origins.final_ms = final_ms(core);
    if (command->request.origins.stored_in > 0) {
        gs_copies_name_regions(core, &command->result.origins);
    }
    if (command->request.origins.stored_in > 1 && command->error == 0) {
        gs_copies_watch(core);
        command->error = add_copies(core, command);
        command->error = command->error != 0 ? command->error : gs_push_flush(core, update);
        if (command->error == 0) {
            gs_elsewhere_ask(core, update);
        }
    }
    if (command->request.origins.verdicts != NULL && command->error == 0) {
        gs_judging_command(core, command, update);
        return;
    }
    gs_update_answer(update, command);
}
