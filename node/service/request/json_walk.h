/* Walks through JSON that this program has written itself: a view's document, of which an answer shows a part. Nothing
 * is copied or decoded, so a part has the very bytes of the whole, and a walk takes as long as what it passes is long.
 *
 *     struct gs_json_walk walk = gs_json_walk_into(json);
 *     while (gs_json_walk_next(&walk)) … walk.name, gs_json_walk_value(&walk) …
 *
 * An *open* value is one whose end nobody has looked for: the slice goes on behind it. A walk into it ends where the
 * value does.
 *
 * Never for text that a client sent: it is not checked. */
#ifndef GS_NODE_SERVICE_JSON_WALK_H
#define GS_NODE_SERVICE_JSON_WALK_H

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_json_walk {
    struct gs_slice name; /* of a member, quotes and escapes included; empty in an array */
    struct gs_slice open; /* its value, open */
    struct gs_slice next; /* what comes behind it; {NULL, 0}: nobody has looked for the value's end */
    bool is_map;
};

/* Before the first member or element; of a scalar, and of nothing, there is none. `json` may be open. */
struct gs_json_walk gs_json_walk_into(struct gs_slice json);
bool gs_json_walk_next(struct gs_json_walk *walk);
/* The whole value, and no more. */
struct gs_slice gs_json_walk_value(struct gs_json_walk *walk);

/* A walk inside the present value has come to its end: that is not looked for again. */
void gs_json_walk_leave(struct gs_json_walk *walk, const struct gs_json_walk *inside);

/* The text of a string, which may be open, between its quotes and with its escapes; else {NULL, 0}. */
struct gs_slice gs_json_string(struct gs_slice json);

/* The member's value, or {NULL, 0}. `name` needs no escapes. */
struct gs_slice gs_json_member(struct gs_slice json, const char *name);
/* The same, open; `name` has its quotes. */
struct gs_slice gs_json_open_member(struct gs_slice json, struct gs_slice name);

#endif
