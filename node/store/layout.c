#include "node/store/layout.h"

#include <string.h>

static const char *chosen;

void gs_layout_choose(const char *name) {
    chosen = name != NULL && name[0] != '\0' ? name : NULL;
}

const char *gs_layout_chosen(void) {
    return chosen != NULL ? chosen : "compact";
}

bool gs_layout_contradicts(const char *actual) {
    return chosen != NULL && strcmp(chosen, actual) != 0;
}
