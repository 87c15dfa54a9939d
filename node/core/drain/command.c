/* An operator's requests to begin and end drains, and the report of the drained regions. */
#include "node/base/assertion.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/suspension.h"
#include "node/core/drain/drain.h"
#include "node/core/drain/private.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/log/away.h"
#include "node/core/log/group.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"
#include "node/core/state/cells.h"
#include "node/core/write/writers.h"

#include <sodium.h>
#include <string.h>

struct asking {
    struct gs_core *core;
    const struct gs_drain_request *request;
    enum gs_drain_stage stage;
    struct gs_problem *problem;
};

static bool takes_writes(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    return gs_joining_counts(core, trusted) && gs_drain_of_region(core, trusted->region) == NULL &&
           !gs_suspension_holds(core, &trusted->key);
}

static uint64_t round_trip_ms(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    const struct gs_peer_state *peer = gs_relay_peer(core, &trusted->key);
    return peer != NULL ? peer->round_trip_ms : UINT64_MAX;
}

/* The member that the request names, or else the nearest one that accepts writes. NULL: see the problem. */
static const struct gs_trust_entry *choose_target(const struct asking *asking) {
    const struct gs_core *core = asking->core;
    const struct gs_slice name = asking->request->region;
    const struct gs_trust_entry *nearest = NULL;
    const struct gs_trust_entry *named = NULL;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        named = gs_joining_counts(core, trusted) && gs_slice_is(name, trusted->region) ? trusted : named;
        if (takes_writes(core, trusted) &&
            (nearest == NULL || round_trip_ms(core, trusted) < round_trip_ms(core, nearest))) {
            nearest = trusted;
        }
    }
    if (nearest == NULL) {
        gs_problem_set(asking->problem, GS_ELASTREGION, NULL, "%s is the last region that accepts writes",
                       core->origins.self->region);
        return NULL;
    }
    if (name.length > 0 && (named == NULL || !takes_writes(core, named))) {
        const char *why = gs_slice_is(name, core->origins.self->region) ? "is this region"
                          : named == NULL                               ? "is not a member of the cluster"
                          : gs_suspension_holds(core, &named->key)      ? "is suspended"
                                                                        : "is drained";
        gs_problem_set(asking->problem, GS_EINVAL, "/to",
                       "\"%.*s\" %s: name another region that accepts writes, as in {\"to\":\"%s\"}", (int)name.length,
                       (const char *)name.bytes, why, nearest->region);
        return NULL;
    }
    return name.length > 0 ? named : nearest;
}

static const struct gs_origin_state *find_present(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (memcmp(&origin->key, key, sizeof *key) == 0 && gs_registry_is_present(core, origin)) {
            return origin;
        }
    }
    return NULL;
}

/* New homes and grants need the members' agreement, which a stopped region can no longer join. */
static bool awaits_agreement(struct gs_core *core) {
    const struct gs_slice any = gs_slice_make(GS_MEMBER_TYPE, strlen(GS_MEMBER_TYPE));
    struct gs_keeper keeper = {0};
    gs_keepers_want(core);
    gs_keeper_find_designated(core, any, any, &keeper);
    return !keeper.is_agreed && keeper.soon;
}

static bool awaits_path(const struct gs_core *core) {
    bool any = false;
    for (uint32_t i = 0; !any && i < core->config.trust->count; i++) {
        any = core->mono_ms < gs_relay_search_end(core, &core->config.trust->entries[i].key);
    }
    return any;
}

static int begin(struct asking *asking) {
    struct gs_core *core = asking->core;
    const struct gs_trust_entry *target = choose_target(asking);
    if (target == NULL) {
        return 0;
    }
    const char *unlinked = gs_drain_find_unlinked(core);
    const struct gs_origin_state *to = find_present(core, &target->key);
    const char *unseen = to == NULL ? target->region : gs_joining_find_awaited(core);
    const bool is_late = asking->request->is_late;
    /* A region that has never run stops counting when a majority of the new cluster has agreed on its members. */
    const bool is_launching = !is_late && gs_joining_find_awaited(core) != NULL &&
                              (gs_joining_has_majority(core) || gs_joining_is_arriving(core));
    if (unlinked != NULL && awaits_path(core)) {
        return 0; /* the caller asks again */
    }
    if (unlinked != NULL && !is_launching) {
        gs_problem_set(asking->problem, GS_ENOTLINKED, NULL, "%s has no link to this region; a drain needs all members",
                       unlinked);
        return 0;
    }
    if (unseen != NULL && is_late) {
        gs_problem_set(asking->problem, GS_ENOTLINKED, NULL, "%s has not joined the cluster; a drain needs all members",
                       unseen);
        return 0;
    }
    int error = gs_forms_join(core); /* in a new cluster, the others declare when they have this event */
    if (error != 0 || unseen != NULL || (awaits_agreement(core) && !is_late)) {
        return error;
    }
    error = gs_drain_write_begin(core, &to->origin, asking->request->actor);
    asking->stage = error == 0 ? GS_DRAIN_PENDING : GS_DRAIN_NONE;
    return error == GS_EBUSY || error == GS_EINVAL ? 0 : error;
}

/* A batch of every member depends on the drain. Concurrent drains precede those batches, so a cycle is visible here. */
static bool is_acknowledged(const struct gs_core *core, const struct gs_drain *drain) {
    const struct gs_origin_state *actor = gs_drain_actor(core, gs_registry_find(core, &drain->of));
    bool all = gs_drain_of_origin(core, &actor->origin) == NULL;
    for (uint32_t i = 0; all && i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        struct gs_vector known = {0};
        all = !gs_joining_counts(core, trusted) || gs_suspension_holds(core, &trusted->key) ||
              (gs_stable_known(core, &trusted->key, &known) == 0 && gs_vector_seq(&known, &drain->of) >= drain->number);
        gs_vector_close(&known);
    }
    return all;
}

static bool was_recalled(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->drains->count; i++) {
        if (gs_origin_equal(&core->drains->list[i].of, &core->origins.self->origin)) {
            return gs_drain_is_recalled(core, &core->drains->list[i]);
        }
    }
    return false;
}

static int drain_self(struct asking *asking) {
    struct gs_core *core = asking->core;
    const struct gs_drain_request *request = asking->request;
    const struct gs_drain *drain = gs_drain_of_region(core, core->origins.self->region);
    bool is_recalled = drain != NULL ? gs_drain_is_recalled(core, drain) : was_recalled(core);
    if (is_recalled && request->has_begun) {
        asking->stage = GS_DRAIN_CANCELED;
        return 0;
    }
    if (drain == NULL) {
        return begin(asking);
    }
    const struct gs_origin_state *to = gs_registry_find(core, &drain->to);
    const char *unlinked = gs_drain_find_unlinked(core);
    bool is_done = !is_recalled && is_acknowledged(core, drain);
    if (!is_recalled && request->region.length > 0 && to != NULL && !gs_slice_is(request->region, to->region)) {
        gs_problem_set(asking->problem, GS_EINVAL, "/to",
                       "this region is already drained to %s: send {\"to\":\"%s\"}, or DELETE /cluster/drain first",
                       to->region, to->region);
    } else if (!is_done && unlinked != NULL && !request->has_begun) {
        gs_problem_set(asking->problem, GS_ENOTLINKED, NULL,
                       "%s has no link to this region, so the earlier drain cannot %s", unlinked,
                       is_recalled ? "end" : "finish");
    } else if (!is_recalled) { /* otherwise the earlier drain ends first */
        asking->stage = is_done ? GS_DRAIN_DONE : GS_DRAIN_PENDING;
    }
    return 0;
}

/* True if the region has reported that it has the end of its drain, or cannot report it. */
static bool has_returned(const struct gs_core *core, const struct gs_drain *drain, const struct gs_origin_state *of) {
    char id[2 * GS_ORIGIN_SIZE + 1];
    sodium_bin2hex(id, sizeof id, drain->of.bytes, GS_ORIGIN_SIZE);
    const struct gs_cell *cell =
        gs_cell_find(core, gs_slice_make(GS_ORIGIN_TYPE, strlen(GS_ORIGIN_TYPE)), gs_slice_make(id, sizeof id - 1));
    const struct gs_context *context = cell != NULL ? gs_aggregate_context(cell->aggregate) : NULL;
    const struct gs_peer_state *peer = gs_relay_peer(core, &of->key);
    bool all = true;
    for (uint32_t i = 0; all && context != NULL && peer != NULL && i < context->count; i++) {
        const gs_origin *writer = &context->entries[i].origin;
        all = gs_vector_seq(&peer->told, writer) >= gs_context_seq(context, writer);
    }
    return all;
}

static bool is_known(const struct gs_core *core, struct gs_slice region) {
    bool known = region.length == 0;
    for (uint32_t i = 0; !known && i < core->config.trust->count; i++) {
        known = gs_slice_is(region, core->config.trust->entries[i].region);
    }
    return known;
}

static int recall(struct asking *asking) {
    struct gs_core *core = asking->core;
    const struct gs_drain_request *request = asking->request;
    bool is_pending = false;
    if (!is_known(core, request->region)) {
        gs_problem_set(asking->problem, GS_EINVAL, "region",
                       "is not a region in the trust file: omit it, or send for example ?region=%s",
                       core->origins.self->region);
        return 0;
    }
    for (uint32_t i = 0; i < core->drains->count; i++) {
        const struct gs_drain *drain = &core->drains->list[i];
        const struct gs_origin_state *of = gs_registry_find(core, &drain->of);
        if (of == NULL || (request->region.length > 0 && !gs_slice_is(request->region, of->region))) {
            continue;
        }
        int error =
            gs_drain_is_open(drain) && !request->has_begun ? gs_drain_write_recall(core, drain, request->actor) : 0;
        if (error != 0) {
            return error == GS_EBUSY || error == GS_EINVAL ? 0 : error;
        }
        is_pending = is_pending ||
                     (gs_drain_is_open(drain) ? gs_drain_is_recalled(core, drain) : !has_returned(core, drain, of));
    }
    asking->stage = is_pending && gs_drain_find_unlinked(core) == NULL ? GS_DRAIN_PENDING : GS_DRAIN_DONE;
    return 0;
}

int gs_drain_request(struct gs_core *core, const struct gs_drain_request *request, enum gs_drain_stage *ret_stage,
                     struct gs_problem *ret_problem) {
    struct asking asking = {.core = core, .request = request, .problem = ret_problem};
    const int unable = gs_writer_error(core, GS_WRITER_DRAIN_COMMANDS);
    if (unable != 0) {
        *ret_problem = (struct gs_problem){.code = unable};
        return 0;
    }
    int error = request->ends ? recall(&asking) : drain_self(&asking);
    *ret_stage = asking.stage;
    return error;
}

struct gs_drain_reports gs_drains_report(struct gs_report *report) {
    const struct gs_core *core = report->core;
    struct gs_drain_reports reports = {.items =
                                           gs_report_array(report, core->drains->open_count, sizeof *reports.items)};
    for (uint32_t i = 0; i < core->drains->count; i++) {
        const struct gs_drain *drain = &core->drains->list[i];
        const struct gs_origin_state *of = gs_registry_find(core, &drain->of);
        if (of != NULL && gs_drain_of_region(core, of->region) == drain) {
            reports.items[reports.count++] =
                (struct gs_drain_report){.region = gs_report_text(report, of->region),
                                         .to = gs_report_text(report, gs_drain_actor(core, of)->region),
                                         .since_ms = drain->since_ms,
                                         .is_returning = gs_drain_is_recalled(core, drain)};
        }
    }
    return reports;
}

int gs_drain_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_DRAIN);
    struct gs_drain_result *result = &command->result.drain;
    struct gs_report report = {.core = core, .arena = &command->arena};
    const uint32_t events = core->log.writer.count;
    command->problem.code = 0;
    int error = gs_drain_request(core, &command->request.drain, &result->stage, &command->problem);
    if (error != 0 || command->problem.code != 0) {
        command->error = error != 0 ? error : command->problem.code;
        gs_update_answer(update, command);
        return error;
    }
    result->drains = gs_drains_report(&report);
    result->is_draining = gs_drain_is_on(core);
    if (core->log.writer.count > events) {
        gs_group_answer(core, command, core->log.open.number, update);
    } else {
        gs_update_answer(update, command);
    }
    return 0;
}
