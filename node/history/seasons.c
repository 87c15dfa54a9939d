#include "node/history/seasons.h"

#include "node/base/clock.h"

#include <globalstate/schema.h>
#include <globalstate/seasons.h>

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

struct slot {
    /* The cache's lock guards these. */
    gs_hash key;
    uint64_t used; /* the value of gs_seasons.uses at the last read; 0: the slot is free */
    size_t bytes;
    bool is_taken;
    /* These belong to the thread that has taken the slot. */
    struct gs_past_state state;
    uint64_t floor;          /* the type's gs_base_floor at the rebuild */
    uint64_t final_until_ms; /* monotonic; 0: the season is not final */
    uint64_t strike_epoch;   /* at the last refresh */
};

struct gs_seasons {
    pthread_mutex_t lock;
    pthread_cond_t released;
    uint64_t uses;
    size_t bytes;
    struct slot slots[GS_SEASONS_MAX];
};

struct gs_seasons *gs_seasons_new(void) {
    struct gs_seasons *seasons = calloc(1, sizeof *seasons);
    pthread_mutex_init(&seasons->lock, NULL);
    pthread_cond_init(&seasons->released, NULL);
    return seasons;
}

void gs_seasons_free(struct gs_seasons *seasons) {
    if (seasons == NULL) {
        return;
    }
    for (uint32_t i = 0; i < GS_SEASONS_MAX; i++) {
        gs_past_state_close(&seasons->slots[i].state);
    }
    pthread_cond_destroy(&seasons->released);
    pthread_mutex_destroy(&seasons->lock);
    free(seasons);
}

static void hash_names(crypto_generichash_state *hash, const struct gs_slice *names, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        crypto_generichash_update(hash, (const uint8_t *)&names[i].length, sizeof names[i].length);
        crypto_generichash_update(hash, names[i].bytes, names[i].length);
    }
}

/* The key includes the other names of a renamed field, because they decide which changes belong to the leaderboard. */
static gs_hash key_of(const struct gs_season_read *read) {
    const struct gs_path *path = &read->season->path;
    const struct gs_rename *rename = path->depth > 0 ? gs_schema_rename(read->season->schema, path->names[0]) : NULL;
    const uint64_t numbers[] = {read->generation, read->season->number, path->depth};
    crypto_generichash_state hash;
    gs_hash key;
    crypto_generichash_init(&hash, NULL, 0, sizeof key.bytes);
    crypto_generichash_update(&hash, (const uint8_t *)numbers, sizeof numbers);
    hash_names(&hash, &read->type, 1);
    hash_names(&hash, &read->id, 1);
    hash_names(&hash, path->names, path->depth);
    if (rename != NULL) {
        hash_names(&hash, rename->names, rename->count);
    }
    crypto_generichash_final(&hash, key.bytes, sizeof key.bytes);
    return key;
}

static struct slot *find(struct gs_seasons *seasons, const gs_hash *key) {
    for (uint32_t i = 0; i < GS_SEASONS_MAX; i++) {
        if (seasons->slots[i].used > 0 && memcmp(&seasons->slots[i].key, key, sizeof *key) == 0) {
            return &seasons->slots[i];
        }
    }
    return NULL;
}

/* The least recently used slot that is not taken and has at least `bytes`, or NULL. */
static struct slot *find_oldest(struct gs_seasons *seasons, size_t bytes) {
    struct slot *oldest = NULL;
    for (uint32_t i = 0; i < GS_SEASONS_MAX; i++) {
        struct slot *slot = &seasons->slots[i];
        if (!slot->is_taken && slot->bytes >= bytes && (oldest == NULL || slot->used < oldest->used)) {
            oldest = slot;
        }
    }
    return oldest;
}

/* Frees the slot and returns its state. The caller closes that outside the lock, because it can be large. */
static struct gs_past_state evict(struct gs_seasons *seasons, struct slot *slot) {
    const struct gs_past_state state = slot->state;
    seasons->bytes -= slot->bytes;
    *slot = (struct slot){0};
    return state;
}

/* Takes the slot of the key, which has no aggregate if it is new. */
static struct slot *take(struct gs_seasons *seasons, const gs_hash *key) {
    struct gs_past_state evicted = {0};
    struct slot *slot = NULL;
    pthread_mutex_lock(&seasons->lock);
    for (;;) {
        slot = find(seasons, key);
        slot = slot != NULL ? slot : find_oldest(seasons, 0);
        if (slot != NULL && !slot->is_taken) {
            break;
        }
        pthread_cond_wait(&seasons->released, &seasons->lock);
    }
    if (memcmp(&slot->key, key, sizeof *key) != 0) {
        evicted = evict(seasons, slot);
    }
    slot->key = *key;
    slot->used = ++seasons->uses;
    slot->is_taken = true;
    pthread_mutex_unlock(&seasons->lock);
    gs_past_state_close(&evicted);
    return slot;
}

static void release(struct gs_seasons *seasons, struct slot *slot) {
    pthread_mutex_lock(&seasons->lock);
    slot->used = slot->state.aggregate != NULL ? ++seasons->uses : 0;
    slot->is_taken = false;
    pthread_cond_broadcast(&seasons->released);
    pthread_mutex_unlock(&seasons->lock);
}

/* Records the size of a taken slot, and evicts others until the cache fits its limit. */
static void resize(struct gs_seasons *seasons, struct slot *slot) {
    pthread_mutex_lock(&seasons->lock);
    seasons->bytes -= slot->bytes;
    slot->bytes = slot->state.aggregate != NULL ? gs_aggregate_bytes(slot->state.aggregate) : 0;
    seasons->bytes += slot->bytes;
    while (seasons->bytes > GS_SEASONS_BYTES_MAX) {
        struct slot *oldest = find_oldest(seasons, 1);
        if (oldest == NULL) {
            break;
        }
        struct gs_past_state evicted = evict(seasons, oldest);
        pthread_mutex_unlock(&seasons->lock);
        gs_past_state_close(&evicted);
        pthread_mutex_lock(&seasons->lock);
    }
    pthread_mutex_unlock(&seasons->lock);
}

/* Brings a taken slot up to date with the log. After an error, it has no aggregate. */
static int refresh(struct slot *slot, const struct gs_past *past, const struct gs_season_read *read,
                   struct gs_problem *problem) {
    const struct gs_past_point point = {.kind = GS_POINT_TIME, .ms = UINT64_MAX, .season = read->season};
    struct gs_base base = {0};
    int error = past->reader->methods->base(past->reader, &base);
    if (error != 0 || gs_base_floor(&base, read->type) != slot->floor) {
        gs_past_state_close(&slot->state);
    }
    slot->floor = gs_base_floor(&base, read->type);
    gs_base_close(&base);
    if (error != 0) {
        return error;
    }
    return slot->state.aggregate != NULL ? gs_past_advance(past, read->type, read->id, &point, &slot->state, problem)
                                         : gs_past_rebuild(past, read->type, read->id, &point, &slot->state, problem);
}

int gs_seasons_read(struct gs_seasons *seasons, const struct gs_past *past, const struct gs_season_read *read,
                    struct gs_problem *problem) {
    const gs_hash key = key_of(read);
    struct slot *slot = take(seasons, &key);
    int error = refresh(slot, past, read, problem);
    const bool is_final = error == 0 && gs_past_season_is_final(past, &slot->state);
    slot->strike_epoch = read->strike_epoch;
    slot->final_until_ms = is_final ? gs_mono_ms() + GS_SEASONS_RECHECK_MS : 0;
    error = error != 0 ? error : read->use(read->context, &slot->state, is_final);
    resize(seasons, slot);
    release(seasons, slot);
    return error;
}

int gs_seasons_read_final(struct gs_seasons *seasons, struct gs_erased *erased, const struct gs_season_read *read) {
    if (gs_erased_has(erased, read->type, read->id)) {
        return GS_EBUSY;
    }
    const gs_hash key = key_of(read);
    pthread_mutex_lock(&seasons->lock);
    struct slot *slot = find(seasons, &key);
    const bool is_usable = slot != NULL && !slot->is_taken && gs_mono_ms() < slot->final_until_ms &&
                           slot->strike_epoch == read->strike_epoch;
    if (is_usable) {
        slot->is_taken = true;
    }
    pthread_mutex_unlock(&seasons->lock);
    if (!is_usable) {
        return GS_EBUSY;
    }
    int error = read->use(read->context, &slot->state, true);
    release(seasons, slot);
    return error;
}
