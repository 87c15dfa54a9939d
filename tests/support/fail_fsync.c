/* To be preloaded: one fsync or fdatasync fails with EIO when the file that FAIL_FSYNC_IF names is there; the file goes
 * with it, and everything works again, as on Linux, where an error of fsync is told once and the pages are dropped.
 * With FAIL_FSYNC_OF, only a call for a file whose path contains that text fails.
 * Every such call hangs while the file that HANG_FSYNC_IF names exists. */
#include <dlfcn.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool is_target(int fd) {
    const char *wanted = getenv("FAIL_FSYNC_OF");
    char link[32];
    char path[4096] = "";
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return wanted == NULL || (readlink(link, path, sizeof path - 1) > 0 && strstr(path, wanted) != NULL);
}

static int sync_with(const char *name, int fd) {
    const char *hang = getenv("HANG_FSYNC_IF");
    while (hang != NULL && access(hang, F_OK) == 0) {
        (void)usleep(200000);
    }
    const char *trigger = getenv("FAIL_FSYNC_IF");
    if (trigger != NULL && is_target(fd) && unlink(trigger) == 0) {
        errno = EIO;
        return -1;
    }
    int (*real)(int) = NULL;
    *(void **)&real = dlsym(RTLD_NEXT, name);
    return real(fd);
}

int fsync(int fd) {
    return sync_with("fsync", fd);
}

int fdatasync(int fd) {
    return sync_with("fdatasync", fd);
}
