#include "node/store/memory/impl.h"

#include <stdlib.h>
#include <string.h>

/* The records up to the base, none of which is here. */
static void make_rows(struct gs_memory_data *data, uint64_t position) {
    struct gs_memory_row *rows = calloc(position, sizeof *rows);
    size_t *index = calloc(position, sizeof *index);
    free(data->rows);
    free(data->index);
    data->rows = rows;
    data->index = index;
    data->capacity = (uint32_t)position;
    data->count = data->indexed = position;
}

static int take_parts(struct gs_memory_data *data, uint64_t position, gs_store_part_fn next, void *context) {
    const struct gs_keep *keep = NULL;
    bool complete = false;
    int error = next(context, &keep);
    for (; error == 0 && keep != NULL; error = next(context, &keep)) {
        gs_memory_put_keep(data, keep);
        for (uint32_t i = 0; error == 0 && i < keep->count; i++) {
            error = gs_memory_index_state(data, &keep->states[i]);
        }
        if (error != 0) {
            break;
        }
        complete = keep->core.length > 0 ? keep->low == position && keep->position == position : complete;
    }
    return error == 0 && !complete ? GS_EINVAL : error;
}

int gs_memory_install(struct gs_store *store, const struct gs_base *base, gs_store_part_fn next, void *context) {
    struct gs_memory_data *data = ((struct gs_memory_store *)store)->data;
    struct gs_base copy = {0};
    struct gs_base shown = {0};
    struct gs_vector heads = {0};
    if (data->count > 0 || base->position == 0) {
        return GS_EINVAL;
    }
    pthread_mutex_lock(&data->lock);
    gs_memory_kept_close(data);
    gs_base_copy(&copy, base);
    gs_base_copy(&shown, base);
    gs_vector_copy(&heads, &base->heads);
    int error = take_parts(data, base->position, next, context);
    if (error == 0) {
        make_rows(data, base->position);
        data->base = copy;
        store->log_base = shown;
        data->chain.heads = heads;
        store->stored = store->projected = base->position;
    } else {
        gs_memory_kept_close(data);
        gs_memory_index_close(data);
        gs_base_close(&copy);
        gs_base_close(&shown);
        gs_vector_close(&heads);
    }
    pthread_mutex_unlock(&data->lock);
    return error;
}
