#include "node/runtime/recovery/store_opener.h"

#include <stdlib.h>

struct opening {
    uv_work_t work;
    const char *url;
    struct gs_store *store;
    int error;
    struct gs_problem problem;
    gs_store_opened_fn opened;
    void *context;
};

static void on_work(uv_work_t *work) {
    struct opening *opening = work->data;
    opening->error = gs_store_open(opening->url, &opening->store, &opening->problem);
}

static void on_done(uv_work_t *work, int status) {
    struct opening *opening = work->data;
    (void)status; /* it is never cancelled */
    opening->opened(opening->context, opening->store, opening->error, &opening->problem);
    free(opening);
}

int gs_store_open_later(uv_loop_t *loop, const char *url, gs_store_opened_fn opened, void *context) {
    struct opening *opening = calloc(1, sizeof *opening);
    if (opening == NULL) {
        return GS_ENOMEM;
    }
    opening->url = url;
    opening->opened = opened;
    opening->context = context;
    opening->work.data = opening;
    if (uv_queue_work(loop, &opening->work, on_work, on_done) != 0) {
        free(opening);
        return GS_EIO;
    }
    return 0;
}
