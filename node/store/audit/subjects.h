/* The index of subjects in the SQLite audit log. It tells which blocks (blocks.h) have entries of a subject, so that a
 * search does not read the summaries of other blocks.
 *
 * A *group* is 64 blocks, and is indexed once its last number is taken. The index has one row for each subject of a
 * group, with a hash of the subject and a bit for each block. Rows are sorted within *segments* of 16 groups: adding a
 * group changes only one segment, and a search costs one lookup in each. The index is derived from the entries alone,
 * so it also covers those that an older version wrote.
 *
 * Functions return SQLite's result codes. All but gs_audit_subjects_narrow need a transaction. */
#ifndef GS_NODE_STORE_AUDIT_SUBJECTS_H
#define GS_NODE_STORE_AUDIT_SUBJECTS_H

#include "node/store/audit/blocks.h"

enum { GS_AUDIT_SUBJECT_STATEMENTS = 9 };

struct gs_audit_subjects {
    sqlite3_stmt *statements[GS_AUDIT_SUBJECT_STATEMENTS];
};

/* Opens the index in `db`, where the tables audit_log and audit_packs must exist. `subjects` must be zeroed, and must
 * be closed even after a failure. */
int gs_audit_subjects_open(struct gs_audit_subjects *subjects, sqlite3 *db);
void gs_audit_subjects_close(struct gs_audit_subjects *subjects);

/* Indexes the oldest complete group that is not indexed yet. Sets `ret_found` if there was one. */
int gs_audit_subjects_extend(struct gs_audit_subjects *subjects, bool *ret_found);
/* Removes the groups before the oldest entry. */
int gs_audit_subjects_trim(struct gs_audit_subjects *subjects);

/* Finds the newest run of blocks up to `last` that may have entries of the subject `name` (gs_audit_query.subject).
 * Every block that is not indexed yet may have some. The run ends at -1 if there is none. */
int gs_audit_subjects_narrow(struct gs_audit_subjects *subjects, struct gs_slice name, int64_t last,
                             struct gs_audit_run *ret_run);

#endif
