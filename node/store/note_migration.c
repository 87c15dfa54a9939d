#include "node/store/note_migration.h"

#include "node/store/failpoint.h"
#include "node/store/reason.h"

#include <string.h>

struct migration {
    struct gs_note_place place;
    struct gs_note_report *report;
    struct gs_problem *problem;
    bool was_used; /* a node of an earlier release has written notes to the folder */
};

static int put_row(const struct migration *migration, const char *name, struct gs_slice bytes) {
    struct gs_store *store = migration->place.store;
    struct gs_note_list rows = {0};
    int error = gs_note_list_put(&rows, name, bytes);
    error = error != 0 ? error : gs_note_rows_commit(store, (struct gs_slice){0}, 0, &rows);
    gs_note_list_close(&rows);
    GS_FAILPOINT("notes.migrate");
    return error == 0 ? 0
                      : gs_problem_set(migration->problem, error, NULL, "cannot store the note %s: %s", name,
                                       gs_store_reason(store, error));
}

struct search {
    const char *name;
    bool is_found;
};

static int compare_name(void *context, const struct gs_note_row *row) {
    struct search *search = context;
    search->is_found = search->is_found || strcmp(row->name, search->name) == 0;
    return 0;
}

/* A damaged row counts, because gs_notes_settle must still report it. */
static int has_row(const struct migration *migration, const char *name, bool *ret_has_row) {
    struct search search = {.name = name};
    const int error = gs_note_rows_inspect(migration->place.store, name, compare_name, &search, migration->problem);
    *ret_has_row = search.is_found;
    return error;
}

static int import_file(void *context, const char *name) {
    struct migration *migration = context;
    const char *directory = migration->place.directory;
    struct gs_buffer bytes = {0};
    bool is_present = false;
    /* A standby of release 0.6 has these two files, but none of the region's. */
    const bool is_local = strcmp(name, GS_NOTE_WARM) == 0 || strcmp(name, GS_NOTE_SUBJECTS) == 0;
    migration->was_used = migration->was_used || (!is_local && gs_notes_lacks_checksum(directory, name));
    int error = gs_note_is_stored(name) ? has_row(migration, name, &is_present) : 0;
    if (error != 0 || is_present || !gs_note_is_stored(name)) {
        return error;
    }
    error = gs_notes_read(directory, name, &bytes);
    if (error == GS_ECORRUPT && gs_note_kind_of(name)->damage == GS_NOTE_DISPOSABLE) {
        migration->report->discarded++;
        error = 0;
    } else if (error != 0) {
        gs_problem_set(migration->problem, error, NULL, "cannot move %s/%s.note into the store: %s", directory, name,
                       gs_error_message(error));
    } else if (bytes.length > 0) {
        migration->report->moved++;
        error = put_row(migration, name, gs_slice_make(bytes.bytes, bytes.length));
    }
    gs_buffer_close(&bytes);
    return error;
}

int gs_notes_import(struct gs_store *store, const char *directory, struct gs_note_report *report,
                    struct gs_problem *problem) {
    struct migration migration = {
        .place = {.store = store, .directory = directory}, .report = report, .problem = problem};
    bool is_migrated = false;
    int error = has_row(&migration, GS_NOTE_MIGRATED, &is_migrated);
    if (error != 0 || is_migrated || store->methods->notes == NULL) {
        return error;
    }
    error = gs_notes_list(directory, import_file, &migration, problem);
    report->lacks_files = error == 0 && !migration.was_used && store->stored > 0;
    return error != 0 || report->lacks_files ? error : put_row(&migration, GS_NOTE_MIGRATED, gs_slice_make("\1", 1));
}

static int verify_row(void *context, const struct gs_note_row *row) {
    const struct migration *migration = context;
    if (row->is_intact) {
        return 0;
    }
    if (gs_note_kind_of(row->name)->damage == GS_NOTE_REQUIRED) {
        struct gs_buffer bytes = {0};
        const int error = gs_note_rows_read(migration->place.store, row->name, &bytes, migration->problem);
        gs_buffer_close(&bytes);
        return error; /* 0 if only the first read was wrong */
    }
    migration->report->discarded++;
    return put_row(migration, row->name, gs_slice_make("\1", strcmp(row->name, GS_NOTE_MIGRATED) == 0 ? 1 : 0));
}

static int remove_obsolete(void *context, const char *name) {
    const struct migration *migration = context;
    if (gs_note_kind_of(name)->location == GS_NOTE_IN_STORE) {
        migration->report->has_leftovers |= gs_notes_remove(migration->place.directory, name) != 0;
        GS_FAILPOINT("notes.migrate");
    }
    return 0;
}

static int update_copy(const struct migration *migration, const char *name) {
    const struct gs_note_place *place = &migration->place;
    struct gs_buffer row = {0}, file = {0};
    int error = place->has_standbys ? GS_ENOTFOUND : gs_note_rows_read(place->store, name, &row, migration->problem);
    if (error == GS_ENOTFOUND) {
        migration->report->has_leftovers |= gs_notes_remove(place->directory, name) != 0;
        error = 0;
    } else if (error == 0 && (gs_notes_read(place->directory, name, &file) != 0 || file.length != row.length ||
                              (row.length > 0 && memcmp(file.bytes, row.bytes, row.length) != 0))) {
        migration->report->has_leftovers |=
            gs_notes_put(place->directory, name, gs_slice_make(row.bytes, row.length)) != 0;
    }
    gs_buffer_close(&row);
    gs_buffer_close(&file);
    return error;
}

static int skip_file(void *context, const char *name) {
    (void)context, (void)name;
    return 0;
}

int gs_notes_settle(const struct gs_note_place *place, struct gs_note_report *report, struct gs_problem *problem) {
    struct migration migration = {.place = *place, .report = report, .problem = problem};
    if (place->store->methods->notes == NULL) {
        return gs_notes_list(place->directory, skip_file, NULL, problem); /* which creates the folder */
    }
    int error = gs_notes_import(place->store, place->directory, report, problem);
    error = error != 0 ? error : gs_note_rows_inspect(place->store, "", verify_row, &migration, problem);
    if (error == 0 && gs_notes_list(place->directory, remove_obsolete, &migration, NULL) != 0) {
        report->has_leftovers = true;
    }
    for (size_t i = 0; error == 0 && i < gs_note_kind_count; i++) {
        const struct gs_note_kind *kind = &gs_note_kinds[i];
        error = kind->location == GS_NOTE_IN_STORE_WITH_COPY ? update_copy(&migration, kind->name) : 0;
    }
    return error;
}
