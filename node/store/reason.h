/* Explains the failure of a store's method. Only the thread that called the method may ask. */
#ifndef GS_NODE_STORE_REASON_H
#define GS_NODE_STORE_REASON_H

#include "node/store/store.h"

/* Returns the database's own message if it caused `error`, and otherwise the message of `error`. The text is borrowed
 * until the next call of a method. */
static inline const char *gs_store_reason(const struct gs_store *store, int error) {
    const bool is_from_database = (error == GS_ESTORE || error == GS_EIO) && store->trouble[0] != '\0';
    return is_from_database ? store->trouble : gs_error_message(error);
}

#endif
