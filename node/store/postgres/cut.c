#include "node/store/index/rewind.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

#include <inttypes.h>
#include <stdio.h>

/* In a transaction, like the next one. */
static int delete_after(struct gs_postgres *postgres, uint64_t after, uint64_t projected) {
    char sql[512];
    (void)snprintf(sql, sizeof sql,
                   "DELETE FROM delta_log WHERE position > %" PRIu64
                   "; DELETE FROM event_versions WHERE position > %" PRIu64 "; "
                   "DELETE FROM log_subjects WHERE last_position > %" PRIu64 "; "
                   "UPDATE projection SET position = %" PRIu64 "; " GS_PG_WITNESS_REVOKE,
                   after, projected, after, projected);
    postgres->checkpoint = (struct gs_pg_checkpoint){0};
    int error = gs_pg_segments_cut(&postgres->link, after);
    error = error != 0 ? error : gs_pg_link_command(&postgres->link, sql);
    return error != 0 ? error : gs_pg_segments_show_heads(&postgres->link);
}

/* What was made of the log goes with its end: versions and vector clocks are counted from its beginning. */
static int forget_after(struct gs_postgres *postgres, uint64_t after) {
    int error = gs_pg_clear_tables(&postgres->link,
                                   "event_store, event_versions, aggregates, origins, " GS_PG_CHECKPOINT_TABLES);
    return error != 0 ? error : delete_after(postgres, after, 0);
}

static int append_kept(struct gs_postgres *postgres, uint64_t after, struct gs_slice kept, uint32_t count) {
    uint64_t last = 0;
    gs_vector_close(&postgres->chain.heads);
    int error = gs_pg_log_state(postgres, &last, &postgres->chain.heads);
    if (error == 0 && last != after) {
        error = GS_ECORRUPT;
    }
    postgres->next_position = after + 1;
    if (error == 0 && count > 0) {
        error = gs_chain_check(&postgres->chain, kept, count);
    }
    return error == 0 && count > 0 ? gs_pg_insert_links(postgres) : error;
}

int gs_postgres_clear(struct gs_store *store) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    int error = postgres->failed ? GS_EIO : gs_pg_connect(postgres, NULL);
    const char *log = postgres->link.is_compact ? "delta_log, log_segments, log_segment_origins" : "delta_log";
    postgres->link.wait_ms = -1; /* a log of any length */
    error = error == 0 ? gs_pg_link_command(&postgres->link, "BEGIN") : error;
    error = error == 0 ? gs_pg_segments_lock(postgres) : error;
    postgres->failed = true; /* what follows leaves nothing in memory that fits it */
    error = error == 0 ? gs_pg_clear_tables(&postgres->link, log) : error;
    error = error == 0 ? forget_after(postgres, 0) : error;
    error = error == 0 ? gs_pg_link_command(&postgres->link, "DELETE FROM log_base; COMMIT") : error;
    postgres->link.wait_ms = 0;
    if (error != 0) {
        gs_pg_link_close(&postgres->link); /* which undoes it, or it is done: the next open sees */
        return gs_pg_trouble(postgres, GS_ESTORE);
    }
    return 0;
}

int gs_postgres_forget_index(struct gs_store *store) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    struct gs_pg_link *link = &postgres->link;
    int error = postgres->failed ? GS_EIO : gs_pg_connect(postgres, NULL);
    error = error != 0 ? error : gs_pg_link_command(link, "BEGIN; DELETE FROM projection");
    error =
        error != 0 ? error : gs_pg_clear_tables(link, "event_store, event_versions, aggregates, origins, log_subjects");
    if (error == 0) {
        error = gs_pg_link_command(link, "INSERT INTO projection (position, written_at) VALUES (0, now()); COMMIT");
    }
    if (error != 0) {
        gs_pg_link_close(link); /* which undoes it */
        return gs_pg_trouble(postgres, GS_ESTORE);
    }
    return 0;
}

static int rewind_index(struct gs_postgres *postgres, const struct gs_rewind *rewind) {
    static const uint32_t types[] = {GS_PG_OID_TEXT, GS_PG_OID_TEXT, GS_PG_OID_INT8, GS_PG_OID_BYTEA};
    struct gs_buffer columns[4] = {{0}, {0}, {0}, {0}};
    struct gs_pg_parameters parameters = {.count = 0};
    uint32_t count = 0;
    for (const struct gs_rewound_aggregate *at = rewind->aggregates; at != NULL; at = at->next, count++) {
        gs_pg_put_text(&columns[0], at->type);
        gs_pg_put_text(&columns[1], at->id);
        gs_pg_put_int8(&columns[2], at->version);
        gs_pg_put_bytes(&columns[3], at->vector);
    }
    int error = gs_pg_link_run(&postgres->link, "join_by_index", NULL, NULL);
    for (int i = 0; error == 0 && i < 4; i++) {
        gs_pg_add_array(&parameters, &columns[i], count, types[i]);
    }
    error = error == 0 && count > 0 ? gs_pg_link_run(&postgres->link, "rewind_index", &parameters, NULL) : error;
    for (int i = 0; i < 4; i++) {
        gs_buffer_close(&columns[i]);
    }
    return error != 0 ? error : delete_after(postgres, rewind->after, rewind->after);
}

static int rewind_checkpoint(struct gs_pg_link *link, const struct gs_keep *keep) {
    char sql[256];
    (void)snprintf(sql, sizeof sql, GS_REWIND_CHECKPOINT_SQL, keep->position, keep->journals[GS_KEEP_IDEMPOTENCY].last,
                   keep->journals[GS_KEEP_LEDGER].last);
    int error = gs_pg_link_command(link, sql);
    error = error != 0 ? error : gs_pg_send_keep(link, NULL, keep);
    return error != 0 ? error : gs_pg_link_sync(link);
}

static int replace_end(struct gs_postgres *postgres, const struct gs_rewind *rewind, bool forgets_all) {
    struct gs_store *store = &postgres->base;
    int error = postgres->failed ? GS_EIO : gs_pg_connect(postgres, NULL);
    if (error == 0 &&
        (store->log_base.position > (forgets_all ? 0 : rewind->after) || rewind->after >= postgres->next_position)) {
        return GS_EINVAL;
    }
    postgres->link.wait_ms = -1; /* a log of any length */
    if (error == 0) {
        error = gs_pg_link_command(&postgres->link, "BEGIN");
    }
    error = error != 0 ? error : gs_pg_segments_lock(postgres);
    if (error == 0 && rewind->checkpoint != NULL) {
        error = rewind_checkpoint(&postgres->link, rewind->checkpoint);
    }
    if (error == 0) {
        error = forgets_all ? forget_after(postgres, rewind->after) : rewind_index(postgres, rewind);
    }
    if (error == 0) {
        error = append_kept(postgres, rewind->after, rewind->kept, rewind->count);
    }
    if (error == 0) {
        error = gs_pg_link_command(&postgres->link, "COMMIT");
    }
    postgres->link.wait_ms = 0;
    if (error != 0) {
        gs_pg_link_close(&postgres->link); /* which undoes it, or it is done: the next open sees */
        postgres->failed = true;
        return gs_pg_trouble(postgres, error == GS_ECHAIN || error == GS_ECORRUPT ? error : GS_ESTORE);
    }
    if (rewind->count > 0) {
        gs_chain_accept(&postgres->chain);
    }
    postgres->next_position = rewind->after + rewind->count + 1;
    postgres->projector.known = false;
    store->stored = rewind->after + rewind->count;
    store->projected = forgets_all ? 0 : rewind->after;
    return 0;
}

int gs_postgres_cut(struct gs_store *store, uint64_t after, struct gs_slice kept, uint32_t count) {
    return replace_end(gs_postgres_of(store), &(struct gs_rewind){.after = after, .kept = kept, .count = count}, true);
}

int gs_postgres_rewind(struct gs_store *store, const struct gs_rewind *rewind) {
    return replace_end(gs_postgres_of(store), rewind, false);
}
