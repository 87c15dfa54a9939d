#include "node/history/rollback/rollback_excerpt.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>

struct selection {
    struct gs_arena arena;
    struct gs_path *paths;
    uint32_t count, capacity;
    const struct gs_aggregate *view;
};

static void add_path(struct selection *selection, struct gs_path path) {
    gs_arena_grow(&selection->arena, &selection->paths, selection->count, &selection->capacity, 16, sizeof path);
    selection->paths[selection->count++] = path;
}

/* Returns the outermost field along `path` whose size the schema limits, or else `path`. */
static struct gs_path widen(const struct gs_schema *schema, struct gs_path path) {
    for (struct gs_path above = {1, path.names}; above.depth < path.depth; above.depth++) {
        const struct gs_schema_field *rule = gs_schema_find(schema, &above);
        if (rule != NULL && (rule->max_size > 0 || rule->max_bytes > 0)) {
            return above;
        }
    }
    return path;
}

static int select_changed(const struct gs_window *window, struct gs_past_schemas *schemas,
                          struct selection *selection) {
    static const struct gs_slice hidden = {(const uint8_t *)GS_EXPIRY_NAME, sizeof GS_EXPIRY_NAME - 1};
    const struct gs_schema *newest = NULL;
    add_path(selection, (struct gs_path){1, &hidden});
    int error = gs_past_schemas_find(schemas, window->type, NULL, &newest);
    for (uint32_t i = 0; error == 0 && i < window->count; i++) {
        const struct gs_delta *delta = &window->events[i].delta;
        const struct gs_schema *schema = NULL;
        error = gs_past_schemas_find(schemas, window->type, delta, &schema);
        for (uint32_t j = 0; error == 0 && j < delta->count + delta->attempt_count; j++) {
            const struct gs_change *change = j < delta->count ? &delta->changes[j] : &delta->attempts[j - delta->count];
            add_path(selection, widen(newest, widen(schema, change->path)));
        }
    }
    return error;
}

/* One of the other fields stands for all of them in keeping the aggregate in existence. Returns 1 after adding it. */
static int add_other_field(void *context, const struct gs_path *path, int type) {
    struct selection *selection = context;
    struct gs_path copy;
    if (type == GS_TYPE_MAP || gs_aggregate_field(selection->view, path, NULL) != 0) {
        return 0;
    }
    gs_path_copy(path, &selection->arena, &copy);
    add_path(selection, copy);
    return 1;
}

static void reduce(struct gs_aggregate **state, struct selection *selection) {
    const struct gs_aggregate *view = gs_aggregate_pick(*state, selection->paths, selection->count, &selection->arena);
    if (view == *state) {
        return;
    }
    struct gs_aggregate *excerpt = gs_aggregate_clone(view, NULL);
    gs_aggregate_free(*state);
    *state = excerpt;
}

int gs_window_reduce(struct gs_window *window, struct gs_past_schemas *schemas) {
    struct selection selection = {0};
    struct gs_aggregate *base = NULL;
    int error = select_changed(window, schemas, &selection);
    error = error != 0 ? error : gs_window_make_base(window, &base);
    window->base = base;
    if (error == 0) {
        selection.view = gs_aggregate_pick(base, selection.paths, selection.count, &selection.arena);
        if (selection.view != base) {
            (void)gs_aggregate_visit_fields(base, &(struct gs_path){0}, add_other_field, &selection);
        }
        reduce(&window->base, &selection);
        reduce(&window->now, &selection);
    }
    gs_arena_close(&selection.arena);
    return error;
}
