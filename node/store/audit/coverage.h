/* The set of the region's own events that need no further audit entry. Events are identified by their timestamps, which
 * increase within a region. Unlike log positions, those stay valid after a cut, a merge, a snapshot and a restore. */
#ifndef GS_NODE_STORE_AUDIT_COVERAGE_H
#define GS_NODE_STORE_AUDIT_COVERAGE_H

#include <globalstate/hlc.h>
#include <globalstate/memory.h>

#include <stdbool.h>

/* Consecutive events. */
struct gs_audit_span {
    gs_hlc first, last;
    uint64_t first_seq, last_seq;
};

struct gs_audit_coverage {
    gs_hlc clock;           /* all events up to this one */
    struct gs_buffer spans; /* and these later ones, in order, each as four encoded integers; owned */
};

/* Returns the union of `old`, the events up to `clock`, and the array of struct gs_audit_span in `added`, which is used
 * as scratch space. An added event that `old` already covers shows that a clock was ahead, and lowers old->clock. */
struct gs_audit_coverage gs_audit_coverage_extend(const struct gs_audit_coverage *old, gs_hlc clock,
                                                  struct gs_buffer *added);
/* Appends the spans to an array of struct gs_audit_span. */
void gs_audit_coverage_list(const struct gs_audit_coverage *coverage, struct gs_buffer *spans);
/* True if such a list includes the event. */
bool gs_audit_spans_have(const struct gs_buffer *spans, gs_hlc clock);

#endif
