/* The saved copy of an identity provider's key set, which a node uses while the provider is unavailable.
 *
 * Each process has a copy in its data directory. With GS_STANDBY, the active process also stores one among the notes in
 * the database, for a standby whose directory is empty or outdated. A copy is the BLAKE2b-256 hash of the URL, the time
 * of the download (8 bytes, big-endian), and the text. A copy for another URL is ignored. All functions block. */
#ifndef GS_NODE_RUNTIME_JOBS_SAVED_KEYS_H
#define GS_NODE_RUNTIME_JOBS_SAVED_KEYS_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

/* Zero-initialize, and close `text`. */
struct gs_saved_keys {
    uint64_t fetched_ms; /* wall clock; 0: there is no copy */
    struct gs_buffer text;
};

/* Leaves `ret_keys` empty if there is no readable copy. */
void gs_saved_keys_read(const char *directory, const char *url, struct gs_saved_keys *ret_keys);
/* Returns 0, GS_EIO or GS_ENOMEM. */
int gs_saved_keys_write(const char *directory, const char *url, const struct gs_saved_keys *keys);

/* These two functions read and write the copy in the database. Only the holder of the lease can write it. Returns 0,
 * GS_ESTORE or GS_ENOMEM. */
int gs_saved_keys_read_shared(const char *database_url, const char *url, struct gs_saved_keys *ret_keys);
int gs_saved_keys_write_shared(const char *database_url, const char *url, const struct gs_saved_keys *keys);

#endif
