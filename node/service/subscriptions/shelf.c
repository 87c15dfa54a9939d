#include "node/service/subscriptions/shelf.h"

#include "node/base/clock.h"

#include <stdlib.h>

enum { AGE_MAX_MS = 5000 /* data that was erased from the log leaves the cache this soon */ };

static void discard(struct gs_shelved *cache) {
    if (cache != NULL) {
        gs_past_records_close(&cache->records);
        free(cache);
    }
}

struct gs_shelved *gs_shelf_take(struct gs_shelf *shelf) {
    struct gs_shelved *cache = atomic_exchange(&shelf->cache, NULL);
    uint64_t now_ms = gs_mono_ms();
    if (cache != NULL && now_ms < cache->made_ms + AGE_MAX_MS) {
        return cache;
    }
    discard(cache);
    cache = calloc(1, sizeof *cache);
    cache->made_ms = now_ms;
    return cache;
}

void gs_shelf_return(struct gs_shelf *shelf, struct gs_shelved *cache) {
    discard(atomic_exchange(&shelf->cache, cache));
}
