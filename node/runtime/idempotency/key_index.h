/* A *key index* is a file that maps the fingerprints of idempotency keys to the runs (request_run.h) that have them, so
 * that one read of 128 bytes rules a key out for thousands of runs. It is derived from the runs, never changes, and
 * never leaves its machine, whose byte order it has.
 *
 *   file     header | lines | entries | runs
 *   line     a block of a Bloom filter for a range of fingerprints, the place of its entries, and checksums of both
 *   entry    the upper 44 bits of a fingerprint, then the position of its run in `runs`; sorted
 *
 * A key takes about 10 bytes of disk, of which 2.4 are in the lines. Only the list of runs is in memory. */
#ifndef GS_NODE_RUNTIME_IDEMPOTENCY_KEY_INDEX_H
#define GS_NODE_RUNTIME_IDEMPOTENCY_KEY_INDEX_H

#include "node/runtime/idempotency/request_run.h"

enum { GS_KEY_INDEX_RUNS_MAX = 1 << 20, GS_KEY_INDEX_SOURCES_MAX = 16 };

struct gs_key_index {
    int file;
    uint64_t lines, count;
    struct gs_run_name *runs; /* owned */
    uint32_t run_count;
};

/* Returns 0, GS_EIO or GS_ECORRUPT. */
int gs_key_index_open(const char *path, struct gs_key_index *ret_index);
void gs_key_index_close(struct gs_key_index *index);

/* Returns false if the index certainly lacks the fingerprint. It returns true instead of waiting for the disk, on file
 * systems that can tell (RWF_NOWAIT). */
bool gs_key_index_may_have(const struct gs_key_index *index, uint64_t fingerprint);
/* Calls `visit` for each run that probably has the fingerprint, and returns its first error. Returns GS_ECORRUPT if
 * that part of the index is damaged or unreadable. Unless `may_block`, it returns GS_EBUSY instead of waiting for the
 * disk. Any thread may call both functions. */
int gs_key_index_find(const struct gs_key_index *index, uint64_t fingerprint, bool may_block,
                      int (*visit)(void *context, const struct gs_run_name *run), void *context);

/* Either `index`, or a verified `run` with its name. Everything is borrowed. */
struct gs_key_source {
    const struct gs_key_index *index;
    const struct gs_request_run *run;
    struct gs_run_name name;
    bool is_damaged; /* set by gs_key_index_write */
};

struct gs_key_merge {
    struct gs_key_source sources[GS_KEY_INDEX_SOURCES_MAX];
    uint32_t source_count;
    uint64_t expired_ms; /* runs whose newest key is older are left out */
    /* Unless NULL, it is called after each megabyte, which is first flushed to the disk. False cancels the merge. */
    bool (*pause)(void *context);
    void *context;
};

/* Writes the index of all sources to the empty `file`, which it does not flush at the end. Its memory use does not
 * depend on the number of keys. Returns 0, GS_EIO, GS_ETOOBIG (too many runs), GS_ESHUTDOWN (canceled), or GS_ECORRUPT
 * if a source is damaged. */
int gs_key_index_write(int file, struct gs_key_merge *merge);

#endif
