/* The state of the modules in index/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_INDEX_PRIVATE_H
#define GS_NODE_CORE_INDEX_PRIVATE_H

#include "node/core/index/indexes.h"

/* The state of the module indexes.h. */
struct gs_indexes {
    struct gs_table types;          /* those that have one */
    bool look;                      /* schemas have changed */
    struct gs_type_index *touched;  /* by the change that is being applied */
    struct gs_index_version *old;   /* owned: to be freed, some of it at a time */
    struct gs_index_search *oldest; /* questions whose answer takes more than one step */
    uint64_t search_mono_ms;        /* the next part of one of them not before */
    uint64_t next_mono_ms;          /* … and of an index that is being built */
    /* What an aggregate is to be found under, while that is being found out. */
    struct gs_buffer value, keys;
    struct gs_index_value *values; /* owned */
    uint32_t value_count, value_capacity;
};

#endif
