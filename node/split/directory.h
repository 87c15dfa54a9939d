/* Determines whether a data directory belongs to a store, so that a step neither seals nor overwrites another store's
 * files. Each step leaves a *marker* in the directory for this purpose. region.h describes the errors. */
#ifndef GS_NODE_SPLIT_DIRECTORY_H
#define GS_NODE_SPLIT_DIRECTORY_H

#include "node/split/region.h"

/* Identifies one sealing of one store. All copies of the store have it. It is stored as these bytes. */
struct gs_seal_id {
    uint8_t random[16];
    gs_incarnation incarnation; /* from the data directory; zeroed if that names none */
};

struct gs_seal_id gs_split_directory_new_id(const struct gs_split_region *region);

/* Fails if the directory lacks the region's files, or has those of another region or shard. */
int gs_split_directory_check_source(const struct gs_split_region *region, struct gs_problem *problem);
/* Fails unless the sealed files may replace the directory's files, for a store that will be `shard`. */
int gs_split_directory_check_target(const struct gs_split_region *region, const struct gs_seal_id *id,
                                    struct gs_shard shard, struct gs_problem *problem);

/* True if --become has installed the files of this sealing in the directory, for the store's current shard. */
bool gs_split_directory_is_installed(const struct gs_split_region *region, const struct gs_seal_id *id);
/* True if the last step in the directory sealed or unsealed the store's current shard. */
bool gs_split_directory_was_sealed(const struct gs_split_region *region);

/* Writes the marker for the store's current state, and creates the directory if necessary. */
int gs_split_directory_mark(const struct gs_split_region *region, const struct gs_seal_id *id,
                            struct gs_problem *problem);

/* Records the name and log position of the store's seal, which is about to be removed. */
int gs_split_directory_record_cancellation(const struct gs_split_region *region, struct gs_problem *problem);
/* True if a canceled seal had the name of `seal`, but another log position. --become could not tell its copies
 * from current ones. */
bool gs_split_directory_reuses_name(const struct gs_split_region *region, const struct gs_split_seal *seal);

#endif
