/* Reading a store's past: by aggregate, by position, by origin, and states that were kept.
 *
 * Readers are apart from the store: they see what is committed, never delay a commit, and may be used by any thread,
 * each by one at a time. What they read lies between `begin` and `end`: one unchanging cut of the log.
 *
 * Events are found through an index that the store writes behind (gs_store_methods.project). `extent` says how far it
 * reaches; a reader that must see more asks for it (node/history/pool.h waits until it has caught up). */
#ifndef GS_NODE_STORE_HISTORY_H
#define GS_NODE_STORE_HISTORY_H

#include "gossip/batch.h"
#include "node/store/erased.h"
#include "node/store/index/version_list.h"
#include "node/store/log/base.h"

#include <string.h>

struct gs_event_row_query;
struct gs_event_rows;
struct gs_history_reader;
struct gs_kept_visitor;
struct gs_publishing_cache;
struct gs_split_state;

/* The log is complete after the position `base`, up to and including `last`. */
struct gs_log_span {
    uint64_t base, last;
};

/* Where the event is that made an aggregate's version. */
struct gs_history_entry {
    uint64_t version;
    uint64_t position; /* of its record */
    uint32_t event;    /* its number in the batch */
    gs_hlc clock;
};

/* Which entries of an aggregate: versions first … last, both included. */
struct gs_history_range {
    uint64_t first, last;
    bool descending;
};

/* A state of an aggregate that was kept, checked against its hash. */
struct gs_kept_state {
    uint64_t version;
    uint64_t position;      /* it has all of the aggregate's events up to this record, and no other */
    gs_hlc updated;         /* the greatest clock among them */
    struct gs_buffer state; /* GS_ENCODE_FULL; owned */
};

/* An aggregate, and the greatest version whose state will be read; UINT64_MAX stands for its newest few states. */
struct gs_history_key {
    struct gs_slice type, id;
    uint64_t version;
};

enum { GS_HISTORY_NAME_BYTES_MAX = 2 * GS_ID_BYTES_MAX + 1 };

/* Writes "type/id", the key of an aggregate in a hash table. Each name has at most GS_ID_BYTES_MAX bytes. */
static inline struct gs_slice gs_history_name(struct gs_slice type, struct gs_slice id,
                                              uint8_t ret_bytes[GS_HISTORY_NAME_BYTES_MAX]) {
    memcpy(ret_bytes, type.bytes, type.length);
    ret_bytes[type.length] = '/';
    memcpy(ret_bytes + type.length + 1, id.bytes, id.length);
    return gs_slice_make(ret_bytes, type.length + 1 + id.length);
}

/* Errors of all: GS_EIO, GS_ECORRUPT. */
struct gs_history_methods {
    int (*begin)(struct gs_history_reader *reader);
    void (*end)(struct gs_history_reader *reader);

    /* The last position of the log, and up to which position it is indexed. */
    int (*extent)(struct gs_history_reader *reader, uint64_t *ret_last, uint64_t *ret_indexed);
    /* Where the log begins; `ret_base` is zero-initialised or reused. */
    int (*base)(struct gs_history_reader *reader, struct gs_base *ret_base);
    /* Appends the record at `position`. GS_ENOTFOUND: also of one that is gone, at or before the base. */
    int (*record)(struct gs_history_reader *reader, uint64_t position, struct gs_buffer *ret_record);
    /* Appends its version list. GS_ENOTFOUND: not indexed. */
    int (*versions)(struct gs_history_reader *reader, uint64_t position, struct gs_buffer *ret_list);
    /* The origin that version lists call `number`. GS_ENOTFOUND. */
    int (*origin)(struct gs_history_reader *reader, uint32_t number, gs_origin *ret_origin);
    /* The last indexed version of an aggregate; 0: it has no events. */
    int (*version)(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id, uint64_t *ret_version);
    /* At most `max` entries of the range, in its order. */
    int (*entries)(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id,
                   const struct gs_history_range *range, struct gs_history_entry *ret_entries, uint32_t max,
                   uint32_t *ret_count);
    /* Fills the empty `ret_rows` (event_row.h). NULL if the index has only entries. */
    int (*event_rows)(struct gs_history_reader *reader, const struct gs_event_row_query *query,
                      struct gs_event_rows *ret_rows);
    /* The version of the newest kept state without an event after `clock`, or 0. It is not checked against the state's
     * hash. NULL if trying the states in turn is cheap enough. */
    int (*state_until)(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id, gs_hlc clock,
                       uint64_t *ret_version);
    /* NULL: nobody takes entries out. Else people drop months of events from the index: it has those of the time's
     * month from the record at `ret_position` on (UINT64_MAX: none). May read all entries of a month. */
    int (*entries_from)(struct gs_history_reader *reader, gs_hlc clock, uint64_t *ret_position);
    /* Identifies the segment (segments.h) that the reader has opened last, or returns 0. The replacement of a record
     * rewrites its whole segment. NULL if the engine has no segments. */
    uint64_t (*last_segment)(struct gs_history_reader *reader);
    /* Appends the record that holds event `seq` of `origin`, or the next one if there is none. `ret_position`
     * (optional): where it is. GS_ENOTFOUND. */
    int (*origin_record)(struct gs_history_reader *reader, const gs_origin *origin, uint64_t seq,
                         struct gs_buffer *ret_record, uint64_t *ret_position);
    /* The newest kept state of an aggregate up to `version`; `ret_state` is zeroed or reused. GS_ENOTFOUND. */
    int (*state)(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id, uint64_t version,
                 struct gs_kept_state *ret_state);
    /* Announces calls of `state`, `version` and `entries` for these keys, roughly in this order, so that the engine
     * looks up many at once. No result changes. The keys are copied, and count until the next call, `visit_derived`
     * (engine.h) or `end`. NULL if the engine is embedded, so that a lookup costs no round trip. */
    void (*expect_keys)(struct gs_history_reader *reader, const struct gs_history_key *keys, uint32_t count);
    /* The version of an erased aggregate up to which its values are removed (removal.h), or 0, and whether that
     * removal left unsealed values. NULL if the engine writes nothing to a disk. */
    int (*removed_version)(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id,
                           uint64_t *ret_version, bool *ret_is_unsealed);
    /* Like gs_store_methods.visit_kept, but also for a store of an earlier release. `span` is that of this transaction,
     * which the caller must end after an error. NULL if the engine writes nothing to a disk. */
    int (*visit_kept)(struct gs_history_reader *reader, const struct gs_log_span *span,
                      const struct gs_kept_visitor *visitor, struct gs_problem *problem);
    /* Like `read` in split.h, with its errors, but also for a store of an earlier release. NULL if the engine writes
     * nothing to a disk. */
    int (*split)(struct gs_history_reader *reader, struct gs_split_state *ret_state);

    void (*close)(struct gs_history_reader *reader); /* frees it */
};

/* Engines embed this as their first member. */
struct gs_history_reader {
    const struct gs_history_methods *methods;
    struct gs_erased *erased; /* borrowed, or NULL; the methods ignore it, and node/history hides these aggregates */
    uint64_t generation;      /* gs_history_generation when the reader was lent; the methods ignore it */
    bool index_is_damaged;    /* set by node/history/index_check.h, and reset by the reader's owner */
    struct gs_publishing_cache *publishing; /* borrowed; only index/published_ops.h needs it */
};

#endif
