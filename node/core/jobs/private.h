/* The state of the modules in jobs/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_JOBS_PRIVATE_H
#define GS_NODE_CORE_JOBS_PRIVATE_H

#include "node/core/jobs/damage_wait.h"
#include "node/core/jobs/jobs.h"

/* The state of the module jobs.h. */
struct gs_jobs {
    struct gs_job *jobs[GS_JOBS_KEPT]; /* owned, oldest first */
    uint32_t count;
    uint32_t active; /* the number of jobs that are queued or running */
    uint64_t next_verify_mono_ms;
    struct gs_divergence divergence;
    uint64_t rate; /* the lowest rate limit of the running jobs, or 0 */
    /* The region from which a job has just loaded a snapshot, and from which the next job fetches the older log
     * records; "" if there is none. */
    char history_of[GS_REGION_NAME_MAX + 1];
};

/* The state of the module damage_wait.h. */
struct gs_damage_wait {
    uint32_t waiting; /* the number of aggregate rebuilds that wait for the repair of the log */
    uint64_t deadline_mono_ms;
    bool failed; /* a repair of the log has failed recently */
    uint64_t failed_mono_ms;
};

#endif
