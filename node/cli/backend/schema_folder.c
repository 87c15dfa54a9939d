#include "node/cli/backend/schema_folder.h"

#include "gossip/batch.h"
#include "node/base/items.h"
#include "node/cli/backend/schema_table.h"
#include "node/cli/backend/schema_table_code.h"
#include "node/cli/backend/schema_text.h"
#include "node/cli/backend/schema_walk.h"
#include "node/cli/files.h"
#include "node/model/action.h"
#include "node/model/revision.h"
#include "node/script/action.h"
#include "node/script/lines.h"
#include "node/script/requires.h"

#include <ctype.h>
#include <fnmatch.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct {
    const char *subdirectory, *noun, *example;
} kinds[] = {
    [GS_FILE_TYPE] = {"", "a type", "player"},
    [GS_FILE_ACTION] = {"actions/", "an action", "openBox"},
    [GS_FILE_LIBRARY] = {"lib/", "a library", "loot"},
    [GS_FILE_TABLE] = {"data/", "a table", "items"},
};

/* The files NAME.json and NAME.lua of one directory. */
struct entry {
    struct gs_slice name;    /* followed by a NUL */
    bool has_json, has_lua;  /* a table has NAME.csv in place of NAME.lua */
    bool is_needed, is_used; /* a library: by the current action, and by any action */
    /* A library is read once. These are its source as a canonical string, and what it requires, once it has been read
     * without an error. */
    struct gs_slice source;
    struct gs_require *uses;
    uint32_t use_count;
};

struct listing {
    struct entry *entries; /* sorted by name */
    uint32_t count, capacity;
};

struct reader {
    const char *directory;
    struct gs_schema_folder *folder;
    struct listing listings[GS_FILE_TABLE + 1];
    struct gs_problem problem; /* of the current type or action */
    bool has_read_lua;         /* the same */
    /* These faults of data/ count only if the backend has tables. */
    struct gs_schema_messages misplaced_data;
    bool has_too_much_data;
};

const char *gs_schema_folder_subdirectory(enum gs_file_kind kind) {
    return kinds[kind].subdirectory;
}

/* No part of a library's path may be hidden, or lead out of the directory. */
static bool is_valid_name(enum gs_file_kind kind, struct gs_slice name) {
    if (kind != GS_FILE_LIBRARY || name.length == 0 || memchr(name.bytes, '/', name.length) == NULL) {
        return gs_id_valid(name);
    }
    for (size_t start = 0, end = 0; end <= name.length; end++) {
        if (end == name.length || name.bytes[end] == '/') {
            if (!gs_id_valid(gs_slice_make(name.bytes + start, end - start)) || name.bytes[start] == '.') {
                return false;
            }
            start = end + 1;
        }
    }
    return true;
}

/* Tries each spelling of the letters in `suffix` at the `end` of `path`, and finally restores the original one. */
static void find_capitals(const char *path, char *end, const char *suffix) {
    const size_t length = strlen(suffix);
    for (unsigned capitals = 2; capitals <= 1U << length && access(path, F_OK) != 0; capitals += 2) {
        for (size_t i = 1; i < length; i++) {
            end[i] = (capitals >> i & 1) != 0 ? (char)toupper((unsigned char)suffix[i]) : suffix[i];
        }
    }
}

int gs_schema_folder_path(const char *directory, enum gs_file_kind kind, struct gs_slice name, const char *suffix,
                          char ret_path[PATH_MAX], struct gs_problem *problem) {
    const bool needs_slash = directory[0] != '\0' && directory[strlen(directory) - 1] != '/';
    int length = snprintf(ret_path, PATH_MAX, "%s%s%s%.*s%s", directory, needs_slash ? "/" : "",
                          kinds[kind].subdirectory, (int)name.length, (const char *)name.bytes, suffix);
    if (length < 0 || length >= PATH_MAX) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the path of the directory is too long");
    }
    find_capitals(ret_path, ret_path + length - strlen(suffix), suffix);
    return is_valid_name(kind, name)
               ? 0
               : gs_problem_set(problem, GS_EINVAL, NULL,
                                "%s: %s's name has 1 to 128 of the characters A-Z a-z 0-9 _ . : -, "
                                "as in %s%s",
                                ret_path, kinds[kind].noun, kinds[kind].example, suffix);
}

int gs_schema_folder_table_list(const char *directory, char ret_path[PATH_MAX], struct gs_buffer *lines,
                                struct gs_problem *problem) {
    const int error =
        gs_schema_folder_path(directory, GS_FILE_TABLE, gs_characters_of(GS_TABLE_LIST_NAME), "", ret_path, problem);
    if (error != 0 || lines == NULL || access(ret_path, F_OK) != 0) {
        return error;
    }
    return gs_file_read(ret_path, GS_SCHEMA_FILE_BYTES_MAX, lines, problem) != 0 ? GS_EIO : 0;
}

static char *copy_text(struct gs_arena *arena, struct gs_slice text) {
    char *copy = gs_arena_alloc(arena, text.length + 1);
    memcpy(copy, text.length > 0 ? (const char *)text.bytes : "", text.length);
    copy[text.length] = '\0';
    return copy;
}

static struct entry *find_entry(const struct listing *listing, struct gs_slice name) {
    for (uint32_t i = 0; i < listing->count; i++) {
        if (gs_slice_compare(listing->entries[i].name, name) == 0) {
            return &listing->entries[i];
        }
    }
    return NULL;
}

static void add_entry(struct reader *reader, struct listing *listing, const char *file) {
    struct gs_arena *arena = &reader->folder->arena;
    const char *suffix = strrchr(file, '.');
    const struct gs_slice name = gs_slice_make(file, (size_t)(suffix - file));
    struct entry *entry = find_entry(listing, name);
    if (entry == NULL) {
        const char *copy = copy_text(arena, name);
        gs_arena_grow(arena, (void *)&listing->entries, listing->count, &listing->capacity, 16, sizeof *entry);
        entry = &listing->entries[listing->count++];
        *entry = (struct entry){.name = gs_characters_of(copy)};
    }
    bool *has_file = strcasecmp(suffix, ".json") == 0 ? &entry->has_json : &entry->has_lua;
    const bool is_second = *has_file;
    *has_file = true;
    if (is_second) {
        gs_schema_folder_say(reader->folder, &reader->folder->errors,
                             "%s%s differs from another file only in the case of its extension; remove one",
                             kinds[listing - reader->listings].subdirectory, file);
    }
}

static int compare_entries(const void *a, const void *b) {
    return gs_slice_compare(((const struct entry *)a)->name, ((const struct entry *)b)->name);
}

void gs_schema_folder_say(struct gs_schema_folder *folder, struct gs_schema_messages *list, const char *format, ...) {
    char text[PATH_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    for (uint32_t i = 0; i < list->count; i++) {
        if (strcmp(list->texts[i], text) == 0) {
            return;
        }
    }
    const char *copy = copy_text(&folder->arena, gs_characters_of(text));
    gs_arena_grow(&folder->arena, (void *)&list->texts, list->count, &list->capacity, 4, sizeof copy);
    list->texts[list->count++] = copy;
}

static int add_file(void *context, const struct gs_walked_file *file) {
    struct reader *reader = context;
    struct gs_schema_folder *folder = reader->folder;
    struct listing *listing = &reader->listings[file->kind];
    switch (file->role) {
    case GS_ROLE_SOURCE:
        if (file->kind == GS_FILE_TABLE && listing->count == GS_SCHEMA_FILES_MAX) {
            reader->has_too_much_data = true;
            return 0;
        }
        if (listing->count >= GS_SCHEMA_FILES_MAX) {
            return GS_ETOOBIG;
        }
        add_entry(reader, listing, file->name);
        return 0;
    case GS_ROLE_MISPLACED:
        gs_schema_folder_say(folder, &folder->misplaced, "%s", file->relative);
        gs_schema_folder_say(folder, file->kind == GS_FILE_TABLE ? &reader->misplaced_data : &folder->warnings,
                             "%s is not stored, because %s", file->relative, file->reason);
        return 0;
    case GS_ROLE_FOREIGN:
        gs_schema_folder_say(folder, &folder->ignored, "%s", file->relative);
        return 0;
    default:
        return 0;
    }
}

static int list(struct reader *reader, struct gs_problem *problem) {
    const int error = gs_schema_walk(reader->directory, add_file, reader, problem);
    for (enum gs_file_kind kind = GS_FILE_TYPE; kind <= GS_FILE_TABLE; kind++) {
        const struct listing *listing = &reader->listings[kind];
        if (listing->count > 0) {
            qsort(listing->entries, listing->count, sizeof *listing->entries, compare_entries);
        }
    }
    return error;
}

static int read_object(const char *path, const char *example, struct gs_buffer *object, struct gs_problem *problem) {
    int error = gs_file_read_json(path, GS_SCHEMA_FILE_BYTES_MAX, GS_VALUE_DEPTH_MAX, object, problem);
    return error == 0 && gs_value_kind(gs_contents_of(object)) != GS_KIND_MAP
               ? gs_problem_set(problem, GS_EINVAL, NULL, "%s must contain an object, such as %s", path, example)
               : error;
}

static int require_utf8(const char *path, struct gs_slice text, struct gs_problem *problem) {
    for (unsigned line = 1; text.length > 0; line++) {
        const struct gs_slice each = gs_lines_take(&text);
        if (!gs_utf8_valid(each.bytes, each.length)) {
            return gs_problem_set(problem, GS_EUTF8, NULL, "%s:%u: the file must be saved as UTF-8", path, line);
        }
    }
    return 0;
}

/* Adds a Lua file to `map` as the member `name`. If the member exists, it must have the same text. */
static int add_source(struct reader *reader, const char *path, struct gs_buffer *map, struct gs_slice name) {
    struct gs_problem *problem = &reader->problem;
    struct gs_buffer text = {0};
    struct gs_buffer value = {0};
    const struct gs_slice present = gs_items_find(gs_contents_of(map), name);
    int error = gs_file_read(path, GS_SCHEMA_FILE_BYTES_MAX, &text, problem);
    error = error != 0 ? error : require_utf8(path, gs_contents_of(&text), problem);
    if (error == 0 && present.length > 0 && !gs_schema_text_same_source(gs_item_text(present), gs_contents_of(&text))) {
        error = gs_problem_set(problem, GS_EINVAL, NULL,
                               "%s conflicts with the member \"%.*s\" of its JSON file; remove one of them", path,
                               (int)name.length, (const char *)name.bytes);
    }
    if (error == 0) {
        gs_write_str(&value, text.bytes, text.length);
        gs_items_set(map, name, gs_contents_of(&value));
    }
    gs_buffer_close(&text);
    gs_buffer_close(&value);
    reader->has_read_lua = true;
    return error;
}

static bool is_loadable(struct gs_slice name) {
    return name.length <= GS_SCRIPT_LIBRARY_NAME_MAX && is_valid_name(GS_FILE_LIBRARY, name);
}

/* Lists what the file `path` loads, in `file`. */
static int find_uses(struct reader *reader, const char *path, struct gs_slice source, struct entry *file) {
    uint32_t capacity = 0;
    file->uses = NULL;
    file->use_count = 0;
    for (struct gs_require use = {0}; gs_require_find_next(source, &use);) {
        if (use.name.length > 0 && find_entry(&reader->listings[GS_FILE_LIBRARY], use.name) == NULL) {
            return gs_problem_set(&reader->problem, GS_EINVAL, NULL, "%s:%d: the library lib/%.*s.lua does not exist",
                                  path, use.line, (int)use.name.length, (const char *)use.name.bytes);
        }
        gs_arena_grow(&reader->folder->arena, &file->uses, file->use_count, &capacity, 4, sizeof use);
        file->uses[file->use_count++] = use;
    }
    return 0;
}

/* Marks the libraries that a file loads. A computed name may be that of any library. */
static void mark_required(const struct listing *libraries, const struct entry *file) {
    for (uint32_t i = 0; i < file->use_count; i++) {
        const struct gs_slice name = file->uses[i].name;
        for (uint32_t j = 0; j < libraries->count; j++) {
            struct entry *library = &libraries->entries[j];
            if (name.length == 0 ? is_loadable(library->name) : gs_slice_compare(library->name, name) == 0) {
                library->is_needed = library->is_used = true;
            }
        }
    }
}

static int read_library(struct reader *reader, struct entry *library) {
    struct gs_buffer map = {0};
    char path[PATH_MAX];
    int error =
        gs_schema_folder_path(reader->directory, GS_FILE_LIBRARY, library->name, ".lua", path, &reader->problem);
    error = error != 0 ? error : add_source(reader, path, &map, library->name);
    if (error == 0) {
        struct gs_slice source = gs_items_find(gs_contents_of(&map), library->name);
        source.bytes = gs_arena_copy(&reader->folder->arena, source.bytes, source.length);
        error = find_uses(reader, path, gs_item_text(source), library);
        library->source = error == 0 ? source : library->source;
    }
    gs_buffer_close(&map);
    return error;
}

static struct entry *next_missing(const struct listing *libraries, const struct gs_buffer *lib) {
    for (uint32_t i = 0; i < libraries->count; i++) {
        struct entry *library = &libraries->entries[i];
        if (library->is_needed && gs_items_find(gs_contents_of(lib), library->name).length == 0) {
            return library;
        }
    }
    return NULL;
}

static int add_libraries(struct reader *reader, const char *action_path, struct gs_buffer *definition) {
    const struct listing *libraries = &reader->listings[GS_FILE_LIBRARY];
    struct entry action = {0};
    struct entry *library = NULL;
    struct gs_buffer lib = {0};
    for (uint32_t i = 0; i < libraries->count; i++) {
        libraries->entries[i].is_needed = false;
    }
    int error = find_uses(reader, action_path, gs_map_text(gs_contents_of(definition), "source"), &action);
    mark_required(libraries, &action);
    while (error == 0 && (library = next_missing(libraries, &lib)) != NULL) {
        error = library->source.length > 0 ? 0 : read_library(reader, library);
        mark_required(libraries, library);
        gs_items_set(&lib, library->name, library->source);
    }
    gs_items_set(definition, gs_characters_of("lib"), gs_contents_of(&lib));
    gs_buffer_close(&lib);
    return error;
}

/* Records a warning about the entry's Lua file. */
static void warn_unused(struct gs_schema_folder *folder, enum gs_file_kind kind, const struct entry *entry,
                        const char *reason) {
    gs_schema_folder_say(folder, &folder->warnings, "%s%s.lua is not stored, because %s", kinds[kind].subdirectory,
                         (const char *)entry->name.bytes, reason);
}

/* `json` and `lua` are the paths of the entry's files. */
static int read_type(struct reader *reader, const struct entry *entry, const char *json, const char *lua,
                     struct gs_buffer *definition) {
    const int error =
        read_object(json, "{\"fields\":{\"/gold\":{\"type\":\"counter\"}}}", definition, &reader->problem);
    return error != 0 || !entry->has_lua ? error : add_source(reader, lua, definition, gs_characters_of("check"));
}

static int complete_action(const char *path, struct gs_buffer *definition, struct gs_problem *problem) {
    struct gs_problem cause = {};
    return gs_action_definition_complete(definition, &cause) == 0
               ? 0
               : gs_problem_set(problem, GS_EINVAL, NULL, "%s: \"" GS_ONE_KEY_FORM "\" %s", path, cause.detail);
}

/* The file can only declare what every action gets. An invalid one fails the whole directory. */
static int read_shared_members(struct reader *reader, struct gs_problem *problem) {
    const struct gs_slice name = gs_characters_of(GS_ALL_ACTIONS_NAME);
    const struct entry *entry = find_entry(&reader->listings[GS_FILE_ACTION], name);
    struct gs_buffer members = {0};
    char path[PATH_MAX];
    if (entry == NULL || !entry->has_json) {
        return 0;
    }
    int error = gs_schema_folder_path(reader->directory, GS_FILE_ACTION, name, ".json", path, problem);
    error = error != 0 ? error : read_object(path, "{\"" GS_ONE_KEY_FORM "\":true}", &members, problem);
    error = error != 0 ? error : complete_action(path, &members, problem);
    if (error == 0 && gs_items_of(gs_contents_of(&members)).left > 1) {
        error = gs_problem_set(problem, GS_EINVAL, NULL,
                               "%s may have only \"" GS_ONE_KEY_FORM "\"; declare the rest for each action", path);
    }
    gs_buffer_close(&members);
    return error == 0 ? error : GS_EINVAL;
}

/* `json` and `lua` are the paths of the files, or NULL for a file that does not exist. */
static int read_action(struct reader *reader, const char *json, const char *lua, struct gs_buffer *definition) {
    struct gs_problem *problem = &reader->problem;
    if (lua == NULL) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "%s has no source; add a .lua file of the same name", json);
    }
    int error = json == NULL ? 0 : read_object(json, "{\"players\":true}", definition, problem);
    if (error == 0 && gs_map_get(gs_contents_of(definition), "lib").length > 0) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "%s must not contain \"lib\"; libraries are files in lib/",
                              json);
    }
    error = error != 0 ? error : add_source(reader, lua, definition, gs_characters_of("source"));
    error = error != 0 ? error : complete_action(json != NULL ? json : lua, definition, problem);
    return error != 0 ? error : add_libraries(reader, lua, definition);
}

static void read_entry(struct reader *reader, enum gs_file_kind kind, const struct entry *entry,
                       struct gs_schema_folder *folder) {
    struct gs_buffer definition = {0};
    reader->has_read_lua = false;
    char json[PATH_MAX] = "";
    char lua[PATH_MAX] = "";
    int error = 0;
    if (entry->has_json) {
        error = gs_schema_folder_path(reader->directory, kind, entry->name, ".json", json, &reader->problem);
    }
    if (error == 0 && entry->has_lua) {
        error = gs_schema_folder_path(reader->directory, kind, entry->name, ".lua", lua, &reader->problem);
    }
    if (error == 0 && kind == GS_FILE_TYPE) {
        error = read_type(reader, entry, json, lua, &definition);
    } else if (error == 0) {
        error = read_action(reader, entry->has_json ? json : NULL, entry->has_lua ? lua : NULL, &definition);
    }
    const char *message = error != 0 ? copy_text(&folder->arena, gs_characters_of(reader->problem.detail)) : NULL;
    definition.length = error == 0 ? definition.length : 0;
    gs_schema_folder_add(folder, kind, entry->name, gs_contents_of(&definition));
    folder->files[folder->count - 1].error = message;
    folder->files[folder->count - 1].has_inline_check = kind == GS_FILE_TYPE && !reader->has_read_lua;
    gs_buffer_close(&definition);
}

/* If there is an `error` already, the file is not read, and a development node keeps its earlier version. */
static void read_table(struct reader *reader, const struct entry *entry, const char *error, size_t *total_bytes) {
    struct gs_schema_folder *folder = reader->folder;
    struct gs_problem *problem = &reader->problem;
    struct gs_schema_table table = {.name = (const char *)entry->name.bytes, .error = error};
    char path[PATH_MAX];
    int status = gs_schema_folder_path(reader->directory, GS_FILE_TABLE, entry->name,
                                       entry->has_json ? ".json" : ".csv", path, problem);
    if (status == 0 && entry->has_json && entry->has_lua) {
        status =
            gs_problem_set(problem, GS_EINVAL, NULL, "%s and %s.csv are the same table; remove one", path, table.name);
    }
    if (error == NULL && status != 0) {
        table.error = copy_text(&folder->arena, gs_characters_of(problem->detail));
    } else if (error == NULL) {
        gs_schema_table_read(path, GS_REVISION_TABLE_BYTES_MAX - *total_bytes, folder, &table);
        *total_bytes += table.error == NULL ? table.image.length : 0;
    }
    gs_schema_folder_add_table(folder, entry->name, (struct gs_slice){0});
    folder->tables[folder->table_count - 1] = table;
}

enum choice { UNLISTED, INCLUDED, EXCLUDED };

/* The last line of data/.tables that matches the table's name, or that of its file, applies. */
static enum choice find_choice(struct gs_slice lines, const struct entry *entry, const char *file) {
    enum choice choice = UNLISTED;
    for (size_t start = 0, end = 0; lines.length > 0 && end <= lines.length; end++) {
        if (end == lines.length || isspace(lines.bytes[end])) {
            char line[NAME_MAX + 2];
            (void)snprintf(line, sizeof line, "%.*s", (int)(end - start), (const char *)lines.bytes + start);
            const char *pattern = line[0] == '!' ? line + 1 : line;
            if (fnmatch(pattern, (const char *)entry->name.bytes, 0) == 0 || fnmatch(pattern, file, 0) == 0) {
                choice = pattern == line ? INCLUDED : EXCLUDED;
            }
            start = end + 1;
        }
    }
    return choice;
}

static const char *find_action_error(const struct gs_schema_folder *folder) {
    const char *error = NULL;
    for (uint32_t i = 0; error == NULL && i < folder->count; i++) {
        error = folder->files[i].kind == GS_FILE_ACTION ? folder->files[i].error : NULL;
    }
    return error;
}

static void read_data_file(struct reader *reader, const struct entry *entry, struct gs_slice lines,
                           const struct gs_table_code *code, size_t *total_bytes) {
    struct gs_schema_folder *folder = reader->folder;
    const char *name = (const char *)entry->name.bytes;
    char path[PATH_MAX];
    (void)gs_schema_folder_path(reader->directory, GS_FILE_TABLE, entry->name, entry->has_json ? ".json" : ".csv", path,
                                NULL);
    const char *file = strrchr(path, '/') != NULL ? strrchr(path, '/') + 1 : path;
    const enum choice choice = find_choice(lines, entry, file);
    if (choice == EXCLUDED) {
        gs_schema_folder_say(folder, &folder->ignored, "data/%s", file);
        return;
    }
    if (choice == INCLUDED || folder->count == 0 || gs_table_code_names(code, name) ||
        (folder->listed != NULL && gs_schema_folder_find_table(folder->listed, name) != NULL)) {
        read_table(reader, entry, NULL, total_bytes);
        return;
    }
    if (find_action_error(folder) != NULL) {
        read_table(reader, entry, find_action_error(folder), total_bytes);
        return;
    }
    gs_schema_folder_say(folder, &folder->undecided, "%s", name);
    if (code->computes_names) {
        gs_schema_folder_say(folder, &folder->errors,
                             "data/%s may be a table or not, because the code calls ctx.data with a computed "
                             "name; add the line %s or !%s to data/" GS_TABLE_LIST_NAME,
                             file, name, name);
        return;
    }
    gs_schema_folder_say(folder, &reader->misplaced_data,
                         "data/%s is not stored, because no code calls ctx.data(\"%s\"); to decide, add the line "
                         "%s or !%s to data/" GS_TABLE_LIST_NAME,
                         file, name, name, name);
}

static int read_data(struct reader *reader, struct gs_problem *problem) {
    struct gs_schema_folder *folder = reader->folder;
    const struct listing *listing = &reader->listings[GS_FILE_TABLE];
    struct gs_table_code code = {};
    struct gs_buffer lines = {0};
    char path[PATH_MAX];
    size_t total_bytes = 0;
    if (listing->count > 0) {
        gs_table_code_read(folder, &code);
    }
    int error = gs_schema_folder_table_list(reader->directory, path, &lines, problem);
    for (uint32_t i = 0; i < listing->count && error == 0; i++) {
        read_data_file(reader, &listing->entries[i], gs_contents_of(&lines), &code, &total_bytes);
    }
    for (uint32_t i = 0; i < folder->table_count; i++) {
        gs_table_code_check(&code, &folder->tables[i], folder);
    }
    gs_buffer_close(&lines);
    gs_arena_close(&code.arena);
    const bool has_tables = folder->table_count > 0;
    for (uint32_t i = 0; i < reader->misplaced_data.count && error == 0; i++) {
        gs_schema_folder_say(folder, has_tables ? &folder->warnings : &folder->notes, "%s",
                             reader->misplaced_data.texts[i]);
    }
    return error == 0 && has_tables && reader->has_too_much_data ? GS_ETOOBIG : error;
}

static void list_unused(const struct listing *libraries, struct gs_schema_folder *folder) {
    for (uint32_t i = 0; i < libraries->count; i++) {
        const struct entry *library = &libraries->entries[i];
        if (!library->is_used) {
            warn_unused(folder, GS_FILE_LIBRARY, library, "no action requires it");
        }
    }
}

int gs_schema_folder_scan(const char *directory, struct gs_schema_folder *folder, struct gs_problem *problem) {
    struct reader reader = {.directory = directory, .folder = folder};
    int error = list(&reader, problem);
    error = error != 0 ? error : read_shared_members(&reader, problem);
    for (enum gs_file_kind kind = GS_FILE_TYPE; kind <= GS_FILE_ACTION; kind++) {
        for (uint32_t i = 0; i < reader.listings[kind].count && error == 0; i++) {
            const struct entry *entry = &reader.listings[kind].entries[i];
            if (kind == GS_FILE_ACTION && !entry->has_lua && gs_slice_is(entry->name, GS_ALL_ACTIONS_NAME)) {
                continue;
            }
            if (entry->has_json || kind == GS_FILE_ACTION) {
                read_entry(&reader, kind, entry, folder);
            } else if (entry->name.bytes[0] != '.') {
                warn_unused(folder, kind, entry, "it has no .json file, and is not in actions/ or lib/");
            }
        }
    }
    error = error != 0 ? error : read_data(&reader, problem);
    if (error == 0) {
        list_unused(&reader.listings[GS_FILE_LIBRARY], folder);
    }
    if (error == GS_ETOOBIG) {
        return gs_problem_set(problem, error, NULL, "%s has more than %d files", directory, GS_SCHEMA_FILES_MAX);
    }
    return error;
}

int gs_schema_folder_read(const char *directory, struct gs_schema_folder *folder, struct gs_problem *problem) {
    int error = gs_schema_folder_scan(directory, folder, problem);
    for (uint32_t i = 0; i < folder->count && error == 0; i++) {
        if (folder->files[i].error != NULL) {
            error = gs_problem_set(problem, GS_EINVAL, NULL, "%s", folder->files[i].error);
        }
    }
    for (uint32_t i = 0; i < folder->table_count && error == 0; i++) {
        if (folder->tables[i].error != NULL) {
            gs_schema_folder_say(folder, &folder->errors, "%s", folder->tables[i].error);
        }
    }
    return error != 0 || folder->errors.count == 0
               ? error
               : gs_problem_set(problem, GS_EINVAL, NULL, "nothing was stored, because of %u error%s",
                                (unsigned)folder->errors.count, folder->errors.count == 1 ? "" : "s");
}

void gs_schema_folder_close(struct gs_schema_folder *folder) {
    gs_arena_close(&folder->arena);
    *folder = (struct gs_schema_folder){0};
}

static bool is_default(struct gs_slice name, struct gs_slice value) {
    static const char packed_false[] = "\xc2";
    return ((gs_slice_is(name, "players") || gs_slice_is(name, GS_ONE_KEY_FORM)) && gs_slice_is(value, packed_false)) ||
           (gs_slice_is(name, "lib") && gs_items_of(value).left == 0);
}

void gs_schema_folder_add(struct gs_schema_folder *folder, enum gs_file_kind kind, struct gs_slice name,
                          struct gs_slice definition) {
    struct gs_buffer map = {0};
    gs_buffer_append(&map, definition.bytes, definition.length);
    for (struct gs_items each = gs_items_of(definition); kind == GS_FILE_ACTION && gs_items_next(&each);) {
        if (is_default(each.name, each.value)) {
            gs_items_set(&map, each.name, (struct gs_slice){0});
        }
    }
    const struct gs_schema_file file = {
        .kind = kind,
        .name = copy_text(&folder->arena, name),
        .definition = gs_slice_make(gs_arena_copy(&folder->arena, map.bytes, map.length), map.length)};
    gs_buffer_close(&map);
    gs_arena_grow(&folder->arena, (void *)&folder->files, folder->count, &folder->capacity, 16, sizeof file);
    folder->files[folder->count++] = file;
}

const struct gs_schema_file *gs_schema_folder_find(const struct gs_schema_folder *folder,
                                                   const struct gs_schema_file *file) {
    for (uint32_t i = 0; i < folder->count; i++) {
        if (folder->files[i].kind == file->kind && strcmp(folder->files[i].name, file->name) == 0) {
            return &folder->files[i];
        }
    }
    return NULL;
}

void gs_schema_folder_add_table(struct gs_schema_folder *folder, struct gs_slice name, struct gs_slice parts) {
    const struct gs_schema_table table = {
        .name = copy_text(&folder->arena, name),
        .parts = gs_slice_make(gs_arena_copy(&folder->arena, parts.bytes, parts.length), parts.length)};
    gs_arena_grow(&folder->arena, &folder->tables, folder->table_count, &folder->table_capacity, 4, sizeof table);
    folder->tables[folder->table_count++] = table;
}

const struct gs_schema_table *gs_schema_folder_find_table(const struct gs_schema_folder *folder, const char *name) {
    for (uint32_t i = 0; i < folder->table_count; i++) {
        if (strcmp(folder->tables[i].name, name) == 0) {
            return &folder->tables[i];
        }
    }
    return NULL;
}

static int stamp_file(void *context, const struct gs_walked_file *file) {
    struct gs_folder_stamp *stamp = context;
    struct stat status = {0};
    uint8_t hash[sizeof stamp->hash];
    if (file->role == GS_ROLE_FOREIGN) {
        return 0;
    }
    const bool is_read = file->role != GS_ROLE_MISPLACED; /* another file may be a log that never stops changing */
    (void)(is_read ? stat(file->path, &status) : 0);
    const int64_t facts[] = {(int64_t)status.st_ino, status.st_size,        status.st_mtim.tv_sec,
                             status.st_mtim.tv_nsec, status.st_ctim.tv_sec, status.st_ctim.tv_nsec};
    crypto_generichash(hash, sizeof hash, (const uint8_t *)file->relative, strlen(file->relative),
                       (const uint8_t *)facts, sizeof facts);
    for (size_t i = 0; i < sizeof hash; i++) {
        stamp->hash[i] ^= hash[i];
    }
    stamp->file_count += is_read ? 1 : 0;
    return 0;
}

struct gs_folder_stamp gs_schema_folder_stamp(const char *directory) {
    struct gs_folder_stamp stamp = {0};
    char path[PATH_MAX];
    (void)gs_schema_walk(directory, stamp_file, &stamp, NULL);
    if (gs_schema_folder_table_list(directory, path, NULL, NULL) == 0 && access(path, F_OK) == 0) {
        (void)stamp_file(&stamp, &(struct gs_walked_file){.path = path, .relative = GS_TABLE_LIST_NAME});
    }
    return stamp;
}
