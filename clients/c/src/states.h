/* What a live query has received: the latest message for each aggregate, and the most recent events. */
#ifndef GS_CLIENTS_C_STATES_H
#define GS_CLIENTS_C_STATES_H

#include "json.h"

enum { GS_STATES_MAX = 1000000, GS_REMEMBERED = 10000, GS_EVENT_SLOTS = 16384 };

struct gs_known {
    struct gs_known *next;
    uint64_t hash;
    int64_t version;
    uint64_t deletion;             /* 0, or the number of the deletion that made this a tombstone */
    const char *id, *clock, *json; /* these point into `type` */
    char type[];
};

/* A hash table. Zero-initialize it. It keeps at least the last GS_REMEMBERED tombstones. */
struct gs_states {
    struct gs_known **buckets;
    size_t bucket_count, count;
    uint64_t deletions;
};

const struct gs_known *gs_states_find(const struct gs_states *states, const char *type, const char *id);
/* Copies all arguments. If `json.at` is NULL, the entry is a tombstone. Errors: GS_ENOMEM, GS_ETOOBIG. */
int gs_states_put(struct gs_states *states, const char *type, const char *id, int64_t version,
                  struct gs_json_part clock, struct gs_json_part json);
/* Skips tombstones. */
void gs_states_each(const struct gs_states *states, void (*visit)(void *context, const char *json), void *context);
void gs_states_clear(struct gs_states *states);

/* A set of at least the last GS_REMEMBERED hashes, in two generations. Zero-initialize it. */
struct gs_recent {
    uint64_t slots[2][GS_EVENT_SLOTS];
    size_t current, count;
};

/* Returns false if the set already has the hash. */
bool gs_recent_add(struct gs_recent *recent, uint64_t hash);

#endif
