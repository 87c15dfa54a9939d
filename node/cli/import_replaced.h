/* Finds rows that an earlier run of this import wrote and that an import of another file has changed since.
 *
 * Such a row is not written again, because its Idempotency-Key is still known. Without this check, importing an older
 * file to take a change back would succeed and change nothing. */
#ifndef GS_NODE_CLI_IMPORT_REPLACED_H
#define GS_NODE_CLI_IMPORT_REPLACED_H

#include "node/base/shard.h"
#include "node/base/table.h"

#include <globalstate/error.h>

/* A zeroed struct is empty. Each shard needs its own, because event ids are unique only within a shard. */
struct gs_import_replaced {
    struct gs_arena arena;
    struct gs_table own;   /* ids of the events that an earlier run wrote */
    struct gs_table later; /* "ID PATH" of the fields that other imports wrote, with the newest operation */
    int failed;
    uint64_t count;                    /* the number of rows that were changed */
    char first[GS_PROBLEM_DETAIL_MAX]; /* one of them, as "ID PATH" */
};

/* Records the events in a replayed response to POST /events. `json` is borrowed. This function is not thread-safe. */
void gs_import_replaced_note(struct gs_import_replaced *replaced, struct gs_slice json);
/* Reads the type's import events, newest first, back to the oldest remembered one, and sets `count` and `first`.
 * Returns an error, with the reason in `problem`, if the history cannot be read. */
int gs_import_replaced_find(struct gs_import_replaced *replaced, const char *url, const char *token,
                            struct gs_shard shard, const char *type, const char *event_type,
                            struct gs_problem *problem);
void gs_import_replaced_close(struct gs_import_replaced *replaced);

#endif
