/* Finds characters that an editor or an environment file has probably added to a value by accident. For example,
 * `docker run --env-file` keeps quotes, and a shell keeps the CR of a CRLF line ending. */
#ifndef GS_NODE_RUNTIME_CONFIG_STRAY_H
#define GS_NODE_RUNTIME_CONFIG_STRAY_H

#include <globalstate/memory.h>

/* Looks for accidental characters in a setting's value. Returns a static description such as "is enclosed in quotes",
 * or NULL if there are none. The description never contains the value, which may be a secret. */
const char *gs_stray_describe(struct gs_slice value);

#endif
