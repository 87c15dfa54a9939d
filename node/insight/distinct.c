#include "node/insight/distinct.h"

#include <globalstate/error.h>
#include <globalstate/ranks.h>

enum { CAPACITY_FIRST = 16, CAPACITY_MAX = 2048, RANK_MAX = 64 - GS_DISTINCT_PRECISION + 1 };

/* The place of a hash, or the empty one where it would be. */
static uint32_t find(const uint64_t *hashes, uint32_t capacity, uint64_t hash) {
    uint32_t at = (uint32_t)hash & (capacity - 1);
    while (hashes[at] != 0 && hashes[at] != hash) {
        at = (at + 1) & (capacity - 1);
    }
    return at;
}

static void raise(uint8_t *ranks, uint64_t hash) {
    uint32_t cell = (uint32_t)(hash >> (64 - GS_DISTINCT_PRECISION));
    uint64_t rest = hash << GS_DISTINCT_PRECISION;
    uint8_t rank = rest == 0 ? RANK_MAX : (uint8_t)(__builtin_clzll(rest) + 1);
    ranks[cell] = rank > ranks[cell] ? rank : ranks[cell];
}

static int become_sketch(struct gs_distinct *distinct, struct gs_memory *memory) {
    uint8_t *ranks = gs_memory_zalloc(memory, GS_DISTINCT_REGISTERS);
    if (ranks == NULL) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < distinct->capacity; i++) {
        if (distinct->hashes[i] != 0) {
            raise(ranks, distinct->hashes[i]);
        }
    }
    gs_distinct_close(distinct, memory);
    distinct->ranks = ranks;
    return 0;
}

/* The table is a quarter empty at least. */
static int grow(struct gs_distinct *distinct, struct gs_memory *memory) {
    uint32_t capacity = distinct->capacity == 0 ? CAPACITY_FIRST : 2 * distinct->capacity;
    uint64_t *hashes = gs_memory_zalloc(memory, capacity * sizeof *hashes);
    if (hashes == NULL) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < distinct->capacity; i++) {
        if (distinct->hashes[i] != 0) {
            hashes[find(hashes, capacity, distinct->hashes[i])] = distinct->hashes[i];
        }
    }
    gs_memory_free(memory, distinct->hashes, distinct->capacity * sizeof *hashes);
    distinct->hashes = hashes;
    distinct->capacity = capacity;
    return 0;
}

int gs_distinct_add(struct gs_distinct *distinct, struct gs_memory *memory, uint64_t hash) {
    hash = hash == 0 ? 1 : hash;
    if (distinct->ranks == NULL && distinct->count >= distinct->capacity / 4 * 3) {
        if (distinct->capacity > 0 && distinct->hashes[find(distinct->hashes, distinct->capacity, hash)] == hash) {
            return 0;
        }
        int error = distinct->capacity < CAPACITY_MAX ? grow(distinct, memory) : become_sketch(distinct, memory);
        if (error != 0) {
            return error;
        }
    }
    if (distinct->ranks != NULL) {
        raise(distinct->ranks, hash);
        return 0;
    }
    uint32_t at = find(distinct->hashes, distinct->capacity, hash);
    distinct->count += distinct->hashes[at] == 0 ? 1 : 0;
    distinct->hashes[at] = hash;
    return 0;
}

int gs_distinct_merge(struct gs_distinct *distinct, struct gs_memory *memory, const struct gs_distinct *other) {
    int error = 0;
    if (other->ranks != NULL && distinct->ranks == NULL) {
        error = become_sketch(distinct, memory);
    }
    for (uint32_t i = 0; error == 0 && other->ranks != NULL && i < GS_DISTINCT_REGISTERS; i++) {
        distinct->ranks[i] = other->ranks[i] > distinct->ranks[i] ? other->ranks[i] : distinct->ranks[i];
    }
    for (uint32_t i = 0; error == 0 && i < other->capacity; i++) {
        error = other->hashes[i] != 0 ? gs_distinct_add(distinct, memory, other->hashes[i]) : 0;
    }
    return error;
}

uint64_t gs_distinct_count(const struct gs_distinct *distinct) {
    if (distinct->ranks == NULL) {
        return distinct->count;
    }
    uint32_t counts[RANK_MAX + 1] = {0};
    for (uint32_t i = 0; i < GS_DISTINCT_REGISTERS; i++) {
        counts[distinct->ranks[i]]++;
    }
    return (uint64_t)gs_ranks_estimate(counts, GS_DISTINCT_REGISTERS, RANK_MAX);
}

double gs_distinct_error(const struct gs_distinct *distinct) {
    return distinct->ranks == NULL ? 0 : 3 * 1.04 / 128; /* 128: the square root of the number of registers */
}

void gs_distinct_close(struct gs_distinct *distinct, struct gs_memory *memory) {
    gs_memory_free(memory, distinct->hashes, distinct->capacity * sizeof *distinct->hashes);
    gs_memory_free(memory, distinct->ranks, distinct->ranks != NULL ? GS_DISTINCT_REGISTERS : 0);
    *distinct = (struct gs_distinct){0};
}
