#include "node/cache/redis_link.h"

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    INPUT_BYTES = 64 * 1024,
    LINE_BYTES_MAX = 64 * 1024, /* The limit for a status or error line. */
    LENGTH_BYTES_MAX = 32       /* The limit for a string's length line. */
};

struct gs_redis_link {
    struct gs_redis_link_events events;
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    } socket;
    uv_connect_t connect;
    uv_getaddrinfo_t lookup;
    uint32_t attempt;
    bool resolving;
    uint32_t parts; /* The reference count: the socket and any pending DNS lookup. */
    bool closing;
    bool told; /* The loss of the link has been reported. */
    redisReader *reader;
    redisReplyObjectFunctions functions;
    char input[INPUT_BYTES];
};

struct write {
    uv_write_t request;
    struct gs_buffer commands;
};

static void part_closed(struct gs_redis_link *link) {
    if (--link->parts > 0) {
        return;
    }
    struct gs_redis_link_events events = link->events;
    redisReaderFree(link->reader);
    free(link);
    events.closed(events.context);
}

static void report_lost(struct gs_redis_link *link, const char *doing, const char *why) {
    char reason[GS_PROBLEM_DETAIL_MAX];
    if (link->closing || link->told) {
        return;
    }
    link->told = true;
    (void)snprintf(reason, sizeof reason, "%s: %s", doing, why);
    link->events.lost(link->events.context, reason);
}

/* Allocates a reply and its bytes in one block. */
static void *make_reply(enum gs_redis_kind kind, const char *bytes, size_t length) {
    struct gs_redis_reply *reply = malloc(sizeof *reply + length);
    if (length > 0) {
        memcpy(reply + 1, bytes, length);
    }
    *reply = (struct gs_redis_reply){.kind = kind, .bytes = gs_slice_make(reply + 1, length)};
    return reply;
}

static void *make_string(const redisReadTask *task, char *bytes, size_t length) {
    return make_reply(task->type == REDIS_REPLY_ERROR    ? GS_REDIS_ERROR
                      : task->type == REDIS_REPLY_STATUS ? GS_REDIS_STATUS
                                                         : GS_REDIS_BYTES,
                      bytes, length);
}

#if HIREDIS_MAJOR >= 1
typedef size_t array_count;

/* The node never asks for RESP3. Without these two, hiredis would return a small integer in place of a reply. */
/* NOLINTNEXTLINE(readability-non-const-parameter): the type is hiredis' */
static void *reject_double(const redisReadTask *task, double number, char *text, size_t length) {
    (void)task;
    (void)number;
    (void)text;
    (void)length;
    return NULL;
}

static void *reject_boolean(const redisReadTask *task, int value) {
    (void)task;
    (void)value;
    return NULL;
}
#else
typedef int array_count;
#endif

/* No command that the node sends returns an array. */
static void *reject_array(const redisReadTask *task, array_count count) {
    (void)task;
    (void)count;
    return NULL;
}

static void *make_number(const redisReadTask *task, long long number) {
    (void)task;
    (void)number;
    return make_reply(GS_REDIS_NUMBER, NULL, 0);
}

static void *make_nil(const redisReadTask *task) {
    (void)task;
    return make_reply(GS_REDIS_NIL, NULL, 0);
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *ret_buffer) {
    (void)suggested;
    struct gs_redis_link *link = handle->data;
    *ret_buffer = uv_buf_init(link->input, sizeof link->input);
}

/* What is wrong if more has come of the next reply than any can have, or NULL. hiredis looks for the end of a line from
 * its start each time, so one without an end would keep the loop busy long before it fills memory. */
static const char *find_excess(const redisReader *reader) {
    size_t length = reader->len - reader->pos;
    if (length > LINE_BYTES_MAX && memchr(reader->buf + reader->pos, '\n', LENGTH_BYTES_MAX) == NULL) {
        return "it sent an overlong line";
    }
    return length > GS_REDIS_REPLY_BYTES_MAX ? "it sent an overlong reply" : NULL;
}

static void on_read(uv_stream_t *stream, ssize_t length, const uv_buf_t *buffer) {
    struct gs_redis_link *link = stream->data;
    if (link->told || link->closing) {
        return;
    }
    if (length < 0) {
        report_lost(link, "the connection to Redis was lost", uv_strerror((int)length));
        return;
    }
    int error = redisReaderFeed(link->reader, buffer->base, (size_t)length);
    while (error == REDIS_OK && !link->closing) {
        void *reply = NULL;
        error = redisReaderGetReply(link->reader, &reply);
        if (reply == NULL) {
            break;
        }
        link->events.replied(link->events.context, reply);
        free(reply);
    }
    const char *excess = error == REDIS_OK ? find_excess(link->reader) : "it sent data that is not a Redis reply";
    if (excess != NULL) {
        report_lost(link, "the server is not Redis", excess);
    }
}

static void on_connected(uv_connect_t *request, int status) {
    struct gs_redis_link *link = request->data;
    if (link->closing) {
        return;
    }
    if (status == 0) {
        status = uv_read_start(&link->socket.stream, on_alloc, on_read);
    }
    if (status != 0) {
        report_lost(link, "cannot connect to Redis", uv_strerror(status));
        return;
    }
    link->events.connected(link->events.context);
}

static void dial(struct gs_redis_link *link, const struct sockaddr *address) {
    (void)uv_tcp_nodelay(&link->socket.tcp, 1);
    int status = uv_tcp_connect(&link->connect, &link->socket.tcp, address, on_connected);
    if (status != 0) {
        report_lost(link, "cannot connect to Redis", uv_strerror(status));
    }
}

static void on_resolved(uv_getaddrinfo_t *request, int status, struct addrinfo *list) {
    struct gs_redis_link *link = request->data;
    uint32_t count = 0;
    link->resolving = false;
    for (const struct addrinfo *a = list; a != NULL; a = a->ai_next) {
        count++;
    }
    if (status != 0 || count == 0) {
        report_lost(link, "cannot resolve the Redis host name", uv_strerror(status));
    } else if (!link->closing) {
        const struct addrinfo *picked = list;
        for (uint32_t i = link->attempt % count; i > 0; i--) {
            picked = picked->ai_next;
        }
        dial(link, picked->ai_addr);
    }
    uv_freeaddrinfo(list);
    part_closed(link);
}

struct gs_redis_link *gs_redis_link_new(uv_loop_t *loop, bool local, const struct gs_redis_link_events *events) {
    struct gs_redis_link *link = calloc(1, sizeof *link);
    link->events = *events;
    link->functions = (redisReplyObjectFunctions){.createString = make_string,
                                                  .createArray = reject_array,
                                                  .createInteger = make_number,
                                                  .createNil = make_nil,
                                                  .freeObject = free};
#if HIREDIS_MAJOR >= 1
    link->functions.createDouble = reject_double;
    link->functions.createBool = reject_boolean;
#endif
    link->reader = redisReaderCreateWithFunctions(&link->functions);
    /* Neither call opens a socket, so neither can fail. */
    (void)(local ? uv_pipe_init(loop, &link->socket.pipe, 0) : uv_tcp_init(loop, &link->socket.tcp));
    link->parts = 1;
    link->socket.handle.data = link;
    link->connect.data = link;
    link->lookup.data = link;
    return link;
}

/* Numeric addresses also go through the resolver, which runs on a worker thread and accepts every format. */
int gs_redis_link_connect(struct gs_redis_link *link, const struct gs_redis_url *url, uint32_t attempt) {
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    char port[8];
    if (url->host[0] == '\0') {
        uv_pipe_connect(&link->connect, &link->socket.pipe, url->path, on_connected);
        return 0;
    }
    (void)snprintf(port, sizeof port, "%u", (unsigned)url->port);
    link->attempt = attempt;
    if (uv_getaddrinfo(link->socket.handle.loop, &link->lookup, on_resolved, url->host, port, &hints) != 0) {
        return GS_EIO;
    }
    link->resolving = true;
    link->parts++;
    return 0;
}

void gs_redis_write_command(const struct gs_slice *words, size_t count, struct gs_buffer *out) {
    gs_buffer_byte(out, '*');
    gs_buffer_number(out, count);
    gs_buffer_text(out, "\r\n");
    for (size_t i = 0; i < count; i++) {
        gs_buffer_byte(out, '$');
        gs_buffer_number(out, words[i].length);
        gs_buffer_text(out, "\r\n");
        gs_buffer_append(out, words[i].bytes, words[i].length);
        gs_buffer_text(out, "\r\n");
    }
}

static void on_written(uv_write_t *request, int status) {
    struct write *write = request->data;
    struct gs_redis_link *link = request->handle->data;
    gs_buffer_close(&write->commands);
    free(write);
    if (status != 0) {
        report_lost(link, "the connection to Redis was lost", uv_strerror(status));
    }
}

int gs_redis_link_send(struct gs_redis_link *link, struct gs_buffer *commands) {
    struct write *write = malloc(sizeof *write);
    write->commands = *commands;
    write->request.data = write;
    uv_buf_t buffer = uv_buf_init((char *)commands->bytes, (unsigned)commands->length);
    if (uv_write(&write->request, &link->socket.stream, &buffer, 1, on_written) != 0) {
        free(write);
        return GS_EIO;
    }
    *commands = (struct gs_buffer){0};
    return 0;
}

static void on_socket_closed(uv_handle_t *handle) {
    part_closed(handle->data);
}

void gs_redis_link_close(struct gs_redis_link *link) {
    link->closing = true;
    if (link->resolving) {
        (void)uv_cancel((uv_req_t *)&link->lookup);
    }
    uv_close(&link->socket.handle, on_socket_closed);
}
