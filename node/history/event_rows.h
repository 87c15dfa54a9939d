/* Pages of history from the rows of the index (node/store/event_row.h). A row stands in for its event only where the
 * event cursor would apply none of its rules, so both give the same JSON. Every other event is read from the log. */
#ifndef GS_NODE_HISTORY_EVENT_ROWS_H
#define GS_NODE_HISTORY_EVENT_ROWS_H

#include "node/history/past.h"
#include "node/store/event_row.h"

/* Replaces `rows` with the result of the query, which is empty if the engine has no such rows. Errors: the reader's. */
int gs_event_rows_load(const struct gs_past *past, const struct gs_event_row_query *query, struct gs_event_rows *rows);
/* False if an erasure, a split, a merge or the filter affects the row's event. */
bool gs_event_row_is_usable(const struct gs_past *past, const struct gs_past_filter *filter,
                            const struct gs_event_row *row);
/* Appends what gs_event_cursor_write would (event_json.c), without verifying the signature again. */
int gs_event_row_write(const struct gs_past *past, const struct gs_event_row *row, bool omits_ops,
                       struct gs_buffer *out);

#endif
