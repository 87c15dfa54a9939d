#include "node/core/state/cells.h"
#include "gossip/identity.h"
#include "gossip/volatile_message.h"
#include "node/core/exchange/update.h"
#include "node/core/index/indexes.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/joining.h"
#include "node/core/replica.h"
#include "node/core/rules/readers.h"
#include "node/core/rules/rules.h"
#include "node/core/state/erasure.h"
#include "node/core/volatile/private.h"
#include "node/core/volatile/volatile.h"
#include "node/model/render/document.h"

#include <globalstate/heap.h>
#include <globalstate/json_document.h>

#include <stdlib.h>
#include <string.h>

enum { RECHECK_MS = 5000, SETTLE_MS = 30000 };

const gs_origin gs_volatile_writer = {{0}};

uint32_t gs_volatile_ttl_ms(const struct gs_core *core, struct gs_slice type) {
    const struct gs_rules *rules = gs_rules_find(core, type);
    return rules != NULL ? rules->volatile_ttl_ms : 0;
}

struct gs_volatile_cell *gs_volatile_find(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    uint8_t bytes[GS_CELL_KEY_MAX];
    if (!gs_id_valid(type) || !gs_id_valid(id)) {
        return NULL;
    }
    return (struct gs_volatile_cell *)gs_table_find(&core->volatiles->cells, gs_cell_key(type, id, bytes));
}

static bool exists(const struct gs_volatile_cell *cell) {
    return cell->aggregate != NULL && gs_aggregate_exists(cell->aggregate);
}

/* The heap is ordered by `due_mono_ms`. A write postpones the expiry without moving the cell, which is then checked too
 * early once and repositioned. Writes therefore need no heap operations. */

static void set_place(struct gs_volatile *all, uint32_t place, struct gs_volatile_cell *cell) {
    all->due[place] = cell;
    cell->place = place;
}

static bool precedes(const struct gs_volatile *all, struct gs_volatile_cell *const *left,
                     struct gs_volatile_cell *const *right) {
    (void)all;
    return (*left)->due_mono_ms < (*right)->due_mono_ms;
}

GS_HEAP_DEFINE(struct gs_volatile, struct gs_volatile_cell *, due, precedes, set_place)

static void leave_list(struct gs_volatile *all, struct gs_volatile_cell *cell) {
    *(cell->older != NULL ? &cell->older->newer : &all->oldest) = cell->newer;
    *(cell->newer != NULL ? &cell->newer->older : &all->newest) = cell->older;
}

static void become_newest(struct gs_volatile *all, struct gs_volatile_cell *cell) {
    cell->change = ++all->changes;
    cell->older = all->newest;
    cell->newer = NULL;
    *(all->newest != NULL ? &all->newest->newer : &all->oldest) = cell;
    all->newest = cell;
}

void gs_volatile_send_soon(struct gs_core *core) {
    if (core->volatiles->send_mono_ms == 0) {
        core->volatiles->send_mono_ms = core->mono_ms + GS_VOLATILE_BUNDLE_MS;
    }
}

void gs_volatile_adopt(struct gs_core *core, struct gs_volatile_cell *cell) {
    leave_list(core->volatiles, cell);
    become_newest(core->volatiles, cell);
    cell->from = 0;
    gs_volatile_send_soon(core);
}

static void count_bytes(struct gs_volatile *all, struct gs_volatile_cell *cell) {
    size_t state = cell->aggregate != NULL ? gs_aggregate_bytes(cell->aggregate) : 0;
    all->bytes -= cell->bytes;
    cell->bytes = sizeof *cell + cell->entry.key.length + state + cell->removals.length;
    all->bytes += cell->bytes;
}

/* Invalidates the view that request threads have cached. This is needed even without one, because it also notifies
 * listeners. */
static void unpublish(struct gs_volatile_cell *cell, struct gs_update *update) {
    gs_update_publish(update, NULL, cell->entry.key);
    update->publishes[update->publish_count - 1].is_volatile = true;
}

static struct gs_volatile_cell *add_cell(struct gs_volatile *all, struct gs_slice type, struct gs_slice id,
                                         uint64_t until_mono_ms) {
    uint32_t count = (uint32_t)all->cells.count;
    struct gs_volatile_cell *cell = calloc(1, sizeof *cell + type.length + 1 + id.length);
    gs_array_reserve((void **)&all->due, &all->due_capacity, count, sizeof(struct gs_volatile_cell *));
    cell->entry.key = gs_cell_key(type, id, (uint8_t *)cell->name);
    cell->type = gs_slice_make(cell->name, type.length);
    cell->id = gs_slice_make(cell->name + type.length + 1, id.length);
    gs_table_insert(&all->cells, &cell->entry);
    cell->due_mono_ms = until_mono_ms;
    heap_sift_up(all, count, cell);
    become_newest(all, cell);
    return cell;
}

static void list(struct gs_volatile *all, struct gs_volatile_cell *cell, bool was_listed) {
    if (exists(cell) && !was_listed) {
        gs_order_insert(&all->listed, &cell->entry);
    } else if (!exists(cell) && was_listed) {
        gs_order_remove(&all->listed, cell->entry.key);
    }
}

/* Reports whose access changes if `next`, which may be NULL, replaces the cell's state. */
static void report_readers(struct gs_core *core, const struct gs_volatile_cell *cell, const struct gs_aggregate *next) {
    /* An erasure is not reported as a loss of readers, so that their live queries still deliver the deletion. */
    const struct gs_aggregate *watched = gs_erasure_has(core, cell->type, cell->id) ? NULL : cell->aggregate;
    struct gs_readers_watch readers =
        gs_readers_watch(core, gs_rules_find(core, cell->type), cell->type, cell->id, watched, NULL, NULL);
    readers.version = cell->version;
    readers.volatile_cell = cell;
    readers.render = gs_volatile_view;
    gs_readers_report(core, &readers, next);
}

void gs_volatile_put(struct gs_core *core, struct gs_volatile_state *state, struct gs_update *update) {
    struct gs_volatile *all = core->volatiles;
    uint64_t until_mono_ms = core->mono_ms + state->left_ms;
    struct gs_volatile_cell *cell = gs_volatile_find(core, state->type, state->id);
    cell = cell != NULL ? cell : add_cell(all, state->type, state->id, until_mono_ms);
    bool was_listed = exists(cell);
    report_readers(core, cell, state->aggregate);
    gs_aggregate_free(cell->aggregate);
    cell->aggregate = state->aggregate;
    cell->version = state->version;
    cell->clock = state->clock;
    cell->origin = state->origin;
    cell->access_clock = state->access_clock;
    cell->from = state->from;
    cell->until_mono_ms = until_mono_ms;
    gs_buffer_close(&cell->sent);
    gs_buffer_close(&cell->removals);
    gs_buffer_append(&cell->removals, state->removals.bytes, state->removals.length);
    count_bytes(all, cell);
    leave_list(all, cell);
    become_newest(all, cell);
    if (cell->due_mono_ms > until_mono_ms) {
        cell->due_mono_ms = until_mono_ms;
        heap_sift_up(all, cell->place, cell);
    }
    if (state->from == 0 && core->peers.count > 0) {
        gs_volatile_send_soon(core);
    }
    list(all, cell, was_listed);
    gs_indexes_follow(core, cell->type, cell->id, exists(cell) ? cell->aggregate : NULL);
    unpublish(cell, update);
}

/* Removes the first cell of the heap. Its name stays valid until the next step, because the update refers to it. */
static void remove_first(struct gs_volatile *all, struct gs_update *update) {
    struct gs_volatile_cell *cell = all->due[0];
    struct gs_volatile_cell *last = all->due[all->cells.count - 1];
    if (exists(cell)) {
        gs_order_remove(&all->listed, cell->entry.key);
    }
    gs_table_remove(&all->cells, &cell->entry);
    leave_list(all, cell);
    if (last != cell) {
        heap_sift_down(all, (uint32_t)all->cells.count, 0, last);
    }
    all->bytes -= cell->bytes;
    gs_aggregate_free(cell->aggregate);
    gs_buffer_close(&cell->sent);
    gs_buffer_close(&cell->removals);
    cell->newer = all->gone;
    all->gone = cell;
    unpublish(cell, update);
}

static void free_removed(struct gs_volatile *all) {
    while (all->gone != NULL) {
        struct gs_volatile_cell *next = all->gone->newer;
        free(all->gone);
        all->gone = next;
    }
}

gs_hlc gs_volatile_settled(const struct gs_core *core) {
    const uint64_t since_ms = core->volatiles->reached_mono_ms;
    if (core->peers.count == 0 && !gs_joining_has_others(core)) {
        return UINT64_MAX;
    }
    return since_ms != 0 && core->mono_ms - since_ms >= SETTLE_MS ? gs_hlc_from_ms(gs_clocks_now(core) - SETTLE_MS) : 0;
}

/* Returns the greatest clock among the cell's removals (gossip/FORMAT.md), or 0 if it has none. */
static gs_hlc last_removal(const struct gs_volatile_cell *cell) {
    gs_hlc last = 0;
    for (size_t at = GS_VOLATILE_REMOVAL_SIZE; at < cell->removals.length; at += GS_VOLATILE_REMOVAL_SIZE) {
        gs_hlc clock = 0;
        for (size_t i = 0; i < sizeof clock; i++) {
            clock = clock << 8 | cell->removals.bytes[at + i];
        }
        last = clock > last ? clock : last;
    }
    return last;
}

/* Expired aggregates leave half of the capacity to the others, however long a region is unreachable. */
static bool must_keep_removals(const struct gs_core *core, const struct gs_volatile_cell *cell) {
    const struct gs_volatile *all = core->volatiles;
    return all->cells.count <= GS_VOLATILE_AGGREGATES_MAX / 2 && all->bytes <= GS_VOLATILE_BYTES_MAX / 2 &&
           cell->removals.length > GS_VOLATILE_REMOVAL_SIZE && last_removal(cell) > gs_volatile_settled(core);
}

static void keep_removals(struct gs_core *core, struct gs_volatile_cell *cell, struct gs_update *update) {
    if (gs_volatile_has_expired(cell)) {
        cell->until_mono_ms = core->mono_ms + RECHECK_MS;
        return;
    }
    struct gs_buffer removals = cell->removals;
    struct gs_volatile_state expired = {.type = cell->type,
                                        .id = cell->id,
                                        .removals = gs_slice_make(removals.bytes, removals.length),
                                        .left_ms = RECHECK_MS};
    cell->removals = (struct gs_buffer){0};
    gs_volatile_put(core, &expired, update);
    gs_buffer_close(&removals);
}

void gs_volatile_expire(struct gs_core *core, struct gs_update *update) {
    struct gs_volatile *all = core->volatiles;
    free_removed(all);
    while (all->cells.count > 0 && all->due[0]->due_mono_ms <= core->mono_ms) {
        struct gs_volatile_cell *cell = all->due[0];
        if (cell->until_mono_ms <= core->mono_ms && must_keep_removals(core, cell)) {
            keep_removals(core, cell, update);
        } else if (cell->until_mono_ms <= core->mono_ms) {
            report_readers(core, cell, NULL);
            gs_indexes_follow(core, cell->type, cell->id, NULL);
            remove_first(all, update);
        } else {
            cell->due_mono_ms = cell->until_mono_ms;
            heap_sift_down(all, (uint32_t)all->cells.count, cell->place, cell);
        }
    }
}

void gs_volatile_age(struct gs_core *core, uint64_t ms) {
    for (size_t i = 0; i < core->volatiles->cells.count; i++) {
        struct gs_volatile_cell *cell = core->volatiles->due[i];
        cell->due_mono_ms = cell->due_mono_ms > ms ? cell->due_mono_ms - ms : 0;
        cell->until_mono_ms = cell->until_mono_ms > ms ? cell->until_mono_ms - ms : 0;
    }
}

void gs_volatile_etag(const struct gs_volatile_cell *cell, char ret_etag[GS_ETAG_SIZE]) {
    uint8_t stamp[sizeof cell->clock + GS_ORIGIN_SIZE];
    uint8_t hash[16];
    for (size_t i = 0; i < sizeof cell->clock; i++) {
        stamp[i] = (uint8_t)(cell->clock >> 8 * i);
    }
    memcpy(stamp + sizeof cell->clock, cell->origin.bytes, GS_ORIGIN_SIZE);
    gs_hash16("gs-volatile-v1", cell->entry.key.bytes, cell->entry.key.length, stamp, sizeof stamp, hash);
    for (size_t i = 0; i < sizeof hash; i++) {
        static const char digits[] = "0123456789abcdef";
        ret_etag[1 + 2 * i] = digits[hash[i] >> 4];
        ret_etag[2 + 2 * i] = digits[hash[i] & 15];
    }
    ret_etag[0] = ret_etag[GS_ETAG_SIZE - 2] = '"';
    ret_etag[GS_ETAG_SIZE - 1] = '\0';
}

static void write_document(const struct gs_core *core, const struct gs_volatile_cell *cell, struct gs_buffer *out,
                           struct gs_servers_part *ret_part) {
    const struct gs_rules *rules = gs_rules_find(core, cell->type);
    const struct gs_document document = {
        .type = cell->type,
        .id = cell->id,
        .version = cell->version,
        .updated = cell->clock,
        .region = core->origins.self->region,
        .aggregate = cell->aggregate,
        .schema = rules != NULL ? &rules->schema : NULL,
        .is_volatile = true,
        .ret_servers_part = ret_part,
    };
    gs_document_write_open(&document, (struct gs_namer){0}, out);
    gs_json_clock(out, "expiresAt", gs_hlc_from_ms(core->now_ms + (cell->until_mono_ms - core->mono_ms)));
    gs_json_end_object(out);
}

struct gs_view *gs_volatile_view(const struct gs_core *core, const struct gs_volatile_cell *cell, struct gs_slice type,
                                 struct gs_slice id) {
    uint8_t key[GS_CELL_KEY_MAX];
    char etag[GS_ETAG_SIZE] = "";
    struct gs_buffer json = {0};
    struct gs_buffer tag = {0}; /* empty: `etag` */
    uint64_t aliases = 0;
    struct gs_servers_part part = {0};
    bool shown = cell != NULL && exists(cell);
    if (!gs_id_valid(type) || !gs_id_valid(id)) {
        return NULL;
    }
    if (shown) {
        const struct gs_rules *rules = gs_rules_find(core, type);
        aliases = gs_document_aliases(rules != NULL ? &rules->schema : NULL, cell->aggregate);
        gs_volatile_etag(cell, etag);
        write_document(core, cell, &json, &part);
        if (aliases != 0) {
            gs_document_tag(etag, NULL, aliases, &tag);
        }
    }
    struct gs_view *view =
        gs_view_new(gs_cell_key(type, id, key), gs_slice_make(json.bytes, json.length),
                    aliases != 0 ? gs_slice_make(tag.bytes, tag.length) : gs_slice_make(etag, strlen(etag)));
    gs_buffer_close(&tag);
    gs_buffer_close(&json);
    view->exists = shown;
    view->expires_ms = shown ? core->now_ms + (cell->until_mono_ms - core->mono_ms) : 0;
    view->is_volatile = true;
    view->aliases = aliases;
    view->servers_part = part;
    view->version = cell != NULL ? cell->version : 0;
    memcpy(view->etag, etag, sizeof etag);
    return gs_readers_attach(gs_rules_find(core, type), shown ? cell->aggregate : NULL, view);
}

bool gs_volatile_is_counted(const struct gs_core *core) {
    const struct gs_volatile *all = core->volatiles;
    size_t bytes = 0;
    size_t count = 0;
    size_t listed = 0;
    uint64_t change = 0;
    for (const struct gs_volatile_cell *cell = all->oldest; cell != NULL; cell = cell->newer) {
        bool due = cell->place < all->cells.count && all->due[cell->place] == cell &&
                   cell->due_mono_ms <= cell->until_mono_ms &&
                   (cell->place == 0 || all->due[(cell->place - 1) / 2]->due_mono_ms <= cell->due_mono_ms);
        if (!due || cell->change <= change) {
            return false;
        }
        change = cell->change;
        bytes += cell->bytes;
        listed += exists(cell) ? 1 : 0;
        count++;
    }
    return bytes == all->bytes && count == all->cells.count && listed == all->listed.count && change <= all->changes;
}

void gs_volatile_close(struct gs_core *core) {
    struct gs_volatile *all = core->volatiles;
    free_removed(all);
    while (all->oldest != NULL) {
        struct gs_volatile_cell *next = all->oldest->newer;
        gs_aggregate_free(all->oldest->aggregate);
        gs_buffer_close(&all->oldest->sent);
        gs_buffer_close(&all->oldest->removals);
        free(all->oldest);
        all->oldest = next;
    }
    gs_order_close(&all->listed);
    gs_table_close(&all->cells);
    free(all->due);
}
