#include "crdt/aggregate/impl.h"
#include "crdt/packed/pages.h"

#include <globalstate/packer.h>
#include <globalstate/tombstones.h>

enum {
    AGGREGATE_BYTES_MIN = 4096,
    GROWTH_BYTES_MIN = 2048,
    GROWTH_SHARE = 8,
    PAST_BYTES_MIN = 32 * 1024,
    WORK_BYTES_MAX = 3 * 1024 * 1024, /* bounds one step */
    SAVED_ENTRY_BYTES = 108           /* what packing typically saves */
};

bool gs_aggregate_is_packed(const struct gs_aggregate *aggregate) {
    return aggregate->packing && aggregate->packing->entries > 0;
}

size_t gs_aggregate_unpacked_bytes(const struct gs_aggregate *aggregate) {
    return aggregate->memory.used + (aggregate->packing ? (size_t)aggregate->packing->entries * SAVED_ENTRY_BYTES : 0);
}

static void dequeue(struct gs_packing *packing) {
    struct gs_packer *packer = packing->packer;
    if (packing->is_queued) {
        *(packing->older ? &packing->older->newer : &packer->oldest) = packing->newer;
        *(packing->newer ? &packing->newer->older : &packer->newest) = packing->older;
        packing->is_queued = false;
        packer->count--;
    }
}

void gs_packing_review(struct gs_packing *packing) {
    struct gs_packer *packer = packing->packer;
    size_t bytes = packing->aggregate->memory.used;
    packing->least_bytes = bytes < packing->least_bytes ? bytes : packing->least_bytes;
    size_t growth = bytes - packing->least_bytes;
    size_t past = (size_t)packing->past_kib * 1024;
    bool is_due =
        packer->is_eager || (growth >= GROWTH_BYTES_MIN && growth * GROWTH_SHARE + past >= packing->least_bytes);
    if (is_due && !packing->is_queued) {
        packing->is_queued = true;
        packing->older = packer->newest;
        packing->newer = NULL;
        *(packer->newest ? &packer->newest->newer : &packer->oldest) = packing;
        packer->newest = packing;
        packer->count++;
    }
}

void gs_packer_add(struct gs_packer *packer, struct gs_aggregate *aggregate, void *owner) {
    if (!aggregate->packing) {
        bool is_worthwhile = packer->is_eager || aggregate->memory.used >= AGGREGATE_BYTES_MIN;
        aggregate->packing = is_worthwhile ? gs_memory_alloc(&aggregate->memory, sizeof(struct gs_packing)) : NULL;
        if (!aggregate->packing) {
            return;
        }
        *aggregate->packing = (struct gs_packing){.aggregate = aggregate, .packer = packer, .owner = owner};
    }
    gs_packing_review(aggregate->packing);
}

void gs_packing_close(struct gs_aggregate *aggregate) {
    if (aggregate->packing) {
        dequeue(aggregate->packing);
        gs_origins_close(&aggregate->packing->origins, &aggregate->memory);
        gs_memory_free(&aggregate->memory, aggregate->packing, sizeof(struct gs_packing));
        aggregate->packing = NULL;
    }
}

static void unpack_tree(const struct gs_dot_map *map) {
    struct gs_ordered_cursor cursor = gs_dot_map_cursor(map);
    for (const struct gs_field *field = NULL; (field = gs_ordered_next(&cursor));) {
        if (field->type == GS_TYPE_MAP) {
            unpack_tree(field->store.map);
        }
    }
}

/* Makes the pages' numbering of origins that of the aggregate's encoding. */
static int update_origins(struct gs_packing *packing) {
    struct gs_aggregate *aggregate = packing->aggregate;
    struct gs_origins origins = {0};
    int error = gs_origins_collect(&origins, &aggregate->memory, aggregate, GS_ENCODE_FULL);
    if (error == 0 && !gs_packing_has_origins(packing, &origins)) {
        unpack_tree(&aggregate->root);
        struct gs_origins old = packing->origins;
        packing->origins = origins;
        origins = old;
    }
    gs_origins_close(&origins, &aggregate->memory);
    return error != 0 ? error : packing->packer->error;
}

/* The tombstones inside fields. An aggregate with many fields is not searched. */
static size_t count_past(const struct gs_aggregate *aggregate) {
    if (aggregate->memory.used < PAST_BYTES_MIN || aggregate->parts) {
        return 0;
    }
    const struct gs_tombstones tombstones = gs_aggregate_tombstones(aggregate);
    const size_t past = tombstones.bytes[GS_TOMBSTONE_POSITIONS] + tombstones.bytes[GS_TOMBSTONE_MEMBERS] +
                        tombstones.bytes[GS_TOMBSTONE_NAMES];
    return past < aggregate->memory.used ? past : aggregate->memory.used;
}

void *gs_packer_pack_oldest(struct gs_packer *packer, size_t *spent) {
    struct gs_packing *packing = packer->oldest;
    if (!packing) {
        return NULL;
    }
    const size_t past = count_past(packing->aggregate);
    packing->past_kib = (uint32_t)(past / 1024);
    if (gs_aggregate_unpacked_bytes(packing->aggregate) <= WORK_BYTES_MAX + past && update_origins(packing) == 0) {
        *spent += packing->aggregate->memory.used - past;
        gs_pages_pack(&packing->aggregate->root, packing);
    }
    packing->least_bytes = packing->aggregate->memory.used;
    dequeue(packing);
    return packing->owner;
}
