#include "node/store/index/state_row.h"

#include "node/store/index/body.h"
#include "node/store/index/patch.h"
#include "node/store/index/pieces.h"

#include <string.h>

/* Each checkpoint writes the whole patch again, and a start reads it, so a patch has to stay short. */
enum { PATCH_BYTES = 768, PATCH_FRACTION = 64 };
_Static_assert((int)GS_KEEP_INDEXED_MAX < (int)PATCH_BYTES, "indexed values share the row with the patch");

static struct gs_slice bytes_of(const struct gs_keep_state *state) {
    return gs_slice_make(state->state.bytes, state->state.length);
}

uint64_t gs_state_row_replaces(const struct gs_base *base, const struct gs_keep_state *state,
                               const uint64_t stored[GS_STATE_ROW_VERSIONS]) {
    const uint64_t *older = stored[0] == state->version ? stored + 1 : stored;
    /* If retention has removed the first events, the oldest state is the only record of them. */
    const bool is_first = older[1] == 0 && gs_base_floor(base, state->type) > 0;
    const bool is_far = state->version - older[1] > gs_pieces_spacing(bytes_of(state));
    return is_first || is_far || state->keeps_previous ? 0 : older[0];
}

bool gs_state_row_has_body(const struct gs_keep_state *state, size_t inline_max) {
    const struct gs_slice bytes = bytes_of(state);
    return bytes.length + state->marks.indexed.length > inline_max && bytes.length < GS_KEEP_LARGE &&
           !gs_pieces_is_list(bytes);
}

static void make_patch(const struct gs_keep_state *state, struct gs_slice old_body, struct gs_state_row *row) {
    const struct gs_slice bytes = bytes_of(state);
    const size_t room = PATCH_BYTES - state->marks.indexed.length;
    const size_t limit = bytes.length / PATCH_FRACTION > PATCH_BYTES ? bytes.length / PATCH_FRACTION : room;
    struct gs_buffer expanded = {0};
    if (gs_body_expand(&old_body, &expanded) != 0) { /* a new body replaces it */
        old_body = (struct gs_slice){0};
    }
    /* A body has earlier values, which must not outlast a deletion or an erasure of the aggregate. */
    const bool may_keep = state->marks.exists && old_body.length > 0 && old_body.length <= bytes.length + limit &&
                          old_body.length < GS_KEEP_LARGE;
    row->keeps_body = may_keep && gs_patch_make(old_body, bytes, limit, &row->patch) == 0;
    gs_buffer_close(&expanded);
    if (!row->keeps_body) {
        gs_body_compress(bytes, &row->compressed);
        row->new_body =
            row->compressed.length > 0 ? gs_slice_make(row->compressed.bytes, row->compressed.length) : bytes;
        gs_patch_make_identity(bytes.length, &row->patch);
    }
    row->stored = gs_slice_make(row->patch.bytes, row->patch.length);
}

void gs_state_row_make(const struct gs_keep_state *state, size_t inline_max, struct gs_slice old_body,
                       struct gs_state_row *row) {
    static const uint8_t unknown[GS_KEEP_HASH_SIZE];
    struct gs_keep_state hashed = *state;
    if (memcmp(state->hash, unknown, sizeof unknown) == 0 || gs_pieces_is_list(bytes_of(state))) {
        gs_keep_state_hash(&hashed);
    }
    *row = (struct gs_state_row){.stored = bytes_of(state)};
    memcpy(row->hash, hashed.hash, sizeof row->hash);
    row->marks_size = gs_kept_marks_write(&hashed, row->marks);
    if (gs_state_row_has_body(state, inline_max)) {
        make_patch(state, old_body, row);
    }
}

void gs_state_row_close(struct gs_state_row *row) {
    gs_buffer_close(&row->patch);
    gs_buffer_close(&row->compressed);
}

int gs_state_row_read(struct gs_slice body, struct gs_slice patch, struct gs_buffer *out) {
    struct gs_buffer expanded = {0};
    int error = gs_body_expand(&body, &expanded);
    error = error != 0 ? error : gs_patch_apply(body, patch, out);
    gs_buffer_close(&expanded);
    return error;
}
