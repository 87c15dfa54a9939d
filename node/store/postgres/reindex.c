/* Rebuilds the index of a log whose first records were removed, using checkpointed states in their place.
 *
 * An aggregate's oldest checkpointed state includes all removed events up to its type's floor, and possibly some that
 * are still in the log. Those are subtracted: each counts as one version, and names its origin's preceding event. The
 * result describes the aggregate at the floor, where the log continues.
 *
 * The table `aggregates` holds the intermediate results, so memory does not grow with the number of aggregates. */
#include "node/store/index/projection.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

enum { CHANGES_AT_ONCE = 16384, PAST_THE_LAST = 1 };

/* The parameters of the statement "counted_changes". */
enum { TYPE, ID, POSITION, ORIGIN, PREVIOUS, COLUMNS };

struct seeding {
    struct gs_pg_slice slice;
    struct gs_projection_sink sink;
    uint64_t first, last; /* The records in (first, last] may have events to subtract. */
    struct gs_buffer changes[COLUMNS];
    uint32_t change_count;
    struct gs_version_vector vector;
    struct gs_buffer encoded; /* of `vector` */
};

/* Omits the origins that have no events left. */
static struct gs_slice encode_vector(struct seeding *seeding) {
    struct gs_version_vector *vector = &seeding->vector;
    uint32_t count = 0;
    for (uint32_t i = 0; i < vector->count; i++) {
        if (vector->pairs[i].seq > 0) {
            vector->pairs[count++] = vector->pairs[i];
        }
    }
    vector->count = count;
    seeding->encoded.length = 0;
    gs_version_vector_write(vector, &seeding->encoded);
    vector->count = 0;
    return gs_slice_make(seeding->encoded.bytes, seeding->encoded.length);
}

static int flush_slice(struct seeding *seeding) {
    struct gs_pg_projector *projector = seeding->slice.projector;
    const int error = gs_pg_slice_send(&seeding->slice);
    gs_pg_slice_close(&seeding->slice);
    seeding->slice = (struct gs_pg_slice){.projector = projector};
    return error;
}

static int on_state(void *context, const PGresult *row) {
    struct seeding *seeding = context;
    struct gs_pg_projector *projector = seeding->slice.projector;
    const struct gs_slice type = gs_pg_bytes(row, 0, 5);
    const struct gs_slice id = gs_pg_bytes(row, 0, 6);
    const uint64_t floor = gs_base_floor(&projector->base, type);
    struct gs_kept_state kept = {0};
    if (floor == 0) {
        return 0;
    }
    int error = gs_pg_kept_state(row, 0, type, id, &kept);
    if (error == 0) {
        error =
            gs_projection_vector(&seeding->sink, gs_slice_make(kept.state.bytes, kept.state.length), &seeding->vector);
    }
    if (error == 0) {
        gs_pg_put_aggregate(&seeding->slice, projector->next_aggregate++, type, id, kept.version,
                            encode_vector(seeding));
    }
    if (kept.position > floor) {
        seeding->first = floor < seeding->first ? floor : seeding->first;
        seeding->last = kept.position > seeding->last ? kept.position : seeding->last;
    }
    gs_buffer_close(&kept.state);
    return error;
}

static int add_oldest_states(struct seeding *seeding) {
    static const char declare[] = "DECLARE oldest NO SCROLL CURSOR FOR " GS_PG_WITH_PIECES(GS_PG_STATE_OF_EACH("ASC"));
    struct gs_pg_link *link = &seeding->slice.projector->link;
    int error = gs_pg_link_command(link, declare);
    for (uint64_t count = 1; error == 0 && count > 0;) {
        error = gs_pg_link_prepare(link, "", "FETCH 1024 FROM oldest");
        error = error != 0 ? error : gs_pg_each_row(link, "", NULL, on_state, seeding, &count);
        error = error != 0 ? error : flush_slice(seeding);
    }
    return error;
}

/* Takes one aggregate's rows of "counted_changes", which has a row for each origin, and advances `*row`. */
static int subtract(struct seeding *seeding, const PGresult *rows, int *row) {
    const uint64_t number = gs_pg_number(rows, *row, 0);
    uint64_t version = gs_pg_number(rows, *row, 1);
    struct gs_slice stored = gs_pg_bytes(rows, *row, 2);
    const int error = gs_version_vector_read(&stored, &seeding->vector);
    for (; *row < PQntuples(rows) && gs_pg_number(rows, *row, 0) == number; ++*row) {
        const uint64_t origin = gs_pg_number(rows, *row, 3);
        const uint64_t count = gs_pg_number(rows, *row, 4);
        const uint64_t previous = gs_pg_number(rows, *row, 5);
        version -= count < version ? count : version;
        for (uint32_t i = 0; i < seeding->vector.count; i++) {
            struct gs_version_pair *pair = &seeding->vector.pairs[i];
            pair->seq = pair->origin == origin && previous < pair->seq ? previous : pair->seq;
        }
    }
    gs_pg_put_int8(&seeding->slice.numbers, number);
    gs_pg_put_int8(&seeding->slice.new_versions, version);
    gs_pg_put_bytes(&seeding->slice.vectors, encode_vector(seeding));
    seeding->slice.changed++;
    return error;
}

static int subtract_changes(struct seeding *seeding) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *rows = NULL;
    for (int i = 0; i < COLUMNS; i++) {
        gs_pg_add_array(&parameters, &seeding->changes[i], seeding->change_count,
                        i <= ID ? GS_PG_OID_TEXT : GS_PG_OID_INT8);
        seeding->changes[i].length = 0; /* the parameter retains the bytes */
    }
    seeding->change_count = 0;
    int error = gs_pg_link_run(&seeding->slice.projector->link, "counted_changes", &parameters, &rows);
    for (int row = 0; error == 0 && row < PQntuples(rows);) {
        error = subtract(seeding, rows, &row);
    }
    PQclear(rows);
    return error != 0 ? error : flush_slice(seeding);
}

static int on_record(void *context, uint64_t position, const struct gs_batch_head *head,
                     const struct gs_event *events) {
    struct seeding *seeding = context;
    uint32_t origin = 0;
    if (position > seeding->last) {
        return PAST_THE_LAST;
    }
    const int error = seeding->sink.origin(seeding->sink.context, &head->origin, &origin);
    for (uint32_t i = 0; error == 0 && i < head->count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            const uint64_t floor = gs_base_floor(&seeding->slice.projector->base, change->aggregate_type);
            if (floor > 0 && position > floor) {
                gs_pg_put_text(&seeding->changes[TYPE], change->aggregate_type);
                gs_pg_put_text(&seeding->changes[ID], change->aggregate_id);
                gs_pg_put_int8(&seeding->changes[POSITION], position);
                gs_pg_put_int8(&seeding->changes[ORIGIN], origin);
                gs_pg_put_int8(&seeding->changes[PREVIOUS], change->delta.previous);
                seeding->change_count++;
            }
        }
    }
    return error == 0 && seeding->change_count >= CHANGES_AT_ONCE ? subtract_changes(seeding) : error;
}

int gs_pg_seed_aggregates(struct gs_pg_projector *projector) {
    struct seeding seeding = {.slice.projector = projector, .first = UINT64_MAX};
    seeding.sink = gs_pg_slice_sink(&seeding.slice);
    projector->link.wait_ms = -1; /* tables of any size */
    int error = add_oldest_states(&seeding);
    if (error == 0 && seeding.last > 0) {
        error = gs_pg_each_record(projector, seeding.first, on_record, &seeding);
        error = error == 0 || error == PAST_THE_LAST ? subtract_changes(&seeding) : error;
    }
    /* The log has all events of these aggregates, so the projection adds them. */
    error = error != 0 ? error : gs_pg_link_command(&projector->link, "DELETE FROM aggregates WHERE version = 0");
    projector->link.wait_ms = 0;
    for (int i = 0; i < COLUMNS; i++) {
        gs_buffer_close(&seeding.changes[i]);
    }
    gs_pg_slice_close(&seeding.slice);
    gs_version_vector_close(&seeding.vector);
    gs_buffer_close(&seeding.encoded);
    return error;
}
