#include "node/insight/quantiles.h"

#include <globalstate/error.h>

#include <math.h>
#include <string.h>

enum { STEP = 64 /* The number of buckets allocated at a time. */ };

static const double growth = (1 + GS_QUANTILES_ERROR) / (1 - GS_QUANTILES_ERROR);

static uint32_t bucket_of(uint64_t value) {
    return (uint32_t)ceil(log((double)value) / log(growth));
}

/* The number that is no further than the error from any in the bucket. */
static double value_of(uint32_t bucket) {
    return 2 * pow(growth, bucket) / (growth + 1);
}

/* Room for buckets from `low` to `high`, both included. */
static int reserve(struct gs_quantiles *quantiles, struct gs_memory *memory, uint32_t low, uint32_t high) {
    uint32_t end = quantiles->first + quantiles->capacity;
    if (quantiles->capacity > 0 && low >= quantiles->first && high < end) {
        return 0;
    }
    low = low / STEP * STEP;
    high = high / STEP * STEP + STEP;
    if (quantiles->capacity > 0) {
        low = quantiles->first < low ? quantiles->first : low;
        high = end > high ? end : high;
    }
    uint32_t *buckets = gs_memory_zalloc(memory, (high - low) * sizeof *buckets);
    if (buckets == NULL) {
        return GS_ENOMEM;
    }
    if (quantiles->capacity > 0) {
        memcpy(buckets + (quantiles->first - low), quantiles->buckets, quantiles->capacity * sizeof *buckets);
    }
    gs_memory_free(memory, quantiles->buckets, quantiles->capacity * sizeof *buckets);
    quantiles->buckets = buckets;
    quantiles->first = low;
    quantiles->capacity = high - low;
    return 0;
}

int gs_quantiles_add(struct gs_quantiles *quantiles, struct gs_memory *memory, uint64_t value) {
    if (value == 0) {
        quantiles->zeros++;
    } else {
        uint32_t bucket = bucket_of(value);
        int error = reserve(quantiles, memory, bucket, bucket);
        if (error != 0) {
            return error;
        }
        uint32_t *counted = &quantiles->buckets[bucket - quantiles->first];
        *counted += *counted < UINT32_MAX ? 1 : 0;
    }
    quantiles->count++;
    quantiles->max = value > quantiles->max ? value : quantiles->max;
    return 0;
}

int gs_quantiles_merge(struct gs_quantiles *quantiles, struct gs_memory *memory, const struct gs_quantiles *other) {
    if (other->capacity > 0 && reserve(quantiles, memory, other->first, other->first + other->capacity - 1) != 0) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < other->capacity; i++) {
        uint32_t *counted = &quantiles->buckets[other->first - quantiles->first + i];
        uint32_t room = UINT32_MAX - *counted;
        *counted += other->buckets[i] < room ? other->buckets[i] : room;
    }
    quantiles->zeros += other->zeros;
    quantiles->count += other->count;
    quantiles->max = other->max > quantiles->max ? other->max : quantiles->max;
    return 0;
}

uint64_t gs_quantiles_at(const struct gs_quantiles *quantiles, double part) {
    uint64_t rank = (uint64_t)ceil(part * (double)quantiles->count);
    uint64_t seen = quantiles->zeros;
    if (rank <= seen) {
        return 0;
    }
    for (uint32_t i = 0; i < quantiles->capacity; i++) {
        seen += quantiles->buckets[i];
        if (seen >= rank) {
            double value = value_of(quantiles->first + i);
            return value < (double)quantiles->max ? (uint64_t)(value + 0.5) : quantiles->max;
        }
    }
    return quantiles->max;
}

void gs_quantiles_close(struct gs_quantiles *quantiles, struct gs_memory *memory) {
    gs_memory_free(memory, quantiles->buckets, quantiles->capacity * sizeof *quantiles->buckets);
    *quantiles = (struct gs_quantiles){0};
}
