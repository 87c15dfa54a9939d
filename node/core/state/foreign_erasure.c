#include "node/core/state/foreign_erasure.h"

#include "node/core/log/keeping.h"
#include "node/core/state/cells.h"
#include "node/core/state/foreign.h"
#include "node/core/state/private.h"

#include <stdlib.h>
#include <string.h>

struct gs_foreign_erasure {
    struct gs_table_entry entry; /* key: `name` */
    const struct gs_cell *record;
    struct gs_foreign_erasure *next_unreported;
    struct gs_foreign_erasure *next; /* in `waiting` or `removable`, if `is_queued` */
    bool is_queued;
    uint8_t name[];
};

bool gs_foreign_erasure_has(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const struct gs_table *by_name = &core->erasures->foreign.by_name;
    uint8_t key[GS_CELL_KEY_MAX];
    return by_name->count > 0 && gs_id_valid(type) && gs_id_valid(id) &&
           gs_table_find(by_name, gs_cell_key(type, id, key)) != NULL;
}

static struct gs_foreign_erasure *add(struct gs_core *core, struct gs_slice name, const struct gs_cell *record) {
    struct gs_foreign_erasures *all = &core->erasures->foreign;
    struct gs_foreign_erasure *erasure = calloc(1, sizeof *erasure + name.length);
    if (all->by_name.count == 0) {
        memcpy(all->by_name.secret, core->cells.table.secret, sizeof all->by_name.secret);
    }
    erasure->entry.key = gs_slice_make(memcpy(erasure->name, name.bytes, name.length), name.length);
    gs_table_insert(&all->by_name, &erasure->entry);
    erasure->record = record;
    erasure->next_unreported = all->unreported;
    all->unreported = erasure;
    return erasure;
}

static void enqueue(struct gs_core *core, struct gs_slice name, const struct gs_cell *record) {
    struct gs_foreign_erasures *all = &core->erasures->foreign;
    struct gs_foreign_erasure *erasure = (struct gs_foreign_erasure *)gs_table_find(&all->by_name, name);
    erasure = erasure != NULL ? erasure : add(core, name, record);
    if (!erasure->is_queued) {
        erasure->is_queued = true;
        erasure->next = all->waiting;
        all->waiting = erasure;
    }
}

void gs_foreign_erasure_follow(struct gs_core *core, const struct gs_cell *record, bool *ret_is_foreign) {
    struct gs_buffer state = {0};
    struct gs_erasure_record erasure;
    uint8_t key[GS_CELL_KEY_MAX];
    gs_aggregate_write_value(record->aggregate, &state);
    const bool is_foreign = gs_erasure_read_state(gs_slice_make(state.bytes, state.length), &erasure) == 0 &&
                            gs_core_is_foreign(core, erasure.type, erasure.id);
    if (is_foreign) {
        enqueue(core, gs_cell_key(erasure.type, erasure.id, key), record);
    }
    gs_buffer_close(&state);
    *ret_is_foreign = is_foreign;
}

void gs_foreign_erasures_note_checkpoint(struct gs_core *core) {
    struct gs_foreign_erasures *all = &core->erasures->foreign;
    if (!gs_keep_is_inherited(core)) { /* an inherited checkpoint needs the states that a removal deletes */
        all->removable = all->waiting;
        all->waiting = NULL;
    }
}

bool gs_foreign_erasures_take_unreported(struct gs_core *core, struct gs_slice *ret_name) {
    struct gs_foreign_erasures *all = &core->erasures->foreign;
    if (all->unreported == NULL) {
        return false;
    }
    *ret_name = all->unreported->entry.key;
    all->unreported = all->unreported->next_unreported;
    return true;
}

bool gs_foreign_erasures_take_removable(struct gs_core *core, struct gs_slice *ret_name) {
    struct gs_foreign_erasures *all = &core->erasures->foreign;
    while (all->removable != NULL) {
        struct gs_foreign_erasure *erasure = all->removable;
        all->removable = erasure->next;
        if (!erasure->record->behind) {
            erasure->is_queued = false;
            *ret_name = erasure->entry.key;
            return true;
        }
        erasure->next = all->waiting;
        all->waiting = erasure;
    }
    return false;
}

void gs_foreign_erasures_close(struct gs_core *core) {
    struct gs_table *by_name = &core->erasures->foreign.by_name;
    struct gs_table_entry *entry = gs_table_next(by_name, NULL);
    while (entry != NULL) {
        struct gs_table_entry *next = gs_table_next(by_name, entry);
        free(entry);
        entry = next;
    }
    gs_table_close(by_name);
}
