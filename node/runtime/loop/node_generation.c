/* The generation of the data that is derived from the log (node/README.md, "Derived data"). It changes when a core
 * ends, and again when the next one has published its state, so that nothing from the time between them remains. */
#include "node/runtime/gateway/news.h"
#include "node/runtime/loop/node_impl.h"
#include "node/store/commit_feed.h"

void gs_node_end_generation(struct gs_node *node) {
    if (node->core != NULL && node->stored_before.count == 0) {
        gs_vector_copy(&node->stored_before, gs_core_stored(node->core));
    }
    gs_view_cache_clear(gs_gateway_cache(node->gateway));
    gs_commit_feed_reset(gs_news_commits(gs_gateway_news(node->gateway)));
    gs_erased_doubt_subjects(gs_gateway_erased(node->gateway));
    gs_rebuilder_forget(node->rebuilder);
    gs_request_keeper_forget(node->requests);
    gs_history_raise_generation(gs_gateway_history(node->gateway), false);
}

void gs_node_begin_generation(struct gs_node *node) {
    bool went_back = false;
    if (!gs_recovery_has(node->recovery, GS_MARK_FETCH)) { /* that core is empty, but the log remains */
        went_back = !gs_vector_covers(gs_core_stored(node->core), &node->stored_before);
        gs_vector_close(&node->stored_before);
        gs_erased_settle_subjects(gs_gateway_erased(node->gateway));
    }
    gs_history_raise_generation(gs_gateway_history(node->gateway), went_back);
}
