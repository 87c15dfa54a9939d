#include "node/store/reread.h"

#include "node/base/clock.h"

#include <errno.h>
#include <sqlite3.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/types.h>

typedef ssize_t (*read_fn)(int file, void *bytes, size_t length, int64_t offset);

static read_fn read_once;
static _Atomic uint64_t failing_until_mono_ms;

static ssize_t read_twice(int file, void *bytes, size_t length, int64_t offset) {
    ssize_t result = read_once(file, bytes, length, offset);
    result = result < 0 ? read_once(file, bytes, length, offset) : result;
    if (result < 0 && errno != EINTR) {
        failing_until_mono_ms = gs_mono_ms() + GS_REREAD_FAILING_MS;
        errno = ENODATA; /* SQLite takes EIO, ENXIO and ERANGE for damage */
    }
    return result;
}

void gs_reread_install(void) {
    sqlite3_vfs *vfs = sqlite3_vfs_find(NULL);
    const char *name = vfs != NULL && vfs->xGetSystemCall(vfs, "pread64") != NULL ? "pread64" : "pread";
    read_once = vfs != NULL ? (read_fn)vfs->xGetSystemCall(vfs, name) : NULL;
    if (read_once != NULL) {
        (void)vfs->xSetSystemCall(vfs, name, (sqlite3_syscall_ptr)read_twice); /* fails only for an unknown name */
    }
}

bool gs_reread_is_failing(void) {
    return gs_mono_ms() < failing_until_mono_ms;
}
