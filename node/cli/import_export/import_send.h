/* Makes aggregates equal to their rows, in batches and over several connections. The caller can read a few batches
 * ahead.
 *
 * For each batch, the sender reads the aggregates, and searches the history of those that differ for play
 * (import_play.h). It writes the differences of the others, on the condition that they are still at the examined
 * version. After a conflict, a temporary failure or an unknown outcome, a row starts again at the read, so no write
 * needs an idempotency key.
 *
 * A batch belongs to one shard. After a shard has failed, its batches are dropped and the other shards continue. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_IMPORT_SEND_H
#define GS_NODE_CLI_IMPORT_EXPORT_IMPORT_SEND_H

#include "gossip/batch.h"
#include "gossip/identity.h"
#include "node/cli/import_export/import_compare.h"
#include "node/cli/shards.h"

enum gs_import_outcome {
    GS_IMPORT_PENDING,
    GS_IMPORT_EQUAL,
    GS_IMPORT_DIFFERENT,
    GS_IMPORT_NEW,
    GS_IMPORT_DELETED,
    GS_IMPORT_SKIPPED, /* because of play */
    GS_IMPORT_REJECTED,
    GS_IMPORT_BARE,    /* the row has only an id */
    GS_IMPORT_MISSING, /* the file lacks the aggregate, which is not to be deleted */
    GS_IMPORT_OUTCOMES
};

struct gs_import_row {
    uint64_t line; /* 0 stands for the deletion of an aggregate that the file lacks */
    char id[GS_ID_BYTES_MAX + 1], home[GS_REGION_NAME_MAX + 1];
    struct gs_buffer ops;    /* the operations of the cells with values, as the elements of a JSON array */
    struct gs_buffer unsets; /* the same for the empty cells */
    struct gs_buffer names;  /* the used `once` names as a JSON array, or empty */

    /* The remaining members belong to the sender. */
    enum gs_import_outcome outcome;
    enum gs_import_outcome sent; /* the outcome of a write that may have been applied */
    bool had_conflict;
    char why[GS_PROBLEM_DETAIL_MAX]; /* the reason for a rejection, a skip or a retry */
    struct gs_import_difference difference;
};

/* All members are borrowed. */
struct gs_import_task {
    const struct gs_shards *shards;
    const char *type, *event_type;
    const struct gs_schema *schema; /* or NULL */
    bool is_dry, overwrites_play;
    bool empty_is_null; /* a row whose cells are all empty still stands for an aggregate */
    /* Receives each row with its outcome. Calls come from several threads, but never overlap. */
    void (*report)(void *context, const struct gs_import_row *row);
    void *context;
};

struct gs_import_failure {
    uint64_t shards;           /* bit I is set if sending to shard I has ended early */
    struct gs_problem problem; /* the first error that stopped a shard */
    struct gs_shard shard;
};

struct gs_import_sender;

/* Copies `task`. Returns NULL when out of threads. */
struct gs_import_sender *gs_import_sender_open(const struct gs_import_task *task);
/* Takes a row of a selected shard, and blocks while the queue is full. A row that has an outcome is only reported.
 * Returns false when all shards have failed. */
bool gs_import_sender_put(struct gs_import_sender *sender, const struct gs_import_row *row);
/* Waits for the outcomes of all rows, and frees the sender. */
void gs_import_sender_close(struct gs_import_sender *sender, struct gs_import_failure *ret_failure);

#endif
