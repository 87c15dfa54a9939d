/* `globalstate init DIR` writes the backend of node/cli/backend/starter, and its annotations for an editor. */
#include "node/base/system/terminal.h"
#include "node/cli/backend/generate/generate.h"
#include "node/cli/backend/generate/output.h"
#include "node/cli/backend/starter.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TYPES ".types" /* `schema apply` skips a hidden folder, and .luarc.json names this one */

enum { NAME_BYTES_MAX = 64 /* of the paths inside the folder */ };

/* The functions of this file return exit statuses. */

/* A dangling link counts as a file. */
static int check_absent(const char *directory, const char *name) {
    char path[PATH_MAX];
    struct stat status;
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    if (lstat(path, &status) == 0) {
        (void)snprintf(path, sizeof path, "%s/actions", directory);
        return gs_cli_fail("init", "%s/%s already exists%s; nothing was written", directory, name,
                           access(path, F_OK) == 0 ? ": the directory already holds a backend" : "");
    }
    return errno == ENOENT ? 0 : gs_cli_fail("init", "cannot create %s: %s", path, strerror(errno));
}

static int write_file(const char *directory, const struct gs_starter_file *file) {
    char path[PATH_MAX];
    struct gs_problem problem = {0};
    (void)snprintf(path, sizeof path, "%s/%s", directory, file->path);
    if (gs_gen_output_create_parents(path, &problem) != 0) {
        return gs_cli_fail("init", "%s", problem.detail);
    }
    const size_t length = strlen(file->text);
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, file->text[0] == '#' ? 0777 : 0666);
    const bool is_written = fd >= 0 && write(fd, file->text, length) == (ssize_t)length;
    if ((fd >= 0 && close(fd) != 0) || !is_written) {
        return gs_cli_fail("init", "cannot write %s: %s", path, strerror(errno));
    }
    gs_print("%s: written\n", path);
    return 0;
}

static void print_next_steps(const char *directory) {
    const char *quote = strpbrk(directory, " \t\"$&()*;<>?[\\]`|#") != NULL ? "'" : "";
    char name[PATH_MAX + 2];
    (void)snprintf(name, sizeof name, "%s%s%s", quote, directory, quote);
    gs_print("\nRun the test:\n  %s/test.sh\nRun a node that reloads the files, and call an action:\n"
             "  globalstate serve --dev --schemas %s\n  globalstate action run claim --player ada\n"
             "If your editor completes Lua, update its types after you change a schema, a table or a declaration:\n"
             "  globalstate schema generate %s --language lua --out %s/" TYPES "\n",
             name, name, name, name);
}

int gs_cli_init(int argc, char **argv) {
    const char *directory = "";
    struct gs_option options[] = {{0}};
    gs_options_parse("init", "DIR", argc, argv, options, &directory, 1);
    if (directory[0] == '\0' || strlen(directory) > PATH_MAX - NAME_BYTES_MAX) {
        return gs_cli_usage("init", "specify the backend's directory: globalstate init game");
    }
    int status = check_absent(directory, TYPES "/schema.lua");
    for (const struct gs_starter_file *file = gs_starter_files; file->path != NULL && status == 0; file++) {
        status = check_absent(directory, file->path);
    }
    for (const struct gs_starter_file *file = gs_starter_files; file->path != NULL && status == 0; file++) {
        status = write_file(directory, file);
    }
    char out[PATH_MAX];
    (void)snprintf(out, sizeof out, "%s/" TYPES, directory);
    const struct gs_generate_options generate = {.language = "lua", .out = out};
    status = status != 0 ? status : gs_schema_generate(directory, &generate);
    if (status == 0) {
        print_next_steps(directory);
    }
    return status;
}
