/* A type or field that a staging copy leaves out. */
#ifndef GS_NODE_BACKUP_OMISSION_H
#define GS_NODE_BACKUP_OMISSION_H

#include "node/base/table.h"

#include <globalstate/schema.h>

struct gs_omission {
    const char *text; /* TYPE or TYPE/PATH; borrowed, also by `type` */
    struct gs_slice type;
    struct gs_path path;            /* empty for a whole type; a name "*" stands for any name */
    const struct gs_rename *rename; /* of the path's first name, or NULL; borrowed from the schema */
    bool is_declared, is_required;  /* the schema has it, and requires it or a field below it */
    uint64_t count;                 /* the aggregates that had it */
};

/* The path is in `arena`. Returns false if `text` names no type of a game, or has an invalid path. */
bool gs_omission_parse(const char *text, struct gs_arena *arena, struct gs_omission *ret_omission);
/* Tells the omission the schema of its type. */
void gs_omission_declare(struct gs_omission *omission, const struct gs_schema *schema);
/* Returns 1 if `op`, which recreates a part of an aggregate, must be left out, and otherwise 0. Returns GS_EINVAL if
 * the omitted field may be inside the op's value. */
int gs_omission_covers(const struct gs_omission *omission, const struct gs_op *op);
/* Walks the strings, numbers and map keys that the omission covers in `value`, which is `depth` names below the root.
 * With an `arena`, adds them to `texts`. Otherwise returns true if one of them has a text other than `id` as whole
 * words. */
bool gs_omission_scan(const struct gs_omission *omission, uint32_t depth, struct gs_slice value, struct gs_table *texts,
                      struct gs_arena *arena, struct gs_slice id);

#endif
