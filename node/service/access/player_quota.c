#include "node/service/access/player_quota.h"

#include "node/base/assertion.h"
#include "node/base/recycler.h"
#include "node/base/table.h"
#include "node/service/request/fault.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

/* All claims of one player on one resource are this object. */
struct gs_player_claim {
    struct player *player;
    uint32_t count;
};

struct player {
    struct gs_table_entry entry; /* key: the subject */
    struct gs_player_quotas *quotas;
    struct gs_player_claim claims[GS_PLAYER_RESOURCES];
    uint8_t subject[];
};

struct gs_player_quotas {
    pthread_mutex_t lock;
    struct gs_table players;
    struct gs_recycler recycler; /* allocates the players */
    uint32_t totals[GS_PLAYER_RESOURCES];
};

struct gs_player_quotas *gs_player_quotas_new(void) {
    struct gs_player_quotas *quotas = calloc(1, sizeof *quotas);
    pthread_mutex_init(&quotas->lock, NULL);
    randombytes_buf(quotas->players.secret, sizeof quotas->players.secret);
    return quotas;
}

void gs_player_quotas_free(struct gs_player_quotas *quotas) {
    if (quotas != NULL) {
        GS_ASSERT(quotas->players.count == 0);
        gs_table_close(&quotas->players);
        gs_recycler_close(&quotas->recycler);
        pthread_mutex_destroy(&quotas->lock);
        free(quotas);
    }
}

static struct player *add_player(struct gs_player_quotas *quotas, struct gs_slice subject) {
    struct player *player = gs_memory_zalloc(gs_recycler_memory(&quotas->recycler), sizeof *player + subject.length);
    memcpy(player->subject, subject.bytes, subject.length);
    player->entry.key = gs_slice_make(player->subject, subject.length);
    player->quotas = quotas;
    for (int i = 0; i < GS_PLAYER_RESOURCES; i++) {
        player->claims[i].player = player;
    }
    gs_table_insert(&quotas->players, &player->entry);
    return player;
}

static uint32_t count_requests(const struct player *player) {
    return player->claims[GS_PLAYER_HTTP_REQUEST].count + player->claims[GS_PLAYER_PIPELINED_REQUEST].count +
           player->claims[GS_PLAYER_UNSHARED_REQUEST].count;
}

static int check_limits(const struct gs_player_quotas *quotas, const struct player *player,
                        enum gs_player_resource resource, uint32_t limit, struct gs_problem *problem) {
    const bool is_socket = resource == GS_PLAYER_SOCKET;
    const char *what = is_socket ? "WebSockets" : "requests in progress";
    const uint32_t most = is_socket ? GS_PLAYER_SOCKETS_MAX : GS_PLAYER_REQUESTS_MAX;
    if (player != NULL && (is_socket ? player->claims[resource].count : count_requests(player)) >= most) {
        return gs_problem_set(problem, GS_ERATE, NULL, "a player can have at most %u %s", (unsigned)most, what);
    }
    if (quotas->totals[resource] >= gs_players_share(limit)) {
        return gs_problem_set(problem, GS_EOVERLOADED, NULL, "all players together can have at most %u %s",
                              (unsigned)gs_players_share(limit), what);
    }
    return 0;
}

int gs_player_claim(struct gs_player_quotas *quotas, struct gs_slice subject, enum gs_player_resource resource,
                    uint32_t limit, struct gs_player_claim **ret_claim, struct gs_problem *problem) {
    pthread_mutex_lock(&quotas->lock);
    struct player *player = (struct player *)gs_table_find(&quotas->players, subject);
    int error = check_limits(quotas, player, resource, limit, problem);
    player = error == 0 && player == NULL ? add_player(quotas, subject) : player;
    if (error == 0) {
        quotas->totals[resource]++;
        player->claims[resource].count++;
        *ret_claim = &player->claims[resource];
    }
    pthread_mutex_unlock(&quotas->lock);
    return error;
}

void gs_player_leave_share(struct gs_player_claim **claim) {
    if (*claim == NULL) {
        return;
    }
    struct player *player = (*claim)->player;
    pthread_mutex_lock(&player->quotas->lock);
    player->quotas->totals[*claim - player->claims]--;
    (*claim)->count--;
    *claim = &player->claims[GS_PLAYER_UNSHARED_REQUEST];
    player->quotas->totals[GS_PLAYER_UNSHARED_REQUEST]++;
    (*claim)->count++;
    pthread_mutex_unlock(&player->quotas->lock);
}

void gs_player_release(struct gs_player_claim **claim) {
    if (*claim == NULL) {
        return;
    }
    struct player *player = (*claim)->player;
    struct gs_player_quotas *quotas = player->quotas;
    pthread_mutex_lock(&quotas->lock);
    quotas->totals[*claim - player->claims]--;
    (*claim)->count--;
    if (player->claims[GS_PLAYER_SOCKET].count == 0 && count_requests(player) == 0) {
        gs_table_remove(&quotas->players, &player->entry);
        gs_memory_free(&quotas->recycler.memory, player, sizeof *player + player->entry.key.length);
    }
    pthread_mutex_unlock(&quotas->lock);
    *claim = NULL;
}
