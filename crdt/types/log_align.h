/* When a client replaces a log field with an array, this module matches the array's values to the existing entries
 * (crdt/SEMANTICS.md, "Logs, exactly"). Entries can be updated and deleted anywhere, but are added only at the end. */
#ifndef GS_CRDT_LOG_ALIGN_H
#define GS_CRDT_LOG_ALIGN_H

#include "crdt/list/likeness.h"

struct gs_alignment {
    const struct gs_slice *old; /* the values of the entries; borrowed */
    const struct gs_slice *new; /* the values of the client's array; borrowed */
    uint32_t old_count, new_count;
    /* Output: the first `paired` values of `new` match existing log entries, and the others must be appended. */
    uint32_t paired;
    /* For each of the first `paired` values of `new`, the index of its match in `old`. The indexes ascend. */
    uint32_t *partners;
    /* If the array changes the order, some entries are deleted and appended again. `moved` then has the appended values
     * that equal an entry, and `has_new` tells whether there are others. */
    struct gs_value_index moved;
    bool has_new;
};

/* Matches a client's new values to a log's existing entries, and sets the outputs in `alignment`, which must be zero.
 * Allocates in `arena`. Returns 0 or GS_ENOMEM. */
int gs_log_align(struct gs_alignment *alignment, struct gs_arena *arena);

#endif
