/* Repeats a failed read of any SQLite database in this process, and tells a disk's error from damage.
 *
 * SQLite reports a read that fails with EIO as SQLITE_CORRUPT, and damage leads to rebuilds. With this module, one
 * failure has no effect. A read that fails again is reported as SQLITE_IOERR_READ, so SQLITE_CORRUPT always concerns
 * bytes that were read. */
#ifndef GS_NODE_STORE_REREAD_H
#define GS_NODE_STORE_REREAD_H

#include <stdbool.h>

enum { GS_REREAD_FAILING_MS = 15000 };

/* Initializes SQLite. Call it once, before any thread uses a database. */
void gs_reread_install(void);
/* True if a repeated read has failed within the last GS_REREAD_FAILING_MS. Any thread may call it. */
bool gs_reread_is_failing(void);

#endif
