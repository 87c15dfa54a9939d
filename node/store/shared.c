#include "node/store/shared.h"

#include "node/store/engine.h"

#include <stdlib.h>
#include <string.h>

static int compare_descending(const void *a, const void *b) {
    return strcmp(b, a);
}

bool gs_shared_lists(const struct gs_buffer *names, const char *name) {
    const size_t count = names->length / GS_SHARED_NAME_SIZE;
    return count > 0 && bsearch(name, names->bytes, count, GS_SHARED_NAME_SIZE, compare_descending) != NULL;
}

void gs_shared_open(const char *url, enum gs_shared_role role, struct gs_shared **ret_shared) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    *ret_shared = NULL;
    if (engine != NULL && engine->open_shared != NULL) {
        engine->open_shared(url, role == GS_SHARED_WRITER, ret_shared);
    }
}

void gs_shared_close(struct gs_shared *shared) {
    if (shared != NULL) {
        shared->methods->close(shared);
    }
}
