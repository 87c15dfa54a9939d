/* Finding breaches: moves the sweep forward, judges each event that it passes, and closes the breaches whose verdicts
 * it passes. */
#ifndef GS_NODE_VERDICTS_DETECTION_H
#define GS_NODE_VERDICTS_DETECTION_H

#include "node/verdicts/breaches.h"
#include "node/verdicts/sweep.h"

struct gs_script_calls;
struct gs_scripts;

/* Zero-initialise, then set the borrowed `calls` and `scripts`. */
struct gs_detection {
    const struct gs_script_calls *calls; /* NULL: no check is run */
    struct gs_scripts *scripts;
    struct gs_sweep sweep;
    struct gs_breaches breaches;
    uint64_t position;       /* the records up to this one are passed, and hold no breach that is still needed */
    bool changed;            /* since the caller last cleared this */
    bool is_behind;          /* the last run ended at its limit of work */
    uint32_t damaged_rounds; /* consecutive runs that met damage in the log */
};

/* One bounded run, after gs_sweep_begin. What it did before an error stays done. Errors of the reader, GS_ENOMEM. */
int gs_detection_run(struct gs_detection *detection, const struct gs_past *past,
                     const struct gs_verdict_exchange *facts);
/* Forgets all progress; `calls` and `scripts` stay. */
void gs_detection_reset(struct gs_detection *detection);

#endif
