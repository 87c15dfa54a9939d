/* Recognizes HS256 secrets that were evidently not drawn at random. */
#ifndef GS_NODE_AUTH_WEAKNESS_H
#define GS_NODE_AUTH_WEAKNESS_H

#include <globalstate/memory.h>

/* Returns a static phrase that describes the weakness without quoting the secret, or NULL. A random secret of 32 or
 * more hexadecimal digits has one with a probability below one in a million. */
const char *gs_secret_weakness(struct gs_slice secret);

#endif
