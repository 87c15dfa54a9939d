/* Copies an audit log between any two engines, in bounded memory. Entries retain their numbers. */
#ifndef GS_NODE_STORE_AUDIT_COPY_H
#define GS_NODE_STORE_AUDIT_COPY_H

#include "node/store/conversion.h"

/* The location of an audit log, as for gs_audit_open. The strings are borrowed. */
struct gs_audit_location {
    const char *url, *directory;
};

/* The source is only read, and may be absent or of any release. No node may use the destination. Returns GS_EBUSY if
 * the destination already has entries, GS_ECORRUPT, GS_ESTORE or GS_EIO, and fills in `problem`. */
int gs_audit_copy(struct gs_audit_location from, struct gs_audit_location to, const struct gs_copy_progress *progress,
                  struct gs_problem *problem);
/* Like gs_audit_copy, but first deletes the destination's entries. */
int gs_audit_replace(struct gs_audit_location from, struct gs_audit_location to,
                     const struct gs_copy_progress *progress, struct gs_problem *problem);

#endif
