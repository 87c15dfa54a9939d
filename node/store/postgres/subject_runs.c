#include "node/store/postgres/subject_runs.h"

#include "gossip/peek.h"
#include "node/store/finder/subject_key.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { RUN_LENGTH_MAX = 4096, RUN_BYTES_MAX = 8 * 1024 * 1024 /* the history index waits for a run */ };

#define ANY_SUBJECT UINT64_MAX

struct run {
    uint64_t last; /* the last record that was read */
    size_t bytes;
    uint32_t count;
    struct gs_buffer positions, keys; /* the elements of two arrays */
};

static uint64_t shorten(struct gs_subject_key key) {
    return (uint64_t)(key.bytes[0] & 0x7f) << 16 | (uint64_t)key.bytes[1] << 8 | key.bytes[2];
}

static void add_key(struct run *run, uint64_t key) {
    gs_pg_put_int8(&run->positions, run->last);
    gs_pg_put_int8(&run->keys, key);
    run->count++;
}

static int add_record(struct run *run, struct gs_slice bytes) {
    struct gs_record record;
    struct gs_batch_head head = {0};
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    int error = gs_log_decode(bytes, &arena, &record, &head, &events);
    error = error != 0 ? error : gs_record_peek_detached(&record, events, head.count);
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        struct gs_subject_key keys[3];
        struct gs_actor_id player;
        const bool is_new = i == 0 || gs_slice_compare(events[i].actor, events[i - 1].actor) != 0;
        int count = is_new ? gs_subject_keys_of_actor(events[i].actor, keys) : 0;
        if (events[i].detached.length > 0 && gs_actor_find_player(events[i].detached, &player)) {
            keys[count++] = gs_subject_key(&player);
        }
        while (count > 0) {
            add_key(run, shorten(keys[--count]));
        }
    }
    gs_arena_close(&arena);
    return error;
}

/* The result is UINT64_MAX if no record follows. */
static int find_record(struct gs_pg_link *link, uint64_t after, uint64_t *ret_position) {
    PGresult *rows = NULL;
    const int error = gs_pg_log_slice(link, after, 1, GS_PG_SLICE_BYTES, &rows);
    *ret_position = error == 0 && PQntuples(rows) > 0 ? gs_pg_number(rows, 0, 0) : UINT64_MAX;
    PQclear(rows);
    return error;
}

/* A missing record needs no entry, because its repair calls gs_pg_subjects_doubt. */
static int read_run(struct gs_pg_link *link, uint64_t end, struct run *run) {
    int error = 0;
    while (error == 0 && run->last < end && run->bytes < RUN_BYTES_MAX) {
        PGresult *rows = NULL;
        int i = 0;
        error = gs_pg_log_slice(link, run->last, end - run->last, GS_PG_SLICE_BYTES, &rows);
        for (; error == 0 && i < PQntuples(rows) && gs_pg_number(rows, i, 0) <= end; i++) {
            struct gs_log_row row;
            run->last = gs_pg_number(rows, i, 0);
            run->bytes += (size_t)PQgetlength(rows, i, 5);
            error = gs_pg_row_load(rows, i, &row);
            error = error != 0 ? error : add_record(run, row.record);
            if (error != 0) {
                add_key(run, ANY_SUBJECT);
                error = 0;
            }
        }
        run->last = i == 0 ? end : run->last;
        PQclear(rows);
    }
    return error;
}

static int add_run(struct gs_pg_projector *projector, uint64_t after, uint64_t length) {
    struct gs_pg_link *link = &projector->link;
    struct gs_pg_parameters parameters = {.count = 0};
    struct run run = {.last = after};
    uint64_t first = UINT64_MAX;
    uint64_t oldest = 0;
    int error = find_record(link, 0, &oldest);
    error = error != 0 ? error : find_record(link, after, &first);
    const bool is_short = first > projector->position || projector->position - first < length;
    error = error != 0 ? error : read_run(link, is_short ? projector->position : first + length - 1, &run);
    gs_pg_add_number(&parameters, after);
    gs_pg_add_number(&parameters, run.last);
    gs_pg_add_number(&parameters, oldest);
    gs_pg_add_array(&parameters, &run.positions, run.count, GS_PG_OID_INT8);
    gs_pg_add_array(&parameters, &run.keys, run.count, GS_PG_OID_INT8);
    error = error != 0 ? error : gs_pg_link_run(link, "add_subject_run", &parameters, NULL);
    gs_buffer_close(&run.positions);
    gs_buffer_close(&run.keys);
    return error;
}

int gs_pg_subjects_extend(struct gs_pg_projector *projector, bool *ret_more) {
    PGresult *result = NULL;
    if (projector->position < projector->subjects_due) {
        return 0;
    }
    const int error = gs_pg_link_run(&projector->link, "subject_runs", NULL, &result);
    if (error != 0) {
        return error;
    }
    const uint64_t after = gs_pg_number(result, 0, 0);
    const uint64_t length = gs_pg_number(result, 0, 1) < RUN_LENGTH_MAX ? gs_pg_number(result, 0, 1) : RUN_LENGTH_MAX;
    PQclear(result);
    projector->subjects_due = after + length;
    if (projector->position < projector->subjects_due) {
        return 0;
    }
    *ret_more = true;
    return add_run(projector, after, length);
}

int gs_pg_subjects_doubt(struct gs_pg_link *link, uint64_t position) {
    char sql[100];
    (void)snprintf(sql, sizeof sql, "INSERT INTO log_subjects VALUES (%" PRIu64 ", -1) ON CONFLICT DO NOTHING",
                   position);
    return gs_pg_link_command(link, sql);
}

/* The statement is not prepared, because readers also open the schemas of earlier releases. */
uint64_t gs_pg_subjects_next(struct gs_pg_link *link, const struct gs_actor_id *id, uint64_t position) {
    char sql[100];
    PGresult *result = NULL;
    (void)snprintf(sql, sizeof sql, "SELECT next_of_subject(%" PRIu64 ", %" PRIu64 ")", shorten(gs_subject_key(id)),
                   position);
    const bool is_found = link->conn != NULL && gs_pg_link_query(link, sql, &result) == 0;
    const uint64_t next = is_found ? strtoull(PQgetvalue(result, 0, 0), NULL, 10) : 0;
    PQclear(result);
    return next;
}

uint64_t gs_store_next_of_subject(struct gs_store *store, const struct gs_actor_id *id, uint64_t position) {
    return strcmp(store->methods->name, "postgres") == 0
               ? gs_pg_subjects_next(&gs_postgres_of(store)->link, id, position)
               : 0;
}
