#include "node/core/rules/gains_recall.h"

#include "node/core/log/keeping.h"
#include "node/core/replica.h"
#include "node/core/rules/private.h"

uint64_t gs_gains_span_ms(const struct gs_schema *schema) {
    uint64_t seconds = 0;
    for (uint32_t i = 0; i < schema->count; i++) {
        seconds = schema->fields[i].gain_seconds > seconds ? schema->fields[i].gain_seconds : seconds;
    }
    return seconds * 1000 * GS_GAIN_SLOTS / (GS_GAIN_SLOTS - 1);
}

struct gs_gains_recall gs_gains_recall_range(const struct gs_core *core) {
    uint64_t span_ms = 0;
    for (const struct gs_table_entry *entry = gs_table_next(&core->rules->types, NULL); entry != NULL;
         entry = gs_table_next(&core->rules->types, entry)) {
        const struct gs_rules *rules = gs_rules_find(core, entry->key);
        uint64_t of_type = rules != NULL ? gs_gains_span_ms(&rules->schema) : 0;
        span_ms = of_type > span_ms ? of_type : span_ms;
    }
    return (struct gs_gains_recall){.last = span_ms > 0 ? gs_keep_restored_position(core) : 0,
                                    .since_ms = core->now_ms > span_ms ? core->now_ms - span_ms : 0};
}

static void recall_change(struct gs_core *core, uint64_t position, const struct gs_event *event,
                          const struct gs_event_change *change) {
    const struct gs_rules *rules = gs_rules_find(core, change->aggregate_type);
    if (rules == NULL || !rules->counts_gains ||
        gs_hlc_ms(change->delta.clock) + gs_gains_span_ms(&rules->schema) < core->now_ms) {
        return;
    }
    const struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
    if (cell != NULL && cell->kept_position >= position) {
        gs_rules_count(core, cell, event, &change->delta);
    }
}

void gs_gains_recall_record(struct gs_core *core, const struct gs_gains_recall *recall, uint64_t position,
                            struct gs_slice record) {
    struct gs_record parts;
    struct gs_batch_head head;
    if (position > recall->last || gs_record_parse(record, &parts) != 0 ||
        gs_batch_read_head(parts.batch.bytes, parts.batch.length, &head) != 0 ||
        gs_hlc_ms(head.clock_last) < recall->since_ms) {
        return;
    }
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    int error = gs_batch_decode(&head, &arena, &events);
    error = error != 0 ? error : gs_record_attach_sealed(&parts, events, head.count);
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            recall_change(core, position, &events[i], &events[i].changes[j]);
        }
    }
    gs_arena_close(&arena);
}
