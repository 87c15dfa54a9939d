#include "node/runtime/config/key_variable.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { VALUE_SIZE = 1024 }; /* a key has 44 characters */

static char taken[VALUE_SIZE];

void gs_key_variable_take(void) {
    char *value = getenv("GS_KEY");
    if (value != NULL) {
        (void)snprintf(taken, sizeof taken, "%s", value);
        memset(value, 0, strlen(value));
        (void)unsetenv("GS_KEY");
    }
}

const char *gs_key_variable(void) {
    return taken[0] != '\0' ? taken : NULL;
}
