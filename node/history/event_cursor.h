/* The cursor through which readers get events from the log. It moves to an event by position, by id or through an
 * aggregate's index entry (locate.h), or scans the log in order. It applies three rules:
 *
 * 1. Erasure. The current event has no values of erased aggregates, even if they are still on disk or were cached
 *    before the erasure. Erased actors and their data are hidden too, unless `past->keeps_actors` is set.
 * 2. Ownership. After a split, the log also has other shards' events (node/model/ownership.h). A scan skips them. An
 *    event that is requested by position, id or entry is returned, and the cursor tells which parts this shard owns.
 * 3. Retention. A move to a removed event fails with GS_ENOTFOUND, and never returns a neighbor. A scan skips the
 *    records that retention has removed, and reports any other missing record as damage.
 *
 * Every move can also fail with GS_ECORRUPT, GS_EIO or GS_ESTORE. After a failure, there is no current event. The
 * current event is valid until the cursor moves or closes, or until another cursor uses the same cache. */
#ifndef GS_NODE_HISTORY_EVENT_CURSOR_H
#define GS_NODE_HISTORY_EVENT_CURSOR_H

#include "node/history/past.h"
#include "node/store/index/published_ops.h"

/* The caller zeroes a cursor and sets the first four members; it borrows them. A cursor may be moved in memory. */
struct gs_event_cursor {
    const struct gs_past *past;
    struct gs_past_records *cache; /* shared decoded records; if NULL, the cursor owns one record */
    struct gs_problem *problem;    /* NULL, or receives the description of damage */
    bool publishes;                /* it shows the operations that add up to the state (published_ops.h) */
    bool omits_ops;                /* the JSON has an empty list in place of the operations */
    /* It usually visits one event of a record, and decodes only that. It has no cache, and can only seek or visit. */
    bool is_sparse;

    const struct gs_event *event;         /* the current event, or NULL */
    const struct gs_event_change *change; /* its selected change, or NULL */
    struct gs_past_record *record;        /* the record of the current event */
    uint32_t number;                      /* the event's index in that record */
    uint64_t version;                     /* private: that of the index entry that selected `change`, or 0 */
};

/* Frees what the cursor owns. It can then be used again. */
void gs_event_cursor_close(struct gs_event_cursor *cursor);

/* Moves to the event `number` of the record at `position`. Every record has an event 0. */
int gs_event_cursor_seek(struct gs_event_cursor *cursor, uint64_t position, uint32_t number);
/* Moves to the event with this id. */
int gs_event_cursor_find(struct gs_event_cursor *cursor, const gs_origin *origin, uint64_t seq);
/* Moves to the event of an aggregate's index entry, and selects its change to that aggregate. */
int gs_event_cursor_visit(struct gs_event_cursor *cursor, struct gs_slice type, struct gs_slice id,
                          const struct gs_history_entry *entry);
/* Selects the current event's change to an aggregate. Returns false if there is none. */
bool gs_event_cursor_select(struct gs_event_cursor *cursor, struct gs_slice type, struct gs_slice id);

/* What a scan looks for. It is valid for one read transaction. */
struct gs_event_scan {
    uint64_t last; /* the position of the last record to read */
    bool is_descending;
    /* Also returns the events that another shard delivers, for a reader that selects this shard's changes in them. */
    bool includes_shared;
    struct gs_slice type; /* if not empty, the scan fails with GS_EGONE where events of this type were removed */
    /* Both may be NULL. `skip` is called for each event that is unwanted or foreign, and its error ends the scan. */
    bool (*wants)(const void *context, const struct gs_event_cursor *cursor);
    int (*skip)(void *context, const struct gs_event_cursor *cursor);
    void *context;
    uint64_t removed_until; /* private: the log's base, once a record was missing */
};

/* Moves to the next wanted event, beginning with the event `*number` of the record at `*position`, and advances these
 * two past it. When descending, UINT64_MAX stands for a record's last event. Returns 1, 0 after `scan->last`, or an
 * error. */
int gs_event_cursor_next(struct gs_event_cursor *cursor, struct gs_event_scan *scan, uint64_t *position,
                         uint64_t *number);

/* True if this shard's feeds and subscriptions deliver the current event. */
bool gs_event_cursor_is_owned(const struct gs_event_cursor *cursor);
/* True if the current event changes an aggregate of another shard. */
bool gs_event_cursor_has_foreign(const struct gs_event_cursor *cursor);
/* True if `change`, which is in the cursor's record, belongs to this shard. */
bool gs_event_cursor_owns(const struct gs_event_cursor *cursor, const struct gs_event_change *change);
/* The current event's actor and detached data as responses show them, even with `past->keeps_actors`. */
struct gs_slice gs_event_cursor_actor(const struct gs_event_cursor *cursor);
struct gs_slice gs_event_cursor_detached(const struct gs_event_cursor *cursor);
/* Reads the version that `change` of the current event produced, and its vector clock unless `ret_vector` is NULL.
 * Calls in log order take constant time. A result that contradicts the event or the visited entry is damage. */
int gs_event_cursor_version(const struct gs_event_cursor *cursor, const struct gs_event_change *change,
                            uint64_t *ret_version, struct gs_version_vector *ret_vector);

/* Appends the current event as JSON (event_json.c). With a selected change, it has the form of that aggregate's
 * history, and names the other aggregates that pass `filter`. Otherwise it has the form of the feed, with the changes
 * that pass `filter`; if none does, nothing is appended and `*ret_shown` is false. `ret_shown` may be NULL. */
int gs_event_cursor_write(const struct gs_event_cursor *cursor, const struct gs_past_filter *filter,
                          struct gs_buffer *out, bool *ret_shown);
/* Appends the members "aggregateType", "aggregateId", "version" and "vectorClock" of the selected change, and "ops" if
 * they are wanted. These are the event's own, without the corrections of node/store/index/published_ops.h. */
int gs_event_cursor_write_change(const struct gs_event_cursor *cursor, bool ops, struct gs_buffer *out);
/* Appends the published operations of `change`, which belongs to the current event. */
int gs_event_cursor_write_ops(const struct gs_event_cursor *cursor, const struct gs_event_change *change,
                              struct gs_buffer *out, enum gs_correction *ret_correction);

#endif
