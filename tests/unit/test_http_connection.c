/* The input of an HTTP connection: unread bytes never stay in the buffer that the connections of a loop share. */
#include "node/front/http/connection.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static struct gs_http_loop loop;

struct client {
    struct gs_http_connection connection;
    int socket;
};

static void open_client(struct client *client) {
    int sockets[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, sockets), 0);
    *client = (struct client){.connection = {.loop = &loop, .socket = sockets[0]}, .socket = sockets[1]};
    gs_ring_init(&client->connection.wait, &client->connection);
    assert_int_equal(uv_poll_init(&loop.uv, &client->connection.poll, sockets[0]), 0);
}

static void close_client(struct client *client) {
    gs_http_connection_break(&client->connection);
    uv_close((uv_handle_t *)&client->connection.poll, NULL);
    (void)close(client->connection.socket);
    (void)close(client->socket);
}

static void on_ready(uv_poll_t *poll, int status, int events) {
    (void)poll, (void)status, (void)events;
}

static void deliver(struct client *client, const char *text) {
    assert_int_equal(send(client->socket, text, strlen(text), 0), strlen(text));
    gs_http_connection_receive(&client->connection);
    gs_http_connection_settle(&client->connection, on_ready);
}

static void assert_unread(const struct client *client, const char *text) {
    assert_int_equal(client->connection.unread.length, strlen(text));
    assert_memory_equal(client->connection.unread.bytes, text, strlen(text));
}

/* A request that has waited for a worker is consumed while the loop serves another connection. */
static void test_input_after_a_deferred_consumption(void **state) {
    static const char *const expected[] = {"abcdef", "bcdef", "cdef", "def"};
    (void)state;
    assert_int_equal(uv_loop_init(&loop.uv), 0);
    for (size_t consumed = 0; consumed <= 3; consumed++) {
        struct client first;
        struct client second;
        open_client(&first);
        open_client(&second);
        deliver(&first, "abc");
        gs_http_connection_consume(&first.connection, consumed);
        deliver(&first, "def");
        deliver(&second, "UVWXYZ");
        assert_unread(&first, expected[consumed]);
        assert_unread(&second, "UVWXYZ");
        close_client(&first);
        close_client(&second);
        assert_int_equal(uv_run(&loop.uv, UV_RUN_DEFAULT), 0);
    }
    assert_int_equal(uv_loop_close(&loop.uv), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_input_after_a_deferred_consumption)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
