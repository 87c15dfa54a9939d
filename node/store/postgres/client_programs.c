#define _GNU_SOURCE /* memfd_create */

#include "node/store/postgres/client_programs.h"

#include <globalstate/memory.h>

#include <errno.h>
#include <libpq-fe.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { VARIABLES_MAX = 64, OUTPUT_MAX = 256 << 20, MAJOR_MAX = 999 };

struct surroundings {
    char *variables[VARIABLES_MAX + 1]; /* owned */
    int count;
};

static void close_surroundings(struct surroundings *surroundings) {
    for (int i = 0; i < surroundings->count; i++) {
        free(surroundings->variables[i]);
    }
}

static int add(struct surroundings *surroundings, const char *name, const char *value) {
    struct gs_buffer text = {0};
    gs_buffer_printf(&text, "%s=%s", name, value);
    gs_buffer_byte(&text, '\0');
    if (surroundings->count == VARIABLES_MAX) {
        gs_buffer_close(&text);
        return GS_ENOMEM;
    }
    surroundings->variables[surroundings->count++] = (char *)text.bytes;
    return 0;
}

/* What libpq reads from its environment (PGHOST, PGPASSWORD …), as the URL says it. */
static int read_url(const char *url, struct surroundings *surroundings, struct gs_problem *problem) {
    static const char *const kept[] = {"PATH", "HOME", "LD_LIBRARY_PATH", "TMPDIR"};
    char *wrong = NULL;
    PQconninfoOption *options = PQconninfoParse(url, &wrong);
    if (options == NULL) {
        int error = gs_problem_set(problem, GS_EINVAL, NULL, "%s", wrong != NULL ? wrong : "out of memory");
        PQfreemem(wrong);
        return error;
    }
    int error = add(surroundings, "LC_ALL", "C");
    for (size_t i = 0; error == 0 && i < sizeof kept / sizeof kept[0]; i++) {
        const char *value = getenv(kept[i]);
        error = value != NULL ? add(surroundings, kept[i], value) : 0;
    }
    for (const PQconninfoOption *option = options; error == 0 && option->keyword != NULL; option++) {
        if (option->envvar != NULL) {
            const char *value = option->val != NULL ? option->val : getenv(option->envvar);
            if (value == NULL && strcmp(option->keyword, "target_session_attrs") == 0) {
                value = "read-write"; /* as in gs_pg_link_open */
            }
            error = value != NULL ? add(surroundings, option->envvar, value) : 0;
        }
    }
    PQconninfoFree(options);
    return error == 0 ? 0 : gs_problem_set(problem, error, NULL, "out of memory");
}

/* Returns the text in a file, or NULL if it is unreadable or too large. The caller frees it. */
static char *read_text(int file) {
    const off_t size = lseek(file, 0, SEEK_END);
    char *text = size >= 0 && size <= OUTPUT_MAX ? calloc(1, (size_t)size + 1) : nullptr;
    if (text != nullptr && pread(file, text, (size_t)size, 0) != size) {
        free(text);
        return nullptr;
    }
    return text;
}

/* `files` become the program's standard input, output and error. */
static int spawn(char *const arguments[], char *const variables[], const int files[3], struct gs_problem *problem) {
    posix_spawn_file_actions_t actions;
    pid_t child;
    int status = 0;
    (void)posix_spawn_file_actions_init(&actions);
    for (int i = 0; i < 3; i++) {
        (void)posix_spawn_file_actions_adddup2(&actions, files[i], i);
    }
    const int spawned = posix_spawn(&child, arguments[0], &actions, NULL, arguments, variables);
    (void)posix_spawn_file_actions_destroy(&actions);
    if (spawned != 0) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "%s: %s", arguments[0], strerror(spawned));
    }
    while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    if (!WIFEXITED(status)) {
        return gs_problem_set(problem, GS_ESTORE, NULL, "%s was ended by signal %d", arguments[0], WTERMSIG(status));
    }
    if (WEXITSTATUS(status) == 0) {
        return 0;
    }
    char *said = read_text(files[STDERR_FILENO]);
    for (char *at = said; at != nullptr && (at = strchr(at, '\n')) != nullptr;) {
        *at = at[1] != '\0' ? ' ' : '\0';
    }
    (void)gs_problem_set(problem, GS_ESTORE, NULL, "%.300s", said != nullptr ? said : "");
    free(said);
    return GS_ESTORE;
}

/* The standard streams are files in memory, so neither process waits for the other to read. */
int gs_pg_program_run(const char *url, char *const arguments[], const char *input, char **ret_output,
                      struct gs_problem *problem) {
    struct surroundings surroundings = {0};
    const int files[] = {memfd_create("input", MFD_CLOEXEC), memfd_create("output", MFD_CLOEXEC),
                         memfd_create("errors", MFD_CLOEXEC)};
    int error = url != NULL ? read_url(url, &surroundings, problem) : 0;
    if (files[1] < 0 || files[2] < 0 || pwrite(files[0], input, strlen(input), 0) != (ssize_t)strlen(input)) {
        error = gs_problem_set(problem, GS_EIO, NULL, "cannot create a file in memory: %s", strerror(errno));
    }
    error = error != 0 ? error : spawn(arguments, url != NULL ? surroundings.variables : environ, files, problem);
    if (error == 0 && ret_output != nullptr && (*ret_output = read_text(files[STDOUT_FILENO])) == nullptr) {
        error = gs_problem_set(problem, GS_EIO, NULL, "cannot read the output of %s", arguments[0]);
    }
    for (int i = 0; i < 3; i++) {
        (void)close(files[i]);
    }
    close_surroundings(&surroundings);
    return error;
}

int gs_pg_major_version(const char *text, const char *label) {
    const char *at = strstr(text, label);
    const long major = at != NULL ? strtol(at + strlen(label), NULL, 10) : 0;
    return major > 0 && major <= MAJOR_MAX ? (int)major : 0;
}

struct search {
    struct gs_pg_versions versions;
    int found; /* the version of `path`, or 0 */
    char path[PATH_MAX];
    struct gs_problem unreadable; /* why a program could not list the dump */
};

static void consider(struct search *search, char *path) {
    const struct gs_pg_versions *versions = &search->versions;
    char *const arguments[] = {path, "--version", NULL};
    char *const list[] = {path, "--list", "--", (char *)versions->dump, nullptr};
    char *output = nullptr;
    if ((search->found != 0 && (search->found == versions->preferred || versions->preferred == 0)) ||
        access(path, X_OK) != 0 || gs_pg_program_run(nullptr, arguments, "", &output, NULL) != 0) {
        return;
    }
    const int major = gs_pg_major_version(output, "(PostgreSQL) ");
    free(output);
    if (major >= versions->oldest && major <= versions->newest &&
        (search->found == 0 || major == versions->preferred) &&
        (versions->dump == nullptr || gs_pg_program_run(nullptr, list, "", nullptr, &search->unreadable) == 0)) {
        search->found = major;
        (void)snprintf(search->path, sizeof search->path, "%s", path);
    }
}

int gs_pg_program_find(const char *name, struct gs_pg_versions versions, char ret_path[PATH_MAX],
                       struct gs_problem *problem) {
    /* These precede PATH, because Debian's /usr/bin has wrappers whose version depends on their environment. */
    static const char *const prefixes[] = {"/usr/lib/postgresql/", "/usr/pgsql-"};
    struct search search = {.versions = versions};
    char path[PATH_MAX];
    for (int major = versions.newest; major >= versions.oldest; major--) {
        for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++) {
            (void)snprintf(path, sizeof path, "%s%d/bin/%s", prefixes[i], major, name);
            consider(&search, path);
        }
    }
    const char *directories = getenv("PATH");
    for (const char *at = directories != NULL ? directories : "/usr/bin"; *at != '\0'; at += *at == ':') {
        const int length = (int)strcspn(at, ":");
        if (length > 0 && snprintf(path, sizeof path, "%.*s/%s", length, at, name) < PATH_MAX) {
            consider(&search, path);
        }
        at += length;
    }
    if (search.found == 0 && (search.unreadable.detail[0] != '\0' || versions.preferred == 0)) {
        return gs_problem_set(problem, GS_EINVAL, NULL,
                              "no %s can read the dump; install the package postgresql-client-N of the version that "
                              "wrote it. %s",
                              name, search.unreadable.detail);
    }
    if (search.found == 0) {
        return gs_problem_set(
            problem, GS_EINVAL, NULL,
            "%s of PostgreSQL %d was not found; install the package postgresql-client-%d, if necessary from "
            "PostgreSQL's own repository (apt.postgresql.org), or add the program's directory to PATH",
            name, versions.preferred, versions.preferred);
    }
    memcpy(ret_path, search.path, sizeof search.path);
    return 0;
}
