#include "node/base/system/job_health.h"

#include "node/base/clock.h"

#include <globalstate/codec.h>
#include <globalstate/error.h>

#include <pthread.h>
#include <stdio.h>
#include <string.h>

/* Consecutive failures of one job. */
struct failures {
    bool exist;
    uint64_t first_mono_ms, last_mono_ms;
    char reason[GS_JOB_REASON_MAX];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct failures failures_by_job[GS_JOB_IDS];

const char *gs_job_health_name(enum gs_job_id job) {
    static const char *const names[GS_JOB_IDS] = {
        [GS_JOB_ID_ERASURE] = "erasure",
        [GS_JOB_ID_SUBJECT_ERASURE] = "subject_erasure",
        [GS_JOB_ID_RETENTION] = "retention",
        [GS_JOB_ID_CHECKPOINT] = "checkpoint",
        [GS_JOB_ID_HISTORY_INDEX] = "history_index",
        [GS_JOB_ID_AUDIT] = "audit",
        [GS_JOB_ID_AUDIT_RETENTION] = "audit_retention",
        [GS_JOB_ID_AUDIT_INDEX] = "audit_index",
        [GS_JOB_ID_REPORTING] = "reporting",
        [GS_JOB_ID_METADATA] = "metadata",
        [GS_JOB_ID_IDEMPOTENCY_KEYS] = "idempotency_keys",
        [GS_JOB_ID_IDEMPOTENCY_INDEX] = "idempotency_index",
        [GS_JOB_ID_STATE_SWEEP] = "state_sweep",
        [GS_JOB_ID_SPLIT_CLEANUP] = "split_cleanup",
        [GS_JOB_ID_PURGE] = "purge",
        [GS_JOB_ID_SEARCH_INDEX] = "search_index",
        [GS_JOB_ID_SQL_STATES] = "sql_states",
        [GS_JOB_ID_LOG_SEGMENTS] = "log_segments",
    };
    return names[job];
}

void gs_job_health_report(enum gs_job_id job, int error, const char *reason) {
    struct failures *failures = &failures_by_job[job];
    pthread_mutex_lock(&lock);
    if (error != 0) {
        failures->last_mono_ms = gs_mono_ms();
        failures->first_mono_ms = failures->exist ? failures->first_mono_ms : failures->last_mono_ms;
        (void)snprintf(failures->reason, sizeof failures->reason, "%s",
                       reason != NULL && reason[0] != '\0' ? reason : gs_error_message(error));
        /* A long message may have been cut within a character. */
        for (size_t length = strlen(failures->reason); !gs_utf8_valid(failures->reason, length);) {
            failures->reason[--length] = '\0';
        }
    }
    failures->exist = error != 0;
    pthread_mutex_unlock(&lock);
}

bool gs_job_health_is_failing(enum gs_job_id job, char ret_reason[GS_JOB_REASON_MAX]) {
    const struct failures *failures = &failures_by_job[job];
    pthread_mutex_lock(&lock);
    const bool is_failing = failures->exist && failures->last_mono_ms - failures->first_mono_ms >= GS_JOB_PATIENCE_MS;
    if (is_failing) {
        memcpy(ret_reason, failures->reason, sizeof failures->reason);
    }
    pthread_mutex_unlock(&lock);
    return is_failing;
}

void gs_job_health_reset(void) {
    pthread_mutex_lock(&lock);
    memset(failures_by_job, 0, sizeof failures_by_job);
    pthread_mutex_unlock(&lock);
}
