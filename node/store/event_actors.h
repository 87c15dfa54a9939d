/* Removes the names of erased subjects from PostgreSQL's rows of events. Other engines store no actor beside the log,
 * and these functions do nothing for them. Call them on the store's thread. Errors: GS_ESTORE. */
#ifndef GS_NODE_STORE_EVENT_ACTORS_H
#define GS_NODE_STORE_EVENT_ACTORS_H

#include "node/store/store.h"
#include "node/store/subject_removal.h"

/* Records the erasures durably. Rows that are derived afterward, also by a command or a rebuild, lack these actors. */
int gs_store_hide_actors(struct gs_store *store, const struct gs_subject_cutoff *subjects, uint32_t count);

/* Appends the rows of an event, which has this index in the record at `position`, to a list. */
void gs_store_list_event_rows(const struct gs_store *store, uint64_t position, uint32_t index,
                              const struct gs_event *event, struct gs_buffer *rows);
/* Replaces the actor in the listed rows. GS_EBUSY: some of them have not been derived yet. */
int gs_store_blank_actors(struct gs_store *store, const struct gs_buffer *rows);

#endif
