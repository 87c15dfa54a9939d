/* Runs each backtest (node/history/backtest.h) on its own thread, at a lower priority than requests. A result is
 * retained until GS_BACKTEST_JOBS_RETAINED newer jobs exist or the node stops. Any thread may call these functions. */
#ifndef GS_NODE_SERVICE_RULES_BACKTEST_JOBS_H
#define GS_NODE_SERVICE_RULES_BACKTEST_JOBS_H

#include "node/history/backtest.h"
#include "node/runtime/gateway/signal.h"

#include <pthread.h>

enum { GS_BACKTEST_JOBS_RUNNING = 2, GS_BACKTEST_JOBS_RETAINED = 16, GS_BACKTEST_JOB_ID_SIZE = 17 };

struct gs_backtest_job {
    /* The caller sets these members before the job starts. The arena holds all data that they borrow. */
    struct gs_arena arena;
    struct gs_rules rules;
    struct gs_backtest backtest;
    uint64_t generation; /* of the log to which the results refer */

    char id[GS_BACKTEST_JOB_ID_SIZE];
    uint64_t started_ms; /* Unix time */

    /* These members and the backtest's results may be read after gs_backtest_job_is_over has returned true. */
    uint64_t finished_ms;
    struct gs_problem problem; /* its code is 0 if the backtest completed */

    /* The remaining members are private to this module. */
    struct gs_backtest_jobs *jobs;
    pthread_t thread;
    uint32_t users;
    bool over;
};

struct gs_backtest_jobs;

struct gs_backtest_jobs *gs_backtest_jobs_new(void);
/* Cancels all jobs and rejects new ones. */
void gs_backtest_jobs_end(struct gs_backtest_jobs *jobs);
/* Waits for the jobs' threads, and frees the jobs. All jobs must have been released. NULL is allowed. */
void gs_backtest_jobs_free(struct gs_backtest_jobs *jobs);

/* Allocates a zeroed job. If the job does not start, free it with gs_backtest_job_free. */
struct gs_backtest_job *gs_backtest_job_new(void);
void gs_backtest_job_free(struct gs_backtest_job *job);

/* Starts the job and takes ownership of it on success. The caller may use it until gs_backtest_jobs_release. Returns
 * GS_EOVERLOADED if GS_BACKTEST_JOBS_RUNNING jobs are running or all retained jobs are in use; other errors are
 * GS_ESHUTDOWN and GS_ENOMEM (the thread cannot start). */
int gs_backtest_jobs_start(struct gs_backtest_jobs *jobs, struct gs_backtest_job *job);
/* Returns the job, which the caller must release, or NULL if no job has this id. */
struct gs_backtest_job *gs_backtest_jobs_find(struct gs_backtest_jobs *jobs, struct gs_slice id);
void gs_backtest_jobs_release(struct gs_backtest_job *job);
bool gs_backtest_job_is_over(struct gs_backtest_job *job);
/* Returns the signal that is raised whenever a backtest ends. The result is borrowed. */
struct gs_signal *gs_backtest_jobs_signal(struct gs_backtest_jobs *jobs);

#endif
