/* The PostgreSQL engine: what its files share. Private to them.
 *
 *   postgres/link.c      one connection, every wait bounded
 *   postgres/session.c   what a connection must be before it is used: version, durability, encoding, time-outs
 *   postgres/lease.c     one node a database
 *   postgres/active_lease.c, postgres/fence.c   which of several processes is that node
 *   postgres/migrate.c   the schema
 *   postgres/statement.c prepared statements, rows, heads
 *   postgres/append.c    commits, and what became of those whose answer was lost
 *   postgres/read.c      the reading methods
 *   postgres/open.c      from a URL to a store
 *   postgres/copy.c      values and rows for COPY
 *   postgres/project.c, postgres/event_rows.c   events by aggregate, written behind on a connection of its own
 *   postgres/reindex.c   … and what they begin with where the first ones are gone
 *   postgres/keep.c      states that are kept beside the log
 *   postgres/rewrite.c   data that is erased
 *   postgres/removal.c, postgres/aside.c   the rest of an erased aggregate
 *   postgres/history.c   readers of the past, a connection each
 *
 * A commit is one round trip: the inserts of its records go out in pipeline mode behind each other and end in one Sync,
 * which makes them one transaction. Commits go one after another on one connection. If that is lost, nobody knows
 * whether the commit under way was carried out; the next connection looks: the log is then either as it was before the
 * commit or as it is after it. Anything else means that another node wrote (G1: stop), or that the store went back. */
#ifndef GS_NODE_STORE_POSTGRES_IMPL_H
#define GS_NODE_STORE_POSTGRES_IMPL_H

#include "node/store/conversion.h"
#include "node/store/log/chain.h"
#include "node/store/log/row.h"
#include "node/store/postgres/compact/log_segments.h"
#include "node/store/postgres/dump_restore.h"
#include "node/store/postgres/layout.h"
#include "node/store/postgres/project.h"
#include "node/store/postgres/sampler.h"
#include "node/store/postgres/witness.h"
#include "node/store/postgres/yield.h"
#include "node/store/store.h"

enum {
    GS_PG_VERSION_MIN = 130000,
    GS_PG_LEASE_WAIT_MS = 3000, /* for the session of a node that was killed to be noticed by the server */
    GS_PG_LOCK_MS = 10000, /* a table that somebody keeps locked for longer: the statement fails, and is tried again */
    GS_PG_HOLDER_MAX = 160,
    GS_PG_READ_ROWS = 4096 /* of read_lacking, at most */
};

struct gs_pg_checkpoint {
    uint64_t low, position;             /* as in gs_keep */
    uint8_t hash[GS_LOG_CHECKSUM_SIZE]; /* of the row; successive checkpoints may have equal positions */
};

/* A restore (node/store/restore.h) and a conversion open databases that nobody else may use. */
enum gs_pg_purpose { GS_PG_TO_USE, GS_PG_TO_RESTORE, GS_PG_TO_CONVERT };

struct gs_postgres {
    struct gs_store base;
    struct gs_pg_link link;
    char *url;              /* owned */
    _Atomic uint64_t epoch; /* of our lease; 0 before the first; the projector's thread also reads it */
    int backend_pid;        /* of the session that holds it */
    uint64_t lease_xmin;    /* of the lease's row; a dump that is loaded under the running session changes it */
    char name[32];          /* of our sessions, for the server; no other store has it */
    /* The writer's account of the log: what it acknowledged. */
    struct gs_chain chain;
    uint64_t next_position;
    struct gs_pg_checkpoint checkpoint; /* the last that this store wrote; zero if none, or if it was deleted */
    struct gs_pg_checkpoint attempted;  /* the last that it sent, which may have committed without a response */
    /* Most stores have no pieces of large states, and need no round trip to sweep them after each checkpoint. */
    enum { GS_PG_PIECES_UNKNOWN, GS_PG_PIECES_NONE, GS_PG_PIECES_POSSIBLE } pieces;
    struct gs_pg_witness witness;
    struct gs_pg_projector projector; /* of the thread that calls `project` */
    struct gs_pg_sampler sampler;
    bool failed;        /* somebody else writes: nothing is written any more */
    int final_error;    /* a connection has found commits missing, or another writer, and no further one is made */
    bool probe_refused; /* the probe met a final error, and does not reconnect again */
    bool is_migration_blocked; /* by a lock, at the last attempt */
    bool is_taken;             /* another process held the writer's lock at the last attempt */
    enum gs_pg_purpose purpose;
    const char *dump;                       /* borrowed while the store is being opened; the dump to restore, or NULL */
    struct gs_pg_dump_restore dump_restore; /* of `dump` */
    bool expires_when_idle;                 /* see gs_pg_lease_watch */
};

struct gs_postgres *gs_postgres_of(struct gs_store *store);

/* postgres/session.c: GS_EINVAL names the setting that will not do; GS_ESTORE, GS_EIO. Details are in the link's
 * trouble. */
int gs_pg_session_check(struct gs_pg_link *link);
/* gs_pg_link_open, and then that check. The link stays open if the check fails. */
int gs_pg_session_open(struct gs_pg_link *link, const char *url, const char *name);
/* Refuses a connection behind which a pooler gives each transaction another session: locks and settings are not ours
 * there. Before anything is set. GS_EINVAL, GS_ESTORE, GS_EIO. */
int gs_pg_session_is_own(struct gs_pg_link *link, const char *url, const char *name);

/* Selects the advisory lock of the session that appends, in pg_locks. */
#define GS_PG_IS_WRITER_LOCK                                                                    \
    "locktype = 'advisory' AND classid = 26483 AND objid = 1 AND objsubid = 2 AND granted AND " \
    "database = (SELECT oid FROM pg_database WHERE datname = current_database())"
/* "process 4711 on host eu1", in ASCII and without characters that need quoting in SQL. */
void gs_pg_name_process(char ret_name[GS_PG_HOLDER_MAX]);

/* postgres/lease.c: makes this session the one that writes. GS_EBUSY names the holder in the link's trouble; GS_ESTORE,
 * GS_EIO. Before the schema exists there is nothing to be raised: two calls. */
int gs_pg_lease_lock(struct gs_postgres *postgres);
int gs_pg_lease_raise(struct gs_postgres *postgres);
/* Appends and probes call this. After gs_postgres_expire_idle_locks, the server then ends the session if it falls
 * silent. It must not do so earlier, because a recovery leaves the session idle for any length of time. */
void gs_pg_lease_watch(struct gs_postgres *postgres);
/* Nobody else has it: a session of ours that does not end yet holds the lock, or whoever does has written nothing. */
bool gs_pg_lease_is_own(struct gs_postgres *postgres);

/* postgres/clear.c: removes all rows of `tables`, a list with commas, or none of them. GS_ESTORE, GS_EIO. */
int gs_pg_clear_tables(struct gs_pg_link *link, const char *tables);
#define GS_PG_CHECKPOINT_TABLES "checkpoints, kept_entries, state_piece_uses, state_pieces, aggregate_states"

/* postgres/migrate.c: applies all pending migrations or none. GS_EINVAL (a schema of another program), GS_EVERSION
 * (newer), GS_ESTORE (with the link still open if a lock is in the way), GS_EIO. After an error, the caller closes the
 * link. */
int gs_pg_migrate(struct gs_pg_link *link);
/* The same errors without any change, and GS_EINVAL for an unfinished restore or conversion. The version of an absent
 * schema is 0. */
int gs_pg_check_usable(struct gs_pg_link *link, long *ret_version);
/* The same, except that a newer schema and an unfinished conversion are accepted. */
int gs_pg_schema_check(struct gs_pg_link *link);
/* Like gs_pg_schema_check, and GS_EBUSY if another session's locks may block a pending migration. */
int gs_pg_migration_check(struct gs_pg_link *link);
#define GS_PG_CREATE_MIGRATIONS                                                                                    \
    "CREATE TABLE IF NOT EXISTS global_state.schema_migrations (version integer PRIMARY KEY, name text NOT NULL, " \
    "applied_at timestamptz NOT NULL DEFAULT now())"

/* postgres/probe.c: gs_store_methods.watch. 0 or GS_ESTORE. */
int gs_postgres_probe(struct gs_store *store);

/* postgres/statement.c */
/* A row of the columns position, origin, first_seq, last_seq, checksum, record; it borrows from `result`. GS_ECORRUPT.
 */
int gs_pg_row_load(const PGresult *result, int index, struct gs_log_row *ret_row);
/* What is in the log: the position of its last record and, if asked for, every origin's head with its hash. */
int gs_pg_log_state(struct gs_postgres *postgres, uint64_t *ret_last_position, struct gs_vector *ret_heads);
/* Origins and seqs only: cheap. */
int gs_pg_log_seqs(struct gs_postgres *postgres, struct gs_vector *ret_heads);

/* postgres/open.c: a usable connection, if there is none. With it come the lease, and the check that what was
 * acknowledged is there; `ret_pending` (optional) tells whether the records that gs_chain_check saw last are.
 * GS_ESTORE, GS_EWENTBACK, GS_EBUSY (another node has taken over), GS_ECORRUPT, and at the first connection whatever
 * gs_store_open says. */
int gs_pg_connect(struct gs_postgres *postgres, bool *ret_pending);
/* Says in the store's `trouble` what the link said. Returns `error`, or GS_ESTORE if that was a lock timeout. */
int gs_pg_trouble(struct gs_postgres *postgres, int error);
/* The same, and also fills in `problem`. Does nothing if `error` is 0. */
int gs_pg_problem(struct gs_postgres *postgres, int error, struct gs_problem *problem);
/* gs_restore_methods.begin. The store does not reconnect. */
int gs_postgres_open_unfinished(const char *url, const char *dump, struct gs_store **ret_store,
                                struct gs_problem *problem);
/* Opens an existing store, even if its conversion to the compact layout is unfinished. */
int gs_postgres_open_converting(const char *url, struct gs_store **ret_store, struct gs_problem *problem);

/* postgres/restore.c: GS_EINVAL if the database is marked as unfinished, or the link's error. */
int gs_pg_check_finished(struct gs_pg_link *link);
/* Marks and empties the database, and loads `dump`, under the writer's lock. GS_EBUSY if it has a finished store, or
 * the error of the link or of gs_pg_dump_restore_begin. */
int gs_pg_begin_restore(struct gs_postgres *postgres);

/* postgres/base.c */
/* Reads the base into `ret_base` if there is one, on a writer's or a reader's connection. GS_ECORRUPT, or the link's
 * error. */
int gs_pg_read_base(struct gs_pg_link *link, struct gs_base *ret_base);
/* Writes it, in the transaction that is open. Errors as gs_pg_link_command. */
int gs_pg_write_base(struct gs_pg_link *link, const struct gs_base *base);
int gs_postgres_install(struct gs_store *store, const struct gs_base *base, gs_store_part_fn next, void *context);

/* postgres/append.c */
int gs_postgres_append(struct gs_store *store, struct gs_slice records, uint32_t count);
/* Inserts the links of the last chain check, as one transaction or in the one that is open. 0; GS_EIO: the server
 * refused; GS_ESTORE: the connection is gone. */
int gs_pg_insert_links(struct gs_postgres *postgres);

/* postgres/cut.c */
int gs_postgres_forget_index(struct gs_store *store);
int gs_postgres_cut(struct gs_store *store, uint64_t after, struct gs_slice kept, uint32_t count);
int gs_postgres_rewind(struct gs_store *store, const struct gs_rewind *rewind);
int gs_postgres_clear(struct gs_store *store);

/* postgres/read.c */
/* Reads the rows after a position, within both limits. The first row may exceed `bytes_max`. */
int gs_pg_log_slice(struct gs_pg_link *link, uint64_t after, uint64_t rows_max, uint64_t bytes_max,
                    PGresult **ret_rows);
int gs_postgres_replay(struct gs_store *store, gs_store_record_fn visit, void *context);
int gs_postgres_read_lacking(struct gs_store *store, const struct gs_vector *have, size_t bytes_max,
                             struct gs_buffer *ret_records, uint32_t *ret_count, bool *ret_more);
int gs_postgres_read_event(struct gs_store *store, const gs_origin *origin, uint64_t seq, struct gs_buffer *ret_record);

int gs_postgres_replay_after(struct gs_store *store, uint64_t after, gs_store_record_fn visit, void *context);

/* postgres/state_write.c: the part of gs_pg_send_keep that enters pipeline mode and sends the states. */
int gs_pg_send_states(struct gs_pg_link *link, const struct gs_base *base, const struct gs_keep *keep);

/* postgres/keep.c */
/* In a store that is opened without migration and has no column `body`, that name refers to the outer NULL. */
#define GS_PG_STATE                                                                              \
    "SELECT found.* FROM (SELECT NULL::bytea AS body) AS absent, LATERAL ("                      \
    "SELECT version, position, updated, hash, state, bytea(body) AS body FROM aggregate_states " \
    "WHERE type = $1::text AND id = $2::text AND version <= $3::bigint ORDER BY version DESC LIMIT 1) AS found"
/* Each aggregate's oldest ("ASC") or newest ("DESC") state. */
#define GS_PG_STATE_OF_EACH(order)                                                                  \
    "SELECT version, position, updated, hash, state, type, id, marks, bytea(body) AS body FROM ("   \
    "SELECT DISTINCT ON (type, id) version, position, updated, hash, state, type, id, marks, body " \
    "FROM aggregate_states ORDER BY type, id, version " order ") AS chosen"
#define GS_PG_WITH_PIECES(states) \
    "SELECT *, CASE WHEN substring(state FOR 1) = '\\xc1' THEN joined_pieces(state) END FROM (" states ") AS states"
/* Enters pipeline mode and sends all of a keep; after success, the caller ends it with gs_pg_link_sync. `base` is NULL
 * if the store has no earlier states. GS_ESTORE, GS_EIO. */
int gs_pg_send_keep(struct gs_pg_link *link, const struct gs_base *base, const struct gs_keep *keep);
int gs_postgres_keep(struct gs_store *store, const struct gs_keep *keep);
/* On a new connection: GS_EWENTBACK if the stored checkpoint is older than the last acknowledged one, as after a
 * failover to an asynchronous standby. Otherwise 0 or the link's error. */
int gs_pg_check_checkpoint(struct gs_postgres *postgres);
int gs_postgres_add_pieces(struct gs_store *store, const struct gs_keep_state *state, const struct gs_pieces *pieces);
int gs_postgres_sweep_pieces(struct gs_store *store, bool *ret_more);
int gs_postgres_visit_kept(struct gs_store *store, const struct gs_kept_visitor *visitor, struct gs_problem *problem);
/* gs_history_methods.visit_kept, on a reader's connection. */
int gs_pg_read_kept(struct gs_pg_link *link, const struct gs_log_span *span, const struct gs_kept_visitor *visitor,
                    struct gs_problem *problem);
int gs_postgres_forget_kept(struct gs_store *store);
int gs_postgres_read_census(struct gs_store *store, struct gs_shard scope, uint64_t *ret_position, uint64_t *ret_sum);
/* A row has version, position, updated, hash, state, a column named body, and, last, its pieces if it has any.
 * GS_ECORRUPT. */
int gs_pg_kept_state(const PGresult *rows, int row, struct gs_slice type, struct gs_slice id,
                     struct gs_kept_state *ret_state);

/* Runs a prepared statement, row by row, until `row` does not return 0, which is returned; then the
 * connection is given up, with what is still on its way. `ret_count`: rows. */
int gs_pg_each_row(struct gs_pg_link *link, const char *name, const struct gs_pg_parameters *parameters,
                   int (*row)(void *context, const PGresult *row), void *context, uint64_t *ret_count);

/* postgres/rewrite.c */
int gs_postgres_rewrite(struct gs_store *store, uint64_t position, struct gs_slice record);
struct gs_erased_state;
int gs_postgres_rewrite_list(struct gs_store *store, struct gs_slice rewrites, const struct gs_erased_state *states,
                             uint32_t count);
int gs_postgres_scrub(struct gs_store *store);
/* postgres/state_sweep.c */
extern const struct gs_state_sweep_methods gs_postgres_state_sweep;

/* postgres/removal.c */
extern const struct gs_removal_methods gs_postgres_removal;
/* postgres/truncate.c */
int gs_postgres_truncate(struct gs_store *store, const struct gs_truncation *truncation,
                         struct gs_truncated *ret_truncated);
/* postgres/heal.c */
int gs_postgres_inspect(struct gs_store *store, uint64_t after, uint32_t rows_max, gs_store_row_fn visit, void *context,
                        uint64_t *ret_last);
int gs_postgres_heal(struct gs_store *store, const uint64_t *positions, const struct gs_slice *records, uint32_t count);

/* postgres/history.c */
int gs_postgres_open_history(struct gs_store *store, struct gs_history_reader **ret_reader);

#endif
