/* What the commands share that find many things in a cluster and then change each one: `rollback` and
 * `action run --each`. They store no progress, because the node skips what is done. A failure that every request would
 * have stops the requests to that shard, and so does a signal. */
#ifndef GS_NODE_CLI_BULK_H
#define GS_NODE_CLI_BULK_H

#include "node/cli/progress.h"
#include "node/cli/sender.h"
#include "node/cli/shards.h"

#include <pthread.h>
#include <stdatomic.h>

/* The state that the jobs of one pass share. Initialize `lock`, and zero the rest. */
struct gs_bulk {
    atomic_uint_fast64_t failed_shards; /* bit I is set if no more requests are sent to shard I */
    pthread_mutex_t lock;               /* guards the remaining members, and the command's report */
    struct gs_problem failure;          /* the first error that stopped a shard */
    struct gs_progress progress;
};

/* The requests of one job. The caller sets the first three members, which are borrowed, and closes `response`. */
struct gs_bulk_job {
    struct gs_bulk *bulk;
    struct gs_sender_connection *connection;
    struct gs_shard shard;
    struct gs_buffer response; /* the last response as a canonical value, or empty */
    uint32_t conflicts;
    char why[2 * GS_PROBLEM_DETAIL_MAX]; /* the status and the detail of the last rejection */
};

/* Lets the first SIGINT or SIGTERM stop all shards. */
void gs_bulk_catch_interrupts(void);
bool gs_bulk_is_interrupted(void);
bool gs_bulk_is_stopped(const struct gs_bulk_job *job);
void gs_bulk_stop(struct gs_bulk_job *job, const char *why);
/* Sends a request that is safe to repeat, with borrowed homes. Returns true for the status 200. */
bool gs_bulk_post(struct gs_bulk_job *job, const char *path, const struct gs_buffer *body);
bool gs_bulk_has_code(const struct gs_bulk_job *job, const char *code);
/* Ends a pass in which `left` things were not reached. Returns an exit status, and prints the reason with `advice`. */
int gs_bulk_finish(struct gs_bulk *bulk, struct gs_shards *shards, uint64_t left, const char *advice);

/* The functions of the search return 0, or an error that `problem` describes. */

/* Replaces `response` with the canonical value of a GET, or of a POST if there is a `body`. */
int gs_bulk_fetch(struct gs_sender_connection *connection, struct gs_shard shard, const char *path,
                  struct gs_slice body, struct gs_buffer *response, struct gs_problem *problem);
/* Waits until the node of `shards->current` has the events that its peers have reported. If it may still lack some,
 * sets `*is_incomplete`, and with `warns` names their regions on stderr. */
int gs_bulk_catch_up(const struct gs_shards *shards, bool warns, bool *is_incomplete, struct gs_problem *problem);

#endif
