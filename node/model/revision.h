/* The stored form of a backend's revisions (docs/revisions.md). `schema apply` writes it, and the core reads it.
 *
 * A *part* is an immutable string of bytes, whose name is its hash. Each is stored once, as an aggregate. A part is
 * - the Lua source of an action or of a library;
 * - an action's *skeleton*: its definition, with the names of parts in place of `source` and of the members of `lib`;
 * - a schema's document;
 * - a page of a table (data_table.h); or
 * - a *manifest*: {revision: ID, own: SET, kept: SET, parts: [every part that the sets need]}.
 * A SET is {actions: {NAME: PART}, schemas: {TYPE: PART}, tables: {NAME: [PART]}}. `own` has the folder. `kept` has the
 * other definitions that were in force with it, so that a rollback can restore them too. Stubs, documents and
 * manifests are canonical MessagePack. */
#ifndef GS_NODE_MODEL_REVISION_H
#define GS_NODE_MODEL_REVISION_H

#include <globalstate/memory.h>

#include <stdbool.h>

enum {
    GS_PART_NAME_SIZE = 33,   /* hexadecimal digits and a NUL */
    GS_REVISION_ID_SIZE = 13, /* the same */
    GS_PART_BYTES_MAX = 760 * 1024,
    GS_REVISION_TABLES_MAX = 1000,
    GS_REVISION_TABLE_BYTES_MAX = 64 * 1024 * 1024, /* of the images of a folder's tables together */
};

void gs_part_name(struct gs_slice bytes, char ret_name[GS_PART_NAME_SIZE]);
/* True if `text` has `size` - 1 hexadecimal digits in lower case. */
bool gs_revision_is_hex(struct gs_slice text, size_t size);

/* Appends the bytes of a part to `out`. Returns 0 or an error. */
typedef int (*gs_part_read_fn)(void *context, struct gs_slice name, struct gs_buffer *out);

/* Appends the definition that a skeleton stands for. Returns 0, GS_EFORMAT or an error of `fetch`. */
int gs_revision_expand(struct gs_slice skeleton, gs_part_read_fn fetch, void *context, struct gs_buffer *out);

/* True if the bytes of a part are one canonical map. */
bool gs_part_is_map(struct gs_slice bytes);

#endif
