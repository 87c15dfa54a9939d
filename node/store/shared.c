#include "node/store/shared.h"

#include "node/store/engine.h"

int gs_shared_open(const char *url, enum gs_shared_role role, struct gs_shared **ret_shared) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    *ret_shared = NULL;
    return engine != NULL && engine->open_shared != NULL
               ? engine->open_shared(url, role == GS_SHARED_WRITER, ret_shared)
               : 0;
}

void gs_shared_close(struct gs_shared *shared) {
    if (shared != NULL) {
        shared->methods->close(shared);
    }
}
