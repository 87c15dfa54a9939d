#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/state_format.h"
#include "crdt/types/type.h"

static uint32_t origin_position(const struct gs_origins *origins, const gs_origin *origin) {
    uint32_t low = 0;
    uint32_t high = origins->count;
    if (origins->is_unsorted) {
        while (low < high && !gs_origin_equal(&origins->list[low], origin)) {
            low++;
        }
        return low;
    }
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (gs_origin_compare(&origins->list[middle], origin) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Everything that is encoded has been collected: the position is the number. */
uint32_t gs_origins_number(const struct gs_origins *origins, const gs_origin *origin) {
    return origin_position(origins, origin);
}

int gs_origins_add(struct gs_origins *origins, struct gs_memory *memory, const gs_origin *origin) {
    uint32_t at = origin_position(origins, origin);
    if (at < origins->count && gs_origin_equal(&origins->list[at], origin)) {
        return 0;
    }
    if (gs_array_grow(memory, &origins->list, origins->count, &origins->capacity, 4, sizeof(*origin)) != 0) {
        return GS_ENOMEM;
    }
    memmove(&origins->list[at + 1], &origins->list[at], (origins->count - at) * sizeof(*origin));
    origins->list[at] = *origin;
    origins->count++;
    return 0;
}

struct collecting {
    struct gs_origins *origins;
    struct gs_memory *memory;
};

static int collect_origin(void *context, const gs_origin *origin) {
    struct collecting *collecting = context;
    return gs_origins_add(collecting->origins, collecting->memory, origin);
}

/* The origins of all dots are those of the context; marks may name others. */
int gs_origins_collect(struct gs_origins *origins, struct gs_memory *memory, const struct gs_aggregate *aggregate,
                       enum gs_encode_form form) {
    struct collecting collecting = {.origins = origins, .memory = memory};
    int error = 0;
    for (uint32_t i = 0; i < aggregate->context.count && error == 0; i++) {
        error = collect_origin(&collecting, &aggregate->context.entries[i].origin);
    }
    const union gs_store root = {.map = (struct gs_dot_map *)&aggregate->root};
    return error != 0 ? error : gs_type_map.visit_origins(&root, form, collect_origin, &collecting);
}

void gs_origins_close(struct gs_origins *origins, struct gs_memory *memory) {
    gs_memory_free(memory, origins->list, origins->capacity * sizeof(*origins->list));
}

void gs_context_encode(const struct gs_context *context, const struct gs_encoding *encoding) {
    struct gs_buffer *out = encoding->out;
    gs_write_array(out, 2 * context->count);
    for (uint32_t i = 0; i < context->count; i++) {
        const struct gs_context_entry *entry = &context->entries[i];
        const struct gs_interval *intervals = gs_context_intervals(entry);
        gs_origin_encode(&entry->origin, encoding);
        if (entry->count == 1 && gs_interval_is_events(&intervals[0])) {
            gs_write_uint(out, intervals[0].last.seq);
            continue;
        }
        gs_write_array(out, 4 * entry->count);
        for (uint32_t j = 0; j < entry->count; j++) {
            gs_write_uint(out, intervals[j].first.seq);
            gs_write_uint(out, intervals[j].first.index);
            gs_write_uint(out, intervals[j].last.seq);
            gs_write_uint(out, intervals[j].last.index);
        }
    }
}

void gs_origin_encode(const gs_origin *origin, const struct gs_encoding *encoding) {
    if (!encoding->origins) {
        gs_write_bin(encoding->out, origin->bytes, GS_ORIGIN_SIZE);
        return;
    }
    uint32_t number = gs_origins_number(encoding->origins, origin);
    if (encoding->used) {
        encoding->used[number] = true;
    }
    gs_write_uint(encoding->out, number);
}

void gs_dots_encode(const gs_dot *dots, uint32_t count, const struct gs_encoding *encoding) {
    gs_write_array(encoding->out, 3 * count);
    for (uint32_t i = 0; i < count; i++) {
        gs_origin_encode(&dots[i].origin, encoding);
        gs_write_uint(encoding->out, dots[i].at.seq);
        gs_write_uint(encoding->out, dots[i].at.index);
    }
}

void gs_state_encode_head(const struct gs_aggregate *aggregate, uint32_t version, const struct gs_origins *origins,
                          struct gs_buffer *out) {
    gs_write_array(out, 4);
    gs_write_uint(out, version);
    if (origins->is_unsorted) {
        gs_write_bin(out, origins->list, origins->count * sizeof(*origins->list));
    } else {
        gs_write_array(out, origins->count);
        for (uint32_t i = 0; i < origins->count; i++) {
            gs_write_bin(out, origins->list[i].bytes, GS_ORIGIN_SIZE);
        }
    }
    gs_context_encode(&aggregate->context, &(struct gs_encoding){.origins = origins, .out = out});
}

int gs_aggregate_encode(const struct gs_aggregate *aggregate, enum gs_encode_form form, struct gs_buffer *out) {
    struct gs_memory memory = gs_memory_like(&aggregate->memory);
    struct gs_origins origins = {0};
    int error = gs_origins_collect(&origins, &memory, aggregate, form);
    if (error == 0) {
        uint32_t version = form == GS_ENCODE_FULL ? GS_STATE_VERSION_FULL : GS_STATE_VERSION_CANONICAL;
        gs_state_encode_head(aggregate, version, &origins, out);
        const union gs_store root = {.map = (struct gs_dot_map *)&aggregate->root};
        if (aggregate->is_erased) {
            gs_write_nil(out);
        } else {
            gs_type_map.encode(&root, &(struct gs_encoding){.origins = &origins, .form = form, .out = out});
        }
        error = out->failed;
    }
    gs_origins_close(&origins, &memory);
    return error;
}
