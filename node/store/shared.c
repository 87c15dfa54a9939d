#include "node/store/shared.h"

#include "node/store/engine.h"

#include <string.h>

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

int gs_note_place_visit(const struct gs_note_place *place, gs_notes_fn visit, void *context,
                        struct gs_problem *problem) {
    return place->shared != NULL ? place->shared->methods->visit_notes(place->shared, visit, context, problem)
                                 : gs_notes_visit(place->directory, visit, context, problem);
}

int gs_note_place_put(const struct gs_note_place *place, const char *name, struct gs_slice bytes) {
    if (place->shared != NULL) {
        return place->shared->methods->put_note(place->shared, name, bytes, true, NULL);
    }
    return bytes.length > 0 ? gs_notes_put(place->directory, name, bytes) : gs_notes_remove(place->directory, name);
}

struct walk {
    struct gs_note_place place;
    uint32_t count;
    struct gs_problem *problem;
};

static bool is_local(const char *name) {
    return strcmp(name, GS_NOTE_WARM) == 0 || strcmp(name, GS_NOTE_SUBJECTS) == 0;
}

static int remove_note(void *context, const char *name, struct gs_slice bytes) {
    const struct walk *walk = context;
    (void)bytes;
    int error = is_local(name) ? 0 : gs_note_place_put(&walk->place, name, (struct gs_slice){0});
    return error == 0 ? 0
                      : gs_problem_set(walk->problem, error, NULL, "cannot remove the metadata file %s: %s", name,
                                       gs_error_message(error));
}

int gs_note_place_clear(const struct gs_note_place *place, struct gs_problem *problem) {
    struct walk walk = {.place = *place, .problem = problem};
    return gs_note_place_visit(place, remove_note, &walk, problem);
}

static int add_note(void *context, const char *name, struct gs_slice bytes) {
    struct walk *walk = context;
    if (is_local(name) || bytes.length == 0) {
        return 0;
    }
    walk->count++;
    return walk->place.shared->methods->put_note(walk->place.shared, name, bytes, false, walk->problem);
}

int gs_shared_add_notes(struct gs_shared *shared, const char *directory, uint32_t *ret_count,
                        struct gs_problem *problem) {
    struct walk walk = {.place = {.shared = shared}, .problem = problem};
    int error = gs_notes_visit(directory, add_note, &walk, problem);
    if (error == 0) {
        *ret_count = walk.count;
    }
    return error;
}
