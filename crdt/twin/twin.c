/* Stores a twin's events, and keeps the replicas of their writers up to date. */
#include "crdt/delta/path.h"
#include "crdt/twin/impl.h"
#include "crdt/types/purge.h"

#include <globalstate/amounts.h>

static struct gs_memory *const libc = NULL;

struct gs_twin *gs_twin_new(struct gs_aggregate *base, gs_twin_schema_fn find_schema, void *context) {
    struct gs_twin *twin = gs_memory_alloc(libc, sizeof *twin);
    if (twin != NULL) {
        *twin = (struct gs_twin){.base = base, .find_schema = find_schema, .context = context};
    }
    return twin;
}

static void drop_replicas(struct gs_twin_writer *writer) {
    gs_aggregate_free(writer->real);
    gs_aggregate_free(writer->twin);
    writer->real = writer->twin = NULL;
    writer->applied_count = 0;
}

void gs_twin_rewind(struct gs_twin *twin) {
    for (uint32_t i = 0; i < twin->writer_count; i++) {
        drop_replicas(&twin->writers[i]);
    }
    gs_aggregate_free(twin->merged);
    gs_context_close(&twin->omitted, libc);
    gs_dot_map_close(&twin->touched, libc);
    gs_dot_map_close(&twin->shrunk, libc);
    gs_ordered_close(&twin->watched, libc);
    gs_ordered_close(&twin->places, libc);
    gs_arena_close(&twin->arena);
    const size_t kept = offsetof(struct gs_twin, arena);
    memset((char *)twin + kept, 0, sizeof *twin - kept);
}

void gs_twin_free(struct gs_twin *twin) {
    if (twin != NULL) {
        gs_twin_rewind(twin);
        gs_aggregate_free(twin->base);
        gs_ordered_close(&twin->copies, libc);
        gs_arena_close(&twin->copies_arena);
        gs_memory_free(libc, twin, sizeof *twin);
    }
}

bool gs_twin_check(struct gs_twin *twin, int error) {
    twin->error = twin->error == 0 && error < 0 ? error : twin->error;
    return error >= 0 && twin->error == 0;
}

void *gs_twin_alloc(struct gs_twin *twin, size_t count, size_t size) {
    void *items = gs_arena_alloc(&twin->arena, count * size + 1);
    gs_twin_check(twin, items != NULL ? 0 : GS_ENOMEM);
    return items != NULL ? memset(items, 0, count * size) : NULL;
}

void gs_twin_doubt(struct gs_twin *twin, const struct gs_path *path, const char *reason) {
    for (uint32_t i = 0; i < twin->doubt_count; i++) {
        if (strcmp(twin->doubts[i].reason, reason) == 0 && gs_path_compare(&twin->doubts[i].path, path) == 0) {
            return;
        }
    }
    struct gs_uncertainty doubt = {.reason = reason};
    if (twin->doubt_count < GS_UNCERTAINTIES_MAX &&
        gs_twin_check(twin, gs_path_copy(path, &twin->arena, &doubt.path))) {
        twin->doubts[twin->doubt_count++] = doubt;
    }
}

const struct gs_uncertainty *gs_twin_doubts(const struct gs_twin *twin, uint32_t *ret_count) {
    *ret_count = twin->doubt_count;
    return twin->doubts;
}

void gs_twin_touch(struct gs_twin *twin, const struct gs_change *change) {
    if (change->path.depth == 0) {
        twin->is_all_touched = twin->is_all_touched || change->kind == GS_OP_UNSET;
    } else if (gs_dot_map_obtain(&twin->touched, libc, change->path.names[0], GS_TYPE_REGISTER) == NULL) {
        gs_twin_check(twin, GS_ENOMEM);
    }
}

bool gs_twin_is_touched(const struct gs_twin *twin, struct gs_slice name) {
    return twin->is_all_touched || gs_dot_map_find(&twin->touched, name, GS_TYPE_REGISTER) != NULL;
}

/* Changes arrive in causal order, so the causal context has nothing to exclude. */
void gs_twin_apply(struct gs_twin *twin, struct gs_aggregate *state, const struct gs_delta *delta,
                   const gs_origin *origin, const struct gs_change *change) {
    const struct gs_applying applying = {.memory = &state->memory,
                                         .dot = {.origin = *origin, .at = {delta->seq, change->index}},
                                         .clock = delta->clock,
                                         .change = change};
    gs_twin_check(twin, gs_dot_map_apply(&state->root, &applying));
}

static void add_step(struct gs_twin *twin, struct gs_twin_entry *entry, struct gs_twin_step step) {
    if (gs_twin_check(twin, gs_arena_grow(&twin->arena, &entry->steps, entry->step_count, &entry->step_capacity, 2,
                                          sizeof step))) {
        entry->steps[entry->step_count++] = step;
    }
}

void gs_rerun_emit(struct gs_rerun *run, const gs_origin *origin, const struct gs_change *change) {
    struct gs_change *copy = gs_twin_alloc(run->twin, 1, sizeof *copy);
    origin = origin != NULL ? origin : &run->entry->delta->origin;
    if (copy != NULL && run->twin->error == 0) {
        *copy = *change;
        add_step(run->twin, run->entry, (struct gs_twin_step){.origin = *origin, .change = copy});
        gs_twin_apply(run->twin, run->state, run->entry->delta, origin, copy);
    }
}

/* Later adds do not supersede a purged remove, so it goes even if the event is omitted. Lists keep their positions,
 * because the twin's elements may be alive or have other parents. */
static void purge_members(struct gs_twin *twin, struct gs_aggregate *state, const struct gs_delta *delta) {
    for (uint32_t i = 0; i < delta->attempt_count; i++) {
        if ((int)delta->attempts[i].kind == GS_KIND_PURGE_MEMBERS) {
            gs_twin_apply(twin, state, delta, &delta->origin, &delta->attempts[i]);
        }
    }
}

static void apply_steps(struct gs_twin *twin, struct gs_aggregate *state, const struct gs_twin_entry *entry) {
    purge_members(twin, state, entry->delta);
    for (uint32_t i = 0; i < entry->step_count; i++) {
        gs_twin_apply(twin, state, entry->delta, &entry->steps[i].origin, entry->steps[i].change);
    }
}

static bool clone_base(struct gs_twin *twin, struct gs_aggregate **state) {
    *state = *state != NULL ? *state : gs_aggregate_clone(twin->base, NULL);
    return gs_twin_check(twin, *state != NULL ? 0 : GS_ENOMEM);
}

const struct gs_aggregate *gs_twin_state(struct gs_twin *twin) {
    for (; clone_base(twin, &twin->merged) && twin->merged_count < twin->count; twin->merged_count++) {
        const struct gs_delta *delta = twin->entries[twin->merged_count].delta;
        apply_steps(twin, twin->merged, &twin->entries[twin->merged_count]);
        gs_twin_check(twin, gs_context_add_events(&twin->merged->context, &twin->merged->memory, &delta->origin,
                                                  delta->previous, delta->seq));
    }
    return twin->error == 0 ? twin->merged : NULL;
}

static bool has_seen(const struct gs_twin_event *event, const gs_origin *origin, uint64_t seq) {
    bool is_seen = gs_origin_equal(origin, &event->delta->origin);
    for (uint32_t i = 0; i < event->seen_count && !is_seen; i++) {
        is_seen = event->seen[i].at.seq >= seq && gs_origin_equal(&event->seen[i].origin, origin);
    }
    return is_seen;
}

/* Applies to the writer's replicas the events before number `end` that it had applied when it wrote `event`. */
static bool catch_up(struct gs_twin *twin, struct gs_twin_writer *writer, const struct gs_twin_event *event,
                     uint32_t end) {
    while (writer->applied_count < twin->writer_count &&
           gs_twin_check(twin, gs_arena_grow(&twin->arena, &writer->applied, writer->applied_count,
                                             &writer->applied_capacity, 4, sizeof *writer->applied))) {
        writer->applied[writer->applied_count++] = 0;
    }
    while (clone_base(twin, &writer->real) && clone_base(twin, &writer->twin)) {
        uint32_t next = end;
        uint32_t from = 0;
        for (uint32_t i = 0; i < twin->writer_count; i++) {
            const struct gs_twin_writer *other = &twin->writers[i];
            const uint32_t number = writer->applied[i] < other->count ? other->entries[writer->applied[i]] : end;
            if (number < next && has_seen(event, &other->origin, twin->entries[number].delta->seq)) {
                next = number;
                from = i;
            }
        }
        if (next == end) {
            return true;
        }
        const struct gs_delta *delta = twin->entries[next].delta;
        purge_members(twin, writer->real, delta);
        for (uint32_t i = 0; i < delta->count; i++) {
            gs_twin_apply(twin, writer->real, delta, &delta->origin, &delta->changes[i]);
        }
        apply_steps(twin, writer->twin, &twin->entries[next]);
        writer->applied[from]++;
    }
    return false;
}

static struct gs_twin_writer *obtain_writer(struct gs_twin *twin, const gs_origin *origin) {
    for (uint32_t i = 0; i < twin->writer_count; i++) {
        if (gs_origin_equal(&twin->writers[i].origin, origin)) {
            return &twin->writers[i];
        }
    }
    if (gs_arena_grow(&twin->arena, &twin->writers, twin->writer_count, &twin->writer_capacity, 4,
                      sizeof *twin->writers) != 0) {
        return NULL;
    }
    twin->writers[twin->writer_count] = (struct gs_twin_writer){.origin = *origin};
    return &twin->writers[twin->writer_count++];
}

const struct gs_aggregate *gs_twin_view(struct gs_twin *twin, const struct gs_twin_event *event) {
    struct gs_twin_writer *writer = obtain_writer(twin, &event->delta->origin);
    return gs_twin_check(twin, writer != NULL ? 0 : GS_ENOMEM) && catch_up(twin, writer, event, twin->count)
               ? writer->twin
               : NULL;
}

static void omit(struct gs_twin *twin, struct gs_twin_writer *writer, struct gs_twin_entry *entry) {
    const struct gs_delta *delta = entry->delta;
    *entry = (struct gs_twin_entry){.delta = delta, .is_omitted = true};
    writer->first_omitted = writer->first_omitted != 0 ? writer->first_omitted : delta->seq;
    gs_twin_check(twin, gs_context_add_events(&twin->omitted, libc, &delta->origin, delta->seq - 1, delta->seq));
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        gs_twin_touch(twin, change);
        if (change->path.depth > 0 && change->dot_count + change->cleared_count + change->mark_count > 0 &&
            gs_dot_map_obtain(&twin->shrunk, libc, change->path.names[0], GS_TYPE_REGISTER) == NULL) {
            gs_twin_check(twin, GS_ENOMEM);
        }
    }
}

bool gs_twin_is_affected(const struct gs_twin *twin, const struct gs_twin_event *event) {
    bool is_affected = false;
    for (uint32_t i = 0; i < twin->writer_count; i++) {
        const struct gs_twin_writer *other = &twin->writers[i];
        is_affected |= other->first_omitted != 0 && has_seen(event, &other->origin, other->first_omitted);
    }
    return is_affected;
}

int gs_twin_add(struct gs_twin *twin, const struct gs_twin_event *event) {
    const struct gs_delta *delta = event->delta;
    const bool is_affected = gs_twin_is_affected(twin, event);
    for (uint32_t i = 0; i < twin->writer_count; i++) {
        const struct gs_twin_writer *other = &twin->writers[i];
        twin->has_concurrency |=
            other->count > 0 &&
            !has_seen(event, &other->origin, twin->entries[other->entries[other->count - 1]].delta->seq);
    }
    struct gs_twin_writer *writer = obtain_writer(twin, &delta->origin);
    if (writer == NULL ||
        gs_arena_grow(&twin->arena, &twin->entries, twin->count, &twin->capacity, 16, sizeof *twin->entries) != 0 ||
        gs_arena_grow(&twin->arena, &writer->entries, writer->count, &writer->capacity, 16, sizeof(uint32_t)) != 0) {
        return GS_ENOMEM;
    }
    writer->entries[writer->count++] = twin->count;
    struct gs_twin_entry *entry = &twin->entries[twin->count++];
    *entry = (struct gs_twin_entry){.delta = delta};
    if (event->is_omitted) {
        omit(twin, writer, entry);
    }
    if (event->is_watched) {
        entry->is_watched = event->is_omitted;
        gs_twin_watch(twin, delta->changes, delta->count);
        gs_twin_watch(twin, delta->attempts, delta->attempt_count);
    }
    for (uint32_t i = 0; !event->is_omitted && !is_affected && i < delta->count; i++) {
        add_step(twin, entry, (struct gs_twin_step){.origin = delta->origin, .change = &delta->changes[i]});
    }
    bool runs = event->is_omitted ? event->keeps_timers : is_affected;
    for (uint32_t i = 0; event->is_omitted && !event->is_rollback && i < delta->count; i++) {
        runs = runs || gs_change_is_conversion(&delta->changes[i]);
    }
    twin->has_rerun |= runs && !event->is_omitted;
    const bool restores = event->is_omitted && event->is_rollback;
    if (!(runs || restores) || !catch_up(twin, writer, event, runs ? twin->count - 1 : twin->count)) {
        return twin->error;
    }
    struct gs_rerun run = {.twin = twin,
                           .event = event,
                           .entry = entry,
                           .state = writer->twin,
                           .real = &writer->real->root,
                           .spare_index = FIRST_SPARE_INDEX};
    if (runs) {
        (event->is_omitted ? gs_rerun_omitted : gs_rerun_event)(&run, writer->real);
        purge_members(twin, writer->real, delta);
        purge_members(twin, writer->twin, delta);
        writer->applied[writer - twin->writers]++;
    }
    if (restores) {
        gs_rerun_find_originals(&run);
    }
    return twin->error != 0 ? twin->error : run.depends;
}

int gs_twin_last_delta(struct gs_twin *twin, struct gs_delta *ret_delta) {
    const struct gs_twin_entry *entry = &twin->entries[twin->count - 1];
    struct gs_change *changes = gs_twin_alloc(twin, entry->step_count, sizeof *changes);
    *ret_delta = *entry->delta;
    ret_delta->changes = changes;
    ret_delta->count = 0;
    for (uint32_t i = 0; changes != NULL && i < entry->step_count; i++) {
        if (entry->steps[i].change->index < FIRST_SPARE_INDEX) {
            changes[ret_delta->count++] = *entry->steps[i].change;
        }
    }
    return twin->error;
}

int gs_twin_omit_last(struct gs_twin *twin) {
    struct gs_twin_entry *entry = &twin->entries[twin->count - 1];
    struct gs_twin_writer *writer = obtain_writer(twin, &entry->delta->origin);
    if (writer == NULL) {
        return GS_ENOMEM;
    }
    drop_replicas(writer);
    omit(twin, writer, entry);
    return twin->error;
}
