/* The saved copy of an identity provider's key set, which a node uses while the provider is unavailable.
 *
 * Each process has a copy in its data directory. With GS_STANDBY, the active process also stores one with the region's
 * metadata in the database, for a standby whose directory is empty or outdated. A copy is the BLAKE2b-256 hash of the
 * URL, the time of the download (8 bytes, big-endian), and the text. A copy for another URL is ignored. All functions
 * block. */
#ifndef GS_NODE_RUNTIME_JOBS_SAVED_KEYS_H
#define GS_NODE_RUNTIME_JOBS_SAVED_KEYS_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

/* A saved key set of an identity provider. The owner zero-initializes the struct, and closes `text` after use. */
struct gs_saved_keys {
    uint64_t fetched_ms; /* the wall time of the download, or 0 if there is no saved copy */
    struct gs_buffer text;
};

/* Reads the key set that was saved for `url` in `directory`. Leaves `ret_keys` empty if there is no readable copy. */
void gs_saved_keys_read(const char *directory, const char *url, struct gs_saved_keys *ret_keys);
/* Saves the key set of `url` in `directory`. Returns 0 or GS_EIO. */
int gs_saved_keys_write(const char *directory, const char *url, const struct gs_saved_keys *keys);

/* These two functions read and write the database's copy of the key set of `url`. Only the holder of the lease can
 * write it. They return 0 or GS_ESTORE. */
int gs_saved_keys_read_shared(const char *database_url, const char *url, struct gs_saved_keys *ret_keys);
int gs_saved_keys_write_shared(const char *database_url, const char *url, const struct gs_saved_keys *keys);

#endif
