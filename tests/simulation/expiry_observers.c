#include "tests/simulation/expiry_observers.h"

#include "node/history/expiry_outcome.h"
#include "node/model/event_types.h"
#include "node/model/render/event_changes.h"
#include "tests/simulation/log_reader.h"

#include <globalstate/attempts.h>
#include <globalstate/expiry.h>
#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { REPORTS_MAX = 256 };

/* The fields at the top of a lobby. The values of the first ones do not depend on the order of their operations. */
static const char *const names[] = {"old", "new", "late", "x", "n", "b", "r", "c", "s",
                                    "v",   "w",   "e",    "d", "h", "k", "g", "q", "m"};
enum { GOLD = 5, NAMES = sizeof names / sizeof names[0] };

struct copy {
    bool has[NAMES];
    int64_t values[NAMES];
};

struct observer {
    struct sim_world *world;
    uint32_t node;
    struct gs_slice type, id;
    uint64_t *seen;
    struct sim_disk disk; /* a shallow copy that ends at the current record */
    struct gs_past past;
    struct gs_event_cursor cursor;
    struct gs_aggregate *state; /* the sum of the deltas, which needs no history code */
    uint64_t version, first;    /* the copy begins with the state of `first` */
    struct copy copy;
    bool is_gold_inexact; /* grants with one name count once, and removals and reuses leave other regions' rights */
    struct gs_history_entry events[REPORTS_MAX]; /* of expiries */
    uint32_t event_count, taken;
    bool has_late_write, is_deleted, is_reported, was_told; /* since the lobby was last alive */
};

static void fail_at(struct observer *observer, const char *what) {
    sim_fail(observer->world, "lobby %.*s at node %u, version %llu: %s", (int)observer->id.length,
             (const char *)observer->id.bytes, observer->node, (unsigned long long)observer->version, what);
}

/* Both return zero for a value of another kind. */
static int64_t number_of(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return gs_read_int(&reader);
}

static struct gs_slice text_of(struct gs_slice map, const char *name) {
    const struct gs_slice value = gs_map_get(map, name);
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return gs_read_str(&reader, SIZE_MAX);
}

static struct copy read_copy(struct gs_slice map) {
    struct copy copy = {0};
    for (int i = 0; i < NAMES; i++) {
        copy.has[i] = gs_map_get(map, names[i]).length > 0;
        copy.values[i] = number_of(gs_map_get(map, names[i]));
    }
    return copy;
}

static struct copy read_state(const struct gs_aggregate *state) {
    struct gs_buffer value = {0};
    assert_int_equal(gs_aggregate_write_value(state, &value), 0);
    const struct copy copy = read_copy(gs_slice_make(value.bytes, value.length));
    gs_buffer_close(&value);
    return gs_aggregate_has_only_rights(state) ? (struct copy){0} : copy;
}

static bool is_reported(const struct gs_aggregate *state) {
    struct gs_expiry expiry;
    return gs_aggregate_expiry(state, &expiry) && expiry.is_reported;
}

/* --- the copy --- */

static bool creates_field(struct gs_slice op) {
    static const char *const kinds[] = {"set",    "increment", "add",     "max",    "min",   "score",
                                        "append", "insert",    "observe", "create", "enable"};
    bool creates = false;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        creates = creates || gs_slice_is(op, kinds[i]);
    }
    return creates;
}

static void apply_op(struct observer *observer, struct gs_slice op, bool is_clients) {
    struct copy *copy = &observer->copy;
    const struct gs_slice kind = text_of(op, "op");
    const struct gs_slice path = text_of(op, "path");
    if (path.length == 0 && (gs_slice_is(kind, "set") || gs_slice_is(kind, "unset"))) {
        *copy = gs_slice_is(kind, "set") ? read_copy(gs_map_get(op, "value")) : (struct copy){0};
        observer->seen[SIM_SAW_PUBLISHED_STATE] += gs_slice_is(kind, "set");
        observer->is_gold_inexact |= is_clients && gs_slice_is(kind, "unset");
        if (is_clients && gs_slice_is(kind, "unset") && !is_reported(observer->state)) {
            *copy = read_state(observer->state); /* the writes that are concurrent with a DELETE survive it */
        }
    }
    for (int i = 0; i < NAMES && path.length > 0; i++) {
        const size_t length = strlen(names[i]) + 1;
        const int64_t by = number_of(gs_map_get(op, "by"));
        int64_t *value = &copy->values[i];
        if (path.length < length || memcmp(path.bytes + 1, names[i], length - 1) != 0 ||
            (path.length > length && path.bytes[length] != '/')) {
            continue;
        }
        observer->is_gold_inexact |= i == GOLD && (text_of(op, "once").length > 0 || gs_slice_is(kind, "unset"));
        if (gs_slice_is(kind, "unset") && path.length == length) {
            copy->has[i] = false;
            *value = 0;
        } else if (creates_field(kind)) {
            *value = gs_slice_is(kind, "set")         ? number_of(gs_map_get(op, "value"))
                     : gs_slice_is(kind, "increment") ? *value + by
                     : !copy->has[i]                  ? by
                     : gs_slice_is(kind, "max")       ? (by > *value ? by : *value)
                     : gs_slice_is(kind, "min")       ? (by < *value ? by : *value)
                                                      : *value;
            copy->has[i] = true;
        }
    }
}

static void apply_event(struct observer *observer, bool is_clients) {
    struct gs_buffer json = {0};
    struct gs_buffer value = {0};
    struct gs_reader reader;
    enum gs_correction correction = GS_CORRECTION_NONE;
    assert_int_equal(gs_event_cursor_write_ops(&observer->cursor, observer->cursor.change, &json, &correction), 0);
    assert_int_equal(gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX, &value, NULL), 0);
    if (getenv("SIM_DUMP") != NULL) {
        printf("node %u lobby %s version %llu: %.*s %.*s\n", observer->node, (const char *)observer->id.bytes,
               (unsigned long long)observer->version, (int)observer->cursor.event->event_type.length,
               (const char *)observer->cursor.event->event_type.bytes, (int)json.length, (const char *)json.bytes);
    }
    gs_reader_init(&reader, value.bytes, value.length);
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0; left--) {
        apply_op(observer, gs_skip_value(&reader), is_clients);
    }
    gs_buffer_close(&json);
    gs_buffer_close(&value);
}

/* A `max` or `min` that its writer's value has beaten is published only as an attempt, with or without expiry. It takes
 * effect if that value is removed concurrently, so the copy reads that field again. */
static void adopt_runners_up(struct observer *observer, const struct gs_delta *delta) {
    for (const struct gs_change *change = delta->changes; change < delta->changes + delta->count; change++) {
        for (int i = 0; i < NAMES && gs_change_is_runner_up(change, delta); i++) {
            if (gs_slice_is(change->path.names[0], names[i]) && !is_reported(observer->state)) {
                const struct copy state = read_state(observer->state);
                observer->copy.has[i] = state.has[i];
                observer->copy.values[i] = state.values[i];
            }
        }
    }
}

static void check_copy(struct observer *observer) {
    const struct copy *copy = &observer->copy;
    const struct copy state = read_state(observer->state);
    const bool is_deleted = memcmp(state.has, (bool[NAMES]){0}, sizeof state.has) == 0;
    for (int i = 0; i < NAMES && !is_reported(observer->state); i++) {
        const bool is_exact = i < GOLD || (i == GOLD && !observer->is_gold_inexact);
        if (is_exact ? copy->has[i] != state.has[i] || copy->values[i] != state.values[i]
                     : is_deleted && copy->has[i]) {
            fail_at(observer, is_deleted ? "the copy has outlived the lobby" : "the copy differs from the state");
            printf("/%s is %lld in the copy and %lld in the state\n", names[i], (long long)copy->values[i],
                   (long long)state.values[i]);
        }
    }
}

/* --- the worker --- */

static void seek(struct observer *observer, const struct gs_history_entry *entry) {
    assert_int_equal(gs_event_cursor_visit(&observer->cursor, observer->type, observer->id, entry), 0);
}

/* An event can be delivered again at any time, so this also asks about those that were taken before. */
static void take(struct observer *observer) {
    const bool is_alive = gs_aggregate_is_visible(observer->state) && read_state(observer->state).has[0];
    for (uint32_t i = 0; i < observer->event_count; i++) {
        bool is_void = false;
        bool corrects = false;
        seek(observer, &observer->events[i]);
        const bool reports = gs_slice_is(observer->cursor.event->event_type, GS_EXPIRED_EVENT_TYPE);
        assert_int_equal(gs_expiry_is_void(&observer->cursor, &is_void), 0);
        if (is_alive && !is_void && gs_event_announces_expiry(observer->cursor.event)) {
            fail_at(observer, "a worker would receive a void expiry");
        }
        if (i < observer->taken) {
            continue;
        }
        observer->seen[SIM_SAW_WITHHELD] += is_void;
        observer->was_told |= reports && !is_void;
        assert_int_equal(gs_expiry_corrects_copy(&observer->cursor, &corrects), 0);
        if (corrects && gs_expiry_seek_reinstated(&observer->cursor) == 0) {
            assert_int_equal(gs_expiry_is_void(&observer->cursor, &is_void), 0);
            observer->was_told |= !is_void;
        }
    }
    observer->taken = observer->event_count;
    observer->was_told &= !is_alive;
}

/* Every event of the true expiry leads to the twin's fields. */
static void check_final_state(struct observer *observer, struct gs_slice twin) {
    bool is_read = false;
    for (uint32_t i = 0; i < observer->event_count; i++) {
        struct gs_expiry_outcome outcome = {0};
        struct gs_buffer value = {0};
        assert_int_equal(gs_expiry_outcome_find(&observer->past, observer->type, observer->id,
                                                observer->events[i].version, false, &outcome),
                         0);
        assert_int_equal(outcome.state != NULL ? gs_aggregate_write_value(outcome.state, &value) : 0, 0);
        for (int j = 0; j < NAMES && outcome.state != NULL; j++) {
            const struct gs_slice field = gs_map_get(gs_slice_make(value.bytes, value.length), names[j]);
            if (outcome.deletion == 0 || gs_slice_compare(field, gs_map_get(twin, names[j])) != 0) {
                fail_at(observer, "the final state lacks an accepted write");
            }
        }
        if (outcome.state == NULL && !outcome.is_void) {
            fail_at(observer, "an event of a true expiry leads to no final state");
        }
        is_read = is_read || outcome.state != NULL;
        gs_buffer_close(&value);
        gs_aggregate_free(outcome.state);
    }
    if (!is_read) {
        fail_at(observer, "the final state cannot be read");
    }
    observer->seen[SIM_SAW_LATE_FINAL] += observer->has_late_write;
}

/* --- the log --- */

static void observe_change(struct observer *observer, const struct gs_event *event, const struct gs_delta *delta,
                           struct gs_history_entry entry) {
    const bool expires = gs_event_type_has(event->event_type, GS_EVENTS_EXPIRE);
    const bool is_clients = gs_event_type_has(event->event_type, GS_EVENTS_PLAY);
    entry.version = ++observer->version;
    observer->past.reader->generation += observer->world->plan.seed % 4 == 3; /* as if the cache had lost its facts */
    assert_int_equal(gs_aggregate_apply(observer->state, delta), 0);
    observer->is_gold_inexact |= gs_slice_is(event->event_type, GS_EXPIRY_REPLACED_EVENT_TYPE);
    for (uint32_t i = 0; i < delta->count; i++) { /* a plain counter conflicts with a concurrent bounded one */
        const struct gs_change *change = &delta->changes[i];
        observer->is_gold_inexact |= change->kind == GS_OP_INCREMENT && gs_slice_is(change->path.names[0], names[GOLD]);
    }
    observer->is_deleted |= expires && !gs_event_announces_expiry(event);
    observer->is_reported |= gs_slice_is(event->event_type, GS_EXPIRED_EVENT_TYPE);
    if (is_clients && !observer->is_deleted) {
        observer->has_late_write = !gs_aggregate_is_visible(observer->state);
    }
    if (expires) {
        assert_true(observer->event_count < REPORTS_MAX);
        observer->events[observer->event_count++] = entry;
    }
    if (entry.version > observer->first) {
        seek(observer, &entry);
        apply_event(observer, is_clients);
        adopt_runners_up(observer, delta);
        check_copy(observer);
    } else {
        observer->copy = is_reported(observer->state) ? (struct copy){0} : read_state(observer->state);
        observer->is_gold_inexact = true;
    }
}

static void observe_record(struct observer *observer, uint32_t position, bool has_worker) {
    struct gs_arena arena = {0};
    struct gs_batch_head head;
    const uint64_t version = observer->version;
    const struct gs_event *events = sim_record_decode(&observer->disk.records[position - 1], &arena, &head);
    for (uint32_t i = 0; i < head.count; i++) {
        for (const struct gs_event_change *it = events[i].changes; it < events[i].changes + events[i].change_count;
             it++) {
            if (gs_slice_compare(it->aggregate_id, observer->id) != 0 ||
                gs_slice_compare(it->aggregate_type, observer->type) != 0) {
                continue;
            }
            observer->disk.count = has_worker ? position : observer->disk.count;
            assert_int_equal(observer->past.reader->methods->begin(observer->past.reader), 0);
            observe_change(observer, &events[i], &it->delta,
                           (struct gs_history_entry){.position = position, .event = i, .clock = events[i].clock});
        }
    }
    if (has_worker && observer->version > version) {
        take(observer);
    }
    gs_arena_close(&arena);
}

void sim_observe_expiries(struct sim_world *world, uint32_t node, struct gs_slice type, const char *id,
                          struct gs_slice twin, uint64_t seen[SIM_SITUATIONS]) {
    const struct sim_disk *disk = &world->nodes[node].disk;
    const bool has_worker = disk->base.position == 0;
    if (world->failed || (!has_worker && world->aside > 0)) {
        return;
    }
    struct observer observer = {.world = world,
                                .node = node,
                                .type = type,
                                .id = gs_slice_make(id, strlen(id)),
                                .seen = seen,
                                .disk = *disk,
                                .state = gs_aggregate_new(NULL)};
    struct gs_history_reader *reader = sim_log_reader_new(&observer.disk);
    observer.past = (struct gs_past){.reader = reader, .defers_versions = true};
    observer.cursor.past = &observer.past;
    reader->publishing = calloc(1, sizeof *reader->publishing);
    if (!has_worker) {
        struct gs_past_oldest oldest = {0};
        assert_int_equal(reader->methods->begin(reader), 0);
        assert_int_equal(gs_past_oldest(&observer.past, type, observer.id, &oldest), 0);
        observer.first = oldest.version;
    }
    for (uint32_t position = 1; position <= disk->count && !world->failed; position++) {
        observe_record(&observer, position, has_worker);
    }
    if (has_worker && observer.is_deleted && observer.is_reported && twin.length > 0) {
        check_final_state(&observer, twin);
    }
    if (has_worker && observer.is_deleted && observer.is_reported && !observer.was_told) {
        fail_at(&observer, "no worker has received the expiry");
    }
    gs_event_cursor_close(&observer.cursor);
    gs_aggregate_free(observer.state);
    gs_decoded_records_clear(&reader->publishing->records);
    free(reader->publishing);
    reader->methods->close(reader);
}
