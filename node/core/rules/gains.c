#include "node/core/rules/gains.h"

#include "node/model/import.h"

#include <stdlib.h>
#include <string.h>

struct gs_gain {
    struct gs_table_entry entry; /* key: the aggregate's name, and the path as a JSON Pointer */
    struct gs_gain *older, *newer;
    uint64_t slot;               /* the newest */
    int64_t sums[GS_GAIN_SLOTS]; /* of slot n at n modulo their number */
    uint8_t key[];
};

static uint64_t slot_of(const struct gs_schema_field *rule, uint64_t ms) {
    return ms / (rule->gain_seconds * UINT64_C(1000) / (GS_GAIN_SLOTS - 1));
}

/* Text with the key in it; empty when out of memory. The caller closes it. */
static struct gs_buffer make_key(struct gs_slice aggregate, const struct gs_path *path) {
    struct gs_buffer key = {0};
    gs_buffer_append(&key, aggregate.bytes, aggregate.length);
    gs_path_write(path, &key);
    if (key.failed != 0) {
        gs_buffer_close(&key);
    }
    return key;
}

static void take_out(struct gs_gains *gains, struct gs_gain *gain) {
    *(gain->older != NULL ? &gain->older->newer : &gains->oldest) = gain->newer;
    *(gain->newer != NULL ? &gain->newer->older : &gains->newest) = gain->older;
}

static void put_last(struct gs_gains *gains, struct gs_gain *gain) {
    gain->older = gains->newest;
    gain->newer = NULL;
    *(gains->newest != NULL ? &gains->newest->newer : &gains->oldest) = gain;
    gains->newest = gain;
}

/* The counter's entry, as the one that gained last; NULL when out of memory. */
static struct gs_gain *obtain(struct gs_gains *gains, struct gs_slice key) {
    struct gs_gain *gain = (struct gs_gain *)gs_table_find(&gains->table, key);
    if (gain != NULL) {
        take_out(gains, gain);
        put_last(gains, gain);
        return gain;
    }
    if (gains->table.count >= GS_GAINS_MAX) {
        gain = gains->oldest;
        take_out(gains, gain);
        gs_table_remove(&gains->table, &gain->entry);
        free(gain);
    }
    gain = calloc(1, sizeof *gain + key.length);
    if (gain == NULL) {
        return NULL;
    }
    memcpy(gain->key, key.bytes, key.length);
    gain->entry.key = gs_slice_make(gain->key, key.length);
    if (gs_table_insert(&gains->table, &gain->entry) != 0) {
        free(gain);
        return NULL;
    }
    put_last(gains, gain);
    return gain;
}

static void add(struct gs_gain *gain, uint64_t slot, int64_t by) {
    for (uint64_t i = gain->slot + 1; i <= slot && i <= gain->slot + GS_GAIN_SLOTS; i++) {
        gain->sums[i % GS_GAIN_SLOTS] = 0;
    }
    gain->slot = slot > gain->slot ? slot : gain->slot;
    int64_t *sum = &gain->sums[slot % GS_GAIN_SLOTS];
    if (slot + GS_GAIN_SLOTS > gain->slot && __builtin_add_overflow(*sum, by, sum)) {
        *sum = INT64_MAX;
    }
}

int gs_gains_note(struct gs_gains *gains, const struct gs_schema *schema, struct gs_slice aggregate,
                  struct gs_slice event_type, const struct gs_delta *delta) {
    if (gs_is_admin_import(event_type)) {
        return 0;
    }
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        int64_t by = gs_change_gain(change);
        const struct gs_schema_field *rule = by > 0 ? gs_schema_find(schema, &change->path) : NULL;
        if (rule == NULL || rule->gain_seconds == 0) {
            continue;
        }
        struct gs_buffer key = make_key(aggregate, &change->path);
        struct gs_gain *gain = key.length > 0 ? obtain(gains, gs_slice_make(key.bytes, key.length)) : NULL;
        gs_buffer_close(&key);
        if (gain == NULL || gs_claims_add(&gains->claims, gain->entry.hash, change, &by) != 0) {
            return GS_ENOMEM;
        }
        add(gain, slot_of(rule, gs_hlc_ms(delta->clock)), by);
    }
    return 0;
}

int64_t gs_gains_sum(const struct gs_gains *gains, struct gs_slice aggregate, const struct gs_path *path,
                     const struct gs_schema_field *rule, uint64_t now_ms) {
    struct gs_buffer key = make_key(aggregate, path);
    const struct gs_gain *gain = (struct gs_gain *)gs_table_find(&gains->table, gs_slice_make(key.bytes, key.length));
    gs_buffer_close(&key);
    int64_t sum = 0;
    uint64_t now = slot_of(rule, now_ms);
    for (uint64_t i = 0; gain != NULL && i < GS_GAIN_SLOTS && i <= gain->slot; i++) {
        bool counts = gain->slot - i + GS_GAIN_SLOTS > now;
        if (counts && __builtin_add_overflow(sum, gain->sums[(gain->slot - i) % GS_GAIN_SLOTS], &sum)) {
            return INT64_MAX;
        }
    }
    return sum;
}

void gs_gains_close(struct gs_gains *gains) {
    while (gains->oldest != NULL) {
        struct gs_gain *gain = gains->oldest;
        gains->oldest = gain->newer;
        free(gain);
    }
    gs_table_close(&gains->table);
    gs_claims_close(&gains->claims);
    gains->newest = NULL;
}
