#include "states.h"

#include <globalstate/error.h>

#include <stdlib.h>
#include <string.h>

static uint64_t hash_name(const char *type, const char *id) {
    return gs_text_hash(type, strlen(type)) * 31 + gs_text_hash(id, strlen(id));
}

static struct gs_known **find(const struct gs_states *states, uint64_t hash, const char *type, const char *id) {
    struct gs_known **link = &states->buckets[hash % states->bucket_count];
    while (*link != NULL &&
           ((*link)->hash != hash || strcmp((*link)->type, type) != 0 || strcmp((*link)->id, id) != 0)) {
        link = &(*link)->next;
    }
    return link;
}

const struct gs_known *gs_states_find(const struct gs_states *states, const char *type, const char *id) {
    return states->bucket_count > 0 ? *find(states, hash_name(type, id), type, id) : NULL;
}

/* Moves the entries to a table of the right size, and drops old tombstones. */
static int rebuild(struct gs_states *states) {
    size_t bucket_count = states->count * 2 + 61;
    struct gs_known **buckets = calloc(bucket_count, sizeof *buckets);
    if (buckets == NULL) {
        return GS_ENOMEM;
    }
    for (size_t i = 0; i < states->bucket_count; i++) {
        for (struct gs_known *known = states->buckets[i], *next = NULL; known != NULL; known = next) {
            next = known->next;
            if (known->deletion != 0 && known->deletion + GS_REMEMBERED < states->deletions) {
                free(known);
                states->count--;
            } else {
                known->next = buckets[known->hash % bucket_count];
                buckets[known->hash % bucket_count] = known;
            }
        }
    }
    free(states->buckets);
    states->buckets = buckets;
    states->bucket_count = bucket_count;
    return 0;
}

/* Copies a text with a NUL to `*at`, and advances `*at`. */
static const char *place(char **at, const char *bytes, size_t length) {
    char *start = *at;
    if (length > 0) {
        memcpy(start, bytes, length);
    }
    start[length] = '\0';
    *at += length + 1;
    return start;
}

int gs_states_put(struct gs_states *states, const char *type, const char *id, int64_t version,
                  struct gs_json_part clock, struct gs_json_part json) {
    bool purges = json.at == NULL && ++states->deletions % GS_REMEMBERED == 0;
    if ((states->count >= states->bucket_count || purges) && rebuild(states) != 0) {
        return GS_ENOMEM;
    }
    uint64_t hash = hash_name(type, id);
    struct gs_known **link = find(states, hash, type, id);
    if (*link == NULL && states->count >= GS_STATES_MAX) {
        return GS_ETOOBIG;
    }
    struct gs_known *known = malloc(sizeof *known + strlen(type) + strlen(id) + clock.length + json.length + 4);
    if (known == NULL) {
        return GS_ENOMEM;
    }
    known->next = *link != NULL ? (*link)->next : NULL;
    known->hash = hash;
    known->version = version;
    known->deletion = json.at == NULL ? states->deletions : 0;
    char *at = known->type;
    place(&at, type, strlen(type));
    known->id = place(&at, id, strlen(id));
    known->clock = place(&at, clock.at, clock.length);
    known->json = place(&at, json.at, json.at != NULL ? json.length : 0);
    states->count += *link == NULL;
    free(*link);
    *link = known;
    return 0;
}

void gs_states_each(const struct gs_states *states, void (*visit)(void *context, const char *json), void *context) {
    for (size_t i = 0; i < states->bucket_count; i++) {
        for (const struct gs_known *known = states->buckets[i]; known != NULL; known = known->next) {
            if (known->deletion == 0) {
                visit(context, known->json);
            }
        }
    }
}

void gs_states_clear(struct gs_states *states) {
    for (size_t i = 0; i < states->bucket_count; i++) {
        for (struct gs_known *known = states->buckets[i], *next = NULL; known != NULL; known = next) {
            next = known->next;
            free(known);
        }
    }
    free(states->buckets);
    *states = (struct gs_states){0};
}

/* Returns the slot that has the hash, or the empty slot where it belongs. */
static uint64_t *find_slot(uint64_t *slots, uint64_t hash) {
    size_t i = (size_t)((hash ^ hash >> 32) % GS_EVENT_SLOTS);
    while (slots[i] != 0 && slots[i] != hash) {
        i = (i + 1) % GS_EVENT_SLOTS;
    }
    return &slots[i];
}

bool gs_recent_add(struct gs_recent *recent, uint64_t hash) {
    hash += hash == 0; /* 0 marks an empty slot */
    if (*find_slot(recent->slots[0], hash) != 0 || *find_slot(recent->slots[1], hash) != 0) {
        return false;
    }
    if (recent->count == GS_REMEMBERED) {
        recent->current ^= 1;
        recent->count = 0;
        memset(recent->slots[recent->current], 0, sizeof recent->slots[0]);
    }
    *find_slot(recent->slots[recent->current], hash) = hash;
    recent->count++;
    return true;
}
