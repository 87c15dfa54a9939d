/* The states that are the remains of an expiry, which a snapshot does not show. An entry has a hash of an aggregate's
 * name and version, followed by as many zero bytes. */
#include "gossip/bytes.h"
#include "node/core/exchange/update.h"
#include "node/core/replica.h"
#include "node/core/state/private.h"
#include "node/model/manifest.h"

#include <stdlib.h>
#include <string.h>

enum { HASH_BYTES = 8, ENTRY_BYTES = 16, LIST_BYTES_MAX = 1000000 * ENTRY_BYTES /* fits into a metadata file */ };

static int compare(const void *a, const void *b) {
    return memcmp(a, b, HASH_BYTES);
}

static void hash(const struct gs_cell *cell, uint8_t ret_hash[HASH_BYTES]) {
    gs_put_be(ret_hash, gs_manifest_term(gs_cell_type(cell), gs_cell_id(cell), cell->version, 0), HASH_BYTES);
}

void gs_expiry_list_write(const struct gs_core *core, struct gs_buffer *out) {
    const struct gs_table *cells = &core->cells.table;
    for (struct gs_table_entry *it = NULL; out->length < LIST_BYTES_MAX && (it = gs_table_next(cells, it)) != NULL;) {
        const struct gs_cell *cell = (const struct gs_cell *)it;
        if (cell->expired && cell->expiry == 0) {
            uint8_t entry[ENTRY_BYTES] = {0};
            hash(cell, entry);
            gs_buffer_append(out, entry, sizeof entry);
        }
    }
}

int gs_expiry_list_recover(struct gs_core *core, const char *name, struct gs_slice bytes) {
    struct gs_buffer *list = &core->expiries->list;
    if (strcmp(name, "expiring-cut") == 0) { /* only version 0.5 needed it */
        return gs_update_note(&core->later, name, &(struct gs_buffer){0});
    }
    if (strcmp(name, GS_NOTE_REMAINS) == 0) {
        gs_buffer_append(list, bytes.bytes, bytes.length - bytes.length % ENTRY_BYTES);
        if (list->length > 0) {
            qsort(list->bytes, list->length / ENTRY_BYTES, ENTRY_BYTES, compare);
        }
    }
    return list->failed;
}

bool gs_expiry_list_has(const struct gs_core *core, const struct gs_cell *cell) {
    const struct gs_buffer *list = &core->expiries->list;
    uint8_t wanted[HASH_BYTES];
    if (list->length == 0) {
        return false;
    }
    hash(cell, wanted);
    return bsearch(wanted, list->bytes, list->length / ENTRY_BYTES, ENTRY_BYTES, compare) != NULL;
}
