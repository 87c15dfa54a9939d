/* Applies the delta that creates an aggregate. Its large maps are built in an arena and packed from there, because
 * allocating and freeing their fields one by one takes longer than everything else. */
#include "crdt/aggregate/impl.h"
#include "crdt/dots/root.h"
#include "crdt/packed/pages.h"

#include <globalstate/packer.h>

#include <stdalign.h>
#include <string.h>

enum { RUN_CHANGES_MIN = 16, DELTA_CHANGES_MIN = 64, DELTA_CHANGES_MAX = 16384, RUNS_MAX = 16 };

/* Consecutive changes under one top-level name. */
struct run {
    uint32_t first, end;
};

/* A gs_memory function for an arena. Each block is preceded by its size. */
static void *resize_in_arena(void *arena, void *pointer, size_t size) {
    const size_t header = alignof(max_align_t);
    uint8_t *block = size > 0 ? gs_arena_alloc(arena, header + size) : NULL;
    if (!block) {
        return NULL;
    }
    memcpy(block, &size, sizeof size);
    if (pointer) {
        size_t old_size;
        memcpy(&old_size, (uint8_t *)pointer - header, sizeof old_size);
        memcpy(block + header, pointer, old_size < size ? old_size : size);
    }
    return block + header;
}

static bool is_under(const struct gs_change *change, struct gs_slice name) {
    const struct gs_slice *top = change->path.names;
    return change->path.depth > 0 && top->length == name.length &&
           (top->bytes == name.bytes || gs_slice_compare(*top, name) == 0);
}

/* True if the change adds a field of a packable type, and refers to no other change. */
static bool only_adds(const struct gs_change *change) {
    const enum gs_op_kind kind = change->kind;
    return change->dot_count == 0 && (kind == GS_OP_MAKE_MAP || kind == GS_OP_SET || kind == GS_OP_INCREMENT ||
                                      kind == GS_OP_MAX || kind == GS_OP_MIN || kind == GS_OP_ENABLE);
}

/* True if the run's changes only add fields, and no other change affects their name. */
static bool is_independent(const struct gs_delta *delta, struct run run) {
    const struct gs_path *path = &delta->changes[run.first].path;
    bool is = !gs_expiry_is_at(path);
    for (uint32_t i = 0; is && i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        is = (i >= run.first && i < run.end) || change->path.depth == 0 ? only_adds(change)
                                                                        : !is_under(change, path->names[0]);
    }
    return is;
}

/* Returns the number of long, independent runs that it has stored in `ret_runs`. */
static uint32_t find_runs(const struct gs_delta *delta, uint32_t least, struct run ret_runs[RUNS_MAX]) {
    uint32_t count = 0;
    uint32_t tried = 0;
    for (struct run run = {0}; run.first < delta->count && tried < RUNS_MAX; run.first = run.end) {
        const struct gs_path *path = &delta->changes[run.end++].path;
        while (path->depth > 0 && run.end < delta->count && is_under(&delta->changes[run.end], path->names[0])) {
            run.end++;
        }
        if (path->depth > 0 && run.end - run.first >= least) {
            tried++;
            ret_runs[count] = run;
            count += is_independent(delta, run);
        }
    }
    return count;
}

/* Applies the run's changes to `built`. Those below the top level start from their map, which is looked up once. */
static int build_run(const struct gs_delta *delta, struct run run, struct gs_memory *memory, struct gs_dot_map *built) {
    struct gs_field *top = NULL;
    struct gs_change change;
    struct gs_applying applying = {.memory = memory,
                                   .dot = {.origin = delta->origin, .at.seq = delta->seq},
                                   .clock = delta->clock,
                                   .change = &change};
    int error = 0;
    for (uint32_t i = run.first; i < run.end && error == 0; i++) {
        change = delta->changes[i];
        applying.dot.at.index = change.index;
        if (change.path.depth == 1) {
            error = gs_dot_map_apply(built, &applying);
            continue;
        }
        top = top ? top : gs_dot_map_obtain(built, memory, change.path.names[0], GS_TYPE_MAP);
        change.path = (struct gs_path){.depth = change.path.depth - 1, .names = change.path.names + 1};
        error = top ? gs_dot_map_apply(top->store.map, &applying) : GS_ENOMEM;
    }
    return error;
}

/* Applies the runs to `built`, and puts the other changes into `*rest`. */
static int divide(const struct gs_delta *delta, const struct run *runs, uint32_t count, struct gs_memory *memory,
                  struct gs_dot_map *built, struct gs_delta *rest) {
    struct gs_change *others = NULL;
    uint32_t capacity = 0;
    int error = 0;
    for (uint32_t i = 0, run = 0; i < delta->count && error == 0;) {
        if (run < count && i == runs[run].first) {
            error = build_run(delta, runs[run], memory, built);
            i = runs[run++].end;
        } else if ((error = gs_array_grow(memory, &others, rest->count, &capacity, 16, sizeof(*others))) == 0) {
            others[rest->count++] = delta->changes[i++];
        }
    }
    rest->changes = others;
    return error;
}

int gs_packer_apply(struct gs_packer *packer, struct gs_aggregate *aggregate, const struct gs_delta *delta,
                    void *owner) {
    struct run runs[RUNS_MAX];
    const bool creates = aggregate->context.count == 0 && !aggregate->is_erased && !aggregate->parts &&
                         (packer->is_eager || delta->count >= DELTA_CHANGES_MIN) && delta->count <= DELTA_CHANGES_MAX;
    const uint32_t count = creates ? find_runs(delta, packer->is_eager ? 1 : RUN_CHANGES_MIN, runs) : 0;
    if (count == 0) {
        return gs_aggregate_apply(aggregate, delta);
    }
    struct gs_memory chunks = gs_memory_like(&aggregate->memory);
    struct gs_arena arena = {.memory = &chunks};
    struct gs_memory memory = {.resize = resize_in_arena, .context = &arena};
    struct gs_dot_map built = {0};
    struct gs_delta rest = *delta;
    rest.count = 0;
    int error = divide(delta, runs, count, &memory, &built, &rest);
    error = error != 0 ? error : gs_aggregate_apply(aggregate, &rest);
    error = error != 0 ? error : gs_packing_open(packer, aggregate, owner);
    error = error != 0 ? error : gs_packing_update_origins(aggregate->packing);
    error = error != 0 ? error : gs_pages_pack_copy(&aggregate->root, &built, aggregate->packing);
    gs_arena_close(&arena);
    if (error != 0) {
        gs_aggregate_erase(aggregate);
        aggregate->is_erased = false; /* it is empty again */
    }
    return error;
}
