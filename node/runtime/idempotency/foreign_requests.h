/* Keeps the files of old idempotency keys with the log that has their events.
 *
 * A data directory may have served another database, or a history that the store has lost. A file is *foreign* if the
 * store neither lists it nor has a copy, and the log has none of a sample of its events. Such a file moves to the
 * folder PATH.aside, where no lookup, upload, backup or rebuild reaches it. It returns once a log has its events, and
 * expires like any other file. The events identify the log, so this needs no mark, which a copy of a store would share
 * and earlier releases would lack.
 *
 * The functions block. A file that cannot be checked or moved stays where it is. That is safe, because the core
 * validates each entry against its log. */
#ifndef GS_NODE_RUNTIME_IDEMPOTENCY_FOREIGN_REQUESTS_H
#define GS_NODE_RUNTIME_IDEMPOTENCY_FOREIGN_REQUESTS_H

#include "node/runtime/idempotency/old_requests.h"
#include "node/store/store.h"

/* Moves files in both directions, and logs that. Call it after gs_old_requests_read_list and gs_request_copies_fetch,
 * and before an upload. Returns 0, or GS_ESTORE with a `problem` if the store is unavailable. */
int gs_foreign_requests_sort(struct gs_old_requests *requests, struct gs_store *store, struct gs_problem *problem);
/* Takes back the files whose events a snapshot covers, because its sender may lack their keys. */
void gs_foreign_requests_reclaim(struct gs_old_requests *requests, const struct gs_vector *heads);
/* Deletes the foreign files that have expired. */
void gs_foreign_requests_expire(struct gs_old_requests *requests);

#endif
