#include "node/runtime/recovery/store_opener.h"

#include "node/runtime/recovery/store_cluster.h"

#include <stdlib.h>

struct opening {
    uv_work_t work;
    const char *url, *cluster_name;
    struct gs_store *store;
    int error;
    struct gs_problem problem;
    gs_store_opened_fn opened;
    void *context;
};

static void on_work(uv_work_t *work) {
    struct opening *opening = work->data;
    const int error = opening->cluster_name != NULL
                          ? gs_store_cluster_look(opening->url, "GS_CLUSTER", opening->cluster_name, &opening->problem)
                          : 0;
    opening->error = error != 0 ? error : gs_store_open(opening->url, &opening->store, &opening->problem);
}

static void on_done(uv_work_t *work, int status) {
    struct opening *opening = work->data;
    (void)status; /* it is never cancelled */
    opening->opened(opening->context, opening->store, opening->error, &opening->problem);
    free(opening);
}

void gs_store_open_later(uv_loop_t *loop, const char *url, const char *cluster_name, gs_store_opened_fn opened,
                         void *context) {
    struct opening *opening = calloc(1, sizeof *opening);
    opening->url = url;
    opening->cluster_name = cluster_name;
    opening->opened = opened;
    opening->context = context;
    opening->work.data = opening;
    (void)uv_queue_work(loop, &opening->work, on_work, on_done); /* fails only without `on_work` */
}
