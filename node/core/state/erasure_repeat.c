/* Writes the event of an erasure again when the log lacks it (state/erasure.h). Several regions may do so at the same
 * time, which is harmless. */
#include "node/core/exchange/update.h"
#include "node/core/forks/fork.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"
#include "node/core/state/private.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"

#include <string.h>

enum { WRITES_PER_TICK = 256 };

static struct gs_erasure_record repeated(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    static const char reason[] = "the event that recorded this erasure was lost, so a region repeated it";
    return (struct gs_erasure_record){.type = type,
                                      .id = id,
                                      .reason = gs_slice_make(reason, sizeof reason - 1),
                                      .by = gs_slice_make("", 0),
                                      .at_ms = core->now_ms,
                                      .is_repeated = true};
}

static struct gs_slice copy_slice(struct gs_arena *arena, struct gs_slice slice) {
    return slice.length == 0 ? gs_slice_make("", 0)
                             : gs_slice_make(gs_arena_copy(arena, slice.bytes, slice.length), slice.length);
}

/* The decision that a gs.erase event records, or one without an operator's reason for any other erasing change. */
static struct gs_erasure_record read_decision(const struct gs_core *core, const struct gs_event *event,
                                              const struct gs_event_change *change) {
    struct gs_erasure_record erasure = repeated(core, change->aggregate_type, change->aggregate_id);
    const struct gs_delta *record = &event->changes[event->change_count - 1].delta;
    if (gs_slice_is(event->event_type, GS_ERASE_EVENT_TYPE) && record->count == 1 &&
        record->changes[0].kind == GS_OP_SET && gs_erasure_read(record->changes[0].value, &erasure) == 0) {
        erasure.is_repeated = gs_slice_is(record->changes[0].path.names[0], GS_ERASURE_REPEATED_MEMBER);
    }
    return erasure;
}

static void add_cut(struct gs_core *core, const struct gs_event *event, const struct gs_event_change *change) {
    struct gs_erasures *erasures = core->erasures;
    struct gs_cut_erasure cut = {.erasure = read_decision(core, event, change)};
    uint8_t key[GS_CELL_KEY_MAX];
    cut.name = copy_slice(&erasures->arena, gs_cell_key(change->aggregate_type, change->aggregate_id, key));
    cut.erasure.reason = copy_slice(&erasures->arena, cut.erasure.reason);
    cut.erasure.by = copy_slice(&erasures->arena, cut.erasure.by);
    gs_array_reserve((void **)&erasures->cut, &erasures->cut_capacity, erasures->cut_count, sizeof cut);
    cut.erasure.type = gs_slice_make(cut.name.bytes, change->aggregate_type.length);
    cut.erasure.id = gs_slice_make(cut.name.bytes + change->aggregate_type.length + 1, change->aggregate_id.length);
    erasures->cut[erasures->cut_count++] = cut;
}

/* gs_import_recover has verified the record. */
static void find_in_record(struct gs_core *core, const struct gs_record *record) {
    struct gs_batch_head head;
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    int error = gs_batch_read_head(record->batch.bytes, record->batch.length, &head);
    error = error != 0 ? error : gs_batch_decode(&head, &arena, &events);
    error = error != 0 ? error : gs_record_attach(record, events, head.count);
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            if (events[i].changes[j].delta.erases) {
                add_cut(core, &events[i], &events[i].changes[j]);
            }
        }
    }
    gs_arena_close(&arena);
}

void gs_erasures_recover(struct gs_core *core, const char *name, struct gs_slice bytes) {
    if (strncmp(name, GS_NOTE_IMPORT, sizeof GS_NOTE_IMPORT - 1) != 0 &&
        strncmp(name, GS_NOTE_LEFT, sizeof GS_NOTE_LEFT - 1) != 0) {
        return;
    }
    struct gs_reader reader;
    struct gs_record record;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    reader.nodes_left = UINT32_MAX;
    (void)gs_read_array(&reader, 4);
    (void)gs_read_uint(&reader); /* the version of the note */
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0 && reader.error == 0; left--) {
        if (gs_record_read(&reader, &record) == 0) {
            find_in_record(core, &record);
        }
    }
}

/* 0; GS_EBUSY or GS_EINVAL: not now; else a failure of the core. */
static int write_unless_recorded(struct gs_core *core, const struct gs_erasure_record *erasure, uint32_t *written) {
    if (gs_erasure_is_recorded(core, erasure->type, erasure->id)) {
        return 0;
    }
    if (*written >= WRITES_PER_TICK) {
        return GS_EBUSY;
    }
    struct gs_arena arena = {0};
    struct gs_write write;
    gs_erasure_write(erasure, &arena, &write);
    int error = gs_write_own(core, &write);
    gs_arena_close(&arena);
    *written += 1;
    return error;
}

/* The operators' decisions are written first, so that their reasons are the ones recorded. */
static int write_cut(struct gs_core *core, uint32_t *written) {
    struct gs_erasures *erasures = core->erasures;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < erasures->cut_count; i++) {
        const struct gs_erasure_record *erasure = &erasures->cut[i].erasure;
        error = erasure->is_repeated ? 0 : write_unless_recorded(core, erasure, written);
    }
    while (error == 0 && erasures->cut_count > 0) {
        error = write_unless_recorded(core, &erasures->cut[erasures->cut_count - 1].erasure, written);
        erasures->cut_count -= error == 0 ? 1 : 0;
    }
    return error;
}

/* True if some linked peer is far ahead, in which case the missing event is probably on its way. */
static bool is_catching_up(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        const struct gs_vector *told = &core->peers.list[i].told;
        for (uint32_t j = 0; j < told->count; j++) {
            if (told->heads[j].seq >
                gs_vector_seq(&core->origins.applied, &told->heads[j].origin) + GS_BATCH_EVENTS_MAX) {
                return true;
            }
        }
    }
    return false;
}

/* The wait begins again whenever a missing event has arrived. */
static int write_missing(struct gs_core *core, uint32_t *written) {
    struct gs_erasures *erasures = core->erasures;
    if (gs_erasures_are_recorded(core)) {
        return 0;
    }
    if (erasures->awaited != erasures->recorded + 1 || is_catching_up(core)) {
        erasures->awaited = erasures->recorded + 1;
        erasures->repeat_mono_ms = core->mono_ms + GS_ERASURE_REPEAT_MS;
    }
    int error = 0;
    while (error == 0 && core->mono_ms >= erasures->repeat_mono_ms && !gs_erasures_are_recorded(core)) {
        const struct gs_cell *cell = erasures->all.cells[erasures->recorded];
        const struct gs_erasure_record erasure = repeated(core, gs_cell_type(cell), gs_cell_id(cell));
        erasures->awaited = erasures->recorded + 1;
        error = gs_erasure_is_recorded(core, erasure.type, erasure.id) ? GS_EBUSY
                                                                       : write_unless_recorded(core, &erasure, written);
    }
    return error;
}

int gs_erasures_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    uint32_t written = 0;
    int error = 0;
    if (gs_writer_may(core, GS_WRITER_ERASURES)) {
        error = write_cut(core, &written);
        error = error != 0 ? error : write_missing(core, &written);
    }
    return error == GS_EBUSY || error == GS_EINVAL ? 0 : error;
}
