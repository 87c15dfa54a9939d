/* The audit log: who did what, from where, when, with what outcome.
 *
 * Each write and each administrative call is an entry of its own. Reads and refusals are summed, one entry a subject,
 * action, outcome and minute, so that a flood of them cannot fill the disk. Entries are handed over without waiting and
 * written behind by the log's own thread, within a second: to a SQLite database of their own, or to the table
 * audit_log of the region's PostgreSQL. While that is away they wait, up to a bound. Entries older than the retention
 * are removed. Any thread may call.
 *
 * The log records which events have their entries (coverage.h). After a start or an overflow, it derives the missing
 * ones from a source. Other entries that found no room are counted in an entry "audit.lost".
 *
 * An entry with a reason is never summed, whatever its kind.
 *
 * A *reference* repeats an entry under the path of an aggregate that the request wrote. Only a query whose target
 * begins with GS_AUDIT_AGGREGATES returns references. They are stored with the count 0, so counts add up to requests.
 */
#ifndef GS_NODE_STORE_AUDIT_AUDIT_H
#define GS_NODE_STORE_AUDIT_AUDIT_H

#include "node/store/audit/coverage.h"

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

struct gs_audit;
struct gs_erased;

#define GS_AUDIT_AGGREGATES "/state/"

enum gs_audit_kind { GS_AUDIT_WRITE, GS_AUDIT_ADMIN, GS_AUDIT_READ, GS_AUDIT_REFUSAL, GS_AUDIT_KINDS };

enum {
    GS_AUDIT_TEXT_MAX = 300,                   /* bytes kept of each text */
    GS_AUDIT_REASON_MAX = 1024,                /* bytes of a reason */
    GS_AUDIT_WAITING_MAX = 8192,               /* entries that wait while the engine is unavailable; more are lost */
    GS_AUDIT_BACKLOG_BYTES = 32 * 1024 * 1024, /* of entries that wait while it is available */
    GS_AUDIT_PAGE_MAX = 1000
};

/* Texts are borrowed; longer ones are cut. */
struct gs_audit_entry {
    enum gs_audit_kind kind;
    uint64_t time_ms;
    struct gs_slice subject; /* empty: nobody known */
    struct gs_slice address;
    struct gs_slice action; /* "PUT /state/{}/{}" */
    struct gs_slice target; /* the path; not kept of what is summed */
    int status;
    bool is_reference;           /* requires the kind GS_AUDIT_WRITE */
    struct gs_slice code;        /* of the problem; empty: none */
    struct gs_slice request_id;  /* not kept of what is summed; contains no space and no "@" */
    struct gs_slice traceparent; /* the same; shares GS_AUDIT_TEXT_MAX with the id; empty: none */
    struct gs_slice reason;      /* why the client made the request; empty: none was given */
};

/* The audit log of the store that `url` names: its engine knows where that is, in the store's own database or in a file
 * of its own in `directory`, which is made if absent. `retention_ms` 0: for ever. GS_EIO or GS_EINVAL, with a line in
 * `problem`. Neither a server that is away nor a file that is unusable (file.h) is an error. */
int gs_audit_open(const char *url, const char *directory, uint64_t retention_ms, struct gs_audit **ret_audit,
                  struct gs_problem *problem);
/* Writes what waits, unless it has to wait for PostgreSQL to come back. NULL is allowed. */
void gs_audit_close(struct gs_audit *audit);

/* NULL is allowed: nothing is kept. The call does not wait for the engine, with one exception: if the backlog is full
 * and the engine is SQLite, the caller writes the backlog so that no entry is lost. */
void gs_audit_add(struct gs_audit *audit, const struct gs_audit_entry *entry);

/* A request that may write events, or that waits for its entry. The caller zeroes it and sets the public members. It
 * must not move until gs_audit_add_request has returned false, or `wake` is called. */
struct gs_audit_request {
    struct gs_buffer spans;       /* the events that it has written, as an array of struct gs_audit_span */
    const struct gs_slice *paths; /* the targets of its references */
    size_t path_count;
    void (*wake)(void *context); /* NULL, or called on the log's thread after the attempt to store the entry */
    void *context;
    bool has_failed; /* the result of that attempt; the entry may still be stored later */
    /* The rest is private. */
    TAILQ_ENTRY(gs_audit_request) link;
    bool has_begun;
    gs_hlc floor; /* its events are later */
    uint64_t losses;
};

/* Call this before the request writes an event. No entry is derived for its events until it is added. */
void gs_audit_begin_request(struct gs_audit *audit, struct gs_audit_request *request);
/* Ends the request, and adds its entry and references like gs_audit_add, all or none. `entry` is NULL if the request
 * needs none. Returns true if `wake` is going to be called. */
bool gs_audit_add_request(struct gs_audit *audit, const struct gs_audit_entry *entry, struct gs_audit_request *request);
/* True if the last attempt to store entries has failed. */
bool gs_audit_is_away(struct gs_audit *audit);

/* The region's own events in (after, until] and outside `spans` lack their entries. */
struct gs_audit_gap {
    struct gs_audit *audit;
    gs_hlc after, until;
    struct gs_buffer spans;
    /* The source updates the rest. */
    gs_hlc reached; /* it has added the entries up to here; at first `after` */
    gs_hlc newest;  /* the last own event of the log when its search began; UINT64_MAX until it is known */
    bool has_read;
};

/* The log of events. */
struct gs_audit_source {
    bool (*is_open)(struct gs_audit_source *source); /* false in a standby, which must not use the coverage */
    /* Does a bounded part of the work, and calls gs_audit_add_derived for each entry. */
    void (*derive)(struct gs_audit_source *source, struct gs_audit_gap *gap);
    void (*hold)(struct gs_audit_source *source, gs_hlc clock); /* keeps the events from `clock` on; 0: none */
    struct gs_erased *erased; /* new entries lose these subjects (erasure.h); may be NULL */
};

/* Borrows the source until a call with NULL. Set it before the first request begins. `audit` may be NULL. */
void gs_audit_set_source(struct gs_audit *audit, struct gs_audit_source *source);
void gs_audit_add_derived(struct gs_audit *audit, const struct gs_audit_entry *entry);

struct gs_audit_query {
    struct gs_slice subject; /* exactly, or a player as player:PLAYER_ID; empty: any */
    struct gs_slice target;  /* begins with; empty: any */
    int kind;                /* −1: any */
    /* Unless it is empty, the engine may omit targets that are neither this path nor below it, however their colons
     * are encoded. It begins with `target`, which must end before its first colon. */
    struct gs_slice path;
    uint64_t since_ms, until_ms;
    uint64_t before; /* entries with a lesser number; 0: from the newest */
    uint32_t limit;
};

/* Appends entries, newest first, as a JSON array, those included that wait; `ret_next` is the number to go on before, 0
 * at the end. A search by player id may return a short or empty page before the end. GS_EIO, GS_ESTORE (PostgreSQL is
 * away). */
int gs_audit_query(struct gs_audit *audit, const struct gs_audit_query *query, struct gs_buffer *out,
                   uint64_t *ret_next);

/* "write", "admin", "read", "refusal"; −1 for other names. */
const char *gs_audit_kind_name(enum gs_audit_kind kind);
int gs_audit_kind_parse(struct gs_slice name);

#endif
