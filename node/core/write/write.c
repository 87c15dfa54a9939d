#include "node/core/write/write.h"
#include "node/base/local_memory.h"
#include "node/core/closing/closing.h"
#include "node/core/home/home.h"
#include "node/core/home/loans.h"
#include "node/core/log/group.h"
#include "node/core/log/priors.h"
#include "node/core/origins/merged.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/forms.h"
#include "node/core/replica.h"
#include "node/core/rules/access.h"
#include "node/core/rules/rules.h"
#include "node/core/show/report.h"
#include "node/core/state/cells.h"
#include "node/core/state/foreign.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/ledger.h"
#include "node/core/write/counted.h"
#include "node/core/write/flags.h"
#include "node/core/write/new_id.h"
#include "node/core/write/personal.h"
#include "node/core/write/prepare.h"
#include "node/core/write/results.h"
#include "node/model/commands/call.h"
#include "node/model/render/document.h"

#include <string.h>

/* How GS_EBOUND with `is_unreachable` is recorded. This error itself never is. */
enum { REJECTED_AS_UNREACHABLE = GS_EHOME };

/* Who is refused for what others wrote learns what is there, as the base of the next try. */
static void tell_current(const struct gs_core *core, struct gs_command *command, const struct gs_write *write,
                         struct gs_write_result *result) {
    const struct gs_cell *cell =
        write->change_count == 1 ? gs_cell_find(core, write->changes[0].aggregate_type, write->changes[0].aggregate_id)
                                 : NULL;
    if (!result->has_current_version || cell == NULL || cell->expired || !gs_aggregate_exists(cell->aggregate)) {
        return;
    }
    struct gs_view *view = gs_cell_tag(core, cell);
    result->current_tag = gs_arena_copy(&command->arena, view->tag.bytes, view->tag.length + 1);
    gs_view_release(view);
}

/* What a refusal or an earlier answer says of these aggregates may be lost until this group is stored; so may the event
 * that the earlier answer speaks of. */
static void wait_for_shown(const struct gs_core *core, const struct gs_write *write, uint64_t *group) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        const struct gs_cell *cell =
            gs_cell_find(core, write->changes[i].aggregate_type, write->changes[i].aggregate_id);
        if (cell != NULL && cell->last_group > *group) {
            *group = cell->last_group;
        }
    }
}

/* The name of the result's origin. */
static char *name_region(const struct gs_core *core, const gs_origin *origin, struct gs_arena *arena) {
    GS_LOCAL_MEMORY(local, 128);
    struct gs_buffer name = {.memory = &local.memory};
    gs_registry_write_name(core, origin, &name);
    gs_buffer_byte(&name, '\0');
    char *copy = gs_arena_copy(arena, name.bytes, name.length);
    gs_buffer_close(&name);
    return copy;
}

static void fill_change(struct gs_core *core, struct gs_cell *cell, struct gs_command *command,
                        struct gs_change_result *ret_change) {
    struct gs_report report = {.core = core, .arena = &command->arena};
    ret_change->version = cell->version;
    ret_change->vector = gs_report_context(&report, gs_aggregate_context(cell->aggregate));
    if (command->request.write.want_views) {
        ret_change->may_read = command->player.length > 0 &&
                               gs_access_may_read(core, command->player, gs_cell_type(cell), gs_cell_id(cell));
        ret_change->view =
            gs_cell_show(core, cell, gs_cell_type(cell), gs_cell_id(cell), &command->request.write.fields);
    } else if (command->request.write.want_tags) {
        ret_change->view = gs_cell_tag(core, cell);
    }
}

/* PUT of what is there already, DELETE of nothing: an answer, but no event. */
static void leave_unchanged(struct gs_core *core, struct gs_command *command, const struct gs_write *write,
                            struct gs_write_result *result, uint64_t *group) {
    result->unchanged = true;
    for (uint32_t i = 0; i < write->change_count; i++) {
        struct gs_cell *cell = gs_cell_find(core, write->changes[i].aggregate_type, write->changes[i].aggregate_id);
        if (cell == NULL) {
            if (command->request.write.want_views) {
                result->changes[i].view =
                    gs_cell_view(core, NULL, write->changes[i].aggregate_type, write->changes[i].aggregate_id);
            }
            continue;
        }
        result->changes[i].remains = !cell->expired && gs_aggregate_exists(cell->aggregate);
        if (cell->last_group > *group) {
            *group = cell->last_group;
        }
        fill_change(core, cell, command, &result->changes[i]);
    }
}

/* Op `number` among all ops of the write; NULL if there are fewer. */
static const struct gs_op *find_op(const struct gs_write *write, uint32_t number) {
    for (uint32_t i = 0; i < write->change_count; number -= write->changes[i++].op_count) {
        if (number < write->changes[i].op_count) {
            return &write->changes[i].ops[number];
        }
    }
    return NULL;
}

/* The inverse of find_op; UINT32_MAX for NULL. */
static uint32_t number_op(const struct gs_write *write, const struct gs_op *op) {
    uint32_t number = 0;
    for (uint32_t i = 0; op != NULL && i < write->change_count; i++) {
        for (uint32_t j = 0; j < write->changes[i].op_count; j++, number++) {
            if (op == &write->changes[i].ops[j]) {
                return number;
            }
        }
    }
    return UINT32_MAX;
}

/* Repeats a recorded rejection. */
static void refuse_again(struct gs_core *core, const struct gs_command *command, const struct gs_write *write,
                         int error, struct gs_write_result *result) {
    result->is_unreachable = error == REJECTED_AS_UNREACHABLE;
    error = result->is_unreachable ? GS_EBOUND : error;
    result->may_read =
        command->player.length > 0 && write->change_count == 1 &&
        gs_access_may_read(core, command->player, write->changes->aggregate_type, write->changes->aggregate_id);
    if (write->change_count > 0 && (error == GS_EVERSIONCONFLICT || error == GS_EPRECONDITION)) {
        const struct gs_cell *cell =
            gs_cell_find(core, write->changes[0].aggregate_type, write->changes[0].aggregate_id);
        result->has_current_version = true;
        result->current_version = cell != NULL ? cell->version : 0;
    }
    gs_problem_set(&result->problem, error, "", "%s (replay of the earlier response to this request)",
                   gs_error_message(error));
    gs_write_fail(result, error);
}

/* If an erasure has removed the hash of the first request, only the aggregates can show that this is another one. */
static bool may_repeat_erased(const struct gs_core *core, const struct gs_idempotency_entry *known,
                              const struct gs_write *write, bool lacks_targets) {
    bool lacks_hash = true;
    bool may_match = lacks_targets;
    for (size_t i = 0; i < sizeof known->request; i++) {
        lacks_hash = lacks_hash && known->request[i] == GS_REQUEST_ERASED;
    }
    for (uint32_t i = 0; lacks_hash && i < write->change_count; i++) {
        const struct gs_write_change *change = &write->changes[i];
        const struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
        may_match = may_match || (cell != NULL && cell->erased);
    }
    return lacks_hash && may_match;
}

/* A request that was carried out before: the same event again, with the present clocks of what it changed (a point at
 * or after it); or a refusal if it asks for something else now. */
static void replay_write(struct gs_core *core, const struct gs_idempotency_entry *known, const struct gs_write *write,
                         struct gs_command *command, struct gs_write_result *result, uint64_t *group) {
    struct gs_arena *arena = &command->arena;
    int answer = 0;
    uint32_t guard = 0;
    bool no_event = gs_idempotency_is_answer(known, &answer, &guard);
    const bool lacks_targets = command->request.write.call != NULL || (write->cancels && write->change_count == 0);
    if (!(gs_personal_same_request(&write->idempotency, known->request) ||
          may_repeat_erased(core, known, write, lacks_targets)) ||
        (!no_event && !lacks_targets && known->version_count != write->change_count)) {
        gs_problem_set(&result->problem, GS_EIDEMPOTENCY, "Idempotency-Key",
                       "the key was already used for a different request");
        gs_write_fail(result, GS_EIDEMPOTENCY);
        return;
    }
    result->replayed = true;
    gs_home_show_replayed(core, write, &known->origin, result);
    if ((no_event || write->change_count == 0) && known->seq > gs_vector_seq(&core->log.stored, &known->origin)) {
        /* The event has no aggregates whose commits the retry could wait for. */
        *group = gs_group_is_empty(core) ? core->log.open.number - 1 : core->log.open.number;
    }
    if (no_event) {
        result->first_origin = known->origin;
        result->first_seq = answer != 0 ? known->seq : 0;
        result->guard = find_op(write, guard);
        result->already_applied = answer == 0 && write->change_count == 1 && write->changes[0].once.length > 0;
        if (answer != 0) {
            refuse_again(core, command, write, answer, result);
        } else {
            leave_unchanged(core, command, write, result, group);
        }
        return;
    }
    result->origin = result->first_origin = known->origin;
    result->seq = result->first_seq = known->seq;
    result->clock = known->clock;
    result->region = name_region(core, &known->origin, arena);
    gs_merged_find_original(core, &result->first_origin, &result->first_seq);
    for (uint32_t i = 0; i < write->change_count; i++) {
        struct gs_cell *cell = gs_cell_find(core, write->changes[i].aggregate_type, write->changes[i].aggregate_id);
        struct gs_report report = {.core = core, .arena = arena};
        result->changes[i].version = gs_new_id_unpack_version(known->versions[i]);
        result->changes[i].is_purged = cell == NULL;
        if (cell != NULL) {
            result->changes[i].vector = gs_report_context(&report, gs_aggregate_context(cell->aggregate));
        }
        const struct gs_aggregate *aggregate = cell != NULL ? cell->aggregate : core->cells.empty;
        gs_counted_report(core, &write->changes[i], aggregate, NULL, arena, &result->changes[i]);
    }
}

/* From here on the event is in the group: what fails now leaves memory ahead of what was promised, and fails the core.
 */
static int accept_write(struct gs_core *core, struct gs_command *command, const struct gs_write *write,
                        const struct gs_prepared *prepared, struct gs_write_result *result) {
    const struct gs_event *event = &prepared->event;
    uint64_t versions[GS_EVENT_AGGREGATES_MAX];
    gs_clocks_note_own_event(core, event->clock);
    core->stats.events_local++;
    for (uint32_t i = 0; i < write->change_count; i++) {
        const struct gs_write_change *change = &write->changes[i];
        struct gs_cell *cell = prepared->cells[i];
        cell = cell != NULL ? cell : gs_cell_get(core, change->aggregate_type, change->aggregate_id);
        if (cell == NULL && gs_core_is_foreign(core, change->aggregate_type, change->aggregate_id)) {
            gs_priors_note_unknown(core); /* an erasure, which takes effect through its record */
            versions[i] = 0;
            continue;
        }
        if (cell == NULL) {
            return GS_ENOMEM;
        }
        result->changes[i].created = cell->expired || !gs_aggregate_exists(cell->aggregate);
        gs_counted_report(core, change, cell->aggregate, &event->changes[i].delta, &command->arena,
                          &result->changes[i]);
        int error = gs_cell_apply(core, cell, event, &event->changes[i].delta);
        if (error != 0) {
            return error;
        }
        if (change->base != NULL) {
            gs_ledger_meet(core, cell, &event->changes[i].delta, true);
        }
        fill_change(core, cell, command, &result->changes[i]);
        cell->warm->last_own_seq = event->seq;
        versions[i] = cell->version;
    }
    result->origin = core->origins.self->origin;
    result->seq = event->seq;
    result->clock = event->clock;
    result->region = name_region(core, &core->origins.self->origin, &command->arena);
    gs_closing_apply(core, &core->origins.self->origin, event);
    if (event->idempotency.present) {
        gs_idempotency_add(core, event, &core->origins.self->origin, versions);
    }
    return 0;
}

/* Remembers how a request was answered that has no event: `error`, or 0 if there was nothing to do. 0 or a failure of
 * the core. Where the group has no room left for it the request is not remembered. `reason` is that of a rejected call,
 * which a retry cannot find in its request. */
static int remember_answer(struct gs_core *core, const struct gs_write *write, int error, const struct gs_op *guard,
                           struct gs_slice reason, bool is_marked, uint64_t *group) {
    char name[GS_ID_BYTES_MAX];
    struct gs_buffer detached = {0};
    if (reason.length > 0) {
        gs_write_map(&detached, 1);
        gs_write_str(&detached, "data", 4);
        gs_write_map(&detached, 1);
        gs_write_str(&detached, "reason", 6);
        gs_write_str(&detached, reason.bytes, reason.length);
    }
    uint32_t number = guard != NULL ? number_op(write, guard) : UINT32_MAX;
    const struct gs_write_change change = {.aggregate_type = gs_slice_make(GS_REQUEST_TYPE, strlen(GS_REQUEST_TYPE)),
                                           .aggregate_id = gs_idempotency_name_answer(error, number, name)};
    const struct gs_write record = {.event_type = gs_slice_make("gs.answered", 11),
                                    .actor = write->actor,
                                    .idempotency = write->idempotency,
                                    .detached = gs_slice_make(detached.bytes, detached.length),
                                    .internal = true,
                                    .change_count = 1,
                                    .changes = &change};
    struct gs_arena arena = {0};
    struct gs_prepared prepared = {0};
    struct gs_write_result result = {0};
    const uint64_t version = 0;
    int failed = gs_write_prepare(core, NULL, &record, &arena, &prepared, &result);
    prepared.event.flags =
        is_marked && gs_forms_may_write(core, GS_FORM_ANSWERS) ? GS_EVENT_DESCRIBED | GS_EVENT_FINAL : 0;
    failed = failed != 0 ? failed : gs_group_add_event(core, &prepared.event);
    if (failed == 0) {
        *group = core->log.open.number;
        failed = gs_write_apply(core, &prepared.event);
        if (failed == 0) {
            gs_idempotency_add(core, &prepared.event, &core->origins.self->origin, &version);
        }
    }
    gs_arena_close(&arena);
    gs_buffer_close(&detached);
    return failed == GS_EBUSY ? 0 : failed;
}

/* Is this the request's own fault? What the node could not do at the moment may be asked for again. */
static bool is_final(int error) {
    static const int passing[] = {GS_ENOMEM,     GS_EOVERLOADED, GS_ESTORE,   GS_EIO,      GS_EBUSY,
                                  GS_EUNCERTAIN, GS_ESHUTDOWN,   GS_ECLOCK,   GS_ERETIRED, GS_EIDEMPOTENCY,
                                  GS_EHOME,      GS_EDRAINING,   GS_EINDEXING};
    for (size_t i = 0; i < sizeof passing / sizeof passing[0]; i++) {
        if (error == passing[i]) {
            return false;
        }
    }
    return error != 0;
}

/* Of a batch of which some was written, the rest is not to be written later, behind what came after it: the refusals
 * are remembered, too. */
static int remember_refusals(struct gs_core *core, const struct gs_command *command, uint64_t *group) {
    bool any = false;
    int error = 0;
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        any = any || command->result.write.items[i].error == 0;
    }
    for (uint32_t i = 0; any && !command->request.write.atomic && i < command->request.write.count && error == 0; i++) {
        const struct gs_write_result *result = &command->result.write.items[i];
        if (command->request.write.writes[i].idempotency.present && !result->replayed && is_final(result->error) &&
            !result->is_unreachable) {
            error = remember_answer(core, &command->request.write.writes[i], result->error, result->guard,
                                    (struct gs_slice){0}, command->request.write.follows_unknown, group);
        }
    }
    return error;
}

/* A version conflict stays open, because the service resolves some by another attempt. No client takes a denial or a
 * pending failover as final. An heir records more, because a merge tests no conditions. */
static bool settles(const struct gs_command *command, const struct gs_write_result *result) {
    const struct gs_write_request *request = &command->request.write;
    if (!is_final(result->error) || (request->call != NULL && request->call->crosses_shards)) {
        return false;
    }
    if (result->is_unreachable) {
        return request->follows_unknown && !result->awaits_failover;
    }
    return command->progress.write.is_inherited ||
           (result->error != GS_EVERSIONCONFLICT && result->error != GS_EACCESS);
}

int gs_write_record_rejection(struct gs_core *core, struct gs_command *command) {
    const struct gs_write_request *request = &command->request.write;
    bool rejects_all = false;
    int error = 0;
    for (uint32_t i = 0; request->atomic && i < request->count; i++) {
        rejects_all = rejects_all || settles(command, &command->result.write.items[i]);
    }
    for (uint32_t i = 0; i < request->count && error == 0 && command->error == 0; i++) {
        struct gs_write_result *result = &command->result.write.items[i];
        if (!request->writes[i].idempotency.present || !(rejects_all || settles(command, result)) ||
            gs_idempotency_known(core, command, i) != NULL) {
            continue;
        }
        const int code = result->error == 0       ? GS_REJECTED_WITH_BATCH
                         : result->is_unreachable ? REJECTED_AS_UNREACHABLE
                                                  : result->error;
        const struct gs_slice reason = request->call == NULL   ? (struct gs_slice){0}
                                       : result->guard != NULL ? gs_op_reason(result->guard)
                                                               : request->call->reason;
        error = remember_answer(core, &request->writes[i], code, result->guard, reason, request->follows_unknown,
                                &command->progress.write.group);
        result->records_rejection = gs_idempotency_known(core, command, i) != NULL;
        command->error = result->records_rejection ? 0 : GS_EUNCERTAIN;
    }
    return error;
}

/* What the write asked of the state held before its first part went; the later ones must not be asked for it. */
static void waive_preconditions(struct gs_command *command, uint32_t index) {
    struct gs_write *writes = gs_arena_copy(&command->arena, command->request.write.writes,
                                            command->request.write.count * sizeof *command->request.write.writes);
    struct gs_write_change *changes = gs_arena_copy(&command->arena, writes[index].changes,
                                                    writes[index].change_count * sizeof *writes[index].changes);
    for (uint32_t i = 0; i < writes[index].change_count; i++) {
        changes[i].precondition = (struct gs_precondition){0};
    }
    writes[index].changes = changes;
    command->request.write.writes = writes;
}

/* A write that takes away too much for one event. GS_EBUSY: the rest waits for the next group. */
static int carry_out_parts(struct gs_core *core, struct gs_command *command, uint32_t index, uint64_t *group) {
    waive_preconditions(command, index);
    int error = gs_write_parts(core, &command->request.write.writes[index], command->request.write.count == 1);
    if (error == GS_ETOOBIG && command->progress.write.in_parts) {
        error = 0; /* what is left fits */
    }
    command->progress.write.in_parts = error == GS_EBUSY && command->request.write.count == 1;
    if (error == 0) {
        return gs_write_carry_out(core, command, index, group);
    }
    if (command->progress.write.in_parts) {
        return error;
    }
    if (error != GS_EBUSY && error != GS_ETOOBIG) {
        return error;
    }
    gs_write_fail(&command->result.write.items[index], error == GS_EBUSY ? GS_EOVERLOADED : error);
    return 0;
}

static void note_claim(struct gs_core *core, const struct gs_command *command, const struct gs_write *write) {
    const bool names_home = write->change_count == 1 && write->changes->home.length > 0;
    if (command->request.write.claims || names_home) {
        gs_loans_claim(core, write);
    }
}

int gs_write_carry_out(struct gs_core *core, struct gs_command *command, uint32_t index, uint64_t *group) {
    const struct gs_write *write = &command->request.write.writes[index];
    struct gs_write_result *result = &command->result.write.items[index];
    const struct gs_idempotency_entry *known = gs_idempotency_known(core, command, index);
    if (known != NULL) {
        replay_write(core, known, write, command, result, group);
        return 0;
    }
    if (gs_access_admit_write(core, command, index) != 0) { /* the aggregate may have expired since the first check */
        return 0;
    }
    if (command->progress.write.in_parts) { /* to look at all that is to go, for each group, would cost its square */
        return carry_out_parts(core, command, index, group);
    }
    GS_LOCAL_MEMORY(local, 4096);
    struct gs_prepared prepared = {0};
    struct gs_arena arena = {.memory = &local.memory};
    int fatal = 0;
    int error = gs_write_prepare(core, NULL, write, &arena, &prepared, result);
    if (error == 0 && !prepared.has_changes && write->change_count > 0) {
        /* A used name needs no home, so whether one has come here depends on timing. */
        if (!result->already_applied) {
            note_claim(core, command, write);
        }
        leave_unchanged(core, command, write, result, group);
        const bool records_key = write->idempotency.present && command->request.write.call == NULL;
        fatal = records_key ? remember_answer(core, write, 0, NULL, (struct gs_slice){0}, false, group) : 0;
    } else if (error == 0) {
        gs_write_set_flags(core, &command->request.write, write, &prepared.event);
        error = gs_group_add_event(core, &prepared.event);
        if (error == GS_ETOOBIG && !write->undivided && gs_write_has_parts(&prepared.event)) {
            gs_arena_close(&arena);
            return carry_out_parts(core, command, index, group);
        }
        if (error == 0) {
            *group = core->log.open.number;
            note_claim(core, command, write);
            fatal = accept_write(core, command, write, &prepared, result);
        }
    }
    if (error != 0) {
        tell_current(core, command, write, result);
        gs_write_fail(result, error == GS_EBUSY ? GS_EOVERLOADED : error);
    }
    gs_arena_close(&arena);
    return fatal;
}

uint32_t gs_write_count_known(const struct gs_core *core, const struct gs_command *command, uint32_t *ret_first) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        if (gs_idempotency_known(core, command, i) != NULL) {
            *ret_first = count++ == 0 ? i : *ret_first;
        }
    }
    return count;
}

int gs_write_validate_batch(struct gs_core *core, struct gs_command *command) {
    uint32_t failed = 0;
    uint32_t known = gs_write_count_known(core, command, &failed);
    if (known == command->request.write.count) {
        return 0; /* a retry: each write gets its earlier answer */
    }
    if (known > 0) {
        gs_problem_set(&command->result.write.items[failed].problem, GS_EIDEMPOTENCY, "Idempotency-Key",
                       "the key was already used for a different request");
        return gs_write_fail(&command->result.write.items[failed], GS_EIDEMPOTENCY);
    }
    struct gs_arena arena = {0};
    int error = gs_write_rehearse(core, command, &arena, &failed);
    gs_arena_close(&arena);
    bool alone = core->log.writer.count == 0;
    if (error == GS_EBUSY && !alone) {
        return GS_EBUSY;
    }
    if (error == GS_EBUSY) {
        error = GS_ETOOBIG;
    }
    if (error != 0) {
        gs_write_fail(&command->result.write.items[failed], error);
    }
    return error;
}

void gs_write_note_versions(const struct gs_core *core, struct gs_command *command) {
    struct gs_write_before *before = command->progress.write.before;
    for (uint32_t i = command->progress.write.next; before != NULL && i < command->request.write.count; i++) {
        for (uint32_t j = 0; j < command->request.write.writes[i].change_count; j++, before++) {
            const struct gs_write_change *change = &command->request.write.writes[i].changes[j];
            const struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
            *before = (struct gs_write_before){0};
            if (cell != NULL) {
                *before = (struct gs_write_before){.version = cell->version, .moves = cell->moves};
            }
            if (cell != NULL && change->precondition.has_etag) {
                char etag[GS_ETAG_SIZE];
                gs_cell_etag(cell, etag);
                before->etag_held = strcmp(etag, change->precondition.etag) == 0;
            }
        }
    }
}

/* Rights that came are events, too: a precondition that the client wrote without knowing of them must hold as it did
 * before them. Where anything else has happened it is judged as it stands. */
static void pass_over_moves(const struct gs_core *core, struct gs_command *command) {
    const struct gs_write_before *before = command->progress.write.before;
    for (uint32_t i = command->progress.write.next; i < command->request.write.count; i++) {
        for (uint32_t j = 0; j < command->request.write.writes[i].change_count; j++, before++) {
            struct gs_write_change *change = (struct gs_write_change *)&command->request.write.writes[i].changes[j];
            const struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
            uint32_t moves = cell != NULL ? cell->moves - before->moves : 0;
            if (moves > 0 && cell->version == before->version + moves) {
                change->precondition.version += moves;
                if (before->etag_held) {
                    gs_cell_etag(cell, change->precondition.etag);
                }
            }
        }
    }
    gs_write_note_versions(core, command);
}

void gs_write_open_results(const struct gs_core *core, struct gs_command *command) {
    if (command->result.write.items == NULL) {
        gs_write_allocate_results(command);
        return;
    }
    for (uint32_t i = command->progress.write.next; i < command->request.write.count; i++) {
        command->result.write.items[i] =
            (struct gs_write_result){.changes = command->result.write.items[i].changes, .arena = &command->arena};
    }
    if (command->progress.write.before != NULL) {
        pass_over_moves(core, command);
    }
}

int gs_write_close_results(struct gs_core *core, struct gs_command *command) {
    int error = command->request.write.count > 1 ? remember_refusals(core, command, &command->progress.write.group) : 0;
    for (uint32_t i = 0; i < command->request.write.count && error == 0; i++) {
        const struct gs_write_result *result = &command->result.write.items[i];
        if (result->at_home && result->seq == 0 && gs_homes_are_used(core)) {
            gs_homes_look_at_unused(core, &command->request.write.writes[i]);
        }
        if (result->at_home) {
            gs_loans_note_result(core, &command->request.write.writes[i], result->error);
        }
        /* A region that lags must reject at once, and that rejection shows no state. */
        if (result->replayed || (result->error != 0 && result->error != GS_EOVERLOADED)) {
            wait_for_shown(core, &command->request.write.writes[i], &command->progress.write.group);
        }
    }
    return error;
}

void gs_write_replay(struct gs_core *core, struct gs_command *command, int error) {
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        const struct gs_idempotency_entry *known = gs_idempotency_known(core, command, i);
        const struct gs_write *write = &command->request.write.writes[i];
        if (known != NULL) {
            replay_write(core, known, write, command, &command->result.write.items[i], &command->progress.write.group);
        } else {
            gs_write_fail(&command->result.write.items[i], error);
        }
        wait_for_shown(core, write, &command->progress.write.group);
    }
}
