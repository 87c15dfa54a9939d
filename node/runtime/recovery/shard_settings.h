/* Compares a process's settings with the split that its store records. It needs no open store, so standbys use it too.
 */
#ifndef GS_NODE_RUNTIME_RECOVERY_SHARD_SETTINGS_H
#define GS_NODE_RUNTIME_RECOVERY_SHARD_SETTINGS_H

#include "node/store/split.h"

#include <globalstate/error.h>

/* The settings that select a shard. */
struct gs_shard_settings {
    struct gs_shard shard;     /* GS_SHARD, or zeroed */
    struct gs_lineage lineage; /* GS_SPLIT, or zeroed */
};

/* Returns GS_ECLUSTER if a split is in progress, or has given the store a shard that contradicts the settings. */
int gs_shard_settings_check(const struct gs_split_state *split, const struct gs_shard_settings *settings,
                            struct gs_problem *problem);

#endif
