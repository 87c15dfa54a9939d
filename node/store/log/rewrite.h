/* Lists of replacements for stored records (gs_store_methods.rewrite). */
#ifndef GS_NODE_STORE_LOG_REWRITE_H
#define GS_NODE_STORE_LOG_REWRITE_H

#include "node/store/store.h"

/* The records of one call of gs_store_rewrite_all. Commits wait for it, and each record may rewrite a whole segment. */
enum { GS_REWRITES_AT_ONCE = 4 };

/* Appends a replacement record to the list. The buffer records any failure. */
void gs_store_rewrite_add(struct gs_buffer *rewrites, uint64_t position, struct gs_slice record);
/* Replaces log records with their new versions in the list `rewrites`. Stops at the first error: GS_EFORMAT for a
 * malformed list, or a store error. */
int gs_store_rewrite_all(struct gs_store *store, struct gs_slice rewrites);

#endif
