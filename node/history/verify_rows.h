/* Compares the rows from which pages of history come (event_rows.h) with the log. */
#ifndef GS_NODE_HISTORY_VERIFY_ROWS_H
#define GS_NODE_HISTORY_VERIFY_ROWS_H

#include "node/history/verify.h"

/* Call it once in the transaction of gs_verify_run. It does nothing if the report has findings already, because those
 * would explain any difference. Errors: gs_verify_run. */
int gs_verify_rows(struct gs_history_reader *reader, struct gs_verify_report *report);

#endif
