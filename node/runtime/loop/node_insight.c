/* Feeds the analytics from the loop. Names are passed before events, and events after they are stored but before their
 * responses. */
#include "node/runtime/loop/node_impl.h"

#include "node/base/clock.h"
#include "node/runtime/gateway/news.h"
#include "node/store/commit_feed.h"

void gs_node_open_insight(struct gs_node *node) {
    const struct gs_trust_entry *ours = gs_trust_find_key(node->config.core.trust, &node->config.core.keys.public_key);
    struct gs_insight_feed *feed = gs_insight_feed_new(ours != NULL ? ours->region : "", node->config.core.shard);
    gs_gateway_set_insight(node->gateway, feed);
    gs_insight_keeper_start(&node->jobs, node->gateway);
}

static void pass_names(const struct gs_node *node, struct gs_insight_feed *feed, const struct gs_vector *stored) {
    char name[GS_FEED_NAME_SIZE];
    for (uint32_t i = 0; i < stored->count; i++) {
        gs_core_write_name(node->core, &stored->heads[i].origin, name, sizeof name);
        gs_insight_feed_name(feed, &stored->heads[i].origin, name);
    }
}

void gs_node_tell_insight(struct gs_node *node, const struct gs_core_event *event) {
    struct gs_insight_feed *feed = gs_gateway_insight(node->gateway);
    if ((event->type != GS_CORE_START && event->type != GS_CORE_STORED) ||
        gs_recovery_has(node->recovery, GS_MARK_FETCH)) {
        return;
    }
    const struct gs_vector *stored = gs_core_stored(node->core);
    if (event->type == GS_CORE_START || stored->count > node->named_origins) {
        pass_names(node, feed, stored);
        node->named_origins = stored->count;
    }
    if (event->type == GS_CORE_START) {
        gs_insight_feed_start(feed, stored, event->now_ms);
    } else {
        struct gs_fed_commit *commit = gs_news_commits(gs_gateway_news(node->gateway))->in_flight;
        gs_insight_feed_stored(feed, commit, event->stored.error, event->now_ms);
    }
}
