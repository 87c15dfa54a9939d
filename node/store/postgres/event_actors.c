/* Implements node/store/event_actors.h with the table and functions of sql/postgresql/0026_erased_subjects.sql. */
#include "node/store/event_actors.h"

#include "node/store/postgres/impl.h"
#include "node/store/postgres/project.h"
#include "node/store/postgres/yield.h"

#include <globalstate/json_document.h>

#include <string.h>

static bool has_rows(const struct gs_store *store) {
    return strcmp(store->methods->name, "postgres") == 0;
}

/* Runs a statement on a list of JSON objects. It returns no row if it must be repeated. */
static int run(struct gs_store *store, const char *name, const struct gs_buffer *objects) {
    if (!has_rows(store) || objects->length == 0) {
        return 0;
    }
    struct gs_postgres *postgres = gs_postgres_of(store);
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *result = nullptr;
    gs_pg_add_bytes(&parameters, objects->bytes, objects->length);
    int error = postgres->failed ? GS_EIO : gs_pg_connect(postgres, nullptr);
    error = error != 0 ? error : gs_pg_run_step(&postgres->link, name, &parameters, &result);
    error = error == 0 && PQntuples(result) == 0 ? GS_EBUSY : error;
    PQclear(result);
    return error == GS_ESTORE || error == GS_EIO ? gs_pg_trouble(postgres, GS_ESTORE) : error;
}

int gs_store_hide_actors(struct gs_store *store, const struct gs_subject_cutoff *subjects, uint32_t count) {
    struct gs_buffer objects = {0};
    for (uint32_t i = 0; i < count; i++) {
        gs_json_object(&objects, nullptr);
        gs_json_slice(&objects, "id", gs_actor_id_text(&subjects[i].id));
        gs_json_uint(&objects, "cutoff", subjects[i].cutoff);
        gs_json_end_object(&objects);
    }
    const int error = run(store, "hide_actors", &objects);
    gs_buffer_close(&objects);
    return error;
}

void gs_store_list_event_rows(const struct gs_store *store, uint64_t position, uint32_t index,
                              const struct gs_event *event, struct gs_buffer *rows) {
    for (uint32_t i = 0; has_rows(store) && i < event->change_count; i++) {
        gs_json_object(rows, nullptr);
        gs_json_uint(rows, "ms", gs_hlc_ms(event->clock));
        gs_json_uint(rows, "place", position);
        gs_json_uint(rows, "index", index);
        gs_json_slice(rows, "event_type", event->event_type);
        gs_json_slice(rows, "type", event->changes[i].aggregate_type);
        gs_json_slice(rows, "id", event->changes[i].aggregate_id);
        gs_json_end_object(rows);
    }
}

int gs_store_blank_actors(struct gs_store *store, const struct gs_buffer *rows) {
    return run(store, "blank_actors", rows);
}

int gs_pg_follow_erasures(struct gs_pg_projector *projector) {
    PGresult *rows = nullptr;
    int error = gs_pg_run_numbers(&projector->link, "erased_subjects", &projector->last_erasure, 1, &rows);
    for (int i = 0; error == 0 && i < PQntuples(rows); i++) {
        projector->erased = projector->erased != nullptr ? projector->erased : gs_erased_new();
        projector->last_erasure = gs_pg_number(rows, i, 0);
        gs_erased_add_subject(projector->erased, gs_pg_bytes(rows, i, 1), gs_pg_number(rows, i, 2));
    }
    PQclear(rows);
    return error;
}
