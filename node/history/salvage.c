#include "node/history/salvage.h"

#include "node/store/log/damage.h"
#include "node/store/notes.h"

#include <stdlib.h>
#include <string.h>

enum { SLICE_ROWS = 1024 };

struct look {
    struct gs_damage damage;
    struct gs_salvage *salvage;
};

/* The origin's entry, made if it is new. */
static struct gs_salvage_loss *loss_of(struct gs_salvage *salvage, const gs_origin *origin) {
    for (uint32_t i = 0; i < salvage->loss_count; i++) {
        if (gs_origin_equal(&salvage->losses[i].origin, origin)) {
            return &salvage->losses[i];
        }
    }
    gs_array_grow(NULL, &salvage->losses, salvage->loss_count, &salvage->loss_capacity, 8, sizeof *salvage->losses);
    struct gs_salvage_loss *loss = &salvage->losses[salvage->loss_count++];
    *loss = (struct gs_salvage_loss){.origin = *origin};
    return loss;
}

/* A sound record names its origin's incarnation, and so its key and region. */
static void note_region(struct look *look, const struct gs_stored_row *row) {
    struct gs_batch_head head;
    struct gs_salvage_loss *loss = loss_of(look->salvage, &row->origin);
    if (loss->region[0] != '\0' || gs_record_parse_head(row->record, NULL, &head) != 0) {
        return;
    }
    loss->is_named = loss->is_named || gs_origin_equal(&head.origin, &row->origin);
    const struct gs_trust_entry *entry = gs_trust_find_origin(look->damage.trust, &head.origin, &head.incarnation);
    if (entry != NULL) {
        memcpy(loss->region, entry->region, sizeof loss->region);
    }
}

static int on_row(void *context, const struct gs_stored_row *row) {
    struct look *look = context;
    if (row->intact) {
        note_region(look, row);
    }
    return gs_damage_row(&look->damage, row);
}

static int walk(struct gs_store *store, uint64_t after, gs_store_row_fn visit, void *context) {
    for (uint64_t last = after;; after = last) {
        int error = store->methods->inspect(store, after, SLICE_ROWS, visit, context, &last);
        if (error != 0 || last == after) {
            return error;
        }
    }
}

/* As the healer walks: thoroughly only if the first walk asks for it. */
static int find_damage(struct gs_store *store, const gs_cluster *cluster, const struct gs_trust *trust,
                       struct look *look) {
    const struct gs_base *base = &store->log_base;
    int error = 0;
    for (int thorough = 0; error == 0 && thorough < 2; thorough++) {
        gs_damage_begin(&look->damage, cluster, trust, &base->heads, base->position, thorough > 0);
        error = walk(store, base->position, on_row, look);
        if (error == 0) {
            gs_damage_end(&look->damage);
        }
        if (!look->damage.suspicious) {
            break;
        }
    }
    return error == 0 && look->damage.hopeless ? GS_ECORRUPT : error;
}

static int on_lost(void *context, const struct gs_stored_row *row) {
    struct gs_salvage *salvage = context;
    salvage->records++;
    if (row->record.length == 0 && row->last_seq == 0) {
        return 0; /* nothing says whose it was */
    }
    struct gs_salvage_loss *loss = loss_of(salvage, &row->origin);
    loss->first_seq = loss->first_seq == 0 || row->first_seq < loss->first_seq ? row->first_seq : loss->first_seq;
    loss->last_seq = row->last_seq > loss->last_seq ? row->last_seq : loss->last_seq;
    return 0;
}

static bool lacks_key(const struct gs_salvage *salvage) {
    for (uint32_t i = 0; i < salvage->loss_count; i++) {
        if (salvage->losses[i].is_named && salvage->losses[i].region[0] == '\0') {
            return true;
        }
    }
    return false;
}

int gs_salvage_look(struct gs_store *store, const gs_cluster *cluster, const struct gs_trust *trust,
                    struct gs_salvage *ret_salvage) {
    struct gs_salvage salvage = {0};
    struct look look = {.salvage = &salvage};
    const struct gs_damage *damage = &look.damage;
    if (store->methods->inspect == NULL) {
        return GS_EUNSUPPORTED;
    }
    int error = find_damage(store, cluster, trust, &look);
    for (uint32_t i = 0; error == 0 && i < damage->row_count; i++) {
        bool whole = damage->rows[i].record.length > 0; /* the next start puts it back */
        salvage.damaged += whole ? 0 : 1;
        salvage.first = !whole && salvage.first == 0 ? damage->rows[i].position : salvage.first;
    }
    if ((salvage.first > 0 || error == GS_ETOOBIG) && lacks_key(&salvage)) {
        error = GS_EUNTRUSTED;
    }
    if (error == 0 && salvage.first > 0) {
        error = walk(store, salvage.first - 1, on_lost, &salvage);
    }
    gs_damage_close(&look.damage);
    if (error != 0) {
        gs_salvage_close(&salvage);
        return error;
    }
    *ret_salvage = salvage;
    return 0;
}

int gs_salvage_cut(struct gs_store *store, const struct gs_salvage *salvage, const char *notes_directory) {
    if (store->log_base.position > 0) {
        return GS_EINVAL;
    }
    int error = gs_notes_remove(notes_directory, "self");
    return error != 0 ? error : store->methods->cut(store, salvage->first - 1, gs_slice_make(NULL, 0), 0);
}

void gs_salvage_close(struct gs_salvage *salvage) {
    free(salvage->losses);
    *salvage = (struct gs_salvage){0};
}
