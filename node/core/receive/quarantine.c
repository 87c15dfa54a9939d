/* What is held, for people. */
#include "node/core/exchange/update.h"
#include "node/core/origins/registry.h"
#include "node/core/receive/held.h"
#include "node/core/receive/private.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"

#include <sodium.h>
#include <string.h>

static struct gs_quarantine_item report_batch(struct gs_report *report, const struct gs_held *held) {
    uint64_t ms = gs_hlc_ms(held->clock_last);
    uint64_t skew_ms = report->core->config.max_skew_ms;
    return (struct gs_quarantine_item){
        .id = gs_report_text(report, held->id),
        .reason = held->reason,
        .is_releasable = gs_held_releasable(held->reason),
        .origin = held->origin,
        .region = gs_report_origin(report, &held->origin),
        .size = held->length,
        .batch = {.first_seq = held->first_seq,
                  .last_seq = held->last_seq,
                  .held_ms = held->held_ms,
                  .due_ms = ms > skew_ms ? ms - skew_ms : 0},
    };
}

static struct gs_quarantine_item report_proof(struct gs_report *report, const struct gs_origin_state *origin,
                                              const char *id) {
    struct gs_quarantine_item item = {
        .id = gs_report_text(report, id),
        .reason = GS_EFORK,
        .is_proof = true,
        .origin = origin->origin,
        .region = gs_report_origin(report, &origin->origin),
        .size = origin->proof.length,
        .proof = {.applied_seq = gs_vector_seq(&report->core->log.stored, &origin->origin)},
    };
    struct gs_message message = {0};
    if (gs_message_decode(origin->proof.bytes, origin->proof.length, &message) != 0) {
        return item;
    }
    item.proof.branches = gs_report_array(report, message.record_count, sizeof *item.proof.branches);
    for (uint32_t i = 0; i < message.record_count; i++) {
        struct gs_batch_head head;
        if (gs_record_parse_head(message.records[i], NULL, &head) == 0) {
            item.proof.branches[item.proof.branch_count++] = (struct gs_quarantine_branch){
                .first_seq = head.first_seq, .last_seq = gs_batch_last_seq(&head), .hash = head.hash};
        }
    }
    gs_message_close(&message);
    return item;
}

/* `wanted` empty: all items, without their bytes. */
static void report_items(struct gs_report *report, struct gs_slice wanted, struct gs_quarantine_result *result) {
    const struct gs_core *core = report->core;
    bool all = wanted.length == 0;
    size_t capacity = core->origins.count;
    for (const struct gs_held *held = core->quarantine->oldest; held != NULL; held = held->next) {
        capacity++;
    }
    result->items = gs_report_array(report, all ? capacity : 1, sizeof *result->items);
    for (const struct gs_held *held = core->quarantine->oldest; held != NULL; held = held->next) {
        if (all || gs_slice_is(wanted, held->id)) {
            result->items[result->count++] = report_batch(report, held);
        }
        if (!all && result->count > 0) {
            result->items[0].record = gs_report_slice(report, gs_slice_make(held->record, held->length));
            return;
        }
    }
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        char id[2 * GS_ORIGIN_SIZE + 1];
        sodium_bin2hex(id, sizeof id, origin->origin.bytes, GS_ORIGIN_SIZE);
        if (origin->forked && (all || gs_slice_is(wanted, id))) {
            result->items[result->count++] = report_proof(report, origin, id);
        }
        if (!all && result->count > 0) {
            result->items[0].record = gs_report_slice(report, gs_slice_make(origin->proof.bytes, origin->proof.length));
            return;
        }
    }
}

void gs_quarantine_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_QUARANTINE);
    struct gs_report report = {.core = core, .arena = &command->arena};
    struct gs_quarantine_result *result = &command->result.quarantine;
    *result = (struct gs_quarantine_result){0};
    report_items(&report, command->request.quarantine.id, result);
    bool is_missing = command->request.quarantine.id.length > 0 && result->count == 0;
    command->error = is_missing ? GS_ENOTFOUND : 0;
    gs_update_answer(update, command);
}
