/* Index queries: count the aggregates that match all given ranges, or list them in order from a cursor.
 *
 * A query costs at most twice the size of its most selective range. It first scans in the requested order, and switches
 * to that range after as many steps as the range has items. A long scan runs in parts, between which the index may
 * change. The index reports each change to its open scans, so a result reflects the index at the end of the scan. */
#ifndef GS_NODE_CORE_INDEX_FIND_H
#define GS_NODE_CORE_INDEX_FIND_H

#include "node/core/index/index.h"

enum { GS_INDEX_RANGES_MAX = 16, GS_INDEX_KEY_MAX = 1024 /* the longest value key plus id, in bytes */ };

/* One filter of a query. It matches the index items whose keys lie between `from` and `last`, inclusive. `place` is the
 * field's number, plus GS_INDEX_ELEMENTS to match the elements of a collection. */
struct gs_index_range {
    uint64_t place;
    struct gs_slice from, last;
    struct gs_slice value; /* the element to match, if the filter is on a collection's elements */
};

/* A query. Everything that it points to is borrowed until the scan is closed. */
struct gs_index_query {
    const struct gs_index_range *ranges;
    uint32_t range_count;
    struct gs_slice prefix; /* only ids with this prefix match */
    bool counts;            /* only count the matches, and ignore the sort order, cursor and limit */
    bool by_field;          /* sort by `field` and then by id, instead of by id alone */
    bool descending;        /* the greatest value comes first; aggregates without a value always come last */
    uint32_t field;
    bool goes_on; /* resume after the cursor (`after_value`, `after_id`); the value is empty when sorting by id */
    struct gs_slice after_value, after_id;
    uint32_t limit;
};

struct gs_index_scan {
    struct gs_index *index;
    struct gs_index_query query;
    enum { GS_FIND_WALKS, GS_FIND_PICKS, GS_FIND_DONE } phase;
    /* In the phase GS_FIND_PICKS, the index in query.ranges of the range being scanned. The value query.range_count
     * selects the ids with the query's prefix. */
    uint32_t source;
    /* How many more items the scan visits in sort order (GS_FIND_WALKS) before it switches to the most selective range
     * (GS_FIND_PICKS). */
    uint64_t steps_left;
    struct gs_indexed **found; /* owned; the sorted matches, with one beyond `limit` if there are more */
    uint32_t found_count;
    uint64_t count;
    bool has_dropped; /* some matches are not in `found` */
    uint32_t restarts;
    bool has_begun;
    uint8_t at[GS_INDEX_KEY_MAX]; /* the key of the last item scanned */
    size_t at_value, at_length;   /* the length of the key in `at`, without and with the aggregate's id */
    struct gs_index_scan *next;   /* the next open scan of the same index */
};

/* Begins a scan. */
void gs_index_scan_open(struct gs_index_scan *scan, struct gs_index *index, const struct gs_index_query *query);
/* Scans about `steps` items. Returns true when the scan is complete. */
bool gs_index_scan_run(struct gs_index_scan *scan, uint32_t steps);
/* Ends a scan. It must be called before the scan's index is freed. */
void gs_index_scan_close(struct gs_index_scan *scan);

/* These keep the results of open scans current. The index calls gs_index_scans_remove before it changes an aggregate,
 * and gs_index_scans_add after it has changed or added one. */
void gs_index_scans_remove(struct gs_index *index, const struct gs_indexed *indexed);
void gs_index_scans_add(struct gs_index *index, struct gs_indexed *indexed);

/* Returns the index item that holds the aggregate's value of the field with number `place`, or NULL. Results are sorted
 * and paginated by this item's key. */
const struct gs_index_item *gs_indexed_item(const struct gs_indexed *indexed, uint64_t place);

#endif
