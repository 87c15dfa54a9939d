/* The current index of a type and the one being built to replace it. Private to this folder. */
#ifndef GS_NODE_CORE_INDEX_VERSION_H
#define GS_NODE_CORE_INDEX_VERSION_H

#include "node/core/index/indexes.h"

#define GS_INDEX_NO_ROOM "the index does not fit in GS_INDEX_BYTES together with the other indexes"

/* An index over a fixed set of fields. A change of the fields needs a new version. */
struct gs_index_version {
    struct gs_arena arena; /* holds the paths */
    struct gs_index_fields fields;
    struct gs_path paths[GS_SCHEMA_INDEXES_MAX];
    /* For each path, the other names of its top-level field if that field was renamed. Otherwise the entry's count is
     * 0. */
    struct gs_rename renames[GS_SCHEMA_INDEXES_MAX];
    uint8_t fields_hash[8]; /* identifies the paths and their other names in stored values (stored.h) */
    bool is_volatile;       /* the indexed aggregates are volatile */
    struct gs_index index;
    struct gs_index_version *next; /* the next entry in gs_indexes.old */
};

struct gs_type_index {
    struct gs_table_entry entry;    /* key: the type */
    struct gs_index_version *ready; /* owned; the version that serves queries, or NULL */
    struct gs_index_version *next;  /* owned; the version being built, or NULL */
    uint64_t group;   /* The commit group that last changed this index. A query responds after that group is stored. */
    bool is_lacking;  /* the build's current pass has skipped aggregates that are still being loaded */
    bool has_no_room; /* the index was abandoned because it exceeds the memory limit */
    size_t at_length;
    uint8_t at[2 * 128 + 1]; /* "type/id" of the last aggregate that the build visited */
    char name[];
};

struct gs_type_index *gs_type_index_find(const struct gs_core *core, struct gs_slice type);
/* Collects the value or the elements of each indexed field in `indexes->values`, sorted. */
void gs_index_version_collect(struct gs_indexes *indexes, const struct gs_index_version *version,
                              const struct gs_aggregate *aggregate);
/* Adds the aggregate to this version of an index, or updates its values there. */
void gs_index_version_put(struct gs_indexes *indexes, struct gs_index_version *version, struct gs_slice id,
                          const struct gs_aggregate *aggregate, bool *ret_changed);
/* True if the delta may change an aggregate's values in this version of an index. */
bool gs_index_version_is_affected(const struct gs_index_version *version, const struct gs_delta *delta);
/* Sorts values as gs_index_put requires. */
void gs_index_values_sort(struct gs_index_value *values, uint32_t count);
/* Takes a version of an index out of use: its queries restart, and it is freed incrementally. NULL is allowed. */
void gs_index_version_retire(struct gs_core *core, struct gs_index_version *version);
void gs_searches_restart(struct gs_core *core, const struct gs_index *index);
/* Continues the queued queries. */
void gs_searches_resume(struct gs_core *core, struct gs_update *update);

#endif
