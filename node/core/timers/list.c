/* Lists timers. The schedule has their names, and the aggregates, which may have to be loaded, have the rest. */
#include "node/core/cold/cold.h"
#include "node/core/home/home.h"
#include "node/core/log/group.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"
#include "node/core/timers/private.h"
#include "node/core/timers/tickets.h"

#include <globalstate/timers.h>

#include <stdlib.h>
#include <string.h>

enum { PAGE_ARGS_BYTES = 1024 * 1024 };

/* Returns the entry if it matches the request's filter, and otherwise NULL. */
static const struct gs_timer_entry *match(const struct gs_timers_request *request, const struct gs_table_entry *found) {
    const struct gs_timer_entry *entry = (const struct gs_timer_entry *)found;
    const bool matches =
        entry != NULL &&
        (request->type.length == 0 || gs_slice_compare(gs_cell_type(entry->cell), request->type) == 0) &&
        (request->id.length == 0 || gs_slice_compare(gs_cell_id(entry->cell), request->id) == 0);
    return matches ? entry : NULL;
}

static const struct gs_timer_entry *find_first(const struct gs_order *entries, const struct gs_timers_request *request,
                                               struct gs_order_place *ret_place) {
    uint8_t bytes[GS_TIMER_NAME_MAX] = {0};
    struct gs_slice prefix = gs_slice_make(bytes, 0);
    const struct gs_slice parts[] = {request->type, request->id};
    for (int i = 0; i < 2 && parts[i].length > 0; i++) {
        memcpy(bytes + prefix.length, parts[i].bytes, parts[i].length);
        prefix.length += parts[i].length;
        bytes[prefix.length++] = '/';
    }
    if (gs_slice_compare(request->after, prefix) <= 0) {
        return match(request, gs_order_from(entries, prefix, ret_place));
    }
    /* After a restart, the cursor can point into an aggregate that only has a placeholder. */
    const struct gs_timer_entry *last = match(request, gs_order_until(entries, request->after, ret_place));
    return last != NULL && gs_timer_entry_key(last).length == 0
               ? last
               : match(request, gs_order_after(entries, request->after, ret_place));
}

/* Advances to an entry that may belong to the request's player. */
static const struct gs_timer_entry *find_player(const struct gs_order *entries, const struct gs_timers_request *request,
                                                const struct gs_timer_entry *entry, struct gs_order_place *place) {
    const uint32_t hash = gs_timer_hash_player(request->player);
    while (entry != NULL && request->player.length > 0 && entry->player != hash &&
           gs_timer_entry_key(entry).length > 0) {
        entry = match(request, gs_order_next(entries, place));
    }
    return entry;
}

static const struct gs_timer_entry *first_entry(const struct gs_order *entries, const struct gs_timers_request *request,
                                                struct gs_order_place *ret_place) {
    return find_player(entries, request, find_first(entries, request, ret_place), ret_place);
}

static const struct gs_timer_entry *next_entry(const struct gs_order *entries, const struct gs_timers_request *request,
                                               struct gs_order_place *place) {
    return find_player(entries, request, match(request, gs_order_next(entries, place)), place);
}

/* Returns true if it has taken the command, which then waits for the page's aggregates. */
static bool awaits_states(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    const struct gs_timers_request *request = &command->request.timers;
    struct gs_read_key *keys = malloc(request->limit * sizeof *keys);
    struct gs_order_place place;
    uint32_t count = 0;
    for (const struct gs_timer_entry *entry = first_entry(&core->timers->entries, request, &place);
         entry != NULL && count < request->limit; entry = next_entry(&core->timers->entries, request, &place)) {
        keys[count++] = (struct gs_read_key){gs_cell_type(entry->cell), gs_cell_id(entry->cell)};
    }
    const bool waits = gs_cold_holds_keys(core, command, keys, count, update);
    free(keys);
    return waits;
}

static struct gs_slice copy_text(struct gs_report *report, const char *text) {
    return text != NULL ? gs_report_slice(report, gs_slice_make(text, strlen(text))) : (struct gs_slice){0};
}

static struct gs_timer_item make_item(struct gs_core *core, struct gs_report *report,
                                      const struct gs_timer_entry *entry, struct gs_timer *timer) {
    const struct gs_cell *cell = entry->cell;
    timer->key = gs_report_slice(report, timer->key);
    timer->action = gs_report_slice(report, timer->action);
    timer->player = gs_report_slice(report, timer->player);
    timer->args = gs_report_slice(report, timer->args);
    struct gs_timer_item item = {.type = gs_report_slice(report, gs_cell_type(cell)),
                                 .id = gs_report_slice(report, gs_cell_id(cell)),
                                 .timer = timer,
                                 .home = copy_text(report, gs_home_region(core, gs_cell_type(cell), gs_cell_id(cell)))};
    if (entry->failure != NULL) {
        item.failures = entry->failure->count;
        item.error = entry->failure->error;
        item.detail = copy_text(report, entry->failure->detail);
    }
    return item;
}

static void fill_page(struct gs_core *core, struct gs_command *command) {
    const struct gs_timers_request *request = &command->request.timers;
    struct gs_timers_result *result = &command->result.timers;
    struct gs_report report = {.core = core, .arena = &command->arena};
    struct gs_timer *timers = gs_arena_alloc(&command->arena, request->limit * sizeof *timers);
    result->items = gs_arena_alloc(&command->arena, request->limit * sizeof *result->items);
    result->total = core->stats.timers;
    struct gs_order_place place;
    struct gs_slice last = {0};
    size_t bytes = 0;
    const struct gs_timer_entry *entry = first_entry(&core->timers->entries, request, &place);
    for (uint32_t i = 0; entry != NULL && i < request->limit && bytes < PAGE_ARGS_BYTES; i++) {
        struct gs_timer *timer = &timers[i];
        const struct gs_cell *cell = entry->cell;
        if ((!cell->expired || gs_timer_precedes_expiry(entry, cell)) &&
            gs_aggregate_timer(cell->aggregate, gs_timer_entry_key(entry), timer) &&
            !gs_timer_is_erased(core, cell, timer) &&
            (request->player.length == 0 || gs_slice_compare(timer->player, request->player) == 0)) {
            bytes += timer->args.length;
            result->items[result->count++] = make_item(core, &report, entry, timer);
        }
        last = entry->entry.key;
        entry = next_entry(&core->timers->entries, request, &place);
    }
    result->next = entry != NULL ? gs_report_slice(&report, last) : (struct gs_slice){0};
}

void gs_timers_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_TIMERS);
    if (awaits_states(core, command, update)) {
        return;
    }
    fill_page(core, command);
    gs_group_answer(core, command, core->timers->changed_group, update);
}
