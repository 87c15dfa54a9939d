/* The packed tombstones of a remove-wins set: a sorted map from each removed element to the dot of its removal. An
 * entry takes the element's encoding and a few more bytes. */
#ifndef GS_CRDT_REMOVALS_H
#define GS_CRDT_REMOVALS_H

#include "crdt/types/type.h"

struct gs_removals_page;

/* Zero-initialize this structure. */
struct gs_removals {
    struct gs_removals_page *pages; /* owned; none is empty */
    uint32_t page_count, page_capacity;
    uint32_t count;
    size_t page_bytes;         /* The allocated bytes of all pages. */
    struct gs_origins origins; /* An entry refers to its origin by the index in this table. */
};

struct gs_removal {
    struct gs_slice value; /* Borrowed until the next change. */
    gs_dot dot;
};

void gs_removals_close(struct gs_removals *removals, struct gs_memory *memory);
/* Returns the bytes that `removals` has allocated. */
size_t gs_removals_bytes(const struct gs_removals *removals);
/* Copies `from` into the empty `to`. Returns 0, or GS_ENOMEM and leaves `to` empty. */
int gs_removals_copy(struct gs_removals *to, struct gs_memory *memory, const struct gs_removals *from);

bool gs_removals_find(const struct gs_removals *removals, struct gs_slice value, gs_dot *ret_dot);
/* Adds a copy of an entry whose value is absent. `is_last` promises that it sorts after all others, which saves the
 * search. Returns 0, or GS_ENOMEM without adding it. */
int gs_removals_add(struct gs_removals *removals, struct gs_memory *memory, const struct gs_removal *removal,
                    bool is_last);
/* Deletes the entry of a value that is present. */
void gs_removals_delete(struct gs_removals *removals, struct gs_memory *memory, struct gs_slice value);
/* Deletes every entry for whose dot `keeps` returns false. */
void gs_removals_filter(struct gs_removals *removals, struct gs_memory *memory,
                        bool (*keeps)(const void *context, const gs_dot *dot), const void *context);

/* Iterates in the order of the values. Zero-initialize it and set `removals`, which must not change meanwhile. */
struct gs_removals_cursor {
    const struct gs_removals *removals;
    uint32_t page, offset;
};

bool gs_removals_next(struct gs_removals_cursor *cursor, struct gs_removal *ret_removal);

#endif
