/* Reads the replicated records of revisions. They are aggregates of the type gs.action, under ids that no action can
 * have, so they are as secret as definitions are, and stay in memory.
 *
 *     gs.part.NAME   `part`: [the bytes of a part (node/model/revision.h)]
 *     gs.current     the *head*:
 *       current        [{exclusive, key, pruned}]: the *deployment*, an apply or a rollback, that is in force
 *       actions/NAME   [{key, part, revision}]
 *       tables/NAME    [{key, parts, revision}]
 *       schemas/TYPE   [{key, part, revision}]; the schema itself is in gs.schema/TYPE
 *       history/KEY    [{author, kind, manifest, names, previous, revision, timeMs}]
 *       sweptAt        see sweep.c
 *
 * One event sets `current`, and every action, table and schema of the folder, even those that are unchanged. Each is a
 * register, so the later of two concurrent events wins them all. `exclusive` is the key of the last rollback or
 * pruning apply. An action or table of an earlier or losing deployment is void. `pruned` is the key of the last pruning
 * apply, and does the same for schemas, which sweep.c then deletes. An action's own aggregate, which a PUT writes,
 * overrides its entry, so a deployment deletes it. Keys sort by time. All slices borrow from the struct that they were
 * read from. */
#ifndef GS_NODE_CORE_ACTIONS_BACKEND_H
#define GS_NODE_CORE_ACTIONS_BACKEND_H

#include "node/base/items.h"
#include "node/model/data_table.h"
#include "node/model/revision.h"

struct gs_cell;
struct gs_core;

struct gs_backend_head {
    struct gs_slice key; /* of the deployment in force, or empty */
    struct gs_slice exclusive, pruned;
    struct gs_buffer current, entries; /* `entries` is the map that was asked for */
};

/* Returns the aggregate gs.action/ID if it exists, or NULL. */
struct gs_cell *gs_backend_cell(const struct gs_core *core, struct gs_slice id);
struct gs_cell *gs_backend_part_cell(const struct gs_core *core, struct gs_slice name);
/* A gs_part_read_fn, whose context is the core. Returns 0 or GS_ENOTFOUND. */
int gs_backend_read_part(void *core, struct gs_slice name, struct gs_buffer *out);

/* Reads the head with its map `member`. Both are empty if there is no head. */
void gs_backend_read_head(const struct gs_core *core, const char *member, struct gs_backend_head *ret_head);
void gs_backend_head_close(struct gs_backend_head *head);
/* Returns the only element of a register's array, or an empty slice. */
struct gs_slice gs_backend_unwrap(struct gs_slice value);
/* `entry` is a value of the map `actions` or `tables`, or empty. */
bool gs_backend_is_in_force(const struct gs_backend_head *head, struct gs_slice entry);
/* `entry` is a value of the map `schemas`. */
bool gs_backend_is_pruned(const struct gs_backend_head *head, struct gs_slice entry);
/* Returns the time in a deployment's key, or 0. */
uint64_t gs_backend_key_ms(struct gs_slice key);

/* Finds a table that is in force. It is borrowed until gs_backend_generation changes. Returns 0, GS_ENOTFOUND, or
 * GS_EFORMAT if its parts are missing or invalid. Its readers return the latter too. */
int gs_backend_table(struct gs_core *core, struct gs_slice name, struct gs_data_table **ret_table);
uint64_t gs_backend_generation(const struct gs_core *core);

/* Call after each change of the head or of a part. */
void gs_backend_follow(struct gs_core *core, const struct gs_cell *cell);
void gs_backend_close(struct gs_core *core);

#endif
