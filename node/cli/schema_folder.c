#include "node/cli/schema_folder.h"

#include "gossip/batch.h"
#include "node/cli/files.h"
#include "node/cli/schema_text.h"

#include <globalstate/json.h>

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SUFFIX ".json"

static int make_path(const char *directory, struct gs_slice type, char path[PATH_MAX], struct gs_problem *problem) {
    int length = snprintf(path, PATH_MAX, "%s/%.*s" SUFFIX, directory, (int)type.length, (const char *)type.bytes);
    if (length < 0 || length >= PATH_MAX) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the path of the directory is too long");
    }
    return gs_id_valid(type) ? 0
                             : gs_problem_set(problem, GS_EINVAL, NULL,
                                              "%s: a type's name has 1 to 128 of the characters A-Z a-z 0-9 _ . : -, "
                                              "as in player.json",
                                              path);
}

static int read_schema(const char *path, struct gs_buffer *schema, struct gs_problem *problem) {
    int error = gs_file_read_json(path, GS_SCHEMA_FILE_BYTES_MAX, GS_VALUE_DEPTH_MAX, schema, problem);
    if (error == 0 && gs_value_kind(gs_slice_make(schema->bytes, schema->length)) != GS_KIND_MAP) {
        error =
            gs_problem_set(problem, GS_EINVAL, NULL,
                           "%s must contain an object, such as {\"fields\":{\"/gold\":{\"type\":\"counter\"}}}", path);
    }
    return error;
}

static int add_file(const char *directory, const char *name, struct gs_schema_folder *folder,
                    struct gs_problem *problem) {
    const size_t type_length = strlen(name) - strlen(SUFFIX);
    struct gs_buffer schema = {0};
    char path[PATH_MAX];
    int error = make_path(directory, gs_slice_make(name, type_length), path, problem);
    error = error != 0 ? error : read_schema(path, &schema, problem);
    if (error == 0) {
        char *type = gs_arena_copy(&folder->arena, name, type_length + 1);
        const void *copy = gs_arena_copy(&folder->arena, schema.bytes, schema.length);
        if (type == NULL || copy == NULL) {
            error = gs_problem_set(problem, GS_ENOMEM, NULL, "out of memory");
        } else {
            type[type_length] = '\0';
            folder->files[folder->count++] = (struct gs_schema_file){type, gs_slice_make(copy, schema.length)};
        }
    }
    gs_buffer_close(&schema);
    return error;
}

/* Editors and macOS leave hidden files that end in .json. */
static int is_schema_file(const struct dirent *entry) {
    const size_t length = strlen(entry->d_name);
    return length > strlen(SUFFIX) && strcmp(entry->d_name + length - strlen(SUFFIX), SUFFIX) == 0 &&
           strncmp(entry->d_name, ".#", 2) != 0 && strncmp(entry->d_name, "._", 2) != 0;
}

int gs_schema_folder_read(const char *directory, struct gs_schema_folder *folder, struct gs_problem *problem) {
    struct dirent **entries = NULL;
    const int count = scandir(directory, &entries, is_schema_file, alphasort);
    if (count < 0) {
        return gs_problem_set(problem, GS_EIO, NULL, "cannot read the directory %s: %s", directory, strerror(errno));
    }
    int error = 0;
    if (count > GS_SCHEMA_FILES_MAX) {
        error =
            gs_problem_set(problem, GS_ETOOBIG, NULL, "%s has more than %d schemas", directory, GS_SCHEMA_FILES_MAX);
    } else if ((folder->files = gs_arena_alloc(&folder->arena, ((size_t)count + 1) * sizeof *folder->files)) == NULL) {
        error = gs_problem_set(problem, GS_ENOMEM, NULL, "out of memory");
    }
    for (int i = 0; i < count; i++) {
        error = error != 0 ? error : add_file(directory, entries[i]->d_name, folder, problem);
        free(entries[i]);
    }
    free((void *)entries);
    return error;
}

void gs_schema_folder_close(struct gs_schema_folder *folder) {
    gs_arena_close(&folder->arena);
    *folder = (struct gs_schema_folder){0};
}

static bool has_schema(const char *path, struct gs_slice schema) {
    struct gs_buffer present = {0};
    struct gs_buffer differences = {0};
    bool is_readable = read_schema(path, &present, &(struct gs_problem){0}) == 0;
    if (is_readable) {
        gs_schema_text_compare(gs_slice_make(present.bytes, present.length), schema, &differences);
    }
    bool is_equal = is_readable && differences.length == 0 && differences.failed == 0;
    gs_buffer_close(&differences);
    gs_buffer_close(&present);
    return is_equal;
}

int gs_schema_folder_write(const char *directory, struct gs_slice type, struct gs_slice schema, bool *ret_written,
                           struct gs_problem *problem) {
    struct gs_buffer text = {0};
    char path[PATH_MAX];
    int error = make_path(directory, type, path, problem);
    bool writes = error == 0 && !has_schema(path, schema);
    if (writes) {
        gs_schema_text_write(schema, &text);
        error = text.failed != 0 ? gs_problem_set(problem, GS_ENOMEM, NULL, "out of memory")
                                 : gs_file_replace(path, text.bytes, text.length, problem);
    }
    gs_buffer_close(&text);
    if (error == 0) {
        *ret_written = writes;
    }
    return error;
}
