/* Pieces of large checkpointed states (node/store/index/pieces.h). */
#include "node/store/sqlite/impl.h"

/* Of type, id, version, hash and bytes, binds as many as the statement takes. */
static int run(struct gs_sqlite *sqlite, enum gs_sqlite_statement which, const struct gs_keep_state *state,
               const struct gs_piece *piece) {
    sqlite3_stmt *statement = sqlite->statements[which];
    int result = gs_sqlite_bind_key(statement, state->type, state->id, state->version);
    if (result == SQLITE_OK && piece != NULL) {
        result = sqlite3_bind_blob(statement, 4, piece->hash, sizeof piece->hash, SQLITE_STATIC);
    }
    if (result == SQLITE_OK && piece != NULL && which == GS_SQLITE_PIECE_ADD) {
        result = sqlite3_bind_blob64(statement, 5, piece->bytes.bytes, piece->bytes.length, SQLITE_STATIC);
    }
    return gs_sqlite_execute(statement, result);
}

struct adding {
    const struct gs_keep_state *state;
    const struct gs_pieces *pieces;
};

static int add(struct gs_sqlite *sqlite, const void *context) {
    const struct adding *adding = context;
    int result = SQLITE_OK;
    for (uint32_t i = 0; result == SQLITE_OK && i < adding->pieces->count; i++) {
        const struct gs_piece *piece = &adding->pieces->pieces[i];
        result = run(sqlite, GS_SQLITE_PIECE_ADD, adding->state, piece);
        result = result == SQLITE_OK ? run(sqlite, GS_SQLITE_PIECE_USE, adding->state, piece) : result;
    }
    return result;
}

int gs_sqlite_add_pieces(struct gs_store *store, const struct gs_keep_state *state, const struct gs_pieces *pieces) {
    return gs_sqlite_write_behind(gs_sqlite_of(store), add, &(struct adding){.state = state, .pieces = pieces});
}

int gs_sqlite_write_pieces(struct gs_sqlite *sqlite, const struct gs_keep_state *state, struct gs_buffer *list) {
    struct gs_slice rest = gs_slice_make(state->state.bytes, state->state.length);
    int result = SQLITE_OK;
    while (result == SQLITE_OK && rest.length > 0) {
        struct gs_pieces pieces;
        gs_pieces_split(&rest, list, &pieces);
        result = add(sqlite, &(struct adding){.state = state, .pieces = &pieces});
    }
    return result;
}

int gs_sqlite_hold_pieces(struct gs_sqlite *sqlite, const struct gs_keep_state *state) {
    return run(sqlite, GS_SQLITE_PIECES_HOLD, state, NULL);
}

static int sweep(struct gs_sqlite *sqlite, const void *context) {
    (void)context;
    int result = sqlite3_bind_int(sqlite->statements[GS_SQLITE_PIECES_SWEEP], 1, GS_PIECES_AT_ONCE);
    return result == SQLITE_OK ? gs_sqlite_run(sqlite, GS_SQLITE_PIECES_SWEEP) : result;
}

int gs_sqlite_sweep_pieces(struct gs_store *store, bool *ret_more) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    sqlite3_stmt *loose = sqlite->statements[GS_SQLITE_PIECE_LOOSE];
    *ret_more = !sqlite->failed && sqlite3_step(loose) == SQLITE_ROW;
    (void)sqlite3_reset(loose); /* what cannot be read is not swept */
    return *ret_more ? gs_sqlite_write_behind(sqlite, sweep, NULL) : 0;
}

int gs_sqlite_join_pieces(sqlite3 *db, struct gs_slice list, struct gs_buffer *out) {
    sqlite3_stmt *find = NULL; /* prepared here: a store that is only looked at may be older than the table */
    int result = sqlite3_prepare_v2(db, "SELECT bytes FROM state_pieces WHERE hash = ?1", -1, &find, NULL);
    for (uint32_t i = 0; result == SQLITE_OK && i < gs_pieces_count(list); i++) {
        result = sqlite3_bind_blob(find, 1, gs_pieces_hash(list, i), GS_PIECE_HASH_SIZE, SQLITE_STATIC);
        if (result == SQLITE_OK && sqlite3_step(find) == SQLITE_ROW) {
            const void *bytes = sqlite3_column_blob(find, 0);
            gs_buffer_append(out, bytes, (size_t)sqlite3_column_bytes(find, 0));
        }
        result = result == SQLITE_OK ? sqlite3_reset(find) : result; /* repeats the error of the step */
    }
    (void)sqlite3_finalize(find);
    if (result != SQLITE_OK) {
        return gs_sqlite_error(result);
    }
    return gs_pieces_make(list, gs_slice_make(out->bytes, out->length)) ? 0 : GS_ECORRUPT;
}
