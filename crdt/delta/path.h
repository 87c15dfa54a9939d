/* Paths and names, as prepare, diff and the decoders need them. */
#ifndef GS_CRDT_PATH_H
#define GS_CRDT_PATH_H

#include <globalstate/delta.h>

/* True if `name` may name a field: at most GS_NAME_BYTES_MAX bytes, no U+0000 (the JSON reader refuses it in keys).
 * That it is UTF-8, str readers have checked. */
bool gs_name_valid(struct gs_slice name);
/* `path` and one name more, in `arena`; `name` is borrowed. 0 or GS_ENOMEM. */
int gs_path_append(const struct gs_path *path, struct gs_slice name, struct gs_arena *arena, struct gs_path *ret_path);
/* Checks depth and names: 0, GS_EDEPTH, GS_ETOOBIG, GS_EPATH. */
int gs_path_check(const struct gs_path *path);
/* The next value of any depth; iterative, so that a document may nest deeper than a value. Empty on error. */
struct gs_slice gs_read_nested(struct gs_reader *reader);
/* Begins the JSON object of an op or a change: its first members, "op" and "path". */
void gs_ops_write_head(int kind, const struct gs_path *path, struct gs_buffer *out);
/* Name by name, a path before those that it begins: <0, 0, >0. */
int gs_path_compare(const struct gs_path *left, const struct gs_path *right);
/* Returns `code`, and describes it in `problem` with the path as the field. */
int gs_path_fail(const struct gs_path *path, int code, const char *message, struct gs_problem *problem);

/* Says what an error of gs_path_parse or gs_path_check means, with the limit. */
const char *gs_path_error_message(int error);

#endif
