/* Writes the events that spend this region's remaining rights of dropped bounded counters. */
#include "node/base/table.h"
#include "node/core/closing/closing.h"
#include "node/core/cold/cold.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/write/private.h"
#include "node/core/write/spend.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"

#include <stdlib.h>

enum { TICK_MS = 20 /* the tick interval while rights are left to spend */ };

enum { READS_PER_TICK = 16 /* limits the reads of evicted states, which block the core */ };

static int spend_of(struct gs_core *core, const struct gs_cell *cell) {
    static const char type[] = GS_SPENT_EVENT_TYPE;
    struct gs_arena arena = {0};
    const struct gs_op *ops = NULL;
    uint32_t count = 0;
    gs_spend_leftover_ops(core, cell, &arena, &ops, &count);
    int error = 0;
    if (count > 0) {
        struct gs_write_change change = {.aggregate_type = gs_cell_type(cell),
                                         .aggregate_id = gs_cell_id(cell),
                                         .kind = GS_WRITE_BACK,
                                         .ops = ops,
                                         .op_count = count};
        struct gs_write write = {.event_type = gs_slice_make(type, sizeof type - 1),
                                 .internal = true,
                                 .change_count = 1,
                                 .changes = &change};
        error = gs_write_own(core, &write);
    }
    gs_arena_close(&arena);
    return error;
}

/* 0, GS_EBUSY, or a failure of the core. */
static int spend_if_left(struct gs_core *core, struct gs_cell *cell) {
    if (cell->aggregate == NULL && !cell->leaves_rights) {
        return 0;
    }
    int error = gs_cold_fetch(core, cell);
    if (error != 0) {
        return error == GS_ENOMEM ? error : error == GS_ESTORE ? GS_EBUSY : 0; /* a damaged state is skipped */
    }
    error = spend_of(core, cell);
    return error == GS_EINVAL ? 0 : error;
}

static void scan_all(struct gs_core *core) {
    for (struct gs_table_entry *entry = gs_table_next(&core->cells.table, NULL); entry != NULL;
         entry = gs_table_next(&core->cells.table, entry)) {
        gs_spend_restored(core, (struct gs_cell *)entry);
    }
    core->spend->again = false;
}

/* Frees the notes before `kept`. */
static void drop_notes(struct gs_core *core, const struct gs_spend_note *kept) {
    while (core->spend->notes != kept) {
        struct gs_spend_note *note = core->spend->notes;
        core->spend->notes = note->next;
        free(note);
    }
}

int gs_spend_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    if (!gs_writer_may(core, GS_WRITER_RIGHTS)) {
        return 0;
    }
    if (core->spend->again) {
        scan_all(core);
    }
    int error = 0;
    for (int reads = 0; error == 0 && core->spend->notes != NULL && reads < READS_PER_TICK;) {
        struct gs_spend_note *note = core->spend->notes;
        struct gs_cell *cell = gs_cell_find(core, gs_slice_make(note->bytes, note->type_length),
                                            gs_slice_make(note->bytes + note->type_length, note->id_length));
        reads += cell != NULL && cell->aggregate == NULL ? 1 : 0;
        error = cell != NULL ? spend_if_left(core, cell) : 0;
        if (error == 0) {
            drop_notes(core, note->next); /* also one that the spending event itself has caused */
        }
    }
    return error == GS_EBUSY ? 0 : error; /* the next tick retries */
}

void gs_spend_close(struct gs_core *core) {
    drop_notes(core, NULL);
}

uint64_t gs_spend_deadline(const struct gs_core *core) {
    bool has_work = core->spend->notes != NULL && gs_writer_may(core, GS_WRITER_RIGHTS);
    return has_work ? core->mono_ms + TICK_MS : UINT64_MAX;
}
