#include "node/history/verify_rows.h"

#include "node/history/event_cursor.h"
#include "node/history/event_rows.h"

#include <inttypes.h>

/* GS_ECORRUPT if the row differs from its event. `out` is scratch space. */
static int compare(struct gs_event_cursor *cursor, const struct gs_event_row *row, struct gs_buffer *out) {
    out[0].length = out[1].length = 0;
    int error = gs_event_cursor_visit(cursor, row->type, row->id, &row->entry);
    error = error != 0 ? error : gs_event_cursor_write(cursor, NULL, &out[0], NULL);
    error = error != 0 ? error : gs_event_row_write(cursor->past, row, false, &out[1]);
    const struct gs_slice logged = gs_slice_make(out[0].bytes, out[0].length);
    return error == 0 && gs_slice_compare(logged, gs_slice_make(out[1].bytes, out[1].length)) != 0 ? GS_ECORRUPT
                                                                                                   : error;
}

int gs_verify_rows(struct gs_history_reader *reader, struct gs_verify_report *report) {
    const struct gs_past past = {.reader = reader};
    struct gs_event_cursor cursor = {.past = &past};
    struct gs_event_row_query query = {.kind = GS_ROWS_FIRST};
    struct gs_event_rows rows = {};
    struct gs_buffer out[2] = {};
    int error = 0;
    for (bool more = report->findings == 0; error == 0 && more; more = rows.count > 0) {
        error = gs_event_rows_load(&past, &query, &rows);
        query.kind = GS_ROWS_NEXT;
        for (const struct gs_event_row *row = rows.items; error == 0 && row != rows.items + rows.count; row++) {
            error = compare(&cursor, row, out);
            if (error == GS_ECORRUPT && report->findings++ < GS_VERIFY_NAMED_MAX) {
                gs_buffer_printf(&report->named,
                                 "record %" PRIu64 ": the row of event %" PRIu32 " differs from the log%s\n",
                                 row->entry.position, row->entry.event, GS_VERIFY_REMEDY);
            }
            error = error == GS_ECORRUPT ? 0 : error;
        }
    }
    if (error == GS_ECORRUPT) {
        report->findings++;
        gs_buffer_text(&report->named, "the rows of events cannot be read" GS_VERIFY_REMEDY "\n");
    }
    gs_event_cursor_close(&cursor);
    gs_arena_close(&rows.arena);
    gs_buffer_close(&out[0]);
    gs_buffer_close(&out[1]);
    return error == GS_ECORRUPT ? 0 : error;
}
