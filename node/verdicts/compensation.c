#include "node/verdicts/compensation.h"

#include "node/history/rollback_plan.h"
#include "node/model/op_properties.h"
#include "node/model/ownership.h"
#include "node/verdicts/evaluate.h"
#include "node/verdicts/violation_record.h"

#include <globalstate/fields.h>
#include <globalstate/rights.h>
#include <globalstate/traits.h>

#include <string.h>

enum {
    RIGHTS_MS = 2000, /* what is taken from a bounded counter may have gone to other regions */
    WAITS_MAX = 1000
};

/* Rejects an event that more than GS_ROLLBACK_NAMED_MAX others have followed, as a rollback does. */
static int check_distance(const struct gs_compensation *compensation, const struct gs_event_change *change,
                          uint64_t current, struct gs_problem *problem) {
    struct gs_history_reader *reader = compensation->past->reader;
    if (current <= GS_ROLLBACK_NAMED_MAX) {
        return 0;
    }
    uint64_t version = current - GS_ROLLBACK_NAMED_MAX + 1;
    const struct gs_history_range range = {.first = version, .last = version};
    struct gs_history_entry oldest;
    uint32_t count = 0;
    int error =
        reader->methods->entries(reader, change->aggregate_type, change->aggregate_id, &range, &oldest, 1, &count);
    if (error == 0 && count == 1 && oldest.position > compensation->violating->position) {
        return gs_problem_set(problem, GS_ENOTFOUND, NULL, "the event is not among the last %d events of %.*s/%.*s",
                              GS_ROLLBACK_NAMED_MAX, (int)change->aggregate_type.length,
                              (const char *)change->aggregate_type.bytes, (int)change->aggregate_id.length,
                              (const char *)change->aggregate_id.bytes);
    }
    return error;
}

/* True if the operation has the same result when several regions carry it out. */
static bool is_idempotent(const struct gs_op *op) {
    return gs_op_is_idempotent((int)op->kind) && op->type != GS_TYPE_BOUNDED_COUNTER;
}

/* True if the value has nothing but maps and empty arrays. */
static bool is_hollow(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    for (uint64_t left = 1; left > 0 && reader.error == 0; left--) {
        if (reader.at != value.bytes) {
            (void)gs_read_str(&reader, SIZE_MAX);
        }
        if (gs_peek_kind(&reader) == GS_KIND_MAP) {
            left += gs_read_map(&reader, UINT32_MAX);
        } else if (gs_read_array(&reader, UINT32_MAX) > 0) {
            return false;
        }
    }
    return reader.error == 0;
}

static int has_rights(void *context, const struct gs_rights *rights) {
    (void)context;
    return rights->value != rights->bound;
}

/* Applies an unset only to what `delta` wrote: the rest of the field belongs to violations that may turn out to stay.
 * The field itself goes if nothing is left in it. */
static int unset_written(struct gs_survivors *target, const struct gs_op *unset, const struct gs_delta *delta) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        const struct gs_op removal = change->path.depth < unset->path.depth ? *unset : gs_change_removal(change);
        if (gs_op_overlaps(unset, change) && !gs_op_has(change->kind, GS_OPS_NO_REMOVAL) &&
            gs_aggregate_field(target->replay.state, &removal.path, NULL) != 0 &&
            gs_aggregate_visit_rights_below(target->replay.state, &removal.path, has_rights, NULL) == 0) {
            error = gs_survivors_apply_op(target, &removal, delta->clock);
        }
    }
    struct gs_buffer left = {0};
    if (unset->path.depth == 0) {
        (void)gs_aggregate_write_value(target->replay.state, &left);
    } else {
        (void)gs_aggregate_field(target->replay.state, &unset->path, &left);
    }
    error = error != 0 ? error : left.failed;
    if (error == 0 && left.length > 0 && is_hollow(gs_slice_make(left.bytes, left.length))) {
        error = gs_survivors_apply_op(target, unset, delta->clock);
    }
    gs_buffer_close(&left);
    return error;
}

static int apply_where_written(struct gs_survivors *target, const struct gs_op *op, const struct gs_delta *delta) {
    bool overlaps = false;
    for (uint32_t i = 0; !overlaps && i < delta->count; i++) {
        overlaps = gs_op_overlaps(op, &delta->changes[i]);
    }
    if (!overlaps || !is_idempotent(op)) {
        return 0;
    }
    return op->kind == GS_OP_UNSET ? unset_written(target, op, delta) : gs_survivors_apply_op(target, op, delta->clock);
}

/* The violations on the aggregate of `change` that are to be compensated. */
static struct gs_exclusion list_episode(const struct gs_compensation *compensation,
                                        const struct gs_event_change *change,
                                        struct gs_violating_event *members[GS_EPISODE_MAX]) {
    const struct gs_episode *episode = gs_violation_set_episode(compensation->violation_set, change);
    struct gs_exclusion all = {.violation_set = members};
    for (uint32_t i = 0; episode != NULL && episode->count > 1 && i < episode->count; i++) {
        if (!episode->members[i]->was_rejected) {
            members[all.count++] = episode->members[i];
        }
    }
    return all;
}

/* Where the violation wrote, `target` gets the values that the aggregate has without the whole episode. */
static int drop_other_violations(const struct gs_compensation *compensation, const struct gs_survivors_range *range,
                                 const struct gs_exclusion *all, struct gs_survivors *target) {
    if (all->count == 0) {
        return 0;
    }
    struct gs_survivors survivors = {0};
    struct gs_arena arena = {0};
    struct gs_problem problem = {0};
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    int error = gs_survivors_build(&survivors, compensation->past, range, all);
    if (error == 0 && gs_aggregate_inverse(target->replay.state, survivors.replay.state, &arena, &ops, &count,
                                           &problem) == GS_ENOMEM) {
        error = GS_ENOMEM;
    }
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        error = apply_where_written(target, &ops[i], &range->of->delta);
    }
    gs_arena_close(&arena);
    gs_survivors_close(&survivors);
    return error;
}

/* The change that compensates `change`, in `arena`. It has no operations if a rollback has cancelled the event. */
static int plan(const struct gs_compensation *compensation, const struct gs_event_change *change,
                struct gs_arena *arena, struct gs_write_change *ret_back, struct gs_problem *problem) {
    const struct gs_survivors_range range = {.of = change, .earlier_position = compensation->earlier_position};
    struct gs_violating_event *members[GS_EPISODE_MAX];
    const struct gs_exclusion all = list_episode(compensation, change, members);
    const struct gs_exclusion alone = {
        .violation_set = &compensation->violating, .count = 1, .others = &all, .grants = &change->delta};
    struct gs_history_reader *reader = compensation->past->reader;
    struct gs_past_point head = {.kind = GS_POINT_VERSION};
    struct gs_survivors target = {0};
    struct gs_past_state now = {0};
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    int error = reader->methods->version(reader, change->aggregate_type, change->aggregate_id, &head.version);
    error = error != 0 ? error : check_distance(compensation, change, head.version, problem);
    error = error != 0 ? error : gs_survivors_build(&target, compensation->past, &range, &alone);
    if (error == 0 && !target.met_rollback) {
        error = drop_other_violations(compensation, &range, &all, &target);
        if (error == 0) {
            error =
                gs_past_rebuild(compensation->past, change->aggregate_type, change->aggregate_id, &head, &now, problem);
        }
        error =
            error != 0 ? error : gs_aggregate_inverse(now.aggregate, target.replay.state, arena, &ops, &count, problem);
    }
    gs_past_state_close(&now);
    gs_survivors_close(&target);
    const void *type = gs_arena_copy(arena, change->aggregate_type.bytes, change->aggregate_type.length);
    const void *id = gs_arena_copy(arena, change->aggregate_id.bytes, change->aggregate_id.length);
    *ret_back = (struct gs_write_change){.aggregate_type = gs_slice_make(type, change->aggregate_type.length),
                                         .aggregate_id = gs_slice_make(id, change->aggregate_id.length),
                                         .kind = GS_WRITE_BACK,
                                         .ops = ops,
                                         .op_count = count,
                                         .prefix = "",
                                         .precondition = {.has_version = true, .version = head.version}};
    return error == 0 && (type == NULL || id == NULL) ? GS_ENOMEM : error;
}

/* Names the event and the rules, for an operator who finds the compensation in an aggregate's history. */
static int describe(const struct gs_violating_event *violating, const struct gs_rule_finding *finding, uint64_t version,
                    struct gs_arena *arena, struct gs_write *write) {
    struct gs_cancelled cancelled = {.origin = violating->event.origin, .seq = violating->event.seq};
    const struct gs_rollback_plan rollback = {.current = version, .count = 1, .cancelled = &cancelled, .picks = true};
    struct gs_buffer reason = {0};
    struct gs_buffer data = {0};
    gs_buffer_text(&reason, "violates a rule in combination with writes from other regions: ");
    gs_buffer_append(&reason, finding->summary.bytes, finding->summary.length);
    gs_rollback_write_data(&rollback, gs_slice_make(reason.bytes, reason.length), &data);
    const void *copy = reason.failed == 0 && data.failed == 0 ? gs_arena_copy(arena, data.bytes, data.length) : NULL;
    write->event_type = gs_slice_make(GS_ROLLBACK_EVENT_TYPE, strlen(GS_ROLLBACK_EVENT_TYPE));
    write->detached = gs_slice_make(copy, data.length);
    gs_buffer_close(&reason);
    gs_buffer_close(&data);
    return copy != NULL ? 0 : GS_ENOMEM;
}

/* The first `verdicts` of the changes are violation records. Leaves out those for which the event has no room, if one
 * remains. */
static void fit_verdicts(struct gs_write *write, struct gs_write_change *changes, uint32_t verdicts) {
    uint32_t excess = write->change_count > GS_EVENT_AGGREGATES_MAX ? write->change_count - GS_EVENT_AGGREGATES_MAX : 0;
    if (excess < verdicts) {
        memmove(changes + verdicts - excess, changes + verdicts, (write->change_count - verdicts) * sizeof *changes);
        write->change_count -= excess;
    }
}

int gs_compensation_command(const struct gs_compensation *compensation, struct gs_command **ret_command,
                            struct gs_problem *problem) {
    const struct gs_event *event = compensation->event;
    const struct gs_violating_event *violating = compensation->violating;
    if (gs_event_has_foreign(compensation->past->shard, event)) {
        return gs_problem_set(problem, GS_EINVAL, NULL,
                              "the event also changed aggregates that a split has moved to another shard");
    }
    struct gs_write *write = NULL;
    struct gs_write_change *changes = NULL;
    struct gs_command *command =
        gs_violation_record_command(compensation->past, violating, event, true, NULL, &write, &changes);
    if (command == NULL) {
        return GS_ENOMEM;
    }
    struct gs_rule_finding first = {0};
    struct gs_reader reader;
    gs_reader_init(&reader, violating->findings.bytes, violating->findings.length);
    (void)gs_rule_finding_read(&reader, &first);
    uint32_t verdicts = write->change_count;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < event->change_count; i++) {
        struct gs_write_change *back = &changes[write->change_count];
        error = plan(compensation, &event->changes[i], &command->arena, back, problem);
        if (error == 0 && i == first.change) {
            error = describe(violating, &first, back->precondition.version, &command->arena, write);
        }
        if (back->op_count > 0) {
            write->change_count++;
        }
    }
    if (error != 0) {
        gs_command_free(command);
        return error;
    }
    fit_verdicts(write, changes, verdicts);
    command->wait_ms = RIGHTS_MS;
    command->waits_max = WAITS_MAX;
    *ret_command = command;
    return 0;
}
