/* The state of the modules in index/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_INDEX_PRIVATE_H
#define GS_NODE_CORE_INDEX_PRIVATE_H

#include "node/core/index/indexes.h"

/* The state of the module indexes.h. */
struct gs_indexes {
    struct gs_table types;         /* the types that have an index */
    bool look;                     /* a schema has changed, so the indexes must be compared with the schemas */
    struct gs_type_index *touched; /* the index that the current change has modified */
    struct gs_index_version *old;  /* owned; replaced indexes, which are freed incrementally */
    uint64_t search_mono_ms;       /* the earliest time at which a queued query continues */
    uint64_t next_mono_ms;         /* the earliest time at which an index build continues */
    /* The values that the start has read and no index has used yet (stored.h), which the arena holds. */
    struct gs_stored_values *stored_first, *stored_last;
    struct gs_arena stored_arena;
    /* Scratch space for collecting the indexed values of one aggregate. */
    struct gs_buffer value, keys;
    struct gs_index_value *values; /* owned; scratch space for the indexed values of one aggregate */
    uint32_t value_count, value_capacity;
    void (*observer)(void *context, struct gs_slice name); /* external.h; may be NULL */
    void *observer_context;
};

#endif
