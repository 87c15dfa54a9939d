/* Reads entries from runs (request_run.h), and decides which of them count.
 *
 * A key can have several entries: a recovery may store one again, and a request is executed again after the log has
 * lost its event. Unless another one revokes it (GS_IDEMPOTENCY_REVOKED), any of them may be the one whose event the
 * log has, so the core chooses. */
#ifndef GS_NODE_RUNTIME_IDEMPOTENCY_REQUEST_SEARCH_H
#define GS_NODE_RUNTIME_IDEMPOTENCY_REQUEST_SEARCH_H

#include "node/core/state/idempotency.h"
#include "node/runtime/idempotency/request_run.h"

/* The search for one key. It owns no memory. */
struct gs_request_search {
    const char *folder;
    struct gs_arena *arena; /* receives the entries */
    uint8_t name[20];
    uint64_t fingerprint;
    struct gs_idempotency_entry *found; /* a list, linked by `older` in any order */
};

uint64_t gs_request_fingerprint(const struct gs_idempotency *key);

/* Borrows the folder and the arena. */
void gs_request_search_begin(struct gs_request_search *search, const char *folder, const struct gs_idempotency *key,
                             struct gs_arena *arena);
/* Searches one run. Returns 0 or GS_ENOTFOUND if the run may have an entry that cannot be read. */
int gs_request_search_run(struct gs_request_search *search, const struct gs_run_name *name);
/* Ends the search. Returns the entries from `since_ms` on that are not revoked, as gs_key_files.find does. */
const struct gs_idempotency_entry *gs_request_search_result(struct gs_request_search *search, uint64_t since_ms);

/* Appends up to `most` of the newest entries of the sorted `runs` to `out`, oldest first, and returns their number. It
 * leaves out entries that are revoked. If a file that it needs cannot be read, it marks the file and sets `out->failed`
 * to GS_EIO, unless `accepts_loss`. */
uint32_t gs_request_search_newest(const char *folder, struct gs_run_file *runs, uint32_t run_count, uint32_t most,
                                  bool accepts_loss, struct gs_buffer *out);

#endif
