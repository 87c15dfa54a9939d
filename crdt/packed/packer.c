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
    SAVED_ENTRY_BYTES = 108,          /* what packing typically saves */
    SAVED_SEQUENCE_BYTES = 400        /* the same for the structures of a short list or log */
};

bool gs_aggregate_is_packed(const struct gs_aggregate *aggregate) {
    return aggregate->packing && aggregate->packing->entries > 0;
}

size_t gs_aggregate_unpacked_bytes(const struct gs_aggregate *aggregate) {
    const struct gs_packing *packing = aggregate->packing;
    if (!packing) {
        return aggregate->memory.used;
    }
    return aggregate->memory.used - packing->texts.bytes + (size_t)packing->entries * SAVED_ENTRY_BYTES +
           (size_t)packing->sequences * SAVED_SEQUENCE_BYTES;
}

static void dequeue(struct gs_packing *packing) {
    struct gs_packer *packer = packing->packer;
    if (packing->is_queued) {
        *(packing->older ? &packing->older->newer : &packer->oldest) = packing->newer;
        *(packing->newer ? &packing->newer->older : &packer->newest) = packing->older;
        packing->is_queued = false;
        packer->count--;
        packer->prompt_count -= packing->is_prompt;
    }
}

/* A prompt aggregate goes to the front of the queue. */
static void enqueue(struct gs_packing *packing, bool is_prompt) {
    struct gs_packer *packer = packing->packer;
    if (!packing->is_queued) {
        packing->is_queued = true;
        packing->is_prompt = is_prompt;
        packing->older = is_prompt ? NULL : packer->newest;
        packing->newer = is_prompt ? packer->oldest : NULL;
        *(packing->older ? &packing->older->newer : &packer->oldest) = packing;
        *(packing->newer ? &packing->newer->older : &packer->newest) = packing;
        packer->count++;
        packer->prompt_count += is_prompt;
    }
}

static bool has_grown(struct gs_packing *packing) {
    size_t bytes = packing->aggregate->memory.used;
    packing->least_bytes = bytes < packing->least_bytes ? bytes : packing->least_bytes;
    size_t growth = bytes - packing->least_bytes;
    size_t past = (size_t)packing->past_kib * 1024;
    return packing->packer->is_eager ||
           (growth >= GROWTH_BYTES_MIN && growth * GROWTH_SHARE + past >= packing->least_bytes);
}

void gs_packing_review(struct gs_packing *packing) {
    if (has_grown(packing)) {
        enqueue(packing, packing->least_bytes == 0);
    }
}

int gs_packing_open(struct gs_packer *packer, struct gs_aggregate *aggregate, void *owner) {
    if (!aggregate->packing) {
        aggregate->packing = gs_memory_alloc(&aggregate->memory, sizeof(struct gs_packing));
        if (!aggregate->packing) {
            return GS_ENOMEM;
        }
        *aggregate->packing = (struct gs_packing){.aggregate = aggregate, .texts = {.memory = &aggregate->memory}};
    }
    aggregate->packing->packer = packer;
    aggregate->packing->owner = owner;
    return 0;
}

void gs_packer_add(struct gs_packer *packer, struct gs_aggregate *aggregate, void *owner) {
    bool is_worthwhile = aggregate->packing || packer->is_eager || aggregate->memory.used >= AGGREGATE_BYTES_MIN;
    if (!is_worthwhile || gs_packing_open(packer, aggregate, owner) != 0) {
        return;
    }
    gs_packing_review(aggregate->packing);
    if (aggregate->packing->vacancy_count > 0) {
        enqueue(aggregate->packing, true);
    }
}

void gs_packing_close(struct gs_aggregate *aggregate) {
    if (aggregate->packing) {
        dequeue(aggregate->packing);
        gs_texts_close(&aggregate->packing->texts);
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

int gs_packing_update_origins(struct gs_packing *packing) {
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
    for (; packing->vacancy_count > 0; packing->vacancy_count--) {
        const struct gs_vacancy *vacancy = &packing->vacancies[packing->vacancy_count - 1];
        gs_pages_refill(vacancy->map, vacancy->slot);
        *spent += GS_SLOT_BYTES_MAX;
    }
    if (has_grown(packing)) {
        const size_t past = count_past(packing->aggregate);
        packing->past_kib = (uint32_t)(past / 1024);
        if (gs_aggregate_unpacked_bytes(packing->aggregate) <= WORK_BYTES_MAX + past &&
            gs_packing_update_origins(packing) == 0) {
            *spent += packing->aggregate->memory.used - past;
            gs_pages_pack(&packing->aggregate->root, packing);
        }
        packing->vacancy_count = 0;
        packing->least_bytes = packing->aggregate->memory.used;
    }
    dequeue(packing);
    return packing->owner;
}

void gs_aggregate_pack(struct gs_aggregate *aggregate) {
    struct gs_packer own = {0};
    gs_packer_add(&own, aggregate, aggregate);
    if (!aggregate->packing) {
        return;
    }
    (void)gs_packer_pack_oldest(&own, &(size_t){0});
    if (gs_aggregate_unpacked_bytes(aggregate) <= WORK_BYTES_MAX) { /* fills the cache of texts */
        struct gs_memory temporary = gs_memory_like(&aggregate->memory);
        struct gs_buffer json = {.memory = &temporary};
        (void)gs_aggregate_write_json(aggregate, &json);
        gs_buffer_close(&json);
    }
    aggregate->packing->least_bytes = aggregate->memory.used;
    aggregate->packing->packer = NULL;
}
