/* Keeping states beside the log (node/model/keep.h): one transaction a keep, sent in one go. Every row has a hash over
 * all of it; what does not match is named, and is not used.
 *
 * A keep commits as durably as an append. The node outlives a crash or failover of the server, and its next keep builds
 * on this one: if this one were lost, the next start would skip the events of its states.
 */
#include "node/base/items.h"
#include "node/model/manifest.h"
#include "node/model/ownership.h"
#include "node/store/compression.h"
#include "node/store/failpoint.h"
#include "node/store/index/kept_hash.h"
#include "node/store/index/patch.h"
#include "node/store/index/state_row.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

#include <stdio.h>
#include <string.h>

/* The checkpoint and the rewind point are written whole, so large ones are compressed. Their hashes cover the original
 * bytes. */
enum { COMPRESSED_MIN = 8192, COMPRESSED_MAX = 16 << 20 };

static struct gs_slice compress_if_large(const struct gs_buffer *value, struct gs_buffer *room) {
    return value->length >= COMPRESSED_MIN && value->length <= COMPRESSED_MAX
               ? gs_value_compress(gs_contents_of(value), room)
               : gs_contents_of(value);
}

static int send_entries(struct gs_pg_link *link, uint64_t journal, const struct gs_keep_entries *entries) {
    int error = 0;
    if (entries->first <= entries->last) {
        const uint64_t numbers[] = {journal, entries->last, entries->first};
        struct gs_pg_parameters add = {.count = 0};
        uint8_t hash[GS_LOG_CHECKSUM_SIZE];
        gs_kept_row_hash("gs-keep-entry-v1", numbers, 3, gs_contents_of(&entries->entries), hash);
        for (int i = 0; i < 3; i++) {
            gs_pg_add_number(&add, numbers[i]);
        }
        gs_pg_add_bytes(&add, hash, sizeof hash);
        struct gs_buffer room = {0};
        gs_pg_add_slice(&add, journal == GS_KEEP_REWIND_POINT ? compress_if_large(&entries->entries, &room)
                                                              : gs_contents_of(&entries->entries));
        error = gs_pg_link_send(link, "keep_entries", &add);
        gs_buffer_close(&room);
    }
    if (error == 0) {
        struct gs_pg_parameters drop = {.count = 0};
        gs_pg_add_number(&drop, journal);
        gs_pg_add_number(&drop, entries->oldest);
        error = gs_pg_link_send(link, "drop_entries", &drop);
    }
    return error;
}

static struct gs_pg_checkpoint identify(const struct gs_keep *keep) {
    const uint64_t numbers[] = {keep->low, keep->position};
    struct gs_pg_checkpoint checkpoint = {.low = keep->low, .position = keep->position};
    gs_kept_row_hash("gs-keep-core-v1", numbers, 2, gs_contents_of(&keep->core), checkpoint.hash);
    return checkpoint;
}

static int send_checkpoint(struct gs_pg_link *link, const struct gs_keep *keep) {
    const struct gs_pg_checkpoint checkpoint = identify(keep);
    struct gs_pg_parameters set = {.count = 0};
    gs_pg_add_number(&set, keep->low);
    gs_pg_add_number(&set, keep->position);
    gs_pg_add_bytes(&set, checkpoint.hash, sizeof checkpoint.hash);
    struct gs_buffer room = {0};
    gs_pg_add_slice(&set, compress_if_large(&keep->core, &room));
    const int error = gs_pg_link_send(link, "checkpoint", &set);
    gs_buffer_close(&room);
    return error;
}

int gs_pg_send_keep(struct gs_pg_link *link, const struct gs_base *base, const struct gs_keep *keep) {
    int error = gs_pg_send_states(link, base, keep);
    for (int i = 0; i < GS_KEEP_JOURNALS && error == 0; i++) {
        error = send_entries(link, (uint64_t)i, &keep->journals[i]);
    }
    if (error == 0 && keep->rewind_point.length > 0) {
        const struct gs_keep_entries row = {.first = 1, .last = 1, .entries = keep->rewind_point};
        error = send_entries(link, GS_KEEP_REWIND_POINT, &row);
    }
    return error == 0 && keep->core.length > 0 ? send_checkpoint(link, keep) : error;
}

static int send_pieces(struct gs_pg_link *link, const struct gs_keep_state *state, const struct gs_pieces *pieces) {
    int error = PQenterPipelineMode(link->conn) != 0 ? 0 : gs_pg_link_lose(link, "the connection was lost");
    for (uint32_t i = 0; error == 0 && i < pieces->count; i++) {
        struct gs_pg_parameters add = {.count = 0};
        gs_pg_add_slice(&add, state->type);
        gs_pg_add_slice(&add, state->id);
        gs_pg_add_number(&add, state->version);
        gs_pg_add_bytes(&add, pieces->pieces[i].hash, GS_PIECE_HASH_SIZE);
        gs_pg_add_slice(&add, pieces->pieces[i].bytes);
        error = gs_pg_link_send(link, "add_piece", &add);
    }
    return error != 0 ? error : gs_pg_link_sync(link);
}

int gs_postgres_add_pieces(struct gs_store *store, const struct gs_keep_state *state, const struct gs_pieces *pieces) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    if (postgres->failed) {
        return GS_EIO;
    }
    postgres->pieces = GS_PG_PIECES_POSSIBLE;
    int error = gs_pg_connect(postgres, NULL);
    for (int attempt = 0; gs_pg_step_is_due(&postgres->link, attempt, &error); attempt++) {
        error = send_pieces(&postgres->link, state, pieces);
    }
    return error != 0 ? gs_pg_trouble(postgres, GS_ESTORE) : 0;
}

int gs_postgres_sweep_pieces(struct gs_store *store, bool *ret_more) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    struct gs_pg_parameters most = {.count = 0};
    PGresult *swept = NULL;
    if (postgres->failed || postgres->link.conn == NULL) { /* nothing to wait for a server for */
        return postgres->failed ? GS_EIO : GS_ESTORE;
    }
    if (postgres->pieces == GS_PG_PIECES_UNKNOWN) {
        PGresult *found = NULL;
        if (gs_pg_run_step(&postgres->link, "any_piece", &most, &found) != 0) {
            return gs_pg_trouble(postgres, GS_ESTORE);
        }
        postgres->pieces = PQntuples(found) > 0 ? GS_PG_PIECES_POSSIBLE : GS_PG_PIECES_NONE;
        PQclear(found);
    }
    if (postgres->pieces == GS_PG_PIECES_NONE) {
        *ret_more = false;
        return 0;
    }
    gs_pg_add_number(&most, GS_PIECES_AT_ONCE);
    if (gs_pg_run_step(&postgres->link, "sweep_pieces", &most, &swept) != 0) {
        return gs_pg_trouble(postgres, GS_ESTORE);
    }
    *ret_more = PQntuples(swept) == GS_PIECES_AT_ONCE;
    PQclear(swept);
    return 0;
}

int gs_postgres_keep(struct gs_store *store, const struct gs_keep *keep) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    struct gs_pg_link *link = &postgres->link;
    if (postgres->failed) {
        return GS_EIO;
    }
    if (keep->position >= postgres->next_position) {
        return GS_ESTORE; /* the commit that it goes with has failed */
    }
    int error = gs_pg_connect(postgres, NULL);
    for (int attempt = 0; gs_pg_step_is_due(link, attempt, &error); attempt++) {
        postgres->attempted = identify(keep);
        error = gs_pg_send_keep(link, &store->log_base, keep);
        GS_FAILPOINT("keep.commit");
        error = error != 0 ? error : gs_pg_link_sync(link);
    }
    if (error == 0 && keep->core.length > 0) {
        postgres->checkpoint = postgres->attempted;
    }
    return error != 0 ? gs_pg_trouble(postgres, GS_ESTORE) : 0;
}

static int read_checkpoint(void *context, const PGresult *row) {
    struct gs_pg_checkpoint *found = context;
    *found = (struct gs_pg_checkpoint){.low = gs_pg_number(row, 0, 0), .position = gs_pg_number(row, 0, 1)};
    if (PQgetlength(row, 0, 2) == sizeof found->hash) {
        memcpy(found->hash, PQgetvalue(row, 0, 2), sizeof found->hash);
    }
    return 0;
}

int gs_pg_check_checkpoint(struct gs_postgres *postgres) {
    const struct gs_pg_checkpoint *acknowledged = &postgres->checkpoint;
    struct gs_pg_checkpoint found = {0};
    uint64_t count = 0;
    if (acknowledged->position == 0) {
        return 0;
    }
    int error = gs_pg_each_row(&postgres->link, "kept_checkpoint", NULL, read_checkpoint, &found, &count);
    if (error == 0 && memcmp(&found, &postgres->attempted, sizeof found) == 0) {
        postgres->checkpoint = found;
    }
    if (error == 0 && found.position <= acknowledged->position && memcmp(&found, acknowledged, sizeof found) != 0) {
        (void)snprintf(postgres->link.trouble, sizeof postgres->link.trouble,
                       "the store went back: it has lost the checkpoint that it acknowledged at record %llu",
                       (unsigned long long)acknowledged->position);
        return GS_EWENTBACK;
    }
    return error;
}

struct visit {
    uint64_t last; /* the last position of the log */
    const struct gs_kept_visitor *visitor;
    struct gs_problem *problem;
    struct gs_buffer wanted; /* type and id of the states whose bytes are still to be read, as msgpack binaries */
    struct gs_buffer room;   /* for an expanded checkpoint or rewind point */
};

static int visit_checkpoint(void *context, const PGresult *row) {
    struct visit *visit = context;
    const uint64_t numbers[] = {gs_pg_number(row, 0, 0), gs_pg_number(row, 0, 1)};
    struct gs_slice core = gs_pg_bytes(row, 0, 3);
    (void)gs_value_expand(&core, COMPRESSED_MAX, &visit->room); /* a damaged frame fails the hash */
    return gs_kept_visit_checkpoint(visit->visitor, numbers, gs_pg_bytes(row, 0, 2), core, visit->last, visit->problem);
}

static int visit_entries(void *context, const PGresult *row) {
    struct visit *visit = context;
    const uint64_t numbers[] = {gs_pg_number(row, 0, 0), gs_pg_number(row, 0, 1), gs_pg_number(row, 0, 2)};
    struct gs_slice entries = gs_pg_bytes(row, 0, 4);
    (void)gs_value_expand(&entries, COMPRESSED_MAX, &visit->room); /* a damaged frame fails the hash */
    return gs_kept_visit_entries(visit->visitor, numbers, gs_pg_bytes(row, 0, 3), entries, visit->problem);
}

int gs_pg_kept_state(const PGresult *rows, int row, struct gs_slice type, struct gs_slice id,
                     struct gs_kept_state *ret_state) {
    struct gs_slice bytes = gs_pg_bytes(rows, row, 4);
    uint8_t hash[GS_LOG_CHECKSUM_SIZE];
    if (type.length > GS_ID_BYTES_MAX || id.length > GS_ID_BYTES_MAX) {
        return GS_ECORRUPT;
    }
    ret_state->version = gs_pg_number(rows, row, 0);
    ret_state->position = gs_pg_number(rows, row, 1);
    ret_state->updated = gs_pg_number(rows, row, 2);
    ret_state->state.length = 0;
    gs_buffer_append(&ret_state->state, bytes.bytes, bytes.length);
    int error = gs_is_patch(bytes)
                    ? gs_state_row_read(gs_pg_bytes(rows, row, PQfnumber(rows, "body")), bytes, &ret_state->state)
                    : 0;
    if (error != 0) {
        return error;
    }
    gs_kept_state_hash(type, id, ret_state, hash);
    if (gs_slice_compare(gs_pg_bytes(rows, row, 3), gs_slice_make(hash, sizeof hash)) != 0) {
        return GS_ECORRUPT;
    }
    if (!gs_pieces_is_list(bytes)) {
        return 0;
    }
    struct gs_slice joined = gs_pg_bytes(rows, row, PQnfields(rows) - 1);
    ret_state->state.length = 0;
    gs_buffer_append(&ret_state->state, joined.bytes, joined.length);
    return gs_pieces_make(bytes, joined) ? 0 : GS_ECORRUPT;
}

static int visit_state(void *context, const PGresult *row) {
    const struct visit *visit = context;
    struct gs_keep_state state = {.type = gs_pg_bytes(row, 0, 5), .id = gs_pg_bytes(row, 0, 6)};
    struct gs_kept_state kept = {0};
    int error = gs_pg_kept_state(row, 0, state.type, state.id, &kept);
    if (error == 0) {
        state.version = kept.version;
        state.position = kept.position;
        state.updated = kept.updated;
        state.state = kept.state;
        memcpy(state.hash, PQgetvalue(row, 0, 3), sizeof state.hash); /* it matches */
        gs_kept_marks_read(gs_pg_bytes(row, 0, 7), &state);
        error = visit->visitor->state(visit->visitor->context, &state);
    }
    if (error == GS_ECORRUPT) {
        gs_problem_set(visit->problem, error, NULL, "the checkpointed state of %.*s/%.*s is damaged",
                       (int)state.type.length, (const char *)state.type.bytes, (int)state.id.length,
                       (const char *)state.id.bytes);
    }
    gs_buffer_close(&kept.state);
    return error;
}

static int visit_marks(void *context, const PGresult *row) {
    struct visit *visit = context;
    const struct gs_kept_visitor *visitor = visit->visitor;
    if (!PQgetisnull(row, 0, 4) || gs_pg_bytes(row, 0, 3).length != GS_KEEP_HASH_SIZE) {
        return visit_state(visit, row);
    }
    struct gs_keep_state state = {.type = gs_pg_bytes(row, 0, 5),
                                  .id = gs_pg_bytes(row, 0, 6),
                                  .version = gs_pg_number(row, 0, 0),
                                  .position = gs_pg_number(row, 0, 1),
                                  .updated = gs_pg_number(row, 0, 2)};
    memcpy(state.hash, PQgetvalue(row, 0, 3), sizeof state.hash);
    gs_kept_marks_read(gs_pg_bytes(row, 0, 7), &state);
    if (state.marks.known && !visitor->wants_bytes(visitor->context, state.type, state.id)) {
        return visitor->state(visitor->context, &state);
    }
    gs_write_bin(&visit->wanted, state.type.bytes, state.type.length);
    gs_write_bin(&visit->wanted, state.id.bytes, state.id.length);
    return 0;
}

static int visit_wanted(struct gs_pg_link *link, struct visit *visit) {
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, visit->wanted.bytes, visit->wanted.length);
    reader.nodes_left = UINT32_MAX;
    while (error == 0 && reader.at < reader.end) {
        struct gs_pg_parameters name = {.count = 0};
        PGresult *row = NULL;
        gs_pg_add_slice(&name, gs_read_bin(&reader, SIZE_MAX));
        gs_pg_add_slice(&name, gs_read_bin(&reader, SIZE_MAX));
        error = gs_pg_link_run(link, "kept_state", &name, &row);
        error = error != 0 ? error : PQntuples(row) == 1 ? visit_state(visit, row) : GS_ECORRUPT;
        PQclear(row);
    }
    return error;
}

int gs_pg_each_row(struct gs_pg_link *link, const char *name, const struct gs_pg_parameters *parameters,
                   int (*row)(void *context, const PGresult *row), void *context, uint64_t *ret_count) {
    uint64_t count = 0;
    int error = gs_pg_link_send(link, name, parameters);
    if (error == 0 && PQsetSingleRowMode(link->conn) == 0) {
        error = gs_pg_link_lose(link, "the connection is in an unexpected protocol state");
    }
    while (error == 0) {
        PGresult *result = NULL;
        error = gs_pg_link_next(link, &result);
        if (error != 0 || result == NULL) {
            break;
        }
        ExecStatusType status = PQresultStatus(result);
        if (status == PGRES_SINGLE_TUPLE) {
            error = row(context, result);
            count++;
        } else if (status != PGRES_TUPLES_OK) {
            error = gs_pg_link_refused(link, result);
        }
        PQclear(result);
    }
    if (error != 0) {
        gs_pg_link_close(link);
    }
    *ret_count = count;
    return error;
}

static int walk(struct gs_postgres *postgres, const char *name, struct visit *visit,
                int (*row)(void *context, const PGresult *row), uint64_t *ret_count) {
    int error = gs_pg_connect(postgres, NULL);
    postgres->link.sqlstate[0] = '\0';
    error = error != 0 ? error : gs_pg_each_row(&postgres->link, name, NULL, row, visit, ret_count);
    return error == GS_EIO ? gs_pg_trouble(postgres, error) : error;
}

int gs_postgres_visit_kept(struct gs_store *store, const struct gs_kept_visitor *visitor, struct gs_problem *problem) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    struct visit visit = {.last = postgres->next_position - 1, .visitor = visitor, .problem = problem};
    uint64_t count = 0;
    int error = walk(postgres, "kept_checkpoint", &visit, visit_checkpoint, &count);
    if (error == 0 && count == 0) {
        return GS_ENOTFOUND;
    }
    if (error == 0) {
        error = walk(postgres, "kept_entries", &visit, visit_entries, &count);
    }
    gs_buffer_close(&visit.room);
    if (visitor->wants_bytes == NULL) {
        return error == 0 ? walk(postgres, "kept_states", &visit, visit_state, &count) : error;
    }
    error = error == 0 ? walk(postgres, "kept_marks", &visit, visit_marks, &count) : error;
    error = error == 0 && visit.wanted.length > 0 ? visit_wanted(&postgres->link, &visit) : error;
    gs_buffer_close(&visit.wanted);
    return error;
}

/* Stores of earlier releases lack `marks` or `body`. Those names then refer to the outer NULL. */
#define NEWEST_STATES                                                                    \
    "SELECT found.* FROM (SELECT NULL::bytea AS marks, NULL::bytea AS body) AS absent, " \
    "LATERAL (" GS_PG_STATE_OF_EACH("DESC") ") AS found"

int gs_pg_read_kept(struct gs_pg_link *link, const struct gs_log_span *span, const struct gs_kept_visitor *visitor,
                    struct gs_problem *problem) {
    struct visit visit = {.last = span->last, .visitor = visitor, .problem = problem};
    PGresult *pieces = NULL;
    uint64_t count = 0;
    int error = gs_pg_each_row(link, "kept_checkpoint", NULL, visit_checkpoint, &visit, &count);
    if (error == 0 && count == 0) {
        return GS_ENOTFOUND;
    }
    error = error != 0 ? error : gs_pg_each_row(link, "kept_entries", NULL, visit_entries, &visit, &count);
    gs_buffer_close(&visit.room);
    error = error != 0 ? error : gs_pg_link_query(link, "SELECT to_regproc('joined_pieces')", &pieces);
    if (error == 0) {
        error =
            gs_pg_link_prepare(link, "", PQgetisnull(pieces, 0, 0) ? NEWEST_STATES : GS_PG_WITH_PIECES(NEWEST_STATES));
    }
    PQclear(pieces);
    const int wait_ms = link->wait_ms;
    link->wait_ms = -1; /* the server may sort the whole table first */
    error = error != 0 ? error : gs_pg_each_row(link, "", NULL, visit_state, &visit, &count);
    link->wait_ms = wait_ms;
    return error;
}

int gs_postgres_forget_kept(struct gs_store *store) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    int error = gs_pg_connect(postgres, NULL);
    if (error == 0) {
        postgres->checkpoint = (struct gs_pg_checkpoint){0};
        error = gs_pg_clear_tables(&postgres->link, GS_PG_CHECKPOINT_TABLES);
    }
    return error != 0 ? gs_pg_trouble(postgres, GS_ESTORE) : 0;
}

struct census {
    struct gs_shard scope;
    uint64_t position, sum;
};

static int add_to_census(void *context, const PGresult *row) {
    struct census *census = context;
    if (!gs_is_foreign(census->scope, gs_pg_bytes(row, 0, 0), gs_pg_bytes(row, 0, 1))) {
        census->sum += gs_census_term(gs_pg_bytes(row, 0, 0), gs_pg_bytes(row, 0, 1), gs_pg_number(row, 0, 2));
    }
    census->position = gs_pg_number(row, 0, 3);
    return 0;
}

int gs_postgres_read_census(struct gs_store *store, struct gs_shard scope, uint64_t *ret_position, uint64_t *ret_sum) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    struct census census = {.scope = scope};
    uint64_t count = 0;
    int error = gs_pg_connect(postgres, NULL);
    for (int attempt = 0; gs_pg_step_is_due(&postgres->link, attempt, &error); attempt++) {
        error = gs_pg_link_command(&postgres->link, "SELECT FROM aggregates, projection LIMIT 0");
    }
    error = error != 0 ? error : gs_pg_each_row(&postgres->link, "census", NULL, add_to_census, &census, &count);
    if (error != 0) { /* while the index is locked, it counts as empty, and the caller reads the log instead */
        *ret_position = *ret_sum = 0;
        return error == GS_EIO && gs_pg_link_is_blocked(&postgres->link) ? 0 : gs_pg_trouble(postgres, GS_ESTORE);
    }
    *ret_position = census.position;
    *ret_sum = census.sum;
    return 0;
}
