/* Where the audit log's entries go: what audit.c asks of an engine. Private to the audit log.
 *
 * An engine is used by one thread at a time. */
#ifndef GS_NODE_STORE_AUDIT_ENGINE_H
#define GS_NODE_STORE_AUDIT_ENGINE_H

#include "node/base/table.h"
#include "node/store/audit/erasure.h"

/* An entry, or the sum of several, that waits to be written. Its texts follow it: they are UTF-8 without NULs.
 * `kept.request_id` includes the traceparent and the reason, whose own members are empty. */
struct gs_audit_row {
    struct gs_table_entry entry; /* sums: key over what they are summed by */
    struct gs_audit_row *next;
    struct gs_audit_entry kept;
    bool summed;
    uint16_t time_us, last_us; /* beyond the milliseconds; only a row that SQL has inserted has some */
    uint64_t last_ms;
    uint64_t count;
    uint64_t number; /* 0 lets the engine choose. In a copy, all rows have numbers, which ascend. */
    uint8_t text[];
};

/* A row as it is shown. */
struct gs_audit_shown {
    uint64_t number;
    uint64_t time_ms, last_ms;
    struct gs_slice kind, subject, address, action, target, code, request_id;
    int status;
    uint64_t count;
};

enum { GS_AUDIT_MINUTE_MS = 60000, GS_AUDIT_ID_AND_REASON_MAX = GS_AUDIT_TEXT_MAX + 1 + GS_AUDIT_REASON_MAX };

struct gs_audit_engine;

struct gs_audit_engine_methods {
    /* Writing costs no more than a moment: who finds no room for an entry may do it. */
    bool local;
    /* Writes the rows, which may be none, and engine->coverage in one transaction. `batch` is another number for each
     * list. 0; GS_ESTORE: away or full, the same list with the same number may be tried again and counts once; others:
     * they are lost. */
    int (*write)(struct gs_audit_engine *engine, const struct gs_audit_row *first, uint64_t batch);
    /* Reads what `write` has stored last. A new log covers the events up to its creation. 0 or GS_ESTORE. */
    int (*read_coverage)(struct gs_audit_engine *engine, struct gs_audit_coverage *ret_coverage);
    /* Removes some of the entries that are older. Returns 1 if more of them may be left, 0, or an error, after
     * which it is tried again later. */
    int (*trim)(struct gs_audit_engine *engine, uint64_t before_ms);
    /* Blanks some of the job's entries, and advances its place. Returns 1 if more may be left, 0 once the engine's
     * files have none, or an error, after which it is tried again. GS_EBUSY: a reader is in the way. */
    int (*blank)(struct gs_audit_engine *engine, struct gs_audit_erasure *job);
    /* gs_audit_query, without the brackets. */
    int (*query)(struct gs_audit_engine *engine, const struct gs_audit_query *query, struct gs_buffer *out,
                 uint64_t *ret_next);
    /* Goes on with what it does behind the entries, for a moment; true if more is left. NULL: there is nothing. */
    bool (*tend)(struct gs_audit_engine *engine);
    void (*close)(struct gs_audit_engine *engine); /* frees it */
};

/* Engines embed this as their first member. */
struct gs_audit_engine {
    const struct gs_audit_engine_methods *methods;
    const char *reason; /* the database's message after `write` or `trim` has failed; borrowed, may be NULL */
    bool is_damaged;    /* a call has found that the SQLite database is damaged */
    bool fails_fast;    /* a request waits for the current call, which should end in an outage (node/store/outage.h) */
    bool syncs;         /* the next `write` must survive a power failure */
    const struct gs_audit_coverage *coverage; /* for the next `write`; NULL leaves the stored one unchanged */
};

/* What a store's engine opens for gs_audit_open (node/store/engines.h); errors as that. */
/* `audit.db` in the directory; without one (NULL) in memory. */
int gs_audit_sqlite_open(const char *url, const char *directory, struct gs_audit_engine **ret_engine,
                         struct gs_problem *problem);
/* The same for the file at `path`. */
int gs_audit_sqlite_open_file(const char *path, struct gs_audit_engine **ret_engine, struct gs_problem *problem);
/* audit_log, in either layout. Connects when there is something to do. */
int gs_audit_postgres_open(const char *url, const char *directory, struct gs_audit_engine **ret_engine,
                           struct gs_problem *problem);

/* A read of all stored rows, in ascending order of their numbers. */
struct gs_audit_scan {
    /* The row and its texts are borrowed. A non-zero result ends the scan, which returns it. */
    int (*visit)(struct gs_audit_scan *scan, const struct gs_audit_row *row);
    uint64_t last_number; /* set before the first visit */
};
/* gs_store_engine.scan_audit. GS_ECORRUPT, GS_EIO, GS_ESTORE. */
int gs_audit_sqlite_scan(const char *url, const char *directory, struct gs_audit_scan *scan);
int gs_audit_postgres_scan(const char *url, const char *directory, struct gs_audit_scan *scan);

/* True if the query also returns rows with the count 0. */
bool gs_audit_query_has_references(const struct gs_audit_query *query);

/* Appends a row as JSON. */
void gs_audit_show(const struct gs_audit_shown *row, struct gs_buffer *out);

#endif
