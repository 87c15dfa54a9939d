#include "node/core/forks/batch_cache.h"

#include "node/core/forks/private.h"
#include "node/core/replica.h"

#include <stdlib.h>
#include <string.h>

enum { BUCKETS = 2048, WAYS = 8 };

/* A prefix of a batch's hash, mixed with its origin and last sequence number. */
struct fingerprint {
    uint64_t words[2];
};

struct gs_batch_bucket {
    struct fingerprint entries[WAYS]; /* a ring */
    uint64_t added;
};

static struct fingerprint make_fingerprint(const struct gs_head *batch) {
    struct fingerprint hash;
    struct fingerprint origin;
    _Static_assert(sizeof origin <= GS_ORIGIN_SIZE, "an origin fills a fingerprint");
    memcpy(&hash, batch->hash.bytes, sizeof hash);
    memcpy(&origin, batch->origin.bytes, sizeof origin);
    return (struct fingerprint){{hash.words[0] ^ origin.words[0], hash.words[1] ^ origin.words[1] ^ batch->seq}};
}

bool gs_batch_cache_has(const struct gs_core *core, const struct gs_head *batch) {
    if (core->forks->batch_cache == NULL) {
        return false;
    }
    const struct fingerprint wanted = make_fingerprint(batch);
    const struct gs_batch_bucket *bucket = &core->forks->batch_cache[wanted.words[0] % BUCKETS];
    for (uint32_t i = 0; i < WAYS && i < bucket->added; i++) {
        if (memcmp(&bucket->entries[i], &wanted, sizeof wanted) == 0) {
            return true;
        }
    }
    return false;
}

void gs_batch_cache_add(struct gs_core *core, const struct gs_head *applied) {
    struct gs_forks *forks = core->forks;
    if (forks->batch_cache == NULL && core->config.trust->count > 1) {
        forks->batch_cache = calloc(BUCKETS, sizeof *forks->batch_cache);
    }
    if (forks->batch_cache != NULL) {
        const struct fingerprint entry = make_fingerprint(applied);
        struct gs_batch_bucket *bucket = &forks->batch_cache[entry.words[0] % BUCKETS];
        bucket->entries[bucket->added++ % WAYS] = entry;
    }
}

void gs_batch_cache_close(struct gs_core *core) {
    free(core->forks->batch_cache);
    core->forks->batch_cache = NULL;
}
