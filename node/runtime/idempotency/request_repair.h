/* Finds and repairs damage to the files of old idempotency keys, and to their copies in the database. */
#ifndef GS_NODE_RUNTIME_IDEMPOTENCY_REQUEST_REPAIR_H
#define GS_NODE_RUNTIME_IDEMPOTENCY_REQUEST_REPAIR_H

#include "node/base/system/background_pool.h"
#include "node/runtime/idempotency/old_requests.h"
#include "node/store/shared.h"

/* The owner embeds the job, zeroes it, and sets the members of the first group. The pointers are borrowed. */
struct gs_request_repair {
    struct gs_old_requests *requests;
    struct gs_shared *shared;         /* NULL if the store has no copies */
    bool (*is_active)(void *context); /* on the loop; false skips a step */
    void (*changed)(void *context);   /* on the loop, after the number of unreadable files has changed */
    void *context;

    struct gs_pooled_job pooled;
    struct gs_run_name verified; /* the file that was verified last */
    uint64_t verify_mono_ms;     /* when the next one is due */
    uint32_t unreadable;
};

/* Starts the job. Every second, it calls gs_request_repair_run. It also verifies all files in turn, and replaces their
 * copies where these differ. */
void gs_request_repair_start(struct gs_request_repair *repair, struct gs_background_pool *pool);
/* Call it after files were added. The job pauses while there are none. */
void gs_request_repair_wake(struct gs_request_repair *repair);
/* Reads each unreadable file again, or else downloads it. Blocks. Returns 0 or GS_ESTORE. A caller that
 * blocks the loop passes `problem`, and the function then also tells the service manager that it progresses. */
int gs_request_repair_run(const struct gs_request_repair *repair, struct gs_problem *problem);
/* Deletes the files that have `flag`, oldest first, and their copies. Blocks. Errors as gs_shared_methods. */
int gs_request_repair_give_up(const struct gs_request_repair *repair, enum gs_run_flag flag,
                              struct gs_problem *problem);

#endif
