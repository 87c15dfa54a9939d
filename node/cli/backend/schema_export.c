#include "node/cli/backend/schema_export.h"

#include "node/base/items.h"
#include "node/base/system/file.h"
#include "node/cli/backend/schema_table.h"
#include "node/cli/backend/schema_text.h"
#include "node/cli/files.h"
#include "node/model/action.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct writer {
    const char *directory;
    struct gs_problem *problem;
    bool has_written; /* a file of the current type or action */
};

static int make_directory(const char *path, struct gs_problem *problem) {
    return mkdir(path, 0777) == 0 || errno == EEXIST
               ? 0
               : gs_problem_set(problem, GS_EIO, NULL, "cannot create %s: %s", path, strerror(errno));
}

static int write_file(struct writer *writer, char *path, struct gs_slice text) {
    int error = 0;
    for (char *slash = path + strlen(writer->directory); error == 0 && (slash = strchr(slash + 1, '/')) != NULL;) {
        *slash = '\0';
        error = make_directory(path, writer->problem);
        *slash = '/';
    }
    writer->has_written = true;
    return error != 0 ? error : gs_file_replace(path, text.bytes, text.length, writer->problem);
}

/* `source` is a string value. If it is absent, the file is removed, because applying it would add the source again. */
static int write_source(struct writer *writer, enum gs_file_kind kind, struct gs_slice name, struct gs_slice source) {
    const struct gs_slice text = gs_item_text(source);
    struct gs_buffer present = {0};
    char path[PATH_MAX];
    int error = gs_schema_folder_path(writer->directory, kind, name, ".lua", path, writer->problem);
    if (error != 0) {
        return error;
    }
    if (source.length == 0) {
        const bool is_removed = unlink(path) == 0;
        writer->has_written = writer->has_written || is_removed;
        return is_removed || errno == ENOENT
                   ? 0
                   : gs_problem_set(writer->problem, GS_EIO, NULL, "cannot remove %s: %s", path, strerror(errno));
    }
    const bool is_equal = gs_file_read(path, GS_SCHEMA_FILE_BYTES_MAX, &present, NULL) == 0 &&
                          gs_schema_text_same_source(gs_contents_of(&present), text);
    gs_buffer_close(&present);
    return is_equal ? 0 : write_file(writer, path, text);
}

/* Writes the Lua files, and removes their members from `rest`. */
static int write_sources(struct writer *writer, const struct gs_schema_file *file, struct gs_buffer *rest) {
    int error = write_source(writer, file->kind, gs_characters_of(file->name), gs_map_get(file->definition, "source"));
    for (struct gs_items lib = gs_items_of(gs_map_get(file->definition, "lib")); error == 0 && gs_items_next(&lib);) {
        error = write_source(writer, GS_FILE_LIBRARY, lib.name, lib.value);
    }
    gs_items_set(rest, gs_characters_of("source"), (struct gs_slice){0});
    gs_items_set(rest, gs_characters_of("lib"), (struct gs_slice){0});
    return error;
}

/* Adds the content of a JSON file to `present`. It is empty if the file is invalid, or is required and missing. */
static void read_present(const char *path, const struct gs_schema_file *file, struct gs_schema_folder *present) {
    struct gs_buffer value = {0};
    if (file->kind == GS_FILE_ACTION && access(path, F_OK) != 0) {
        gs_write_map(&value, 0);
    } else if (gs_file_read_json(path, GS_SCHEMA_FILE_BYTES_MAX, GS_VALUE_DEPTH_MAX, &value, NULL) != 0 ||
               gs_value_kind(gs_contents_of(&value)) != GS_KIND_MAP) {
        value.length = 0;
    }
    if (file->kind == GS_FILE_ACTION && value.length > 0) {
        const bool is_valid = gs_action_definition_complete(&value, NULL) == 0;
        gs_items_set(&value, gs_characters_of(GS_ONE_KEY_FORM), (struct gs_slice){});
        value.length = is_valid ? value.length : 0;
    }
    gs_schema_folder_add(present, file->kind, gs_characters_of(file->name), gs_contents_of(&value));
    gs_buffer_close(&value);
}

static int write_json(struct writer *writer, char *path, struct gs_slice present, struct gs_slice wanted) {
    if (gs_schema_text_equal(present, wanted)) {
        return 0;
    }
    struct gs_buffer text = {0};
    gs_schema_text_write(wanted, &text);
    const int error = write_file(writer, path, gs_contents_of(&text));
    gs_buffer_close(&text);
    return error;
}

/* `path` and `present` are the path and the content of the JSON file. */
static int write_action(struct writer *writer, const struct gs_schema_file *file, char *path, struct gs_slice present) {
    struct gs_buffer rest = {0};
    gs_buffer_append(&rest, file->definition.bytes, file->definition.length);
    int error = write_sources(writer, file, &rest);
    gs_items_set(&rest, gs_characters_of(GS_ONE_KEY_FORM), (struct gs_slice){}); /* a deployment adds it */
    error = error != 0 ? error : write_json(writer, path, present, gs_contents_of(&rest));
    gs_buffer_close(&rest);
    return error;
}

/* The JSON file is a complete body for PUT /schema/{type}, unless the directory has a Lua file for the check. */
static int write_type(struct writer *writer, const struct gs_schema_file *file, char *path, struct gs_slice present) {
    const struct gs_slice name = gs_characters_of(file->name);
    struct gs_buffer json = {0};
    char lua[PATH_MAX];
    int error = gs_schema_folder_path(writer->directory, GS_FILE_TYPE, name, ".lua", lua, writer->problem);
    gs_buffer_append(&json, file->definition.bytes, file->definition.length);
    if (error == 0 && access(lua, F_OK) == 0) {
        gs_items_set(&json, gs_characters_of("check"), (struct gs_slice){0});
        error = write_source(writer, GS_FILE_TYPE, name, gs_map_get(file->definition, "check"));
    }
    error = error != 0 ? error : write_json(writer, path, present, gs_contents_of(&json));
    gs_buffer_close(&json);
    return error;
}

static int write_definition(struct writer *writer, const struct gs_schema_file *file) {
    struct gs_schema_folder present = {0};
    char path[PATH_MAX];
    int error = gs_schema_folder_path(writer->directory, file->kind, gs_characters_of(file->name), ".json", path,
                                      writer->problem);
    if (error == 0) {
        read_present(path, file, &present);
        error =
            (file->kind == GS_FILE_TYPE ? write_type : write_action)(writer, file, path, present.files[0].definition);
    }
    gs_schema_folder_close(&present);
    return error;
}

static int compare_libraries(const struct gs_schema_folder *stored, uint32_t index, struct gs_problem *problem) {
    const struct gs_schema_file *file = &stored->files[index];
    for (struct gs_items lib = gs_items_of(gs_map_get(file->definition, "lib")); gs_items_next(&lib);) {
        char path[PATH_MAX];
        if (gs_schema_folder_path("", GS_FILE_LIBRARY, lib.name, ".lua", path, NULL) != 0) {
            return gs_problem_set(problem, GS_EINVAL, NULL,
                                  "no file was written, because the library %.*s of the action %s is not a path within "
                                  "lib/; store the action with another name for it",
                                  (int)lib.name.length, (const char *)lib.name.bytes, file->name);
        }
        for (uint32_t i = 0; i < index; i++) {
            const struct gs_slice other = gs_items_find(gs_map_get(stored->files[i].definition, "lib"), lib.name);
            if (other.length > 0 && !gs_schema_text_same_source(gs_item_text(other), gs_item_text(lib.value))) {
                return gs_problem_set(problem, GS_EINVAL, NULL,
                                      "no file was written, because the actions %s and %s have different versions of "
                                      "the library %.*s; store both with the same version",
                                      stored->files[i].name, file->name, (int)lib.name.length,
                                      (const char *)lib.name.bytes);
            }
        }
    }
    return 0;
}

/* A spreadsheet's file is never replaced, because it may have more than the table does. */
static int write_table(struct writer *writer, const struct gs_schema_folder *before,
                       const struct gs_schema_table *table) {
    const struct gs_schema_table *old = gs_schema_folder_find_table(before, table->name);
    const struct gs_slice name = gs_characters_of(table->name);
    struct gs_buffer texts[2] = {0};
    char path[PATH_MAX];
    int error = gs_schema_folder_path(writer->directory, GS_FILE_TABLE, name, ".csv", path, writer->problem);
    if (error == 0 && gs_schema_table_write_json(table->image, &texts[0]) != 0) {
        error = gs_problem_set(writer->problem, GS_EFORMAT, NULL, "the table %s cannot be read", table->name);
    }
    const bool differs = old == NULL || gs_schema_table_write_json(old->image, &texts[1]) != 0 ||
                         gs_slice_compare(gs_contents_of(&texts[0]), gs_contents_of(&texts[1])) != 0;
    if (error == 0 && differs && access(path, F_OK) == 0) {
        error = gs_problem_set(writer->problem, GS_EINVAL, NULL,
                               "%s differs from the stored table; move it away to export the table as JSON", path);
    } else if (error == 0 && differs) {
        error = gs_schema_folder_path(writer->directory, GS_FILE_TABLE, name, ".json", path, writer->problem);
        error = error != 0 ? error : write_file(writer, path, gs_contents_of(&texts[0]));
    }
    gs_buffer_close(&texts[0]);
    gs_buffer_close(&texts[1]);
    return error;
}

/* Another cluster must get the same tables from the directory, even those that no code names. */
static int list_unused_tables(const char *directory, const struct gs_schema_folder *stored,
                              struct gs_problem *problem) {
    struct gs_schema_folder after = {0};
    struct gs_buffer lines = {0};
    char path[PATH_MAX];
    int error = gs_schema_folder_table_list(directory, path, &lines, problem);
    const size_t length = lines.length;
    (void)gs_schema_folder_scan(directory, &after, NULL);
    for (uint32_t i = 0; i < after.undecided.count; i++) {
        if (gs_schema_folder_find_table(stored, after.undecided.texts[i]) != NULL) {
            const bool ends_line = lines.length == 0 || lines.bytes[lines.length - 1] == '\n';
            gs_buffer_printf(&lines, "%s%s\n", ends_line ? "" : "\n", after.undecided.texts[i]);
        }
    }
    error = error != 0 || lines.length == length ? error : gs_file_replace(path, lines.bytes, lines.length, problem);
    gs_schema_folder_close(&after);
    gs_buffer_close(&lines);
    return error;
}

int gs_schema_export(const char *directory, const struct gs_schema_folder *stored, uint32_t *ret_written,
                     struct gs_problem *problem) {
    uint32_t written = 0;
    int error = 0;
    for (uint32_t i = 0; i < stored->count && error == 0; i++) {
        error = compare_libraries(stored, i, problem);
    }
    error = error != 0 ? error : make_directory(directory, problem);
    struct gs_schema_folder before = {.listed = stored};
    (void)gs_schema_folder_scan(directory, &before, NULL);
    for (uint32_t i = 0; i < stored->table_count && error == 0; i++) {
        struct writer writer = {.directory = directory, .problem = problem};
        error = write_table(&writer, &before, &stored->tables[i]);
        written += writer.has_written ? 1 : 0;
    }
    for (uint32_t i = 0; i < stored->count && error == 0; i++) {
        struct writer writer = {.directory = directory, .problem = problem};
        error = write_definition(&writer, &stored->files[i]);
        written += writer.has_written ? 1 : 0;
    }
    gs_schema_folder_close(&before);
    error = error != 0 || stored->table_count == 0 ? error : list_unused_tables(directory, stored, problem);
    if (error == 0) {
        *ret_written = written;
    }
    return error;
}
