/* Copies a region's notes and the files of its data directory into the store's sealed files, and back. The README lists
 * them, and region.h describes the errors. Memory use is bounded by the size of the notes and one idempotency file. */
#ifndef GS_NODE_SPLIT_SEALED_FILES_H
#define GS_NODE_SPLIT_SEALED_FILES_H

#include "node/split/directory.h"

/* Adds `id` and the files to a store that has no sealed files. */
int gs_sealed_files_save(const struct gs_split_region *region, const struct gs_seal_id *id, struct gs_problem *problem);

int gs_sealed_files_read_id(const struct gs_split_region *region, struct gs_seal_id *ret_id,
                            struct gs_problem *problem);

/* Reads all files. Returns GS_ECORRUPT if they are damaged or incomplete. Seals of earlier releases have no checksum.
 */
int gs_sealed_files_verify(const struct gs_split_region *region, struct gs_problem *problem);

/* Durably replaces the notes in the store and the files in the data directory, which must exist. Afterward, the store
 * needs no file of an earlier release. Notes that successors do not inherit are removed, except at GS_SPLIT_SEALED. At
 * GS_SPLIT_READY, only the store changes. The function is idempotent, but not atomic. */
int gs_sealed_files_install(const struct gs_split_region *region, struct gs_problem *problem);

#endif
