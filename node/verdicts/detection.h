/* Detects violations by validating the log's events in timestamp order (sweep.h). A violation stays open until this
 * scan reaches the later event that records it. */
#ifndef GS_NODE_VERDICTS_DETECTION_H
#define GS_NODE_VERDICTS_DETECTION_H

#include "node/verdicts/sweep.h"
#include "node/verdicts/violation_set.h"

struct gs_script_calls;
struct gs_scripts;

/* The state of the search for violations in the log. Zero it, and then set `calls` and `scripts`, which are
 * borrowed. */
struct gs_detection {
    const struct gs_script_calls *calls; /* The functions that run Lua checks, or NULL to skip the checks. */
    struct gs_scripts *scripts;
    struct gs_sweep sweep;
    struct gs_violation_set violation_set;
    /* The log records up to this position are validated, and contain no violating event that is still tracked. */
    uint64_t position;
    bool changed;            /* The progress has changed since the caller last cleared this flag. */
    bool is_behind;          /* The last gs_detection_run stopped at its work limit, with events left to validate. */
    uint32_t damaged_rounds; /* The number of consecutive calls of gs_detection_run that found a corrupt log record. */
    uint64_t recorded_ms;    /* When a full set last found a new violation record, which shows that its writer works. */
    uint64_t linked_ms;      /* Since when all writers are reachable, or 0. */
    uint64_t gap_ms;         /* When the sweep last skipped events that the log lacks, as after a snapshot. */
    uint64_t patience_ms;    /* If it is not 0, it replaces the time for which a violation's writer is awaited. */
    uint64_t skipped;        /* The number of changes that could not be validated. The caller may reset it. */
};

/* Validates a bounded number of further events, and collects their violations. Call gs_sweep_begin first. Progress made
 * before an error is retained. Returns 0, an error of the log reader, or GS_ENOMEM. */
int gs_detection_run(struct gs_detection *detection, const struct gs_past *past,
                     const struct gs_verdict_exchange *facts);
/* Discards all progress, but retains `calls`, `scripts` and `patience_ms`. */
void gs_detection_reset(struct gs_detection *detection);

#endif
