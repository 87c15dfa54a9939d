/* The lease store (node/store/lease.h): the tables active_lease and active_profile, on a connection of its own.
 *
 * No migration creates them, because a process must hold the lease before it migrates. Programs of all versions
 * share them, so their columns and the session names must not change. Each change is a single statement, so a frozen
 * client never holds a lock. Standbys write nothing: their sessions in pg_stat_activity show that they exist. */
#include "node/store/engines.h"
#include "node/store/lease.h"
#include "node/store/migration.h"
#include "node/store/postgres/fence.h"
#include "node/store/postgres/impl.h"
#include "node/store/postgres/shard.h"
#include "node/store/postgres/split.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { RESPONSE_MS = 3000, SERVER_NAME_MAX = 96, FIRST_SPLIT_VERSION = 12 };

#define SESSION_PREFIX GS_PG_LEASE_SESSION
#define IN_THIS_DATABASE "datname = current_database()"
#define FENCED_NAME "'^globalstate .*" GS_PG_FENCE_MARK "[0-9]+$'"
#define POLLER_NAME "'^" SESSION_PREFIX "([0-9]{1,9})" GS_PG_FENCE_MARK "([0-9]{1,18})$'" /* schema version, id */

struct postgres_lease {
    struct gs_lease_store base;
    struct gs_pg_link link;
    char *url; /* owned */
    uint64_t id;
    uint32_t lease_ms;
    char server[SERVER_NAME_MAX]; /* identifies the run of the server that the last connection reached */
    _Atomic uint64_t interrupts;
    uint64_t ignored_interrupts;
    bool has_shard; /* this connection has read `shard` and `split`; no split begins while it is open */
    struct gs_shard shard;
    struct gs_split_state split;
    bool is_candidate;
    PGresult *last_read; /* owned */
};

static const char create_table[] =
    "DO $$ BEGIN IF to_regclass('global_state.active_lease') IS NULL THEN "
    "PERFORM pg_advisory_xact_lock(26483, 2); "
    "IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = 'global_state') THEN CREATE SCHEMA global_state; END "
    "IF; " GS_PG_CREATE_MIGRATIONS "; "
    "CREATE TABLE IF NOT EXISTS global_state.active_lease (only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row), "
    "epoch bigint NOT NULL DEFAULT 0, changes bigint NOT NULL DEFAULT 0, holder bigint NOT NULL DEFAULT 0, "
    "holder_name text NOT NULL DEFAULT '', lease_ms bigint NOT NULL DEFAULT 0, successor bigint NOT NULL DEFAULT 0, "
    "backup_ms bigint NOT NULL DEFAULT 0); END IF; "
    "IF to_regclass('global_state.active_profile') IS NULL THEN PERFORM pg_advisory_xact_lock(26483, 2); "
    "CREATE TABLE IF NOT EXISTS global_state.active_profile ("
    "only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row), profile text NOT NULL); END IF; "
    "IF NOT EXISTS (SELECT FROM global_state.active_lease) THEN "
    "INSERT INTO global_state.active_lease DEFAULT VALUES ON CONFLICT DO NOTHING; END IF; END $$";

enum {
    EPOCH,
    CHANGES,
    HOLDER,
    LEASE_MS,
    HOLDER_NAME,
    STANDBYS,
    SUCCESSOR,
    CANDIDATE,
    OUTSIDERS,
    SCHEMA,
    BACKUP_MS,
    PROFILE
};

/* A standby polls several times a second, so a session that has been silent for a lease period is of a frozen process.
 * The newest program is the best candidate. */
static const char read_lease[] =
    "WITH schema AS (SELECT coalesce(max(version), 0)::bigint AS version FROM schema_migrations), "
    "sessions AS MATERIALIZED (SELECT pid, application_name AS name, state_change FROM pg_stat_activity "
    "WHERE " IN_THIS_DATABASE "), "
    "pollers AS (SELECT regexp_match(name, " POLLER_NAME ") AS part FROM sessions, active_lease "
    "WHERE coalesce(state_change > clock_timestamp() - greatest(lease_ms, 3000) * interval '1 ms', true)), "
    "standbys AS (SELECT DISTINCT part[1]::bigint AS version, part[2]::bigint AS id FROM pollers, schema, active_lease "
    "WHERE part[1]::bigint >= schema.version AND part[2]::bigint <> holder) "
    "SELECT epoch, changes, holder, lease_ms, holder_name, (SELECT count(*) FROM standbys), "
    "coalesce((SELECT id FROM standbys WHERE id = successor LIMIT 1), 0), "
    "coalesce((SELECT id FROM standbys ORDER BY version DESC, id LIMIT 1), 0), "
    "(SELECT count(*) FROM pg_locks JOIN sessions USING (pid) WHERE " GS_PG_IS_WRITER_LOCK " AND name !~ " FENCED_NAME
    "), (SELECT version FROM schema), backup_ms, (SELECT profile FROM active_profile) FROM active_lease";

/* A numeric $1 is the id of this process. Each statement returns one row if it has taken effect. */
static const struct {
    const char *name, *sql;
} statements[] = {
    {"read", read_lease},
    {"rename", "SELECT set_config('application_name', $1::text, false)"},
    {"claim", "UPDATE active_lease SET epoch = epoch + 1, changes = changes + 1, holder = $1::bigint, successor = 0, "
              "holder_name = $2::text, lease_ms = $3::bigint WHERE changes = $4::bigint RETURNING 1"},
    {"renew", "UPDATE active_lease SET changes = changes + 1 WHERE holder = $1::bigint RETURNING 1"},
    {"offer",
     "UPDATE active_lease SET changes = changes + 1, successor = $2::bigint WHERE holder = $1::bigint RETURNING 1"},
    {"release", "UPDATE active_lease SET changes = changes + 1, holder = 0, holder_name = '' WHERE holder = $1::bigint "
                "RETURNING 1"},
    {"record", "INSERT INTO active_profile (profile) SELECT $2::text FROM active_lease WHERE holder = $1::bigint "
               "FOR SHARE ON CONFLICT (only_row) DO UPDATE SET profile = excluded.profile RETURNING 1"},
    /* The row lock keeps a delayed statement from terminating the sessions of a later holder. */
    {"evict", "WITH held AS MATERIALIZED (SELECT holder FROM active_lease WHERE holder = $1::bigint FOR SHARE) "
              "SELECT (SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE " IN_THIS_DATABASE
              " AND application_name ~ " FENCED_NAME " AND application_name NOT LIKE '" SESSION_PREFIX "%' "
              "AND application_name NOT LIKE '%" GS_PG_FENCE_MARK "' || held.holder) FROM held"},
};

static struct postgres_lease *lease_of(struct gs_lease_store *store) {
    return (struct postgres_lease *)store;
}

/* After a failover, the other connections of this process may be waiting for a former primary that never responds. */
static int identify_server(struct postgres_lease *lease) {
    PGresult *result = NULL;
    int error = gs_pg_link_query(&lease->link, "SELECT pg_postmaster_start_time()", &result);
    if (error != 0) {
        return error;
    }
    const char *server = PQntuples(result) == 1 ? PQgetvalue(result, 0, 0) : "";
    gs_pg_fence.address = lease->link.address;
    if (strcmp(server, lease->server) != 0) {
        (void)snprintf(lease->server, sizeof lease->server, "%s", server);
        gs_pg_fence.generation++;
    }
    PQclear(result);
    return 0;
}

/* Only the name of a candidate matches POLLER_NAME, so holders of all versions ignore the other processes. */
static void name_session(const struct postgres_lease *lease, bool is_candidate, char ret_name[GS_PG_NAME_MAX]) {
    (void)snprintf(ret_name, GS_PG_NAME_MAX, SESSION_PREFIX "%u%s" GS_PG_FENCE_MARK "%llu",
                   (unsigned)gs_postgresql_migration_count, is_candidate ? "" : " unfit",
                   (unsigned long long)lease->id);
}

static int open_link(struct postgres_lease *lease, struct gs_pg_link *link, const char *name) {
    link->generation = &lease->interrupts;
    link->opened_generation = lease->ignored_interrupts;
    int error = gs_pg_link_connect(link, lease->url, name, gs_pg_fence.address);
    link->generation = NULL;
    return error != 0 ? error : gs_pg_session_check(link);
}

static int open_session(struct postgres_lease *lease) {
    struct gs_pg_link *link = &lease->link;
    char name[GS_PG_NAME_MAX];
    name_session(lease, lease->is_candidate, name);
    lease->has_shard = false;
    int error = open_link(lease, link, name);
    /* A statement that this side has stopped waiting for must not stay in the queue for the row. */
    error = error != 0 ? error : gs_pg_link_command(link, "SET lock_timeout = 2000; SET jit = off");
    error = error != 0 ? error : identify_server(lease);
    error = error != 0 ? error : gs_pg_schema_check(link);
    error = error != 0 ? error : gs_pg_link_command(link, create_table);
    for (size_t i = 0; i < sizeof statements / sizeof statements[0] && error == 0; i++) {
        error = gs_pg_link_prepare(link, statements[i].name, statements[i].sql);
    }
    return error == GS_EIO && strcmp(link->sqlstate, "42501") == 0 ? GS_EINVAL : error; /* a missing privilege */
}

static int fail(struct postgres_lease *lease, int error) {
    (void)snprintf(lease->base.trouble, sizeof lease->base.trouble, "PostgreSQL: %s",
                   lease->link.trouble[0] != '\0' ? lease->link.trouble : gs_error_message(error));
    gs_pg_link_close(&lease->link);
    return error == GS_EINVAL ? error : GS_ESTORE;
}

static int run(struct postgres_lease *lease, const char *name, const struct gs_pg_parameters *parameters,
               PGresult **ret_result) {
    int error = lease->link.conn == NULL ? open_session(lease) : 0;
    error = error != 0 ? error : gs_pg_link_run(&lease->link, name, parameters, ret_result);
    return error != 0 ? fail(lease, error) : 0;
}

static int change(struct postgres_lease *lease, const char *name, const struct gs_pg_parameters *parameters) {
    PGresult *result = NULL;
    int error = run(lease, name, parameters, &result);
    if (error == 0) {
        error = PQntuples(result) == 1 ? 0 : GS_EBUSY;
        PQclear(result);
    }
    return error;
}

static int change_as_holder(struct postgres_lease *lease, const char *name) {
    struct gs_pg_parameters parameters = {.count = 0};
    gs_pg_add_number(&parameters, lease->id);
    return change(lease, name, &parameters);
}

static void close_fence(void) {
    if (atomic_exchange(&gs_pg_fence.is_open, false)) {
        gs_pg_fence.generation++;
    }
}

/* The holder is exempt: it compares the shard when it opens the store, and its renewals must not wait for a migration.
 */
static int read_shard(struct postgres_lease *lease, uint64_t schema_version, struct gs_lease_row *row) {
    if (!lease->has_shard && row->holder != lease->id && !row->is_too_new) {
        int error = gs_pg_query_shard(&lease->link, schema_version, &lease->shard);
        if (error == 0 && schema_version >= FIRST_SPLIT_VERSION) {
            error = gs_pg_query_split(&lease->link, &lease->split);
        }
        if (error != 0 && error != GS_ENOTFOUND) {
            return fail(lease, error);
        }
        lease->has_shard = error == 0;
    }
    row->has_shard = lease->has_shard;
    row->shard = lease->shard;
    row->split = lease->split;
    return 0;
}

static int read_row(struct gs_lease_store *store, struct gs_lease_row *ret_row) {
    struct postgres_lease *lease = lease_of(store);
    PGresult *result = NULL;
    int error = run(lease, "read", NULL, &result);
    if (error != 0) {
        return error;
    }
    if (PQntuples(result) != 1) {
        PQclear(result);
        (void)snprintf(lease->link.trouble, sizeof lease->link.trouble, "the table global_state.active_lease is empty");
        return fail(lease, GS_ESTORE);
    }
    *ret_row = (struct gs_lease_row){
        .epoch = gs_pg_number(result, 0, EPOCH),
        .changes = gs_pg_number(result, 0, CHANGES),
        .holder = gs_pg_number(result, 0, HOLDER),
        .lease_ms = (uint32_t)gs_pg_number(result, 0, LEASE_MS),
        .standbys = (uint32_t)gs_pg_number(result, 0, STANDBYS),
        .successor = gs_pg_number(result, 0, SUCCESSOR),
        .candidate = gs_pg_number(result, 0, CANDIDATE),
        .backup_ms = gs_pg_number(result, 0, BACKUP_MS),
        .has_outsider = gs_pg_number(result, 0, OUTSIDERS) > 0,
        .is_too_new = gs_pg_number(result, 0, SCHEMA) > gs_postgresql_migration_count,
        .profile = PQgetvalue(result, 0, PROFILE),
    };
    (void)snprintf(ret_row->holder_name, sizeof ret_row->holder_name, "%s", PQgetvalue(result, 0, HOLDER_NAME));
    const uint64_t schema_version = gs_pg_number(result, 0, SCHEMA);
    PQclear(lease->last_read);
    lease->last_read = result;
    if (ret_row->holder != lease->id) {
        close_fence();
    }
    return read_shard(lease, schema_version, ret_row);
}

static int claim(struct gs_lease_store *store, const struct gs_lease_row *seen) {
    struct postgres_lease *lease = lease_of(store);
    struct gs_pg_parameters parameters = {.count = 0};
    char name[GS_PG_HOLDER_MAX];
    gs_pg_name_process(name);
    gs_pg_add_number(&parameters, lease->id);
    gs_pg_add_bytes(&parameters, name, strlen(name));
    gs_pg_add_number(&parameters, lease->lease_ms);
    gs_pg_add_number(&parameters, seen->changes);
    int error = change(lease, "claim", &parameters);
    return error == GS_EBUSY ? 0 : error;
}

/* Only a superuser may terminate a superuser's session. */
static int check_eviction(struct gs_pg_link *link) {
    static const char sql[] =
        "SELECT FROM pg_stat_activity JOIN pg_roles r ON r.oid = usesysid WHERE " IN_THIS_DATABASE
        " AND application_name ~ " FENCED_NAME " AND application_name NOT LIKE '" SESSION_PREFIX "%' "
        "AND current_setting('is_superuser') = 'off' "
        "AND (rolsuper OR NOT (pg_has_role(usesysid, 'USAGE') OR pg_has_role('pg_signal_backend', 'USAGE')))";
    PGresult *result = NULL;
    int error = gs_pg_link_query(link, sql, &result);
    if (error == 0 && PQntuples(result) > 0) {
        error = gs_pg_link_lose(link, "this role may not terminate the sessions of the active process");
    }
    PQclear(result);
    return error;
}

static int rehearse(struct gs_lease_store *store) {
    struct gs_pg_link link = {.wait_ms = RESPONSE_MS};
    int error = open_link(lease_of(store), &link, "globalstate lease rehearsal");
    error = error != 0 ? error : check_eviction(&link);
    error = error != 0 ? error : gs_pg_migration_check(&link);
    (void)snprintf(store->trouble, sizeof store->trouble, "%s", link.trouble);
    gs_pg_link_close(&link);
    return error == 0 || error == GS_EINVAL || error == GS_EBUSY ? error : GS_ESTORE;
}

static int set_candidate(struct gs_lease_store *store, bool is_candidate) {
    struct postgres_lease *lease = lease_of(store);
    struct gs_pg_parameters parameters = {.count = 0};
    char name[GS_PG_NAME_MAX];
    name_session(lease, is_candidate, name);
    gs_pg_add_bytes(&parameters, name, strlen(name));
    int error = change(lease, "rename", &parameters);
    if (error == 0) {
        lease->is_candidate = is_candidate;
    }
    return error;
}

static int renew(struct gs_lease_store *store) {
    return change_as_holder(lease_of(store), "renew");
}

static int evict(struct gs_lease_store *store) {
    int error = change_as_holder(lease_of(store), "evict");
    if (error == 0) {
        gs_pg_fence.is_open = true;
    }
    return error;
}

static int offer(struct gs_lease_store *store, uint64_t successor) {
    struct gs_pg_parameters parameters = {.count = 0};
    gs_pg_add_number(&parameters, lease_of(store)->id);
    gs_pg_add_number(&parameters, successor);
    return change(lease_of(store), "offer", &parameters);
}

static int record_profile(struct gs_lease_store *store, const char *profile) {
    struct gs_pg_parameters parameters = {.count = 0};
    gs_pg_add_number(&parameters, lease_of(store)->id);
    gs_pg_add_bytes(&parameters, profile, strlen(profile));
    return change(lease_of(store), "record", &parameters);
}

static int release(struct gs_lease_store *store) {
    struct postgres_lease *lease = lease_of(store);
    close_fence();
    lease->ignored_interrupts = lease->interrupts;
    return change_as_holder(lease, "release");
}

static void interrupt(struct gs_lease_store *store) {
    lease_of(store)->interrupts++;
}

static void close_lease(struct gs_lease_store *store) {
    struct postgres_lease *lease = lease_of(store);
    close_fence();
    gs_pg_link_close(&lease->link);
    PQclear(lease->last_read);
    free(lease->url);
    free(lease);
}

static const struct gs_lease_store_methods methods = {
    .read = read_row,
    .claim = claim,
    .rehearse = rehearse,
    .set_candidate = set_candidate,
    .renew = renew,
    .evict = evict,
    .offer = offer,
    .record_profile = record_profile,
    .release = release,
    .interrupt = interrupt,
    .close = close_lease,
};

void gs_postgres_open_lease(const char *url, uint64_t id, uint32_t lease_ms, struct gs_lease_store **ret_store) {
    struct postgres_lease *lease = calloc(1, sizeof *lease);
    lease->base.methods = &methods;
    lease->link.wait_ms = RESPONSE_MS;
    lease->url = strdup(url);
    lease->id = id;
    lease->lease_ms = lease_ms;
    gs_pg_fence.id = id;
    *ret_store = &lease->base;
}
