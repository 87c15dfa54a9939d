/* What a live query has received: the latest message for each aggregate, and the most recent events. */
#ifndef GS_CLIENTS_C_STATES_H
#define GS_CLIENTS_C_STATES_H

#include "json.h"

enum { GS_STATES_MAX = 1000000, GS_REMEMBERED = 10000, GS_EVENT_SLOTS = 16384 };

struct gs_known {
    struct gs_known *next;
    uint64_t hash;
    int64_t version;
    /* 0 if the aggregate exists. Otherwise the sequence number of its deletion, by which old tombstones are dropped. */
    uint64_t deletion;
    const char *id, *clock, *json; /* These strings are stored in the same allocation, after the string in `type`. */
    char type[];
};

/* A hash table with the latest message that a live query has received for each aggregate. It keeps tombstones for at
 * least the last GS_REMEMBERED deletions. Zero-initialize it. */
struct gs_states {
    struct gs_known **buckets;
    size_t bucket_count, count;
    uint64_t deletions;
};

const struct gs_known *gs_states_find(const struct gs_states *states, const char *type, const char *id);
/* Stores `json` as an aggregate's latest message, copying all arguments. If `json.at` is NULL, records the aggregate as
 * deleted. Returns 0, GS_ENOMEM, or GS_ETOOBIG if the table is full. */
int gs_states_put(struct gs_states *states, const char *type, const char *id, int64_t version,
                  struct gs_json_part clock, struct gs_json_part json);
/* Calls `visit` with the latest message of each aggregate that is not deleted. */
void gs_states_each(const struct gs_states *states, void (*visit)(void *context, const char *json), void *context);
void gs_states_clear(struct gs_states *states);

/* The hashes of at least the last GS_REMEMBERED events, for detecting duplicates. When the current table is full, the
 * other one is cleared and takes over. Zero-initialize this structure. */
struct gs_recent {
    uint64_t slots[2][GS_EVENT_SLOTS];
    size_t current, count;
};

/* Adds the hash to the set. Returns false if it was already present. */
bool gs_recent_add(struct gs_recent *recent, uint64_t hash);

#endif
