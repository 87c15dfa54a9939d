#define _GNU_SOURCE /* FNM_CASEFOLD */
#include "node/cli/backend/schema_walk.h"

#include "node/base/items.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

struct walk {
    int (*visit)(void *context, const struct gs_walked_file *file);
    void *context;
    struct gs_problem *problem;
    char path[PATH_MAX];
    size_t root_length, kind_length;             /* of the prefixes of `path` */
    struct stat kind_folders[GS_FILE_TABLE + 1]; /* zeroed if they do not exist */
    enum gs_file_kind kind;
    uint32_t strays;
};

/* A directory that is being listed. A symbolic link can lead back to it. */
struct level {
    struct stat status;
    const struct level *parent;
};

#define MATCHES(name, ...) matches(name, (const char *const[]){__VA_ARGS__, NULL})

static bool matches(const char *name, const char *const *patterns) {
    while (*patterns != NULL && fnmatch(*patterns, name, FNM_CASEFOLD) != 0) {
        patterns++;
    }
    return *patterns != NULL;
}

/* Editors and macOS leave hidden files with the same suffixes. A type's name may begin with a dot. */
static bool is_hidden(const char *name, bool may_be_type) {
    if (name[0] != '.') {
        return MATCHES(name, "*~", "~$*", "#*#", "*___jb_*___", "4913") ||
               (may_be_type && MATCHES(name, "test.sh")); /* see init.c */
    }
    return !may_be_type || MATCHES(name, ".#*", "._*", ".luarc.json") ||
           !MATCHES(name, ".?*.json", ".?*.lua", "..json", "..lua");
}

/* Returns why a file is not read, or NULL if it is a source. */
static const char *find_reason(const struct walk *walk, const char *name, bool is_nested) {
    const bool is_library = walk->kind == GS_FILE_LIBRARY;
    if (is_nested && !is_library) {
        return walk->kind == GS_FILE_ACTION  ? "actions/ cannot have subdirectories"
               : walk->kind == GS_FILE_TABLE ? "data/ cannot have subdirectories"
                                             : "only the subdirectories actions/, lib/ and data/ are read";
    }
    if (walk->kind == GS_FILE_TABLE) {
        return MATCHES(name, "*.csv", "*.json") ? NULL : "its name does not end with .csv or .json";
    }
    if (!MATCHES(name, "*.lua") && (is_library || !MATCHES(name, "*.json"))) {
        return is_library ? "its name does not end with .lua" : "its name does not end with .json or .lua";
    }
    return NULL;
}

static bool resembles_source(const struct walk *walk, const char *name) {
    if (MATCHES(name, "*.md", "*.bak", "*.orig", "readme*", "license*", "thumbs.db", "desktop.ini")) {
        return false;
    }
    return walk->kind == GS_FILE_ACTION || walk->kind == GS_FILE_LIBRARY ||
           (walk->kind == GS_FILE_TABLE && MATCHES(name, "*.csv")) ||
           MATCHES(name, "*.lua*", "*.json*", "*.yaml", "*.yml", "*.toml");
}

static int report(const struct walk *walk, enum gs_file_role role, const char *reason) {
    const struct gs_walked_file file = {
        role, walk->kind, walk->path, walk->path + walk->root_length, walk->path + walk->kind_length, reason};
    return walk->visit(walk->context, &file);
}

static bool is_same_file(const struct stat *a, const struct stat *b) {
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

/* The folders of the kinds are compared by identity, because a file system may ignore the case of their names. */
static bool is_listed_elsewhere(const struct walk *walk, const struct level *level) {
    for (const struct level *outer = level->parent; outer != NULL; outer = outer->parent) {
        if (is_same_file(&outer->status, &level->status)) {
            return true;
        }
    }
    return walk->kind == GS_FILE_TYPE && (is_same_file(&level->status, &walk->kind_folders[GS_FILE_ACTION]) ||
                                          is_same_file(&level->status, &walk->kind_folders[GS_FILE_LIBRARY]) ||
                                          is_same_file(&level->status, &walk->kind_folders[GS_FILE_TABLE]));
}

static int list(struct walk *walk, const struct level *level);

/* `walk->path` ends with `name`. */
static int visit_entry(struct walk *walk, const struct level *parent, const char *name) {
    const bool is_nested = parent->parent != NULL;
    struct level level = {.parent = parent};
    if (is_nested && walk->kind != GS_FILE_LIBRARY && ++walk->strays > GS_SCHEMA_STRAYS_MAX) {
        return walk->strays > GS_SCHEMA_STRAYS_MAX + 1
                   ? 0
                   : report(walk, GS_ROLE_MISPLACED, "it is in a subdirectory; more such files are not listed");
    }
    if (stat(walk->path, &level.status) == 0 && S_ISDIR(level.status.st_mode)) {
        return name[0] == '.' || is_listed_elsewhere(walk, &level) ? 0 : list(walk, &level);
    }
    const char *reason = find_reason(walk, name, is_nested);
    return report(walk,
                  reason == NULL                 ? GS_ROLE_SOURCE
                  : resembles_source(walk, name) ? GS_ROLE_MISPLACED
                                                 : GS_ROLE_FOREIGN,
                  reason);
}

static int list(struct walk *walk, const struct level *level) {
    const size_t length = strlen(walk->path);
    const bool is_nested = level->parent != NULL;
    struct dirent **entries = NULL;
    const int count = scandir(walk->path, &entries, NULL, alphasort);
    if (count < 0) {
        if (is_nested) {
            return report(walk, GS_ROLE_MISPLACED, "the directory cannot be read");
        }
        return walk->kind != GS_FILE_TYPE && (errno == ENOENT || errno == ENOTDIR)
                   ? 0
                   : gs_problem_set(walk->problem, GS_EIO, NULL, "cannot read the directory %s: %s", walk->path,
                                    strerror(errno));
    }
    int error = 0;
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        if (error == 0 && !is_hidden(name, walk->kind == GS_FILE_TYPE && !is_nested)) {
            const size_t room = sizeof walk->path - length;
            error = (size_t)snprintf(walk->path + length, room, "%s%s", walk->path[length - 1] == '/' ? "" : "/",
                                     name) < room
                        ? visit_entry(walk, level, name)
                        : gs_problem_set(walk->problem, GS_EIO, NULL, "the path of the directory is too long");
            walk->path[length] = '\0';
        }
        free(entries[i]);
    }
    free((void *)entries);
    return error;
}

/* Sets `walk->path` to the directory of a kind. */
static void enter(struct walk *walk, const char *directory, enum gs_file_kind kind) {
    const bool needs_slash = directory[0] != '\0' && directory[strlen(directory) - 1] != '/';
    const char *subdirectory = gs_schema_folder_subdirectory(kind);
    (void)snprintf(walk->path, sizeof walk->path, "%s%s%s", directory, needs_slash && kind != GS_FILE_TYPE ? "/" : "",
                   subdirectory);
    walk->kind = kind;
    walk->root_length = strlen(directory) + (needs_slash ? 1 : 0);
    walk->kind_length = walk->root_length + strlen(subdirectory);
}

int gs_schema_walk(const char *directory, int (*visit)(void *context, const struct gs_walked_file *file), void *context,
                   struct gs_problem *problem) {
    struct walk walk = {.visit = visit, .context = context, .problem = problem};
    for (enum gs_file_kind kind = GS_FILE_TYPE; kind <= GS_FILE_TABLE; kind++) {
        enter(&walk, directory, kind);
        (void)stat(walk.path, &walk.kind_folders[kind]);
    }
    int error = 0;
    for (enum gs_file_kind kind = GS_FILE_TYPE; kind <= GS_FILE_TABLE && error == 0; kind++) {
        enter(&walk, directory, kind);
        error = list(&walk, &(struct level){.status = walk.kind_folders[kind]});
    }
    return error;
}
