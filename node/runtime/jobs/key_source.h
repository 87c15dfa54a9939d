/* Reads the text of an identity provider's key set from a URL or a file. Reading blocks. */
#ifndef GS_NODE_RUNTIME_JOBS_KEY_SOURCE_H
#define GS_NODE_RUNTIME_JOBS_KEY_SOURCE_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdatomic.h>

enum { GS_KEY_DOWNLOAD_TIMEOUT_MS = 8000 };

/* Exactly one of `url` and `file` is set. The strings are borrowed. */
struct gs_key_source {
    const char *url;
    const char *ca_file; /* the certificate authorities to trust for `url`, or NULL for the system's */
    const char *file;
    size_t bytes_max;
};

/* Must be called before the first read, while no other thread is initializing libcurl. */
void gs_key_source_init(void);

/* Reads the key set into `ret_text`, which must be empty. Redirects are not followed. A download ends within about a
 * second after `*stopping` is set. On failure, returns GS_EIO or GS_ETOOBIG, with a message in `problem` that does not
 * contain the URL. */
int gs_key_source_read(const struct gs_key_source *source, atomic_bool *stopping, struct gs_buffer *ret_text,
                       struct gs_problem *problem);

#endif
