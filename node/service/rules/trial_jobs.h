/* Trials of rules on the past (node/history/trial.h), each on a thread of its own, which gives way to those that serve
 * requests. What they found is kept until GS_TRIAL_JOBS_KEPT others have come, or the node ends. Any thread may call.
 */
#ifndef GS_NODE_SERVICE_TRIAL_JOBS_H
#define GS_NODE_SERVICE_TRIAL_JOBS_H

#include "node/history/trial.h"
#include "node/runtime/gateway/signal.h"

#include <pthread.h>

enum { GS_TRIAL_JOBS_RUNNING = 2, GS_TRIAL_JOBS_KEPT = 16, GS_TRIAL_JOB_ID_SIZE = 17 };

struct gs_trial_job {
    /* Filled in before it starts; all that it borrows is in the arena. */
    struct gs_arena arena;
    struct gs_rules rules;
    struct gs_trial trial;

    char id[GS_TRIAL_JOB_ID_SIZE];
    uint64_t started_ms; /* since 1970 */

    /* To be read once gs_trial_job_is_over has returned true; so may what the trial found. */
    uint64_t finished_ms;
    struct gs_problem problem; /* code 0: it went through */

    /* Their own. */
    struct gs_trial_jobs *jobs;
    pthread_t thread;
    uint32_t users;
    bool over;
};

struct gs_trial_jobs;

/* NULL when out of memory. */
struct gs_trial_jobs *gs_trial_jobs_new(void);
/* Cancels all; none starts any more. NULL is allowed, here and below. */
void gs_trial_jobs_end(struct gs_trial_jobs *jobs);
/* Nobody uses a job any more. Waits for the threads. */
void gs_trial_jobs_free(struct gs_trial_jobs *jobs);

/* Zeroed, on the heap; gs_trial_job_free if it does not start. NULL when out of memory. */
struct gs_trial_job *gs_trial_job_new(void);
void gs_trial_job_free(struct gs_trial_job *job);

/* Takes the job if it starts; the caller uses it until gs_trial_jobs_release. GS_EOVERLOADED (GS_TRIAL_JOBS_RUNNING
 * run, or somebody looks at each one that is kept), GS_ESHUTDOWN, GS_ENOMEM. */
int gs_trial_jobs_start(struct gs_trial_jobs *jobs, struct gs_trial_job *job);
/* To be released. NULL: there is none of this id. */
struct gs_trial_job *gs_trial_jobs_find(struct gs_trial_jobs *jobs, struct gs_slice id);
void gs_trial_jobs_release(struct gs_trial_job *job);
bool gs_trial_job_is_over(struct gs_trial_job *job);
/* Raised whenever a job ends. Borrowed. */
struct gs_signal *gs_trial_jobs_signal(struct gs_trial_jobs *jobs);

#endif
