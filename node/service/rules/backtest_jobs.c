#include "node/service/rules/backtest_jobs.h"

#include "node/base/clock.h"
#include "node/base/system/priority.h"

#include <sodium.h>
#include <stdlib.h>

struct gs_backtest_jobs {
    pthread_mutex_t lock;
    struct gs_signal ended; /* raised when a job ends */
    struct gs_backtest_job *retained[GS_BACKTEST_JOBS_RETAINED];
    bool ending;
};

struct gs_backtest_jobs *gs_backtest_jobs_new(void) {
    struct gs_backtest_jobs *jobs = calloc(1, sizeof *jobs);
    pthread_mutex_init(&jobs->lock, NULL);
    gs_signal_init(&jobs->ended);
    return jobs;
}

struct gs_backtest_job *gs_backtest_job_new(void) {
    return calloc(1, sizeof(struct gs_backtest_job));
}

void gs_backtest_job_free(struct gs_backtest_job *job) {
    if (job != NULL) {
        gs_backtest_close(&job->backtest);
        gs_arena_close(&job->arena);
        free(job);
    }
}

void gs_backtest_jobs_end(struct gs_backtest_jobs *jobs) {
    pthread_mutex_lock(&jobs->lock);
    jobs->ending = true;
    for (int i = 0; i < GS_BACKTEST_JOBS_RETAINED; i++) {
        if (jobs->retained[i] != NULL) {
            atomic_store(&jobs->retained[i]->backtest.cancelled, true);
        }
    }
    pthread_mutex_unlock(&jobs->lock);
}

void gs_backtest_jobs_free(struct gs_backtest_jobs *jobs) {
    if (jobs == NULL) {
        return;
    }
    gs_backtest_jobs_end(jobs);
    for (int i = 0; i < GS_BACKTEST_JOBS_RETAINED; i++) {
        if (jobs->retained[i] != NULL) {
            pthread_join(jobs->retained[i]->thread, NULL);
            gs_backtest_job_free(jobs->retained[i]);
        }
    }
    gs_signal_destroy(&jobs->ended);
    pthread_mutex_destroy(&jobs->lock);
    free(jobs);
}

static void *run(void *context) {
    struct gs_backtest_job *job = context;
    struct gs_problem problem;
    gs_priority_background();
    (void)gs_backtest_run(&job->backtest, &problem);
    pthread_mutex_lock(&job->jobs->lock);
    job->problem = problem;
    job->finished_ms = gs_wall_ms();
    job->over = true;
    pthread_mutex_unlock(&job->jobs->lock);
    gs_signal_raise(&job->jobs->ended);
    return NULL;
}

/* Returns a free slot, or else that of the job that ended first, or NULL. The caller holds the lock. */
static struct gs_backtest_job **find_place(struct gs_backtest_jobs *jobs) {
    struct gs_backtest_job **place = NULL;
    int running = 0;
    for (int i = 0; i < GS_BACKTEST_JOBS_RETAINED; i++) {
        struct gs_backtest_job **at = &jobs->retained[i];
        running += *at != NULL && !(*at)->over ? 1 : 0;
        bool may_go = *at == NULL || ((*at)->over && (*at)->users == 0);
        bool better = place == NULL || (*place != NULL && (*at == NULL || (*at)->finished_ms < (*place)->finished_ms));
        place = may_go && better ? at : place;
    }
    return running < GS_BACKTEST_JOBS_RUNNING ? place : NULL;
}

int gs_backtest_jobs_start(struct gs_backtest_jobs *jobs, struct gs_backtest_job *job) {
    uint8_t id[GS_BACKTEST_JOB_ID_SIZE / 2];
    randombytes_buf(id, sizeof id);
    sodium_bin2hex(job->id, sizeof job->id, id, sizeof id);
    job->jobs = jobs;
    job->users = 1;
    job->started_ms = gs_wall_ms();
    pthread_mutex_lock(&jobs->lock);
    struct gs_backtest_job **place = find_place(jobs);
    struct gs_backtest_job *old = NULL;
    int error = jobs->ending ? GS_ESHUTDOWN : place == NULL ? GS_EOVERLOADED : 0;
    if (error == 0 && pthread_create(&job->thread, NULL, run, job) != 0) {
        error = GS_ENOMEM;
    }
    if (error == 0) {
        old = *place;
        *place = job;
    }
    pthread_mutex_unlock(&jobs->lock);
    if (old != NULL) {
        pthread_join(old->thread, NULL);
        gs_backtest_job_free(old);
    }
    return error;
}

struct gs_backtest_job *gs_backtest_jobs_find(struct gs_backtest_jobs *jobs, struct gs_slice id) {
    struct gs_backtest_job *found = NULL;
    pthread_mutex_lock(&jobs->lock);
    for (int i = 0; i < GS_BACKTEST_JOBS_RETAINED && found == NULL; i++) {
        found = jobs->retained[i] != NULL && gs_slice_is(id, jobs->retained[i]->id) ? jobs->retained[i] : NULL;
    }
    if (found != NULL) {
        found->users++;
    }
    pthread_mutex_unlock(&jobs->lock);
    return found;
}

void gs_backtest_jobs_release(struct gs_backtest_job *job) {
    if (job != NULL) {
        pthread_mutex_lock(&job->jobs->lock);
        job->users--;
        pthread_mutex_unlock(&job->jobs->lock);
    }
}

bool gs_backtest_job_is_over(struct gs_backtest_job *job) {
    pthread_mutex_lock(&job->jobs->lock);
    bool over = job->over;
    pthread_mutex_unlock(&job->jobs->lock);
    return over;
}

struct gs_signal *gs_backtest_jobs_signal(struct gs_backtest_jobs *jobs) {
    return &jobs->ended;
}
