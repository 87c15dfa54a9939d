#include "node/history/event_rows.h"

#include "node/history/index_check.h"
#include "node/model/ownership.h"

#include <globalstate/json.h>

#include <string.h>

int gs_event_rows_load(const struct gs_past *past, const struct gs_event_row_query *query, struct gs_event_rows *rows) {
    struct gs_history_reader *reader = past->reader;
    gs_arena_close(&rows->arena);
    *rows = (struct gs_event_rows){};
    const int error = reader->methods->event_rows != NULL ? reader->methods->event_rows(reader, query, rows) : 0;
    return error == GS_ECORRUPT ? gs_index_note_damage(reader) : error;
}

static bool hides_data(struct gs_erased *erased, const struct gs_event_row *row) {
    if (row->metadata.length == 0 || gs_erased_generation(erased) == 0) {
        return false;
    }
    struct gs_buffer json = {};
    struct gs_buffer detached = {};
    gs_buffer_printf(&json, "{\"metadata\":%.*s}", (int)row->metadata.length, (const char *)row->metadata.bytes);
    const bool hides = gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX, &detached, NULL) != 0 ||
                       gs_erased_hides_data(erased, gs_slice_make(detached.bytes, detached.length), row->entry.clock);
    gs_buffer_close(&json);
    gs_buffer_close(&detached);
    return hides;
}

/* History shows the ids of merged entries as those of their originals, which the row does not. */
static bool may_have_ids(const struct gs_event_row *row) {
    const char *ops = (const char *)row->ops.bytes;
    return strstr(ops, "\"id") != NULL || strstr(ops, "\"after\"") != NULL || strstr(ops, "\"before\"") != NULL;
}

bool gs_event_row_is_usable(const struct gs_past *past, const struct gs_past_filter *filter,
                            const struct gs_event_row *row) {
    struct gs_erased *erased = past->reader->erased;
    return row->type.length > 0 && row->event_type.length > 0 && row->ops.length > 0 && /* else a label is lost */
           (gs_past_merges(past) == NULL || !may_have_ids(row)) && !gs_is_foreign(past->shard, row->type, row->id) &&
           filter->covers(filter->context, row->type, row->id) && !gs_erased_has(erased, row->type, row->id) &&
           !gs_erased_hides_actor(erased, row->actor, row->entry.clock) && !hides_data(erased, row);
}
