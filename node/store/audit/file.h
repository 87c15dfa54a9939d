/* Keeps the audit log's file from stopping the node. It wraps the SQLite engine.
 *
 * While `audit.db` cannot be opened, the engine is unavailable, so entries wait. If it is damaged, it is renamed to
 * `audit.db.damaged-MS`, where MS is the Unix time in milliseconds, and a new log begins. Retention deletes such a copy
 * when its newest entries have expired. An erasure replaces it with its readable entries (salvage.h), under the same
 * name with `-readable`, and blanks those too. */
#ifndef GS_NODE_STORE_AUDIT_FILE_H
#define GS_NODE_STORE_AUDIT_FILE_H

#include <stdbool.h>

struct gs_audit_engine;

/* `directory` is copied. A process has at most one such engine at a time. */
struct gs_audit_engine *gs_audit_file_open(const char *directory);
/* True if the directory of that engine has a damaged copy. The call never waits, and any thread may make it. */
bool gs_audit_file_has_damaged_copy(void);

#endif
