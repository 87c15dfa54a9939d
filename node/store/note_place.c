#include "node/store/note_place.h"

#include "node/base/assertion.h"
#include "node/store/engine.h"
#include "node/store/reason.h"

#include <stdio.h>
#include <string.h>

enum { BOUND_SIZE = GS_NOTES_NAME_MAX + 2, FOUND = 1 };

int gs_note_row_set(struct gs_note_row *row, struct gs_slice name, struct gs_slice checksum, struct gs_slice bytes) {
    uint8_t expected[GS_NOTES_CHECKSUM_SIZE];
    if (name.length == 0 || name.length > GS_NOTES_NAME_MAX) {
        return GS_ECORRUPT;
    }
    memcpy(row->name, name.bytes, name.length);
    row->name[name.length] = '\0';
    if (strlen(row->name) != name.length || !gs_notes_name_valid(row->name)) {
        return GS_ECORRUPT;
    }
    gs_notes_checksum(row->name, bytes, expected);
    row->is_intact = checksum.length == sizeof expected && memcmp(checksum.bytes, expected, sizeof expected) == 0;
    row->bytes.length = 0;
    gs_buffer_append(&row->bytes, bytes.bytes, bytes.length);
    return 0;
}

int gs_note_changes_add(struct gs_note_changes *changes, const struct gs_note_place *place, const char *name,
                        struct gs_slice bytes) {
    const enum gs_note_location location = gs_note_kind_of(name)->location;
    GS_ASSERT(location != GS_NOTE_IN_DATA_DIRECTORY);
    const int error = gs_note_is_stored(name) ? gs_note_list_put(&changes->rows, name, bytes) : 0;
    if (error != 0 || location == GS_NOTE_IN_STORE) {
        return error;
    }
    return gs_note_list_put(&changes->files, name, place->has_standbys ? (struct gs_slice){0} : bytes);
}

void gs_note_changes_close(struct gs_note_changes *changes) {
    gs_note_list_close(&changes->rows);
    gs_note_list_close(&changes->files);
}

int gs_note_rows_commit(struct gs_store *store, struct gs_slice records, uint32_t count,
                        const struct gs_note_list *rows) {
    if (rows->first != NULL && store->methods->notes != NULL) {
        return store->methods->notes->commit(store, records, count, rows);
    }
    return count > 0 ? store->methods->append(store, records, count) : 0;
}

int gs_note_files_write(const char *directory, struct gs_note_list *files) {
    for (; files->first != NULL; gs_note_list_pop(files)) {
        const struct gs_note_change *change = files->first;
        const struct gs_slice bytes = gs_slice_make(change->bytes.bytes, change->bytes.length);
        const int error =
            bytes.length > 0 ? gs_notes_put(directory, change->name, bytes) : gs_notes_remove(directory, change->name);
        if (error != 0) {
            return GS_EIO;
        }
    }
    return 0;
}

int gs_note_place_put(const struct gs_note_place *place, const char *name, struct gs_slice bytes) {
    struct gs_note_changes changes = {0};
    int error = gs_note_changes_add(&changes, place, name, bytes);
    error = error != 0 ? error : gs_note_rows_commit(place->store, (struct gs_slice){0}, 0, &changes.rows);
    if (error == 0 && gs_note_files_write(place->directory, &changes.files) != 0 && !gs_note_is_stored(name)) {
        error = GS_EIO;
    }
    gs_note_changes_close(&changes);
    return error;
}

static int read_row(void *source, const char *from, const char *before, struct gs_note_row *row,
                    struct gs_problem *problem) {
    struct gs_store *store = source;
    const struct gs_note_methods *methods = store->methods->notes;
    const int error = methods != NULL ? methods->read(store, from, before, row) : GS_ENOTFOUND;
    return error == 0 || error == GS_ENOTFOUND
               ? error
               : gs_problem_set(problem, error, NULL, "cannot read the table notes: %s", gs_store_reason(store, error));
}

/* In the order of bytes, the characters of a name lie between '!' and '~'. */
int gs_note_walk_run(const struct gs_note_walk *walk,
                     int (*read)(void *source, const char *from, const char *before, struct gs_note_row *row,
                                 struct gs_problem *problem),
                     void *source, struct gs_problem *problem) {
    char from[BOUND_SIZE];
    struct gs_note_row row = {0};
    (void)snprintf(from, sizeof from, "%s", walk->from);
    int error = 0;
    while (error == 0) {
        error = read(source, from, walk->before, &row, problem);
        if (error == GS_ENOTFOUND) {
            error = 0;
            break;
        }
        if (error == 0 && strcmp(row.name, from) < 0) {
            error = gs_problem_set(problem, GS_ECORRUPT, NULL, "the index of the table notes is damaged");
        }
        (void)snprintf(from, sizeof from, "%s!", row.name);
        error = error != 0 ? error : walk->visit(walk->context, &row);
    }
    gs_buffer_close(&row.bytes);
    return error;
}

int gs_note_rows_inspect(struct gs_store *store, const char *prefix,
                         int (*visit)(void *context, const struct gs_note_row *row), void *context,
                         struct gs_problem *problem) {
    char before[BOUND_SIZE];
    (void)snprintf(before, sizeof before, "%s%s", prefix, prefix[0] != '\0' ? "~" : "");
    return gs_note_walk_run(&(struct gs_note_walk){prefix, before, visit, context}, read_row, store, problem);
}

static int require_intact(const struct gs_note_row *row, struct gs_problem *problem) {
    return row->is_intact ? 0
                          : gs_problem_set(problem, GS_ECORRUPT, NULL,
                                           "the row %s of the table notes is damaged; see docs/operations/runbook.md, "
                                           "\"Metadata is damaged\"",
                                           row->name);
}

struct walk {
    gs_notes_fn visit;
    void *context;
    struct gs_problem *problem;
};

static int visit_intact(void *context, const struct gs_note_row *row) {
    const struct walk *walk = context;
    const int error = require_intact(row, walk->problem);
    return error != 0 ? error
                      : walk->visit(walk->context, row->name, gs_slice_make(row->bytes.bytes, row->bytes.length));
}

int gs_note_rows_visit(struct gs_store *store, const char *prefix, gs_notes_fn visit, void *context,
                       struct gs_problem *problem) {
    struct walk walk = {.visit = visit, .context = context, .problem = problem};
    return gs_note_rows_inspect(store, prefix, visit_intact, &walk, problem);
}

static int take_bytes(void *context, const char *name, struct gs_slice bytes) {
    struct gs_buffer *out = context;
    (void)name;
    gs_buffer_append(out, bytes.bytes, bytes.length);
    return FOUND;
}

/* Reads from `store`, or if that is NULL, from the store at `url`. */
static int read_one(struct gs_store *store, const char *url, const char *name, struct gs_buffer *out,
                    struct gs_problem *problem) {
    char before[BOUND_SIZE];
    (void)snprintf(before, sizeof before, "%s!", name);
    const struct gs_note_walk walk = {name, before, visit_intact, &(struct walk){take_bytes, out, problem}};
    const int result =
        store != NULL ? gs_note_walk_run(&walk, read_row, store, problem) : gs_note_walk_look(url, &walk, problem);
    return result == FOUND ? 0 : result == 0 ? GS_ENOTFOUND : result;
}

int gs_note_rows_read(struct gs_store *store, const char *name, struct gs_buffer *out, struct gs_problem *problem) {
    return read_one(store, NULL, name, out, problem);
}

int gs_note_look(const char *url, const char *name, struct gs_buffer *out, struct gs_problem *problem) {
    return read_one(NULL, url, name, out, problem);
}

int gs_note_walk_look(const char *url, const struct gs_note_walk *walk, struct gs_problem *problem) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    return engine != NULL && engine->look_notes != NULL
               ? engine->look_notes(gs_store_location(engine, url), walk, problem)
               : 0;
}
