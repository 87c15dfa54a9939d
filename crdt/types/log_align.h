/* Decides which entry of a log each value of a client's array stands for (crdt/SEMANTICS.md, Logs, exactly). Entries
 * can be updated and deleted anywhere, but are added only at the end. */
#ifndef GS_CRDT_LOG_ALIGN_H
#define GS_CRDT_LOG_ALIGN_H

#include <globalstate/codec.h>

struct gs_alignment {
    const struct gs_slice *old; /* the values of the entries; borrowed */
    const struct gs_slice *new; /* those of the array; borrowed */
    uint32_t old_count, new_count;
    /* The result. The first `paired` values belong to entries, and the others are appended. */
    uint32_t paired;
    uint32_t *partners; /* for each of those values the number of its entry, ascending */
    bool moves;         /* the array changes the order, so some entries are deleted and appended again */
};

/* Fills in the result, in `arena`. 0 or GS_ENOMEM. */
int gs_log_align(struct gs_alignment *alignment, struct gs_arena *arena);

#endif
