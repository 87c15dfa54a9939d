#include "node/service/live/player_sockets.h"

#include "node/base/clock.h"

#include <stdlib.h>
#include <string.h>

enum { INPUT_OVERHEAD = 1024, INPUT_PER_REQUEST = 32768, INPUT_MIN = 1024 * 1024 };
enum {
    PROBE_MS = 2000,       /* the time for a response, and the shortest interval between probes */
    RESPONSIVE_MS = 120000 /* how long a response counts; longer than the backoff of clients */
};

struct gs_socket_group {
    struct gs_table_entry entry; /* key: the subject */
    TAILQ_HEAD(, gs_player_socket) sockets;
    uint64_t second; /* monotonic */
    uint64_t input;  /* the bytes that were counted in that second */
    uint32_t count;
    uint8_t subject[];
};

static bool is_responsive(const struct gs_player_socket *socket, uint64_t now_ms) {
    return socket->responded_ms != 0 && now_ms - socket->responded_ms < RESPONSIVE_MS &&
           (socket->probed_ms == 0 || now_ms - socket->probed_ms < PROBE_MS);
}

void *gs_player_sockets_find_surplus(const struct gs_table *players, struct gs_slice subject, uint32_t limit) {
    const struct gs_socket_group *group = (const struct gs_socket_group *)gs_table_find(players, subject);
    const struct gs_player_socket *socket =
        group != NULL && group->count >= limit ? TAILQ_FIRST(&group->sockets) : NULL;
    while (socket != NULL && is_responsive(socket, gs_mono_ms())) {
        socket = TAILQ_NEXT(socket, link);
    }
    return socket != NULL ? socket->owner : NULL;
}

void gs_player_sockets_probe(const struct gs_player_socket *socket, void (*wake)(void *owner)) {
    const uint64_t now_ms = gs_mono_ms();
    for (struct gs_player_socket *it = TAILQ_FIRST(&socket->group->sockets); it != NULL; it = TAILQ_NEXT(it, link)) {
        if (it->probed_ms == 0 && now_ms - it->responded_ms >= PROBE_MS) {
            it->probed_ms = now_ms;
            it->needs_ping = true;
            wake(it->owner);
        }
    }
}

static struct gs_socket_group *add_group(struct gs_table *players, struct gs_slice subject) {
    struct gs_socket_group *group = calloc(1, sizeof *group + subject.length);
    group->entry.key = gs_slice_make(memcpy(group->subject, subject.bytes, subject.length), subject.length);
    TAILQ_INIT(&group->sockets);
    gs_table_insert(players, &group->entry);
    return group;
}

void gs_player_sockets_add(struct gs_table *players, struct gs_slice subject, struct gs_player_socket *socket,
                           void *owner) {
    struct gs_socket_group *group = (struct gs_socket_group *)gs_table_find(players, subject);
    group = group != NULL ? group : add_group(players, subject);
    *socket = (struct gs_player_socket){.group = group, .owner = owner};
    TAILQ_INSERT_TAIL(&group->sockets, socket, link);
    group->count++;
}

void gs_player_sockets_remove(struct gs_table *players, struct gs_player_socket *socket) {
    struct gs_socket_group *group = socket->group;
    if (group == NULL) {
        return;
    }
    TAILQ_REMOVE(&group->sockets, socket, link);
    socket->group = NULL;
    if (--group->count == 0) {
        gs_table_remove(players, &group->entry);
        free(group);
    }
}

void gs_player_socket_note_input(struct gs_player_socket *socket, size_t bytes) {
    struct gs_socket_group *group = socket->group;
    if (group != NULL) {
        const uint64_t now_ms = gs_mono_ms();
        const uint64_t second = now_ms / 1000;
        socket->responded_ms = socket->probed_ms != 0 ? now_ms : socket->responded_ms;
        socket->probed_ms = 0;
        group->input = (group->second == second ? group->input : 0) + bytes + INPUT_OVERHEAD;
        group->second = second;
        TAILQ_REMOVE(&group->sockets, socket, link);
        TAILQ_INSERT_TAIL(&group->sockets, socket, link);
    }
}

bool gs_player_socket_is_flooded(const struct gs_player_socket *socket, uint32_t rate) {
    const struct gs_socket_group *group = socket->group;
    return group != NULL && rate > 0 && group->input > INPUT_MIN && group->input > (uint64_t)rate * INPUT_PER_REQUEST &&
           group->second == gs_mono_ms() / 1000;
}
