/* Lets a region hold more state than fits in memory. States and the views for responses share the first cache level.
 * The loader queries the other levels. */
#include "node/base/clock.h"
#include "node/core/cold/cold.h"
#include "node/runtime/gateway/view_cache.h"
#include "node/runtime/loop/node_impl.h"

#include <malloc.h>

/* States and views are each guaranteed half of the memory budget, and may use what the other leaves. A state that was
 * only read is evicted before any view, because the next read needs the view. */
void gs_node_share_room(struct gs_node *node, const struct gs_core_stats *core, uint64_t resident_bytes) {
    struct gs_view_cache_stats views;
    struct gs_view_cache *cache = gs_gateway_cache(node->gateway);
    size_t all = node->config.cache_bytes;
    uint64_t warm = gs_cold_warm_bytes(core);
    gs_view_cache_get_stats(cache, &views);
    if (gs_memory_trim_is_due(&node->trim, resident_bytes, warm + views.bytes, gs_mono_ms())) {
        (void)malloc_trim(0);
    }
    if (node->memory.bytes > 0) {
        const uint64_t allowed = gs_memory_budget_room(&node->memory, resident_bytes, warm + views.bytes);
        all = allowed < all ? (size_t)allowed : all;
    }
    size_t spare = views.bytes < all ? all - views.bytes : 0;
    size_t room = spare > all / 2 ? spare : all / 2;
    size_t left = warm < all ? all - (size_t)warm : 0;
    double share = warm > 0 ? (double)core->aggregate_bytes / (double)warm : 1; /* the core counts states alone */
    gs_core_set_room(node->core, (size_t)(share * (double)room), (size_t)(share * (double)spare));
    gs_cold_set_second_level(node->core, node->config.redis_url != NULL);
    gs_view_cache_set_room(cache, left > all / 2 ? left : all / 2);
    node->is_nearly_full = warm + views.bytes > all - all / 4;
}

void gs_node_on_loaded(void *context, const struct gs_core_loaded *items, uint32_t count) {
    gs_node_step(context, &(struct gs_core_event){.type = GS_CORE_LOADED, .loaded = {.count = count, .items = items}});
}

int gs_node_open_redis(struct gs_node *node, struct gs_problem *problem) {
    const struct gs_node_config *config = &node->config;
    const struct gs_redis_config wanted = {
        .loop = config->loop,
        .url = config->redis_url,
        .cluster = config->core.cluster,
        .region = gs_trust_find_key(config->core.trust, &config->core.keys.public_key)->region,
        .timeout_ms = config->redis_timeout_ms,
        .breaker_threshold = config->breaker_threshold,
        .expiry_s = GS_NODE_REDIS_EXPIRY_S,
    };
    struct gs_redis *redis = NULL;
    int error = config->redis_url != NULL ? gs_redis_open(&wanted, &redis, problem) : 0;
    if (redis != NULL) {
        gs_loader_set_redis(node->loader, redis);
    }
    return error;
}
