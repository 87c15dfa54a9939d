/* Sends rows to a node as batches of events, over several connections. The caller can read a few batches ahead.
 *
 * A batch's Idempotency-Key is derived from its text and its position in the file. Nodes retain keys for a day, so
 * sending the same file again within that time writes only the missing rows. Rejected rows are retried, because the
 * type's schema may have changed.
 *
 * A batch belongs to one shard. After a shard has failed, its batches are dropped and the other shards continue. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_IMPORT_SEND_H
#define GS_NODE_CLI_IMPORT_EXPORT_IMPORT_SEND_H

#include "node/cli/import_export/import_replaced.h"
#include "node/cli/shards.h"

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdbool.h>

enum { GS_IMPORT_BATCH_ROWS = 1000, GS_IMPORT_BATCH_BYTES = 768 * 1024 };

#define GS_IMPORT_BATCH_BEGIN "{\"events\":["
#define GS_IMPORT_BATCH_END "]}"

struct gs_import_batch {
    struct gs_buffer body;                /* the request body for POST /events: {"events":[…]} */
    size_t ends[GS_IMPORT_BATCH_ROWS];    /* the end offset of each event in `body` */
    uint64_t lines[GS_IMPORT_BATCH_ROWS]; /* the line number of each row */
    uint32_t count;
    uint32_t skipped; /* this many events at the start are placeholders, which the node rejects */
    struct gs_shard shard;
};

struct gs_import_results {
    uint64_t written;
    uint64_t known;            /* rows that an earlier run had written */
    uint64_t rejected;         /* rows that the node rejected */
    uint64_t failed_shards;    /* bit I is set if sending to shard I has ended early */
    struct gs_problem failure; /* the first error that stopped a shard */
    struct gs_shard failure_shard;
};

/* Receives each row that the node rejects. Calls come from several threads, but never overlap. */
typedef void (*gs_import_rejected_fn)(void *context, uint64_t line, const char *why);

struct gs_import_sender;

/* Starts the threads that send an import's batches. `salt` is mixed into the idempotency keys, so a different salt
 * writes the same rows again. It may be "", or NULL to send no keys. `replaced[I]` records the events that an earlier
 * run had already written to shard I. All arguments are borrowed until the sender is closed. Returns NULL when out of
 * memory or threads. */
struct gs_import_sender *gs_import_sender_open(const struct gs_shards *shards, const char *salt,
                                               struct gs_import_replaced *replaced, gs_import_rejected_fn rejected,
                                               void *context);
/* Moves the rows of `batch` to the send queue, and blocks while that queue is full. `batch` is left empty, and the
 * caller still owns `batch->body`. Returns false when all shards have failed. */
bool gs_import_sender_put(struct gs_import_sender *sender, struct gs_import_batch *batch);
/* Waits for all responses, and frees the sender. */
void gs_import_sender_close(struct gs_import_sender *sender, struct gs_import_results *ret_results);

#endif
