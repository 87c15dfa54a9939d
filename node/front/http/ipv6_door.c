#define _GNU_SOURCE /* accept4, dup3 */
#include "node/front/http/ipv6_door.h"

#include "node/front/http/sockets.h"

#include <globalstate/error.h>

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    STOP,
    LISTENER,
    CLIENTS, /* one for each of door->waiting */
    POLLED = CLIENTS + GS_IPV6_DOOR_WAITING_MAX,
    PAUSE_MS = 100 /* when there are no files left, or no memory */
};

void gs_ipv6_door_open(struct gs_ipv6_door *door, int listener, in_port_t port, in_port_t inner_port) {
    uint8_t secret[(GS_IPV6_DOOR_PATH_SIZE - 2) / 2];
    *door = (struct gs_ipv6_door){.listener = listener, .stop = -1, .port = port, .inner_port = inner_port};
    pthread_mutex_init(&door->lock, NULL);
    for (int i = 0; i < GS_IPV6_DOOR_WAITING_MAX; i++) {
        door->waiting[i].inner = -1;
    }
    randombytes_buf(secret, sizeof secret);
    door->path[0] = '/';
    sodium_bin2hex(door->path + 1, sizeof door->path - 1, secret, sizeof secret);
}

/* Without leaving an address in TIME_WAIT: clients may come and go by the thousand. */
static void end_inner(int inner) {
    const struct linger at_once = {.l_onoff = 1, .l_linger = 0};
    (void)setsockopt(inner, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    close(inner);
}

static void drop(struct gs_ipv6_client *client) {
    end_inner(client->inner);
    close(client->socket);
    client->inner = -1;
}

/* Sends the request, as soon as there is a connection. False: there is none, and will be none. */
static bool tell(const struct gs_ipv6_door *door, struct gs_ipv6_client *client) {
    char text[GS_IPV6_DOOR_PATH_SIZE + 32];
    int length = snprintf(text, sizeof text, "GET %s HTTP/1.1\r\n\r\n", door->path);
    ssize_t sent = send(client->inner, text, (size_t)length, MSG_NOSIGNAL);
    client->told = sent == length;
    return client->told || (sent < 0 && errno == EAGAIN);
}

/* The request has no answer: whatever comes is an end. */
static bool is_waiting(const struct gs_ipv6_client *client) {
    char byte;
    return recv(client->inner, &byte, 1, 0) < 0 && errno == EAGAIN;
}

/* With the lock held. */
static void tend(const struct gs_ipv6_door *door, struct gs_ipv6_client *client) {
    if (!(client->told ? is_waiting(client) : tell(door, client))) {
        drop(client);
    }
}

/* Accepts a client. False: there is nobody, or no means to. */
static bool let_in(struct gs_ipv6_door *door, struct gs_ipv6_client *ret_client) {
    const int one = 1;
    const struct sockaddr_in civetweb = {
        .sin_family = AF_INET, .sin_port = door->inner_port, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct gs_ipv6_client client = {.inner = -1};
    struct sockaddr_in own = {0};
    socklen_t own_size = sizeof own;
    socklen_t size = sizeof client.address;
    client.socket = accept4(door->listener, (struct sockaddr *)&client.address, &size, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (client.socket < 0) {
        return false;
    }
    /* as CivetWeb has them of its own */
    (void)setsockopt(client.socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    (void)setsockopt(client.socket, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof one);
    client.inner = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (client.inner < 0 ||
        (connect(client.inner, (const struct sockaddr *)&civetweb, sizeof civetweb) != 0 && errno != EINPROGRESS) ||
        getsockname(client.inner, (struct sockaddr *)&own, &own_size) != 0) {
        int reason = errno;
        close(client.socket);
        if (client.inner >= 0) {
            close(client.inner);
        }
        errno = reason;
        return false;
    }
    client.inner_port = own.sin_port;
    *ret_client = client;
    return true;
}

/* How long to wait before the next client, in milliseconds. */
static int let_all_in(struct gs_ipv6_door *door) {
    int error = 0;
    pthread_mutex_lock(&door->lock);
    for (int i = 0; i < GS_IPV6_DOOR_WAITING_MAX && error == 0; i++) {
        struct gs_ipv6_client *client = &door->waiting[i];
        if (client->inner < 0) {
            error = let_in(door, client) ? 0 : errno;
            if (error == 0) {
                tend(door, client);
            }
        }
    }
    pthread_mutex_unlock(&door->lock);
    return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM ? PAUSE_MS : 0;
}

/* What to wait for. True: there is room for another client. */
static bool list_events(struct gs_ipv6_door *door, struct pollfd polled[POLLED]) {
    bool room = false;
    pthread_mutex_lock(&door->lock);
    for (int i = 0; i < GS_IPV6_DOOR_WAITING_MAX; i++) {
        const struct gs_ipv6_client *client = &door->waiting[i];
        polled[CLIENTS + i] = (struct pollfd){.fd = client->inner, .events = client->told ? POLLIN : POLLOUT};
        room = room || client->inner < 0;
    }
    pthread_mutex_unlock(&door->lock);
    return room;
}

static void tend_all(struct gs_ipv6_door *door, const struct pollfd polled[POLLED]) {
    pthread_mutex_lock(&door->lock);
    for (int i = 0; i < GS_IPV6_DOOR_WAITING_MAX; i++) {
        if (polled[CLIENTS + i].revents != 0 && door->waiting[i].inner >= 0) {
            tend(door, &door->waiting[i]);
        }
    }
    pthread_mutex_unlock(&door->lock);
}

/* A client that a thread has taken wakes the poll, too: its inner connection ends. So there is room again. */
static void *run(void *argument) {
    struct gs_ipv6_door *door = argument;
    struct pollfd polled[POLLED];
    int pause_ms = 0;
    polled[STOP] = (struct pollfd){.fd = door->stop, .events = POLLIN};
    do {
        bool room = list_events(door, polled);
        polled[LISTENER] = (struct pollfd){.fd = room && pause_ms == 0 ? door->listener : -1, .events = POLLIN};
        int ready = poll(polled, POLLED, pause_ms == 0 ? -1 : pause_ms);
        pause_ms = 0;
        if (ready > 0) {
            tend_all(door, polled);
            pause_ms = polled[LISTENER].revents != 0 ? let_all_in(door) : 0;
        }
    } while (polled[STOP].revents == 0);
    return NULL;
}

int gs_ipv6_door_start(struct gs_ipv6_door *door) {
    door->stop = eventfd(0, EFD_CLOEXEC);
    door->running = door->stop >= 0 && pthread_create(&door->thread, NULL, run, door) == 0;
    return door->running ? 0 : GS_ENOMEM;
}

void gs_ipv6_door_close(struct gs_ipv6_door *door) {
    if (door->path[0] == '\0') {
        return;
    }
    if (door->running) {
        (void)eventfd_write(door->stop, 1);
        pthread_join(door->thread, NULL);
    }
    for (int i = 0; i < GS_IPV6_DOOR_WAITING_MAX; i++) {
        if (door->waiting[i].inner >= 0) {
            drop(&door->waiting[i]);
        }
    }
    if (door->stop >= 0) {
        close(door->stop);
    }
    close(door->listener);
    pthread_mutex_destroy(&door->lock);
    *door = (struct gs_ipv6_door){0};
}

/* Whose inner connection comes from `port`; he waits no longer. */
static bool take(struct gs_ipv6_door *door, in_port_t port, struct gs_ipv6_client *ret_client) {
    bool found = false;
    pthread_mutex_lock(&door->lock);
    for (int i = 0; i < GS_IPV6_DOOR_WAITING_MAX && !found; i++) {
        struct gs_ipv6_client *client = &door->waiting[i];
        found = client->inner >= 0 && client->inner_port == port;
        if (found) {
            *ret_client = *client;
            client->inner = -1;
        }
    }
    pthread_mutex_unlock(&door->lock);
    return found;
}

bool gs_ipv6_door_hand_over(struct gs_ipv6_door *door, const struct mg_request_info *info) {
    if (door->path[0] == '\0' || strcmp(info->local_uri_raw, door->path) != 0) {
        return false;
    }
    /* The thread has read the request, and nothing follows it: all that matters of the connection is its descriptor. If
     * that cannot be had, the connection ends with ours, and the client's too. */
    struct gs_ipv6_client client;
    in_port_t port = htons((uint16_t)info->remote_port);
    if (take(door, port, &client)) {
        int descriptor = gs_sockets_find_local(port, door->inner_port, client.inner);
        if (descriptor >= 0 && dup3(client.socket, descriptor, O_CLOEXEC) == descriptor) {
            struct mg_request_info *shown = (struct mg_request_info *)(uintptr_t)info;
            (void)inet_ntop(AF_INET6, &client.address.sin6_addr, shown->remote_addr, sizeof shown->remote_addr);
            shown->remote_port = ntohs(client.address.sin6_port);
            shown->server_port = ntohs(door->port);
        }
        drop(&client);
    }
    return true;
}
