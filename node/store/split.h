/* What a store records about splits (node/model/split.h): the seal of a split in progress, the lineage of a successor,
 * and the *sealed files*, which are copies of the files in the data directory.
 *
 * The methods block, and run on the store's thread. A change is atomic, and durable when its method returns 0. They
 * return 0, GS_ESTORE, GS_EIO or GS_ECORRUPT, and the store's `trouble` may have the cause. */
#ifndef GS_NODE_STORE_SPLIT_H
#define GS_NODE_STORE_SPLIT_H

#include "node/model/split.h"

struct gs_store;

#define GS_NOTE_SPLIT "split" /* links a data directory to its store (node/split/directory.h) */

enum { GS_SPLIT_PATH_MAX = 255, GS_SPLIT_PART_BYTES_MAX = 4 * 1024 * 1024 };

/* Stores record these numbers. */
enum gs_split_stage {
    GS_SPLIT_NONE = 0,     /* No split is in progress. */
    GS_SPLIT_SEALED = 1,   /* The store is sealed, and is still the predecessor. */
    GS_SPLIT_BECOMING = 2, /* The store is a successor, but its data directory may be incomplete. */
    GS_SPLIT_READY = 3     /* The store is a successor that no node has served. It still has the sealed files. */
};

struct gs_split_seal {
    char name[GS_SPLIT_NAME_MAX + 1];
    uint32_t count;    /* the number of shards after the split */
    uint64_t position; /* the last position of the log */
};

/* The whole struct is zeroed for a store that has never taken part in a split. */
struct gs_split_state {
    enum gs_split_stage stage;
    struct gs_split_seal seal; /* zeroed at GS_SPLIT_NONE */
    struct gs_lineage lineage;
    uint64_t position;     /* the last position that the predecessor wrote; 0 in a region that joined later */
    struct gs_shard shard; /* the shard that the store belongs to, as in `read_shard` */
};

/* A part of a sealed file. */
struct gs_split_part {
    char path[GS_SPLIT_PATH_MAX + 1]; /* relative to the data directory */
    struct gs_buffer bytes;           /* owned */
};

struct gs_split_methods {
    int (*read)(struct gs_store *store, struct gs_split_state *ret_state);
    /* Replaces the state and the store's shard. GS_SPLIT_NONE also deletes the sealed files. Returns GS_EINVAL if the
     * state is invalid. */
    int (*write)(struct gs_store *store, const struct gs_split_state *state);

    /* Reads a part into `part`, which is zeroed or reused. Parts are numbered from 0 across all files. Returns
     * GS_ENOTFOUND after the last one. */
    int (*read_part)(struct gs_store *store, uint64_t number, struct gs_split_part *part);
    int (*add_part)(struct gs_store *store, uint64_t number, const struct gs_split_part *part);

    /* Counts the processes that poll the region's lease (lease.h). NULL if the engine does not support standbys. */
    int (*count_standbys)(struct gs_store *store, uint32_t *ret_count);
    /* Vacates that lease, deletes its profile and revokes the witness. NULL together with `count_standbys`. */
    int (*reset_lease)(struct gs_store *store);
};

/* Reads the state of a store of any engine. */
int gs_split_read(struct gs_store *store, struct gs_split_state *ret_state);

/* A node calls this before it first writes to a store. At GS_SPLIT_READY, it makes the choice of the shard final and
 * deletes the sealed files, which may contain personal data. At other stages, it does nothing. */
int gs_split_finish(struct gs_store *store);

#endif
