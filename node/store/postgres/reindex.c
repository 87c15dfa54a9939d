/* Rebuilds the index of a log whose first records were removed, using checkpointed states in their place.
 *
 * An aggregate's oldest checkpointed state includes all removed events up to its type's floor, and possibly some that
 * are still in the log. Those are subtracted: each counts as one version, and names its origin's preceding event. The
 * result describes the aggregate at the floor, where the log continues. */
#include "node/store/index/projection.h"
#include "node/store/postgres/impl.h"

#include <stdlib.h>
#include <string.h>

enum { KEY_BYTES_MAX = 2 * GS_ID_BYTES_MAX + 1, PAST_THE_LAST = 1 };

struct seed {
    struct gs_table_entry entry; /* key: "type/id" */
    uint64_t floor;
    uint64_t position; /* The state includes the events up to this position. */
    uint64_t version;  /* The number of those events that have not been subtracted. */
    struct gs_version_vector vector;
    size_t type_length;
    uint8_t key[];
};

struct seeding {
    const struct gs_base *base;
    struct gs_projection_sink sink;
    struct gs_table seeds;
    uint64_t first, last; /* The records in (first, last] may have events to subtract. */
};

static struct gs_slice key_of(struct gs_slice type, struct gs_slice id, uint8_t bytes[KEY_BYTES_MAX]) {
    memcpy(bytes, type.bytes, type.length);
    bytes[type.length] = '/';
    memcpy(bytes + type.length + 1, id.bytes, id.length);
    return gs_slice_make(bytes, type.length + 1 + id.length);
}

static void forget(struct seeding *seeding) {
    struct gs_table_entry *entry = gs_table_next(&seeding->seeds, NULL);
    while (entry != NULL) {
        struct seed *seed = (struct seed *)entry;
        entry = gs_table_next(&seeding->seeds, entry);
        gs_version_vector_close(&seed->vector);
        free(seed);
    }
    gs_table_close(&seeding->seeds);
}

static int add_seed(struct seeding *seeding, struct gs_slice type, struct gs_slice id, uint64_t floor,
                    const struct gs_kept_state *kept) {
    uint8_t bytes[KEY_BYTES_MAX];
    struct gs_slice key = key_of(type, id, bytes);
    struct seed *seed = calloc(1, sizeof *seed + key.length);
    if (seed == NULL) {
        return GS_ENOMEM;
    }
    memcpy(seed->key, key.bytes, key.length);
    seed->entry.key = gs_slice_make(seed->key, key.length);
    seed->type_length = type.length;
    seed->floor = floor;
    seed->position = kept->position;
    seed->version = kept->version;
    int error =
        gs_projection_vector(&seeding->sink, gs_slice_make(kept->state.bytes, kept->state.length), &seed->vector);
    error = error == 0 ? gs_table_insert(&seeding->seeds, &seed->entry) : error;
    if (error != 0) {
        gs_version_vector_close(&seed->vector);
        free(seed);
        return error;
    }
    if (seed->position > floor) {
        seeding->first = floor < seeding->first ? floor : seeding->first;
        seeding->last = seed->position > seeding->last ? seed->position : seeding->last;
    }
    return 0;
}

static int on_state(void *context, const PGresult *row) {
    struct seeding *seeding = context;
    struct gs_slice type = gs_slice_make(PQgetvalue(row, 0, 5), (size_t)PQgetlength(row, 0, 5));
    struct gs_slice id = gs_slice_make(PQgetvalue(row, 0, 6), (size_t)PQgetlength(row, 0, 6));
    struct gs_kept_state kept = {0};
    uint64_t floor = gs_base_floor(seeding->base, type);
    int error = floor == 0 ? 0 : gs_pg_kept_state(row, type, id, &kept);
    error = error == 0 && floor > 0 ? add_seed(seeding, type, id, floor, &kept) : error;
    gs_buffer_close(&kept.state);
    return error;
}

/* Events of an origin come in order: the first one that is taken off names the last one that stays. */
static void take_off(struct seed *seed, uint32_t origin, uint64_t previous) {
    seed->version -= seed->version > 0 ? 1 : 0;
    for (uint32_t i = 0; i < seed->vector.count; i++) {
        struct gs_version_pair *pair = &seed->vector.pairs[i];
        pair->seq = pair->origin == origin && previous < pair->seq ? previous : pair->seq;
    }
}

static int on_record(void *context, uint64_t position, const struct gs_batch_head *head,
                     const struct gs_event *events) {
    struct seeding *seeding = context;
    uint8_t bytes[KEY_BYTES_MAX];
    uint32_t origin = 0;
    if (position > seeding->last) {
        return PAST_THE_LAST;
    }
    int error = seeding->sink.origin(seeding->sink.context, &head->origin, &origin);
    for (uint32_t i = 0; error == 0 && i < head->count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            struct gs_slice key = key_of(change->aggregate_type, change->aggregate_id, bytes);
            struct seed *seed = (struct seed *)gs_table_find(&seeding->seeds, key);
            if (seed != NULL && position > seed->floor && position <= seed->position) {
                take_off(seed, origin, change->delta.previous);
            }
        }
    }
    return error;
}

static void leave_out_zeros(struct gs_version_vector *vector) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < vector->count; i++) {
        if (vector->pairs[i].seq > 0) {
            vector->pairs[count++] = vector->pairs[i];
        }
    }
    vector->count = count;
}

/* Aggregates all of whose events are in the log come with these. */
static int write_rows(const struct seeding *seeding, struct gs_pg_slice *slice) {
    struct gs_buffer vector = {0};
    for (struct gs_table_entry *entry = gs_table_next(&seeding->seeds, NULL); entry != NULL;
         entry = gs_table_next(&seeding->seeds, entry)) {
        struct seed *seed = (struct seed *)entry;
        size_t type_length = seed->type_length;
        if (seed->version == 0) {
            continue;
        }
        leave_out_zeros(&seed->vector);
        vector.length = 0;
        gs_version_vector_write(&seed->vector, &vector);
        gs_pg_put_aggregate(slice, slice->projector->next_aggregate++, gs_slice_make(seed->key, type_length),
                            gs_slice_make(seed->key + type_length + 1, entry->key.length - type_length - 1),
                            seed->version, gs_slice_make(vector.bytes, vector.length));
    }
    int error = vector.failed != 0 ? vector.failed : slice->new_aggregates.failed;
    gs_buffer_close(&vector);
    return error;
}

int gs_pg_slice_seed(struct gs_pg_slice *slice) {
    struct gs_pg_projector *projector = slice->projector;
    struct seeding seeding = {.base = &projector->base, .sink = gs_pg_slice_sink(slice), .first = UINT64_MAX};
    uint64_t count = 0;
    int error = gs_pg_each_row(&projector->link, "oldest_states", on_state, &seeding, &count);
    if (error == 0 && seeding.last > 0) {
        error = gs_pg_each_record(projector, seeding.first, on_record, &seeding);
        error = error == PAST_THE_LAST ? 0 : error;
    }
    error = error == 0 ? write_rows(&seeding, slice) : error;
    forget(&seeding);
    return error;
}
