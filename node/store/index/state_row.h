/* Decides how a checkpointed state becomes a row of `aggregate_states`, in the same way for every SQL engine.
 *
 * The column `state` holds a short state itself, the list of a large state's pieces (pieces.h), or a patch (patch.h).
 * The body of a patch is compressed (body.h), is stored outside the row, and belongs to that row alone. A new state
 * usually replaces the aggregate's previous row. It then takes over that row's body, so that only the patch is written,
 * until the patch outgrows its limit. Patches never form chains, so a load reads one row and one body. */
#ifndef GS_NODE_STORE_INDEX_STATE_ROW_H
#define GS_NODE_STORE_INDEX_STATE_ROW_H

#include "node/store/index/kept_hash.h"

enum { GS_STATE_ROW_VERSIONS = 3 };

/* Returns the version of the older row that `state` replaces, or 0 if all stay for reads of the past. `stored` has the
 * aggregate's newest stored versions up to and including that of `state`, in descending order, padded with 0. */
uint64_t gs_state_row_replaces(const struct gs_base *base, const struct gs_keep_state *state,
                               const uint64_t stored[GS_STATE_ROW_VERSIONS]);

/* True if the state is stored as a full encoding outside its row (the body), plus a patch in the row. `inline_max` is
 * the size of the largest state, with its indexed values, that the engine stores directly in a row. */
bool gs_state_row_has_body(const struct gs_keep_state *state, size_t inline_max);

struct gs_state_row {
    uint8_t hash[GS_KEEP_HASH_SIZE];
    uint8_t marks[GS_KEPT_MARKS_MAX];
    size_t marks_size;
    struct gs_slice stored; /* the column `state`; borrowed from the state or from `patch` */
    /* The body to store outside the row, or empty if none needs writing; borrowed from the state or `compressed`. */
    struct gs_slice new_body;
    struct gs_buffer compressed; /* the new body if it is compressed, and otherwise empty; owned */
    /* The patch applies to the full encoding (the body) that is already stored for the replaced row. */
    bool keeps_body;
    struct gs_buffer patch; /* The encoded patch (patch.h), if the state is stored as one; owned. */
};

/* Builds the database row for a checkpointed state. `old_body` is the stored body of the replaced row, or empty. The
 * caller closes the row. */
void gs_state_row_make(const struct gs_keep_state *state, size_t inline_max, struct gs_slice old_body,
                       struct gs_state_row *row);
void gs_state_row_close(struct gs_state_row *row);

/* Replaces the contents of `out` with the state that a row's patch and stored body describe. Any input is safe. Returns
 * 0 or GS_ECORRUPT. */
int gs_state_row_read(struct gs_slice body, struct gs_slice patch, struct gs_buffer *out);

#endif
