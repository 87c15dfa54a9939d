#include "node/model/keep.h"

#include "gossip/batch.h"
#include "gossip/bytes.h"

#include <stdlib.h>
#include <string.h>

void gs_keep_state_hash(struct gs_keep_state *state) {
    uint8_t head[2 * GS_ID_BYTES_MAX + 2 + 3 * 8];
    size_t length = 0;
    memcpy(head, state->type.bytes, state->type.length);
    length += state->type.length;
    head[length++] = '/';
    memcpy(head + length, state->id.bytes, state->id.length);
    length += state->id.length;
    head[length++] = '\0';
    gs_put_be(head + length, state->version, 8);
    gs_put_be(head + length + 8, state->position, 8);
    gs_put_be(head + length + 16, state->updated, 8);
    gs_hash16("gs-state-row-v1", head, length + 24, state->state.bytes, state->state.length, state->hash);
}

void gs_keep_free(struct gs_keep *keep) {
    if (keep == NULL) {
        return;
    }
    for (uint32_t i = 0; i < keep->count; i++) {
        gs_buffer_close(&keep->states[i].state);
    }
    for (int i = 0; i < GS_KEEP_JOURNALS; i++) {
        gs_buffer_close(&keep->journals[i].entries);
    }
    gs_buffer_close(&keep->core);
    gs_buffer_close(&keep->rewind_point);
    gs_arena_close(&keep->arena);
    free(keep);
}
