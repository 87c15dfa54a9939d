/* Sends rows to a node, as batches of events over several connections. Who reads the file goes on meanwhile, a few
 * batches ahead.
 *
 * A batch's Idempotency-Key follows from its text and its place in the file. So the same file, sent again within the
 * day for which nodes remember keys, writes only what was not written. Rows that were refused then are tried anew: the
 * type's schema may have changed since. */
#ifndef GS_NODE_CLI_IMPORT_SEND_H
#define GS_NODE_CLI_IMPORT_SEND_H

#include "node/cli/import_replaced.h"

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdbool.h>

enum { GS_IMPORT_BATCH_ROWS = 1000, GS_IMPORT_BATCH_BYTES = 768 * 1024 };

#define GS_IMPORT_BATCH_BEGIN "{\"events\":["
#define GS_IMPORT_BATCH_END "]}"

struct gs_import_batch {
    struct gs_buffer body;                /* what POST /events takes: {"events":[…]} */
    size_t ends[GS_IMPORT_BATCH_ROWS];    /* of the events in it */
    uint64_t lines[GS_IMPORT_BATCH_ROWS]; /* on which the rows are */
    uint32_t count;
};

struct gs_import_results {
    uint64_t written;
    uint64_t known;            /* rows that an earlier run had written */
    uint64_t refused;          /* by the node */
    struct gs_problem failure; /* with a code: sending has ended early, and why */
};

/* Hears of each row that the node refuses; from several threads, never at the same time. */
typedef void (*gs_import_refused_fn)(void *context, uint64_t line, const char *why);

struct gs_import_sender;

/* `salt`: runs with different ones write the same rows again; may be "", or NULL for no keys at all. `replaced` hears
 * of replayed answers. It and all texts are borrowed until the sender is closed. NULL when out of memory or threads. */
struct gs_import_sender *gs_import_sender_open(const char *url, const char *token, const char *salt,
                                               struct gs_import_replaced *replaced, gs_import_refused_fn refused,
                                               void *context);
/* An empty batch to fill, once there is one; NULL when sending has failed. */
struct gs_import_batch *gs_import_sender_take(struct gs_import_sender *sender);
/* Sends it. */
void gs_import_sender_put(struct gs_import_sender *sender, struct gs_import_batch *batch);
/* Waits until all is answered, and frees the sender with `left`, a batch that was taken and not put, or NULL. */
void gs_import_sender_close(struct gs_import_sender *sender, struct gs_import_batch *left,
                            struct gs_import_results *ret_results);

#endif
