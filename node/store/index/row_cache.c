#include "node/store/index/row_cache.h"

#include "node/store/cache_budget.h"

#include <globalstate/aggregate.h>

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { HASH_BYTES = 12, ROW_BYTES = 20, WAYS = 8 /* slots in which a row can be */, FIRST_SLOTS = 1024 };

struct gs_row_slot {
    uint8_t hash[HASH_BYTES];
    uint8_t row[ROW_BYTES]; /* number, version and vector (version_list.h); the first byte is 0 in a free slot */
};

static void hash_name(const struct gs_row_cache *cache, struct gs_slice type, struct gs_slice id,
                      uint8_t ret_hash[crypto_shorthash_siphashx24_BYTES]) {
    uint8_t bytes[GS_HISTORY_NAME_BYTES_MAX];
    const struct gs_slice name = gs_history_name(type, id, bytes);
    (void)crypto_shorthash_siphashx24(ret_hash, name.bytes, name.length, cache->secret); /* always 0 */
}

static struct gs_row_slot *ways_of(const struct gs_row_cache *cache, const uint8_t *hash) {
    uint32_t start = 0;
    memcpy(&start, hash, sizeof start);
    return &cache->slots[(size_t)start * WAYS & (cache->capacity - 1)];
}

static struct gs_row_slot *find(const struct gs_row_cache *cache, const uint8_t *hash) {
    struct gs_row_slot *ways = ways_of(cache, hash);
    for (size_t i = 0; i < WAYS; i++) {
        if (ways[i].row[0] != 0 && memcmp(ways[i].hash, hash, HASH_BYTES) == 0) {
            return &ways[i];
        }
    }
    return NULL;
}

/* Adds a row that is not in the cache, in a free slot or in place of another row. */
static void insert(struct gs_row_cache *cache, const struct gs_row_slot *slot) {
    struct gs_row_slot *ways = ways_of(cache, slot->hash);
    size_t way = 0;
    while (way < WAYS && ways[way].row[0] != 0) {
        way++;
    }
    cache->count += way < WAYS ? 1 : 0;
    ways[way < WAYS ? way : slot->hash[HASH_BYTES - 1] % WAYS] = *slot;
}

/* Doubles the cache. */
static void grow(struct gs_row_cache *cache) {
    struct gs_row_slot *old = cache->slots;
    const size_t old_capacity = cache->capacity;
    const size_t capacity = old_capacity > 0 ? 2 * old_capacity : FIRST_SLOTS;
    struct gs_row_slot *slots = calloc(capacity, sizeof *slots);
    if (old == NULL) {
        randombytes_buf(cache->secret, sizeof cache->secret);
    }
    cache->slots = slots;
    cache->capacity = capacity;
    cache->count = 0;
    for (size_t i = 0; old != NULL && i < old_capacity; i++) {
        if (old[i].row[0] != 0) {
            insert(cache, &old[i]);
        }
    }
    free(old);
}

void gs_row_cache_clear(struct gs_row_cache *cache) {
    free(cache->slots);
    gs_buffer_close(&cache->scratch);
    *cache = (struct gs_row_cache){0};
}

void gs_row_cache_put(struct gs_row_cache *cache, struct gs_slice type, struct gs_slice id,
                      const struct gs_pending_row *row) {
    uint8_t hash[crypto_shorthash_siphashx24_BYTES];
    struct gs_row_slot slot = {0};
    struct gs_buffer *bytes = &cache->scratch;
    if (cache->count >= cache->capacity / 2 &&
        cache->capacity * sizeof slot * 2 <= gs_cache_budget_share(GS_ROW_CACHE_BYTES)) {
        grow(cache);
    }
    if (cache->slots == NULL) {
        return;
    }
    bytes->length = 0;
    gs_version_number_write(row->number, bytes);
    gs_version_number_write(row->version, bytes);
    hash_name(cache, type, id, hash);
    struct gs_row_slot *earlier = find(cache, hash);
    if (earlier != NULL) {
        earlier->row[0] = 0;
        cache->count--;
    }
    if (bytes->length + row->vector.length <= ROW_BYTES) {
        memcpy(slot.hash, hash, HASH_BYTES);
        memcpy(slot.row, bytes->bytes, bytes->length);
        memcpy(slot.row + bytes->length, row->vector.bytes, row->vector.length);
        insert(cache, &slot);
    }
}

bool gs_row_cache_get(const struct gs_row_cache *cache, struct gs_slice type, struct gs_slice id,
                      struct gs_pending_row *ret_row) {
    uint8_t hash[crypto_shorthash_siphashx24_BYTES];
    if (cache->count == 0) {
        return false;
    }
    hash_name(cache, type, id, hash);
    const struct gs_row_slot *slot = find(cache, hash);
    if (slot == NULL) {
        return false;
    }
    ret_row->vector = gs_slice_make(slot->row, ROW_BYTES);
    (void)gs_version_number_read(&ret_row->vector, &ret_row->number); /* gs_row_cache_put wrote both */
    (void)gs_version_number_read(&ret_row->vector, &ret_row->version);
    return true;
}
