#define _GNU_SOURCE /* memmem */
#include "gossip/sealed.h"
#include "node/model/erasure.h"
#include "node/model/internal_types.h"
#include "node/store/index/projection.h"
#include "node/store/index/published_ops.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/project.h"

#include <globalstate/json.h>
#include <globalstate/once.h>
#include <globalstate/timers.h>

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { MS_PER_SECOND = 1000, COMPLETE_BYTES_MAX = 16 * 1024 };

/* What the projection said of one change of the record under way. */
struct change {
    uint64_t aggregate;
    struct gs_history_entry entry;
};

struct known {
    struct gs_table_entry entry; /* key: "type/id" */
    uint64_t number;
    uint64_t version;
    const struct gs_unindexed *newest; /* valid only in the slice that follows the position `slice_start` */
    uint64_t slice_start;
    size_t key_length;
    size_t vector_length;
    uint8_t bytes[]; /* key, vector */
};

static struct known *find_known(const struct gs_pg_projector *projector, struct gs_slice type, struct gs_slice id) {
    uint8_t bytes[GS_HISTORY_NAME_BYTES_MAX];
    return (struct known *)gs_table_find(&projector->aggregates, gs_history_name(type, id, bytes));
}

bool gs_pg_knows_aggregate(const struct gs_pg_projector *projector, struct gs_slice type, struct gs_slice id) {
    return find_known(projector, type, id) != NULL;
}

void gs_pg_forget_aggregates(struct gs_pg_projector *projector) {
    struct gs_table_entry *entry = gs_table_next(&projector->aggregates, NULL);
    while (entry != NULL) {
        struct gs_table_entry *next = gs_table_next(&projector->aggregates, entry);
        free(entry);
        entry = next;
    }
    gs_table_close(&projector->aggregates);
    projector->aggregates = (struct gs_table){0};
    randombytes_buf(projector->aggregates.secret, sizeof projector->aggregates.secret);
}

/* `newest` may be NULL. Otherwise it is linked to the aggregate's previous entry in this slice. */
static int know(struct gs_pg_projector *projector, struct gs_slice type, struct gs_slice id, uint64_t number,
                uint64_t version, struct gs_slice vector, struct gs_unindexed *newest) {
    uint8_t bytes[GS_HISTORY_NAME_BYTES_MAX];
    if (type.length > GS_ID_BYTES_MAX || id.length > GS_ID_BYTES_MAX) {
        return GS_ECORRUPT;
    }
    struct gs_slice key = gs_history_name(type, id, bytes);
    struct gs_table_entry *earlier = gs_table_find(&projector->aggregates, key);
    if (newest != NULL && earlier != NULL && ((struct known *)earlier)->slice_start == projector->position) {
        newest->previous = ((struct known *)earlier)->newest;
    }
    if (earlier != NULL) {
        gs_table_remove(&projector->aggregates, earlier);
        free(earlier);
    }
    struct known *known = malloc(sizeof *known + key.length + vector.length);
    *known = (struct known){.number = number,
                            .version = version,
                            .newest = newest,
                            .slice_start = projector->position,
                            .key_length = key.length,
                            .vector_length = vector.length};
    memcpy(known->bytes, key.bytes, key.length);
    memcpy(known->bytes + key.length, vector.bytes, vector.length);
    known->entry.key = gs_slice_make(known->bytes, key.length);
    gs_table_insert(&projector->aggregates, &known->entry);
    return 0;
}

int gs_pg_know_aggregate(struct gs_pg_projector *projector, struct gs_slice type, struct gs_slice id, uint64_t number,
                         uint64_t version, struct gs_slice vector) {
    return know(projector, type, id, number, version, vector, NULL);
}

void gs_pg_put_aggregate(struct gs_pg_slice *slice, uint64_t number, struct gs_slice type, struct gs_slice id,
                         uint64_t version, struct gs_slice vector) {
    struct gs_buffer *rows = &slice->new_aggregates;
    gs_pg_copy_row(rows, 5);
    gs_pg_put_int8(rows, number);
    gs_pg_put_text(rows, type);
    gs_pg_put_text(rows, id);
    gs_pg_put_int8(rows, version);
    gs_pg_put_bytes(rows, vector);
}

static int load(void *context, struct gs_slice type, struct gs_slice id, uint64_t *ret_number, uint64_t *ret_version,
                struct gs_version_vector *ret_vector) {
    struct gs_pg_slice *slice = context;
    const struct known *known = find_known(slice->projector, type, id);
    if (known != NULL) {
        struct gs_slice vector = gs_slice_make(known->bytes + known->key_length, known->vector_length);
        *ret_number = known->number;
        *ret_version = known->version;
        return gs_version_vector_read(&vector, ret_vector);
    }
    *ret_number = slice->projector->next_aggregate++;
    const struct gs_slice name[2] = {gs_slice_make(gs_arena_copy(&slice->names, type.bytes, type.length), type.length),
                                     gs_slice_make(gs_arena_copy(&slice->names, id.bytes, id.length), id.length)};
    gs_buffer_append(&slice->added, name, sizeof name);
    return 0;
}

static int store(void *context, uint64_t number, uint64_t version, const struct gs_version_vector *vector) {
    struct gs_pg_slice *slice = context;
    struct gs_buffer bytes = {0};
    gs_version_vector_write(vector, &bytes);
    struct gs_slice name[2];
    const uint64_t first_added = slice->projector->next_aggregate - slice->added.length / sizeof name;
    if (number >= first_added && number < slice->projector->next_aggregate) {
        memcpy(name, slice->added.bytes + (number - first_added) * sizeof name, sizeof name);
        gs_pg_put_aggregate(slice, number, name[0], name[1], version, gs_slice_make(bytes.bytes, bytes.length));
    } else {
        gs_pg_put_int8(&slice->numbers, number);
        gs_pg_put_int8(&slice->new_versions, version);
        gs_pg_put_bytes(&slice->vectors, gs_slice_make(bytes.bytes, bytes.length));
        slice->changed++;
    }
    gs_buffer_close(&bytes);
    return 0;
}

static int origin(void *context, const gs_origin *wanted, uint32_t *ret_number) {
    struct gs_pg_slice *slice = context;
    struct gs_pg_projector *projector = slice->projector;
    for (uint32_t i = 0; i < projector->origins.count; i++) {
        if (gs_origin_equal(&projector->origins.list[i], wanted)) {
            *ret_number = i + 1;
            return 0;
        }
    }
    gs_pg_origins_add(&projector->origins, wanted->bytes);
    *ret_number = projector->origins.count;
    gs_pg_copy_row(&slice->new_origins, 2);
    gs_pg_put_int4(&slice->new_origins, *ret_number);
    gs_pg_put_bytes(&slice->new_origins, gs_slice_make(wanted->bytes, GS_ORIGIN_SIZE));
    return 0;
}

static int event(void *context, uint64_t number, const struct gs_history_entry *entry) {
    struct gs_pg_slice *slice = context;
    struct change change = {.aggregate = number, .entry = *entry};
    gs_buffer_append(&slice->changes, &change, sizeof change);
    return 0;
}

bool gs_pg_has_month(const struct gs_buffer *months, int month) {
    for (size_t at = 0; at < months->length; at += sizeof month) {
        if (memcmp(months->bytes + at, &month, sizeof month) == 0) {
            return true;
        }
    }
    return false;
}

int gs_pg_month_of(uint64_t ms, int *ret_month) {
    time_t seconds = (time_t)(ms / MS_PER_SECOND);
    struct tm utc;
    if (gmtime_r(&seconds, &utc) == NULL) {
        return GS_ECORRUPT;
    }
    *ret_month = (utc.tm_year + 1900) * 12 + utc.tm_mon;
    return 0;
}

/* Years are counted from March, so that a leap day comes last. 1970 began on day 719,468. */
uint64_t gs_pg_month_start(int month) {
    const uint64_t year = (uint64_t)(month - 2) / 12;
    const uint64_t day_of_year = (153 * ((uint64_t)(month - 2) % 12) + 2) / 5;
    const uint64_t day = 365 * year + year / 4 - year / 100 + year / 400 + day_of_year;
    return (day - 719468) * 24 * 3600 * MS_PER_SECOND;
}

uint32_t gs_pg_vector_length(const struct gs_version_vector *vector) {
    uint32_t last = 0;
    for (uint32_t i = 0; i < vector->count; i++) {
        last = vector->pairs[i].origin > last ? vector->pairs[i].origin : last;
    }
    return last;
}

uint64_t gs_pg_vector_seq(const struct gs_version_vector *vector, uint32_t origin) {
    for (uint32_t i = 0; i < vector->count; i++) {
        if (vector->pairs[i].origin == origin) {
            return vector->pairs[i].seq;
        }
    }
    return 0;
}

static bool is_erased(const struct gs_pg_slice *slice, const struct gs_event_change *change) {
    char text[GS_ERASURE_ID_SIZE];
    const int count = PQntuples(slice->erasures);
    if (count == 0 || !gs_change_is_unsealed(change)) {
        return false;
    }
    const struct gs_slice id = gs_erasure_id(change->aggregate_type, change->aggregate_id, text);
    int row = 0;
    while (row < count && gs_slice_compare(gs_pg_bytes(slice->erasures, row, 0), id) != 0) {
        row++;
    }
    return row < count;
}

static int render_ops(struct gs_pg_slice *slice, struct gs_pg_event *row, const struct gs_unindexed *entry) {
    struct gs_pg_projector *projector = slice->projector;
    projector->publishing =
        projector->publishing != NULL ? projector->publishing : calloc(1, sizeof *projector->publishing);
    if (slice->reader == NULL) {
        slice->reader = gs_pg_reader_new(&projector->link);
    }
    slice->reader->publishing = projector->publishing;
    const struct gs_published_change published = {.reader = slice->reader,
                                                  .head = slice->head,
                                                  .event = row->event,
                                                  .change = &row->event->changes[row->change],
                                                  .version = row->entry.version,
                                                  .vector = row->vector,
                                                  .origins = projector->origins.list,
                                                  .unindexed = entry,
                                                  .shows_amounts = true};
    slice->json[GS_PG_OPS].length = 0;
    if (is_erased(slice, published.change)) {
        gs_buffer_text(&slice->json[GS_PG_OPS], "[]");
        return 0;
    }
    enum gs_correction correction = GS_CORRECTION_NONE;
    const int error = gs_published_ops_write(&published, &slice->json[GS_PG_OPS], &correction);
    row->is_complete = correction == GS_CORRECTION_NONE;
    return error;
}

/* Whether history shows nothing of the event that its row lacks or changes. Attempts include the amounts that only SQL
 * shows. A large event is left to the log, so that a page of rows is small. */
static bool fits_row(const struct gs_pg_slice *slice, const struct gs_pg_event *row) {
    const struct gs_event *event = row->event;
    const struct gs_delta *delta = &event->changes->delta;
    struct gs_buffer timers = {};
    gs_timers_write_changes(delta, &timers);
    bool fits = timers.length == 0 && event->change_count == 1 && delta->attempt_count == 0 && !delta->erases &&
                gs_delta_name(delta).length == 0 && !gs_name_is_reserved(event->event_type) &&
                !gs_name_is_reserved(event->changes->aggregate_type) &&
                event->has_detached == (event->detached.length > 0) && row->actor.bytes == event->actor.bytes &&
                (row->actor.length == 0 || memchr(row->actor.bytes, 0, row->actor.length) == NULL);
    gs_buffer_close(&timers);
    size_t bytes = 0;
    for (const struct gs_buffer *json = slice->json; fits && json < slice->json + GS_PG_EVENT_PARTS; json++) {
        bytes += json->length;
        fits = bytes <= COMPLETE_BYTES_MAX && (json->length == 0 || !memmem(json->bytes, json->length, "\\u0000", 6));
    }
    return fits;
}

static void render_data(struct gs_buffer json[GS_PG_EVENT_PARTS], const struct gs_event *event) {
    static const char *const members[] = {[GS_PG_DATA] = "data", [GS_PG_METADATA] = "metadata"};
    for (int i = GS_PG_DATA; i < GS_PG_EVENT_PARTS; i++) {
        const struct gs_slice value =
            event->detached.length > 0 ? gs_map_get(event->detached, members[i]) : event->detached;
        json[i].length = 0;
        if (value.length > 0) {
            gs_json_write(value, &json[i]);
        }
    }
}

/* `encoded` has the same vector as in a version list. */
static int put_event(struct gs_pg_slice *slice, const struct change *change, uint32_t index,
                     const struct gs_version_vector *vector, struct gs_slice encoded) {
    struct gs_pg_event row = {.event = &slice->batch[change->entry.event],
                              .change = index,
                              .aggregate = change->aggregate,
                              .entry = change->entry,
                              .vector = vector};
    const struct gs_event_change *what = &row.event->changes[index];
    row.actor = gs_erased_show_actor(slice->projector->erased, row.event->actor, row.event->clock);
    struct gs_unindexed *entry =
        gs_arena_copy(&slice->names, &(struct gs_unindexed){.entry = row.entry}, sizeof *entry);
    origin(slice, &slice->head->origin, &row.origin);
    int error = gs_pg_month_of(gs_hlc_ms(row.entry.clock), &row.month);
    if (error == 0 && !gs_pg_has_month(&slice->months, row.month)) {
        gs_buffer_append(&slice->months, &row.month, sizeof row.month);
    }
    if (error == 0) {
        error = know(slice->projector, what->aggregate_type, what->aggregate_id, row.aggregate, row.entry.version,
                     encoded, entry);
    }
    error = error != 0 ? error : render_ops(slice, &row, entry);
    if (error != 0) {
        return error;
    }
    render_data(slice->json, row.event);
    row.is_complete = row.is_complete && fits_row(slice, &row);
    gs_pg_event_format(slice->projector)->put(slice, &row);
    return 0;
}

/* The record is complete: its changes, in order, with the vectors that the list tells. */
static int versions(void *context, uint64_t position, struct gs_slice list) {
    struct gs_pg_slice *slice = context;
    const struct change *change = (const struct change *)(void *)slice->changes.bytes;
    struct gs_version_vector vector = {0};
    struct gs_slice rest = list;
    int error = 0;
    gs_pg_copy_row(&slice->versions, 2);
    gs_pg_put_int8(&slice->versions, position);
    gs_pg_put_bytes(&slice->versions, list);
    for (uint32_t i = 0; i < slice->head->count; i++) {
        for (uint32_t index = 0; error == 0 && index < slice->batch[i].change_count; index++) {
            uint64_t version = 0;
            vector.count = 0;
            error = gs_version_number_read(&rest, &version);
            const struct gs_slice before = rest;
            if (error == 0) {
                error = gs_version_vector_read(&rest, &vector);
            }
            if (error == 0 && version > 0) { /* else it is one that is not shown any more */
                error = put_event(slice, change++, index, &vector,
                                  gs_slice_make(before.bytes, before.length - rest.length));
            }
        }
    }
    gs_version_vector_close(&vector);
    slice->changes.length = 0;
    return error;
}

struct gs_projection_sink gs_pg_slice_sink(struct gs_pg_slice *slice) {
    return (struct gs_projection_sink){
        .context = slice, .load = load, .store = store, .origin = origin, .event = event, .versions = versions};
}

void gs_pg_slice_close(struct gs_pg_slice *slice) {
    if (slice->reader != NULL) {
        gs_decoded_records_clear(&slice->reader->publishing->records);
        slice->reader->methods->close(slice->reader);
    }
    gs_arena_close(&slice->names);
    PQclear(slice->erasures);
    struct gs_buffer *buffers[] = {&slice->new_origins,
                                   &slice->new_aggregates,
                                   &slice->events,
                                   &slice->versions,
                                   &slice->numbers,
                                   &slice->new_versions,
                                   &slice->vectors,
                                   &slice->changes,
                                   &slice->json[GS_PG_OPS],
                                   &slice->json[GS_PG_DATA],
                                   &slice->json[GS_PG_METADATA],
                                   &slice->months,
                                   &slice->added};
    for (size_t i = 0; i < sizeof buffers / sizeof buffers[0]; i++) {
        gs_buffer_close(buffers[i]);
    }
}
