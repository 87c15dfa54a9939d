#include "node/history/verify_memory.h"

bool gs_verify_memory_has_room(const struct gs_verify_memory *memory) {
    return memory->bytes <= memory->limit / 8 * 7;
}

bool gs_verify_memory_is_exceeded(const struct gs_verify_memory *memory) {
    return memory->bytes > memory->limit && memory->count > 1;
}

static void recount(struct gs_verify_memory *memory, struct gs_verify_state *state) {
    memory->bytes -= state->bytes;
    state->bytes = state->aggregate != NULL ? gs_aggregate_bytes(state->aggregate) : 0;
    memory->bytes += state->bytes;
}

static void note_change(struct gs_verify_memory *memory, struct gs_verify_state *state) {
    gs_packer_add(&memory->packer, state->aggregate, state);
    recount(memory, state);
    while (memory->bytes > memory->limit / 2 && memory->packer.count > 0) {
        recount(memory, gs_packer_pack_oldest(&memory->packer, &(size_t){0}));
    }
}

void gs_verify_state_hold(struct gs_verify_memory *memory, struct gs_verify_state *state,
                          struct gs_aggregate *aggregate) {
    state->aggregate = aggregate;
    memory->count++;
    note_change(memory, state);
}

int gs_verify_state_apply(struct gs_verify_memory *memory, struct gs_verify_state *state,
                          const struct gs_delta *delta) {
    int error = gs_aggregate_apply(state->aggregate, delta);
    error = error != 0 ? error : memory->packer.error;
    if (error == 0) {
        note_change(memory, state);
    }
    return error != 0 ? error : memory->packer.error;
}

void gs_verify_state_release(struct gs_verify_memory *memory, struct gs_verify_state *state) {
    memory->count -= state->aggregate != NULL ? 1 : 0;
    gs_aggregate_free(state->aggregate);
    state->aggregate = NULL;
    recount(memory, state);
}
