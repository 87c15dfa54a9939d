/* Determines whether a data directory belongs to a store, so that a step neither seals nor overwrites another store's
 * files. Each step leaves a *marker* in the directory for this purpose. A check fails if a file that it
 * consults is damaged or unreadable. region.h describes the errors. */
#ifndef GS_NODE_SPLIT_DIRECTORY_H
#define GS_NODE_SPLIT_DIRECTORY_H

#include "node/split/region.h"

/* Identifies one sealing of one store. All copies of the store have it. It is stored as these bytes. */
struct gs_seal_id {
    uint8_t random[16];
    gs_incarnation incarnation; /* from the data directory; zeroed if that names none */
};

struct gs_seal_id gs_split_directory_new_id(const struct gs_split_region *region);

/* Fails if the directory lacks files that the store needs, or has those of another region or shard. */
int gs_split_directory_check_source(const struct gs_split_region *region, struct gs_problem *problem);
/* Fails unless the sealed files may replace the directory's files, for a store that will be `shard`. */
int gs_split_directory_check_target(const struct gs_split_region *region, const struct gs_seal_id *id,
                                    struct gs_shard shard, struct gs_problem *problem);

/* Returns GS_ECLUSTER unless a new successor may use the directory: --become has installed the files there, or the
 * store needs no directory and this one is unused. An unused directory gets the marker. */
int gs_split_directory_claim(const struct gs_split_region *region, const struct gs_seal_id *id,
                             struct gs_problem *problem);

/* True if the last step in the directory sealed or unsealed the store's current shard. */
bool gs_split_directory_was_sealed(const struct gs_split_region *region);

/* Writes the marker for the store's current state, and creates the directory if necessary. */
int gs_split_directory_mark(const struct gs_split_region *region, const struct gs_seal_id *id,
                            struct gs_problem *problem);

#endif
