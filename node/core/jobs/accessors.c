/* The functions through which other folders read and change the state of jobs/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/core/jobs/damage_wait.h"
#include "node/core/jobs/jobs.h"
#include "node/core/jobs/private.h"
#include "node/core/replica.h"

uint64_t gs_jobs_rate_limit(const struct gs_core *core) {
    return core->jobs->rate;
}

const struct gs_divergence *gs_jobs_divergence(const struct gs_core *core) {
    return &core->jobs->divergence;
}

bool gs_damage_repair_has_failed(const struct gs_core *core) {
    return core->damage->failed;
}
