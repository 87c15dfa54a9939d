/* Finds rows that an earlier run of this import wrote and that an import of another file has changed since.
 *
 * Such a row is not written again, because its Idempotency-Key is still known. Without this check, importing an older
 * file to take a change back would succeed and change nothing. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_IMPORT_REPLACED_H
#define GS_NODE_CLI_IMPORT_EXPORT_IMPORT_REPLACED_H

#include "node/base/table.h"
#include "node/cli/shards.h"

#include <globalstate/error.h>

/* The state of a search for imported rows that a later import has overwritten. A zeroed struct is empty. Each shard
 * needs its own, because event ids are unique only within a shard. */
struct gs_import_replaced {
    struct gs_arena arena;
    struct gs_table own;   /* the ids of the events that an earlier run of this import wrote */
    struct gs_table later; /* maps each field that other imports wrote ("ID PATH") to its newest operation */
    int failed;
    uint64_t count;                    /* the number of rows that another import has changed */
    char first[GS_PROBLEM_DETAIL_MAX]; /* an example of a changed field, as "ID PATH" */
};

/* Records the ids of events that an earlier run of this import wrote. `json` is the response that POST /events repeated
 * for a known Idempotency-Key, and is borrowed. This function is not thread-safe. */
void gs_import_replaced_note(struct gs_import_replaced *replaced, struct gs_slice json);
/* Counts the rows that another import has changed since an earlier run of this import wrote them, and sets `count` and
 * `first` in `replaced`. It reads the type's import events in the current shard, from the newest back to that run's
 * oldest. Returns an error, with the reason in `problem`, if the history cannot be read. */
int gs_import_replaced_find(struct gs_import_replaced *replaced, const struct gs_shards *shards, const char *type,
                            const char *event_type, struct gs_problem *problem);
void gs_import_replaced_close(struct gs_import_replaced *replaced);

#endif
