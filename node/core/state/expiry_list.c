/* The facts about expiry that the states do not show. An entry has an aggregate's hash and a time. */
#include "gossip/bytes.h"
#include "node/core/closing/closing.h"
#include "node/core/exchange/update.h"
#include "node/core/log/keeping.h"
#include "node/core/merge/lost_writes.h"
#include "node/core/merge/merge.h"
#include "node/core/replica.h"
#include "node/core/state/private.h"
#include "node/model/event_types.h"
#include "node/model/manifest.h"
#include "node/model/render/event_changes.h"

#include <globalstate/json.h>

#include <stdlib.h>
#include <string.h>

enum { HASH_BYTES = 8, ENTRY_BYTES = 16, LIST_BYTES_MAX = 1000000 * ENTRY_BYTES /* fits into a metadata file */ };

static int compare(const void *a, const void *b) {
    return memcmp(a, b, HASH_BYTES);
}

/* The hash includes a version: that of the remains, 0 for an expiry time, or this one for a deletion. */
#define DELETED (UINT64_MAX - 1)

#define OLD_DELETIONS_NOTE "expired-before-merge"

static void write_entry(struct gs_slice key, uint64_t version, uint64_t ms, struct gs_buffer *out) {
    struct gs_slice type = {0};
    struct gs_slice id = {0};
    (void)gs_name_split(key, &type, &id);
    uint8_t entry[ENTRY_BYTES];
    gs_put_be(entry, gs_manifest_term(type, id, version, 0), 8);
    gs_put_be(entry + HASH_BYTES, ms, 8);
    gs_buffer_append(out, entry, sizeof entry);
}

static const uint8_t *find_entry(const struct gs_buffer *list, const struct gs_cell *cell, uint64_t version) {
    uint8_t hash[HASH_BYTES];
    if (list->length == 0) {
        return NULL;
    }
    gs_put_be(hash, gs_manifest_term(gs_cell_type(cell), gs_cell_id(cell), version, 0), 8);
    return bsearch(hash, list->bytes, list->length / ENTRY_BYTES, ENTRY_BYTES, compare);
}

/* The states no longer show the times that an unfinished merge needs, so a second cut keeps them. */
static bool is_known(const struct gs_core *core, const struct gs_cell *cell) {
    return gs_merge_is_pending(core) && gs_expiry_list_find(core, cell, false) != UINT64_MAX;
}

void gs_expiry_list_write(const struct gs_core *core, bool remains, struct gs_buffer *out) {
    const struct gs_table *cells = &core->cells.table;
    for (struct gs_table_entry *it = NULL; out->length < LIST_BYTES_MAX && (it = gs_table_next(cells, it)) != NULL;) {
        const struct gs_cell *cell = (const struct gs_cell *)it;
        if (remains ? cell->expired && cell->expiry == 0
                    : (cell->expired || cell->expiry != 0) && !is_known(core, cell)) {
            write_entry(cell->entry.key, remains ? cell->version : 0, gs_expiry_upcoming_ms(core, cell), out);
        }
    }
}

void gs_expiry_list_save(struct gs_core *core, struct gs_update *update) {
    struct gs_buffer times = {0};
    const struct gs_buffer *known = &core->expiries->list;
    if (gs_merge_is_pending(core)) {
        gs_buffer_append(&times, known->bytes, known->length < LIST_BYTES_MAX ? known->length : LIST_BYTES_MAX);
    }
    gs_expiry_list_write(core, false, &times);
    gs_update_note(update, GS_NOTE_EXPIRING, &times);
}

void gs_expiry_list_review(struct gs_core *core) {
    const bool is_outdated = core->expiries->list.length > 0 && !gs_merge_is_pending(core);
    if (is_outdated) {
        gs_update_note(&core->later, GS_NOTE_EXPIRING, &(struct gs_buffer){0});
        gs_update_note(&core->later, OLD_DELETIONS_NOTE, &(struct gs_buffer){0});
    }
}

/* This code exists only for old data: it reads the deletions that releases up to 0.8 have noted for a merge, and
 * runs at a start that finds their note. Each has a key, its number of ends, two events, the ends unless there are
 * more than eight, and perhaps a timestamp. An event is an origin and a seq. */
static int read_old_deletions(struct gs_slice bytes, struct gs_buffer *list) {
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    reader.nodes_left = UINT32_MAX;
    while (reader.error == 0 && reader.at != reader.end) {
        const struct gs_slice key = gs_read_bin(&reader, SIZE_MAX);
        const uint32_t ends = gs_read_u32(&reader, 9);
        for (uint32_t left = 2 * (2 + (ends > 8 ? 1 : ends)); left > 0; left--) {
            (void)gs_skip_value(&reader);
        }
        const struct gs_slice rest = gs_slice_make(reader.at, (size_t)(reader.end - reader.at));
        if (reader.error == 0 && rest.length > 0 && gs_value_kind(rest) == GS_KIND_INT) {
            (void)gs_read_uint(&reader);
        }
        if (reader.error == 0 && ends > 0) {
            write_entry(key, DELETED, 0, list);
        }
    }
    return reader.error;
}

int gs_expiry_list_recover(struct gs_core *core, const char *name, struct gs_slice bytes) {
    struct gs_buffer *list = &core->expiries->list;
    const size_t known = list->length;
    int error = strcmp(name, OLD_DELETIONS_NOTE) == 0 ? read_old_deletions(bytes, list) : 0;
    if (strcmp(name, GS_NOTE_EXPIRING) == 0 || strcmp(name, GS_NOTE_REMAINS) == 0) {
        error = bytes.length % ENTRY_BYTES != 0 ? GS_EFORMAT : 0;
        gs_buffer_append(list, bytes.bytes, error == 0 ? bytes.length : 0);
    }
    if (list->length > known) {
        qsort(list->bytes, list->length / ENTRY_BYTES, ENTRY_BYTES, compare);
    }
    return error;
}

uint64_t gs_expiry_list_find(const struct gs_core *core, const struct gs_cell *cell, bool remains) {
    const struct gs_buffer *list = &core->expiries->list;
    const uint8_t *entry = find_entry(list, cell, remains ? cell->version : 0);
    return entry != NULL ? gs_get_be(entry + HASH_BYTES, 8) : remains || list->length < LIST_BYTES_MAX ? UINT64_MAX : 0;
}

/* Only a deletion that follows the closing can lack the lost events. The note has those before the checkpoint. */
void gs_expiry_list_notice(struct gs_core *core, const struct gs_cell *cell, const struct gs_event *event) {
    const gs_origin *writer = gs_lost_write_find_writer(core, cell);
    struct gs_buffer *list = &core->expiries->list;
    uint8_t entry[ENTRY_BYTES];
    if (writer == NULL || !gs_event_type_has(event->event_type, GS_EVENTS_EXPIRE) || gs_event_announces_expiry(event) ||
        gs_closing_find(core, writer) == NULL || core->log.position < gs_keep_restored_position(core) ||
        gs_expiry_list_is_deleted(core, cell)) {
        return;
    }
    write_entry(cell->entry.key, DELETED, 0, list);
    uint8_t *const last = list->bytes + list->length - ENTRY_BYTES;
    uint8_t *place = list->bytes;
    memcpy(entry, last, ENTRY_BYTES);
    for (size_t count = list->length / ENTRY_BYTES - 1; count > 0;) {
        const bool is_later = compare(place + count / 2 * ENTRY_BYTES, entry) < 0;
        place += is_later ? (count / 2 + 1) * ENTRY_BYTES : 0;
        count = is_later ? count - count / 2 - 1 : count / 2;
    }
    memmove(place + ENTRY_BYTES, place, (size_t)(last - place));
    memcpy(place, entry, ENTRY_BYTES);
    core->expiries->is_list_unsaved = true;
}

bool gs_expiry_list_is_deleted(const struct gs_core *core, const struct gs_cell *cell) {
    return find_entry(&core->expiries->list, cell, DELETED) != NULL;
}

void gs_expiry_list_keep(struct gs_core *core, struct gs_update *update) {
    struct gs_buffer copy = {0};
    if (!core->expiries->is_list_unsaved || !gs_merge_is_pending(core)) {
        return;
    }
    core->expiries->is_list_unsaved = false;
    gs_buffer_append(&copy, core->expiries->list.bytes, core->expiries->list.length);
    gs_update_note(update, GS_NOTE_EXPIRING, &copy);
}
