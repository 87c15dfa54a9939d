#include "node/store/erased.h"

#include "gossip/batch.h"
#include "node/base/table.h"
#include "node/store/history.h"
#include "node/store/subject_removal.h"

#include <pthread.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

struct subject {
    struct gs_table_entry entry; /* key: the id, which follows the struct */
    gs_hlc cutoff;
    gs_hlc confirmed; /* the greatest cutoff since gs_erased_doubt_subjects */
    struct gs_subject_removal removal;
};

struct set {
    struct gs_erased readers;
    pthread_mutex_t lock; /* of the tables and arenas */
    struct gs_table table;
    struct gs_arena arena; /* the entries and their keys */
    struct gs_table subjects;
    struct gs_arena subject_arena;
    atomic_uint_least64_t latest_cutoff; /* newer events need no lookup */
    atomic_uint_least64_t generation;
};

static uint64_t generation(struct gs_erased *erased) {
    return atomic_load(&((struct set *)erased)->generation);
}

static bool has(struct gs_erased *erased, struct gs_slice type, struct gs_slice id) {
    struct set *set = (struct set *)erased;
    uint8_t bytes[GS_HISTORY_NAME_BYTES_MAX];
    if (generation(erased) == 0 || type.length == 0 || type.length > GS_ID_BYTES_MAX || id.length == 0 ||
        id.length > GS_ID_BYTES_MAX) {
        return false;
    }
    const struct gs_slice name = gs_history_name(type, id, bytes);
    pthread_mutex_lock(&set->lock);
    bool found = gs_table_find(&set->table, name) != NULL;
    pthread_mutex_unlock(&set->lock);
    return found;
}

gs_hlc gs_erased_cutoff(struct gs_erased *erased, struct gs_actor_id id) {
    struct set *set = (struct set *)erased;
    pthread_mutex_lock(&set->lock);
    const struct subject *subject = (const struct subject *)gs_table_find(&set->subjects, gs_actor_id_text(&id));
    const gs_hlc cutoff = subject != NULL ? subject->cutoff : 0;
    pthread_mutex_unlock(&set->lock);
    return cutoff;
}

static bool is_within(gs_hlc clock, gs_hlc cutoff) {
    return cutoff != 0 && clock <= cutoff;
}

static bool hides_actor(struct gs_erased *erased, struct gs_slice actor, gs_hlc clock) {
    return actor.length > 0 && is_within(clock, atomic_load(&((struct set *)erased)->latest_cutoff)) &&
           is_within(clock, gs_erased_cutoff(erased, gs_actor_id(actor)));
}

static bool hides_data(struct gs_erased *erased, struct gs_slice detached, gs_hlc clock) {
    struct gs_actor_id player;
    return is_within(clock, atomic_load(&((struct set *)erased)->latest_cutoff)) &&
           gs_actor_find_player(detached, &player) && is_within(clock, gs_erased_cutoff(erased, player));
}

struct gs_erased *gs_erased_new(void) {
    struct set *set = calloc(1, sizeof *set);
    set->readers =
        (struct gs_erased){.has = has, .hides_actor = hides_actor, .hides_data = hides_data, .generation = generation};
    pthread_mutex_init(&set->lock, NULL);
    randombytes_buf(set->table.secret, sizeof set->table.secret);
    randombytes_buf(set->subjects.secret, sizeof set->subjects.secret);
    return &set->readers;
}

static void clear(struct set *set) {
    gs_table_close(&set->table);
    gs_arena_close(&set->arena);
}

void gs_erased_free(struct gs_erased *erased) {
    struct set *set = (struct set *)erased;
    if (set != NULL) {
        clear(set);
        gs_table_close(&set->subjects);
        gs_arena_close(&set->subject_arena);
        pthread_mutex_destroy(&set->lock);
        free(set);
    }
}

static void insert(struct set *set, struct gs_slice name) {
    if (gs_table_find(&set->table, name) != NULL) {
        return;
    }
    struct gs_table_entry *entry = gs_arena_alloc(&set->arena, sizeof *entry + name.length);
    *entry = (struct gs_table_entry){.key = gs_slice_make(memcpy(entry + 1, name.bytes, name.length), name.length)};
    gs_table_insert(&set->table, entry);
}

void gs_erased_add(struct gs_erased *erased, const struct gs_slice *names, uint32_t count, bool replaces) {
    struct set *set = (struct set *)erased;
    if (count == 0 && (!replaces || generation(erased) == 0)) {
        return;
    }
    pthread_mutex_lock(&set->lock);
    if (replaces) {
        clear(set);
    }
    for (uint32_t i = 0; i < count; i++) {
        insert(set, names[i]);
    }
    atomic_fetch_add(&set->generation, 1);
    pthread_mutex_unlock(&set->lock);
}

static struct subject *obtain_subject(struct set *set, struct gs_slice id) {
    struct subject *subject = (struct subject *)gs_table_find(&set->subjects, id);
    if (subject != NULL) {
        return subject;
    }
    subject = gs_arena_alloc(&set->subject_arena, sizeof *subject + id.length);
    *subject = (struct subject){.entry.key = gs_slice_make(memcpy(subject + 1, id.bytes, id.length), id.length)};
    gs_table_insert(&set->subjects, &subject->entry);
    return subject;
}

void gs_erased_add_subject(struct gs_erased *erased, struct gs_slice id, gs_hlc cutoff) {
    struct set *set = (struct set *)erased;
    pthread_mutex_lock(&set->lock);
    struct subject *subject = obtain_subject(set, id);
    if (cutoff > subject->confirmed) {
        subject->confirmed = cutoff;
    }
    if (cutoff > subject->cutoff) {
        subject->cutoff = cutoff;
        subject->removal = (struct gs_subject_removal){0};
        atomic_store(&set->latest_cutoff, gs_hlc_observe(atomic_load(&set->latest_cutoff), cutoff));
        atomic_fetch_add(&set->generation, 1);
    }
    pthread_mutex_unlock(&set->lock);
}

void gs_erased_doubt_subjects(struct gs_erased *erased) {
    const struct gs_table *subjects = &((struct set *)erased)->subjects;
    for (struct gs_table_entry *it = gs_table_next(subjects, NULL); it != NULL; it = gs_table_next(subjects, it)) {
        ((struct subject *)it)->confirmed = 0;
    }
}

void gs_erased_settle_subjects(struct gs_erased *erased) {
    struct set *set = (struct set *)erased;
    const struct gs_table *subjects = &set->subjects;
    pthread_mutex_lock(&set->lock);
    for (struct gs_table_entry *it = gs_table_next(subjects, NULL); it != NULL; it = gs_table_next(subjects, it)) {
        ((struct subject *)it)->cutoff = ((struct subject *)it)->confirmed;
    }
    pthread_mutex_unlock(&set->lock);
}

static uint64_t greater(uint64_t a, uint64_t b) {
    return a > b ? a : b;
}

void gs_erased_report_removal(struct gs_erased *erased, struct gs_actor_id id, struct gs_subject_removal step) {
    struct set *set = (struct set *)erased;
    pthread_mutex_lock(&set->lock);
    struct subject *subject = (struct subject *)gs_table_find(&set->subjects, gs_actor_id_text(&id));
    if (subject != NULL) {
        const struct gs_subject_removal old = subject->removal;
        subject->removal = (struct gs_subject_removal){.audited = greater(old.audited, step.audited),
                                                       .completed = greater(old.completed, step.completed),
                                                       .old = greater(old.old, step.old),
                                                       .position = greater(old.position, step.position),
                                                       .end = greater(old.end, step.end),
                                                       .events = old.events + step.events,
                                                       .erased = old.erased + step.erased,
                                                       .records = old.records + step.records};
    }
    pthread_mutex_unlock(&set->lock);
}

enum gs_subject_erasure gs_erased_subject_status(struct gs_erased *erased, struct gs_actor_id id,
                                                 struct gs_subject_removal *ret_removal) {
    struct set *set = (struct set *)erased;
    pthread_mutex_lock(&set->lock);
    const struct subject *found = (const struct subject *)gs_table_find(&set->subjects, gs_actor_id_text(&id));
    const struct subject subject = found != NULL ? *found : (struct subject){0};
    pthread_mutex_unlock(&set->lock);
    if (ret_removal != NULL) {
        *ret_removal = subject.removal;
    }
    return subject.cutoff == subject.removal.old        ? GS_SUBJECT_NOT_ERASED
           : subject.removal.completed < subject.cutoff ? GS_SUBJECT_ERASURE_RUNNING
                                                        : GS_SUBJECT_ERASURE_COMPLETED;
}
