#include "node/store/layout.h"

#include <stddef.h>

static const char *chosen;

void gs_layout_choose(const char *name) {
    chosen = name;
}

const char *gs_layout_chosen(void) {
    return chosen != NULL && chosen[0] != '\0' ? chosen : "plain";
}
