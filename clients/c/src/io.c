#include "io.h"

#include "system.h"
#include "thread.h"
#include "websocket.h"

#include <stdlib.h>

enum { INBOX_MAX = 16 << 20, HOST_CONNECTIONS_MAX = 64, IDLE_MS = 500, PAUSE_MS = 5 };

/* libcurl limits connections by host, but a region's shards have the same host. Each endpoint therefore has its own
 * limit, so that a shard that does not respond cannot occupy all connections. A transfer waits here rather than in
 * libcurl, so that its header has the time that is left when it is sent. */
struct endpoint {
    size_t running;
    struct gs_messages waiting;
};

struct gs_io {
    struct gs_thread *thread;
    /* The lock protects these members. */
    CURLM *multi; /* NULL until the I/O thread has initialized libcurl */
    struct gs_messages outbox, inbox;
    void (*release)(void *context); /* if not NULL, the I/O thread stops */
    void *context;
    bool stopped;
    /* Only the I/O thread uses these members. */
    struct gs_message *transfers, *websockets; /* lists of those in progress */
    struct gs_messages results;
    struct curl_waitfd *waits;
    struct endpoint *endpoints;
    size_t endpoint_count;
    struct gs_text ca_file;
    struct gs_http_pool pool;
};

/* Returns the list link that points to the message, or to NULL if there is none. */
static struct gs_message **find(struct gs_io *io, int64_t id) {
    struct gs_message **link = id < 0 ? &io->websockets : &io->transfers;
    while (*link != NULL && (*link)->id != id) {
        link = &(*link)->next;
    }
    return link;
}

/* Removes a message from its list and releases its connection. */
static struct gs_message *detach(struct gs_io *io, struct gs_message **link) {
    struct gs_message *message = *link;
    *link = message->next;
    io->endpoints[message->endpoint].running -= message->is_limited;
    gs_websocket_free(message->websocket);
    if (message->curl != NULL) {
        curl_multi_remove_handle(io->multi, message->curl);
        curl_easy_cleanup(message->curl);
    }
    return message;
}

static void finish(struct gs_io *io, struct gs_message **link) {
    struct gs_message *message = detach(io, link);
    message->kind = message->kind == GS_MESSAGE_OPEN ? GS_MESSAGE_CLOSED : message->kind;
    gs_messages_push(&io->results, message);
}

static void start(struct gs_io *io, struct gs_message *message) {
    struct gs_message **list = message->id < 0 ? &io->websockets : &io->transfers;
    message->next = *list;
    *list = message;
    io->endpoints[message->endpoint].running += message->is_limited;
    message->transfer.sent = GS_SENT_NOT;
    message->transfer.response_max = GS_MESSAGE_MAX;
    CURL *curl = message->curl = curl_easy_init();
    if (curl == NULL || gs_transfer_begin(&message->transfer, curl, &io->pool, &message->response) != 0) {
        finish(io, list);
        return;
    }
    curl_easy_setopt(curl, CURLOPT_PRIVATE, message);
    if (io->ca_file.length > 0) {
        curl_easy_setopt(curl, CURLOPT_CAINFO, io->ca_file.bytes);
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
        /* On Windows, libcurl otherwise rejects the certificates of an authority that publishes no revocation list. */
        curl_easy_setopt(curl, CURLOPT_SSL_OPTIONS, (long)CURLSSLOPT_REVOKE_BEST_EFFORT);
    }
#if LIBCURL_VERSION_NUM >= 0x075700
    curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L); /* otherwise libcurl waits for an abandoned DNS lookup */
#endif
    if (message->kind == GS_MESSAGE_OPEN) {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, NULL);
        curl_easy_setopt(curl, CURLOPT_CONNECT_ONLY, 1L);
        curl_easy_setopt(curl, CURLOPT_HTTPPROXYTUNNEL, 1L);
        curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 0L); /* a WebSocket has pings */
    }
    if (curl_multi_add_handle(io->multi, curl) != CURLM_OK) {
        finish(io, list);
    }
}

static void start_waiting(struct gs_io *io) {
    const uint64_t now = gs_system_ms();
    for (struct endpoint *endpoint = io->endpoints; endpoint < io->endpoints + io->endpoint_count; endpoint++) {
        struct gs_messages queue = {0};
        gs_messages_move(&queue, &endpoint->waiting);
        for (struct gs_message *message; (message = gs_messages_pop(&queue)) != NULL;) {
            if (message->latest_ms < now) {
                message->transfer.sent = GS_SENT_NOT;
                gs_messages_push(&io->results, message);
            } else if (endpoint->running < HOST_CONNECTIONS_MAX) {
                start(io, message);
            } else {
                gs_messages_push(&endpoint->waiting, message);
            }
        }
    }
}

static void obey(struct gs_io *io, struct gs_message *message) {
    struct gs_messages *waiting = &io->endpoints[message->endpoint].waiting;
    if (message->is_limited) {
        gs_messages_push(waiting, message);
        return;
    }
    if (message->kind == GS_MESSAGE_OPEN || message->kind == GS_MESSAGE_HTTP) {
        start(io, message);
        return;
    }
    struct gs_message **link = find(io, message->id);
    if (message->kind == GS_MESSAGE_ABORT) {
        gs_message_free(*link != NULL ? detach(io, link) : gs_messages_remove(waiting, message->id));
    } else if (*link != NULL && !gs_websocket_send((*link)->websocket, &message->response.body)) {
        finish(io, link);
    }
    gs_message_free(message);
}

static void run_transfers(struct gs_io *io) {
    int count = 0;
    curl_multi_perform(io->multi, &count);
    for (CURLMsg *done; (done = curl_multi_info_read(io->multi, &count)) != NULL;) {
        char *pointer = NULL;
        curl_easy_getinfo(done->easy_handle, CURLINFO_PRIVATE, &pointer);
        struct gs_message *message = (void *)pointer;
        if (message->kind == GS_MESSAGE_HTTP) {
            gs_transfer_end(&message->transfer, message->curl, &io->pool, done->data.result);
        } else if (done->data.result == CURLE_OK) {
            message->websocket = gs_websocket_new(message, &io->results);
        }
        struct gs_message **link = message->websocket == NULL ? find(io, message->id) : NULL;
        if (link != NULL && *link != NULL) {
            finish(io, link);
        }
    }
}

/* Returns the number of sockets in io->waits. */
static unsigned run_websockets(struct gs_io *io, bool may_read, bool *ret_more) {
    unsigned count = 0;
    for (struct gs_message **link = &io->websockets; *link != NULL;) {
        struct curl_waitfd wait = {0};
        if ((*link)->websocket != NULL && !gs_websocket_run((*link)->websocket, may_read, &wait, ret_more)) {
            finish(io, link);
            continue;
        }
        if (wait.events != 0 && count < io->endpoint_count) {
            io->waits[count++] = wait;
        }
        link = &(*link)->next;
    }
    return count;
}

static void deliver(struct gs_io *io) {
    uint64_t now = gs_system_ms();
    for (struct gs_message *message = io->results.first; message != NULL; message = message->next) {
        message->at_ms = now;
    }
    if (io->results.first != NULL) {
        gs_thread_lock(io->thread);
        gs_messages_move(&io->inbox, &io->results);
        gs_thread_unlock(io->thread);
        gs_thread_notify(io->thread);
    }
}

static void *run(void *context) {
    struct gs_io *io = context;
    CURLM *multi = curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK ? curl_multi_init() : NULL;
    curl_multi_setopt(multi, CURLMOPT_MAXCONNECTS, (long)((HOST_CONNECTIONS_MAX + 1) * io->endpoint_count));
    gs_thread_lock(io->thread);
    io->multi = multi;
    while (io->release == NULL) {
        struct gs_messages commands = {0};
        gs_messages_move(&commands, &io->outbox);
        bool may_read = io->inbox.bytes < INBOX_MAX, more = false;
        gs_thread_unlock(io->thread);
        while (commands.first != NULL) {
            obey(io, gs_messages_pop(&commands));
        }
        run_transfers(io);
        start_waiting(io); /* a new transfer ends the following wait at once */
        unsigned count = run_websockets(io, may_read, &more);
        deliver(io);
        if (curl_multi_poll(multi, io->waits, count, more ? 0 : may_read ? IDLE_MS : PAUSE_MS, NULL) != CURLM_OK) {
            gs_system_sleep(PAUSE_MS);
        }
        gs_thread_lock(io->thread);
    }
    gs_thread_unlock(io->thread);
    while (io->transfers != NULL || io->websockets != NULL) {
        gs_message_free(detach(io, io->transfers != NULL ? &io->transfers : &io->websockets));
    }
    curl_multi_cleanup(multi);
    for (size_t i = 0; i < io->endpoint_count; i++) {
        gs_messages_clear(&io->endpoints[i].waiting);
    }
    gs_messages_clear(&io->outbox);
    gs_messages_clear(&io->inbox);
    io->release(io->context);
    gs_thread_lock(io->thread);
    io->stopped = true;
    gs_thread_unlock(io->thread);
    return NULL;
}

static void free_io(struct gs_io *io) {
    free(io->ca_file.bytes);
    free(io->endpoints);
    free(io->waits);
    free(io);
}

struct gs_io *gs_io_new(size_t regions, size_t shards, const char *ca_file) {
    struct gs_io *io = calloc(1, sizeof *io);
    if (io == NULL) {
        return NULL;
    }
    io->endpoint_count = regions * (shards > 0 ? shards : 1);
    io->endpoints = calloc(io->endpoint_count, sizeof *io->endpoints);
    io->waits = calloc(io->endpoint_count, sizeof *io->waits);
    if (io->endpoints == NULL || io->waits == NULL || gs_text_set(&io->ca_file, ca_file) != 0 ||
        !gs_thread_start(&io->thread, run, io)) {
        free_io(io);
        return NULL;
    }
    return io;
}

void gs_io_stop(struct gs_io *io, void (*release)(void *context), void *context) {
    gs_thread_lock(io->thread);
    io->release = release;
    io->context = context;
    if (io->multi != NULL) {
        curl_multi_wakeup(io->multi); /* the I/O thread may free the handle as soon as the lock is released */
    }
    gs_thread_unlock(io->thread);
}

bool gs_io_has_stopped(struct gs_io *io) {
    gs_thread_lock(io->thread);
    bool stopped = io->stopped;
    gs_thread_unlock(io->thread);
    return stopped;
}

void gs_io_free(struct gs_io *io) {
    gs_thread_join(io->thread);
    free_io(io);
}

void gs_io_send(struct gs_io *io, struct gs_message *message) {
    gs_thread_lock(io->thread);
    CURLM *sleeping = io->outbox.first == NULL ? io->multi : NULL;
    gs_messages_push(&io->outbox, message);
    gs_thread_unlock(io->thread);
    if (sleeping != NULL) {
        curl_multi_wakeup(sleeping);
    }
}

void gs_io_receive(struct gs_io *io, struct gs_messages *queue) {
    gs_thread_lock(io->thread);
    gs_messages_move(queue, &io->inbox);
    gs_thread_unlock(io->thread);
}

void gs_io_wait(struct gs_io *io, uint32_t timeout_ms) {
    gs_thread_lock(io->thread);
    if (io->inbox.first == NULL) {
        gs_thread_wait(io->thread, timeout_ms);
    }
    gs_thread_unlock(io->thread);
}
