/* Removes erased subjects (node/store/erased.h) from audit entries. An entry up to the time of its subject's erasure
 * loses the subject and the address. A path below /subjects/ loses the name even later, because the erasure itself is
 * audited afterward. */
#ifndef GS_NODE_STORE_AUDIT_ERASURE_H
#define GS_NODE_STORE_AUDIT_ERASURE_H

#include "node/store/audit/audit.h"
#include "node/store/subject_removal.h"

#define GS_AUDIT_SUBJECTS "/subjects/"

enum { GS_AUDIT_TARGET_SIZE = GS_AUDIT_TEXT_MAX + sizeof GS_ERASED_ACTOR };

/* Changes the entry, whose target may then point into `space`. Returns false if it names no erased subject. */
bool gs_audit_entry_blank(struct gs_erased *erased, struct gs_audit_entry *entry, char space[GS_AUDIT_TARGET_SIZE]);

/* Has the log's thread blank the stored entries of these subjects, which are copied. It reports each one's end as
 * `audited` (node/store/subject_removal.h) to the erased set of the log's source. */
void gs_audit_erase(struct gs_audit *audit, const struct gs_subject_cutoff *subjects, uint32_t count);
/* Returns the error of that work's last step, or 0. The thread repeats the step. */
int gs_audit_erasure_error(struct gs_audit *audit);

/* A job for gs_audit_engine_methods.blank. */
struct gs_audit_erasure {
    struct gs_erased *erased;
    const struct gs_subject_cutoff *subjects;
    uint32_t count;
    struct gs_audit_erasure_place {
        uint32_t index; /* of the subject; the paths follow the last one */
        int64_t number;
        char text[4096]; /* more than a key of an index can have */
    } at;                /* zero at first */
    char copy[256];      /* the damaged copy in progress (file.h), or empty */
};

#endif
