/* A *run* is a file of old idempotency entries that can be searched in place. Numbers are u64, little-endian.
 *
 *   file    "gsreq\0\0\1" | entry count | number of lines | lines | index | entries
 *   lines   64 bytes each, which readers skip. The node writes one line with all bits set, because release 0.8 reads
 *           the lines as a Bloom filter, and regards a file as damaged unless each entry passes it.
 *   index   for each entry: fingerprint | offset in entries | length | hash; sorted by fingerprint
 *   entries in the encoding of node/core/state/idempotency.h
 *
 * Each entry authenticates its row of the index, so two intact neighbors prove that a key is absent. GS_ENOTFOUND means
 * that a file is missing, unreadable or damaged. */
#ifndef GS_NODE_SERVE_REQUEST_RUN_H
#define GS_NODE_SERVE_REQUEST_RUN_H

#include <globalstate/codec.h>

#include <stdatomic.h>

/* A file's name is NEWEST_MS-NUMBER in hexadecimal, where NEWEST_MS is the time of its newest entry. */
enum { GS_RUN_NAME_SIZE = 40 }; /* including the terminator */
struct gs_run_name {
    uint64_t newest_ms, number;
    uint64_t count; /* of the file's entries; not a part of the name */
};

enum gs_run_flag {
    GS_RUN_UNREADABLE = 1, /* a read has failed, and the whole file has not been verified since */
    GS_RUN_UNINDEXED = 2,  /* it is unreadable and no index covers it, so it may have any key */
    GS_RUN_UNCOPIED = 4,   /* the database is not known to have it */
    GS_RUN_SUPERSEDED = 8, /* a replay of the whole log is storing its valid keys again */
    GS_RUN_EXPECTED = 16   /* the list that was read last has it */
};

/* A file that should exist. */
struct gs_run_file {
    struct gs_run_name name; /* first, for gs_run_name_compare */
    atomic_uint flags;
};

void gs_run_name_write(const struct gs_run_name *name, char ret_text[GS_RUN_NAME_SIZE]);
bool gs_run_name_read(const char *text, struct gs_run_name *ret_name);
/* Orders two names by time, for qsort and bsearch. */
int gs_run_name_compare(const void *a, const void *b);

struct gs_request_run {
    const uint8_t *bytes; /* the memory-mapped file */
    size_t size;
    uint64_t count, lines;
    bool is_loaded; /* all bytes are in memory */
};

/* Appends to `out` the header, lines and index of a file for these idempotency entries. Sets `*ret_newest_ms` to the
 * time of the newest entry. Returns 0 or GS_ECORRUPT if the entries are malformed. */
int gs_request_run_index(struct gs_slice entries, struct gs_buffer *out, uint64_t *ret_newest_ms);

/* Opens the file in `folder`. With `verifies`, it also reads and checks all entries. Returns 0 or GS_ENOTFOUND. */
int gs_request_run_open(const char *folder, const struct gs_run_name *name, bool verifies,
                        struct gs_request_run *ret_run);
bool gs_request_run_is_intact(struct gs_slice file);
void gs_request_run_close(struct gs_request_run *run);

/* The hash of all idempotency files. That of an entry's name (gs_idempotency_name) is its *fingerprint*. */
uint64_t gs_request_hash(const void *bytes, size_t length);
/* Returns the fingerprint at a position of the index, which is less than `run->count`. */
uint64_t gs_request_run_fingerprint(const struct gs_request_run *run, uint64_t position);
/* Calls `visit` with the encoding of each undamaged entry that has the fingerprint, and returns its first error.
 * Returns GS_ENOTFOUND if damage may hide such an entry. */
int gs_request_run_find(const struct gs_request_run *run, uint64_t fingerprint,
                        int (*visit)(void *context, struct gs_slice entry), void *context);
/* Visits all undamaged entries, newest first. Returns 0 or the first error of `visit`. */
int gs_request_run_visit(const struct gs_request_run *run, int (*visit)(void *context, struct gs_slice entry),
                         void *context);

#endif
