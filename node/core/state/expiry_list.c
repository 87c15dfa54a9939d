/* The facts about expiry that a snapshot's states do not show. An entry has an aggregate's hash and a time. */
#include "gossip/bytes.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/merge.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"
#include "node/core/state/expiry_tombstones.h"
#include "node/core/state/private.h"
#include "node/model/manifest.h"

#include <stdlib.h>
#include <string.h>

enum { HASH_BYTES = 8, ENTRY_BYTES = 16, LIST_BYTES_MAX = 1000000 * ENTRY_BYTES /* fits into a metadata file */ };

static int compare(const void *a, const void *b) {
    return memcmp(a, b, HASH_BYTES);
}

/* The hash includes a version: that of the remains, 0 for an expiry time, or this one for a reused id. */
#define REPLACED UINT64_MAX

/* This entry says that all members announced expiries when this region was suspended. */
static const uint8_t level_entry[ENTRY_BYTES];

enum { ANNOUNCING_LEVEL = 33 };

/* This reads the stored declarations, because the suspension may have begun under a release before 0.7. */
static bool did_all_announce(const struct gs_core *core) {
    struct gs_buffer value = {0};
    bool did = true;
    for (uint32_t i = 0; i < core->config.trust->count && did; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (gs_joining_counts(core, trusted) ||
            memcmp(&trusted->key, &core->config.keys.public_key, sizeof trusted->key) == 0) {
            const struct gs_slice level = gs_member_field(core, &trusted->key, "reads", &value);
            struct gs_reader reader;
            gs_reader_init(&reader, level.bytes, level.length);
            did = gs_read_uint(&reader) >= ANNOUNCING_LEVEL;
        }
    }
    gs_buffer_close(&value);
    return did;
}

static void write_entry(const struct gs_cell *cell, uint64_t version, uint64_t ms, struct gs_buffer *out) {
    uint8_t entry[ENTRY_BYTES];
    gs_put_be(entry, gs_manifest_term(gs_cell_type(cell), gs_cell_id(cell), version, 0), 8);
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

static bool is_stored(const struct gs_core *core, const struct gs_tombstone *tombstone) {
    return tombstone->end_count > 0 &&
           gs_vector_seq(&core->log.stored, &tombstone->ends[0].origin) >= tombstone->ends[0].seq;
}

void gs_expiry_list_write(const struct gs_core *core, bool remains, struct gs_buffer *out) {
    const struct gs_table *cells = &core->cells.table;
    for (struct gs_table_entry *it = NULL; out->length < LIST_BYTES_MAX && (it = gs_table_next(cells, it)) != NULL;) {
        const struct gs_cell *cell = (const struct gs_cell *)it;
        const struct gs_tombstone *tombstone =
            cell->has_tombstone ? (const void *)gs_table_find(&core->expiries->tombstones.table, it->key) : NULL;
        /* A deletion in the open commit never reaches a log that is set aside. */
        const bool has_passed = cell->expired || (tombstone != NULL && cell->last_group > core->log.stored_group &&
                                                  !is_stored(core, tombstone));
        if (remains && tombstone != NULL && tombstone->replaced != 0) {
            write_entry(cell, REPLACED, 0, out);
        }
        if (remains ? cell->expired && cell->expiry == 0 : (has_passed || cell->expiry != 0) && !is_known(core, cell)) {
            write_entry(cell, remains ? cell->version : 0, has_passed ? 0 : gs_expiry_upcoming_ms(core, cell), out);
        }
    }
}

int gs_expiry_list_save(struct gs_core *core, struct gs_update *update) {
    struct gs_buffer times = {0};
    const struct gs_buffer *known = &core->expiries->list;
    if (gs_merge_is_pending(core)) {
        gs_buffer_append(&times, known->bytes, known->length < LIST_BYTES_MAX ? known->length : LIST_BYTES_MAX);
    }
    gs_expiry_list_write(core, false, &times);
    if (times.length > 0 && !(gs_merge_is_pending(core) && known->length > 0) && did_all_announce(core)) {
        gs_buffer_append(&times, level_entry, sizeof level_entry);
    }
    return gs_update_note(update, GS_NOTE_EXPIRING, &times);
}

int gs_expiry_list_review(struct gs_core *core) {
    const bool is_outdated = core->expiries->list.length > 0 && !gs_merge_is_pending(core);
    return is_outdated ? gs_update_note(&core->later, GS_NOTE_EXPIRING, &(struct gs_buffer){0}) : 0;
}

int gs_expiry_list_recover(struct gs_core *core, const char *name, struct gs_slice bytes) {
    struct gs_buffer *list = &core->expiries->list;
    if (strcmp(name, GS_NOTE_EXPIRING) == 0 || strcmp(name, GS_NOTE_REMAINS) == 0) {
        if (bytes.length % ENTRY_BYTES != 0) {
            return GS_EFORMAT;
        }
        gs_buffer_append(list, bytes.bytes, bytes.length);
        if (list->length > 0) {
            qsort(list->bytes, list->length / ENTRY_BYTES, ENTRY_BYTES, compare);
        }
    }
    return list->failed;
}

uint64_t gs_expiry_list_find(const struct gs_core *core, const struct gs_cell *cell, bool remains) {
    const struct gs_buffer *list = &core->expiries->list;
    const uint8_t *entry = find_entry(list, cell, remains ? cell->version : 0);
    return entry != NULL ? gs_get_be(entry + HASH_BYTES, 8) : remains || list->length < LIST_BYTES_MAX ? UINT64_MAX : 0;
}

bool gs_expiry_list_has_announcements(const struct gs_core *core) {
    const struct gs_buffer *list = &core->expiries->list;
    return list->length > 0 && compare(list->bytes, level_entry) == 0;
}

bool gs_expiry_list_is_replaced(const struct gs_core *core, const struct gs_cell *cell) {
    return find_entry(&core->expiries->list, cell, REPLACED) != NULL;
}
