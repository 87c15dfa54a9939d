#include "node/core/write/prefetch.h"
#include "node/core/core.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

enum {
    CELLS_MIN = 4096, /* fewer aggregates stay in the cache */
    CHANGES_MAX = 256,
    LINE_BYTES = 64
};

/* The hashes of the cells that the writes name. */
struct targets {
    uint64_t hashes[CHANGES_MAX];
    uint32_t count;
};

static void add_targets(const struct gs_core *core, const struct gs_write_request *request, struct targets *targets) {
    for (uint32_t i = 0; i < request->count && targets->count < CHANGES_MAX; i++) {
        for (uint32_t j = 0; j < request->writes[i].change_count && targets->count < CHANGES_MAX; j++) {
            const struct gs_write_change *change = &request->writes[i].changes[j];
            uint8_t key[GS_CELL_KEY_MAX];
            if (gs_id_valid(change->aggregate_type) && gs_id_valid(change->aggregate_id)) {
                targets->hashes[targets->count++] = gs_table_prefetch(
                    &core->cells.table, gs_cell_key(change->aggregate_type, change->aggregate_id, key));
            }
        }
    }
}

static void prefetch_bytes(const void *start, size_t size) {
    for (size_t at = 0; start != NULL && at < size; at += LINE_BYTES) {
        __builtin_prefetch((const char *)start + at);
    }
}

/* A write unlinks its cell from several lists, and so writes to the neighbors. */
static void prefetch_neighbors(const struct gs_warm *warm) {
    __builtin_prefetch(warm->view);
    __builtin_prefetch(warm->changed_older);
    __builtin_prefetch(warm->changed_newer);
    __builtin_prefetch(warm->unclean_older);
    __builtin_prefetch(warm->unclean_newer);
    __builtin_prefetch(warm->shown_older);
    __builtin_prefetch(warm->shown_newer);
}

void gs_write_prefetch(const struct gs_core *core, const struct gs_core_event *event) {
    struct targets targets;
    const struct gs_cell *cells[CHANGES_MAX];
    if (core->cells.table.count < CELLS_MIN) {
        return;
    }
    targets.count = 0;
    for (uint32_t i = 0; i <= event->queued_count && targets.count < CHANGES_MAX; i++) {
        const struct gs_command *command = i == 0 ? event->command : event->queued[i - 1];
        /* A call names no aggregates yet, and a step takes only a few calls of a long queue. */
        if (command->kind != GS_COMMAND_WRITE || command->request.write.call != NULL) {
            break;
        }
        add_targets(core, &command->request.write, &targets);
    }
    for (uint32_t i = 0; i < targets.count; i++) {
        prefetch_bytes(gs_table_first_like(&core->cells.table, targets.hashes[i]), sizeof(struct gs_cell));
    }
    for (uint32_t i = 0; i < targets.count; i++) {
        const struct gs_table_entry *entry = gs_table_first_like(&core->cells.table, targets.hashes[i]);
        while (entry != NULL && entry->hash != targets.hashes[i]) {
            entry = entry->next;
        }
        cells[i] = (const struct gs_cell *)entry;
        if (entry != NULL) {
            __builtin_prefetch(cells[i]->aggregate);
            prefetch_bytes(cells[i]->warm, sizeof(struct gs_warm));
        }
    }
    for (uint32_t i = 0; i < targets.count; i++) {
        if (cells[i] != NULL && cells[i]->warm != NULL) {
            prefetch_neighbors(cells[i]->warm);
        }
    }
}
