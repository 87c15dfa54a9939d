/* A stopped region: its locked store and its data directory.
 *
 * All functions of node/split block, and return 0 or an error with a `problem`. The problem's field is GS_SPLIT_STORE
 * or GS_SPLIT_DIRECTORY, and its detail does not repeat the location. */
#ifndef GS_NODE_SPLIT_REGION_H
#define GS_NODE_SPLIT_REGION_H

#include "node/store/engine.h"
#include "node/store/shared.h"
#include "node/store/split.h"
#include "node/store/store.h"

#include <limits.h>

#define GS_SPLIT_STORE "DATABASE_URL"
#define GS_SPLIT_DIRECTORY "GS_DATA_DIR"

/* The node's settings. All pointers are borrowed until the region is closed. */
struct gs_split_settings {
    const char *url;
    const char *data_dir;
    const char *notes_directory;
    const char *cluster_name;
    struct gs_shard shard;    /* zeroed if GS_SHARD is not set */
    const gs_public_key *key; /* NULL if the key file is unavailable */
    /* The store of an earlier release is migrated if it is being split, and with these also if it is not. */
    bool migrates_any, migrates_successor;
};

struct gs_split_region {
    struct gs_split_settings settings;
    const struct gs_store_engine *engine;
    struct gs_store *store;           /* owned */
    struct gs_history_reader *reader; /* owned; outside a transaction */
    struct gs_shared *shared;         /* owned; NULL if the engine does not support standbys */
    struct gs_shared_state sharing;
    bool is_migrated;            /* the store has received the notes that earlier releases stored in files */
    struct gs_split_state state; /* `shard` is valid also before the first split */
    uint64_t position;           /* the last position of the log */
    gs_cluster cluster;          /* the id that the log signs, if `position` is not 0 */
};

/* Fails if the store is missing, was never used, needs a migration that is not allowed, or has a running node or
 * standby. The caller closes the region in any case. */
int gs_split_region_open(struct gs_split_region *region, const struct gs_split_settings *settings,
                         struct gs_problem *problem);
void gs_split_region_close(struct gs_split_region *region);
/* The part of opening that sets `shared`, `sharing` and `is_migrated`. It needs only `settings` and `store`. */
int gs_split_region_attach(struct gs_split_region *region, struct gs_problem *problem);
/* False if a loss of the data directory would lose nothing, because a database server has the whole region. */
bool gs_split_region_needs_directory(const struct gs_split_region *region);

/* Stores `region->state` with this stage. */
int gs_split_region_save(struct gs_split_region *region, enum gs_split_stage stage, struct gs_problem *problem);
/* Moves all commits of an embedded store into its main file, so that a copy of that file is complete. */
int gs_split_region_flush(const struct gs_split_region *region, struct gs_problem *problem);

/* Returns `error`, the result of a method of the store, and describes it unless it is 0. */
int gs_split_region_report(const struct gs_split_region *region, int error, struct gs_problem *problem);
/* Formats the path of a file in the data directory. `name` has at most GS_SPLIT_PATH_MAX bytes. Returns `ret_path`. */
const char *gs_split_region_path(const struct gs_split_region *region, const char *name, char ret_path[PATH_MAX]);

#endif
