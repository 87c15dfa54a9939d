/* What the files of this room share: the index of a type, and the one that is to take its place. */
#ifndef GS_NODE_CORE_INDEX_VERSION_H
#define GS_NODE_CORE_INDEX_VERSION_H

#include "node/core/index/indexes.h"

#define GS_INDEX_NO_ROOM "the index does not fit in GS_INDEX_BYTES together with the other indexes"

/* By certain fields; other fields make another version. */
struct gs_index_version {
    struct gs_arena arena; /* of the paths */
    struct gs_index_fields fields;
    struct gs_path paths[GS_SCHEMA_INDEXES_MAX];
    struct gs_rename renames[GS_SCHEMA_INDEXES_MAX]; /* of the paths' first names; count 0: there is none */
    bool is_volatile;                                /* of what lives in memory alone */
    struct gs_index index;
    struct gs_index_version *next; /* in gs_indexes.old */
};

struct gs_type_index {
    struct gs_table_entry entry;    /* key: the type */
    struct gs_index_version *ready; /* owned; NULL: there is none yet */
    struct gs_index_version *next;  /* owned: being built; or NULL */
    uint64_t group;                 /* of the newest change of what is found */
    bool is_lacking;                /* this time some aggregates were passed over: they are being loaded */
    bool has_no_room;               /* it was given up: there is none for it */
    size_t at_length;
    uint8_t at[2 * 128 + 1]; /* "type/id" of the last one that was looked at */
    char name[];
};

struct gs_type_index *gs_type_index_find(const struct gs_core *core, struct gs_slice type);
/* The aggregate is in this version from now on. 0 or GS_ENOMEM. */
int gs_index_version_put(struct gs_indexes *indexes, struct gs_index_version *version, struct gs_slice id,
                         const struct gs_aggregate *aggregate, bool *ret_changed);
/* It is asked no more: it is freed by and by, and who is asking it asks anew. NULL is allowed. */
void gs_index_version_retire(struct gs_core *core, struct gs_index_version *version);
void gs_searches_restart(struct gs_core *core, const struct gs_index *index);
/* 0 or GS_ENOMEM. */
int gs_searches_go_on(struct gs_core *core, struct gs_update *update);

#endif
