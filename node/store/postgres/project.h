/* From delta_log to the tables that people and history readers ask (sql/postgresql/0002_history.sql), in bulk. Private
 * to the PostgreSQL engine.
 *
 * A projector has a connection of its own and runs on a thread of its own (gs_store_methods.projects_apart), so that
 * commits never wait for it. One slice is one transaction that reads some records of the log, and writes what they
 * mean by binary COPY, together with the position that it has reached: it is there as a whole or not at all, and a
 * slice that is lost is simply done again. So it is not synced either. */
#ifndef GS_NODE_STORE_POSTGRES_PROJECT_H
#define GS_NODE_STORE_POSTGRES_PROJECT_H

#include "node/base/table.h"
#include "node/store/history.h"
#include "node/store/log/row.h"
#include "node/store/postgres/link.h"

struct gs_commit_feed;
struct gs_pg_labels;

enum {
    GS_PG_SLICE_ROWS = 512,             /* records of the log in one slice, at most … */
    GS_PG_SLICE_BYTES = 4 * 1024 * 1024 /* … and their bytes, but for the last one's */
};

struct gs_pg_origins {
    gs_origin *list; /* by number − 1; owned */
    uint32_t count, capacity;
};

/* Appends GS_ORIGIN_SIZE bytes. */
void gs_pg_origins_add(struct gs_pg_origins *origins, const void *bytes);
/* Replaces the list with the rows of the statement "origins", and frees them. GS_ECORRUPT. */
int gs_pg_origins_take(struct gs_pg_origins *origins, PGresult *rows);

/* What is remembered from slice to slice; forgotten (known = false) whenever one fails. */
struct gs_pg_projector {
    struct gs_pg_link link;
    bool known;
    bool has_view;           /* event_store is a view, and the table is event_rows (README.md) */
    uint64_t position;       /* the projection reaches so far */
    uint64_t next_aggregate; /* numbers to give out */
    uint64_t subjects_due;   /* the position at which subject_runs.c may have work */
    struct gs_pg_origins origins;
    struct gs_buffer months; /* int each, year × 12 + month: partitions that are known to be there */
    struct gs_base base;     /* of the log; it moves on behind the projection only */
    struct {
        uint64_t position;                  /* the search for the next segment begins after it */
        uint64_t deleted_rows;              /* since the last VACUUM */
        uint64_t vacuum_ms;                 /* the earliest time of the next one */
    } segments;                             /* of compact/log_write.c */
    struct gs_table aggregates;             /* recently changed ones, as they are stored: see gs_pg_know_aggregate */
    struct gs_pg_labels *labels;            /* owned by the compact format, or NULL */
    struct gs_publishing_cache *publishing; /* owned, or NULL */
    struct gs_erased *erased;               /* the subjects of the table erased_subjects; owned, or NULL */
    uint64_t last_erasure;                  /* the number of the last one */
    atomic_bool needs_tidying;              /* another thread sets this after retention has removed events */
};

/* One slice. GS_ESTORE (not done; the trouble is in the link), GS_ECORRUPT (a record). `ret_more`: there is more to do.
 * The records come from `feed`, unless it is NULL or lacks the next one. */
int gs_pg_project(struct gs_pg_projector *projector, const char *url, struct gs_commit_feed *feed, bool *ret_more);
/* Adds the new rows of erased_subjects to `erased`. Call it after the records of a slice were read. */
int gs_pg_follow_erasures(struct gs_pg_projector *projector);
/* Connects, unless there is a connection. Errors as gs_pg_link_open and gs_pg_link_command. */
int gs_pg_projector_connect(struct gs_pg_projector *projector, const char *url);
void gs_pg_projector_close(struct gs_pg_projector *projector);

/* Visits every record after position `after`, decoded, until a visit is not 0, which is returned. Errors as
 * gs_pg_project. */
typedef int (*gs_pg_record_fn)(void *context, uint64_t position, const struct gs_batch_head *head,
                               const struct gs_event *events);
int gs_pg_each_record(struct gs_pg_projector *projector, uint64_t after, gs_pg_record_fn visit, void *context);

enum { GS_PG_OPS, GS_PG_DATA, GS_PG_METADATA, GS_PG_EVENT_PARTS };

/* postgres/event_rows.c: collects the rows of one slice. */
struct gs_pg_slice {
    struct gs_pg_projector *projector;
    struct gs_buffer new_origins, new_aggregates, events, versions; /* COPY data */
    struct gs_buffer numbers, new_versions, vectors;                /* arrays' elements: aggregates as they are now */
    uint32_t changed;                                               /* aggregates */
    struct gs_buffer months;                                        /* as above: partitions that it needs */
    /* The aggregates that the slice adds, in the order of their numbers: type and id, as slices of `names`. */
    struct gs_buffer added;
    struct gs_arena names;            /* also has the slice's index entries */
    struct gs_history_reader *reader; /* owned, or NULL until an event needs it; it uses the projector's link */
    PGresult *erasures; /* owned, or NULL: the ids of the gs.erasure records for the slice's unsealed changes */
    /* The record under way. */
    const struct gs_batch_head *head;
    const struct gs_event *batch;
    struct gs_buffer changes;                 /* struct change of postgres/event_rows.c */
    struct gs_buffer json[GS_PG_EVENT_PARTS]; /* of the event under way; empty if it lacks that part */
};

/* One row of event_store. Everything is borrowed. */
struct gs_pg_event {
    const struct gs_event *event;
    struct gs_slice actor; /* that of the event, unless it is erased */
    uint32_t change;       /* the index among the event's changes */
    uint32_t origin;
    int month; /* gs_pg_month_of */
    uint64_t aggregate;
    struct gs_history_entry entry;
    const struct gs_version_vector *vector;
    bool is_complete; /* node/store/event_row.h */
};

/* How a layout stores events. The methods return GS_ESTORE, GS_EIO or GS_ECORRUPT. */
struct gs_pg_event_format {
    /* Prepares for a slice, whose transaction has locked the row of `projection`. */
    int (*begin)(struct gs_pg_projector *projector);
    /* Adds a row to `slice->events`, and may overwrite `slice->json`. */
    void (*put)(struct gs_pg_slice *slice, const struct gs_pg_event *event);
    /* Creates the month's partition unless it exists. */
    int (*add_month)(struct gs_pg_projector *projector, int month);
    int (*send)(struct gs_pg_slice *slice);
    /* Optional. Removes some of what retention has left behind, outside of a transaction. */
    int (*tidy)(struct gs_pg_projector *projector, bool *ret_more);
    /* Optional. Frees what the format remembers from slice to slice. */
    void (*forget)(struct gs_pg_projector *projector);
};
extern const struct gs_pg_event_format gs_pg_plain_events, gs_pg_compact_events;

static inline const struct gs_pg_event_format *gs_pg_event_format(const struct gs_pg_projector *projector) {
    return projector->link.is_compact ? &gs_pg_compact_events : &gs_pg_plain_events;
}

/* The greatest origin number in a vector, and the seq of one origin, which is 0 if it is absent. */
uint32_t gs_pg_vector_length(const struct gs_version_vector *vector);
uint64_t gs_pg_vector_seq(const struct gs_version_vector *vector, uint32_t origin);

/* Remembers the row of an aggregate. A slice treats one that is not remembered as new. GS_ECORRUPT. */
int gs_pg_know_aggregate(struct gs_pg_projector *projector, struct gs_slice type, struct gs_slice id, uint64_t number,
                         uint64_t version, struct gs_slice vector);
bool gs_pg_knows_aggregate(const struct gs_pg_projector *projector, struct gs_slice type, struct gs_slice id);
void gs_pg_forget_aggregates(struct gs_pg_projector *projector);
/* A row of a new aggregate; errors are the buffer's. */
void gs_pg_put_aggregate(struct gs_pg_slice *slice, uint64_t number, struct gs_slice type, struct gs_slice id,
                         uint64_t version, struct gs_slice vector);
/* Year × 12 + month, counted from 0. GS_ECORRUPT: no time that a calendar has. */
int gs_pg_month_of(uint64_t ms, int *ret_month);
/* The beginning of a month since 1970, in milliseconds. */
uint64_t gs_pg_month_start(int month);
/* Whether `month` is in a list of them. */
bool gs_pg_has_month(const struct gs_buffer *months, int month);
/* The projection's sink over a slice. */
struct gs_projection_sink gs_pg_slice_sink(struct gs_pg_slice *slice);
void gs_pg_slice_close(struct gs_pg_slice *slice);

/* postgres/history.c: a reader that uses the open transaction of a link with the statements of GS_PG_READER. Do not
 * call its methods `begin` and `end`. */
struct gs_history_reader *gs_pg_reader_new(struct gs_pg_link *link);

/* postgres/project.c: writes the rows of a slice in the open transaction. GS_ESTORE, GS_EIO. */
int gs_pg_slice_send(struct gs_pg_slice *slice);
/* Runs a statement without parameters that returns one number. GS_ECORRUPT, or the link's error. */
int gs_pg_query_number(struct gs_pg_link *link, const char *name, uint64_t *ret_number);

/* postgres/reindex.c: fills the empty table `aggregates` with the aggregates whose first events were removed, as they
 * were where the log continues. The open transaction must have repeatable reads, because checkpoints replace states.
 * GS_ECORRUPT (a state), GS_ESTORE, GS_EIO. */
int gs_pg_seed_aggregates(struct gs_pg_projector *projector);

#endif
