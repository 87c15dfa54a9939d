/* The aggregate, for the files that implement it. */
#ifndef GS_CRDT_AGGREGATE_IMPL_H
#define GS_CRDT_AGGREGATE_IMPL_H

#include "crdt/dots/dot_map.h"

#include <globalstate/aggregate.h>

/* Invariants between calls: every dot below `root` is in `context`; no field holds nothing. */
/* What a base state lacks of the later events. */
struct gs_missed {
    struct gs_dot_map removes;  /* of remove-wins sets (purge.c) */
    struct gs_dot_map restored; /* the paths that rollbacks have written, as empty maps (prepare_base.c) */
};

struct gs_aggregate {
    struct gs_memory memory; /* `used` counts the aggregate itself too */
    struct gs_context context;
    struct gs_dot_map root;
    struct gs_parts *parts;     /* owned; NULL: it has none (crdt/parts) */
    struct gs_packing *packing; /* owned; NULL: it is in no packer (crdt/packed) */
    struct gs_missed *missed;   /* owned; NULL unless it is a base state */
    bool may_have_garbage;      /* false: gs_aggregate_compact_parts would remove nothing */
    bool is_erased;             /* then `context` and `root` are empty */
};

/* Whoever changes an aggregate that has parts says before what he changes (NULL: the context), or drops them. */
void gs_parts_touch(struct gs_aggregate *aggregate, const struct gs_change *change);
void gs_parts_drop(struct gs_aggregate *aggregate);

/* `count` plus the entries (globalstate/parts.h) in the field. Counting stops above GS_PARTS_ENTRIES. */
uint64_t gs_field_add_entries(const struct gs_field *field, uint64_t count);

/* An allocator with the same functions and an account of its own. */
static inline struct gs_memory gs_memory_like(const struct gs_memory *memory) {
    return (struct gs_memory){.resize = memory ? memory->resize : NULL, .context = memory ? memory->context : NULL};
}

#endif
