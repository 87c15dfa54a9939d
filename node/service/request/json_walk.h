/* Iterates over JSON that this program has written, so that a response can contain a part of a view's document. Nothing
 * is copied or decoded, and the time is proportional to the bytes passed.
 *
 *     struct gs_json_walk walk = gs_json_walk_into(json);
 *     while (gs_json_walk_next(&walk)) … walk.name, gs_json_walk_value(&walk) …
 *
 * An *open* value is a slice that begins with a value and may extend past its end. Iteration stops at the end of the
 * value.
 *
 * The text is not validated, so never use this module for a client's input. */
#ifndef GS_NODE_SERVICE_JSON_WALK_H
#define GS_NODE_SERVICE_JSON_WALK_H

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_json_walk {
    struct gs_slice name; /* the member's name with its quotes and escapes; empty in an array */
    struct gs_slice open; /* the current value, in a slice that may extend past its end */
    struct gs_slice next; /* the text after the current value, or {NULL, 0} until its end has been found */
    bool is_map;
};

/* Returns an iterator before the first member or element. A scalar or an empty slice has none. `json` may extend past
 * the value. */
struct gs_json_walk gs_json_walk_into(struct gs_slice json);
bool gs_json_walk_next(struct gs_json_walk *walk);
/* Returns exactly the bytes of the current value. */
struct gs_slice gs_json_walk_value(struct gs_json_walk *walk);

/* Begins a copy of the current member or element: appends a comma if one is needed, and a member's name. */
void gs_json_walk_write_name(const struct gs_json_walk *walk, struct gs_buffer *out);

/* Tells `walk` where its current object or array ends, so that it need not scan the value again. `inside` is an
 * iterator over that value, and must have reached its end. */
void gs_json_walk_leave(struct gs_json_walk *walk, const struct gs_json_walk *inside);

/* Returns the text between the quotes of the string that begins `json`, with its escapes. Returns {NULL, 0} for other
 * values. */
struct gs_slice gs_json_string(struct gs_slice json);

/* Returns the value of the member `name` of the object `json`, or {NULL, 0}. `name` must have no characters that JSON
 * escapes. */
struct gs_slice gs_json_member(struct gs_slice json, const char *name);
/* Works like gs_json_member, but the result may extend past the value, and `name` includes its quotes. */
struct gs_slice gs_json_open_member(struct gs_slice json, struct gs_slice name);

#endif
