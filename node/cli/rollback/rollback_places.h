/* Collects the uncertain places of a rollback, and groups them by aggregate type, top-level field and reason. */
#ifndef GS_NODE_CLI_ROLLBACK_ROLLBACK_PLACES_H
#define GS_NODE_CLI_ROLLBACK_ROLLBACK_PLACES_H

#include "node/base/table.h"

/* Zero-initialize it, and free it with gs_places_close. */
struct gs_places {
    struct gs_arena arena;
    struct gs_table known; /* the places, their paths and their groups */
    struct gs_place_group *first, *last;
    struct gs_buffer json; /* all places, as the items of an array */
};

/* Adds a place of a parsed response, unless it is known. `aggregate` is the object that has its type and id. */
void gs_places_add(struct gs_places *places, struct gs_slice aggregate, struct gs_slice place);
/* Appends the lines for the terminal. A small group has one for each place, and a larger one has one with examples. */
void gs_places_write(const struct gs_places *places, struct gs_buffer *out);
void gs_places_close(struct gs_places *places);

#endif
