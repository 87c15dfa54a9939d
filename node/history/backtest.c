#include "node/history/backtest.h"

#include "node/base/clock.h"
#include "node/core/rules/checks.h"
#include "node/history/event_cursor.h"
#include "node/history/locate.h"
#include "node/model/event_types.h"
#include "node/model/render/render.h"
#include "node/script/script.h"
#include "node/store/cache_budget.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
    RECORDS_PER_CLOCK_READ = 64, /* The number of records between clock readings. */
    PATIENCE = 12                /* The attempts to borrow a reader, each waiting GS_HISTORY_WAIT_MS. */
};

struct aggregate {
    struct gs_table_entry entry; /* key: the id */
    struct gs_aggregate *state;
    uint8_t key[];
};

struct walk {
    struct gs_backtest *backtest;
    struct gs_problem *problem;
    struct gs_past past;
    struct gs_event_cursor cursor;
    uint64_t first, position, last; /* records; `position` is the next */
    uint64_t gains_ms;              /* gains of events stamped later count */
    struct gs_table aggregates;
    struct gs_table actors;
    struct gs_gains gains;
    struct gs_scripts *scripts;
    struct gs_script *script; /* the schema's check, or NULL */
    size_t bytes, admitted_bytes;
    size_t found_bytes;
};

static int report_too_big(const struct walk *walk) {
    return gs_problem_set(
        walk->problem, GS_ETOOBIG, NULL,
        "the aggregates that changed in this time range need more than %d MiB of memory: backtest a shorter range",
        GS_BACKTEST_BYTES_MAX / (1024 * 1024));
}

/* Measuring the process's memory is slow, so that happens once for each MiB. */
static int check_memory(struct walk *walk) {
    if (walk->bytes > walk->admitted_bytes) {
        walk->admitted_bytes = walk->bytes + (1 << 20);
        if (!gs_cache_budget_admits(walk->bytes, 0)) {
            return gs_problem_set(walk->problem, GS_ETOOBIG, NULL,
                                  "the aggregates that changed in this time range do not fit into the memory budget "
                                  "(GS_MEMORY_BYTES): backtest a shorter range");
        }
    }
    return walk->bytes <= GS_BACKTEST_BYTES_MAX ? 0 : report_too_big(walk);
}

/* Rebuilds the state before an aggregate's first relevant change. Returns GS_EGONE if it is no longer retained. */
static int make_state(struct walk *walk, const struct gs_event_change *change, struct gs_aggregate **ret_state) {
    struct gs_past_point point = {.kind = GS_POINT_VERSION};
    struct gs_past_state state = {0};
    uint64_t version = 0;
    int error = gs_event_cursor_version(&walk->cursor, change, &version, NULL);
    if (error != 0) {
        return error;
    }
    if (version <= 1) {
        *ret_state = gs_aggregate_new(NULL);
        return 0;
    }
    point.version = version - 1;
    error = gs_past_rebuild(&walk->past, change->aggregate_type, change->aggregate_id, &point, &state, walk->problem);
    *ret_state = state.aggregate;
    return error;
}

/* `*ret_aggregate` is NULL if the state is no longer retained, or if it is not loaded and `wanted` is false. */
static int obtain(struct walk *walk, const struct gs_event_change *change, bool wanted,
                  struct aggregate **ret_aggregate) {
    struct gs_slice id = change->aggregate_id;
    struct gs_aggregate *state = NULL;
    *ret_aggregate = (struct aggregate *)gs_table_find(&walk->aggregates, id);
    int error = *ret_aggregate == NULL && wanted ? make_state(walk, change, &state) : 0;
    if (error != 0 || state == NULL) {
        return error == GS_EGONE ? 0 : error;
    }
    struct aggregate *aggregate = calloc(1, sizeof *aggregate + id.length);
    memcpy(aggregate->key, id.bytes, id.length);
    aggregate->entry.key = gs_slice_make(aggregate->key, id.length);
    aggregate->state = state;
    gs_table_insert(&walk->aggregates, &aggregate->entry);
    walk->bytes += sizeof *aggregate + id.length + gs_aggregate_bytes(state);
    *ret_aggregate = aggregate;
    return 0;
}

struct asker {
    const struct walk *walk;
    struct gs_slice id;
    uint64_t now_ms;
};

static int64_t tell_gained(void *context, const struct gs_schema_field *rule, const struct gs_path *path) {
    const struct asker *asker = context;
    return gs_gains_sum(&asker->walk->gains, asker->id, path, rule, asker->now_ms);
}

/* The outcome for one event in the time range. */
struct outcome {
    bool counts; /* it changes the type */
    bool unknown;
    struct gs_violations violations;
};

/* Runs the schema's check. An error in the script also rejects the write. */
static int ask_script(struct walk *walk, const struct gs_aggregate *state, const struct gs_event *event,
                      const struct gs_event_change *change, struct gs_violations *violations) {
    const char *region = gs_past_region(&walk->past, &change->delta.origin);
    const struct gs_check_case judged = {.aggregate = state,
                                         .merges = gs_past_merges(&walk->past),
                                         .delta = &change->delta,
                                         .type = change->aggregate_type,
                                         .id = change->aggregate_id,
                                         .actor = event->actor,
                                         .event_type = event->event_type,
                                         .region = gs_slice_make(region, strlen(region)),
                                         .detached = event->detached};
    struct gs_problem cause = {0};
    int error = gs_check_run(walk->backtest->scripts, walk->script, &judged, violations, &cause);
    if (error != GS_ECHECK) {
        return error;
    }
    const char *detail = gs_arena_copy(violations->arena, cause.detail, strlen(cause.detail) + 1);
    gs_arena_grow(violations->arena, &violations->items, violations->count, &violations->capacity, 4,
                  sizeof *violations->items);
    violations->items[violations->count++] = (struct gs_violation){.rule = "check", .detail = detail};
    return 0;
}

static int take_change(struct walk *walk, const struct gs_event *event, const struct gs_event_change *change,
                       struct outcome *outcome) {
    const struct gs_backtest *backtest = walk->backtest;
    uint64_t ms = gs_hlc_ms(event->clock);
    bool inside = ms >= backtest->since_ms && ms <= backtest->until_ms;
    bool own = !gs_event_type_has(event->event_type, GS_EVENTS_PLAY);
    struct aggregate *aggregate = NULL;
    int error = obtain(walk, change, inside, &aggregate);
    if (error == 0 && inside) {
        outcome->counts = true;
        outcome->unknown = outcome->unknown || aggregate == NULL;
    }
    if (error == 0 && inside && aggregate != NULL && !own && !change->delta.erases) {
        struct asker asker = {.walk = walk, .id = change->aggregate_id, .now_ms = ms};
        gs_schema_judge(&backtest->rules->schema, aggregate->state, &change->delta, tell_gained, &asker,
                        &outcome->violations);
        if (walk->script != NULL) {
            error = ask_script(walk, aggregate->state, event, change, &outcome->violations);
        }
    }
    if (error == 0 && backtest->rules->counts_gains && ms >= walk->gains_ms) {
        gs_gains_note(&walk->gains, &backtest->rules->schema, change->aggregate_id,
                      (struct gs_gain_source){event->event_type, event->actor}, &change->delta);
    }
    if (error == 0 && aggregate != NULL) {
        size_t before = gs_aggregate_bytes(aggregate->state);
        gs_aggregate_apply(aggregate->state, &change->delta);
        walk->bytes += gs_aggregate_bytes(aggregate->state) - before;
    }
    return error != 0 ? error : check_memory(walk);
}

static void count_actor(struct walk *walk, const struct gs_event *event) {
    const struct gs_slice name = gs_event_cursor_actor(&walk->cursor);
    struct gs_backtest_actor *actor = (struct gs_backtest_actor *)gs_table_find(&walk->actors, name);
    if (actor == NULL) {
        actor = gs_arena_alloc(&walk->backtest->arena, sizeof *actor);
        const void *copy = gs_arena_copy(&walk->backtest->arena, name.bytes, name.length);
        *actor = (struct gs_backtest_actor){.entry.key = gs_slice_make(copy, name.length), .clock = event->clock};
        walk->bytes += sizeof *actor + name.length;
        gs_table_insert(&walk->actors, &actor->entry);
    }
    actor->violation_count++;
}

static void add_found(struct walk *walk, const struct gs_violations *violations) {
    struct gs_backtest *backtest = walk->backtest;
    struct gs_buffer json = {0};
    if (backtest->found_count >= backtest->limit || walk->found_bytes > GS_BACKTEST_FOUND_BYTES_MAX) {
        return;
    }
    gs_render_violations(violations, &json);
    const void *copy = gs_arena_copy(&backtest->arena, json.bytes, json.length);
    struct gs_backtest_found found = {
        .position = walk->position, .event = walk->cursor.number, .violations = gs_slice_make(copy, json.length)};
    gs_buffer_close(&json);
    gs_arena_grow(&backtest->arena, &backtest->found, backtest->found_count, &backtest->found_capacity, 16,
                  sizeof found);
    walk->found_bytes += found.violations.length;
    backtest->found[backtest->found_count++] = found;
}

static int take_event(struct walk *walk) {
    const struct gs_event *event = walk->cursor.event;
    struct gs_backtest *backtest = walk->backtest;
    struct gs_arena arena = {0};
    struct outcome outcome = {.violations = {.arena = &arena}};
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < event->change_count; i++) {
        if (gs_slice_compare(event->changes[i].aggregate_type, backtest->type) == 0 &&
            gs_event_cursor_owns(&walk->cursor, &event->changes[i])) {
            error = take_change(walk, event, &event->changes[i], &outcome);
        }
    }
    if (error == 0 && outcome.counts) {
        atomic_fetch_add(&backtest->events, 1);
        atomic_fetch_add(&backtest->unknown, outcome.unknown ? 1 : 0);
    }
    if (error == 0 && outcome.violations.count > 0) {
        atomic_fetch_add(&backtest->violation_count, 1);
        count_actor(walk, event);
        add_found(walk, &outcome.violations);
    }
    gs_arena_close(&arena);
    return error;
}

/* Finds the start of the type's retained history after a truncation. */
static int find_retained(struct walk *walk, const struct gs_base *base, uint64_t floor) {
    struct gs_backtest *backtest = walk->backtest;
    struct gs_located found = {0};
    backtest->kept_position = floor + 1;
    backtest->kept_ms = gs_hlc_ms(base->clock) + 1;
    int error = GS_ENOTFOUND;
    for (uint64_t at = floor + 1; at <= base->position && error == GS_ENOTFOUND; at++) {
        error = gs_locate_record(walk->past.reader, at, &found); /* This type is retained longer than others. */
    }
    if (error == 0) {
        backtest->kept_ms = gs_hlc_ms(found.head.clock_first);
    }
    return error == GS_ENOTFOUND ? 0 : error;
}

static int begin_at(struct walk *walk, const struct gs_base *base) {
    struct gs_backtest *backtest = walk->backtest;
    uint64_t floor = gs_base_floor(base, backtest->type);
    uint64_t span_ms = 0;
    for (uint32_t i = 0; i < backtest->rules->schema.count; i++) {
        uint64_t ms = backtest->rules->schema.fields[i].gain_seconds * UINT64_C(1000);
        span_ms = ms > span_ms ? ms : span_ms;
    }
    span_ms += span_ms / (GS_GAIN_SLOTS - 1) + 1;
    walk->gains_ms = backtest->since_ms > span_ms ? backtest->since_ms - span_ms : 0;
    walk->first = floor + 1;
    int error = floor > 0 ? find_retained(walk, base, floor) : 0;
    if (error == 0 && backtest->since_ms > 0 && backtest->since_ms < backtest->kept_ms) {
        char time[25];
        gs_hlc_format(gs_hlc_from_ms(backtest->kept_ms), time);
        return gs_problem_set(
            walk->problem, GS_EGONE, "/since",
            "events from that time are no longer retained: the events of this type are available from %s", time);
    }
    if (error == 0 && backtest->since_ms > 0) {
        error = gs_backtest_find_start(walk->past.reader, &backtest->own, walk->gains_ms, walk->first, walk->last,
                                       &walk->first);
    }
    walk->position = walk->first;
    return error;
}

static int begin(struct walk *walk) {
    struct gs_history_reader *reader = walk->past.reader;
    struct gs_base base = {0};
    uint64_t stored = 0;
    int error = reader->methods->extent(reader, &stored, &walk->last);
    error = error != 0 ? error : reader->methods->base(reader, &base);
    error = error != 0 ? error : begin_at(walk, &base);
    gs_base_close(&base);
    return error;
}

/* Reads on for GS_BACKTEST_SLICE_MS. */
static int read_on(struct walk *walk) {
    struct gs_backtest *backtest = walk->backtest;
    uint64_t end = gs_mono_ms() + GS_BACKTEST_SLICE_MS;
    struct gs_event_scan scan = {.includes_shared = true, .type = backtest->type};
    uint64_t number = 0;
    int error = 0;
    do {
        scan.last = walk->position + RECORDS_PER_CLOCK_READ - 1;
        scan.last = scan.last < walk->last ? scan.last : walk->last;
        while (error == 0 && (error = gs_event_cursor_next(&walk->cursor, &scan, &walk->position, &number)) > 0) {
            error = take_event(walk);
        }
    } while (error == 0 && scan.last < walk->last && gs_mono_ms() < end && !atomic_load(&backtest->cancelled));
    uint64_t all = walk->last + 1 - walk->first;
    atomic_store(&backtest->percent, all == 0 ? 100 : (unsigned)((walk->position - walk->first) * 100 / all));
    return error;
}

/* Borrows a reader and processes one time slice. */
static int run_slice(struct walk *walk, bool *begun) {
    struct gs_backtest *backtest = walk->backtest;
    int error = GS_EOVERLOADED;
    for (int i = 0; i < PATIENCE && error == GS_EOVERLOADED && !atomic_load(&backtest->cancelled); i++) {
        error = gs_history_borrow(backtest->pool, &walk->past.reader); /* Contention must not end a long backtest. */
    }
    if (error != 0) {
        return error;
    }
    error = *begun ? 0 : begin(walk);
    *begun = true;
    error = error != 0 ? error : read_on(walk);
    gs_history_return(backtest->pool, walk->past.reader);
    return error;
}

static int walk_all(struct walk *walk) {
    int error = 0;
    bool begun = false;
    while (error == 0 && (!begun || walk->position <= walk->last)) {
        error = run_slice(walk, &begun);
        error = atomic_load(&walk->backtest->cancelled) ? GS_ESHUTDOWN : error;
    }
    return error;
}

static int order_actors(const void *a, const void *b) {
    const struct gs_backtest_actor *x = *(struct gs_backtest_actor *const *)a;
    const struct gs_backtest_actor *y = *(struct gs_backtest_actor *const *)b;
    return x->violation_count != y->violation_count
               ? (x->violation_count < y->violation_count) - (x->violation_count > y->violation_count)
               : gs_slice_compare(x->entry.key, y->entry.key);
}

static void list_actors(struct walk *walk) {
    struct gs_backtest *backtest = walk->backtest;
    backtest->actors = gs_arena_alloc(&backtest->arena, (walk->actors.count + 1) * sizeof *backtest->actors);
    for (struct gs_table_entry *it = gs_table_next(&walk->actors, NULL); it != NULL;
         it = gs_table_next(&walk->actors, it)) {
        backtest->actors[backtest->actor_count++] = (struct gs_backtest_actor *)it;
    }
    qsort(backtest->actors, backtest->actor_count, sizeof *backtest->actors, order_actors);
}

static void close_walk(struct walk *walk) {
    for (struct gs_table_entry *it = gs_table_next(&walk->aggregates, NULL); it != NULL;) {
        struct aggregate *aggregate = (struct aggregate *)it;
        it = gs_table_next(&walk->aggregates, it);
        gs_aggregate_free(aggregate->state);
        free(aggregate);
    }
    gs_table_close(&walk->aggregates);
    gs_table_close(&walk->actors);
    gs_gains_close(&walk->gains);
    if (walk->script != NULL) {
        walk->backtest->scripts->free(walk->script);
    }
    if (walk->scripts != NULL) {
        walk->backtest->scripts->close(walk->scripts);
    }
    gs_event_cursor_close(&walk->cursor);
    if (walk->past.records != NULL) {
        gs_past_records_close(walk->past.records);
        free(walk->past.records);
    }
}

static int compile(struct walk *walk) {
    const struct gs_backtest *backtest = walk->backtest;
    struct gs_problem cause = {0};
    if (backtest->rules->check.length == 0 || backtest->scripts == NULL) {
        return 0;
    }
    int error = backtest->scripts->open(NULL, &walk->scripts);
    error =
        error != 0 ? error : backtest->scripts->compile(walk->scripts, backtest->rules->check, &walk->script, &cause);
    return error == 0 ? error : gs_problem_set(walk->problem, error, "/schema/check", "%s", cause.detail);
}

int gs_backtest_run(struct gs_backtest *backtest, struct gs_problem *problem) {
    struct walk walk = {.backtest = backtest, .problem = problem};
    walk.past = (struct gs_past){.origins = backtest->origins,
                                 .origin_count = backtest->origin_count,
                                 .shard = backtest->shard,
                                 .keeps_actors = true,
                                 .defers_versions = true};
    walk.cursor = (struct gs_event_cursor){.past = &walk.past, .problem = problem};
    randombytes_buf(walk.aggregates.secret, sizeof walk.aggregates.secret);
    randombytes_buf(walk.actors.secret, sizeof walk.actors.secret);
    randombytes_buf(walk.gains.table.secret, sizeof walk.gains.table.secret);
    *problem = (struct gs_problem){0};
    walk.past.records = calloc(1, sizeof *walk.past.records);
    int error = compile(&walk);
    error = error != 0 ? error : walk_all(&walk);
    if (error == 0) {
        list_actors(&walk);
    }
    close_walk(&walk);
    return error == 0 || problem->code == error ? error
                                                : gs_problem_set(problem, error, NULL, "%s", gs_error_message(error));
}

void gs_backtest_close(struct gs_backtest *backtest) {
    gs_arena_close(&backtest->arena);
    backtest->found = NULL;
    backtest->actors = NULL;
    backtest->found_count = backtest->found_capacity = backtest->actor_count = 0;
}
