/* Converts an existing database to the compact layout. One transaction replaces the tables. The later stages fill them
 * in steps, and find their progress in the database, so the conversion continues after any interruption. */
#include "node/store/audit/postgres_convert.h"
#include "node/store/engines.h"
#include "node/store/migration.h"
#include "node/store/postgres/impl.h"
#include "node/store/postgres/split.h"
#include "node/store/segments.h"
#include "node/store/split.h"

#include <stdio.h>
#include <string.h>

#define DAMAGED "the log or a checkpoint is damaged; run globalstate verify"

/* Does one step. */
typedef int (*step_fn)(struct gs_postgres *postgres, uint64_t *ret_done, uint64_t *ret_total, bool *ret_more);

/* A standby would terminate this session, and serve with the statements of the layout that it has found. */
static int check_standbys(struct gs_postgres *postgres) {
    uint32_t count = 0;
    const int error = gs_postgres_split.count_standbys(&postgres->base, &count);
    if (error == 0 && count > 0) {
        (void)snprintf(postgres->link.trouble, sizeof postgres->link.trouble,
                       "the database is in use by a running standby; stop all processes of the region first");
        return GS_EBUSY;
    }
    return error;
}

/* Frees the names of the node's objects, in a transaction that must be rolled back. A scratch schema would need a
 * privilege on the database, which the node's role may lack. */
static const char begin_scratch[] =
    "BEGIN; SET LOCAL jit = off; DO $$ BEGIN EXECUTE (SELECT string_agg(command, ';') FROM ("
    "SELECT format('ALTER TABLE global_state.%I RENAME TO table_%s', relname, oid), relowner FROM pg_class WHERE "
    "relnamespace = 'global_state'::regnamespace AND relkind IN ('r', 'p', 'v', 'i', 'I', 'S') AND NOT relispartition "
    "UNION ALL SELECT format('ALTER FUNCTION %s RENAME TO function_%s', oid::regprocedure, oid), proowner FROM pg_proc "
    "WHERE pronamespace = 'global_state'::regnamespace AND prokind = 'f') AS own (command, owner) "
    "WHERE pg_has_role(owner, 'USAGE')); END $$; " GS_PG_CREATE_MIGRATIONS;

/* Appends the fingerprints of what the migrations create. Each version counts, because a migration leaves a large table
 * as it is. The migrations give a new database other event tables than one that they upgrade. */
static int describe_migrations(struct gs_pg_link *link, bool is_new, struct gs_buffer *fingerprints) {
    int error = gs_pg_link_command(link, begin_scratch);
    if (error == 0 && is_new) {
        error = gs_pg_link_command(link, "INSERT INTO schema_migrations VALUES (1, '')");
    }
    for (size_t i = 0; error == 0 && i < gs_postgresql_migration_count; i++) {
        PGresult *rows = NULL;
        error = gs_pg_link_command(link, gs_postgresql_migrations[i].sql);
        error = error != 0 ? error : gs_pg_link_query(link, gs_objects_migrations[0].sql, &rows);
        for (int row = 0; row < PQntuples(rows); row++) {
            gs_buffer_text(fingerprints, PQgetvalue(rows, row, 1));
        }
        PQclear(rows);
    }
    return error != 0 ? error : gs_pg_link_command(link, "ROLLBACK");
}

/* Begins the conversion's transaction. GS_EINVAL if it would lose anything that the migrations do not create. */
static int begin_if_lossless(struct gs_pg_link *link, void (*name_loss)(const char *text)) {
    struct gs_buffer known = {0};
    PGresult *rows = NULL;
    int error = describe_migrations(link, true, &known);
    error = error != 0 ? error : describe_migrations(link, false, &known);
    gs_buffer_byte(&known, '\0');
    error = error != 0 ? error : gs_pg_link_command(link, "BEGIN; SET LOCAL jit = off; LOCK event_store, audit_log");
    error = error != 0 ? error : gs_pg_link_query(link, gs_objects_migrations[0].sql, &rows);
    for (int row = 0; row < PQntuples(rows); row++) {
        if (strstr((const char *)known.bytes, PQgetvalue(rows, row, 1)) == NULL) {
            name_loss(PQgetvalue(rows, row, 0));
            (void)snprintf(link->trouble, sizeof link->trouble,
                           "nothing was converted; undo the listed additions and changes, or keep the plain layout");
            error = GS_EINVAL;
        }
    }
    PQclear(rows);
    gs_buffer_close(&known);
    return error;
}

static int replace_tables(struct gs_postgres *postgres, void (*name_loss)(const char *text)) {
    struct gs_pg_link *link = &postgres->link;
    link->wait_ms = -1; /* dropping large files can take long */
    int error = begin_if_lossless(link, name_loss);
    error = error != 0 ? error : gs_pg_layout_make_compact(link);
    error = error != 0 ? error : gs_pg_link_command(link, "SELECT pass_on_ownership(); COMMIT");
    link->wait_ms = 0;
    if (error == 0) {
        gs_pg_link_close(link); /* its prepared statements are those of the plain layout */
    }
    return error != 0 ? error : gs_pg_connect(postgres, NULL);
}

static int move_audit_entries(struct gs_postgres *postgres, uint64_t *ret_done, uint64_t *ret_total, bool *ret_more) {
    return gs_audit_postgres_convert_step(&postgres->link, ret_done, ret_total, ret_more);
}

static int rebuild_events(struct gs_postgres *postgres, uint64_t *ret_done, uint64_t *ret_total, bool *ret_more) {
    const int error = gs_pg_project(&postgres->projector, postgres->url, NULL, ret_more);
    (void)snprintf(postgres->link.trouble, sizeof postgres->link.trouble, "%s",
                   error == GS_ECORRUPT ? DAMAGED : postgres->projector.link.trouble);
    *ret_done = postgres->projector.position;
    *ret_total = postgres->base.stored;
    return error;
}

static int write_segments(struct gs_postgres *postgres, uint64_t *ret_done, uint64_t *ret_total, bool *ret_more) {
    struct gs_segment_step step = {0};
    const int error = gs_store_write_segment(&postgres->base, GS_SEGMENTS_ALL, &step);
    (void)snprintf(postgres->link.trouble, sizeof postgres->link.trouble, "%.*s", GS_PG_TROUBLE_MAX - 1,
                   error == GS_ECORRUPT ? DAMAGED : postgres->base.trouble);
    *ret_done = step.position;
    *ret_total = postgres->base.stored;
    *ret_more = step.more;
    return error;
}

static int run_stage(struct gs_postgres *postgres, const char *stage, const char *unit, step_fn step,
                     const struct gs_copy_progress *progress) {
    int error = 0;
    for (bool more = true; error == 0 && more;) {
        uint64_t done = 0, total = 0;
        error = step(postgres, &done, &total, &more);
        if (error == 0 && total > 0) {
            progress->report(progress->context, stage, unit, more ? done : total, total);
        }
    }
    return error;
}

/* The log's newest rows are at the end of their files, so only a rewrite returns the space before them. */
static int release_space(struct gs_pg_link *link) {
    const int error = gs_pg_link_command_long(link, "VACUUM FULL delta_log, event_versions");
    return error != 0 ? error : gs_pg_layout_analyze(link);
}

static int fill_tables(struct gs_postgres *postgres, const struct gs_copy_progress *progress) {
    int error = run_stage(postgres, "moving the audit log", "entries", move_audit_entries, progress);
    error =
        error != 0 ? error : run_stage(postgres, "rebuilding the event tables", "records", rebuild_events, progress);
    error = error != 0 ? error : run_stage(postgres, "compressing the log", "records", write_segments, progress);
    return error != 0 ? error : release_space(&postgres->link);
}

int gs_postgres_compact(const char *url, const struct gs_copy_progress *progress, void (*name_loss)(const char *text),
                        struct gs_problem *problem) {
    struct gs_store *store = NULL;
    int error = gs_postgres_open_converting(url, &store, problem);
    if (error != 0) {
        return error;
    }
    struct gs_postgres *postgres = gs_postgres_of(store);
    error = check_standbys(postgres);
    if (error == 0 && !postgres->link.is_compact) {
        error = replace_tables(postgres, name_loss);
    }
    const bool has_begun = error == 0;
    error = error != 0 ? error : fill_tables(postgres, progress);
    if (error != 0 && gs_pg_link_is_blocked(&postgres->link) && gs_pg_link_command(&postgres->link, "ROLLBACK") == 0) {
        (void)gs_pg_find_blocker(&postgres->link, "the conversion", "granted");
    }
    if (error != 0) {
        (void)gs_pg_trouble(postgres, error);
        gs_problem_set(problem, error, NULL, "PostgreSQL: %s%s", store->trouble,
                       has_begun ? "; run this command again to continue the conversion" : "");
    }
    store->methods->close(store);
    return error;
}
