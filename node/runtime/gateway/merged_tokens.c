#include "node/runtime/gateway/merged_tokens.h"

#include "node/runtime/gateway/cursor.h"

#include <globalstate/merges.h>

/* Returns how many of the `count` events from `first` on do not follow `last`. */
static uint64_t count_through(uint64_t first, uint64_t count, uint64_t last) {
    return last < first ? 0 : last - first < count ? last - first + 1 : count;
}

static uint64_t find_stored(struct gs_merged_log log, const gs_origin *origin) {
    for (uint32_t i = 0; i < log.count; i++) {
        if (gs_origin_equal(&log.heads[i].origin, origin)) {
            return log.heads[i].seq;
        }
    }
    return 0;
}

/* Copies do not depend on the events that replace dropped writes, so they can arrive first. */
static uint64_t find_last_copy(struct gs_merged_log log, const struct gs_merged_runs *merge) {
    for (uint32_t i = 0; i < merge->need_count; i++) {
        if (find_stored(log, &merge->needs[i].origin) < merge->needs[i].first_seq) {
            return 0;
        }
    }
    return find_stored(log, &merge->origin);
}

/* Counts the present events from `event` on, within one run. The event may itself be a copy that was removed again. */
static uint64_t count_present(struct gs_merged_log log, gs_dot event, bool counts_declared) {
    const struct gs_merged_run *run = gs_merges_show(log.merges, &event);
    const uint64_t seq = event.at.seq;
    uint64_t limit = run != NULL ? run->first_seq + run->count - seq : UINT64_MAX;
    uint64_t count = 0;
    for (const struct gs_merged_runs *merge = log.merges; merge != NULL; merge = merge->next) {
        run = gs_merged_runs_find(merge, &event.origin, seq);
        if (run != NULL) {
            limit = count_through(seq, limit, run->first_seq + run->intact - 1);
            const uint64_t copies = count_through(run->copy_seq + (seq - run->first_seq), limit,
                                                  counts_declared ? UINT64_MAX : find_last_copy(log, merge));
            count = copies > count ? copies : count;
        }
    }
    return count < limit ? count : limit;
}

uint64_t gs_merged_log_extend(struct gs_merged_log log, const gs_origin *origin, uint64_t seq, bool counts_declared) {
    for (uint64_t count = 1; count > 0 && seq < GS_SEQ_MAX; seq += count) {
        count = count_present(log, (gs_dot){*origin, {seq + 1, 0}}, counts_declared);
    }
    return seq;
}

/* Counts the merge's copies before the first one whose original the token does not cover. */
static uint64_t count_covered(const struct gs_merged_runs *merge, uint64_t stored,
                              const struct gs_causal_token *token) {
    uint64_t total = 0;
    for (uint32_t i = 0; i < merge->count && merge->items[i].copy_seq == merge->items[0].copy_seq + total; i++) {
        const struct gs_merged_run *run = &merge->items[i];
        total += count_through(run->first_seq, count_through(run->copy_seq, run->count, stored),
                               gs_causal_token_seq(token, &run->origin));
    }
    return total;
}

enum gs_translation gs_merged_log_translate(struct gs_merged_log log, struct gs_causal_token *token) {
    const struct gs_causal_token given = *token;
    uint64_t removed = 0;
    uint64_t added = 0;
    for (uint32_t i = 0; log.merges != NULL && i < token->count; i++) {
        const uint64_t stored = find_stored(log, &token->heads[i].origin);
        const uint64_t seq = token->heads[i].seq;
        if (seq > stored && seq <= gs_merged_log_extend(log, &token->heads[i].origin, stored, false)) {
            removed += seq - stored;
            token->heads[i].seq = stored;
            token->heads[i].prefix = 0;
        }
    }
    for (const struct gs_merged_runs *merge = log.merges; removed > 0 && merge != NULL; merge = merge->next) {
        const uint64_t count = count_covered(merge, find_stored(log, &merge->origin), &given);
        if (count > 0) {
            gs_causal_token_raise(token, &merge->origin, merge->items[0].copy_seq + count - 1, 0);
        }
        added += merge->need_count == 0 ? count : 0;
    }
    return removed == 0 ? GS_TRANSLATION_NONE : added == removed ? GS_TRANSLATION_EXACT : GS_TRANSLATION_REPEATS;
}
