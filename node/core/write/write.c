#include "node/core/write/write.h"
#include "node/base/assertion.h"
#include "node/base/local_memory.h"
#include "node/base/time_slice.h"
#include "node/core/actions/call.h"
#include "node/core/closing/closing.h"
#include "node/core/cold/cold.h"
#include "node/core/drain/drain.h"
#include "node/core/exchange/metering.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_import.h"
#include "node/core/home/home.h"
#include "node/core/log/group.h"
#include "node/core/log/priors.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/forms.h"
#include "node/core/replica.h"
#include "node/core/rules/access.h"
#include "node/core/show/report.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/state/cells.h"
#include "node/core/state/foreign.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/ledger.h"
#include "node/core/turns/turns.h"
#include "node/core/volatile/volatile.h"
#include "node/core/waits/waits.h"
#include "node/core/write/backlog.h"
#include "node/core/write/counted.h"
#include "node/core/write/new_id.h"
#include "node/core/write/personal.h"
#include "node/core/write/prepare.h"
#include "node/core/write/private.h"
#include "node/core/write/spend.h"
#include "node/core/write/write_expired.h"
#include "node/model/render/document.h"

#include <string.h>

enum { WRITES_PER_COMMIT_MAX = GS_BATCH_EVENTS_MAX };

/* Accepts no more into the open group than this, so that every request meets a record with room to spare. */
enum { GROUP_BYTES_FULL = GS_BATCH_BYTES_MAX / 2, GROUP_DETACHED_FULL = GROUP_DETACHED_MAX / 2 };

static int fail_write(struct gs_write_result *result, int error) {
    result->error = error;
    if (result->problem.code == 0) {
        gs_problem_set(&result->problem, error, "", "%s", gs_error_message(error));
    }
    return error;
}

/* Who is refused for what others wrote learns what is there, as the base of the next try. 0 or GS_ENOMEM. */
static int tell_current(const struct gs_core *core, struct gs_command *command, const struct gs_write *write,
                        struct gs_write_result *result) {
    const struct gs_cell *cell =
        write->change_count == 1 ? gs_cell_find(core, write->changes[0].aggregate_type, write->changes[0].aggregate_id)
                                 : NULL;
    if (!result->has_current_version || cell == NULL || cell->expired || !gs_aggregate_exists(cell->aggregate)) {
        return 0;
    }
    struct gs_view *view = gs_cell_tag(core, cell);
    result->current_tag = view != NULL ? gs_arena_copy(&command->arena, view->tag.bytes, view->tag.length + 1) : NULL;
    gs_view_release(view);
    return result->current_tag == NULL ? GS_ENOMEM : 0;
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

/* The name of the result's origin; NULL when out of memory. */
static char *name_region(const struct gs_core *core, const gs_origin *origin, struct gs_arena *arena) {
    GS_LOCAL_MEMORY(local, 128);
    struct gs_buffer name = {.memory = &local.memory};
    gs_registry_write_name(core, origin, &name);
    gs_buffer_byte(&name, '\0');
    char *copy = name.failed == 0 ? gs_arena_copy(arena, name.bytes, name.length) : NULL;
    gs_buffer_close(&name);
    return copy;
}

static int fill_change(struct gs_core *core, struct gs_cell *cell, struct gs_command *command,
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
    bool wanted = command->request.write.want_views || command->request.write.want_tags;
    bool complete = report.error == 0 && (!wanted || ret_change->view != NULL);
    return complete ? 0 : GS_ENOMEM;
}

/* PUT of what is there already, DELETE of nothing: an answer, but no event. */
static int leave_unchanged(struct gs_core *core, struct gs_command *command, const struct gs_write *write,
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
        int error = fill_change(core, cell, command, &result->changes[i]);
        if (error != 0) {
            return fail_write(result, error);
        }
    }
    return 0;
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

/* A request that was refused before, though what came with it was not. */
static int refuse_again(const struct gs_core *core, const struct gs_write *write, int error,
                        struct gs_write_result *result) {
    if (error == GS_EVERSIONCONFLICT || error == GS_EPRECONDITION) {
        const struct gs_cell *cell =
            gs_cell_find(core, write->changes[0].aggregate_type, write->changes[0].aggregate_id);
        result->has_current_version = true;
        result->current_version = cell != NULL ? cell->version : 0;
    }
    gs_problem_set(&result->problem, error, "", "%s (replay of the earlier response to this request)",
                   gs_error_message(error));
    return fail_write(result, error);
}

/* A request that was carried out before: the same event again, with the present clocks of what it changed (a point at
 * or after it); or a refusal if it asks for something else now. */
static int replay_write(struct gs_core *core, const struct gs_idempotency_entry *known, const struct gs_write *write,
                        struct gs_command *command, struct gs_write_result *result, uint64_t *group) {
    struct gs_arena *arena = &command->arena;
    int answer = 0;
    uint32_t guard = 0;
    bool no_event = gs_idempotency_is_answer(known, &answer, &guard);
    if (!gs_personal_same_request(&write->idempotency, known->request) ||
        (!no_event && command->request.write.call == NULL && known->version_count != write->change_count)) {
        gs_problem_set(&result->problem, GS_EIDEMPOTENCY, "Idempotency-Key",
                       "the key was already used for a different request");
        return fail_write(result, GS_EIDEMPOTENCY);
    }
    result->replayed = true;
    gs_home_show_replayed(core, write, &known->origin, result);
    if (no_event) {
        result->guard = find_op(write, guard);
        result->already_applied = answer == 0 && write->change_count == 1 && write->changes[0].once.length > 0;
        return answer != 0 ? refuse_again(core, write, answer, result)
                           : leave_unchanged(core, command, write, result, group);
    }
    if (write->change_count == 0 && known->seq > gs_vector_seq(&core->log.stored, &known->origin)) {
        /* The retry of a call has no aggregates whose commits it could wait for. */
        *group = gs_group_is_empty(core) ? core->log.open.number - 1 : core->log.open.number;
    }
    result->origin = known->origin;
    result->seq = known->seq;
    result->clock = known->clock;
    result->region = name_region(core, &known->origin, arena);
    if (result->region == NULL) {
        return fail_write(result, GS_ENOMEM);
    }
    for (uint32_t i = 0; i < write->change_count; i++) {
        struct gs_cell *cell = gs_cell_find(core, write->changes[i].aggregate_type, write->changes[i].aggregate_id);
        struct gs_report report = {.core = core, .arena = arena};
        result->changes[i].version = gs_new_id_unpack_version(known->versions[i]);
        result->changes[i].is_purged = cell == NULL;
        if (cell != NULL) {
            result->changes[i].vector = gs_report_context(&report, gs_aggregate_context(cell->aggregate));
        }
        const struct gs_aggregate *aggregate = cell != NULL ? cell->aggregate : core->cells.empty;
        if (report.error != 0 ||
            gs_counted_report(core, &write->changes[i], aggregate, NULL, arena, &result->changes[i]) != 0) {
            return fail_write(result, GS_ENOMEM);
        }
    }
    return 0;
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
        int error = gs_counted_report(core, change, cell->aggregate, &event->changes[i].delta, &command->arena,
                                      &result->changes[i]);
        error = error != 0 ? error : gs_cell_apply(core, cell, event, &event->changes[i].delta);
        if (error == 0 && change->base != NULL) {
            error = gs_ledger_meet(core, cell, &event->changes[i].delta, true);
        }
        if (error == 0) {
            error = fill_change(core, cell, command, &result->changes[i]);
        }
        if (error != 0) {
            return error;
        }
        cell->warm->last_own_seq = event->seq;
        versions[i] = cell->version;
    }
    result->origin = core->origins.self->origin;
    result->seq = event->seq;
    result->clock = event->clock;
    result->region = name_region(core, &core->origins.self->origin, &command->arena);
    if (result->region == NULL) {
        return GS_ENOMEM;
    }
    if (gs_closing_apply(core, &core->origins.self->origin, event) != 0) {
        return GS_ENOMEM;
    }
    return event->idempotency.present ? gs_idempotency_add(core, event, &core->origins.self->origin, versions) : 0;
}

/* Remembers how a request was answered that has no event: `error`, or 0 if there was nothing to do. 0 or a failure of
 * the core. Where the group has no room left for it the request is not remembered. */
static int remember_answer(struct gs_core *core, const struct gs_write *write, int error, const struct gs_op *guard,
                           uint64_t *group) {
    char name[GS_ID_BYTES_MAX];
    uint32_t number = guard != NULL && gs_forms_may_write(core, GS_FORM_NAMES) ? number_op(write, guard) : UINT32_MAX;
    const struct gs_write_change change = {.aggregate_type = gs_slice_make(GS_REQUEST_TYPE, strlen(GS_REQUEST_TYPE)),
                                           .aggregate_id = gs_idempotency_name_answer(error, number, name)};
    const struct gs_write record = {.event_type = gs_slice_make("gs.answered", 11),
                                    .actor = write->actor,
                                    .idempotency = gs_personal_idempotency(core, write),
                                    .internal = true,
                                    .change_count = 1,
                                    .changes = &change};
    struct gs_arena arena = {0};
    struct gs_prepared prepared = {0};
    struct gs_write_result result = {0};
    const uint64_t version = 0;
    int failed = gs_write_prepare(core, NULL, &record, &arena, &prepared, &result);
    failed = failed != 0 ? failed : gs_group_add_event(core, &prepared.event);
    if (failed == 0) {
        *group = core->log.open.number;
        failed = gs_write_apply(core, &prepared.event);
        failed =
            failed != 0 ? failed : gs_idempotency_add(core, &prepared.event, &core->origins.self->origin, &version);
    }
    gs_arena_close(&arena);
    return failed == GS_EBUSY ? 0 : failed;
}

/* Is this the request's own fault? What the node could not do at the moment may be asked for again. */
static bool is_final(int error) {
    static const int passing[] = {GS_ENOMEM,    GS_EOVERLOADED, GS_ESTORE,   GS_EIO,          GS_EBUSY, GS_EUNCERTAIN,
                                  GS_ESHUTDOWN, GS_ECLOCK,      GS_ERETIRED, GS_EIDEMPOTENCY, GS_EHOME};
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
            error = remember_answer(core, &command->request.write.writes[i], result->error, result->guard, group);
        }
    }
    return error;
}

/* What the write asked of the state held before its first part went; the later ones must not be asked for it. 0 or
 * GS_ENOMEM. */
static int waive_preconditions(struct gs_command *command, uint32_t index) {
    struct gs_write *writes = gs_arena_copy(&command->arena, command->request.write.writes,
                                            command->request.write.count * sizeof *command->request.write.writes);
    struct gs_write_change *changes = writes == NULL
                                          ? NULL
                                          : gs_arena_copy(&command->arena, writes[index].changes,
                                                          writes[index].change_count * sizeof *writes[index].changes);
    if (changes == NULL) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < writes[index].change_count; i++) {
        changes[i].precondition = (struct gs_precondition){0};
    }
    writes[index].changes = changes;
    command->request.write.writes = writes;
    return 0;
}

static int carry_out(struct gs_core *core, struct gs_command *command, uint32_t index, uint64_t *group);

/* A write that takes away too much for one event. GS_EBUSY: the rest waits for the next group. */
static int carry_out_parts(struct gs_core *core, struct gs_command *command, uint32_t index, uint64_t *group) {
    int error = waive_preconditions(command, index);
    error = error != 0 ? error
                       : gs_write_parts(core, &command->request.write.writes[index], command->request.write.count == 1);
    if (error == GS_ETOOBIG && command->progress.write.in_parts) {
        error = 0; /* what is left fits */
    }
    command->progress.write.in_parts = error == GS_EBUSY && command->request.write.count == 1;
    if (error == 0) {
        return carry_out(core, command, index, group);
    }
    if (command->progress.write.in_parts) {
        return error;
    }
    if (error != GS_EBUSY && error != GS_ETOOBIG) {
        return error;
    }
    fail_write(&command->result.write.items[index], error == GS_EBUSY ? GS_EOVERLOADED : error);
    return 0;
}

/* One write: looked up, prepared, encoded, applied. A refusal is in the result; the return value is for failures of the
 * core itself, and GS_EBUSY for a command that goes on in the next group. */
static int carry_out(struct gs_core *core, struct gs_command *command, uint32_t index, uint64_t *group) {
    const struct gs_write *write = &command->request.write.writes[index];
    struct gs_write_result *result = &command->result.write.items[index];
    const struct gs_idempotency_entry *known = gs_idempotency_known(core, command, index);
    if (known != NULL) {
        (void)replay_write(core, known, write, command, result, group);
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
        error = leave_unchanged(core, command, write, result, group);
        const bool records_key = write->idempotency.present && command->request.write.call == NULL;
        fatal = error == 0 && records_key ? remember_answer(core, write, 0, NULL, group) : 0;
    } else if (error == 0) {
        error = gs_group_add_event(core, &prepared.event);
        if (error == GS_ETOOBIG && !write->undivided && gs_write_has_parts(&prepared.event)) {
            gs_arena_close(&arena);
            return carry_out_parts(core, command, index, group);
        }
        if (error == 0) {
            *group = core->log.open.number;
            fatal = accept_write(core, command, write, &prepared, result);
        }
    }
    if (error != 0) {
        error = tell_current(core, command, write, result) != 0 ? GS_ENOMEM : error;
        fail_write(result, error == GS_EBUSY ? GS_EOVERLOADED : error);
    }
    gs_arena_close(&arena);
    return fatal;
}

/* How many of the writes have a key that is known, and the first of them. */
static uint32_t count_known(const struct gs_core *core, const struct gs_command *command, uint32_t *ret_first) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        if (gs_idempotency_known(core, command, i) != NULL) {
            *ret_first = count++ == 0 ? i : *ret_first;
        }
    }
    return count;
}

/* 0: go on; GS_EBUSY: wait for the next group; else the command has failed as a whole. */
static int rehearse(struct gs_core *core, struct gs_command *command, uint32_t *ret_failed) {
    if (!command->request.write.atomic || command->request.write.count < 2) {
        return 0;
    }
    uint32_t failed = 0;
    uint32_t known = count_known(core, command, &failed);
    if (known == command->request.write.count) {
        return 0; /* a retry: each write gets its earlier answer */
    }
    if (known > 0) {
        gs_problem_set(&command->result.write.items[failed].problem, GS_EIDEMPOTENCY, "Idempotency-Key",
                       "the key was already used for a different request");
        return fail_write(&command->result.write.items[failed], GS_EIDEMPOTENCY);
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
        fail_write(&command->result.write.items[failed], error);
        *ret_failed = failed;
    }
    return error;
}

void gs_write_begin(struct gs_core *core, struct gs_command *command) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    memset(&command->progress.write, 0, sizeof command->progress.write);
    command->progress.write.began_mono_ms = core->mono_ms;
    command->progress.write.until_mono_ms = core->mono_ms + command->wait_ms;
    command->progress.write.home_until_mono_ms =
        core->mono_ms + (command->wait_ms > GS_HOME_WAIT_MS ? command->wait_ms : GS_HOME_WAIT_MS);
    command->progress.write.since_ms = gs_homes_turn_ms(core);
    command->result.write.items = NULL;
    command->problem.code = 0;
    if (command->request.write.call != NULL) {
        gs_calls_begin(core, command);
    }
}

/* What a command was at when it began to wait, for each change of the writes that are not carried out yet. */
static void note_before(const struct gs_core *core, struct gs_command *command) {
    struct gs_write_before *before = command->progress.write.before;
    for (uint32_t i = command->progress.write.next; i < command->request.write.count; i++) {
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
    note_before(core, command);
}

/* The command as a whole; what of it is carried out already may be stored. */
static int refuse(struct gs_command *command, int error, struct gs_update *update) {
    command->error = gs_command_abandon_error(command, error);
    return gs_update_answer(update, command);
}

static bool has_homes(const struct gs_command *command, uint32_t first, uint32_t end) {
    while (first < end && !command->result.write.items[first].at_home) {
        first++;
    }
    return first < end;
}

/* One of the writes from `first` to `end` lacks rights. The command waits for them, or a result has the final error. */
static int await_rights(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end, bool *ret_waits,
                        struct gs_update *update) {
    if (gs_waits_are_shut(core) && core->config.has_standbys && core->mono_ms < command->progress.write.until_mono_ms) {
        command->progress.write.next = first;
        *ret_waits = true;
        return refuse(command, GS_ESHUTDOWN, update); /* the successor can obtain the rights */
    }
    size_t changes = 0;
    for (uint32_t i = 0; command->progress.write.before == NULL && i < command->request.write.count; i++) {
        changes += command->request.write.writes[i].change_count;
    }
    if (command->progress.write.before == NULL && gs_waits_may(core, command)) {
        command->progress.write.before =
            gs_arena_alloc(&command->arena, (changes + 1) * sizeof *command->progress.write.before);
    }
    if (command->request.write.call != NULL && has_homes(command, first, end) && command->wait_ms > 0) {
        /* Older calls may take the homes and the rights first, so both waits have the longer deadline. */
        command->progress.write.until_mono_ms = command->progress.write.home_until_mono_ms;
    }
    int error = gs_rights_await(core, command, first, end, ret_waits, update);
    if (*ret_waits) {
        note_before(core, command);
        /* Without priority, contending regions would take the homes away each time before the rights arrive. */
        error = error != 0 || !has_homes(command, first, end) ? error : gs_homes_stand_in_line(core, command);
    }
    return error;
}

/* A command that came, or that goes on: 0, or GS_ENOMEM. */
static int open_results(const struct gs_core *core, struct gs_command *command) {
    if (command->result.write.items == NULL) {
        return gs_write_allocate_results(command);
    }
    for (uint32_t i = command->progress.write.next; i < command->request.write.count; i++) {
        command->result.write.items[i] =
            (struct gs_write_result){.changes = command->result.write.items[i].changes, .arena = &command->arena};
    }
    if (command->progress.write.before != NULL) {
        pass_over_moves(core, command);
    }
    return 0;
}

/* Writes that drop bounded counters ask for the shares of other regions, and do without those that do not come
 * (spend.h). True if one of the writes from `first` to `end` had asked: they are then to be tried again. */
static bool stops_asking(struct gs_command *command, uint32_t first, uint32_t end) {
    bool asked = false;
    for (uint32_t i = first; i < end; i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        for (uint32_t j = 0; j < write->change_count; j++) {
            asked = gs_spend_stop_asking((struct gs_write_change *)&write->changes[j]) || asked;
        }
    }
    for (uint32_t i = first; asked && i < end; i++) {
        struct gs_write_result *result = &command->result.write.items[i];
        *result =
            (struct gs_write_result){.changes = result->changes, .arena = &command->arena, .at_home = result->at_home};
    }
    return asked;
}

/* The writes from `first` to `end` wait for their homes (`*ret_waits`), or one is refused for lack of them: then
 * `*ret_failed` is its number, and else `end`. */
static int gather_homes(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end, bool *ret_waits,
                        uint32_t *ret_failed, struct gs_update *update) {
    enum gs_home_ready ready = GS_HOME_HERE;
    *ret_failed = end;
    int error = gs_homes_gather(core, command, first, end, &ready, ret_failed, update);
    *ret_waits = ready == GS_HOME_COMING;
    if (*ret_waits &&
        command->progress.write.before != NULL) { /* it may be at another write than when it lacked rights */
        note_before(core, command);
    }
    return error;
}

/* The writes from `first` to `end` may have to wait for events of other regions. */
static int await_events(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end, bool *ret_waits,
                        struct gs_update *update) {
    int error = gs_delays_await(core, command, first, end, ret_waits, update);
    if (*ret_waits && command->progress.write.before != NULL) {
        note_before(core, command);
    }
    return error;
}

/* Homes that came for writes of which nothing was written. 0 or GS_ENOMEM. */
static int leave_homes(struct gs_core *core, const struct gs_command *command) {
    int error = 0;
    for (uint32_t i = 0; gs_homes_are_used(core) && i < command->request.write.count && error == 0; i++) {
        if (command->result.write.items[i].at_home && command->result.write.items[i].seq == 0) {
            error = gs_homes_look_at_unused(core, &command->request.write.writes[i]);
        }
    }
    return error;
}

/* True if the open group has no room for so many writes. */
static bool is_full(const struct gs_core *core, uint32_t writes) {
    return core->log.writer.count + writes > WRITES_PER_COMMIT_MAX ||
           core->log.writer.events.length > GROUP_BYTES_FULL ||
           gs_batch_writer_detached_bytes(&core->log.writer) > GROUP_DETACHED_FULL;
}

/* Takes the command, which goes on shortly with the write `next`. */
static void defer(struct gs_core *core, struct gs_command *command, uint32_t next, struct gs_update *update) {
    command->progress.write.next = next;
    if (command->progress.write.before != NULL) {
        note_before(core, command);
    }
    gs_cold_defer(core, command, update);
}

/* Deletes what the writes from `first` to `end` find expired. `*ret_waits`: the command is taken, and goes on at
 * `first`. 0 or a failure of the core. */
static int delete_expired(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end,
                          bool *ret_waits, struct gs_update *update) {
    uint32_t events = core->log.writer.count;
    int error = gs_write_delete_expired(core, command, first, end);
    bool took_room =
        error == 0 && core->log.writer.count > events && is_full(core, command->request.write.count - first);
    *ret_waits = error == GS_EBUSY || took_room;
    if (!*ret_waits) {
        return error;
    }
    defer(core, command, first, update);
    return 0;
}

/* Lets other commands pass. The batch keeps its place in the line for homes. 0 or GS_ENOMEM. */
static int yield(struct gs_core *core, struct gs_command *command, uint32_t next, struct gs_update *update) {
    int error = gs_homes_stand_in_line(core, command);
    if (error == 0) {
        defer(core, command, next, update);
        gs_cold_retry_in(core, 1);
    }
    return error;
}

static bool is_rehearsed(const struct gs_command *command) {
    return command->request.write.atomic && command->request.write.count > 1;
}

static int execute(struct gs_core *core, struct gs_command *command, struct gs_update *update);

/* Takes a call: runs its function, and executes the resulting write. */
static int run_call(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    bool writes = false;
    int error = gs_calls_run(core, command, &writes, update);
    return writes ? execute(core, command, update) : error;
}

/* One after another. `*ret_waits`: the command goes on when rights have come. */
static int carry_out_all(struct gs_core *core, struct gs_command *command, bool *ret_waits, struct gs_update *update) {
    const uint32_t first = command->progress.write.next;
    const struct gs_action_call *call = command->request.write.call;
    const bool may_yield = !command->request.write.atomic && command->request.write.count > first + 1;
    struct gs_time_slice slice = {.clock_us = core->config.busy_us};
    for (uint32_t i = first; i < command->request.write.count; i++) {
        if (may_yield && !gs_time_slice_continues(&slice)) {
            int failed = yield(core, command, i, update);
            *ret_waits = failed == 0;
            return failed;
        }
        if (command->player.length > 0 && gs_idempotency_known(core, command, i) == NULL &&
            gs_access_admit_write(core, command, i) != 0) {
            continue; /* before it waits, and before it moves a home */
        }
        int delayed = command->request.write.atomic ? 0 : await_events(core, command, i, i + 1, ret_waits, update);
        if (delayed != 0 || *ret_waits) {
            return delayed;
        }
        if (call == NULL && gs_volatile_concerns(core, &command->request.write.writes[i]) &&
            gs_idempotency_known(core, command, i) == NULL) {
            int failed = gs_volatile_write(core, command, i, update);
            if (failed != 0) {
                return failed;
            }
            continue;
        }
        uint32_t refused = i + 1;
        bool applied = gs_write_finds_name(core, &command->request.write.writes[i]);
        bool known = !gs_homes_are_used(core) || applied || gs_idempotency_known(core, command, i) != NULL;
        int error = known ? 0 : gather_homes(core, command, i, i + 1, ret_waits, &refused, update);
        if (error != 0 || *ret_waits) {
            return error;
        }
        if (refused == i) {
            continue;
        }
        error = is_rehearsed(command) || applied ? 0 : delete_expired(core, command, i, i + 1, ret_waits, update);
        if (error != 0 || *ret_waits) {
            return error;
        }
        if (call != NULL && !call->progress.is_current) { /* the homes that its last run needed are here now */
            *ret_waits = true;
            return run_call(core, command, update);
        }
        error = carry_out(core, command, i, &command->progress.write.group);
        while (error == 0 && command->result.write.items[i].error == GS_EBOUND &&
               !command->result.write.items[i].replayed) {
            error = await_rights(core, command, i, i + 1, ret_waits, update);
            if (error != 0 || *ret_waits || !stops_asking(command, i, i + 1)) {
                break;
            }
            error = carry_out(core, command, i, &command->progress.write.group);
        }
        if (error != 0 || *ret_waits) {
            return error;
        }
    }
    return 0;
}

/* It goes on in the next group, and keeps its homes. */
static int await_room(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    command->result.write.items = NULL;
    int error = gs_homes_stand_in_line(core, command);
    return error != 0 ? refuse(command, error, update) : gs_backlog_push(core, command, update);
}

/* The core has failed; who waits for the command hears of it. */
static int fail(struct gs_command *command, int error, struct gs_update *update) {
    command->error = error;
    (void)gs_update_answer(update, command);
    return error;
}

/* True if there are as many regions as are to store it. */
static bool can_be_stored(const struct gs_core *core, struct gs_command *command) {
    uint32_t regions = command->request.write.stored_in > 1 ? gs_elsewhere_regions(core) : 1;
    if (command->request.write.stored_in <= regions) {
        return true;
    }
    gs_problem_set(&command->problem, GS_EINVAL, "Stored-In", "the cluster has only %u regions", (unsigned)regions);
    return false;
}

/* An undecided fork can keep every region drained, so a drained region accepts the decision. It also records the
 * progress of its subscriptions, which needs none of the authority that it has lent. */
static bool passes_drain(const struct gs_command *command) {
    const struct gs_write *write = &command->request.write.writes[0];
    return command->request.write.count == 1 && write->internal && write->change_count == 1 &&
           (gs_slice_is(write->changes[0].aggregate_type, GS_FORK_TYPE) ||
            gs_slice_is(write->changes[0].aggregate_type, GS_SUBSCRIPTION_TYPE));
}

static int answer_when_stored(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        if (command->result.write.items[i].replayed || command->result.write.items[i].error != 0) {
            wait_for_shown(core, &command->request.write.writes[i], &command->progress.write.group);
        }
    }
    return gs_group_answer(core, command, command->progress.write.group, update);
}

static bool has_begun(const struct gs_command *command) {
    return command->progress.write.next > 0 || command->progress.write.in_parts;
}

bool gs_write_is_retry(const struct gs_core *core, const struct gs_command *command) {
    bool is_retry = command->request.write.count > 0 && !has_begun(command);
    for (uint32_t i = 0; is_retry && i < command->request.write.count; i++) {
        is_retry = gs_idempotency_known(core, command, i) != NULL;
    }
    return is_retry;
}

/* Writes nothing. Each write with a known key gets its earlier result, and any other fails with `error`. */
static int replay_command(struct gs_core *core, struct gs_command *command, int error, struct gs_update *update) {
    int failed = 0;
    command->progress.write.is_retry = true;
    if (gs_calls_discard(core, command) != 0) {
        return refuse(command, GS_ENOMEM, update);
    }
    gs_new_id_choose(core, command);
    if (gs_cold_holds_write(core, command, update, &failed) || failed != 0) {
        return failed;
    }
    command->progress.write.in_line = false;
    if (open_results(core, command) != 0) {
        return refuse(command, GS_ENOMEM, update);
    }
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        const struct gs_idempotency_entry *known = gs_idempotency_known(core, command, i);
        struct gs_write_result *result = &command->result.write.items[i];
        if (known != NULL) {
            (void)replay_write(core, known, &command->request.write.writes[i], command, result,
                               &command->progress.write.group);
        } else {
            fail_write(result, error);
        }
    }
    gs_turns_finish(core, command);
    return answer_when_stored(core, command, update);
}

/* The command must not write, now or after a wait. A batch that was applied in part still reports that part. */
static int reject_new_writes(struct gs_core *core, struct gs_command *command, int error, struct gs_update *update) {
    uint32_t first = 0;
    const bool is_partly_known = !command->request.write.atomic && !has_begun(command) &&
                                 count_known(core, command, &first) > 0 && !gs_import_is_pending(core, command);
    return is_partly_known ? replay_command(core, command, error, update) : refuse(command, error, update);
}

static int go_on(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    if (gs_write_is_retry(core, command)) {
        return replay_command(core, command, GS_EUNCERTAIN, update);
    }
    if (core->mode.store_away) {
        return reject_new_writes(core, command, GS_ESTORE, update);
    }
    if (command->request.write.replays_part) {
        return reject_new_writes(core, command, GS_ENOTFOUND, update);
    }
    if (command->progress.write.is_retry && (command->request.write.only_replays || core->mode.catching_up)) {
        return refuse(command, GS_EUNCERTAIN, update); /* its key expired while it waited for an aggregate */
    }
    if (command->request.write.count == 0 || command->request.write.count > WRITES_PER_COMMIT_MAX ||
        !can_be_stored(core, command)) {
        return refuse(command, GS_EINVAL, update);
    }
    if (core->mode.retired) {
        return reject_new_writes(core, command, GS_ERETIRED, update);
    }
    if (gs_drain_is_on(core) && !passes_drain(command)) {
        int error = command->progress.write.in_parts ? GS_EUNCERTAIN : gs_drain_admit_write(core, &command->problem);
        return reject_new_writes(core, command, error, update);
    }
    if (gs_left_behind_is_stale(core)) {
        return refuse(command, gs_left_behind_refuse(command), update);
    }
    if (gs_clocks_are_off(core) && !core->mode.waiting_for_peers) {
        return reject_new_writes(core, command, GS_ECLOCK, update);
    }
    if (!core->mode.waiting_for_peers && gs_clocks_life_is_ahead(core)) {
        int failed = gs_clocks_tick(core, update);
        if (failed != 0 || gs_clocks_life_is_ahead(core)) { /* once what is on its way is stored */
            return failed != 0 ? failed : gs_backlog_push(core, command, update);
        }
    }
    if (core->mode.waiting_for_peers || (is_full(core, command->request.write.count) && core->log.writer.count > 0)) {
        return gs_backlog_push(core, command, update);
    }
    if (command->result.write.items == NULL && gs_import_is_pending(core, command)) {
        return refuse(command, GS_EUNCERTAIN, update);
    }
    gs_new_id_choose(core, command); /* its key may have arrived from another region meanwhile */
    struct gs_action_call *call = command->request.write.call;
    if (call != NULL) {
        call->progress.is_current = false;
    }
    return call != NULL && call->write.change_count == 0 ? run_call(core, command, update)
                                                         : execute(core, command, update);
}

/* Takes a command that the region can accept now, and writes its events or makes it wait. */
static int execute(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    int lost = 0;
    if (gs_cold_holds_write(core, command, update, &lost) || lost != 0) {
        return lost;
    }
    command->progress.write.in_line = false;
    if (open_results(core, command) != 0) {
        return refuse(command, GS_ENOMEM, update);
    }
    uint32_t failing = 0;
    bool waits = false;
    int error = gs_turns_await(core, command, &waits, update);
    if (error != 0 || waits) {
        return waits ? error : fail(command, error, update);
    }
    error = command->request.write.atomic ? await_events(core, command, 0, command->request.write.count, &waits, update)
                                          : 0;
    if (error != 0 || waits) {
        return waits ? 0 : fail(command, error, update);
    }
    if (command->request.write.atomic && command->request.write.count > 1 && gs_homes_are_used(core) &&
        count_known(core, command, &failing) == 0) {
        error = gather_homes(core, command, 0, command->request.write.count, &waits, &failing, update);
        if (error != 0 || waits) {
            return waits ? 0 : fail(command, error, update);
        }
        error = failing < command->request.write.count ? GS_EHOME : 0;
    }
    if (error == 0 && is_rehearsed(command)) {
        error = delete_expired(core, command, 0, command->request.write.count, &waits, update);
        if (error != 0 || waits) {
            return waits ? 0 : fail(command, error, update);
        }
    }
    error = error != 0 ? error : rehearse(core, command, &failing);
    int failed = 0;
    while (error == GS_EBOUND) {
        failed = await_rights(core, command, 0, command->request.write.count, &waits, update);
        if (failed != 0 || waits || !stops_asking(command, 0, command->request.write.count)) {
            break;
        }
        error = rehearse(core, command, &failing);
    }
    if (error == GS_EBUSY) {
        return await_room(core, command, update);
    }
    failed = error == 0 ? gs_forms_join(core) : failed;
    if (failed == 0 && error == 0) {
        failed = carry_out_all(core, command, &waits, update);
    }
    if (waits) {
        return failed;
    }
    if (failed == GS_EBUSY) {
        return await_room(core, command, update);
    }
    if (failed != 0) {
        return fail(command, failed, update);
    }
    gs_turns_finish(core, command);
    int unremembered = error == 0 ? remember_refusals(core, command, &command->progress.write.group) : 0;
    unremembered = unremembered != 0 ? unremembered : leave_homes(core, command);
    if (unremembered != 0) {
        return fail(command, unremembered, update);
    }
    return answer_when_stored(core, command, update);
}

int gs_write_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    bool stood = command->progress.write.in_line;
    uint32_t next = command->progress.write.next;
    int error = gs_metering_run(core, command, update, go_on);
    if (stood && (!command->progress.write.in_line || command->progress.write.next != next)) {
        gs_homes_note_write_finished(core); /* somebody may have stood behind it */
    }
    return error;
}

int gs_backlog_drain(struct gs_core *core, struct gs_update *update) {
    uint32_t count = core->backlog->count;
    while (count-- > 0) {
        uint32_t before = core->backlog->count;
        struct gs_command *command = gs_backlog_pop(core);
        int error = gs_write_command(core, command, update);
        if (error != 0) {
            return error;
        }
        if (core->backlog->count == before && !command->progress.write.in_parts) {
            /* No room again: it went to the back; keep the order. */
            gs_backlog_unpop(core, command);
            return 0;
        }
    }
    return 0;
}
