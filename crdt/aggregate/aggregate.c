#include "crdt/aggregate/impl.h"
#include "crdt/dots/root.h"
#include "crdt/packed/pages.h"
#include "crdt/types/type.h"

struct gs_aggregate *gs_aggregate_new(const struct gs_memory *memory) {
    struct gs_memory own = gs_memory_like(memory);
    struct gs_aggregate *aggregate = gs_memory_zalloc(&own, sizeof(*aggregate));
    if (aggregate) {
        aggregate->memory = own;
    }
    return aggregate;
}

void gs_aggregate_free(struct gs_aggregate *aggregate) {
    if (aggregate) {
        gs_aggregate_erase(aggregate);
        struct gs_memory own = aggregate->memory;
        gs_memory_free(&own, aggregate, sizeof(*aggregate));
    }
}

size_t gs_aggregate_bytes(const struct gs_aggregate *aggregate) {
    return aggregate->memory.used;
}

const struct gs_context *gs_aggregate_context(const struct gs_aggregate *aggregate) {
    return &aggregate->context;
}

bool gs_aggregate_exists(const struct gs_aggregate *aggregate) {
    return gs_root_is_alive(&aggregate->root);
}

bool gs_aggregate_is_erased(const struct gs_aggregate *aggregate) {
    return aggregate->is_erased;
}

void gs_aggregate_erase(struct gs_aggregate *aggregate) {
    gs_parts_drop(aggregate);
    gs_dot_map_close(&aggregate->root, &aggregate->memory);
    if (aggregate->missed) {
        gs_dot_map_close(&aggregate->missed->removes, &aggregate->memory);
        gs_dot_map_close(&aggregate->missed->restored, &aggregate->memory);
        gs_memory_free(&aggregate->memory, aggregate->missed, sizeof(*aggregate->missed));
    }
    gs_packing_close(aggregate);
    gs_context_close(&aggregate->context, &aggregate->memory);
    *aggregate = (struct gs_aggregate){.memory = aggregate->memory, .is_erased = true};
}

int gs_aggregate_join(struct gs_aggregate *aggregate, const struct gs_aggregate *other) {
    if (aggregate == other) {
        return 0;
    }
    if (aggregate->is_erased || other->is_erased) {
        gs_aggregate_erase(aggregate);
        return 0;
    }
    gs_parts_drop(aggregate);
    aggregate->may_have_garbage = true;
    struct gs_joining joining = {.memory = &aggregate->memory, .mine = &aggregate->context, .theirs = &other->context};
    int error = gs_dot_map_join(&aggregate->root, &other->root, &joining);
    if (error == 0) {
        error = gs_context_join(&aggregate->context, &aggregate->memory, &other->context);
    }
    if (error != 0) {
        /* What came in but is not in the context (yet) goes again: the state stays one that could have been, and the
         * next attempt adds it. */
        gs_dot_map_retain(&aggregate->root, &aggregate->memory, &aggregate->context);
    }
    return error;
}

/* A join would unpack the original. */
static struct gs_aggregate *clone_packed(const struct gs_aggregate *aggregate, const struct gs_memory *memory) {
    struct gs_memory temporary = gs_memory_like(&aggregate->memory);
    struct gs_buffer bytes = {.memory = &temporary};
    struct gs_aggregate *clone = NULL;
    if (gs_aggregate_encode(aggregate, GS_ENCODE_FULL, &bytes) == 0) {
        (void)gs_aggregate_decode(bytes.bytes, bytes.length, memory, &clone);
    }
    gs_buffer_close(&bytes);
    return clone;
}

struct gs_aggregate *gs_aggregate_clone(const struct gs_aggregate *aggregate, const struct gs_memory *memory) {
    if (gs_aggregate_is_packed(aggregate)) {
        return clone_packed(aggregate, memory ? memory : &aggregate->memory);
    }
    struct gs_aggregate *clone = gs_aggregate_new(memory ? memory : &aggregate->memory);
    if (clone && gs_aggregate_join(clone, aggregate) != 0) {
        gs_aggregate_free(clone);
        clone = NULL;
    }
    return clone;
}

int gs_aggregate_write_json(const struct gs_aggregate *aggregate, struct gs_buffer *out) {
    gs_root_write_json(aggregate, NULL, 0, out);
    return out->failed;
}

int gs_aggregate_write_value(const struct gs_aggregate *aggregate, struct gs_buffer *out) {
    gs_root_write_value(&aggregate->root, out);
    return out->failed;
}
