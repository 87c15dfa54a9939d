/* One aggregate of a snapshot that is being loaded (staged.h). Its state is decoded and hashed when it arrives, and is
 * then only in the staging file. What stays in memory is what a start reads of a checkpoint: the version and the
 * summary (struct gs_keep_marks), and the encoded state only where a start needs it. */
#ifndef GS_NODE_CORE_SNAPSHOT_STAGED_STATE_H
#define GS_NODE_CORE_SNAPSHOT_STAGED_STATE_H

#include "node/core/snapshot/staged.h"
#include "node/model/keep.h"

struct gs_staged_state {
    struct gs_table_entry entry;     /* key: "type/id" */
    struct gs_keep_state kept;       /* has no position and no hash; its names point into `name` */
    uint8_t checksum[16];            /* of the encoded state */
    uint8_t *indexed;                /* owned; the bytes of `kept.marks.indexed` */
    struct gs_index_version *fields; /* owned; the indexed fields if the aggregate is a schema with any, or NULL */
    uint8_t name[];
};

/* Writes the name of the aggregate with a valid type's schema to `key`, which has GS_CELL_KEY_MAX bytes. */
struct gs_slice gs_staged_schema_name(struct gs_slice type, uint8_t *key);

/* Adds or replaces an aggregate, and its leaf in the tree. `state` is borrowed, and needs a valid type and id, the
 * version, `updated` and the bytes. Returns 0 or GS_EFORMAT if the bytes are not a state. */
int gs_staged_add(const struct gs_core *core, struct gs_staged *staged, const gs_digest_path *path,
                  const struct gs_keep_state *state);
/* True if a leaf of the staging file is the one that was verified last under its name. */
bool gs_staged_has(const struct gs_staged *staged, struct gs_slice name, uint64_t version, gs_hlc updated,
                   struct gs_slice state);
/* Sets the summary of a state from the staging file, so that the store has it for the next start. It stays unknown if
 * that version is not staged. Its indexed values are borrowed from `staged`, which both functions only read. */
void gs_staged_mark(const struct gs_staged *staged, struct gs_keep_state *state);

#endif
