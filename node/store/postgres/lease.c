/* One node a database. The lease is an advisory lock of the session that appends: the server drops it with the session,
 * however that ends, and as appends go over no other connection, whoever has lost it cannot write. The epoch in the
 * table `lease` is raised with every lock and carried by every commit: it tells in the log who wrote what, and a commit
 * of an older epoch inserts nothing, also where the lock is not known (a standby that was promoted). */
#include "node/store/engines.h"
#include "node/store/postgres/impl.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* "gs" and the lease: two numbers, so that other programs' locks in this database are unlikely to meet it. */
#define LOCK_KEYS "26483, 1"
#define OWN_SESSION_HAS_LOCK                                                 \
    "pg_locks JOIN pg_stat_activity USING (pid) WHERE " GS_PG_IS_WRITER_LOCK \
    " AND application_name = current_setting('application_name')"

static int query_text(struct gs_pg_link *link, const char *sql, char *ret_text, size_t size) {
    PGresult *result = NULL;
    int error = gs_pg_link_query(link, sql, &result);
    if (error == 0) {
        (void)snprintf(ret_text, size, "%s", PQntuples(result) > 0 ? PQgetvalue(result, 0, 0) : "");
        PQclear(result);
    }
    return error;
}

/* Who has it, for a person. */
static int name_holder(struct gs_postgres *postgres) {
    struct gs_pg_link *link = &postgres->link;
    char own[GS_PG_HOLDER_MAX];
    char holder[GS_PG_HOLDER_MAX] = "";
    char exists[8] = "";
    int error = query_text(link, "SELECT to_regclass('global_state.lease') IS NOT NULL", exists, sizeof exists);
    if (error == 0 && strcmp(exists, "t") == 0) {
        error = query_text(
            link,
            "SELECT holder || ' since ' || to_char(since, 'YYYY-MM-DD\"T\"HH24:MI:SS\"Z\"') FROM global_state.lease",
            holder, sizeof holder);
    }
    if (error == GS_ESTORE) {
        return error;
    }
    gs_pg_name_process(own);
    postgres->is_taken = holder[0] != '\0' && strncmp(holder, own, strlen(own)) != 0;
    (void)snprintf(link->trouble, sizeof link->trouble, "the database is in use by %s",
                   holder[0] != '\0' ? holder : "another process");
    return GS_EBUSY;
}

/* Sessions of ours that the server still believes in would keep us out until its time-outs. They are known by their
 * name: of a connection that was lost while it took the lock, nothing else is known here. */
static int end_own_sessions(struct gs_postgres *postgres) {
    return gs_pg_link_command(&postgres->link, "SELECT pg_terminate_backend(pid) FROM " OWN_SESSION_HAS_LOCK);
}

bool gs_pg_lease_is_own(struct gs_postgres *postgres) {
    char sql[512];
    char own[8] = "";
    (void)snprintf(sql, sizeof sql,
                   "SELECT EXISTS (SELECT FROM " OWN_SESSION_HAS_LOCK
                   ") OR (SELECT epoch FROM global_state.lease) = %llu",
                   (unsigned long long)postgres->epoch);
    return query_text(&postgres->link, sql, own, sizeof own) == 0 && strcmp(own, "t") == 0;
}

static _Atomic bool idle_locks_expire;

void gs_postgres_expire_idle_locks(void) {
    idle_locks_expire = true;
}

/* Behind a pooler or proxy, the server's keepalives do not detect that the node's machine has failed. PostgreSQL 13 has
 * only the first of these settings. */
static int limit_idle_time(struct gs_pg_link *link) {
    return gs_pg_link_command(link, "SELECT set_config(name, '25s', false) FROM pg_settings "
                                    "WHERE name IN ('idle_in_transaction_session_timeout', 'idle_session_timeout')");
}

void gs_pg_lease_watch(struct gs_postgres *postgres) {
    if (idle_locks_expire && !postgres->expires_when_idle) {
        postgres->expires_when_idle = true;
        if (postgres->link.conn != NULL && limit_idle_time(&postgres->link) != 0) {
            gs_pg_link_close(&postgres->link); /* the next session sets the limit when it takes the lock */
        }
    }
}

int gs_pg_lease_lock(struct gs_postgres *postgres) {
    static const struct timespec pause = {.tv_nsec = 100 * 1000 * 1000};
    for (int waited_ms = 0;; waited_ms += 100) {
        char locked[8] = "";
        int error = query_text(&postgres->link, "SELECT pg_try_advisory_lock(" LOCK_KEYS ")", locked, sizeof locked);
        if (error != 0 || strcmp(locked, "t") == 0) {
            return error == 0 && postgres->expires_when_idle ? limit_idle_time(&postgres->link) : error;
        }
        if (waited_ms >= GS_PG_LEASE_WAIT_MS) {
            return name_holder(postgres);
        }
        if (waited_ms == 0) {
            error = end_own_sessions(postgres);
        }
        if (error == GS_ESTORE) {
            return error;
        }
        (void)nanosleep(&pause, NULL);
    }
}

void gs_pg_name_process(char ret_name[GS_PG_HOLDER_MAX]) {
    char host[65] = "";
    (void)gethostname(host, sizeof host - 1);
    for (char *at = host; *at != '\0'; at++) {
        if (*at == '\'' || *at == '\\' || (unsigned char)*at > '~') {
            *at = '-';
        }
    }
    (void)snprintf(ret_name, GS_PG_HOLDER_MAX, "process %ld on host %s", (long)getpid(), host);
}

/* This commit also waits, where replication is synchronous, until everything before it is replicated: what a lost
 * connection left behind counts as stored only after that. */
int gs_pg_lease_raise(struct gs_postgres *postgres) {
    char name[GS_PG_HOLDER_MAX];
    char sql[400];
    PGresult *result = NULL;
    gs_pg_name_process(name);
    (void)snprintf(sql, sizeof sql,
                   "UPDATE lease SET epoch = epoch + 1, holder = '%s', since = now() "
                   "RETURNING epoch, pg_backend_pid(), xmin",
                   name);
    int error = gs_pg_link_query(&postgres->link, sql, &result);
    if (error != 0) {
        return error;
    }
    unsigned long long epoch = 0;
    if (PQntuples(result) == 1 && sscanf(PQgetvalue(result, 0, 0), "%llu", &epoch) == 1 &&
        sscanf(PQgetvalue(result, 0, 1), "%d", &postgres->backend_pid) == 1) {
        postgres->epoch = epoch;
        postgres->lease_xmin = strtoull(PQgetvalue(result, 0, 2), NULL, 10);
    } else {
        (void)snprintf(postgres->link.trouble, sizeof postgres->link.trouble,
                       "the table global_state.lease is damaged");
        error = GS_ECORRUPT;
    }
    PQclear(result);
    return error;
}
