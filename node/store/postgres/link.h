/* One connection to PostgreSQL, driven without blocking: libpq does no I/O by itself, every wait is a poll(2) with a
 * deadline, and a server that says nothing for longer counts as lost. Private to the PostgreSQL engine.
 *
 * The connection belongs to one thread: the store's own. It is not on the loop, because the interface of stores blocks
 * (and one conformance suite tests it), and because resolving host names, TLS and parsing would hold up gossip. */
#ifndef GS_NODE_STORE_POSTGRES_LINK_H
#define GS_NODE_STORE_POSTGRES_LINK_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <libpq-fe.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum {
    GS_PG_CONNECT_MS = 5000, /* for each address of each host of a URL */
    GS_PG_ANSWER_MS = 30000, /* a server that is silent for longer is lost, unless the link says otherwise */
    GS_PG_NO_WAIT_MS = 1,    /* the shortest lock timeout */
    GS_PG_ADDRESSES_MAX = 16,
    GS_PG_DEFERRED_MAX = 96,
    GS_PG_NAME_MAX = 64, /* of a session, with the terminator */
    GS_PG_TROUBLE_MAX = 200,
    GS_PG_SQLSTATE_SIZE = 6
};

/* Zero-initialise. */
struct gs_pg_link {
    PGconn *conn;                       /* NULL while there is no connection */
    char trouble[GS_PG_TROUBLE_MAX];    /* what went wrong last, one line */
    char sqlstate[GS_PG_SQLSTATE_SIZE]; /* of it; "" when it did not come from the server */
    int wait_ms; /* for an answer; 0: GS_PG_ANSWER_MS; negative: as long as it takes, TCP tells whether the server lives
                  */
    /* The server has said that it gave up waiting for its standby: what it answers next may be gone after a failover.
     */
    bool unreplicated;
    bool is_compact;                     /* the layout of the tables, after gs_pg_layout_read */
    struct gs_pg_opened_segment *opened; /* owned by compact/log_read.c; freed with the connection */
    uint32_t address;                    /* the index of the connected address among those of the URL */
    /* Unless NULL, a wait loses the connection when this counter differs from `opened_generation`. */
    const _Atomic uint64_t *generation;
    uint64_t opened_generation;
    /* A request may be waiting for this link, so a wait loses the connection during an outage (node/store/outage.h). */
    bool fails_fast;
    bool is_derived; /* no commit needs this link, so a wait loses the connection if it delays the process's stop */
    uint64_t retry_at_ms; /* until then, connecting fails at once if that outage continues */
    struct {
        const char *name, *sql;
    } deferred[GS_PG_DEFERRED_MAX]; /* see gs_pg_link_declare */
    uint32_t deferred_count;
};

/* Connects to what `url` names (several hosts are tried in turn); `name` tells administrators who it is. Unless the URL
 * says otherwise, only a server that takes writes will do. GS_EINVAL (not a URL, or no such user, password or
 * database), GS_ESTORE (nobody answers as asked). With GS_STANDBY, also GS_ESTORE unless the process holds the lease
 * (fence.c). */
int gs_pg_link_open(struct gs_pg_link *link, const char *url, const char *name);
/* The same without the fence. The addresses are tried in turn, beginning with the index `first`. With
 * GS_PG_ANY_ADDRESS, the call skips the addresses that have just kept another connection waiting. */
enum { GS_PG_ANY_ADDRESS = GS_PG_ADDRESSES_MAX };
int gs_pg_link_connect(struct gs_pg_link *link, const char *url, const char *name, uint32_t first);
void gs_pg_link_close(struct gs_pg_link *link);

#define GS_PG_ENCODING_ADVICE "percent-encode the password, such as %%25 for %%, %%2F for / and %%40 for @"
/* True if the URL has an @ after its user, so that its host, port or database may be a part of the password. */
bool gs_pg_url_may_have_spilled(const char *url);

/* Waits until what was sent is answered; the next result, or NULL at the end of a statement's results. After GS_ESTORE
 * the connection is closed: what became of the statements under way is not known. So it is for a commit that the server
 * answers although somebody has ended its wait for a synchronous standby. */
int gs_pg_link_next(struct gs_pg_link *link, PGresult **ret_result);

/* Waits until what was given to libpq is on its way. 0 or GS_ESTORE. */
int gs_pg_link_flush(struct gs_pg_link *link);
/* Ends what was sent in pipeline mode with a Sync, which makes it one transaction, takes all answers and leaves the
 * mode. Errors as gs_pg_link_command, but with GS_EIO all of it was undone. */
int gs_pg_link_sync(struct gs_pg_link *link);
/* Takes what is left of a statement's results. GS_ESTORE, or GS_EIO for the first error among them. */
int gs_pg_link_drain(struct gs_pg_link *link);

/* Runs SQL text, several statements if need be, outside of pipeline mode. GS_ESTORE (lost, as above), GS_EIO (the
 * server refused: `sqlstate` says why, the connection stays). */
int gs_pg_link_command(struct gs_pg_link *link, const char *sql);
/* The same without a time limit, for tables of any size. */
int gs_pg_link_command_long(struct gs_pg_link *link, const char *sql);
/* Like gs_pg_link_command, for one statement that returns rows, as text; the caller clears the result. */
int gs_pg_link_query(struct gs_pg_link *link, const char *sql, PGresult **ret_result);

/* Parameters of a prepared statement, all binary. Zero-initialise, add, use once. Values are borrowed, numbers are
 * kept here. */
enum { GS_PG_PARAMETERS_MAX = 10 };
struct gs_pg_parameters {
    const char *values[GS_PG_PARAMETERS_MAX];
    int lengths[GS_PG_PARAMETERS_MAX];
    uint8_t numbers[GS_PG_PARAMETERS_MAX][8];
    int count;
};
void gs_pg_add_number(struct gs_pg_parameters *parameters, uint64_t number);
void gs_pg_add_bytes(struct gs_pg_parameters *parameters, const void *bytes, size_t length);
/* An empty slice becomes an empty value, never NULL. */
void gs_pg_add_slice(struct gs_pg_parameters *parameters, struct gs_slice bytes);

int gs_pg_link_prepare(struct gs_pg_link *link, const char *name, const char *sql);
/* The same, but if a lock is in the way, the statement is deferred: its first use outside of a pipeline prepares it,
 * and a pipeline sends its text. Both strings are borrowed until the link is closed. */
int gs_pg_link_declare(struct gs_pg_link *link, const char *name, const char *sql);
/* Prepares the statement now if it is deferred. Errors as gs_pg_link_command. */
int gs_pg_link_complete(struct gs_pg_link *link, const char *name);
/* Sets the session's lock timeout. Errors as gs_pg_link_command. */
int gs_pg_link_limit_locks(struct gs_pg_link *link, int ms);
/* Whether the last error was a lock timeout or a deadlock. */
bool gs_pg_link_is_blocked(const struct gs_pg_link *link);
/* Sends a prepared statement; results are binary. In pipeline mode nothing waits. 0, GS_ESTORE, or outside of
 * that mode the error of gs_pg_link_complete. `parameters` is NULL if there are none. */
int gs_pg_link_send(struct gs_pg_link *link, const char *name, const struct gs_pg_parameters *parameters);
/* Sends it and waits for all its rows, which it discards if `ret_result` is NULL. Errors as gs_pg_link_command. */
int gs_pg_link_run(struct gs_pg_link *link, const char *name, const struct gs_pg_parameters *parameters,
                   PGresult **ret_result);
/* The same for a statement whose parameters are numbers. */
int gs_pg_run_numbers(struct gs_pg_link *link, const char *name, const uint64_t *numbers, int count,
                      PGresult **ret_result);

/* Remembers why `result` is an error; returns GS_EIO, or GS_ESTORE and closes the connection when the server is going
 * away or does not take writes any more. */
int gs_pg_link_refused(struct gs_pg_link *link, const PGresult *result);
/* Gives the connection up, remembering libpq's reason. Returns GS_ESTORE. */
int gs_pg_link_lose(struct gs_pg_link *link, const char *reason);

/* A binary int8 and int4 of a row. */
uint64_t gs_pg_number(const PGresult *result, int row, int column);
uint32_t gs_pg_number4(const PGresult *result, int row, int column);
/* The bytes of a value, which `result` owns. */
static inline struct gs_slice gs_pg_bytes(const PGresult *result, int row, int column) {
    return gs_slice_make(PQgetvalue(result, row, column), (size_t)PQgetlength(result, row, column));
}

#endif
