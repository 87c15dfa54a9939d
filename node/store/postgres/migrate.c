#include "node/store/audit/postgres_convert.h"
#include "node/store/engines.h"
#include "node/store/layout.h"
#include "node/store/migration.h"
#include "node/store/postgres/fence.h"
#include "node/store/postgres/impl.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* One number that `sql` selects. */
static int query_number(struct gs_pg_link *link, const char *sql, long *ret_number) {
    PGresult *result = NULL;
    int error = gs_pg_link_query(link, sql, &result);
    if (error == 0) {
        *ret_number = PQntuples(result) == 1 ? strtol(PQgetvalue(result, 0, 0), NULL, 10) : -1;
        PQclear(result);
    }
    return error;
}

/* The schema's version: 0 when there is none yet, −1 when it is not ours. */
static int schema_version(struct gs_pg_link *link, long *ret_version) {
    return query_number(link,
                        "SELECT CASE WHEN to_regclass('global_state.schema_migrations') IS NOT NULL THEN 1 "
                        "WHEN EXISTS (SELECT FROM pg_class WHERE relnamespace = to_regnamespace('global_state')) "
                        "THEN -1 ELSE 0 END",
                        ret_version);
}

static int read_version(struct gs_pg_link *link, long *ret_version) {
    long version = 0;
    int error = schema_version(link, &version);
    if (error == 0 && version > 0) {
        error = query_number(link, "SELECT coalesce(max(version), 0) FROM global_state.schema_migrations", &version);
    }
    if (error != 0) {
        return error;
    }
    if (version < 0) {
        (void)snprintf(link->trouble, sizeof link->trouble, "the schema global_state belongs to another program");
        return GS_EINVAL;
    }
    if (version > (long)gs_postgresql_migration_count) {
        (void)snprintf(link->trouble, sizeof link->trouble,
                       "the schema global_state was created by a newer program: its version is %ld, and this program "
                       "supports up to %zu",
                       version, gs_postgresql_migration_count);
        return GS_EVERSION;
    }
    *ret_version = version;
    return 0;
}

/* Until the audit entries have moved, audit_log lacks some of them. A node can do the conversion's later stages. */
static int check_converted(struct gs_pg_link *link) {
    bool is_converting = false;
    const int error = link->is_compact ? gs_audit_postgres_is_converting(link, &is_converting) : 0;
    if (error == 0 && is_converting) {
        (void)snprintf(link->trouble, sizeof link->trouble,
                       "the conversion to the compact layout has not finished; run globalstate compact again");
        return GS_EINVAL;
    }
    return error;
}

int gs_pg_check_usable(struct gs_pg_link *link, long *ret_version) {
    int error = gs_pg_check_finished(link);
    error = error != 0 ? error : read_version(link, ret_version);
    error = error != 0 ? error : gs_pg_layout_read(link);
    return error != 0 ? error : check_converted(link);
}

int gs_pg_schema_check(struct gs_pg_link *link) {
    long version = 0;
    int error = gs_pg_check_finished(link);
    error = error != 0 ? error : read_version(link, &version);
    return error == GS_EVERSION ? 0 : error;
}

int gs_postgres_find(const char *url, bool *ret_is_current, struct gs_problem *problem) {
    struct gs_pg_link link = {.conn = NULL};
    long version = 0;
    int error = gs_pg_session_open(&link, url, "globalstate");
    error = error != 0 ? error : gs_pg_check_finished(&link);
    error = error != 0 ? error : read_version(&link, &version);
    gs_pg_link_close(&link);
    if (error != 0) {
        /* libpq has no code for a server that target_session_attrs rejects. */
        const bool is_read_only = strstr(link.trouble, "read-only") != NULL || strstr(link.trouble, "writable") != NULL;
        return gs_problem_set(problem, error, NULL, "PostgreSQL: %s",
                              is_read_only
                                  ? "the server is read-only; if it is a replica, let it catch up and then promote it"
                                  : link.trouble);
    }
    if (version == 0) {
        return GS_ENOTFOUND;
    }
    *ret_is_current = version == (long)gs_postgresql_migration_count;
    return 0;
}

static int make_schema(struct gs_pg_link *link) {
    long exists = 0;
    const char *layout = gs_layout_chosen();
    if (strcmp(layout, "plain") != 0 && strcmp(layout, "compact") != 0) {
        (void)snprintf(link->trouble, sizeof link->trouble, GS_LAYOUT_SETTING " must be plain or compact");
        return GS_EINVAL;
    }
    int error = query_number(link, "SELECT (to_regnamespace('global_state') IS NOT NULL)::int", &exists);
    if (error == 0 && exists == 0) {
        error = gs_pg_link_command(link, "CREATE SCHEMA global_state");
    }
    if (error == 0) {
        error = gs_pg_link_command(link, GS_PG_CREATE_MIGRATIONS);
    }
    return error;
}

static int run_migration(struct gs_pg_link *link, const struct gs_migration *migration) {
    size_t size = strlen(migration->sql) + strlen(migration->name) + 200;
    char *sql = malloc(size);
    (void)snprintf(sql, size, "%s;\nINSERT INTO schema_migrations (version, name) VALUES (%d, '%s')", migration->sql,
                   migration->version, migration->name);
    int error = gs_pg_link_command(link, sql);
    free(sql);
    if (error == GS_EIO) {
        char trouble[GS_PG_TROUBLE_MAX];
        (void)snprintf(trouble, sizeof trouble, "migration %.40s: %.140s", migration->name, link->trouble);
        memcpy(link->trouble, trouble, sizeof trouble);
    }
    return error;
}

/* GS_EBUSY if a long transaction that a takeover would not terminate has locked one of the tables. The server hides the
 * age of another role's transactions. Autovacuum, which has no role, yields to a migration. */
static int find_blocker(struct gs_pg_link *link) {
    return gs_pg_find_blocker(link, "the migration of the schema",
                              "granted AND application_name NOT LIKE 'globalstate %" GS_PG_FENCE_MARK "%' "
                              "AND coalesce(xact_start < now() - interval '1 s', true)");
}

int gs_pg_migration_check(struct gs_pg_link *link) {
    long version = 0;
    int error = read_version(link, &version);
    if (error == 0 && version < (long)gs_postgresql_migration_count) {
        return find_blocker(link);
    }
    return error == GS_EVERSION ? 0 : error;
}

/* Other readers queue behind a lock request, so the timeout is short. It exceeds the default deadlock_timeout, after
 * which the server cancels an autovacuum that is in the way. */
static int run_pending(struct gs_pg_link *link, size_t version) {
    int error = gs_pg_link_command(link, "BEGIN; SET LOCAL lock_timeout = 2000");
    link->wait_ms = -1; /* an index over a log of any length */
    for (size_t i = version; error == 0 && i < gs_postgresql_migration_count; i++) {
        error = run_migration(link, &gs_postgresql_migrations[i]);
    }
    if (error == 0 && version == 0 && strcmp(gs_layout_chosen(), "compact") == 0) {
        error = gs_pg_layout_make_compact(link);
    }
    error = error != 0 ? error : gs_pg_link_command(link, "SELECT pass_on_ownership(); COMMIT");
    link->wait_ms = 0;
    const bool is_blocked = error == GS_EIO && gs_pg_link_is_blocked(link);
    if (is_blocked && gs_pg_link_command(link, "ROLLBACK") == 0) {
        (void)find_blocker(link); /* only for the message */
    }
    return is_blocked ? GS_ESTORE : error;
}

int gs_pg_migrate(struct gs_pg_link *link) {
    long version = 0;
    int error = read_version(link, &version);
    if (error == 0 && version == 0) {
        error = make_schema(link);
    }
    return error == 0 && version < (long)gs_postgresql_migration_count ? run_pending(link, (size_t)version) : error;
}
