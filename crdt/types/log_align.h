/* When a client replaces a log field with an array, this module matches the array's values to the existing entries
 * (crdt/SEMANTICS.md, "Logs, exactly"). Entries can be updated and deleted anywhere, but are added only at the end. */
#ifndef GS_CRDT_LOG_ALIGN_H
#define GS_CRDT_LOG_ALIGN_H

#include <globalstate/codec.h>

struct gs_alignment {
    const struct gs_slice *old; /* the values of the entries; borrowed */
    const struct gs_slice *new; /* the values of the client's array; borrowed */
    uint32_t old_count, new_count;
    /* Output: the first `paired` values of `new` match existing log entries, and the others must be appended. */
    uint32_t paired;
    /* For each of the first `paired` values of `new`, the index of its match in `old`. The indexes ascend. */
    uint32_t *partners;
    bool moves; /* the array changes the order, so some entries are deleted and appended again */
};

/* Matches a client's new values to a log's existing entries, and sets `paired`, `partners` and `moves` in `alignment`.
 * Allocates in `arena`. Returns 0 or GS_ENOMEM. */
int gs_log_align(struct gs_alignment *alignment, struct gs_arena *arena);

#endif
