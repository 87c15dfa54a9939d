/* A *run* is a file of old idempotency entries that can be searched in place. Numbers are u64, little-endian.
 *
 *   file    "gsreq\0\0\1" | entry count | number of filter blocks (`lines`) | filter | index | entries
 *   filter  a Bloom filter in blocks of 64 bytes, with 2 bytes per entry; each entry sets some bits of one block
 *   index   for each entry: fingerprint | offset in entries | length | hash; sorted by fingerprint
 *   entries in the encoding of node/core/state/idempotency.h */
#ifndef GS_NODE_SERVE_REQUEST_RUN_H
#define GS_NODE_SERVE_REQUEST_RUN_H

#include <globalstate/memory.h>

struct gs_idempotency_entry;

struct gs_request_run {
    const uint8_t *bytes; /* the memory-mapped file */
    uint8_t *filter; /* an owned copy of the file's Bloom filter, which avoids disk reads; NULL if memory ran out */
    size_t size;
    uint64_t count, lines;
};

/* Appends to `out` the header, Bloom filter and index of a file for these idempotency entries. Sets `*ret_newest_ms` to
 * the time of the newest entry. Returns 0, GS_ENOMEM, or GS_ECORRUPT if the entries are malformed. */
int gs_request_run_index(struct gs_slice entries, struct gs_buffer *out, uint64_t *ret_newest_ms);

/* Returns false if the file is missing or incomplete. */
bool gs_request_run_open(const char *path, struct gs_request_run *ret_run);
void gs_request_run_close(struct gs_request_run *run);

/* Returns the hash by which all idempotency files index the entry with this name (see gs_idempotency_name). */
uint64_t gs_request_fingerprint(const uint8_t name[20]);
/* Returns false if the file certainly has no entry with this fingerprint. It reads only the Bloom filter in memory. */
bool gs_request_run_may_have(const struct gs_request_run *run, uint64_t fingerprint);
/* Returns the named entry, allocated in the arena. Returns NULL if it is missing or damaged, or when out of memory. */
const struct gs_idempotency_entry *gs_request_run_find(const struct gs_request_run *run, uint64_t fingerprint,
                                                       const uint8_t name[20], struct gs_arena *arena);

#endif
