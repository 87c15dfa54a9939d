#include "node/history/log_sample.h"

#include "gossip/peek.h"
#include "node/base/clock.h"

static void visit_record(struct gs_slice bytes, const struct gs_log_sample *sample) {
    struct gs_arena arena = {0};
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_event *events = NULL;
    if (gs_record_parse(bytes, &record) == 0 &&
        gs_batch_read_head(record.batch.bytes, record.batch.length, &head) == 0 &&
        gs_batch_decode(&head, &arena, &events) == 0 && gs_record_attach_sealed(&record, events, head.count) == 0 &&
        gs_record_peek_detached(&record, events, head.count) == 0) {
        for (const struct gs_event *event = events; event < events + head.count; event++) {
            for (uint32_t i = 0; i < event->change_count; i++) {
                sample->visit(sample->context, event->changes[i].aggregate_type, gs_change_log_bytes(event, i));
            }
        }
    }
    gs_arena_close(&arena);
}

static uint64_t common_divisor(uint64_t a, uint64_t b) {
    while (b != 0) {
        const uint64_t rest = a % b;
        a = b;
        b = rest;
    }
    return a;
}

/* The types with a longer retention keep records before the base. */
static uint64_t removed_for_all(const struct gs_base *base) {
    uint64_t position = gs_base_floor(base, gs_slice_make(GS_FLOOR_OTHERS, sizeof GS_FLOOR_OTHERS - 1));
    for (uint32_t i = 0; i < base->floor_count; i++) {
        position = base->floors[i].position < position ? base->floors[i].position : position;
    }
    return position;
}

/* A stride near the golden ratio spreads every beginning of the sequence evenly. One that has no divisor in common with
 * the count repeats no position. */
int gs_log_sample(struct gs_history_reader *reader, const struct gs_log_sample *earlier, struct gs_log_sample *sample) {
    struct gs_base base = {0};
    struct gs_buffer bytes = {0};
    uint64_t last = 0;
    const uint64_t end_ms = gs_mono_ms() + GS_LOG_SAMPLE_MS;
    int error = reader->methods->extent(reader, &last, &(uint64_t){0});
    error = error != 0 ? error : reader->methods->base(reader, &base);
    const uint64_t removed = removed_for_all(&base);
    const uint64_t count = last > removed ? last - removed : 0;
    uint64_t stride = (uint64_t)((double)count * 0.6180339887) + 1;
    while (count > 0 && common_divisor(count, stride) != 1) {
        stride++;
    }
    sample->positions = count;
    sample->progress = last + base.position + removed;
    sample->generation = reader->generation;
    sample->is_reused = earlier->sampled > 0 && earlier->generation == sample->generation &&
                        sample->progress - earlier->progress <= count / 32;
    sample->sampled = sample->is_reused ? earlier->sampled : 0;
    for (uint64_t offset = 0;
         error == 0 && !sample->is_reused && sample->sampled < count && sample->sampled < GS_LOG_SAMPLE_RECORDS &&
         (sample->sampled == 0 || gs_mono_ms() < end_ms);
         sample->sampled++, offset = (offset + stride) % count) {
        bytes.length = 0;
        error = reader->methods->record(reader, last - offset, &bytes);
        if (error == 0) {
            visit_record(gs_slice_make(bytes.bytes, bytes.length), sample);
        }
        error = error == GS_ENOTFOUND || error == GS_ECORRUPT ? 0 : error;
    }
    gs_buffer_close(&bytes);
    gs_base_close(&base);
    return error;
}
