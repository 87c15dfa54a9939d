#include "node/core/rules/gains.h"

#include "gossip/actor.h"
#include "node/model/import.h"

#include <stdlib.h>
#include <string.h>

enum { SWEPT_PER_GAIN = 4, SWEPT_WHEN_FULL = 1024 };

enum link { IN_POOL, OF_PLAYER, LINKS };

/* A player's entry, which exists while the player is charged for a counter. */
struct player {
    struct gs_table_entry entry; /* key: the actor */
    struct gs_gain_list gains;
};

struct gs_gain {
    struct gs_table_entry entry; /* key: the aggregate's name, and the path as a JSON Pointer */
    struct gs_gain *older[LINKS], *newer[LINKS];
    struct player *player;       /* NULL in the servers' pool */
    uint64_t until_ms;           /* from then on, none of its gains counts */
    uint64_t slot;               /* the number of the newest slot */
    int64_t sums[GS_GAIN_SLOTS]; /* a ring of the gains in each slot */
};

static uint64_t slot_ms(const struct gs_schema_field *rule) {
    return rule->gain_seconds * UINT64_C(1000) / (GS_GAIN_SLOTS - 1);
}

static uint64_t slot_of(const struct gs_schema_field *rule, uint64_t ms) {
    return ms / slot_ms(rule);
}

/* Returns the table key in a buffer that the caller closes. */
static struct gs_buffer make_key(struct gs_slice aggregate, const struct gs_path *path) {
    struct gs_buffer key = {0};
    gs_buffer_append(&key, aggregate.bytes, aggregate.length);
    gs_path_write(path, &key);
    return key;
}

static const struct gs_gain *find(const struct gs_gains *gains, struct gs_slice aggregate, const struct gs_path *path) {
    struct gs_buffer key = make_key(aggregate, path);
    const struct gs_table_entry *entry = gs_table_find(&gains->table, gs_slice_make(key.bytes, key.length));
    gs_buffer_close(&key);
    return (const struct gs_gain *)entry;
}

static void take_out(struct gs_gain_list *list, enum link link, struct gs_gain *gain) {
    *(gain->older[link] != NULL ? &gain->older[link]->newer[link] : &list->oldest) = gain->newer[link];
    *(gain->newer[link] != NULL ? &gain->newer[link]->older[link] : &list->newest) = gain->older[link];
    list->count--;
}

static void put_last(struct gs_gain_list *list, enum link link, struct gs_gain *gain) {
    gain->older[link] = list->newest;
    gain->newer[link] = NULL;
    *(list->newest != NULL ? &list->newest->newer[link] : &list->oldest) = gain;
    list->newest = gain;
    list->count++;
}

/* Removes the counter from its pool and from its player. */
static void release(struct gs_gains *gains, struct gs_gain *gain) {
    struct player *player = gain->player;
    take_out(player != NULL ? &gains->of_players : &gains->of_servers, IN_POOL, gain);
    if (player == NULL) {
        return;
    }
    take_out(&player->gains, OF_PLAYER, gain);
    if (player->gains.count == 0) {
        gs_table_remove(&gains->players, &player->entry);
        free(player);
    }
}

static void evict(struct gs_gains *gains, struct gs_gain *gain) {
    release(gains, gain);
    gs_table_remove(&gains->table, &gain->entry);
    free(gain);
}

/* Examines the first counters of a large pool. Those whose gains still count go to its end, because windows differ. */
static void sweep(struct gs_gains *gains, struct gs_gain_list *pool, uint32_t count, uint64_t now_ms) {
    for (; count > 0 && pool->count >= GS_GAINS_RETAINED; count--) {
        struct gs_gain *gain = pool->oldest;
        if (gain->until_ms <= now_ms) {
            evict(gains, gain);
        } else {
            take_out(pool, IN_POOL, gain);
            put_last(pool, IN_POOL, gain);
        }
    }
}

/* Inserts a zeroed struct that begins with its table entry and is followed by its key. */
static void *insert(struct gs_table *table, size_t size, struct gs_slice key) {
    struct gs_table_entry *entry = calloc(1, size + key.length);
    entry->key = gs_slice_make(memcpy((uint8_t *)entry + size, key.bytes, key.length), key.length);
    gs_table_insert(table, entry);
    return entry;
}

static struct player *obtain_player(struct gs_gains *gains, struct gs_slice actor) {
    memcpy(gains->players.secret, gains->table.secret, sizeof gains->players.secret);
    struct player *player = (struct player *)gs_table_find(&gains->players, actor);
    return player != NULL ? player : insert(&gains->players, sizeof *player, actor);
}

/* Finds or adds the counter's entry, and marks it as the most recently increased. */
static struct gs_gain *obtain(struct gs_gains *gains, struct gs_slice key, struct gs_slice actor, uint64_t now_ms) {
    struct gs_gain *gain = (struct gs_gain *)gs_table_find(&gains->table, key);
    const bool is_charged = gs_actor_is_player(actor) && (gain == NULL || gain->player != NULL);
    if (gain != NULL) {
        release(gains, gain);
    } else {
        gain = insert(&gains->table, sizeof *gain, key);
    }
    gain->player = is_charged ? obtain_player(gains, actor) : NULL;
    if (gain->player != NULL) {
        put_last(&gain->player->gains, OF_PLAYER, gain);
    }
    struct gs_gain_list *pool = gain->player != NULL ? &gains->of_players : &gains->of_servers;
    sweep(gains, pool, SWEPT_PER_GAIN, now_ms);
    put_last(pool, IN_POOL, gain);
    return gain;
}

/* A player at its limit reuses the places of its own expired counters, so that they do not pile up in the pool. */
static void evict_expired(struct gs_gains *gains, struct gs_slice actor, const struct gs_delta *delta) {
    const struct player *player = (const struct player *)gs_table_find(&gains->players, actor);
    if (player == NULL || player->gains.count + delta->count <= GS_PLAYER_GAINS_MAX) {
        return;
    }
    for (struct gs_gain *gain = player->gains.oldest, *next = NULL; gain != NULL; gain = next) {
        next = gain->newer[OF_PLAYER];
        if (gain->until_ms <= gs_hlc_ms(delta->clock)) {
            evict(gains, gain);
        }
    }
}

/* The rule that caps the change's gain, or NULL. */
static const struct gs_schema_field *cap_of(const struct gs_schema *schema, const struct gs_change *change) {
    const struct gs_schema_field *rule = gs_change_gain(change) > 0 ? gs_schema_find(schema, &change->path) : NULL;
    return rule != NULL && rule->gain_seconds > 0 ? rule : NULL;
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

void gs_gains_note(struct gs_gains *gains, const struct gs_schema *schema, struct gs_slice aggregate,
                   struct gs_gain_source source, const struct gs_delta *delta) {
    if (gs_is_admin_import(source.event_type)) {
        return;
    }
    if (gs_actor_is_player(source.actor)) {
        evict_expired(gains, source.actor, delta);
    }
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        int64_t by = 0;
        const struct gs_schema_field *rule = cap_of(schema, change);
        if (rule == NULL) {
            continue;
        }
        struct gs_buffer key = make_key(aggregate, &change->path);
        struct gs_gain *gain =
            obtain(gains, gs_slice_make(key.bytes, key.length), source.actor, gs_hlc_ms(delta->clock));
        gs_buffer_close(&key);
        memcpy(gains->claims.table.secret, gains->table.secret, sizeof gains->table.secret);
        gs_claims_add(&gains->claims, gain->entry.hash, change, &by);
        add(gain, slot_of(rule, gs_hlc_ms(delta->clock)), by);
        gain->until_ms = (gain->slot + GS_GAIN_SLOTS) * slot_ms(rule);
    }
}

static uint32_t count_unexpired(const struct player *player, uint64_t now_ms) {
    uint32_t count = 0;
    for (const struct gs_gain *gain = player != NULL ? player->gains.oldest : NULL; gain != NULL;
         gain = gain->newer[OF_PLAYER]) {
        count += gain->until_ms > now_ms;
    }
    return count;
}

static int admit_to_pool(struct gs_gains *gains, struct gs_gain_list *pool, const struct gs_schema *schema,
                         struct gs_slice aggregate, const struct gs_delta *delta, struct gs_problem *problem) {
    sweep(gains, pool, pool->count >= GS_GAINS_MAX ? SWEPT_WHEN_FULL : 0, gs_hlc_ms(delta->clock));
    for (uint32_t i = 0; pool->count >= GS_GAINS_MAX && i < delta->count; i++) {
        if (cap_of(schema, &delta->changes[i]) != NULL && find(gains, aggregate, &delta->changes[i].path) == NULL) {
            return gs_problem_set(problem, GS_EOVERLOADED, NULL,
                                  "the node tracks at most %d counters within the periods of their maxGain rules",
                                  GS_GAINS_MAX);
        }
    }
    return 0;
}

int gs_gains_admit(struct gs_gains *gains, const struct gs_schema *schema, struct gs_slice aggregate,
                   struct gs_slice actor, const struct gs_delta *delta, struct gs_problem *problem) {
    const bool is_player = gs_actor_is_player(actor);
    const int error =
        admit_to_pool(gains, is_player ? &gains->of_players : &gains->of_servers, schema, aggregate, delta, problem);
    if (error != 0 || !is_player) {
        return error;
    }
    const struct player *player = (const struct player *)gs_table_find(&gains->players, actor);
    if ((player != NULL ? player->gains.count : 0) + delta->count <= GS_PLAYER_GAINS_MAX) {
        return 0;
    }
    const uint64_t now_ms = gs_hlc_ms(delta->clock);
    uint32_t added = 0;
    for (uint32_t i = 0; i < delta->count; i++) {
        if (cap_of(schema, &delta->changes[i]) != NULL) {
            const struct gs_gain *gain = find(gains, aggregate, &delta->changes[i].path);
            added += gain == NULL || (gain->player != NULL && (gain->player != player || gain->until_ms <= now_ms));
        }
    }
    if (added == 0 || count_unexpired(player, now_ms) + added <= GS_PLAYER_GAINS_MAX) {
        return 0;
    }
    return gs_problem_set(
        problem, GS_ETOOBIG, NULL,
        "a player can increase at most %d different counters within the periods of their maxGain rules",
        GS_PLAYER_GAINS_MAX);
}

int64_t gs_gains_sum(const struct gs_gains *gains, struct gs_slice aggregate, const struct gs_path *path,
                     const struct gs_schema_field *rule, uint64_t now_ms) {
    const struct gs_gain *gain = find(gains, aggregate, path);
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

static void empty_pool(struct gs_gains *gains, const struct gs_gain_list *pool) {
    for (struct gs_gain *gain = pool->oldest, *next = NULL; gain != NULL; gain = next) {
        next = gain->newer[IN_POOL];
        release(gains, gain);
        free(gain);
    }
}

void gs_gains_close(struct gs_gains *gains) {
    empty_pool(gains, &gains->of_servers);
    empty_pool(gains, &gains->of_players);
    gs_table_close(&gains->table);
    gs_table_close(&gains->players);
    gs_claims_close(&gains->claims);
}
