/* Copies the files of a data directory into the store, and back. Memory use is bounded by the size of one note. The
 * README lists the files, and region.h describes the errors. */
#ifndef GS_NODE_SPLIT_SEALED_FILES_H
#define GS_NODE_SPLIT_SEALED_FILES_H

#include "node/split/directory.h"

/* Adds `id` and the files to a store that has no sealed files. */
int gs_sealed_files_save(const struct gs_split_region *region, const struct gs_seal_id *id, struct gs_problem *problem);

int gs_sealed_files_read_id(const struct gs_split_region *region, struct gs_seal_id *ret_id,
                            struct gs_problem *problem);

/* Durably replaces the files in the data directory, which must exist, and the notes in the shared tables if those are
 * in use. At GS_SPLIT_BECOMING, it also removes the notes of the predecessor's incarnation. It is idempotent, but not
 * atomic. */
int gs_sealed_files_install(const struct gs_split_region *region, struct gs_problem *problem);

#endif
