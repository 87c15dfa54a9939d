/* Loads evicted states for the commands and batches that need them. */
#include "node/base/order.h"
#include "node/base/table.h"
#include "node/core/cold/cold.h"
#include "node/core/cold/private.h"
#include "node/core/core.h"
#include "node/core/digest/digest.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/index/indexes.h"
#include "node/core/log/keeping.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/compact.h"
#include "node/core/state/expiry.h"
#include "node/core/timers/timers.h"
#include "node/core/waits/waits.h"
#include "node/model/delta_list.h"

#include <stdlib.h>
#include <string.h>

enum {
    RETRY_MS = 250,               /* the delay after a failed load, for work that must not fail */
    BACKGROUND_LOADS_MAX = 16,    /* background loads start while fewer loads are in progress, … */
    BACKGROUND_LOADS_IF_BUSY = 2, /* … or these, within BUSY_MS of a load for a request or a peer's batch */
    BUSY_MS = 1000,
    OWED_MS = 10,           /* one background load starts this often, so that constant requests cannot starve them */
    PAGE_LOADS_FIRST = 16,  /* a list loads this many states before it can estimate the others */
    GRADUAL_LOADS_MAX = 32, /* of one command in gs_cold_await_gradually */
    REQUEST_BYTES_MIN = 16 << 20 /* the memory that the states of a request may use, even if the cache is smaller */
};

bool gs_cold_is_off(const struct gs_core *core) {
    return core->config.fetch == NULL;
}

static struct gs_core_load describe(const struct gs_core *core, const struct gs_cell *cell) {
    struct gs_core_load load = {
        .type = gs_cell_type(cell), .id = gs_cell_id(cell), .version = cell->version, .position = cell->kept_position};
    load.updated = cell->updated;
    load.is_transient = cell->asked_by_index && !cell->has_redo_list;
    memcpy(load.hash, cell->kept_hash, sizeof load.hash);
    if (cell->has_redo_list) {
        gs_redo_describe(core, cell, &load);
    }
    return load;
}

static void enqueue(struct gs_load_queue *queue, struct gs_cell *cell) {
    gs_array_reserve((void **)&queue->cells, &queue->capacity, queue->count, sizeof *queue->cells);
    queue->cells[queue->count++] = cell;
    cell->asked = true;
}

static void dequeue(struct gs_load_queue *queue, uint32_t first, uint32_t count) {
    queue->count -= count;
    if (count > 0) {
        memmove(queue->cells + first, queue->cells + first + count, (queue->count - first) * sizeof(struct gs_cell *));
    }
}

void gs_cold_ask(struct gs_core *core, struct gs_cell *cell) {
    struct gs_cold *cold = core->cold;
    cell->asked_by_index = false;
    if (cell->aggregate != NULL) {
        return;
    }
    for (uint32_t i = 0; cell->asked && i < cold->background.count; i++) {
        if (cold->background.cells[i] == cell) {
            dequeue(&cold->background, i, 1);
            cell->asked = false;
        }
    }
    if (!cell->asked) {
        enqueue(&cold->wanted, cell);
    }
}

void gs_cold_ask_in_background(struct gs_core *core, struct gs_cell *cell) {
    cell->asked_by_index = false;
    if (cell->aggregate == NULL && !cell->asked) {
        enqueue(&core->cold->background, cell);
    }
}

/* Starts the first loads of the queue, until `most` are in progress. */
static void hand_out(struct gs_core *core, struct gs_load_queue *queue, uint32_t most, struct gs_update *update) {
    struct gs_cold *cold = core->cold;
    uint32_t taken = 0;
    for (; taken < queue->count && cold->under_way < most; taken++) {
        const struct gs_core_load load = describe(core, queue->cells[taken]);
        /* It was fetched meanwhile, so no load will resume the waiting work. */
        if (queue->cells[taken]->aggregate != NULL) {
            queue->cells[taken]->asked = false;
            cold->retry_mono_ms =
                gs_waits_count(core, GS_LINE_LOCAL) > 0 || cold->batches_wait ? core->mono_ms + 1 : cold->retry_mono_ms;
            continue;
        }
        gs_update_load(update, &load);
        cold->under_way++;
    }
    dequeue(queue, 0, taken);
}

/* Redo lists come before other background work, because checkpoints wait for them. */
static void hand_out_redo(struct gs_core *core, uint32_t most, struct gs_update *update) {
    struct gs_cold *cold = core->cold;
    struct gs_cell *cell = NULL;
    while (cold->redo.first != NULL && core->mono_ms >= cold->redo.retry_mono_ms &&
           cold->under_way + cold->wanted.count < most && (cell = gs_redo_next(core)) != NULL) {
        gs_cold_ask(core, cell);
    }
    hand_out(core, &cold->wanted, most, update);
}

void gs_cold_step(struct gs_core *core, struct gs_update *update) {
    struct gs_cold *cold = core->cold;
    gs_lost_step(core, update);
    gs_cold_evict(core);
    cold->busy_until_mono_ms = cold->wanted.count > 0 ? core->mono_ms + BUSY_MS : cold->busy_until_mono_ms;
    hand_out(core, &cold->wanted, GS_COLD_LOADS_MAX, update);
    /* Loads finish in order, and a peer's batches wait for theirs one after another. */
    uint32_t most = core->mono_ms < cold->busy_until_mono_ms ? BACKGROUND_LOADS_IF_BUSY : BACKGROUND_LOADS_MAX;
    if (cold->under_way >= most && cold->under_way < GS_COLD_LOADS_MAX && cold->served_arrivals != cold->arrivals &&
        core->mono_ms >= cold->owed_mono_ms) {
        most = cold->under_way + 1;
        cold->owed_mono_ms = core->mono_ms + OWED_MS;
    }
    cold->served_arrivals = cold->arrivals;
    hand_out_redo(core, most, update);
    hand_out(core, &cold->background, most, update);
}

uint64_t gs_cold_deadline(const struct gs_core *core) {
    uint64_t again = core->cold->again_mono_ms != 0 ? core->cold->again_mono_ms : UINT64_MAX;
    uint64_t retry = core->cold->retry_mono_ms != 0 ? core->cold->retry_mono_ms : UINT64_MAX;
    const uint64_t redo = gs_redo_count(core) > 0 ? core->cold->redo.retry_mono_ms : 0;
    retry = redo > core->mono_ms && redo < retry ? redo : retry;
    return again < retry ? again : retry;
}

/* The caller owns the result. Returns 0 or GS_ECORRUPT. */
static int take_decoded(const struct gs_core_loaded *item, struct gs_aggregate **ret_aggregate) {
    if (item->decoded != NULL && *item->decoded != NULL) {
        *ret_aggregate = *item->decoded;
        *item->decoded = NULL;
        return 0;
    }
    const int error = gs_aggregate_decode(item->state.bytes, item->state.length, NULL, ret_aggregate);
    return error == 0 ? 0 : GS_ECORRUPT;
}

/* Installs a loaded state. A state that was rebuilt from the log needs a new checkpoint. */
static int warm(struct gs_core *core, struct gs_cell *cell, const struct gs_core_loaded *item) {
    struct gs_aggregate *aggregate = NULL;
    int error = take_decoded(item, &aggregate);
    if (error != 0) {
        return error;
    }
    gs_cell_warm_up(cell, aggregate);
    cell->warm->kept_bytes = (uint32_t)item->state.length;
    cell->warm->loaded_mono_ms = core->mono_ms;
    cell->is_passing = !cell->has_redo_list;
    cell->unreadable = false;
    cell->warm->level = item->level;
    gs_cell_account(core, cell);
    core->stats.cold--;
    core->stats.cold_loaded++;
    gs_compact_changed(core, cell);
    gs_digest_returned(core, cell);
    error = cell->has_redo_list ? gs_redo_apply(core, cell) : 0;
    if (error != 0) {
        return error;
    }
    if (item->is_rebuilt) {
        gs_keep_touch_repaired(core, cell);
    }
    gs_cold_follow(core, cell);
    gs_timers_loaded(core, cell);
    if (gs_expiry_review(core, cell) != 0) {
        return GS_ENOMEM;
    }
    gs_indexes_loaded(core, cell);
    return 0;
}

int gs_cold_read(const struct gs_core *core, const struct gs_cell *cell, struct gs_aggregate **ret_aggregate) {
    struct gs_buffer state = {0};
    bool is_rebuilt = false;
    const struct gs_core_load load = describe(core, cell);
    int error = core->config.fetch(core->config.fetch_context, &load, &state, &is_rebuilt);
    error = error != 0 ? error : gs_aggregate_decode(state.bytes, state.length, NULL, ret_aggregate);
    gs_buffer_close(&state);
    if (error != 0 || !cell->has_redo_list) {
        return error;
    }
    error = gs_redo_visit(core, cell, gs_delta_list_apply, *ret_aggregate);
    if (error != 0) {
        gs_aggregate_free(*ret_aggregate);
        *ret_aggregate = NULL;
    }
    return error;
}

int gs_cold_fetch(struct gs_core *core, struct gs_cell *cell) {
    if (cell->aggregate != NULL) {
        return 0;
    }
    struct gs_buffer state = {0};
    bool is_rebuilt = false;
    const struct gs_core_load load = describe(core, cell);
    int error = core->config.fetch(core->config.fetch_context, &load, &state, &is_rebuilt);
    gs_lost_note(core, cell, error);
    const struct gs_core_loaded item = {.is_rebuilt = is_rebuilt, .level = 3, .state = {state.bytes, state.length}};
    error = error != 0 ? error : warm(core, cell, &item);
    core->stats.cold_fetched++;
    gs_buffer_close(&state);
    return error;
}

static int await_cell(struct gs_command *command, const struct gs_cell *missing) {
    command->wait.missing = missing;
    return missing != NULL ? gs_gate_wait(command, GS_WAIT_LOAD, UINT64_MAX) : GS_GATE_PASS;
}

/* Returns true if it has taken the command. */
static bool hold(struct gs_core *core, struct gs_command *command, const struct gs_cell *missing,
                 struct gs_update *update) {
    if (await_cell(command, missing) == GS_GATE_WAIT) {
        gs_waits_add(core, command, update);
    }
    return missing != NULL;
}

void gs_cold_retry_in(struct gs_core *core, uint64_t ms) {
    uint64_t soon = core->mono_ms + ms;
    bool is_set = core->cold->retry_mono_ms != 0 && core->cold->retry_mono_ms < soon;
    core->cold->retry_mono_ms = is_set ? core->cold->retry_mono_ms : soon;
}

/* If the cell is cold, requests its state and sets `*missing` to it. `cell` may be NULL. */
static void require_cell(struct gs_core *core, struct gs_cell *cell, const struct gs_cell **missing) {
    if (cell == NULL || cell->aggregate != NULL) {
        return;
    }
    *missing = cell;
    gs_cold_ask(core, cell);
}

/* Returns the home record, which a read also needs, or NULL. */
static struct gs_cell *home_of(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    return gs_home_type_find(core, type) != NULL ? gs_home_record(core, type, id) : NULL;
}

static void require_with_home(struct gs_core *core, struct gs_cell *cell, struct gs_cell *home,
                              const struct gs_cell **missing) {
    require_cell(core, home, missing);
    require_cell(core, cell, missing);
}

static void require_change(struct gs_core *core, const struct gs_write_change *change, const struct gs_cell **missing) {
    struct gs_cell *home = gs_home_record(core, change->aggregate_type, change->aggregate_id); /* also for grants */
    if (home != NULL && home->aggregate != NULL) {
        gs_cold_use(core, home);
    }
    require_with_home(core, gs_cell_find(core, change->aggregate_type, change->aggregate_id), home, missing);
}

int gs_cold_await_write(struct gs_core *core, struct gs_command *command) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    const struct gs_cell *missing = NULL;
    for (uint32_t i = command->progress.write.next; i < command->request.write.count; i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        for (uint32_t j = 0; j < write->change_count; j++) {
            require_change(core, &write->changes[j], &missing);
        }
    }
    return await_cell(command, missing);
}

int gs_cold_await_keys(struct gs_core *core, struct gs_command *command, const struct gs_read_key *keys,
                       uint32_t count) {
    const struct gs_cell *missing = NULL;
    for (uint32_t i = 0; core->stats.cold > 0 && i < count; i++) {
        struct gs_slice type = keys[i].aggregate_type;
        struct gs_slice id = keys[i].aggregate_id;
        require_with_home(core, gs_cell_find(core, type, id), home_of(core, type, id), &missing);
    }
    return await_cell(command, missing);
}

static uint64_t request_bytes_max(const struct gs_core *core) {
    return core->cold->room > REQUEST_BYTES_MIN ? core->cold->room : REQUEST_BYTES_MIN;
}

static int compare_addresses(const void *a, const void *b) {
    const uintptr_t left = (uintptr_t) * (struct gs_cell *const *)a;
    const uintptr_t right = (uintptr_t) * (struct gs_cell *const *)b;
    return (left > right) - (left < right);
}

static int add_named(const struct gs_core *core, struct gs_slice type, struct gs_slice id, struct gs_buffer *cells) {
    const struct gs_cell *cell = gs_cell_find(core, type, id);
    gs_buffer_append(cells, (const void *)&cell, cell != NULL ? sizeof(struct gs_cell *) : 0);
    return cell != NULL && cell->aggregate == NULL;
}

/* Appends the addresses of the cells that a read or write names, and returns true if one of them is cold. */
static bool list_named(const struct gs_core *core, const struct gs_command *command, struct gs_buffer *cells) {
    int cold = 0;
    for (uint32_t i = 0; command->kind == GS_COMMAND_READ && i < command->request.read.count; i++) {
        const struct gs_read_key *key = &command->request.read.keys[i];
        cold += add_named(core, key->aggregate_type, key->aggregate_id, cells);
    }
    for (uint32_t i = 0; command->kind == GS_COMMAND_WRITE && i < command->request.write.count; i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        for (uint32_t j = 0; j < write->change_count; j++) {
            cold += add_named(core, write->changes[j].aggregate_type, write->changes[j].aggregate_id, cells);
        }
    }
    return cold > 0;
}

int gs_cold_await_gradually(struct gs_core *core, struct gs_command *command) {
    GS_ASSERT(command->limits_loads);
    struct gs_buffer named = {0};
    const bool has_cold = core->stats.cold > 0 && list_named(core, command, &named);
    struct gs_cell **cells = (struct gs_cell **)(void *)named.bytes;
    const size_t count = has_cold ? named.length / sizeof *cells : 0;
    const struct gs_cell *missing = NULL;
    uint64_t warm_bytes = 0;
    if (count > 1) {
        qsort((void *)cells, count, sizeof *cells, compare_addresses);
    }
    for (size_t i = 0; i < count; i++) {
        warm_bytes +=
            cells[i]->aggregate != NULL && (i == 0 || cells[i] != cells[i - 1]) ? cells[i]->warm->counted_bytes : 0;
    }
    const bool fits = warm_bytes <= request_bytes_max(core);
    for (size_t i = 0, asked = 0; fits && i < count && asked < GRADUAL_LOADS_MAX; i++) {
        asked += cells[i]->aggregate == NULL && (i == 0 || cells[i] != cells[i - 1]) ? 1 : 0;
        require_cell(core, cells[i], &missing);
    }
    gs_buffer_close(&named);
    return fits ? await_cell(command, missing)
                : gs_gate_reject(
                      command,
                      gs_problem_set(
                          &command->problem, GS_ETOOBIG, "",
                          "the states do not fit into the memory budget (GS_MEMORY_BYTES): name fewer aggregates"));
}

bool gs_cold_holds_keys(struct gs_core *core, struct gs_command *command, const struct gs_read_key *keys,
                        uint32_t count, struct gs_update *update) {
    int outcome = command->limits_loads ? gs_cold_await_gradually(core, command) : GS_GATE_PASS;
    if (outcome == GS_GATE_REJECT) {
        gs_update_answer(update, command);
        return true;
    }
    if (outcome == GS_GATE_PASS) {
        (void)gs_cold_await_keys(core, command, keys, count);
    }
    return hold(core, command, command->wait.missing, update);
}

bool gs_cold_holds_home(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_HOME);
    const struct gs_cell *missing = NULL;
    require_cell(core, home_of(core, command->request.home.type, command->request.home.id), &missing);
    return hold(core, command, missing, update);
}

/* The states of a page so far. An evicted state's size is unknown, so it counts as the average of those in memory. */
struct page_size {
    uint64_t warm_bytes;
    uint32_t warm, cold;
};

static bool is_page_full(const struct gs_core *core, const struct page_size *size) {
    const uint64_t most = request_bytes_max(core);
    return size->warm < PAGE_LOADS_FIRST ? size->cold >= PAGE_LOADS_FIRST || size->warm_bytes > most
                                         : size->warm_bytes / size->warm * (size->warm + size->cold) > most;
}

bool gs_cold_holds_page(struct gs_core *core, struct gs_command *command, const struct gs_list_request *page,
                        struct gs_slice after, struct gs_update *update) {
    const struct gs_cell *missing = NULL;
    struct gs_order_place place;
    struct page_size size = {0};
    struct gs_table_entry *entry = core->stats.cold > 0 ? gs_order_after(&core->cells.listed, after, &place) : NULL;
    for (uint32_t i = 0; entry != NULL && i < page->limit; i++) {
        struct gs_cell *cell = (struct gs_cell *)entry;
        struct gs_slice prefix = page->prefix;
        struct gs_slice id = gs_cell_id(cell);
        if (gs_slice_compare(gs_cell_type(cell), page->type) != 0 ||
            (prefix.length > 0 && (id.length < prefix.length || memcmp(id.bytes, prefix.bytes, prefix.length) != 0))) {
            break;
        }
        if (cell->aggregate != NULL) {
            size.warm++;
            size.warm_bytes += cell->warm->counted_bytes;
        } else if (command->kind == GS_COMMAND_LIST && is_page_full(core, &size)) {
            break; /* the list continues here after the loads so far, or else its page ends here */
        } else {
            size.cold++;
        }
        require_with_home(core, cell, home_of(core, gs_cell_type(cell), id), &missing);
        entry = gs_order_next(&core->cells.listed, &place);
    }
    return hold(core, command, missing, update);
}

bool gs_cold_has_events(struct gs_core *core, const struct gs_event *events, uint32_t count) {
    const struct gs_cell *missing = NULL;
    for (uint32_t i = 0; core->stats.cold > 0 && i < count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            require_cell(core, gs_cell_find(core, change->aggregate_type, change->aggregate_id), &missing);
        }
    }
    core->cold->batches_wait = core->cold->batches_wait || missing != NULL;
    return missing == NULL;
}

static void fail_waits(struct gs_core *core, const struct gs_cell *missing, int error, struct gs_update *update) {
    for (struct gs_command *it = gs_waits_first(core, GS_LINE_LOCAL); it != NULL; it = it->wait.newer) {
        if (it->wait.reason == GS_WAIT_LOAD && it->wait.missing == missing) {
            gs_waits_abandon(core, it, error, update);
        }
    }
}

/* Gives a state to the indexes that are being built, and leaves it evicted. Renewing its marks needs its hash. */
static int pass_to_indexes(struct gs_core *core, struct gs_cell *cell, const struct gs_core_loaded *item) {
    const struct gs_slice bytes = item->state;
    if (!gs_keep_has_hash(cell) && bytes.length < GS_KEEP_LARGE) {
        struct gs_keep_state state = {.type = gs_cell_type(cell),
                                      .id = gs_cell_id(cell),
                                      .version = cell->version,
                                      .position = cell->kept_position,
                                      .updated = cell->updated,
                                      .state = {.bytes = (uint8_t *)(uintptr_t)bytes.bytes, .length = bytes.length}};
        gs_keep_state_hash(&state);
        memcpy(cell->kept_hash, state.hash, sizeof cell->kept_hash);
    }
    struct gs_aggregate *aggregate = NULL;
    int error = take_decoded(item, &aggregate);
    if (error == 0) {
        gs_packer_add(&core->cells.packer, aggregate, cell); /* a packed state can only be read in a packer */
        gs_indexes_pass(core, cell, aggregate);
    }
    gs_aggregate_free(aggregate);
    return error;
}

int gs_cold_loaded(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    struct gs_cold *cold = core->cold;
    cold->arrivals++;
    for (uint32_t i = 0; i < event->loaded.count; i++) {
        const struct gs_core_loaded *item = &event->loaded.items[i];
        struct gs_cell *cell = gs_cell_find(core, item->type, item->id);
        if (cell == NULL || !cell->asked) {
            continue; /* an earlier core requested this load */
        }
        cell->asked = false;
        cold->under_way--;
        if (cell->aggregate != NULL) {
            continue;
        }
        bool passes_by = cell->asked_by_index && !item->is_rebuilt && !cell->has_redo_list;
        int error = item->error != 0 ? item->error
                    : passes_by      ? pass_to_indexes(core, cell, item)
                                     : warm(core, cell, item);
        if (error == GS_ENOMEM) {
            return error;
        }
        if (error != 0) {
            core->stats.cold_failed++;
            gs_lost_note(core, cell, item->error);
            cell->unreadable = error != GS_ESTORE && error != GS_EOVERLOADED;
            fail_waits(core, cell, error, update);
            cold->retry_mono_ms = core->mono_ms + RETRY_MS;
            if (cell->has_redo_list) {
                gs_redo_note_failed_load(core, cell, cold->retry_mono_ms);
            }
        }
    }
    return 0;
}

void gs_cold_close(struct gs_core *core) {
    gs_evict_close(&core->cold->recent);
    gs_evict_close(&core->cold->passing);
    gs_redo_close(core);
    free(core->cold->wanted.cells);
    free(core->cold->background.cells);
    *core->cold = (struct gs_cold){0};
}

int gs_core_visit(const struct gs_core *core, gs_core_aggregate_fn visit, void *context) {
    int result = 0;
    for (struct gs_table_entry *entry = gs_table_next(&core->cells.table, NULL); entry != NULL && result == 0;
         entry = gs_table_next(&core->cells.table, entry)) {
        struct gs_cell *cell = (struct gs_cell *)entry;
        struct gs_aggregate *read = NULL;
        result = cell->aggregate == NULL ? gs_cold_read(core, cell, &read) : 0;
        result = result != 0 ? result
                             : visit(context, gs_cell_type(cell), gs_cell_id(cell), cell->version,
                                     read != NULL ? read : cell->aggregate);
        gs_aggregate_free(read);
    }
    return result;
}
