#include "node/store/postgres/client_programs.h"

#include <globalstate/memory.h>

#include <errno.h>
#include <fcntl.h>
#include <libpq-fe.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { VARIABLES_MAX = 64, SAID_MAX = 2000, MAJOR_MAX = 999 };

extern char **environ;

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
    if (text.failed != 0 || surroundings->count == VARIABLES_MAX) {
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

/* The last thing that the program said, in one line. */
static void listen_to(int file, char said[SAID_MAX]) {
    size_t length = 0;
    ssize_t count = 1;
    while (count > 0 || (count < 0 && errno == EINTR)) {
        char chunk[512];
        count = read(file, chunk, sizeof chunk);
        for (ssize_t i = 0; i < count; i++) {
            if (length < SAID_MAX - 1) {
                said[length++] = chunk[i] == '\n' ? ' ' : chunk[i];
            }
        }
    }
    while (length > 0 && said[length - 1] == ' ') {
        length--;
    }
    said[length] = '\0';
}

static int run(const char *url, char *const arguments[], char said[SAID_MAX], struct gs_problem *problem) {
    struct surroundings surroundings = {0};
    posix_spawn_file_actions_t actions;
    int ends[2] = {-1, -1};
    pid_t child;
    int status = 0;
    int error = url != NULL ? read_url(url, &surroundings, problem) : 0;
    if (error == 0 && pipe(ends) != 0) {
        error = gs_problem_set(problem, GS_EIO, NULL, "cannot create a pipe: %s", strerror(errno));
    }
    if (error != 0) {
        close_surroundings(&surroundings);
        return error;
    }
    (void)fcntl(ends[0], F_SETFD, FD_CLOEXEC);
    (void)posix_spawn_file_actions_init(&actions);
    (void)posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0);
    (void)posix_spawn_file_actions_adddup2(&actions, ends[1], 1);
    (void)posix_spawn_file_actions_adddup2(&actions, ends[1], 2);
    (void)posix_spawn_file_actions_addclose(&actions, ends[1]);
    int spawned =
        posix_spawn(&child, arguments[0], &actions, NULL, arguments, url != NULL ? surroundings.variables : environ);
    (void)posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    if (spawned == 0) {
        listen_to(ends[0], said);
        while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
        }
    }
    close(ends[0]);
    close_surroundings(&surroundings);
    if (spawned != 0) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "%s: %s", arguments[0], strerror(spawned));
    }
    if (!WIFEXITED(status)) {
        return gs_problem_set(problem, GS_ESTORE, NULL, "%s was ended by signal %d", arguments[0], WTERMSIG(status));
    }
    return WEXITSTATUS(status) != 0 ? gs_problem_set(problem, GS_ESTORE, NULL, "%.300s", said) : 0;
}

int gs_pg_program_run(const char *url, char *const arguments[], struct gs_problem *problem) {
    char output[SAID_MAX] = "";
    return run(url, arguments, output, problem);
}

int gs_pg_major_version(const char *text) {
    const long major = strtol(text, NULL, 10);
    return major > 0 && major <= MAJOR_MAX ? (int)major : 0;
}

struct search {
    struct gs_pg_versions versions;
    int found; /* the version of `path`, or 0 */
    char path[PATH_MAX];
};

static void consider(struct search *search, char *path) {
    static const char label[] = "(PostgreSQL) ";
    const struct gs_pg_versions *versions = &search->versions;
    char *const arguments[] = {path, "--version", NULL};
    char output[SAID_MAX] = "";
    if (search->found == versions->preferred || access(path, X_OK) != 0 || run(NULL, arguments, output, NULL) != 0) {
        return;
    }
    const char *at = strstr(output, label);
    const int major = at != NULL ? gs_pg_major_version(at + strlen(label)) : 0;
    if (major == versions->preferred ||
        (search->found == 0 && major >= versions->oldest && major <= versions->newest)) {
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
