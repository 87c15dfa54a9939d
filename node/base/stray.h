/* The rule for characters that an editor or an environment file adds by accident to a setting or a small file.
 *
 * A leading byte-order mark and the line's end are skipped. Every other stray character is an error, because the value
 * could be meant with or without it. For example, `docker run --env-file` keeps quotes, and systemd keeps a comment. */
#ifndef GS_NODE_BASE_STRAY_H
#define GS_NODE_BASE_STRAY_H

#include <globalstate/memory.h>

#include <stdbool.h>

/* Returns `value` without a leading byte-order mark, and without CR and LF at its end. */
struct gs_slice gs_stray_skip(struct gs_slice value);
/* The same for a NUL-terminated text, in place. */
void gs_stray_trim(char *value);

/* Returns a static phrase about a stray character, such as "is enclosed in quotes", or NULL if there is none. It never
 * contains the value. */
const char *gs_stray_describe(struct gs_slice value);
/* The same for a secret, which may also be arbitrary bytes, or several lines as `base64` prints them. */
const char *gs_stray_describe_secret(struct gs_slice secret);
/* The same for an id, which may have been copied from JSON or a list together with a quote or a comma. */
const char *gs_stray_describe_id(struct gs_slice id);
/* True if the value has a pair of straight or typographic quotes around it. */
bool gs_stray_is_quoted(struct gs_slice value);

#endif
