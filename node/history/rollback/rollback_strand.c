#include "node/history/rollback/rollback_strand.h"

#include "node/base/assertion.h"
#include "node/core/timers/timers.h"
#include "node/model/revocable.h"

#include <string.h>

static uint32_t count_from(const struct gs_replay *replay, const struct gs_rollback_event *first) {
    const struct gs_window_event *event = gs_window_find(&replay->window, first);
    uint32_t earlier = 0;
    while (replay->events[earlier].event != event) {
        earlier++;
    }
    return replay->window.count - earlier;
}

struct gs_strand *gs_strand_new(const struct gs_replay *replay, const struct gs_rollback_event *first,
                                struct gs_memory *memory) {
    const struct gs_slice type = replay->window.type;
    const struct gs_slice id = replay->window.id;
    const uint32_t count = count_from(replay, first);
    const size_t bytes = sizeof(struct gs_strand) + count * sizeof(struct gs_strand_step) + type.length + id.length;
    struct gs_strand *strand = gs_memory_zalloc(memory, bytes);
    uint8_t *names = (uint8_t *)&strand->steps[count];
    strand->key.aggregate_type = gs_slice_make(memcpy(names, type.bytes, type.length), type.length);
    strand->key.aggregate_id = gs_slice_make(memcpy(names + type.length, id.bytes, id.length), id.length);
    strand->bytes = bytes;
    strand->lacks.memory = memory;
    strand->count = count;
    strand->steps->moment.id = *first;
    return strand;
}

void gs_strand_free(struct gs_strand *strand) {
    gs_replay_free(strand->replay);
    gs_consequences_close(&strand->ending);
    gs_arena_close(&strand->lacks);
    gs_memory_free(strand->lacks.memory, strand, strand->bytes);
}

int gs_strand_resume(struct gs_strand *strand, struct gs_replay *replay, struct gs_named_test named) {
    GS_ASSERT(strand->replay == NULL);
    const struct gs_rollback_event first = strand->steps->moment.id;
    strand->replay = replay;
    strand->events_read += replay->window.count;
    gs_consequences_close(&strand->ending);
    gs_arena_close(&strand->lacks);
    int error = count_from(replay, &first) == strand->count ? gs_replay_begin(replay, &first, named) : GS_EGONE;
    for (uint32_t i = 0; error == 0 && i < strand->count; i++) {
        const struct gs_window_event *event = replay->events[replay->window.count - strand->count + i].event;
        const struct gs_slice type = event->shown.event_type;
        strand->steps[i] = (struct gs_strand_step){.moment = gs_moment_of(&event->delta),
                                                   .role = strand->steps[i].role,
                                                   .is_canceled = event->is_canceled,
                                                   .may_depend = gs_event_type_is_revocable(type) ||
                                                                 gs_slice_is(type, GS_TIMER_SKIPPED_EVENT_TYPE)};
        error = i < strand->next ? gs_replay_pass(replay, strand->steps[i].role) : 0;
    }
    return error;
}

int gs_strand_examine(struct gs_strand *strand, struct gs_past_schemas *schemas) {
    struct gs_strand_step *step = gs_strand_peek(strand);
    const struct gs_schema *schema = NULL;
    struct gs_lack lack = {0};
    if (strand->replay == NULL || !step->may_depend) {
        return 0;
    }
    int error =
        gs_past_schemas_find(schemas, strand->key.aggregate_type, &gs_replay_peek(strand->replay)->delta, &schema);
    error = error != 0 ? error : gs_replay_find_lack(strand->replay, schema, &strand->lacks, &lack);
    step->overwrites = lack.overwrites && !step->is_canceled;
    step->lack = lack.kind != GS_LACK_NONE ? gs_arena_copy(&strand->lacks, &lack, sizeof lack) : NULL;
    return error;
}

int gs_strand_pass(struct gs_strand *strand, enum gs_role role) {
    GS_ASSERT(strand->next < strand->count && (strand->replay != NULL || gs_strand_peek(strand)->role == role));
    strand->steps[strand->next++].role = role;
    return strand->replay != NULL ? gs_replay_pass(strand->replay, role) : 0;
}
