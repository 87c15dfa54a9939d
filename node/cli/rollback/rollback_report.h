/* Sums up the responses of POST /rollback, and prints the result of `globalstate rollback`. Not thread-safe. */
#ifndef GS_NODE_CLI_ROLLBACK_ROLLBACK_REPORT_H
#define GS_NODE_CLI_ROLLBACK_ROLLBACK_REPORT_H

#include "node/cli/rollback/rollback_consequence_report.h"
#include "node/cli/rollback/rollback_search.h"

/* Zero-initialize it, and free it with gs_rollback_report_close. */
struct gs_rollback_report {
    uint64_t done;       /* events that are canceled now, or were before */
    uint64_t followed;   /* further events that the node has found dependent, and has canceled */
    uint64_t canceled;   /* those that this run has canceled */
    uint64_t failed;     /* events that cannot be canceled */
    uint64_t estimated;  /* events whose group is too large for one dry run */
    uint64_t aggregates; /* aggregates that this run has changed */
    uint64_t removed_timers, restored_timers;
    uint64_t due_timers; /* restored ones whose time has passed */
    struct gs_arena arena;
    struct gs_table counters;
    struct gs_consequence_report consequences;
    struct gs_buffer notes;       /* lines for the terminal */
    struct gs_buffer differences; /* the lines of the first ones */
    uint64_t shown_differences, omitted_differences;
    bool lacks_differences;                                        /* a dry run came without them */
    bool keeps_json;                                               /* of the aggregates; the caller sets it */
    struct gs_buffer aggregates_json, failures_json, refunds_json; /* the items of arrays */
};

/* Adds the parsed response to a successful request. */
void gs_rollback_report_add(struct gs_rollback_report *report, struct gs_slice response);
/* Counts and names an event that has a `failure`. */
void gs_rollback_report_add_failure(struct gs_rollback_report *report, const struct gs_found_event *event);
/* Names an event that is canceled, although it may depend on `cause`, which is not. `spent` may be NULL. */
void gs_rollback_report_add_refund(struct gs_rollback_report *report, const struct gs_found_event *event,
                                   const struct gs_found_event *cause, const struct gs_found_amount *spent);
/* Appends the whole report as members of a JSON object. */
void gs_rollback_report_write_json(const struct gs_rollback_report *report, struct gs_buffer *out);
/* Prints the report on stdout. */
void gs_rollback_report_print(struct gs_rollback_report *report, bool is_dry_run, bool follows);
void gs_rollback_report_close(struct gs_rollback_report *report);

#endif
