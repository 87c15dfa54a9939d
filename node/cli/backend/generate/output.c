#include "node/cli/backend/generate/output.h"

#include "node/base/system/file.h"

#include <errno.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int fail(struct gs_problem *problem, const char *verb, const char *path) {
    return gs_problem_set(problem, GS_EIO, NULL, "cannot %s %s: %s", verb, path, strerror(errno));
}

static int reject_foreign(struct gs_problem *problem, const char *path) {
    return gs_problem_set(problem, GS_EIO, NULL, "%s is not a generated file; move it, or choose another --out", path);
}

/* Returns the length of the common prefix. Editors and git may have added the bytes that this function skips. */
static size_t match(FILE *file, struct gs_slice text) {
    size_t length = 0;
    for (int byte = getc(file); byte != EOF; byte = getc(file)) {
        if (length < text.length && byte == text.bytes[length]) {
            length++;
        } else if (byte != '\r' && !(length == 0 && (byte == 0xef || byte == 0xbb || byte == 0xbf))) {
            break;
        }
    }
    return length;
}

int gs_gen_output_compare(const char *path, struct gs_slice text, bool *ret_is_current, struct gs_problem *problem) {
    struct stat status;
    if (lstat(path, &status) != 0) {
        if (errno != ENOENT) {
            return fail(problem, "access", path);
        }
        *ret_is_current = false;
        return 0;
    }
    if (!S_ISREG(status.st_mode)) {
        return reject_foreign(problem, path);
    }
    FILE *file = fopen(path, "rbe");
    if (file == NULL) {
        return fail(problem, "read", path);
    }
    const size_t length = match(file, text);
    const int error = ferror(file) != 0                ? fail(problem, "read", path)
                      : length < strlen(GS_GEN_MARKER) ? reject_foreign(problem, path)
                                                       : 0;
    if (error == 0) {
        *ret_is_current = length == text.length && feof(file) != 0;
    }
    (void)fclose(file);
    return error;
}

int gs_gen_output_create_parents(char *path, struct gs_problem *problem) {
    int error = 0;
    for (char *slash = strchr(path + 1, '/'); slash != NULL && error == 0; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        error = mkdir(path, 0777) == 0 || errno == EEXIST ? 0 : fail(problem, "create", path);
        *slash = '/';
    }
    return error;
}

/* gs_file_replace is unsuitable here, because it overwrites any file that has its temporary name. */
int gs_gen_output_write(const char *path, struct gs_slice text, struct gs_problem *problem) {
    char temporary[PATH_MAX];
    if ((size_t)snprintf(temporary, sizeof temporary, "%s.%08x.tmp", path, randombytes_random()) >= sizeof temporary) {
        return gs_problem_set(problem, GS_EIO, NULL, "the path is too long: %s", path);
    }
    int error = gs_gen_output_create_parents(temporary, problem);
    error = error != 0 ? error : gs_file_write(temporary, 0666, text, problem);
    return error != 0 ? error : gs_file_commit(temporary, path, problem);
}
