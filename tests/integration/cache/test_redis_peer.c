/* node/cache/redis.h before something that is no Redis, or a bad one: a thread on loopback that answers each command
 * with the bytes that it is told. Names are looked up here as well: the first of two addresses is nobody's. */
#include "tests/integration/cache/redis_fixture.h"

#include <errno.h>
#include <hiredis/hiredis.h>
#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static struct { _Atomic uint32_t takes_ms, running, most, count; } lookups;

/* In place of libc's, for libuv. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **ret_list) {
    static const char *const addresses[] = {"127.0.0.2", "127.0.0.1"};
    (void)name;
    uint32_t running = ++lookups.running;
    lookups.most = running > lookups.most ? running : lookups.most;
    lookups.count++;
    uv_sleep(lookups.takes_ms);
    *ret_list = NULL;
    for (int i = 1; i >= 0; i--) {
        struct {
            struct addrinfo info;
            struct sockaddr_in address;
        } *entry = calloc(1, sizeof *entry);
        uv_ip4_addr(addresses[i], (int)strtol(service, NULL, 10), &entry->address);
        entry->info = *hints;
        entry->info.ai_family = AF_INET;
        entry->info.ai_addr = (struct sockaddr *)&entry->address;
        entry->info.ai_addrlen = sizeof entry->address;
        entry->info.ai_next = *ret_list;
        *ret_list = &entry->info;
    }
    lookups.running--;
    return 0;
}

void freeaddrinfo(struct addrinfo *list) {
    while (list != NULL) {
        struct addrinfo *next = list->ai_next;
        free(list);
        list = next;
    }
}

struct peer {
    const char *to_greeting, *to_get; /* "": it hangs up; NULL: nothing */
    uint32_t get_ms, set_ms;          /* each takes so long */
    bool flood;                       /* and what it says to GET never ends */
    _Atomic uint32_t connections;     /* taken so far */
    int listener;
    int nobody; /* holds the same port of the address that is tried first, and takes no connection */
    char url[64];
    pthread_t thread;
};

/* False: the connection is over. */
static bool say(int connection, const char *answer) {
    size_t length = answer != NULL ? strlen(answer) : 0;
    return answer == NULL || (length > 0 && write(connection, answer, length) == (ssize_t)length);
}

static bool flood(int connection) {
    static char bytes[65536];
    memset(bytes, 'a', sizeof bytes);
    while (write(connection, bytes, sizeof bytes) > 0) {
    }
    return false;
}

static bool answer(const struct peer *peer, int connection, const redisReply *words) {
    const char *command = words->element[0]->str;
    if (strcmp(command, "GET") == 0 && strstr(words->element[1]->str, "gs.probe/") != NULL) {
        return say(connection, peer->to_greeting);
    }
    if (strcmp(command, "INFO") == 0) {
        return say(connection, "$4\r\nnone\r\n");
    }
    if (strcmp(command, "SET") == 0) {
        uv_sleep(peer->set_ms);
        return say(connection, "+OK\r\n");
    }
    uv_sleep(peer->get_ms);
    return say(connection, peer->to_get) && (!peer->flood || flood(connection));
}

static void converse(const struct peer *peer, int connection) {
    static char bytes[65536];
    redisReader *reader = redisReaderCreate();
    bool goes_on = true;
    ssize_t length = 0;
    while (goes_on && (length = read(connection, bytes, sizeof bytes)) > 0) {
        redisReply *command = NULL;
        (void)redisReaderFeed(reader, bytes, (size_t)length);
        while (goes_on && redisReaderGetReply(reader, (void **)&command) == REDIS_OK && command != NULL) {
            goes_on = answer(peer, connection, command);
            freeReplyObject(command);
        }
    }
    redisReaderFree(reader);
}

static void *serve(void *context) {
    struct peer *peer = context;
    int connection = -1;
    while ((connection = accept(peer->listener, NULL, NULL)) >= 0) {
        peer->connections++;
        converse(peer, connection);
        close(connection);
    }
    return NULL;
}

/* A port of 0: any that is free. Returns -1 if the port is in use. */
static int bind_port(const char *host, uint16_t *port) {
    struct sockaddr_in address;
    socklen_t size = sizeof address;
    int bound = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(uv_ip4_addr(host, *port, &address), 0);
    if (bind(bound, (struct sockaddr *)&address, size) != 0) {
        assert_int_equal(errno, EADDRINUSE);
        close(bound);
        return -1;
    }
    assert_int_equal(getsockname(bound, (struct sockaddr *)&address, &size), 0);
    *port = ntohs(address.sin_port);
    return bound;
}

static void peer_start(struct peer *peer) {
    uint16_t port = 0;
    peer->listener = bind_port("127.0.0.1", &port);
    while ((peer->nobody = bind_port("127.0.0.2", &port)) < 0) { /* another test uses this port of that address */
        close(peer->listener);
        port = 0;
        peer->listener = bind_port("127.0.0.1", &port);
    }
    assert_int_equal(listen(peer->listener, 8), 0);
    (void)snprintf(peer->url, sizeof peer->url, "redis://cache.example:%u", (unsigned)port);
    assert_int_equal(pthread_create(&peer->thread, NULL, serve, peer), 0);
}

static void peer_end(struct peer *peer) {
    shutdown(peer->listener, SHUT_RDWR);
    pthread_join(peer->thread, NULL);
    close(peer->listener);
    close(peer->nobody);
}

static void test_answers_to_a_read(void **state) {
    static const struct {
        const char *says;
        enum gs_redis_outcome outcome;
        bool lost; /* the connection */
    } cases[] = {{"$3\r\none\r\n", GS_REDIS_HIT, false},
                 {"$3\r\ntwo\r\n", GS_REDIS_MISS, false},
                 {"$0\r\n\r\n", GS_REDIS_MISS, false},
                 {"$-1\r\n", GS_REDIS_MISS, false},
                 {"-WRONGTYPE it is a list\r\n", GS_REDIS_MISS, false},
                 {"$-1\r\n$-1\r\n", GS_REDIS_MISS, true},
                 {"$100\r\none\r\n", GS_REDIS_TIMED_OUT, true},
                 {",1.5\r\n", GS_REDIS_UNAVAILABLE, true},
                 {"#t\r\n", GS_REDIS_UNAVAILABLE, true},
                 {"+one\r\n", GS_REDIS_UNAVAILABLE, true},
                 {":1\r\n", GS_REDIS_UNAVAILABLE, true},
                 {"*1\r\n$3\r\none\r\n", GS_REDIS_UNAVAILABLE, true},
                 {"*0\r\n", GS_REDIS_UNAVAILABLE, true},
                 {"*1000000000\r\n", GS_REDIS_UNAVAILABLE, true},
                 {"*99999999999999999999\r\n", GS_REDIS_UNAVAILABLE, true},
                 {"$99999999999999999999\r\n", GS_REDIS_UNAVAILABLE, true},
                 {"$-7\r\n", GS_REDIS_UNAVAILABLE, true},
                 {"one\r\n", GS_REDIS_UNAVAILABLE, true},
                 {"HTTP/1.1 400 Bad Request\r\n\r\n", GS_REDIS_UNAVAILABLE, true},
                 {"", GS_REDIS_UNAVAILABLE, true}};
    (void)state;
    uv_loop_t *loop = loop_new();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct peer peer = {.to_greeting = "$-1\r\n", .to_get = cases[i].says};
        peer_start(&peer);
        struct client client = client_open(loop, peer.url, "earth");
        TURN_UNTIL(&client, client_stats(&client).connected);
        struct gs_redis_stats before = client_stats(&client);
        enum gs_redis_outcome outcome = outcome_of(&client, "player/1", "one");
        if (outcome != cases[i].outcome) {
            fail_msg("%s: %d", cases[i].says, (int)outcome);
        }
        if (cases[i].lost) {
            TURN_UNTIL(&client, strcmp(client_stats(&client).reason, before.reason) != 0);
            TURN_UNTIL(&client, client_stats(&client).connected);
        }
        assert_int_equal(strcmp(client_stats(&client).reason, before.reason) != 0, cases[i].lost);
        client_close(&client);
        peer_end(&peer);
    }
    loop_end(loop);
}

/* A server that refuses only some keys, as a node of a cluster does, must not look healthy between two reads. */
static void test_refused_read_opens_the_breaker(void **state) {
    static const char *const cases[][2] = {{"-MOVED 3999 192.0.2.1:6381\r\n", "cluster mode"},
                                           {"-NOPERM no access to player/1\r\n", "needs GET and SET"},
                                           {"-ERR no\r\n", "ERR no"},
                                           {"-\r\n", "returned an error"}};
    (void)state;
    uv_loop_t *loop = loop_new();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct peer peer = {.to_greeting = "$-1\r\n", .to_get = cases[i][0]};
        peer_start(&peer);
        struct client client = client_open(loop, peer.url, "earth");
        TURN_UNTIL(&client, client_stats(&client).connected);
        assert_int_equal(outcome_of(&client, "player/1", "one"), GS_REDIS_UNAVAILABLE);
        assert_non_null(strstr(client_stats(&client).reason, cases[i][1]));
        assert_null(strstr(client_stats(&client).reason, "player/1"));
        TURN_UNTIL(&client, client_stats(&client).connected || client_stats(&client).breaker.state == GS_BREAKER_OPEN);
        assert_false(client_stats(&client).connected);
        client_close(&client);
        peer_end(&peer);
    }
    loop_end(loop);
}

static void test_greetings(void **state) {
    static const char *const greetings[] = {
        "HTTP/1.1 400 Bad Request\r\n\r\n", "-LOADING it is loading\r\n", ":1\r\n", "+PONG\r\n", "*0\r\n", "", NULL};
    (void)state;
    uv_loop_t *loop = loop_new();
    for (size_t i = 0; i < sizeof greetings / sizeof greetings[0]; i++) {
        struct peer peer = {.to_greeting = greetings[i]};
        peer_start(&peer);
        struct client client = client_open(loop, peer.url, "earth");
        while (client_stats(&client).breaker.state != GS_BREAKER_OPEN) {
            assert_int_equal(outcome_of(&client, "player/1", "one"), GS_REDIS_UNAVAILABLE);
        }
        assert_string_not_equal(client_stats(&client).reason, "");
        client_close(&client);
        peer_end(&peer);
    }
    loop_end(loop);
}

/* Puts go out a few at a time: a read does not wait for all of them. */
static void test_reads_go_before_puts(void **state) {
    (void)state;
    uv_loop_t *loop = loop_new();
    struct peer peer = {.to_greeting = "$-1\r\n", .to_get = "$3\r\none\r\n", .set_ms = TIMEOUT_MS / 5};
    peer_start(&peer);
    struct client client = client_open_timed(loop, peer.url, "earth", TURN_MS);
    TURN_UNTIL(&client, client_stats(&client).connected);
    put_many(&client, 15, 1000000);
    assert_int_equal(outcome_of(&client, "player/1", "one"), GS_REDIS_HIT);
    assert_in_range(client_stats(&client).puts, 1, 2);
    TURN_UNTIL(&client, client_stats(&client).puts == 15);
    client_close(&client);
    peer_end(&peer);
    loop_end(loop);
}

/* A peer that takes each connection and then says nothing is left alone while the breaker is open. */
static void test_few_attempts(void **state) {
    (void)state;
    uv_loop_t *loop = loop_new();
    struct peer peer = {.to_greeting = ""};
    peer_start(&peer);
    struct client client = client_open(loop, peer.url, "earth");
    TURN_UNTIL(&client, client_stats(&client).breaker.state == GS_BREAKER_OPEN);
    uint32_t before = peer.connections;
    uint64_t end_ms = gs_mono_ms() + 3 * GS_BREAKER_PAUSE_MS;
    TURN_UNTIL(&client, gs_mono_ms() > end_ms);
    assert_in_range(peer.connections - before, 1, 3);
    client_close(&client);
    peer_end(&peer);
    loop_end(loop);
}

static void test_slow(void **state) {
    (void)state;
    uv_loop_t *loop = loop_new();
    struct peer peer = {.to_greeting = "$-1\r\n", .to_get = "$3\r\none\r\n", .get_ms = TIMEOUT_MS / 4};
    peer_start(&peer);
    struct client client = client_open(loop, peer.url, "earth");
    TURN_UNTIL(&client, client_stats(&client).connected);
    for (int i = 0; i < 2 * THRESHOLD; i++) {
        assert_int_equal(outcome_of(&client, "player/1", "one"), GS_REDIS_HIT);
    }
    client_close(&client);
    peer_end(&peer);

    peer.get_ms = TIMEOUT_MS + SLACK_MS;
    peer_start(&peer);
    client = client_open(loop, peer.url, "earth");
    TURN_UNTIL(&client, client_stats(&client).connected);
    uint32_t timed_out = 0;
    while (client_stats(&client).breaker.state == GS_BREAKER_CLOSED) {
        timed_out += outcome_of(&client, "player/1", "one") == GS_REDIS_TIMED_OUT;
    }
    assert_in_range(timed_out, 1, THRESHOLD);
    assert_int_equal(outcome_of(&client, "player/1", "one"), GS_REDIS_UNAVAILABLE);
    client_close(&client);
    peer_end(&peer);
    loop_end(loop);
}

static void test_reply_without_an_end(void **state) {
    static const struct {
        const char *begins, *reason;
    } cases[] = {{"$900000000\r\n", "the server is not Redis: it sent an overlong reply"},
                 {"+", "the server is not Redis: it sent an overlong line"}};
    (void)state;
    uv_loop_t *loop = loop_new();
    for (int i = 0; i < 2; i++) {
        struct peer peer = {.to_greeting = "$-1\r\n", .to_get = cases[i].begins, .flood = true};
        peer_start(&peer);
        struct client client = client_open(loop, peer.url, "earth");
        TURN_UNTIL(&client, client_stats(&client).connected);
        assert_int_not_equal(outcome_of(&client, "player/1", "one"), GS_REDIS_HIT);
        TURN_UNTIL(&client, strcmp(client_stats(&client).reason, cases[i].reason) == 0);
        client_close(&client);
        peer_end(&peer);
    }
    loop_end(loop);
}

/* Threads that look names up are few, and others need them: while one look-up lasts no other is begun. */
static void test_name_server_away(void **state) {
    (void)state;
    uv_loop_t *loop = loop_new();
    lookups.takes_ms = 2500;
    lookups.most = lookups.count = 0;
    struct peer peer = {.to_greeting = ""};
    peer_start(&peer);
    struct client client = client_open(loop, peer.url, "earth");
    TURN_UNTIL(&client, lookups.count == 2);
    assert_int_equal(lookups.most, 1);
    assert_int_equal(outcome_of(&client, "player/1", "one"), GS_REDIS_UNAVAILABLE);
    lookups.takes_ms = 0;
    client_close(&client);
    peer_end(&peer);
    loop_end(loop);
}

int main(void) {
    signal(SIGPIPE, SIG_IGN);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_answers_to_a_read),
        cmocka_unit_test(test_refused_read_opens_the_breaker),
        cmocka_unit_test(test_greetings),
        cmocka_unit_test(test_reads_go_before_puts),
        cmocka_unit_test(test_few_attempts),
        cmocka_unit_test(test_slow),
        cmocka_unit_test(test_reply_without_an_end),
        cmocka_unit_test(test_name_server_away),
    };
    return cmocka_run_group_tests_name("redis_peer", tests, NULL, NULL);
}
