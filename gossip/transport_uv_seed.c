/* Addresses that are dialed and kept dialed: an operator's, and those that members say of themselves. An operator's
 * address that leads to a key is preferred to what that key's record says: there may be a reason for it (a tunnel, a
 * proxy). */
#include "gossip/transport_uv_internal.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A name that is being resolved. It outlives its seed when the transport closes: a look-up cannot be stopped once a
 * thread of libuv's pool works on it. */
struct gs_lookup {
    uv_getaddrinfo_t request;
    struct gs_seed *seed; /* NULL: nobody waits any more */
};

static void on_timer(uv_timer_t *timer);

/* Half of the back-off to all of it, so that peers that lost each other together do not dial together. */
static void arm(struct gs_seed *seed, uint32_t backoff_ms) {
    uint32_t delay_ms = backoff_ms / 2 + randombytes_uniform(backoff_ms / 2 + 1);
    if (!seed->transport->closing) {
        (void)uv_timer_start(&seed->timer, on_timer, delay_ms, 0);
    }
}

static void retry_later(struct gs_seed *seed) {
    arm(seed, seed->backoff_ms);
    seed->backoff_ms = seed->backoff_ms < GS_SEED_BACKOFF_MAX_MS / 2 ? seed->backoff_ms * 2 : GS_SEED_BACKOFF_MAX_MS;
}

static void on_connected(uv_connect_t *request, int status) {
    struct gs_connection *connection = request->data;
    if (connection->state != GS_DIALING) {
        return;
    }
    if (status != 0) {
        gs_connection_close(connection, GS_ECLOSED);
        return;
    }
    gs_connection_begin(connection);
}

static void dial(struct gs_seed *seed, const struct sockaddr *address) {
    if (seed->transport->paused) {
        return; /* the name was resolved during the pause */
    }
    struct gs_connection *connection = gs_connection_new(seed->transport, seed);
    seed->connection = connection;
    seed->transport->stats.dialed++;
    connection->connect.data = connection;
    if (uv_tcp_connect(&connection->connect, &connection->tcp, address, on_connected) != 0) {
        gs_connection_close(connection, GS_ECLOSED);
    }
}

/* A name with several addresses: another one at each attempt. */
static const struct addrinfo *pick(const struct addrinfo *list, struct gs_seed *seed) {
    uint32_t count = 0;
    for (const struct addrinfo *a = list; a != NULL; a = a->ai_next) {
        count++;
    }
    const struct addrinfo *picked = list;
    seed->choices = count;
    for (uint32_t i = count > 0 ? seed->attempts % count : 0; i > 0; i--) {
        picked = picked->ai_next;
    }
    return picked;
}

static void on_resolved(uv_getaddrinfo_t *request, int status, struct addrinfo *list) {
    struct gs_lookup *lookup = request->data;
    struct gs_seed *seed = lookup->seed;
    if (seed != NULL) {
        const struct addrinfo *address = pick(status == 0 ? list : NULL, seed);
        seed->lookup = NULL;
        if (address != NULL) {
            dial(seed, address->ai_addr);
        } else {
            seed->trouble = GS_SEED_UNRESOLVED;
            seed->failures++;
            retry_later(seed);
        }
    }
    uv_freeaddrinfo(list);
    free(lookup);
}

static void resolve(struct gs_seed *seed) {
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    char port[6];
    struct gs_lookup *lookup = calloc(1, sizeof *lookup);
    size_t at = sizeof port - 1;
    uint16_t rest = seed->address.port;
    port[at] = 0;
    do {
        port[--at] = (char)('0' + rest % 10);
        rest = (uint16_t)(rest / 10);
    } while (rest > 0 && at > 0);
    lookup->seed = seed;
    lookup->request.data = lookup;
    if (uv_getaddrinfo(seed->transport->config.loop, &lookup->request, on_resolved, seed->address.host, port + at,
                       &hints) != 0) {
        free(lookup);
        retry_later(seed);
        return;
    }
    seed->lookup = lookup;
}

/* True if an operator's address leads to the key of this learned one. */
static bool is_spare(const struct gs_seed *seed) {
    const struct gs_transport *transport = seed->transport;
    for (uint32_t i = 0; seed->learned && i < transport->seed_count; i++) {
        const struct gs_seed *other = transport->seeds[i];
        if (!other->learned && other->key_known && memcmp(&other->key, &seed->key, sizeof seed->key) == 0) {
            return true;
        }
    }
    return false;
}

static void on_timer(uv_timer_t *timer) {
    struct gs_seed *seed = timer->data;
    struct sockaddr_storage address;
    if (seed->transport->closing || seed->transport->paused || seed->connection != NULL || seed->lookup != NULL) {
        return;
    }
    if (is_spare(seed) || (seed->key_known && gs_connection_find_key(seed->transport, &seed->key) != NULL)) {
        arm(seed, GS_SEED_BACKOFF_MAX_MS); /* linked already; another region may answer here one day */
        return;
    }
    seed->attempts++;
    if (gs_address_numeric(&seed->address, &address)) {
        dial(seed, (const struct sockaddr *)&address);
    } else {
        resolve(seed);
    }
}

void gs_seed_new(struct gs_transport *transport, const struct gs_address *address, const gs_public_key *key) {
    struct gs_seed *seed = calloc(1, sizeof *seed);
    seed->transport = transport;
    seed->address = *address;
    seed->backoff_ms = GS_SEED_BACKOFF_MIN_MS;
    (void)uv_timer_init(transport->config.loop, &seed->timer);
    seed->timer.data = seed;
    transport->seeds[transport->seed_count++] = seed;
    transport->parts_open++;
    if (key != NULL) {
        seed->learned = seed->key_known = true;
        seed->key = *key;
        gs_seed_begin_learned(seed);
    } else {
        (void)uv_timer_start(&seed->timer, on_timer, 0, 0);
    }
}

void gs_seed_begin_learned(struct gs_seed *seed) {
    uint32_t backoff_ms = GS_SEED_BACKOFF_MIN_MS;
    for (uint32_t i = 0; i < seed->transport->seed_count; i++) {
        const struct gs_seed *other = seed->transport->seeds[i];
        if (!other->learned && !other->key_known) {
            backoff_ms = GS_SEED_LEARNED_MS; /* it may lead to the same key, and goes first */
        }
    }
    arm(seed, backoff_ms);
}

/* One link that ends before a word was said may have crossed with another; a peer that does not trust us ends all. */
static enum gs_seed_trouble judge(struct gs_seed *seed, const struct gs_connection *connection) {
    const struct gs_link *link = connection->link;
    bool refused = link != NULL && gs_link_established(link) && !connection->heard && connection->up_ms > 0;
    seed->refusals = refused ? seed->refusals + 1 : 0;
    if (refused) {
        return seed->refusals >= GS_SEED_REFUSALS ? GS_SEED_REFUSES : seed->trouble;
    }
    if (connection->heard || connection->quiet) {
        return link != NULL && gs_link_met_itself(link) ? GS_SEED_ITSELF : GS_SEED_FINE;
    }
    return link == NULL                 ? GS_SEED_UNREACHABLE
           : connection->http           ? GS_SEED_HTTP
           : gs_link_met_revoked(link)  ? GS_SEED_REVOKED
           : gs_link_met_stranger(link) ? GS_SEED_STRANGER
           : gs_link_established(link)  ? seed->trouble
           : seed->key_known            ? GS_SEED_UNREACHABLE /* a proxy accepts the connection and closes it */
                                        : GS_SEED_FOREIGN;
}

bool gs_transport_seed(const struct gs_transport *transport, uint32_t index, struct gs_seed_view *ret_view) {
    if (index >= transport->seed_count) {
        return false;
    }
    const struct gs_seed *seed = transport->seeds[index];
    /* The other side may have dialed meanwhile: then this address is not tried again. */
    const struct gs_connection *link = seed->key_known ? gs_connection_find_key(transport, &seed->key) : NULL;
    bool up = link != NULL && link->heard;
    *ret_view = (struct gs_seed_view){.learned = seed->learned,
                                      .key_known = seed->key_known,
                                      .key = seed->key,
                                      .trouble = up ? GS_SEED_FINE : seed->trouble};
    snprintf(ret_view->address, sizeof ret_view->address, "%s:%u", seed->address.host, (unsigned)seed->address.port);
    return true;
}

/* True if the last attempts reached no peer at any IP address of the seed. */
static bool has_failed(const struct gs_seed *seed) {
    return seed->failures > 0 && seed->failures >= seed->choices;
}

void gs_seed_lost(struct gs_seed *seed, const struct gs_connection *connection) {
    seed->connection = NULL;
    seed->trouble = judge(seed, connection);
    bool is_failure = !connection->quiet && (connection->link == NULL || !gs_link_established(connection->link) ||
                                             gs_link_met_revoked(connection->link));
    seed->failures = is_failure ? seed->failures + 1 : 0;
    if (seed->wrong) {
        gs_seed_remove(seed);
        return;
    }
    if (connection->link != NULL && gs_link_met_itself(connection->link)) {
        arm(seed, GS_SEED_SELF_MS);
        return;
    }
    if (is_failure && !has_failed(seed)) {
        arm(seed, 0); /* the name has another IP address */
        return;
    }
    /* Coming up is not enough to start afresh: a peer that does not trust us lets us come up, then closes. */
    if (connection->heard) {
        seed->backoff_ms = GS_SEED_BACKOFF_MIN_MS;
    }
    retry_later(seed);
}

void gs_seed_wake(struct gs_transport *transport, const gs_public_key *key) {
    for (uint32_t i = 0; i < transport->seed_count; i++) {
        struct gs_seed *seed = transport->seeds[i];
        if (seed->connection == NULL && seed->lookup == NULL && seed->key_known &&
            memcmp(&seed->key, key, sizeof *key) == 0) {
            arm(seed, seed->backoff_ms);
        }
    }
}

void gs_seed_restart(struct gs_seed *seed) {
    seed->backoff_ms = GS_SEED_BACKOFF_MIN_MS;
    (void)uv_timer_start(&seed->timer, on_timer, 0, 0);
}

/* True if an earlier seed that is in use leads to the same key as seed number `index`. */
static bool repeats_key(const struct gs_transport *transport, uint32_t index) {
    const struct gs_seed *seed = transport->seeds[index];
    for (uint32_t i = 0; seed->key_known && i < index; i++) {
        const struct gs_seed *other = transport->seeds[i];
        if (other->key_known && memcmp(&other->key, &seed->key, sizeof seed->key) == 0 && !is_spare(other)) {
            return true;
        }
    }
    return false;
}

uint32_t gs_transport_count_unreachable(const struct gs_transport *transport) {
    uint32_t count = 0;
    for (const struct gs_connection *c = transport->oldest; c != NULL; c = c->newer) {
        if (!c->dialed && c->state == GS_HALF_OPEN) {
            return 0;
        }
    }
    for (uint32_t i = 0; i < transport->seed_count; i++) {
        const struct gs_seed *seed = transport->seeds[i];
        if (seed->trouble == GS_SEED_ITSELF || is_spare(seed) ||
            (seed->key_known && gs_connection_find_key(transport, &seed->key) != NULL)) {
            continue;
        }
        if (!has_failed(seed)) {
            return 0;
        }
        count += repeats_key(transport, i) ? 0 : 1;
    }
    return count;
}

void gs_transport_redial(struct gs_transport *transport) {
    for (uint32_t i = 0; i < transport->seed_count; i++) {
        if (transport->seeds[i]->failures > 0) {
            transport->seeds[i]->failures = 0;
            gs_seed_restart(transport->seeds[i]);
        }
    }
}

static void on_seed_closed(uv_handle_t *handle) {
    struct gs_seed *seed = handle->data;
    struct gs_transport *transport = seed->transport;
    free(seed);
    gs_transport_part_closed(transport);
}

void gs_seed_remove(struct gs_seed *seed) {
    struct gs_transport *transport = seed->transport;
    struct gs_connection *connection = seed->connection;
    for (uint32_t i = 0; i < transport->seed_count; i++) {
        if (transport->seeds[i] == seed) {
            transport->seeds[i] = transport->seeds[--transport->seed_count];
            break;
        }
    }
    gs_seed_close(seed);
    if (connection != NULL && (connection->state == GS_DIALING || connection->state == GS_HALF_OPEN)) {
        connection->quiet = true;
        gs_connection_close(connection, GS_ESHUTDOWN);
    }
}

void gs_seed_close(struct gs_seed *seed) {
    if (seed->lookup != NULL) {
        seed->lookup->seed = NULL;
        (void)uv_cancel((uv_req_t *)&seed->lookup->request);
        seed->lookup = NULL;
    }
    if (seed->connection != NULL) {
        seed->connection->seed = NULL;
        seed->connection = NULL;
    }
    uv_close((uv_handle_t *)&seed->timer, on_seed_closed);
}
