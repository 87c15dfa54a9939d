#include "node/store/postgres/append.h"
#include "node/store/failpoint.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"
#include "node/store/postgres/notes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { INSERT_BYTES = 1 << 20 /* further records go into another statement */ };

void gs_pg_log_rows_add(struct gs_pg_log_rows *rows, const struct gs_log_row *row) {
    uint8_t checksum[GS_LOG_CHECKSUM_SIZE];
    gs_log_row_checksum(row, checksum);
    gs_pg_put_int8(&rows->columns[0], row->position);
    gs_pg_put_bytes(&rows->columns[1], gs_slice_make(row->origin.bytes, GS_ORIGIN_SIZE));
    gs_pg_put_int8(&rows->columns[2], row->first_seq);
    gs_pg_put_int8(&rows->columns[3], row->last_seq);
    gs_pg_put_bytes(&rows->columns[4], gs_slice_make(checksum, sizeof checksum));
    gs_pg_put_bytes(&rows->columns[5], row->record);
    rows->count++;
}

void gs_pg_log_rows_bind(const struct gs_postgres *postgres, struct gs_pg_log_rows *rows) {
    static const uint32_t types[] = {GS_PG_OID_INT8, GS_PG_OID_BYTEA, GS_PG_OID_INT8,
                                     GS_PG_OID_INT8, GS_PG_OID_BYTEA, GS_PG_OID_BYTEA};
    for (size_t i = 0; i < GS_PG_LOG_COLUMNS; i++) {
        gs_pg_add_array(&rows->parameters, &rows->columns[i], rows->count, types[i]);
    }
    gs_pg_add_number(&rows->parameters, postgres->epoch);
    gs_pg_add_number(&rows->parameters, (uint64_t)postgres->backend_pid);
    gs_pg_add_number(&rows->parameters, postgres->lease_xmin);
}

void gs_pg_log_rows_close(struct gs_pg_log_rows *rows) {
    for (size_t i = 0; i < GS_PG_LOG_COLUMNS; i++) {
        gs_buffer_close(&rows->columns[i]);
    }
}

/* The Sync at the end makes the notes and the inserts one transaction. */
static int send_commit(struct gs_postgres *postgres) {
    struct gs_pg_link *link = &postgres->link;
    int error = 0;
    for (uint32_t i = 0; i < postgres->chain.link_count && error == 0;) {
        struct gs_pg_log_rows rows = {};
        for (size_t bytes = 0; i < postgres->chain.link_count && bytes < INSERT_BYTES; i++) {
            const struct gs_chain_link *entry = &postgres->chain.links[i];
            gs_pg_log_rows_add(&rows, &(struct gs_log_row){.position = postgres->next_position + i,
                                                           .origin = entry->origin,
                                                           .first_seq = entry->first_seq,
                                                           .last_seq = entry->last_seq,
                                                           .record = entry->record});
            bytes += entry->record.length;
        }
        gs_pg_log_rows_bind(postgres, &rows);
        error = gs_pg_link_send(link, "append", &rows.parameters);
        gs_pg_log_rows_close(&rows);
    }
    GS_FAILPOINT_IF(postgres->chain.link_count > 0, "commit.before");
    if (error == 0 && PQpipelineSync(link->conn) == 0) {
        error = gs_pg_link_lose(link, "the connection was lost");
    }
    (void)PQflush(link->conn);
    GS_FAILPOINT_IF(postgres->chain.link_count > 0, "commit.sent");
    return error;
}

/* Another writer: its row is at our place, or our epoch is over. What that means, the next connection finds out. */
static int overtaken(struct gs_pg_link *link) {
    (void)snprintf(link->trouble, sizeof link->trouble, "another node has written to this database");
    gs_pg_link_close(link);
    return GS_ESTORE;
}

static int look_at(struct gs_pg_link *link, const PGresult *result, uint32_t *inserted) {
    switch (PQresultStatus(result)) {
    case PGRES_COMMAND_OK:
        *inserted += (uint32_t)strtoul(PQcmdTuples((PGresult *)result), NULL, 10);
        return 0;
    case PGRES_PIPELINE_ABORTED:
        return 0; /* an error came before it */
    default: {
        int error = gs_pg_link_refused(link, result);
        bool collision = error == GS_EIO && strcmp(link->sqlstate, "23505") == 0;
        return collision ? overtaken(link) : error;
    }
    }
}

/* Everything up to the answer to the Sync: it comes after the commit, and only then is it one. */
static int take_answers(struct gs_postgres *postgres, uint32_t notes) {
    struct gs_pg_link *link = &postgres->link;
    uint32_t inserted = 0;
    int refused = 0;
    for (;;) {
        PGresult *result = NULL;
        int error = gs_pg_link_next(link, &result);
        if (error != 0) {
            return error;
        }
        if (result == NULL) {
            continue; /* the end of one statement's results */
        }
        bool end = PQresultStatus(result) == PGRES_PIPELINE_SYNC;
        error = end ? 0 : look_at(link, result, notes > 0 ? &(uint32_t){0} : &inserted); /* the notes come first */
        notes -= notes > 0 ? 1 : 0;
        PQclear(result);
        if (error == GS_ESTORE) {
            return error;
        }
        refused = refused != 0 ? refused : error;
        if (end) {
            break;
        }
    }
    if (refused != 0) {
        return refused;
    }
    return inserted == postgres->chain.link_count ? 0 : overtaken(link);
}

/* 0; GS_EIO: the server refused, nothing was written; GS_ESTORE: the connection is gone, nobody knows. */
static int insert(struct gs_postgres *postgres, const struct gs_note_list *notes) {
    struct gs_pg_link *link = &postgres->link;
    uint32_t note_count = 0;
    int error = gs_pg_link_complete(link, "append");
    if (error != 0 || PQenterPipelineMode(link->conn) == 0) {
        return error != 0 ? error : gs_pg_link_lose(link, "the connection was lost");
    }
    error = gs_pg_send_notes(postgres, notes, &note_count);
    error = error != 0 ? error : send_commit(postgres);
    if (error == 0) {
        error = take_answers(postgres, note_count);
        GS_FAILPOINT_IF(postgres->chain.link_count > 0, "commit.after");
    }
    if (link->conn != NULL && PQexitPipelineMode(link->conn) == 0) {
        error = gs_pg_link_lose(link, "the connection is in an unexpected protocol state");
    }
    return error;
}

int gs_pg_insert_links(struct gs_postgres *postgres) {
    return insert(postgres, &(struct gs_note_list){0});
}

int gs_postgres_append(struct gs_store *store, struct gs_slice records, uint32_t count) {
    return gs_postgres_commit(store, records, count, &(struct gs_note_list){0});
}

static void accept_chain(struct gs_postgres *postgres) {
    if (postgres->chain.link_count == 0) {
        return;
    }
    postgres->next_position += postgres->chain.link_count;
    gs_chain_accept(&postgres->chain);
    postgres->base.stored = postgres->next_position - 1;
}

/* A connection that was idle may be dead without our knowing: then the second attempt, after a look at what is there,
 * spares the caller the trouble. */
int gs_postgres_commit(struct gs_store *store, struct gs_slice records, uint32_t count,
                       const struct gs_note_list *notes) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    const bool has_records = count > 0 || notes->first == NULL;
    if (postgres->failed || (store->damaged && has_records)) {
        return postgres->failed ? GS_EIO : GS_ECORRUPT;
    }
    postgres->chain.link_count = 0;
    int error = has_records ? gs_chain_check(&postgres->chain, records, count) : 0;
    if (error != 0) {
        return error;
    }
    gs_pg_lease_watch(postgres);
    for (int attempt = 0; attempt < 2; attempt++) {
        bool there = false;
        error = gs_pg_connect(postgres, &there);
        if (error == 0 && there) {
            accept_chain(postgres);
            return 0;
        }
        if (error != 0) {
            break;
        }
        error = gs_pg_witness_renew(postgres);
        error = error != 0 ? error : insert(postgres, notes);
        if (error == 0) {
            accept_chain(postgres);
            return 0;
        }
        if (error != GS_ESTORE) {
            error = GS_ESTORE; /* refused, and rolled back */
            break;
        }
    }
    postgres->failed = has_records && (error == GS_ECORRUPT || error == GS_EBUSY || error == GS_EWENTBACK);
    return gs_pg_trouble(postgres, error);
}
