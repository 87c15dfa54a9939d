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

struct gs_restore_methods {
    /* Returns GS_EINVAL if the location has the mark, or an error of reading it. A node may be writing to the store. */
    int (*check_finished)(const char *location, struct gs_problem *problem);
    /* Marks the location, discards the data of an earlier unfinished store, loads the file `dump` unless that is NULL,
     * and opens the result. Returns GS_EBUSY if the location has any other store, and the errors of gs_store_open. */
    int (*begin)(const char *location, const char *dump, struct gs_store **ret_store, struct gs_problem *problem);
    /* Removes the mark durably. GS_ESTORE, GS_EIO. */
    int (*finish)(struct gs_store *store, struct gs_problem *problem);
    /* Tries to remove the store if it has the mark and is not open. */
    void (*discard)(const char *location);
};

#endif
