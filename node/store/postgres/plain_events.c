/* Writes the rows of events in the plain layout (README.md). */
#include "node/store/postgres/copy.h"
#include "node/store/postgres/project.h"

#include <stdio.h>

enum { EVENT_COLUMNS = 17 };

static int begin(struct gs_pg_projector *projector) {
    PGresult *result = NULL;
    int error = gs_pg_link_run(&projector->link, "layout", NULL, &result);
    if (error == 0) {
        projector->has_view = gs_pg_number(result, 0, 0) != 0;
    }
    PQclear(result);
    return error;
}

static void put_vector(struct gs_buffer *out, const struct gs_version_vector *vector) {
    const uint32_t length = gs_pg_vector_length(vector);
    struct gs_buffer array = {0};
    gs_pg_put_array(&array, length, GS_PG_OID_INT8);
    for (uint32_t origin = 1; origin <= length; origin++) {
        gs_pg_put_int8(&array, gs_pg_vector_seq(vector, origin));
    }
    gs_pg_put_bytes(out, gs_slice_make(array.bytes, array.length));
    gs_buffer_close(&array);
}

static void put(struct gs_pg_slice *slice, const struct gs_pg_event *event) {
    const struct gs_event_change *what = &event->event->changes[event->change];
    struct gs_buffer *rows = &slice->events;
    gs_pg_copy_row(rows, EVENT_COLUMNS);
    gs_pg_put_time(rows, gs_hlc_ms(event->entry.clock));
    gs_pg_put_int8(rows, event->entry.position);
    gs_pg_put_int4(rows, event->entry.event);
    gs_pg_put_int4(rows, event->change);
    gs_pg_put_int4(rows, event->origin);
    gs_pg_put_int8(rows, event->event->seq);
    gs_pg_put_int8(rows, event->aggregate);
    gs_pg_put_text(rows, what->aggregate_type);
    gs_pg_put_text(rows, what->aggregate_id);
    gs_pg_put_int8(rows, event->entry.version);
    gs_pg_put_text(rows, event->event->event_type);
    gs_pg_put_text(rows, event->actor);
    gs_pg_put_int8(rows, event->entry.clock);
    put_vector(rows, event->vector);
    for (int i = 0; i < GS_PG_EVENT_PARTS; i++) {
        const struct gs_buffer *json = &slice->json[i];
        if (json->length == 0) {
            gs_pg_put_null(rows);
        } else {
            gs_pg_put_json(rows, gs_slice_make(json->bytes, json->length));
        }
    }
}

/* Made beside the table, then attached to it: that goes on beside readers, a dump and writers, and waits for an index
 * that is being made no longer than any other statement. */
static int add_month(struct gs_pg_projector *projector, int month) {
    const char *table = projector->has_view ? "event_rows" : "event_store";
    char sql[700];
    (void)snprintf(sql, sizeof sql,
                   "DO $$ BEGIN IF to_regclass('event_store_%04d_%02d') IS NULL THEN "
                   "CREATE TABLE event_store_%04d_%02d (LIKE %s INCLUDING ALL); "
                   "ALTER TABLE %s ATTACH PARTITION event_store_%04d_%02d "
                   "FOR VALUES FROM ('%04d-%02d-01') TO ('%04d-%02d-01'); "
                   "PERFORM set_event_identity(p), stop_sampling(p) FROM to_regclass('event_store_%04d_%02d') AS p; "
                   "PERFORM pass_on_ownership(); END IF; END $$",
                   month / 12, month % 12 + 1, month / 12, month % 12 + 1, table, table, month / 12, month % 12 + 1,
                   month / 12, month % 12 + 1, (month + 1) / 12, (month + 1) % 12 + 1, month / 12, month % 12 + 1);
    return gs_pg_link_command(&projector->link, sql);
}

#define COPY_EVENTS(table)                                                                                         \
    "COPY " table " (at, position, event, change, origin, seq, aggregate, aggregate_type, aggregate_id, version, " \
    "event_type, actor, clock, vector, ops, data, metadata) FROM STDIN (FORMAT binary)"

static int send_rows(struct gs_pg_slice *slice) {
    struct gs_pg_projector *projector = slice->projector;
    return gs_pg_copy(&projector->link, projector->has_view ? COPY_EVENTS("event_rows") : COPY_EVENTS("event_store"),
                      &slice->events);
}

const struct gs_pg_event_format gs_pg_plain_events = {
    .begin = begin, .put = put, .add_month = add_month, .send = send_rows};
