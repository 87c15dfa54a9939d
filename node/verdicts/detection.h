/* Detects violations. It advances the sweep, validates each event, and closes a violation when it reaches its violation
 * record. */
#ifndef GS_NODE_VERDICTS_DETECTION_H
#define GS_NODE_VERDICTS_DETECTION_H

#include "node/verdicts/sweep.h"
#include "node/verdicts/violation_set.h"

struct gs_script_calls;
struct gs_scripts;

/* Zero-initialise, then set the borrowed `calls` and `scripts`. */
struct gs_detection {
    const struct gs_script_calls *calls; /* NULL: no check is run */
    struct gs_scripts *scripts;
    struct gs_sweep sweep;
    struct gs_violation_set violation_set;
    uint64_t position; /* The records up to this position are swept, and hold no violation that is still needed. */
    bool changed;      /* The progress has changed since the caller last cleared this flag. */
    bool is_behind;    /* the last run ended at its limit of work */
    uint32_t damaged_rounds; /* consecutive runs that met damage in the log */
};

/* One bounded run, after gs_sweep_begin. What it did before an error stays done. Errors of the reader, GS_ENOMEM. */
int gs_detection_run(struct gs_detection *detection, const struct gs_past *past,
                     const struct gs_verdict_exchange *facts);
/* Discards all progress, but retains `calls` and `scripts`. */
void gs_detection_reset(struct gs_detection *detection);

#endif
