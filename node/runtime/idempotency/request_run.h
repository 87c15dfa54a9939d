/* A *run* is a file of old idempotency entries that can be searched in place. Numbers are u64, little-endian.
 *
 *   file    "gsreq\0\0\1" | entry count | number of filter blocks (`lines`) | filter | index | entries
 *   filter  a Bloom filter in blocks of 64 bytes, with 2 bytes per entry; each entry sets some bits of one block
 *   index   for each entry: fingerprint | offset in entries | length | hash; sorted by fingerprint
 *   entries in the encoding of node/core/state/idempotency.h */
#ifndef GS_NODE_SERVE_REQUEST_RUN_H
#define GS_NODE_SERVE_REQUEST_RUN_H

#include <globalstate/codec.h>

/* A file's name is NEWEST_MS-NUMBER in hexadecimal, where NEWEST_MS is the time of its newest entry. */
enum { GS_RUN_NAME_SIZE = 40 }; /* including the terminator */
struct gs_run_name {
    uint64_t newest_ms, number;
    uint64_t count; /* of the file's entries; not a part of the name */
};

void gs_run_name_write(const struct gs_run_name *name, char ret_text[GS_RUN_NAME_SIZE]);
bool gs_run_name_read(const char *text, struct gs_run_name *ret_name);
/* Orders two names by time, for qsort and bsearch. */
int gs_run_name_compare(const void *a, const void *b);

struct gs_request_run {
    const uint8_t *bytes; /* the memory-mapped file */
    size_t size;
    uint64_t count, lines;
};

/* Appends to `out` the header, Bloom filter and index of a file for these idempotency entries. Sets `*ret_newest_ms` to
 * the time of the newest entry. Returns 0, GS_ENOMEM, or GS_ECORRUPT if the entries are malformed. */
int gs_request_run_index(struct gs_slice entries, struct gs_buffer *out, uint64_t *ret_newest_ms);

/* Opens the file in `folder`. Returns 0, GS_ENOTFOUND if it is missing or incomplete, or GS_EIO. */
int gs_request_run_open(const char *folder, const struct gs_run_name *name, struct gs_request_run *ret_run);
void gs_request_run_close(struct gs_request_run *run);

/* The hash of all idempotency files. That of an entry's name (gs_idempotency_name) is its *fingerprint*. */
uint64_t gs_request_hash(const void *bytes, size_t length);
/* Returns the fingerprint at a position of the index, which is less than `run->count`. */
uint64_t gs_request_run_fingerprint(const struct gs_request_run *run, uint64_t position);
/* Calls `visit` with the encoding of each undamaged entry that has the fingerprint, and returns its first error. */
int gs_request_run_find(const struct gs_request_run *run, uint64_t fingerprint,
                        int (*visit)(void *context, struct gs_slice entry), void *context);
/* The same for all undamaged entries, newest first. It can also return GS_ENOMEM. */
int gs_request_run_visit(const struct gs_request_run *run, int (*visit)(void *context, struct gs_slice entry),
                         void *context);

#endif
