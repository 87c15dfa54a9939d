/* States as they were: the nearest kept state that has nothing too much in it, and the deltas after it. Deltas join in
 * any order and leave out what others do not need, so a choice of events that is causally closed gives the state that a
 * region would have had with exactly these. */
#include "node/history/rebuild.h"
#include "node/history/event_cursor.h"
#include "node/history/locate.h"
#include "node/model/commands/write.h"

#include <globalstate/purge.h>
#include <globalstate/seasons.h>

struct rebuild {
    const struct gs_past *past;
    struct gs_slice type;
    struct gs_slice id;
    const struct gs_past_point *point;
    struct gs_past_state *state;
    struct gs_event_cursor cursor;
    struct gs_problem *problem;
    uint64_t from; /* the version that the kept state has */
    struct gs_past_oldest oldest;
    bool is_base; /* see gs_past_rebuild_base */
};

void gs_past_state_close(struct gs_past_state *state) {
    gs_aggregate_free(state->aggregate);
    gs_vector_close(&state->later);
    *state = (struct gs_past_state){0};
}

/* Is the entry within the point, as far as the index can tell? */
static bool may_be_in(const struct rebuild *rebuild, const struct gs_history_entry *entry) {
    const struct gs_past_point *point = rebuild->point;
    if (point->kind == GS_POINT_BEFORE) {
        return entry->clock <= point->clock;
    }
    return point->kind == GS_POINT_VERSION ? entry->version <= point->version : gs_hlc_ms(entry->clock) <= point->ms;
}

/* A member that has applied a later season writes no more to this one, and the batch that acknowledges this comes after
 * all that it did write there. */
bool gs_past_season_is_final(const struct gs_past *past, const struct gs_past_state *state) {
    bool is_final = false;
    for (uint32_t i = 0; i < state->later.count && !is_final; i++) {
        const struct gs_origin_name *origin = gs_past_origin(past, &state->later.heads[i].origin);
        is_final = origin != NULL && state->later.heads[i].seq <= origin->stable_seq;
    }
    return is_final;
}

static int apply_in_season(struct rebuild *rebuild, const struct gs_delta *delta) {
    bool is_later = false;
    int error = gs_season_apply(rebuild->point->season, rebuild->state->aggregate, delta, &is_later);
    if (error == 0 && is_later && gs_vector_seq(&rebuild->state->later, &delta->origin) == 0) {
        error = gs_vector_set(&rebuild->state->later, &(struct gs_head){.origin = delta->origin, .seq = delta->seq});
    }
    return error;
}

static int note_missed(struct rebuild *rebuild, const struct gs_delta *delta) {
    gs_aggregate_note_missed(rebuild->state->aggregate, delta);
    return gs_slice_is(rebuild->cursor.event->event_type, GS_ROLLBACK_EVENT_TYPE)
               ? gs_aggregate_note_rollback(rebuild->state->aggregate, delta)
               : 0;
}

static int apply(struct rebuild *rebuild, const struct gs_history_entry *entry) {
    int error = gs_event_cursor_visit(&rebuild->cursor, rebuild->type, rebuild->id, entry);
    if (error != 0) {
        return error;
    }
    struct gs_past_record *record = rebuild->cursor.record;
    const struct gs_event_change *change = rebuild->cursor.change;
    if (rebuild->point->verify != NULL && !record->verified) {
        error = rebuild->point->verify(rebuild->point->verify_context, &record->head);
        if (error != 0) {
            return gs_problem_set(rebuild->problem, GS_ECORRUPT, NULL,
                                  "log record %llu does not match its origin's signature",
                                  (unsigned long long)entry->position);
        }
        record->verified = true;
    }
    if (!may_be_in(rebuild, entry) || (rebuild->point->kind == GS_POINT_CUT &&
                                       gs_vector_seq(rebuild->point->cut, &record->head.origin) < change->delta.seq)) {
        return rebuild->is_base ? note_missed(rebuild, &change->delta) : 0;
    }
    if (rebuild->point->kind == GS_POINT_BEFORE && change->delta.clock == rebuild->point->clock &&
        gs_origin_compare(&record->head.origin, &rebuild->point->origin) >= 0) {
        return 0;
    }
    if (rebuild->point->season != NULL) {
        error = apply_in_season(rebuild, &change->delta);
    } else {
        gs_aggregate_apply(rebuild->state->aggregate, &change->delta);
    }
    rebuild->state->version++;
    rebuild->state->replayed++;
    rebuild->state->updated = gs_hlc_observe(rebuild->state->updated, change->delta.clock);
    return error;
}

/* Finds a version after which no kept state is within the point. begin_with checks the states themselves. */
static int find_limit(const struct rebuild *rebuild, uint64_t *ret_version) {
    const struct gs_past_point *point = rebuild->point;
    struct gs_history_reader *reader = rebuild->past->reader;
    const bool has_time = point->kind == GS_POINT_BEFORE || point->ms < gs_hlc_ms(UINT64_MAX);
    uint64_t version = point->kind == GS_POINT_VERSION ? point->version : rebuild->state->current;
    int error = 0;
    if (point->kind != GS_POINT_VERSION && has_time && reader->methods->state_until != NULL) {
        const gs_hlc clock = point->kind == GS_POINT_BEFORE ? point->clock - 1 : gs_hlc_from_ms(point->ms + 1) - 1;
        error = reader->methods->state_until(reader, rebuild->type, rebuild->id, clock, &version);
    }
    *ret_version = version < rebuild->state->current ? version : rebuild->state->current;
    return error;
}

static bool fits_cut(const struct gs_aggregate *aggregate, const struct gs_past_point *point) {
    const struct gs_context *context = gs_aggregate_context(aggregate);
    for (uint32_t i = 0; i < context->count; i++) {
        const gs_origin *origin = &context->entries[i].origin;
        if (gs_context_seq(context, origin) > gs_vector_seq(point->cut, origin)) {
            return false;
        }
    }
    return !point->precedes_erasure || !gs_aggregate_is_erased(aggregate);
}

/* True if a checkpointed state, whose newest event has the clock `updated`, includes events after the point. */
static bool has_too_much(const struct gs_past_point *point, const struct gs_aggregate *aggregate, gs_hlc updated) {
    if ((point->kind == GS_POINT_CUT && !fits_cut(aggregate, point)) ||
        (point->season != NULL && gs_season_is_over(point->season, aggregate))) {
        return true;
    }
    if (point->kind == GS_POINT_BEFORE) {
        return updated >= point->clock;
    }
    return point->kind != GS_POINT_VERSION && gs_hlc_ms(updated) > point->ms;
}

/* The newest kept state up to `version` that fits, or an empty one. A damaged one is passed over: the log has it all.
 */
static int begin_with(struct rebuild *rebuild, uint64_t version) {
    struct gs_kept_state kept = {0};
    struct gs_history_reader *reader = rebuild->past->reader;
    struct gs_aggregate *aggregate = NULL;
    int error = 0;
    if (rebuild->point->verify != NULL && rebuild->oldest.gone > 0) {
        version = rebuild->oldest.version; /* the one that stands for what is gone; the rest is of signed batches */
    }
    bool kept_counts = rebuild->point->verify == NULL || rebuild->oldest.gone > 0;
    while (error == 0 && aggregate == NULL && version > 0 && kept_counts) {
        error = reader->methods->state(reader, rebuild->type, rebuild->id, version, &kept);
        if (error == GS_ECORRUPT) {
            error = 0;
            version = kept.version <= version && kept.version > 0 ? kept.version - 1 : 0;
            continue;
        }
        if (error == 0) {
            (void)gs_aggregate_decode(kept.state.bytes, kept.state.length, NULL, &aggregate);
        }
        if (aggregate != NULL && has_too_much(rebuild->point, aggregate, kept.updated)) {
            gs_aggregate_free(aggregate);
            aggregate = NULL;
        }
        version = kept.version > 0 ? kept.version - 1 : 0;
    }
    gs_buffer_close(&kept.state);
    if (error != 0 && error != GS_ENOTFOUND) {
        return error;
    }
    if (aggregate != NULL) {
        rebuild->state->aggregate = aggregate;
        rebuild->state->version = rebuild->from = kept.version;
        rebuild->state->updated = kept.updated;
        return 0;
    }
    if (rebuild->oldest.gone > 0) {
        char time[25];
        gs_hlc_format(rebuild->oldest.updated, time);
        return gs_problem_set(rebuild->problem, GS_EGONE, NULL,
                              "the first %llu events of the aggregate are no longer retained: the oldest available "
                              "state is version %llu, from %s",
                              (unsigned long long)rebuild->oldest.gone, (unsigned long long)rebuild->oldest.version,
                              time);
    }
    rebuild->state->aggregate = gs_aggregate_new(NULL);
    return 0;
}

static int replay(struct rebuild *rebuild) {
    struct gs_history_range range = {.first = rebuild->from + 1, .last = rebuild->state->current};
    if (rebuild->point->kind == GS_POINT_VERSION && rebuild->point->version < range.last && !rebuild->is_base) {
        range.last = rebuild->point->version;
    }
    struct gs_versions versions;
    int error = 0;
    struct gs_past past = *rebuild->past;
    past.defers_versions = true;
    bool checks_clock = past.checks_index;
    rebuild->cursor =
        (struct gs_event_cursor){.past = &past, .cache = rebuild->past->records, .problem = rebuild->problem};
    gs_versions_begin(&versions, rebuild->past->reader, rebuild->type, rebuild->id, range, GS_VERSIONS_PAGE_MAX);
    for (const struct gs_history_entry *entry; (entry = gs_versions_next(&versions, &error)) != NULL; range.first++) {
        error = gs_past_follows(range.first, entry->version, rebuild->problem);
        if (error == 0 && (rebuild->is_base || may_be_in(rebuild, entry))) {
            error = apply(rebuild, entry);
        } else if (error == 0 && checks_clock) { /* nothing else compares this entry's clock with the log */
            checks_clock = false;
            error = gs_event_cursor_visit(&rebuild->cursor, rebuild->type, rebuild->id, entry);
        }
        if (rebuild->point->last_position != 0 && entry->position > rebuild->point->last_position) {
            range.last = range.first - 1; /* the remaining events are later too */
            break;
        }
    }
    gs_event_cursor_close(&rebuild->cursor);
    return error == 0 ? gs_past_follows(range.first, range.last + 1, rebuild->problem) : error;
}

/* Replays the remaining events unless there is an `error` already. Any error closes the state. */
static int finish(struct rebuild *rebuild, int error) {
    error = error == 0 ? replay(rebuild) : error;
    if (error != 0) {
        gs_past_state_close(rebuild->state);
    } else if (gs_erased_has(rebuild->past->reader->erased, rebuild->type, rebuild->id)) {
        gs_aggregate_erase(rebuild->state->aggregate); /* it may have begun with a state from before the erasure */
    }
    return error;
}

bool gs_past_read_kept(const struct gs_past *past, struct gs_slice type, struct gs_slice id, uint64_t version,
                       struct gs_kept_state *ret_kept) {
    struct gs_history_reader *reader = past->reader;
    *ret_kept = (struct gs_kept_state){0};
    if (gs_erased_has(reader->erased, type, id) || reader->methods->state(reader, type, id, version, ret_kept) != 0 ||
        ret_kept->version != version) {
        gs_buffer_close(&ret_kept->state);
        return false;
    }
    return true;
}

static int rebuild_at(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                      const struct gs_past_point *point, bool is_base, struct gs_past_state *ret_state,
                      struct gs_problem *problem) {
    struct gs_past_state state = {0};
    struct rebuild rebuild = {
        .past = past, .type = type, .id = id, .point = point, .state = &state, .problem = problem, .is_base = is_base};
    int error = past->reader->methods->version(past->reader, type, id, &state.current);
    error = error == 0 ? gs_past_oldest(past, type, id, &rebuild.oldest) : error;
    if (error == 0 && point->kind == GS_POINT_VERSION && point->version > state.current) {
        error = GS_ENOTFOUND;
    }
    uint64_t limit = 0;
    error = error != 0 ? error : find_limit(&rebuild, &limit);
    error = error != 0 ? error : begin_with(&rebuild, limit);
    error = finish(&rebuild, error);
    if (error == 0) {
        *ret_state = state;
    }
    return error;
}

int gs_past_rebuild(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                    const struct gs_past_point *point, struct gs_past_state *ret_state, struct gs_problem *problem) {
    return rebuild_at(past, type, id, point, false, ret_state, problem);
}

int gs_past_rebuild_base(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                         const struct gs_past_point *point, struct gs_past_state *ret_state,
                         struct gs_problem *problem) {
    return rebuild_at(past, type, id, point, true, ret_state, problem);
}

int gs_past_advance(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                    const struct gs_past_point *point, struct gs_past_state *state, struct gs_problem *problem) {
    struct rebuild rebuild = {.past = past,
                              .type = type,
                              .id = id,
                              .point = point,
                              .state = state,
                              .problem = problem,
                              .from = state->current};
    uint64_t current = 0;
    int error = past->reader->methods->version(past->reader, type, id, &current);
    state->current = current > state->current ? current : state->current;
    return finish(&rebuild, error);
}
