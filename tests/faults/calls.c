/* Replaces the functions of the C library through which the program, SQLite and libpq reach their storage. All of them
 * are built with 64-bit offsets, so they call the functions whose names end in 64. */
#undef _FILE_OFFSET_BITS

#include "tests/faults/injection.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { RESPONSE_WAIT_MS = 1000 };

/* Declares `real`, the C library's own function. */
#define DECLARE_REAL(name)               \
    __typeof__(&(name)) real = NULL;     \
    static void *_Atomic found;          \
    if (found == NULL) {                 \
        found = dlsym(RTLD_NEXT, #name); \
    }                                    \
    *(void **)&real = found

/* A call in progress. `begin` decides whether it fails, and `end` must follow in either case. */
struct call {
    char path[PATH_MAX];
    bool is_watched, fails;
};

static void path_of(int fd, char ret_path[PATH_MAX]) {
    char link[32];
    const int error = errno;
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const ssize_t length = readlink(link, ret_path, PATH_MAX - 1);
    ret_path[length > 0 ? length : 0] = '\0';
    errno = error;
}

/* The file is `name` in the directory `fd`, or `fd` itself if `name` is NULL. */
static void resolve(int fd, const char *name, char ret_path[PATH_MAX]) {
    ret_path[0] = '\0';
    if (name == NULL || (name[0] != '/' && fd != AT_FDCWD)) {
        path_of(fd, ret_path);
    }
    if (name != NULL) {
        const size_t length = strlen(ret_path);
        (void)snprintf(ret_path + length, PATH_MAX - length, "%s%s", length > 0 ? "/" : "", name);
    }
}

static void begin(struct call *call, const char *kind, int fd, const char *name) {
    resolve(fd, name, call->path);
    call->is_watched = injection_enter(call->path);
    call->fails = call->is_watched && injection_fails(kind, call->path);
}

static long end(const struct call *call, long result) {
    if (call->is_watched) {
        injection_leave();
    }
    return result;
}

static bool takes_effect(const struct call *call) {
    return call->is_watched && !call->fails;
}

/* For calls that a power loss does not undo. */
static bool fails(const char *kind, int fd, const char *name) {
    struct call call;
    begin(&call, kind, fd, name);
    return end(&call, call.fails);
}

static off_t write_position(int fd) {
    struct stat status;
    return (fcntl(fd, F_GETFL) & O_APPEND) != 0 && fstat(fd, &status) == 0 ? status.st_size : lseek(fd, 0, SEEK_CUR);
}

/* Descriptors */

int open64(const char *path, int flags, ...) {
    va_list more;
    va_start(more, flags);
    const int mode = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(more, int) : 0;
    va_end(more);
    struct call call;
    begin(&call, (flags & O_CREAT) != 0 ? "create" : "open", AT_FDCWD, path);
    if (takes_effect(&call) && (flags & O_TRUNC) != 0) {
        injection_note_write(call.path, 0, SIZE_MAX);
    }
    return (int)end(&call, call.fails ? -1 : syscall(SYS_openat, AT_FDCWD, path, flags, mode));
}

ssize_t read(int fd, void *bytes, size_t length) {
    DECLARE_REAL(read);
    return fails("read", fd, NULL) ? -1 : real(fd, bytes, length);
}

ssize_t pread64(int fd, void *bytes, size_t length, off64_t offset) {
    DECLARE_REAL(pread64);
    return fails("read", fd, NULL) ? -1 : real(fd, bytes, length, offset);
}

ssize_t write(int fd, const void *bytes, size_t length) {
    DECLARE_REAL(write);
    struct call call;
    begin(&call, "write", fd, NULL);
    if (takes_effect(&call)) {
        injection_note_write(call.path, write_position(fd), length);
    }
    return end(&call, call.fails ? -1 : real(fd, bytes, length));
}

ssize_t pwrite64(int fd, const void *bytes, size_t length, off64_t offset) {
    DECLARE_REAL(pwrite64);
    struct call call;
    begin(&call, "write", fd, NULL);
    if (takes_effect(&call)) {
        injection_note_write(call.path, offset, length);
    }
    return end(&call, call.fails ? -1 : real(fd, bytes, length, offset));
}

int ftruncate64(int fd, off64_t size) {
    DECLARE_REAL(ftruncate64);
    struct call call;
    begin(&call, "truncate", fd, NULL);
    if (takes_effect(&call)) {
        injection_note_write(call.path, size, SIZE_MAX);
    }
    return (int)end(&call, call.fails ? -1 : real(fd, size));
}

/* The power loss is simulated, so a real sync would only take time. */
int fsync(int fd) {
    DECLARE_REAL(fsync);
    struct call call;
    begin(&call, "sync", fd, NULL);
    if (takes_effect(&call)) {
        injection_note_sync(call.path);
    }
    return (int)end(&call, call.fails ? -1 : call.is_watched ? 0 : real(fd));
}

int fdatasync(int fd) {
    return fsync(fd);
}

/* Names */

int mkdir(const char *path, mode_t mode) {
    DECLARE_REAL(mkdir);
    return access(path, F_OK) != 0 && fails("mkdir", AT_FDCWD, path) ? -1 : real(path, mode);
}

int unlinkat(int fd, const char *name, int flags) {
    DECLARE_REAL(unlinkat);
    return fails("remove", fd, name) ? -1 : real(fd, name, flags);
}

int unlink(const char *path) {
    return unlinkat(AT_FDCWD, path, 0);
}

int rmdir(const char *path) {
    return unlinkat(AT_FDCWD, path, AT_REMOVEDIR);
}

int rename(const char *from, const char *to) {
    DECLARE_REAL(rename);
    struct call call;
    begin(&call, "rename", AT_FDCWD, to);
    if (takes_effect(&call)) {
        injection_note_rename(from, to);
    }
    return (int)end(&call, call.fails ? -1 : real(from, to));
}

/* Streams, whose system calls do not pass through the functions above */

static size_t fail_stream(FILE *stream) {
    stream->_flags |= _IO_ERR_SEEN;
    return 0;
}

FILE *fopen64(const char *path, const char *mode) {
    DECLARE_REAL(fopen64);
    return fails(mode[0] == 'r' ? "open" : "create", AT_FDCWD, path) ? NULL : real(path, mode);
}

size_t fread(void *bytes, size_t size, size_t count, FILE *stream) {
    DECLARE_REAL(fread);
    return fails("read", fileno(stream), NULL) ? fail_stream(stream) : real(bytes, size, count, stream);
}

size_t fwrite(const void *bytes, size_t size, size_t count, FILE *stream) {
    DECLARE_REAL(fwrite);
    struct call call;
    begin(&call, "write", fileno(stream), NULL);
    if (takes_effect(&call)) {
        injection_note_write(call.path, write_position(fileno(stream)), __fpending(stream) + size * count);
    }
    return (size_t)end(&call, (long)(call.fails ? fail_stream(stream) : real(bytes, size, count, stream)));
}

/* The connection to PostgreSQL */

/* The server executes what it has received, and closes the connection when it finds the end of the input. */
static void discard_response(int socket) {
    char bytes[4096];
    (void)shutdown(socket, SHUT_WR);
    while (poll(&(struct pollfd){.fd = socket, .events = POLLIN}, 1, RESPONSE_WAIT_MS) > 0 &&
           recv(socket, bytes, sizeof bytes, 0) > 0) {
    }
}

ssize_t send(int socket, const void *bytes, size_t length, int flags) {
    DECLARE_REAL(send);
    const enum drop drop = injection_drops(socket);
    const ssize_t sent = drop == DROP_REQUEST ? (ssize_t)length : real(socket, bytes, length, flags);
    if (drop != DROP_NOTHING) {
        discard_response(socket);
        (void)shutdown(socket, SHUT_RDWR);
    }
    return sent;
}
