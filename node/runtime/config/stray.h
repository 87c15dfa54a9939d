/* Finds characters that an editor or an environment file has probably added to a value by accident. For example,
 * `docker run --env-file` keeps quotes, and a shell keeps the CR of a CRLF line ending. */
#ifndef GS_NODE_RUNTIME_CONFIG_STRAY_H
#define GS_NODE_RUNTIME_CONFIG_STRAY_H

#include <globalstate/memory.h>

#include <stdbool.h>

/* Looks for accidental characters in a setting's value. Returns a static description such as "is enclosed in quotes",
 * or NULL if there are none. The description never contains the value, which may be a secret. */
const char *gs_stray_describe(struct gs_slice value);

/* Returns `value` without all such characters around it. */
struct gs_slice gs_stray_strip(struct gs_slice value);

/* Removes each CR or CRLF that ends `value` or, if `is_list`, one of its items. A value that names an existing file or
 * SQLite store stays unchanged, because that name was in use. */
void gs_stray_trim(char *value, bool is_list);
/* Returns a secret without a final CR or CRLF, unless too little would remain of it. Borrows `secret`. */
struct gs_slice gs_stray_without_cr(const char *secret);

#endif
