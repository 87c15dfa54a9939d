/* Describes how the end of a log is removed without discarding what is derived from the rest (gs_store_methods.rewind).
 * The work depends on the records after that point, and not on those before it. */
#ifndef GS_NODE_STORE_INDEX_REWIND_H
#define GS_NODE_STORE_INDEX_REWIND_H

#include "node/base/table.h"
#include "node/store/store.h"

#include <inttypes.h>

/* An aggregate that a record after `after` changes, as the history index had it before that record. */
struct gs_rewound_aggregate {
    struct gs_table_entry entry;
    struct gs_rewound_aggregate *next;
    struct gs_slice type, id;
    uint64_t version;       /* 0: it had no events */
    struct gs_slice vector; /* version_list.h */
};

struct gs_rewind {
    uint64_t after; /* this and the next two are the arguments of gs_store_methods.cut */
    struct gs_slice kept;
    uint32_t count;
    /* Borrowed. NULL if the store's checkpoint stays. Otherwise the store deletes the states after its position and the
     * journal rows after their `last`, and then writes it without replacing any other state. */
    const struct gs_keep *checkpoint;
    struct gs_rewound_aggregate *aggregates; /* a list in `arena` */
    struct gs_arena arena;
};

/* The format of the deletions for `checkpoint`. It takes the position, and the last number of each journal. */
#define GS_REWIND_CHECKPOINT_SQL                             \
    "DELETE FROM aggregate_states WHERE position > %" PRIu64 \
    "; DELETE FROM kept_entries WHERE (journal = 0 AND last > %" PRIu64 ") OR (journal = 1 AND last > %" PRIu64 ")"

/* Indexes the rest of the log, and sets `rewind->aggregates` from the records after `rewind->after`, which must not
 * precede the log's base. The caller closes the arena, also after an error. Returns GS_ECORRUPT if the index or the log
 * is damaged, or an error of the store. */
int gs_rewind_list_aggregates(struct gs_store *store, struct gs_rewind *rewind);

#endif
