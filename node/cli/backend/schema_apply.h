/* `globalstate schema apply`, `rollback` and `history`. The functions print their results, and return the exit status.
 *
 * A deployment validates every changed file with a dry run, in every shard, before it switches the first shard. An
 * error prevents all changes, and so does advice with `is_strict`. A rollback has no errors of this kind. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_APPLY_H
#define GS_NODE_CLI_BACKEND_SCHEMA_APPLY_H

#include "node/cli/backend/schema_client.h"
#include "node/cli/shards.h"

/* The caller sets the members up to `shards`, zeroes the others, and closes the client and the lists. */
struct gs_schema_session {
    struct gs_schema_client client;
    const char *encoding; /* of the tables that are not UTF-8, or NULL */
    bool is_dry_run, is_strict, prunes, accepts_contradictions;
    bool accepts_changed_types; /* of the columns of tables */
    struct gs_shards shards;

    uint32_t error_count, warning_count;          /* of the diagnostics that were printed */
    bool lacks_actions;                           /* the token may not read them */
    struct gs_schema_folder lists[GS_SHARDS_MAX]; /* what each shard has stored */
};

/* Fills `lists` for the selected shards. The caller checks for failed shards. */
void gs_schema_read_lists(struct gs_schema_session *session);

int gs_schema_apply(struct gs_schema_session *session);
/* `id` is that of a revision, or empty for the previous one. */
int gs_schema_rollback(struct gs_schema_session *session, const char *id);
int gs_schema_history(struct gs_schema_session *session);

#endif
