/* The methods with which an engine receives a backup (node/backup/destination.h has the order).
 *
 * From `begin` until `finish`, the store has a mark, which is the empty table `unfinished_restore`. The mark is durable
 * before the store has any data, and every other way of opening the store fails while it exists.
 *
 * All methods block, and fill in `problem` on failure, unless it is NULL. */
#ifndef GS_NODE_STORE_RESTORE_H
#define GS_NODE_STORE_RESTORE_H

#include "node/store/store.h"

#define GS_RESTORE_MARK "unfinished_restore"
#define GS_RESTORE_UNFINISHED \
    "a restore into this database has not finished; wait for it, or run the same globalstate restore again"

/* Appends a warning to a buffer: a message in the format of printf, and then `sql` or "". Each ends with a zero byte.
 */
#define gs_restore_warn(warnings, sql, ...) \
    (gs_buffer_printf(warnings, __VA_ARGS__), gs_buffer_printf(warnings, "%c%s%c", '\0', sql, '\0'))

struct gs_restore_methods {
    /* Returns GS_EINVAL if the location has the mark, or an error of reading it. A node may be writing to the store. */
    int (*check_finished)(const char *location, struct gs_problem *problem);
    /* Optional. Returns GS_EBUSY if the database has any table, or a schema of another program. */
    int (*check_empty)(const char *location, struct gs_problem *problem);
    /* Marks the location, discards the data of an earlier unfinished store, loads the file `dump` unless that is NULL,
     * and opens the result. Returns GS_EBUSY if the location has any other store, and the errors of gs_store_open. */
    int (*begin)(const char *location, const char *dump, struct gs_store **ret_store, struct gs_problem *problem);
    /* Optional. After the last row has been written, restores what a studio has added to the dumped store. Appends a
     * warning for everything that differs from that store. GS_ESTORE, GS_EIO. */
    int (*add)(struct gs_store *store, struct gs_buffer *warnings, struct gs_problem *problem);
    /* Optional. Appends a warning for everything that may differ after a restore of `dump`. GS_EIO, GS_EINVAL. */
    int (*predict)(const char *dump, struct gs_buffer *warnings, struct gs_problem *problem);
    /* Removes the mark durably. GS_ESTORE, GS_EIO. */
    int (*finish)(struct gs_store *store, struct gs_problem *problem);
    /* Tries to remove the store if it has the mark and is not open. */
    void (*discard)(const char *location);
};

#endif
