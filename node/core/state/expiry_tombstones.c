#include "node/core/state/expiry_tombstones.h"

#include "node/core/closing/closing.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/lost_writes.h"
#include "node/core/home/home.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/private.h"

#include <globalstate/expiry.h>
#include <globalstate/json.h>
#include <globalstate/rights.h>

#include <stdlib.h>
#include <string.h>

enum {
    PRUNE_MS = 1000,
    PRUNE_MAX = 8192, /* tombstones at a time */
    SAVED_BYTES_MAX = 8 * 1024 * 1024
};

static bool is_awaited(const struct gs_core *core, const struct gs_cell *cell) {
    return gs_lost_write_is_awaited(core, gs_cell_type(cell), gs_cell_id(cell));
}

struct gs_tombstone *gs_tombstone_find(const struct gs_core *core, const struct gs_cell *cell) {
    return cell->has_tombstone
               ? (struct gs_tombstone *)gs_table_find(&core->expiries->tombstones.table, cell->entry.key)
               : NULL;
}

void gs_tombstone_clear_late(struct gs_tombstone *tombstone) {
    gs_aggregate_free(tombstone->late);
    tombstone->late = NULL;
}

void gs_tombstone_queue(struct gs_core *core, struct gs_tombstone *tombstone) {
    struct gs_tombstones *all = &core->expiries->tombstones;
    if (!tombstone->is_queued) {
        tombstone->is_queued = true;
        tombstone->next_queued = all->queued;
        all->queued = tombstone;
    }
}

void gs_tombstones_dequeue(struct gs_core *core) {
    struct gs_tombstones *all = &core->expiries->tombstones;
    struct gs_tombstone *first = all->queued;
    all->queued = first->next_queued;
    first->is_queued = false;
    gs_tombstone_clear_late(first);
    if (first->grants.count > 0 && !first->is_waiting) {
        first->is_waiting = true;
        first->next_waiting = all->waiting;
        all->waiting = first;
    }
}

/* The pause grows with the number of tombstones, which bounds their share of the core's time. */
void gs_tombstones_retry(struct gs_core *core) {
    struct gs_tombstones *all = &core->expiries->tombstones;
    if (core->mono_ms < all->retry_mono_ms) {
        return;
    }
    for (all->retry_mono_ms = core->mono_ms; all->waiting != NULL; all->waiting = all->waiting->next_waiting) {
        all->waiting->is_waiting = false;
        all->retry_mono_ms += all->waiting->next_waiting != NULL;
        gs_tombstone_queue(core, all->waiting);
    }
}

static bool has_work(const struct gs_tombstone *tombstone) {
    return tombstone->is_queued || tombstone->is_waiting;
}

static void drop_oldest(struct gs_tombstones *all) {
    struct gs_tombstone *oldest = all->oldest;
    all->oldest = oldest->newer;
    all->newest = all->oldest != NULL ? all->newest : NULL;
    all->has_changed = true;
    oldest->cell->has_tombstone = false;
    gs_table_remove(&all->table, &oldest->entry);
    gs_tombstone_clear_late(oldest);
    gs_late_grants_clear(&oldest->grants);
    free(oldest);
}

/* Finds or adds the tombstone of `cell`, which the caller then changes. It is NULL if the table is full. */
static int open_tombstone(struct gs_core *core, struct gs_cell *cell, struct gs_tombstone **ret_tombstone) {
    struct gs_tombstones *all = &core->expiries->tombstones;
    if (all->table.count == GS_TOMBSTONES_MAX && !has_work(all->oldest)) {
        drop_oldest(all);
    }
    all->has_changed = true;
    *ret_tombstone = gs_tombstone_find(core, cell);
    if (*ret_tombstone != NULL || all->table.count == GS_TOMBSTONES_MAX) {
        return 0;
    }
    struct gs_tombstone *tombstone = calloc(1, sizeof *tombstone);
    if (tombstone == NULL) {
        return GS_ENOMEM;
    }
    tombstone->entry.key = cell->entry.key;
    tombstone->cell = cell;
    memcpy(all->table.secret, core->cells.table.secret, sizeof all->table.secret);
    if (gs_table_insert(&all->table, &tombstone->entry) != 0) {
        free(tombstone);
        return GS_ENOMEM;
    }
    *(all->newest != NULL ? &all->newest->newer : &all->oldest) = tombstone;
    all->newest = *ret_tombstone = tombstone;
    cell->has_tombstone = true;
    return 0;
}

int gs_tombstone_add(struct gs_core *core, struct gs_cell *cell, const struct gs_expiry *expiry,
                     const struct gs_delta *deletion, bool is_early) {
    struct gs_tombstone *tombstone = NULL;
    const bool is_needed = gs_home_step_of(core, gs_cell_type(cell)) < GS_HOME_STOPS && !expiry->is_left;
    const int error = is_needed ? open_tombstone(core, cell, &tombstone) : 0;
    if (tombstone != NULL) {
        tombstone->set = (struct gs_tombstone_event){expiry->set.origin, expiry->set.at.seq};
        tombstone->own_set = tombstone->own_set.seq > 0 && is_awaited(core, cell) ? tombstone->own_set : tombstone->set;
        tombstone->ends[0] = (struct gs_tombstone_event){deletion->origin, deletion->seq};
        tombstone->replaced = is_early ? deletion->clock : 0;
        tombstone->set_clock = expiry->clock;
        gs_late_grants_clear(&tombstone->grants); /* this deletion ends the whole counter */
        tombstone->end_count = 1;
    }
    return error;
}

int gs_tombstone_prepare(struct gs_core *core, struct gs_cell *cell, const struct gs_expiry *expiry,
                         const struct gs_delta *delta) {
    struct gs_tombstone *tombstone = gs_tombstone_find(core, cell);
    if (tombstone != NULL ? tombstone->end_count > 0 : expiry == NULL || !gs_delta_changes_expiry(delta)) {
        return 0;
    }
    const int error = open_tombstone(core, cell, &tombstone);
    if (tombstone != NULL && (expiry == NULL || tombstone->own_set.seq == 0)) {
        tombstone->own_set = expiry != NULL ? (struct gs_tombstone_event){expiry->set.origin, expiry->set.at.seq}
                                            : (struct gs_tombstone_event){0};
    }
    return error;
}

void gs_tombstone_add_end(struct gs_core *core, struct gs_tombstone *tombstone, const struct gs_delta *delta) {
    for (uint32_t i = 0; i < tombstone->end_count && i < GS_TOMBSTONE_ENDS_MAX; i++) {
        if (gs_origin_equal(&tombstone->ends[i].origin, &delta->origin)) {
            return; /* a writer that has applied this event has applied the origin's earlier one */
        }
    }
    if (tombstone->end_count < GS_TOMBSTONE_ENDS_MAX) {
        tombstone->ends[tombstone->end_count] = (struct gs_tombstone_event){delta->origin, delta->seq};
    }
    tombstone->end_count += tombstone->end_count <= GS_TOMBSTONE_ENDS_MAX ? 1 : 0;
    core->expiries->tombstones.has_changed = true;
}

/* A transfer may have brought rights of the successor, although the holder has never confirmed the deletion. */
int64_t gs_tombstone_late_rights(const struct gs_core *core, const struct gs_cell *cell, const struct gs_path *path,
                                 const struct gs_rights_holder *share) {
    const struct gs_tombstone *tombstone = gs_tombstone_find(core, cell);
    const struct gs_origin_state *holder = gs_registry_find(core, &share->origin);
    if (tombstone == NULL || tombstone->replaced == 0 || tombstone->end_count > GS_TOMBSTONE_ENDS_MAX ||
        holder == NULL) {
        return 0;
    }
    for (const struct gs_tombstone_event *end = tombstone->ends; end < tombstone->ends + tombstone->end_count; end++) {
        if (gs_origin_equal(&end->origin, &share->origin) ||
            gs_vector_seq(&holder->witnessed, &end->origin) >= end->seq) {
            return 0;
        }
    }
    const struct gs_context *context = gs_aggregate_context(cell->aggregate);
    int64_t amount = share->rights;
    for (uint32_t i = 0; i < context->count && amount > 0; i++) {
        const gs_origin *from = &context->entries[i].origin;
        if (!gs_origin_equal(from, &share->origin)) {
            amount -= gs_aggregate_rights_given(cell->aggregate, path, from, &share->origin);
        }
    }
    return amount > 0 ? amount : 0;
}

static void rotate(struct gs_tombstones *all) {
    struct gs_tombstone *oldest = all->oldest;
    all->newest->newer = oldest;
    all->newest = oldest;
    all->oldest = oldest->newer;
    oldest->newer = NULL;
}

/* No write that is concurrent with a causally stable deletion can arrive any more, except from a pending merge. */
int gs_tombstones_prune(struct gs_core *core) {
    struct gs_tombstones *all = &core->expiries->tombstones;
    struct gs_vector stable = {0};
    if (all->oldest == NULL || core->mono_ms < all->prune_mono_ms) {
        return 0;
    }
    all->prune_mono_ms = core->mono_ms + PRUNE_MS;
    const int error = gs_stable_vector(core, &stable);
    const bool keeps_reuses = gs_takeover_is_pending(core) || gs_expiry_any_member_is_merging(core);
    const size_t limit = all->table.count < PRUNE_MAX ? all->table.count : PRUNE_MAX;
    for (size_t i = 0; error == 0 && i < limit && all->oldest != NULL && !has_work(all->oldest); i++) {
        if (gs_vector_seq(&stable, &all->oldest->ends[0].origin) < all->oldest->ends[0].seq) {
            break;
        }
        if (is_awaited(core, all->oldest->cell) || (keeps_reuses && all->oldest->replaced != 0)) {
            rotate(all);
        } else {
            drop_oldest(all);
        }
    }
    gs_vector_close(&stable);
    return error;
}

static void write_event(const struct gs_tombstone_event *event, struct gs_buffer *out) {
    gs_write_bin(out, event->origin.bytes, GS_ORIGIN_SIZE);
    gs_write_uint(out, event->seq);
}

static struct gs_tombstone_event read_event(struct gs_reader *reader) {
    struct gs_tombstone_event event = {0};
    gs_read_bin_exact(reader, event.origin.bytes, GS_ORIGIN_SIZE);
    event.seq = gs_read_uint(reader);
    return event;
}

static uint32_t count_saved_ends(uint32_t end_count) {
    return end_count > GS_TOMBSTONE_ENDS_MAX ? 1 : end_count;
}

/* For each tombstone, the file has its key, `end_count`, `set`, `own_set`, `ends`, and `replaced` unless it is 0. */
int gs_tombstones_save(struct gs_core *core, struct gs_update *update) {
    struct gs_tombstones *all = &core->expiries->tombstones;
    struct gs_buffer note = {0};
    if (!all->has_changed) {
        return 0;
    }
    for (const struct gs_tombstone *it = all->oldest; it != NULL && note.length < SAVED_BYTES_MAX; it = it->newer) {
        if (it->replaced != 0 || is_awaited(core, it->cell)) {
            gs_write_bin(&note, it->entry.key.bytes, it->entry.key.length);
            gs_write_uint(&note, it->end_count);
            write_event(&it->set, &note);
            write_event(&it->own_set, &note);
            for (uint32_t i = 0; i < count_saved_ends(it->end_count); i++) {
                write_event(&it->ends[i], &note);
            }
            if (it->replaced != 0) {
                gs_write_uint(&note, it->replaced);
            }
        }
    }
    const bool was_saved = all->is_saved;
    all->has_changed = false;
    all->is_saved = note.length > 0;
    return all->is_saved || was_saved ? gs_update_note(update, GS_NOTE_TOMBSTONES, &note) : note.failed;
}

/* Returns the tombstone's key. */
static struct gs_slice read_saved(struct gs_reader *reader, struct gs_tombstone *ret_saved) {
    const struct gs_slice key = gs_read_bin(reader, SIZE_MAX);
    *ret_saved = (struct gs_tombstone){.end_count = gs_read_u32(reader, GS_TOMBSTONE_ENDS_MAX + 1)};
    ret_saved->set = read_event(reader);
    ret_saved->own_set = read_event(reader);
    for (uint32_t i = 0; i < count_saved_ends(ret_saved->end_count); i++) {
        ret_saved->ends[i] = read_event(reader);
    }
    const struct gs_slice rest = gs_slice_make(reader->at, (size_t)(reader->end - reader->at));
    if (reader->error == 0 && rest.length > 0 && gs_value_kind(rest) == GS_KIND_INT) {
        ret_saved->replaced = gs_read_uint(reader);
    }
    return key;
}

int gs_tombstones_recover(struct gs_core *core, struct gs_slice bytes) {
    struct gs_tombstones *all = &core->expiries->tombstones;
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    reader.nodes_left = UINT32_MAX;
    while (reader.error == 0 && reader.at != reader.end) {
        (void)read_saved(&reader, &(struct gs_tombstone){0});
    }
    all->is_saved = all->has_changed = true;
    gs_buffer_append(&all->recovered, bytes.bytes, bytes.length);
    return reader.error != 0 ? reader.error : all->recovered.failed;
}

int gs_tombstones_restore(struct gs_core *core) {
    struct gs_buffer *bytes = &core->expiries->tombstones.recovered;
    struct gs_reader reader;
    int error = 0;
    if (bytes->length == 0) {
        return 0;
    }
    gs_reader_init(&reader, bytes->bytes, bytes->length);
    reader.nodes_left = UINT32_MAX;
    while (error == 0 && reader.error == 0 && reader.at != reader.end) {
        struct gs_tombstone saved;
        struct gs_cell *cell = (struct gs_cell *)gs_table_find(&core->cells.table, read_saved(&reader, &saved));
        struct gs_tombstone *tombstone = NULL;
        if (reader.error == 0 && cell != NULL && cell->version > 0 && (saved.replaced != 0 || is_awaited(core, cell))) {
            error = open_tombstone(core, cell, &tombstone);
        }
        if (tombstone != NULL) {
            tombstone->end_count = saved.end_count;
            tombstone->set = saved.set;
            tombstone->replaced = saved.replaced;
            tombstone->own_set = saved.own_set;
            memcpy(tombstone->ends, saved.ends, sizeof saved.ends);
        }
    }
    gs_buffer_close(bytes);
    return error;
}

void gs_tombstones_close(struct gs_core *core) {
    struct gs_tombstones *all = &core->expiries->tombstones;
    while (all->oldest != NULL) {
        drop_oldest(all);
    }
    gs_table_close(&all->table);
    gs_buffer_close(&all->recovered);
}
