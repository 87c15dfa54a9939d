#include "node/runtime/health/notify.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

void gs_notify(const char *state) {
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t length = path != NULL ? strlen(path) : 0;
    if (length < 2 || length >= sizeof address.sun_path || (path[0] != '/' && path[0] != '@')) {
        return;
    }
    memcpy(address.sun_path, path, length);
    if (path[0] == '@') { /* an abstract socket name */
        address.sun_path[0] = '\0';
    }
    int socket_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (socket_fd >= 0) {
        socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length);
        (void)sendto(socket_fd, state, strlen(state), MSG_NOSIGNAL, (const struct sockaddr *)&address, size);
        (void)close(socket_fd);
    }
}

static uint64_t read_number(const char *name) {
    const char *text = getenv(name);
    return text != NULL && text[0] >= '0' && text[0] <= '9' ? strtoumax(text, NULL, 10) : 0;
}

uint64_t gs_notify_watchdog_ms(void) {
    uint64_t process = read_number("WATCHDOG_PID");
    return process == 0 || process == (uint64_t)getpid() ? read_number("WATCHDOG_USEC") / 1000 : 0;
}
