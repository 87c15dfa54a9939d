#include "node/store/postgres/notes.h"

#include <string.h>

static int send_note(struct gs_postgres *postgres, const struct gs_note_change *change) {
    const struct gs_slice bytes = gs_slice_make(change->bytes.bytes, change->bytes.length);
    struct gs_pg_parameters parameters = {.count = 0};
    uint8_t checksum[GS_NOTES_CHECKSUM_SIZE];
    gs_pg_add_number(&parameters, postgres->epoch);
    gs_pg_add_bytes(&parameters, change->name, strlen(change->name));
    if (bytes.length > 0) {
        gs_notes_checksum(change->name, bytes, checksum);
        gs_pg_add_bytes(&parameters, checksum, sizeof checksum);
        gs_pg_add_bytes(&parameters, bytes.bytes, bytes.length);
    }
    return gs_pg_link_send(&postgres->link, bytes.length > 0 ? "put_note" : "drop_note", &parameters);
}

int gs_pg_send_notes(struct gs_postgres *postgres, const struct gs_note_list *notes, uint32_t *ret_count) {
    int error = 0;
    *ret_count = 0;
    for (const struct gs_note_change *at = notes->first; at != NULL && error == 0; at = at->next, ++*ret_count) {
        error = send_note(postgres, at);
    }
    return error;
}

static int read_note(struct gs_store *store, const char *from, const char *before, struct gs_note_row *row) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *result = NULL;
    gs_pg_add_bytes(&parameters, from, strlen(from));
    gs_pg_add_bytes(&parameters, before, strlen(before));
    int error = gs_pg_connect(postgres, NULL);
    error = error != 0 ? error : gs_pg_link_run(&postgres->link, "next_note", &parameters, &result);
    if (error != 0) {
        return gs_pg_trouble(postgres, error);
    }
    error = PQntuples(result) == 0
                ? GS_ENOTFOUND
                : gs_note_row_set(row, gs_pg_bytes(result, 0, 0), gs_pg_bytes(result, 0, 1), gs_pg_bytes(result, 0, 2));
    PQclear(result);
    return error;
}

const struct gs_note_methods gs_postgres_notes = {.commit = gs_postgres_commit, .read = read_note};
