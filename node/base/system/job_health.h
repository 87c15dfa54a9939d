/* Tracks which background jobs keep failing, for the health condition `job_failing` (node/runtime/loop/troubles.h).
 *
 * A job reports the outcome of each attempt. It is failing once two attempts at least GS_JOB_PATIENCE_MS apart have
 * failed without a success between them, and until its next success. So a job that reports a failure must also retry.
 * The state is process-wide, and any thread may call the functions. */
#ifndef GS_NODE_BASE_SYSTEM_JOB_HEALTH_H
#define GS_NODE_BASE_SYSTEM_JOB_HEALTH_H

#include <stdbool.h>

enum { GS_JOB_PATIENCE_MS = 5000, GS_JOB_REASON_MAX = 184 };

enum gs_job_id {
    GS_JOB_ID_ERASURE,
    GS_JOB_ID_SUBJECT_ERASURE,
    GS_JOB_ID_RETENTION,
    GS_JOB_ID_CHECKPOINT,
    GS_JOB_ID_HISTORY_INDEX,
    GS_JOB_ID_AUDIT,
    GS_JOB_ID_AUDIT_RETENTION,
    GS_JOB_ID_AUDIT_INDEX,
    GS_JOB_ID_REPORTING,
    GS_JOB_ID_METADATA,
    GS_JOB_ID_IDEMPOTENCY_KEYS,
    GS_JOB_ID_IDEMPOTENCY_INDEX,
    GS_JOB_ID_STATE_SWEEP,
    GS_JOB_ID_SPLIT_CLEANUP,
    GS_JOB_ID_PURGE,
    GS_JOB_ID_SEARCH_INDEX,
    GS_JOB_ID_SQL_STATES,
    GS_JOB_ID_LOG_SEGMENTS,
    GS_JOB_IDS
};

/* The job's name in /health and /metrics. */
const char *gs_job_health_name(enum gs_job_id job);

/* Records a success if `error` is 0, and otherwise a failure. `reason` is copied; if it is NULL or empty, the message
 * of `error` replaces it. It must not contain players' data, because /health needs no token. */
void gs_job_health_report(enum gs_job_id job, int error, const char *reason);

/* Returns true if the job is failing, and then copies the reason of its latest failure. */
bool gs_job_health_is_failing(enum gs_job_id job, char ret_reason[GS_JOB_REASON_MAX]);

/* Discards the failures of all jobs. */
void gs_job_health_reset(void);

#endif
