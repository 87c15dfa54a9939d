/* A file of requests whose keys are remembered, to be looked up where it lies.
 *
 *   file    "gsreq\0\0\1" | count | lines of the filter | filter | index | entries          numbers: u64, little-endian
 *   filter  lines of 64 bytes, 2 bytes a request; a request sets some bits of one of them
 *   index   count times: fingerprint | offset in entries | length | hash; sorted
 *   entries as node/core/state/idempotency.h writes them */
#ifndef GS_NODE_SERVE_REQUEST_RUN_H
#define GS_NODE_SERVE_REQUEST_RUN_H

#include <globalstate/memory.h>

struct gs_idempotency_entry;

struct gs_request_run {
    const uint8_t *bytes; /* mapped: the kernel decides what of it is in memory */
    uint8_t *filter;      /* an owned copy, so that reading it never waits for the disk; NULL without memory */
    size_t size;
    uint64_t count, lines;
};

/* What the file has before its entries. 0, GS_ENOMEM, or GS_ECORRUPT: they are none. */
int gs_request_run_index(struct gs_slice entries, struct gs_buffer *out, uint64_t *ret_newest_ms);

/* False: there is no such file, or it is not whole. */
bool gs_request_run_open(const char *path, struct gs_request_run *ret_run);
void gs_request_run_close(struct gs_request_run *run);

/* Of an entry's name, for every run the same. */
uint64_t gs_request_fingerprint(const uint8_t name[20]);
/* False if the file does not have the request. It does not read the file. */
bool gs_request_run_may_have(const struct gs_request_run *run, uint64_t fingerprint);
/* The entry of that name, in the arena. NULL: it is not there, or damaged, or there is no memory. */
const struct gs_idempotency_entry *gs_request_run_find(const struct gs_request_run *run, uint64_t fingerprint,
                                                       const uint8_t name[20], struct gs_arena *arena);

#endif
