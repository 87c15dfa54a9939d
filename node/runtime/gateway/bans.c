#include "node/runtime/gateway/bans.h"
#include "gossip/actor.h"
#include "node/core/show/bans.h"
#include "node/model/actor.h"

#include <globalstate/error.h>

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* A ban with all that it borrows, in one block. */
struct entry {
    struct gs_slice id;
    struct gs_ban ban;
    struct gs_actor_id actor; /* of the player whom it blocks */
    struct entry *next;       /* in its bucket of `by_actor` */
    uint8_t bytes[];
};

enum { BUCKETS = 16384 };

struct gs_bans {
    pthread_mutex_t lock;    /* not a read-write lock, because successive readers would starve the loop */
    struct entry **entries;  /* sorted by id */
    struct entry **by_actor; /* a hash table of the same entries, with BUCKETS buckets; NULL before the first ban */
    uint32_t count, capacity;
    uint32_t sweep_at; /* at this count, long-expired bans are removed */
    atomic_uint generation;
};

struct gs_bans *gs_bans_new(void) {
    struct gs_bans *bans = calloc(1, sizeof *bans);
    pthread_mutex_init(&bans->lock, NULL);
    atomic_init(&bans->generation, 1);
    bans->sweep_at = GS_BANS_MAX;
    return bans;
}

static void clear(struct gs_bans *bans) {
    for (uint32_t i = 0; i < bans->count; i++) {
        free(bans->entries[i]);
    }
    free(bans->entries);
    free(bans->by_actor);
    bans->entries = bans->by_actor = NULL;
    bans->count = bans->capacity = 0;
}

void gs_bans_free(struct gs_bans *bans) {
    if (bans != NULL) {
        clear(bans);
        pthread_mutex_destroy(&bans->lock);
        free(bans);
    }
}

static struct gs_slice put_bytes(uint8_t **at, struct gs_slice from) {
    const struct gs_slice copy = gs_slice_make(*at, from.length);
    if (from.length > 0) {
        memcpy(*at, from.bytes, from.length);
    }
    *at += from.length;
    return copy;
}

/* A subject without the prefix also names a player, as in an access rule. */
static struct gs_actor_id player_of(struct gs_slice subject) {
    if (gs_actor_is_player(subject)) {
        return gs_actor_id_from_name(subject);
    }
    struct gs_actor_id player;
    memcpy(player.text, gs_player_from_name(subject).id, sizeof player.text);
    return player;
}

static struct entry *new_entry(struct gs_slice id, const struct gs_ban *ban) {
    struct entry *entry = malloc(sizeof *entry + id.length + ban->subject.length + ban->reason.length + ban->by.length);
    uint8_t *at = entry->bytes;
    entry->ban = *ban;
    entry->actor = player_of(ban->subject);
    entry->id = put_bytes(&at, id);
    entry->ban.subject = put_bytes(&at, ban->subject);
    entry->ban.reason = put_bytes(&at, ban->reason);
    entry->ban.by = put_bytes(&at, ban->by);
    return entry;
}

/* The first entry whose id is not less; the count if there is none. Ids that come in ascending order, as at a start,
 * are found at the end. */
static uint32_t place_of(const struct gs_bans *bans, struct gs_slice id) {
    uint32_t low = 0;
    uint32_t high = bans->count;
    if (high > 0 && gs_slice_compare(bans->entries[high - 1]->id, id) < 0) {
        return high;
    }
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (gs_slice_compare(bans->entries[middle]->id, id) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct entry *entry_at(const struct gs_bans *bans, uint32_t place, struct gs_slice id) {
    bool there = place < bans->count && gs_slice_compare(bans->entries[place]->id, id) == 0;
    return there ? bans->entries[place] : NULL;
}

/* An actor's id consists of the digits of a hash, so any mix of them is uniform. */
static struct entry **bucket_of(const struct gs_bans *bans, const struct gs_actor_id *actor) {
    size_t bucket = 0;
    for (size_t i = 0; i < sizeof actor->text; i++) {
        bucket = (bucket * 31 + (uint8_t)actor->text[i]) % BUCKETS;
    }
    return &bans->by_actor[bucket];
}

static void free_entry(struct gs_bans *bans, struct entry *entry) {
    struct entry **link = bucket_of(bans, &entry->actor);
    while (*link != entry) {
        link = &(*link)->next;
    }
    *link = entry->next;
    free(entry);
}

static void sweep(struct gs_bans *bans, uint64_t now_ms) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < bans->count; i++) {
        struct entry *entry = bans->entries[i];
        if (entry->ban.until_ms < now_ms && now_ms - entry->ban.until_ms > GS_BAN_KEPT_MS) {
            free_entry(bans, entry);
        } else {
            bans->entries[kept++] = entry;
        }
    }
    bans->count = kept;
    bans->sweep_at = kept + kept / 8 > GS_BANS_MAX ? kept + kept / 8 : GS_BANS_MAX;
}

static void reserve_entry(struct gs_bans *bans, uint64_t now_ms) {
    bans->by_actor = bans->by_actor != NULL ? bans->by_actor : calloc(BUCKETS, sizeof(struct entry *));
    if (bans->count >= bans->sweep_at) {
        sweep(bans, now_ms);
    }
    gs_array_grow(NULL, &bans->entries, bans->count, &bans->capacity, 64, sizeof(struct entry *));
}

/* Under the lock. */
static void put(struct gs_bans *bans, struct gs_slice id, struct entry *fresh, uint64_t now_ms) {
    if (fresh != NULL) {
        reserve_entry(bans, now_ms);
    }
    uint32_t place = place_of(bans, id);
    struct entry *old = entry_at(bans, place, id);
    uint32_t after = old != NULL ? place + 1 : place;
    uint32_t to = fresh != NULL ? place + 1 : place;
    if (after != to) {
        memmove(&bans->entries[to], &bans->entries[after], (bans->count - after) * sizeof *bans->entries);
        bans->count = bans->count + to - after;
    }
    if (fresh != NULL) {
        bans->entries[place] = fresh;
        struct entry **bucket = bucket_of(bans, &fresh->actor);
        fresh->next = *bucket;
        *bucket = fresh;
    }
    if (old != NULL) {
        free_entry(bans, old);
    }
}

void gs_bans_put(struct gs_bans *bans, struct gs_slice id, const struct gs_ban *ban, uint64_t now_ms) {
    struct entry *fresh = ban->banned ? new_entry(id, ban) : NULL;
    pthread_mutex_lock(&bans->lock);
    put(bans, id, fresh, now_ms);
    atomic_fetch_add(&bans->generation, 1);
    pthread_mutex_unlock(&bans->lock);
}

struct following {
    struct gs_bans *bans;
    uint64_t now_ms;
};

static int on_ban(void *context, struct gs_slice id, const struct gs_ban *ban) {
    const struct following *following = context;
    gs_bans_put(following->bans, id, ban, following->now_ms);
    return 0;
}

/* Requests see the old table until the new one is whole. */
static void read_all(struct gs_bans *bans, const struct gs_core *core, uint64_t now_ms) {
    struct gs_bans fresh = {.lock = PTHREAD_MUTEX_INITIALIZER, .sweep_at = GS_BANS_MAX};
    struct following following = {.bans = &fresh, .now_ms = now_ms};
    (void)gs_core_visit_bans(core, (struct gs_slice){0}, on_ban, &following);
    pthread_mutex_lock(&bans->lock);
    clear(bans);
    bans->entries = fresh.entries;
    bans->by_actor = fresh.by_actor;
    bans->count = fresh.count;
    bans->capacity = fresh.capacity;
    bans->sweep_at = fresh.sweep_at;
    atomic_fetch_add(&bans->generation, 1);
    pthread_mutex_unlock(&bans->lock);
    pthread_mutex_destroy(&fresh.lock);
}

void gs_bans_follow(struct gs_bans *bans, const struct gs_core *core, const struct gs_update *update, bool starts,
                    uint64_t now_ms) {
    static const char before[] = GS_BAN_TYPE "/";
    const size_t length = sizeof before - 1;
    struct following following = {.bans = bans, .now_ms = now_ms};
    if (starts) {
        read_all(bans, core, now_ms);
        return;
    }
    for (uint32_t i = 0; i < update->publish_count; i++) {
        struct gs_slice key = update->publishes[i].key;
        if (key.length > length && memcmp(key.bytes, before, length) == 0) {
            (void)gs_core_visit_bans(core, gs_slice_make(key.bytes + length, key.length - length), on_ban, &following);
        }
    }
}

unsigned gs_bans_generation(const struct gs_bans *bans) {
    return atomic_load_explicit(&bans->generation, memory_order_acquire);
}

uint64_t gs_bans_until(struct gs_bans *bans, struct gs_slice subject) {
    char text[GS_BAN_ID_SIZE];
    const struct gs_slice id = gs_ban_id(subject, text);
    pthread_mutex_lock(&bans->lock);
    const struct entry *entry = entry_at(bans, place_of(bans, id), id);
    uint64_t until_ms = entry != NULL ? entry->ban.until_ms : 0;
    pthread_mutex_unlock(&bans->lock);
    return until_ms;
}

static void copy_text(struct gs_arena *arena, struct gs_slice *text) {
    const void *copy = gs_arena_copy(arena, text->bytes, text->length);
    *text = gs_slice_make(copy, text->length);
}

static void copy_ban(struct gs_arena *arena, const struct gs_ban *ban, struct gs_ban *ret_ban) {
    *ret_ban = *ban;
    copy_text(arena, &ret_ban->subject);
    copy_text(arena, &ret_ban->reason);
    copy_text(arena, &ret_ban->by);
}

void gs_bans_list(struct gs_bans *bans, struct gs_slice after, uint32_t limit, uint64_t now_ms, struct gs_arena *arena,
                  struct gs_ban **ret_bans, uint32_t *ret_count, bool *ret_more) {
    struct gs_ban *found = gs_arena_alloc(arena, limit * sizeof *found);
    uint32_t count = 0;
    pthread_mutex_lock(&bans->lock);
    uint32_t place = place_of(bans, after);
    place += entry_at(bans, place, after) != NULL ? 1 : 0;
    for (; place < bans->count; place++) {
        const struct gs_ban *ban = &bans->entries[place]->ban;
        if (ban->until_ms > now_ms) {
            if (count == limit) {
                break;
            }
            copy_ban(arena, ban, &found[count++]);
        }
    }
    bool more = place < bans->count;
    pthread_mutex_unlock(&bans->lock);
    *ret_bans = found;
    *ret_count = count;
    *ret_more = more;
}

/* Under the lock. Of the bans that block the player, this is the one that ends last. */
static const struct entry *last_of_player(const struct gs_bans *bans, const struct gs_actor_id *player) {
    const struct entry *last = NULL;
    for (const struct entry *entry = bans->count > 0 ? *bucket_of(bans, player) : NULL; entry != NULL;
         entry = entry->next) {
        if (memcmp(entry->actor.text, player->text, sizeof player->text) == 0 &&
            (last == NULL || entry->ban.until_ms > last->ban.until_ms)) {
            last = entry;
        }
    }
    return last;
}

uint64_t gs_bans_until_by_player_id(struct gs_bans *bans, struct gs_slice subject) {
    const struct gs_actor_id player = gs_actor_id_from_name(subject);
    pthread_mutex_lock(&bans->lock);
    const struct entry *entry = last_of_player(bans, &player);
    const uint64_t until_ms = entry != NULL ? entry->ban.until_ms : 0;
    pthread_mutex_unlock(&bans->lock);
    return until_ms;
}

int gs_bans_find_by_player_id(struct gs_bans *bans, struct gs_slice subject, uint64_t now_ms, struct gs_arena *arena,
                              struct gs_ban *ret_ban) {
    const struct gs_actor_id player = gs_actor_id_from_name(subject);
    pthread_mutex_lock(&bans->lock);
    const struct entry *entry = last_of_player(bans, &player);
    const bool in_force = entry != NULL && entry->ban.until_ms > now_ms;
    if (in_force) {
        copy_ban(arena, &entry->ban, ret_ban);
    }
    pthread_mutex_unlock(&bans->lock);
    return in_force ? 0 : GS_ENOTFOUND;
}

int gs_bans_find(struct gs_bans *bans, struct gs_slice subject, uint64_t now_ms, struct gs_arena *arena,
                 struct gs_ban *ret_ban) {
    char text[GS_BAN_ID_SIZE];
    const struct gs_slice id = gs_ban_id(subject, text);
    pthread_mutex_lock(&bans->lock);
    const struct entry *entry = entry_at(bans, place_of(bans, id), id);
    bool in_force = entry != NULL && entry->ban.until_ms > now_ms;
    if (in_force) {
        copy_ban(arena, &entry->ban, ret_ban);
    }
    pthread_mutex_unlock(&bans->lock);
    return in_force ? 0 : GS_ENOTFOUND;
}

bool gs_bans_are_full(struct gs_bans *bans, uint64_t now_ms) {
    uint32_t in_force = 0;
    pthread_mutex_lock(&bans->lock);
    for (uint32_t i = 0; bans->count >= GS_BANS_MAX && i < bans->count; i++) {
        in_force += bans->entries[i]->ban.until_ms > now_ms ? 1 : 0;
    }
    pthread_mutex_unlock(&bans->lock);
    return in_force >= GS_BANS_MAX;
}
