/* The quarantine: validly signed batches whose turn has come and which must not be applied, yet or at all. At most one
 * an origin: what follows it is not taken meanwhile, what depends on it waits in the causal queue, other origins go on.
 * Each is kept with its reason, in memory and as a note, so that a person can look at it.
 *
 * A batch that is ahead of its time (clocks.h) is tried again when it is due, or when its region stands by it; one that
 * spends rights which its origin does not hold, when rights have moved (rights.c). One with a releasable reason is also
 * tried once the log says that an operator has released it: an event that sets /released of gs.quarantine/ID. So a
 * release travels like any other write, and every node comes to the same. It counts once it is stored: a batch that was
 * released then stands behind its release in every log, and recovery finds them in that order. */
#include "node/core/receive/held.h"
#include "node/base/assertion.h"
#include "node/base/items.h"
#include "node/core/closing/closing.h"
#include "node/core/exchange/update.h"
#include "node/core/origins/registry.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/private.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/strip.h"

#include <globalstate/json.h>

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { NOTE_VERSION = 1 };

static const char note_prefix[] = "held-";

static void make_id(const gs_hash *hash, char ret_id[GS_HELD_ID_SIZE]) {
    sodium_bin2hex(ret_id, GS_HELD_ID_SIZE, hash->bytes, (GS_HELD_ID_SIZE - 1) / 2);
}

static void make_note_name(const struct gs_held *held, char ret_name[GS_NOTE_NAME_MAX + 1]) {
    memcpy(ret_name, note_prefix, sizeof note_prefix - 1);
    memcpy(ret_name + sizeof note_prefix - 1, held->id, sizeof held->id);
}

bool gs_held_releasable(int reason) {
    return !gs_held_is_unreadable(reason) && reason != GS_EOVERCLAIM && reason != GS_EENDED && reason != GS_ECLOSING;
}

bool gs_held_is_unreadable(int reason) {
    return reason == GS_EFORMAT || reason == GS_ETOOBIG || reason == GS_EVERSION;
}

bool gs_held_is_released(const struct gs_core *core, const gs_hash *hash) {
    char id[GS_HELD_ID_SIZE];
    make_id(hash, id);
    const struct gs_cell *cell = gs_cell_find(core, gs_characters_of(GS_QUARANTINE_TYPE), gs_characters_of(id));
    if (cell == NULL || (!core->mode.recovering && cell->last_group > core->log.stored_group)) {
        return false;
    }
    struct gs_buffer value = {0};
    gs_aggregate_write_value(cell->aggregate, &value);
    bool released = gs_item_is_true(gs_map_get(gs_contents_of(&value), "released"));
    gs_buffer_close(&value);
    return released;
}

bool gs_held_is_next(const struct gs_core *core, const struct gs_held *held) {
    return held->first_seq == gs_vector_seq(&core->origins.applied, &held->origin) + 1;
}

const struct gs_held *gs_held_find(const struct gs_core *core, const gs_origin *origin) {
    for (const struct gs_held *held = core->quarantine->oldest; held != NULL; held = held->next) {
        if (gs_origin_equal(&held->origin, origin) && gs_held_is_next(core, held)) {
            return held;
        }
    }
    return NULL;
}

static struct gs_held *new_held(const struct gs_batch_head *head, struct gs_slice record, int reason, uint64_t now_ms) {
    struct gs_held *held = malloc(sizeof *held + record.length);
    *held = (struct gs_held){
        .origin = head->origin,
        .first_seq = head->first_seq,
        .last_seq = gs_batch_last_seq(head),
        .clock_last = head->clock_last,
        .reason = reason,
        .held_ms = now_ms,
        .length = record.length,
    };
    make_id(&head->hash, held->id);
    memcpy(held->record, record.bytes, record.length);
    return held;
}

/* Returns the link that points to the batch. */
static struct gs_held **add(struct gs_core *core, struct gs_held *held) {
    struct gs_held **link = &core->quarantine->oldest;
    while (*link != NULL) {
        link = &(*link)->next;
    }
    *link = held;
    core->stats.held++;
    core->quarantine->bytes += sizeof *held + held->length;
    return link;
}

/* [version, reason, held, record] */
static void keep_note(struct gs_core *core, const struct gs_held *held) {
    char name[GS_NOTE_NAME_MAX + 1];
    struct gs_buffer bytes = {0};
    make_note_name(held, name);
    gs_write_array(&bytes, 4);
    gs_write_uint(&bytes, NOTE_VERSION);
    gs_write_int(&bytes, held->reason);
    gs_write_uint(&bytes, held->held_ms);
    gs_write_bin(&bytes, held->record, held->length);
    gs_update_note(&core->later, name, &bytes);
}

/* Replaces the batch at `*link` if it has erased data. */
static void strip(struct gs_core *core, struct gs_held **link, bool *ret_changed) {
    struct gs_held *old = *link;
    struct gs_buffer record = {0};
    gs_strip_with_subjects(core, gs_slice_make(old->record, old->length), &record, ret_changed);
    if (*ret_changed) {
        struct gs_held *held = malloc(sizeof *held + record.length);
        *held = *old;
        held->length = record.length;
        memcpy(held->record, record.bytes, record.length);
        core->quarantine->bytes = core->quarantine->bytes - old->length + held->length;
        *link = held;
        free(old);
    }
    gs_buffer_close(&record);
}

void gs_held_strip(struct gs_core *core) {
    for (struct gs_held **link = &core->quarantine->oldest; *link != NULL; link = &(*link)->next) {
        bool changed = false;
        strip(core, link, &changed);
        if (changed) {
            keep_note(core, *link);
        }
    }
}

void gs_held_put(struct gs_core *core, const struct gs_batch_head *head, struct gs_slice record, int reason) {
    const struct gs_held *known = gs_held_find(core, &head->origin);
    if (known != NULL && known->first_seq == head->first_seq) {
        core->stats.batches_duplicate++;
        return;
    }
    core->stats.batches_held++;
    if (core->stats.held >= GS_CORE_HELD_MAX ||
        core->quarantine->bytes + sizeof *known + record.length > GS_CORE_HELD_BYTES_MAX) {
        return; /* it is met again when there is room */
    }
    struct gs_held *held = new_held(head, record, reason, core->now_ms);
    held->rights_moves = core->quarantine->rights_moves;
    struct gs_held **link = add(core, held);
    bool changed = false;
    strip(core, link, &changed);
    keep_note(core, *link);
}

void gs_held_remove(struct gs_core *core, struct gs_held **link) {
    GS_ASSERT(*link != NULL);
    struct gs_held *held = *link;
    char name[GS_NOTE_NAME_MAX + 1];
    struct gs_buffer nothing = {0};
    make_note_name(held, name);
    *link = held->next;
    core->stats.held--;
    core->quarantine->bytes -= sizeof *held + held->length;
    free(held);
    gs_update_note(&core->later, name, &nothing);
}

bool gs_held_read_head(const struct gs_held *held, struct gs_batch_head *ret_head) {
    return gs_record_parse_head(gs_slice_make(held->record, held->length), NULL, ret_head) == 0;
}

/* A held batch of an earlier run. Whether it still is in the way is seen after the log was recovered. */
int gs_held_recover(struct gs_core *core, const char *name, struct gs_slice bytes) {
    struct gs_reader reader;
    struct gs_batch_head head;
    struct gs_origin_state *origin = NULL;
    if (strncmp(name, note_prefix, sizeof note_prefix - 1) != 0) {
        return 0;
    }
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    gs_read_array_exact(&reader, 4);
    uint32_t version = gs_read_u32(&reader, UINT32_MAX);
    int64_t reason = gs_read_int(&reader);
    uint64_t held_ms = gs_read_uint(&reader);
    struct gs_slice encoded = gs_read_bin(&reader, GS_RECORD_BYTES_MAX);
    /* The program that could not read a batch may have been older than this one. */
    const bool is_usable = gs_reader_finish(&reader) == 0 && version == NOTE_VERSION && reason < 0 &&
                           reason >= INT16_MIN && !gs_held_is_unreadable((int)reason) &&
                           gs_record_parse_head(encoded, NULL, &head) == 0 && core->stats.held < GS_CORE_HELD_MAX;
    int error = is_usable ? gs_registry_resolve(core, &head, &origin) : GS_EFORMAT;
    error = error != 0 ? error : gs_batch_verify(&head, &origin->key);
    if (error != 0) { /* Whoever has the batch sends it again. No erasure would reach a note that stayed. */
        gs_update_note(&core->later, name, &(struct gs_buffer){0});
        return 0;
    }
    struct gs_held *held = new_held(&head, encoded, (int)reason, held_ms);
    (void)add(core, held);
    return 0;
}

static bool has_ended(const struct gs_core *core, const struct gs_held *held) {
    struct gs_batch_head head;
    return gs_held_read_head(held, &head) && gs_closing_takes(core, &head) == GS_EENDED;
}

void gs_held_revalidate(struct gs_core *core) {
    for (struct gs_held *held = core->quarantine->oldest; held != NULL; held = held->next) {
        held->must_revalidate = held->reason == GS_EOVERCLAIM || held->reason == GS_EOVERSPENT;
    }
}

/* A closing that made this node cut its log may depend on events that the node had not stored yet. The catch-up would
 * skip its origin if it stayed in quarantine. */
static bool is_premature_closing(const struct gs_core *core, const struct gs_held *held) {
    struct gs_batch_head head;
    return held->reason == GS_ECLOSING && gs_held_read_head(held, &head) && !gs_causal_ready(core, &head);
}

void gs_held_start(struct gs_core *core) {
    gs_held_revalidate(core);
    for (struct gs_held **link = &core->quarantine->oldest; *link != NULL;) {
        if (((*link)->reason == GS_EENDED && !has_ended(core, *link)) || is_premature_closing(core, *link)) {
            gs_held_remove(core, link); /* whoever has the batch sends it again */
        } else {
            link = &(*link)->next;
        }
    }
}

void gs_held_close(struct gs_core *core) {
    while (core->quarantine->oldest != NULL) {
        struct gs_held *held = core->quarantine->oldest;
        core->quarantine->oldest = held->next;
        free(held);
    }
}
