#include "node/model/view.h"

#include "node/model/if_small.h"

#include <stdlib.h>
#include <string.h>

static struct gs_slice put(uint8_t **at, struct gs_slice slice) {
    struct gs_slice copy = gs_slice_make(*at, slice.length);
    if (slice.length > 0) {
        memcpy(*at, slice.bytes, slice.length);
    }
    *at += slice.length;
    return copy;
}

static const struct gs_path if_small; /* only its address matters */
const struct gs_view_fields gs_fields_if_small = {.paths = &if_small};

struct gs_view *gs_view_new(struct gs_slice key, struct gs_slice json, struct gs_slice tag) {
    struct gs_view *view = malloc(sizeof *view + key.length + json.length + tag.length + 1);
    uint8_t *at = (uint8_t *)(view + 1);
    memset(view, 0, sizeof *view);
    atomic_init(&view->references, 1);
    view->key = put(&at, key);
    view->json = put(&at, json);
    view->tag = put(&at, tag);
    *at = '\0';
    return view;
}

struct gs_view *gs_view_retain(struct gs_view *view) {
    atomic_fetch_add_explicit(&view->references, 1, memory_order_relaxed);
    return view;
}

void gs_view_release(struct gs_view *view) {
    if (view != NULL && atomic_fetch_sub_explicit(&view->references, 1, memory_order_acq_rel) == 1) {
        free(view->readers);
        free(view);
    }
}

size_t gs_view_size(const struct gs_view *view) {
    return sizeof *view + view->key.length + view->json.length + (view->readers != NULL ? view->readers->size : 0);
}

struct gs_slice gs_view_id(const struct gs_view *view) {
    const uint8_t *slash = memchr(view->key.bytes, '/', view->key.length);
    size_t skipped = slash != NULL ? (size_t)(slash - view->key.bytes) + 1 : view->key.length;
    return gs_slice_make(view->key.bytes + skipped, view->key.length - skipped);
}
