/* Events as the rows of the history index have them. In PostgreSQL's compact layout, a page of history reads these
 * instead of opening a log segment for each event. No signature covers them, so `verify` compares them with the log.
 *
 * Only a *complete* row is returned: one that has everything that the event's history shows. */
#ifndef GS_NODE_STORE_EVENT_ROW_H
#define GS_NODE_STORE_EVENT_ROW_H

#include "node/store/history.h"

struct gs_event_row {
    struct gs_history_entry entry;
    uint64_t seq;
    uint32_t origin; /* its number in version lists */
    struct gs_version_vector vector;
    struct gs_slice type, id, event_type, actor;
    struct gs_slice ops, data, metadata; /* JSON, followed by a NUL; the last two may be empty */
};

/* Zero-initialize it, and close `arena`, which has the items and their contents. */
struct gs_event_rows {
    struct gs_event_row *items;
    uint32_t count;
    struct gs_arena arena;
};

enum { GS_EVENT_ROWS_WANTED_MAX = 128 /* versions or positions in a query */ };

/* The first two kinds return rows in log order, and may omit any that the log should supply. */
struct gs_event_row_query {
    enum : uint8_t {
        GS_ROWS_OF_AGGREGATE, /* the versions from `first` to `last` */
        GS_ROWS_OF_ACTOR,     /* for each of the `positions`, either all of the actor's events or none */
        GS_ROWS_FIRST,        /* begins a scan of all rows, roughly in log order; once in a transaction */
        GS_ROWS_NEXT          /* continues it; an empty result is its end */
    } kind;
    struct gs_slice type, id, actor;
    uint64_t first, last;
    const uint64_t *positions;
    uint32_t position_count;
};

#endif
