/* A *run* is a file of old idempotency entries that can be searched in place.
 *
 *   file    "gsreq\0\0\1" | count | lines of the filter | filter | index | entries     numbers: u64, little-endian
 *   filter  lines of 64 bytes, with 2 bytes per request; each request sets some bits of one line
 *   index   count times: fingerprint | offset in entries | length | hash; sorted
 *   entries as node/core/state/idempotency.h writes them */
#ifndef GS_NODE_SERVE_REQUEST_RUN_H
#define GS_NODE_SERVE_REQUEST_RUN_H

#include <globalstate/memory.h>

struct gs_idempotency_entry;

struct gs_request_run {
    const uint8_t *bytes; /* the memory-mapped file */
    uint8_t *filter;      /* an owned copy, so that reading it never waits for the disk; NULL without memory */
    size_t size;
    uint64_t count, lines;
};

/* Appends the part of the file that precedes the entries. Returns 0, GS_ENOMEM, or GS_ECORRUPT if the entries are
 * malformed. */
int gs_request_run_index(struct gs_slice entries, struct gs_buffer *out, uint64_t *ret_newest_ms);

/* Returns false if the file is missing or incomplete. */
bool gs_request_run_open(const char *path, struct gs_request_run *ret_run);
void gs_request_run_close(struct gs_request_run *run);

/* Returns the fingerprint of an entry's name, which is the same in every file. */
uint64_t gs_request_fingerprint(const uint8_t name[20]);
/* Returns false if the file does not have the request. It does not read the file. */
bool gs_request_run_may_have(const struct gs_request_run *run, uint64_t fingerprint);
/* Returns the named entry, allocated in the arena. Returns NULL if it is missing or damaged, or when out of memory. */
const struct gs_idempotency_entry *gs_request_run_find(const struct gs_request_run *run, uint64_t fingerprint,
                                                       const uint8_t name[20], struct gs_arena *arena);

#endif
