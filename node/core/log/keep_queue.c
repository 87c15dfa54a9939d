/* The queue of cells that have changed since their last checkpoint, oldest change first. keep.c consumes it. */
#include "node/base/assertion.h"
#include "node/core/cold/redo.h"
#include "node/core/exchange/update.h"
#include "node/core/log/keeping.h"
#include "node/core/log/private.h"
#include "node/core/replica.h"
#include "node/model/retention.h"

#include <stdlib.h>
#include <string.h>

enum {
    STRETCH_CHANGES = 1000,        /* of the backlog, for each multiple of the bounds */
    STRETCH_CHANGE_BYTES = 3072,   /* the mean size of a change in the log, times the multiple that it permits */
    STRETCH_RETENTION_MS = 3600000 /* a shorter period would be noticeably exceeded */
};

void gs_keep_touch(struct gs_core *core, struct gs_cell *cell) {
    GS_ASSERT(cell->warm != NULL);
    core->keep->changes++;
    if (cell->last_group <= core->keep->stored_group) { /* a large aggregate alone must not cause checkpoints */
        const size_t bytes = cell->warm->counted_bytes;
        core->keep->changed_bytes += bytes < GS_KEEP_LARGE ? bytes : GS_KEEP_LARGE;
    }
    if (cell->behind) {
        return;
    }
    cell->behind = true;
    core->keep->behind_count++;
    cell->warm->behind_kib = (uint32_t)(core->keep->logged_bytes / 1024);
    cell->warm->behind_position = gs_redo_position(core);
    cell->warm->behind_changes = core->keep->changes;
    cell->warm->behind_mono_ms = core->mono_ms;
    cell->warm->behind_updated = (uint32_t)(gs_hlc_ms(cell->updated) / 1000);
    cell->warm->behind_older = core->keep->behind_newest;
    cell->warm->behind_newer = NULL;
    *(core->keep->behind_newest != NULL ? &core->keep->behind_newest->warm->behind_newer : &core->keep->behind_oldest) =
        cell;
    core->keep->behind_newest = cell;
}

void gs_keep_touch_repaired(struct gs_core *core, struct gs_cell *cell) {
    gs_keep_touch(core, cell);
    core->keep->prompt_changes = core->keep->changes + 1;
}

void gs_keep_note_logged(struct gs_core *core, size_t bytes) {
    core->keep->logged_bytes += bytes;
}

bool gs_keep_has_hash(const struct gs_cell *cell) {
    static const uint8_t unknown[GS_KEEP_HASH_SIZE];
    return memcmp(cell->kept_hash, unknown, sizeof unknown) != 0;
}

void gs_keep_renew_marks(struct gs_core *core, struct gs_cell *cell) {
    struct gs_keeping *keep = core->keep;
    if (core->config.fetch == NULL || cell->behind) {
        return;
    }
    if (cell->aggregate != NULL && !gs_keep_has_hash(cell)) { /* the store could not find the row by its hash */
        gs_keep_touch(core, cell);
        return;
    }
    gs_array_reserve((void **)&keep->renewed, &keep->renewed_capacity, keep->renewed_count, sizeof(struct gs_cell *));
    keep->renewed[keep->renewed_count++] = cell;
}

void gs_keep_pin(struct gs_core *core, uint64_t position) {
    if (position == 0 || core->keep->pinned_position == 0) {
        core->keep->pinned_position = position;
    }
}

void gs_keep_close(struct gs_core *core) {
    free(core->keep->renewed);
    gs_buffer_close(&core->keep->rewinding.candidate_core);
    gs_vector_close(&core->keep->rewinding.unconfirmed);
}

void gs_keep_flush(struct gs_core *core) {
    core->keep->flush_changes = core->keep->changes + 1;
}

uint64_t gs_keep_slack(const struct gs_core *core) {
    const struct gs_keep_policy *policy = &core->config.keep;
    uint64_t slack = core->keep->rate * GS_KEEP_BUSY_SECONDS;
    slack = slack < policy->busy_events ? slack : policy->busy_events;
    return slack > policy->behind_events ? slack : 0;
}

static bool has_short_retention(const struct gs_core *core) {
    const struct gs_retention *retention = core->config.retention;
    for (uint32_t i = 0; retention != NULL && i < retention->count; i++) {
        if (retention->rules[i].ms < STRETCH_RETENTION_MS) {
            return true;
        }
    }
    return false;
}

static uint64_t smaller(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

uint64_t gs_keep_stretch(const struct gs_core *core, const struct gs_cell *first) {
    const struct gs_keeping *keep = core->keep;
    GS_ASSERT(first->behind && keep->behind_count > 0);
    const uint64_t changes = keep->changes - first->warm->behind_changes + 1;
    if (changes < 2 * (uint64_t)STRETCH_CHANGES || first->warm->behind_mono_ms == 0 ||
        first->warm->behind_changes < keep->prompt_changes || has_short_retention(core)) {
        return 1;
    }
    const uint32_t kib = (uint32_t)(keep->logged_bytes / 1024) - first->warm->behind_kib;
    uint64_t stretch = smaller(changes / STRETCH_CHANGES, changes / keep->behind_count);
    stretch = smaller(stretch, changes * STRETCH_CHANGE_BYTES / (kib * UINT64_C(1024) + 1));
    return stretch > 1 ? smaller(stretch, GS_KEEP_STRETCH_MAX) : 1;
}
