#include "node/store/engines.h"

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

enum { VARIABLES_MAX = 64, SAID_MAX = 2000 };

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

static int run(const char *url, char *const arguments[], struct gs_problem *problem) {
    struct surroundings surroundings = {0};
    posix_spawn_file_actions_t actions;
    char said[SAID_MAX] = "";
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
    (void)posix_spawn_file_actions_addopen(&actions, 1, "/dev/null", O_WRONLY, 0);
    (void)posix_spawn_file_actions_adddup2(&actions, ends[1], 2);
    (void)posix_spawn_file_actions_addclose(&actions, ends[1]);
    int spawned =
        posix_spawnp(&child, arguments[0], &actions, NULL, arguments, url != NULL ? surroundings.variables : environ);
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
        return gs_problem_set(problem, GS_EINVAL, NULL, "%s: %s (on Debian, install the package postgresql-client)",
                              arguments[0], strerror(spawned));
    }
    if (!WIFEXITED(status) || WEXITSTATUS(status) != 0) {
        bool there = strstr(said, "already exists") != NULL;
        return gs_problem_set(problem, there ? GS_EBUSY : GS_ESTORE, NULL, "%s%.300s",
                              there ? GS_POSTGRES_OCCUPIED ": " : "", said);
    }
    return 0;
}

int gs_postgres_dump(const char *url, const char *to, struct gs_problem *problem) {
    char *const arguments[] = {"pg_dump",    "--format=custom", "--schema=global_state",
                               "--no-owner", "--no-privileges", "--no-password",
                               "--file",     (char *)to,        NULL};
    char *const read_back[] = {"pg_restore", "--file=/dev/null", (char *)to, NULL};
    int error = run(url, arguments, problem);
    return error != 0 ? error : run(NULL, read_back, problem);
}

int gs_postgres_load(const char *url, const char *from, struct gs_problem *problem) {
    const char *database = "postgres";
    char *wrong = NULL;
    PQconninfoOption *options = PQconninfoParse(url, &wrong);
    for (const PQconninfoOption *option = options; option != NULL && option->keyword != NULL; option++) {
        database = strcmp(option->keyword, "dbname") == 0 && option->val != NULL ? option->val : database;
    }
    char *const arguments[] = {
        "pg_restore", "--single-transaction", "--exit-on-error", "--no-owner", "--no-privileges", "--no-password",
        "--dbname",   (char *)database,       (char *)from,      NULL};
    int error = run(url, arguments, problem);
    PQconninfoFree(options);
    PQfreemem(wrong);
    return error;
}
