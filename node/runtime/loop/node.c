/* Steps the core with events and timer ticks, and carries out each update that a step returns. */
#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/core/actions/call.h"
#include "node/core/check.h"
#include "node/core/cold/cold.h"
#include "node/core/log/beat.h"
#include "node/core/log/priors.h"
#include "node/core/origins/merged.h"
#include "node/core/peers/removal_time.h"
#include "node/core/show/erased_subjects.h"
#include "node/core/state/strikes.h"
#include "node/core/timers/timers.h"
#include "node/history/erase.h"
#include "node/runtime/gateway/action_list.h"
#include "node/runtime/gateway/bans.h"
#include "node/runtime/gateway/cursor.h"
#include "node/runtime/gateway/followed.h"
#include "node/runtime/gateway/news.h"
#include "node/runtime/gateway/public_types.h"
#include "node/runtime/gateway/renames.h"
#include "node/runtime/loop/node_impl.h"
#include "node/store/commit_feed.h"
#include "node/store/failpoint.h"
#include "node/store/removal_clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void gs_node_fail(struct gs_node *node, const char *reason) {
    if (gs_recovery_step(&node->recovery, GS_ON_FAILURE) == GS_DO_NOTIFY_OWNER) {
        node->config.failed(node->config.context, reason);
    }
}

/* `stored`: what changed is in the log, where followers find it; else it is volatile. True: there is something new. */
static bool publish(struct gs_node *node, const struct gs_update *update, bool stored) {
    struct gs_view_cache *cache = gs_gateway_cache(node->gateway);
    struct gs_news *news = gs_gateway_news(node->gateway);
    bool changed = stored;
    if (update->forget_views) {
        gs_view_cache_clear(cache);
    }
    gs_news_add_reader_changes(news, &update->reader_changes);
    for (uint32_t i = 0; i < update->publish_count; i++) {
        if (update->publishes[i].view != NULL && !update->forget_views) {
            gs_view_cache_put(cache, update->publishes[i].view);
        } else if (update->publishes[i].view == NULL) {
            gs_view_cache_forget(cache, update->publishes[i].key);
            if (!stored || update->publishes[i].is_volatile) {
                gs_news_name(news, update->publishes[i].key);
                changed = true;
            }
        }
    }
    return changed;
}

/* Causal tokens speak of what is stored. */
static void announce(struct gs_node *node) {
    const struct gs_vector *stored = gs_core_stored(node->core);
    struct gs_causal_head *heads = calloc(stored->count + 1, sizeof *heads);
    for (uint32_t i = 0; i < stored->count; i++) {
        heads[i].origin = stored->heads[i].origin;
        heads[i].seq = stored->heads[i].seq;
        heads[i].prefix = gs_cursor_prefix(&stored->heads[i].hash);
        gs_core_write_name(node->core, &heads[i].origin, heads[i].region, sizeof heads[i].region);
    }
    gs_causal_gate_announce(gs_gateway_causal_gate(node->gateway), heads, stored->count);
    free(heads);
}

static void on_timer(uv_timer_t *timer);

/* Addresses that find no room are not dialed: the member dials us, or comes to be known by another record. */
static void learn(struct gs_node *node, const struct gs_core_dial *dial) {
    const char *addresses[GS_MEMBER_ADDRESSES_MAX];
    for (uint32_t i = 0; i < dial->count; i++) {
        addresses[i] = dial->addresses[i];
    }
    (void)gs_transport_learn(node->transport, &dial->key, addresses, dial->count);
}

/* A failpoint of what has to do with the event at hand. */
static void pass(bool by, const char *failpoint) {
    if (by) {
        GS_FAILPOINT(failpoint);
    }
    (void)failpoint;
}

static void begin_measuring(struct gs_node *node, const struct gs_commit *commit) {
    if (node->measured.commit == 0) {
        node->measured.commit = commit->number;
        node->measured.begun_ms = gs_mono_ms();
        node->measured.bytes = commit->records.length;
    }
}

static void tell_cache(void *purger, struct gs_slice key) {
    gs_purger_put(purger, key);
}

static void feed_followers(const struct gs_node *node, enum gs_core_event_type event, const struct gs_update *update) {
    struct gs_commit_feed *feed = gs_news_commits(gs_gateway_news(node->gateway));
    if (update->reload || event == GS_CORE_START || event == GS_CORE_TRUNCATED || update->erased_count > 0) {
        gs_commit_feed_interrupt(feed); /* a failed commit always causes a reload */
    } else if (event == GS_CORE_STORED) {
        gs_commit_feed_stored(feed);
    }
    if (update->has_commit) {
        const struct gs_commit *commit = &update->commit;
        struct gs_fed_commit fed = {.count = commit->count,
                                    .records = gs_slice_make(commit->records.bytes, commit->records.length)};
        fed.lacks_priors = !gs_core_commit_priors(node->core, &fed.priors, &fed.position);
        gs_commit_feed_hold(feed, &fed);
    }
}

static int hide_subject(void *context, struct gs_slice id, gs_hlc cutoff) {
    struct gs_node *node = context;
    node->subject_remover.is_due = true;
    node->subject_cutoff = cutoff > node->subject_cutoff ? cutoff : node->subject_cutoff;
    gs_erased_add_subject(gs_gateway_erased(node->gateway), id, cutoff);
    return 0;
}

static int report_subject(void *context, struct gs_slice id, gs_hlc cutoff) {
    const struct gs_call_observer *observer = context;
    (void)cutoff;
    observer->erase(observer->context, id);
    return 0;
}

/* A new core may begin with a snapshot, which can contain any erasure. */
static void report_erasures(struct gs_node *node, bool starts, const struct gs_update *update) {
    struct gs_call_observer *observer = &node->observer;
    if (starts) {
        observer->erase(observer->context, (struct gs_slice){0});
        return;
    }
    for (uint32_t i = 0; i < update->erased_count; i++) {
        const struct gs_slice name = update->erased[i];
        const uint8_t *id = (const uint8_t *)memchr(name.bytes, '/', name.length) + 1;
        observer->erase(observer->context, gs_slice_make(id, name.length - (size_t)(id - name.bytes)));
    }
    (void)gs_core_visit_erased_subjects(node->core, update, report_subject, observer);
}

static void follow_erasures(struct gs_node *node, enum gs_core_event_type event, struct gs_update *update) {
    struct gs_erased *erased = gs_gateway_erased(node->gateway);
    const bool starts = event == GS_CORE_START;
    gs_erased_add(erased, update->erased, update->erased_count, starts && !update->reload);
    (void)gs_core_visit_erased_subjects(node->core, starts ? NULL : update, hide_subject, node);
    if (update->has_commit && node->subject_cutoff != 0) {
        (void)gs_erase_subjects_from_records(&update->commit.records, erased, node->subject_cutoff);
    }
    if (node->observer.erase != NULL) {
        report_erasures(node, starts, update);
    }
}

/* Views first: who gets an answer must find what it says. The result is the append's, which the core has to hear of. */
static int carry_out(struct gs_node *node, enum gs_core_event_type event, struct gs_update *update) {
    int error = 0;
    bool stored = event == GS_CORE_STORED || event == GS_CORE_START;
    gs_node_record_evidence(node, stored, update->has_commit);
    if (node->split.must_finish) {
        gs_node_finish_split(node, update);
    }
    follow_erasures(node, event, update);
    feed_followers(node, event, update);
    if (event == GS_CORE_START) {
        gs_sql_states_attach(node->sql_states);
        gs_node_report_start(node);
    }
    if (stored) {
        gs_news_set_strike_epoch(gs_gateway_news(node->gateway), gs_core_strike_epoch(node->core));
        gs_causal_gate_set_merges(gs_gateway_causal_gate(node->gateway), gs_merged_list(node->core),
                                  event == GS_CORE_START ? 0 : gs_merged_version(node->core));
        announce(node);
    }
    gs_bans_follow(gs_gateway_bans(node->gateway), node->core, update, event == GS_CORE_START,
                   gs_removal_time_ms(node->core));
    gs_rename_table_follow(gs_gateway_renames(node->gateway), node->core, event, update);
    gs_action_list_follow(gs_gateway_actions(node->gateway), node->core, event == GS_CORE_START);
    gs_followed_supply(gs_news_followed(gs_gateway_news(node->gateway)), update, event == GS_CORE_STORED);
    bool changed = publish(node, update, stored);
    if (stored) {
        gs_causal_gate_open(gs_gateway_causal_gate(node->gateway));
    }
    gs_public_types_follow(gs_gateway_public_types(node->gateway), node->core, event, update, tell_cache, node->purger);
    if (event == GS_CORE_START) {
        gs_node_begin_generation(node);
    }
    if (changed) {
        gs_news_tell(gs_gateway_news(node->gateway));
    }
    const bool is_fetching = gs_recovery_has(node->recovery, GS_MARK_FETCH);
    if (update->has_commit && is_fetching) {
        gs_recovery_record(&node->recovery, GS_ON_FETCH_BYPASSED);
        error = GS_ESTORE;
    } else if (update->has_commit) {
        pass(event == GS_CORE_MESSAGE, "apply.before");
        begin_measuring(node, &update->commit);
        error = gs_node_commit(node, update);
        pass(event == GS_CORE_MESSAGE, "apply.after");
    } else if (update->note_count > 0 && gs_node_commit(node, update) != 0) { /* the checkpoint may rely on a note */
        gs_node_fail(node, "the node is stopping, because it cannot store its metadata");
        return 0;
    }
    if (update->keep != NULL && error == 0 && !is_fetching) {
        if (node->is_nearly_full || gs_cold_is_evicting(node->core)) {
            gs_loader_kept(node->loader, update->keep);
        }
        gs_store_thread_keep(node->store, update->keep);
        update->keep = NULL;
    }
    if (update->erased_kept_count > 0 && !update->reload) {
        gs_sql_states_erase(node->sql_states, update->erased_kept, update->erased_kept_count);
        gs_remover_add(node->remover, node->store, update->erased_kept, update->erased_kept_count);
    }
    if (update->requests.length > 0) {
        gs_request_keeper_put(node->requests, &update->requests);
    }
    if (update->truncation != NULL) {
        gs_history_limit_truncation(gs_gateway_history(node->gateway), update->truncation);
        gs_store_thread_truncate(node->store, update->truncation);
        update->truncation = NULL;
    }
    for (uint32_t i = 0; i < update->wait_count; i++) {
        gs_gateway_leave(node->gateway, update->waits[i]);
    }
    if (event == GS_CORE_STORED && update->answer_count > 0) {
        gs_node_gather_writes(node);
    }
    pass(event == GS_CORE_STORED && update->answer_count > 0, "ack.before");
    for (uint32_t i = 0; i < update->answer_count; i++) {
        gs_node_fence_answer(node, update->answers[i]);
        gs_gateway_answer(node->gateway, update->answers[i]);
    }
    pass(event == GS_CORE_STORED && update->answer_count > 0, "ack.after");
    for (uint32_t i = 0; i < update->send_count; i++) {
        /* A link whose queue is full loses the message: the peer will pull what it lacks. */
        (void)gs_transport_send(node->transport, update->sends[i].peer, update->sends[i].lane,
                                update->sends[i].message.bytes, update->sends[i].message.length);
    }
    if (update->has_commit) { /* this comes late, so that it delays no response and no message */
        gs_followed_render(gs_news_followed(gs_gateway_news(node->gateway)), node->core);
    }
    for (uint32_t i = 0; i < update->log_read_count; i++) {
        if (gs_store_thread_read(node->store, update->log_reads[i].peer, &update->log_reads[i].have,
                                 GS_CORE_PULL_BYTES) != 0) {
            /* The core waits for this read: a new link starts afresh. */
            (void)gs_transport_drop(node->transport, update->log_reads[i].peer & ~GS_CORE_RANGE_READ);
        }
    }
    for (uint32_t i = 0; i < update->dial_count; i++) {
        learn(node, &update->dials[i]);
    }
    for (uint32_t i = 0; i < update->drop_count; i++) {
        (void)gs_transport_drop(node->transport, update->drops[i]);
    }
    for (uint32_t i = 0; i < update->repaired_count; i++) {
        node->config.repaired(node->config.context, update->repaired[i]);
    }
    for (uint32_t i = 0; i < update->rebuild_count; i++) {
        gs_rebuilder_put(node->rebuilder, &update->rebuilds[i], node->config.core.trust);
    }
    gs_loader_put(node->loader, update->loads, update->load_count);
    gs_node_carry_out_snapshot(node, update);
    if (update->damaged && gs_recovery_step(&node->recovery, GS_ON_SCAN_REQUESTED) == GS_DO_HEAL) {
        gs_node_heal(node);
    }
    return error;
}

/* The routes and the readiness follow the catch-up at once. */
static void follow_catch_up(struct gs_node *node) {
    bool is_catching_up = gs_core_is_catching_up(node->core);
    if (is_catching_up == (gs_gateway_catching_up_since(node->gateway) != 0) || gs_recovery_is_ending(node->recovery)) {
        return;
    }
    gs_gateway_set_catching_up(node->gateway, is_catching_up);
    struct gs_core_stats stats;
    gs_core_get_stats(node->core, &stats);
    if (stats.catch_up.abandoned_events > 0) {
        gs_log(GS_LOG_WARNING, "catch_up_abandoned",
               "the transfer from the other regions has stalled; the node now serves requests, although it lacks %llu "
               "events that they had",
               (unsigned long long)stats.catch_up.abandoned_events);
    }
    if (uv_is_active((uv_handle_t *)&node->status) != 0) {
        uv_timer_start(&node->status, gs_node_on_status, 0, uv_timer_get_repeat(&node->status));
    }
}

uint32_t gs_node_step(struct gs_node *node, struct gs_core_event *event) {
    if (node->core == NULL) {
        return 0;
    }
    struct gs_update update = {0};
    event->now_ms = gs_wall_ms();
    event->mono_ms = gs_mono_ms();
    gs_core_record_priors(node->core, gs_news_commits(gs_gateway_news(node->gateway))->has_consumer);
    if (gs_core_is_catching_up(node->core) && !gs_recovery_is_ending(node->recovery)) {
        gs_core_set_unreachable(node->core, gs_transport_count_unreachable(node->transport));
    }
    gs_beat_allow(node->core, !gs_causal_gate_is_awaited(gs_gateway_causal_gate(node->gateway)));
    gs_timers_set_payer(node->core, &node->payer);
    gs_timers_set_off(node->core, node->config.are_timers_off);
    gs_calls_set_observer(node->core, &node->observer);
    (void)gs_core_step(node->core, event, &update);
    const struct gs_removal_limit limit = gs_removal_time_limit(node->core);
    gs_removal_clock_set(limit.latest_ms, limit.step_ms);
    gs_node_tell_insight(node, event);
    if (gs_core_is_draining(node->core) != node->is_draining &&
        !gs_recovery_is_ending(node->recovery)) { /* readiness follows at once */
        node->is_draining = !node->is_draining;
        uv_timer_start(&node->status, gs_node_on_status, 0, uv_timer_get_repeat(&node->status));
    }
    int append_error = carry_out(node, event->type, &update);
    follow_catch_up(node); /* after the views, which the routes then read */
    uint64_t commit = update.commit.number;
    uint64_t next = update.next_mono_ms;
    uint32_t queued_taken = update.queued_taken;
    bool reload = update.reload;
    bool halt = update.halt;
    const struct gs_invariant *broken = update.broken;
    if (update.set_aside || update.has_cut) {
        gs_history_await_audit(gs_gateway_history(node->gateway));
    }
    if (update.set_aside) {
        gs_recovery_record(&node->recovery, GS_ON_LEFT_BEHIND);
    }
    if (update.has_cut) {
        gs_recovery_record(&node->recovery, GS_ON_CUT_DECIDED);
        node->cut = update.cut;
        gs_vector_copy(&node->unreplicated, &update.unreplicated);
    }
    gs_update_clear(&update);
    if (broken != NULL) {
        char reason[512];
        snprintf(reason, sizeof reason,
                 "an internal invariant was violated (%s: %s); the node is stopping, and nothing from the failed step "
                 "was written or sent. Restart the node; it recovers from its log",
                 broken->name, broken->says);
        gs_node_fail(node, reason);
    } else if (halt) {
        struct gs_problem problem;
        gs_node_describe_rival(node, &problem);
        gs_node_fail(node, problem.detail);
    }
    if (append_error != 0 && !reload) {
        gs_node_step(
            node, &(struct gs_core_event){.type = GS_CORE_STORED, .stored = {.commit = commit, .error = append_error}});
    } else if (reload) {
        gs_node_end_core(node);
    } else if (!gs_recovery_is_ending(node->recovery)) {
        uv_timer_start(&node->timer, on_timer, next > event->mono_ms ? next - event->mono_ms : 1, 0);
    }
    return queued_taken;
}

static void on_timer(uv_timer_t *timer) {
    gs_node_step(timer->data, &(struct gs_core_event){.type = GS_CORE_TICK});
}
