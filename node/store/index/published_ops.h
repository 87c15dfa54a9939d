/* The operations that the feed, workers and SQL show for an event. They add up to the state, although an
 * announced expiry (node/core/state/expiry.h) shows a deletion that a late write or a renewal can contradict.
 *
 * - An announcement shows no deletion if the aggregate stays visible, or if its type confirms expiries.
 * - A revival ends with a `set` of the aggregate's whole state, and so does a deletion that data survives.
 * - A silent deletion after late writes ends with an `unset` of the aggregate, unless data survives it.
 *
 * The result depends only on the log up to the event, so every reader in a region gets the same. If retention or damage
 * has removed the earlier states, the event is shown without a correction. This module is deterministic. */
#ifndef GS_NODE_STORE_INDEX_PUBLISHED_OPS_H
#define GS_NODE_STORE_INDEX_PUBLISHED_OPS_H

#include "node/store/index/aggregate_log.h"

#include <globalstate/merges.h>

enum { GS_PUBLISHED_STATE_BYTES_MAX = 4 * 1024 * 1024, GS_PUBLISHING_FACTS = 32768, GS_PUBLISHING_VIEWS = 256 };

/* Lets a reader publish most events without reading others. Zero-initialize it. */
struct gs_publishing_cache {
    struct gs_decoded_records records;
    /* A fact is about an origin's last event in an aggregate: no event after `version` with a timestamp below `clock`
     * lifts that origin's announcements. */
    struct gs_publishing_fact {
        uint64_t key, version;
        gs_hlc clock;
    } facts[GS_PUBLISHING_FACTS];
    /* A view is about two origins: at its event `seq`, the first had applied at least `seen` events of the second. */
    struct gs_publishing_view {
        uint64_t key, seq, seen;
    } views[GS_PUBLISHING_VIEWS];
};

/* One change of an event, and its place in the log. Everything is borrowed. */
struct gs_published_change {
    struct gs_history_reader *reader; /* it must have a cache */
    const struct gs_batch_head *head;
    const struct gs_event *event;
    const struct gs_event_change *change;
    uint64_t version; /* 0 if the event has none any more */
    const struct gs_version_vector *vector;
    const struct gs_merged_runs *merges; /* may be NULL */
    /* Only for the writer of the index, and otherwise NULL: the origins by number - 1, and the change's own entry. */
    const gs_origin *origins;
    const struct gs_unindexed *unindexed;
    bool shows_amounts; /* each `unset` follows the increments that take its counters to 0 */
};

enum gs_correction {
    GS_CORRECTION_NONE,
    GS_CORRECTION_VOID,   /* the announcement has no operations */
    GS_CORRECTION_UNSET,  /* the operations end with the deletion of late writes */
    GS_CORRECTION_STATE,  /* they end with the whole state */
    GS_CORRECTION_OMITTED /* they would, but its JSON exceeds GS_PUBLISHED_STATE_BYTES_MAX */
};

/* Appends the operations as a JSON array. The change must not be of an erased aggregate, unless its delta erases.
 * Returns 0 or GS_EIO. */
int gs_published_ops_write(const struct gs_published_change *change, struct gs_buffer *out,
                           enum gs_correction *ret_correction);

#endif
