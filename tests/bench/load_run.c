/* The load generator's event loop: it connects the clients, sends each request when it is due, and accounts for every
 * request and every client. A closed connection is not reopened. */
#include "load.h"

#include <arpa/inet.h>
#include <errno.h>
#include <math.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum {
    EVENTS_MAX = 256,
    RECEIVE_MAX = 256 * 1024,
    SOURCE_ADDRESSES = 64,
    CONNECT_EVERY_NS = 200000, /* 5,000 new clients per second */
    TICK_NS = 200000,          /* the shortest sleep at a fixed rate; spinning would take a core from the server */
    POLL_NS = 10000000,
    SECOND_NS = 1000000000
};

struct run {
    const struct load_options *options;
    struct load_result *result;
    struct load_client *clients;
    int epoll;
    uint64_t random, serial;
    uint64_t request_limit;
    double *arrivals;   /* with --poisson: when each request is due, in mean intervals from the start */
    uint64_t in_flight; /* of the clients that are still connected */
    uint32_t connecting, open, unnotified;
    bool measuring;
    int64_t begun_ns, end_ns, last_response_ns;
};

static int64_t clock_ns(clockid_t clock) {
    struct timespec now;
    load_require(clock_gettime(clock, &now) == 0, "clock_gettime");
    return (int64_t)now.tv_sec * SECOND_NS + now.tv_nsec;
}

static int64_t now_ns(void) {
    return clock_ns(CLOCK_MONOTONIC);
}

/* Process 0 is this process. */
static double cpu_s(uint32_t pid) {
    clockid_t clock = 0;
    errno = clock_getcpuclockid((pid_t)pid, &clock);
    load_require(errno == 0, "--pid");
    return (double)clock_ns(clock) / SECOND_NS;
}

static int64_t resident_bytes(uint32_t pid) {
    char text[128];
    char *rest = NULL;
    snprintf(text, sizeof text, "/proc/%u/statm", pid != 0 ? pid : (uint32_t)getpid());
    FILE *file = fopen(text, "re");
    load_require(file != NULL && fgets(text, sizeof text, file) != NULL, "--pid");
    fclose(file);
    (void)strtoll(text, &rest, 10);
    return strtoll(rest, NULL, 10) * sysconf(_SC_PAGESIZE);
}

/* SplitMix64 */
static uint64_t next_random(struct run *run) {
    run->random += 0x9e3779b97f4a7c15u;
    uint64_t value = (run->random ^ run->random >> 30) * 0xbf58476d1ce4e5b9u;
    value = (value ^ value >> 27) * 0x94d049bb133111ebu;
    return value ^ value >> 31;
}

static bool is_unnotified(const struct load_client *client) {
    return client->written_version > client->notified_version;
}

static void close_client(struct run *run, struct load_client *client) {
    bool accepted = true;
    for (uint32_t i = 0; i < run->options->link_count; i++) {
        accepted = accepted && client->links[i].ready;
        close(client->links[i].fd);
    }
    run->result->rejected_clients += accepted ? 0 : 1;
    run->result->disconnected_clients += accepted ? 1 : 0;
    run->in_flight -= client->in_flight;
    run->connecting -= client->ready ? 0 : 1;
    run->unnotified -= is_unnotified(client) ? 1 : 0;
    run->open--;
    client->closed = true;
}

static void watch(const struct run *run, struct load_link *link, int operation, bool blocked) {
    struct epoll_event event = {.events = blocked ? EPOLLIN | EPOLLOUT : EPOLLIN, .data.ptr = link};
    load_require(epoll_ctl(run->epoll, operation, link->fd, &event) == 0, "epoll_ctl");
    link->blocked = blocked;
}

static void consume(struct gs_buffer *buffer, size_t count) {
    buffer->length -= count;
    memmove(buffer->bytes, buffer->bytes + count, buffer->length);
}

/* Sends everything that the client has encoded, with one system call for each connection. */
static void flush(struct run *run, struct load_client *client) {
    for (uint32_t i = 0; i < run->options->link_count && !client->closed; i++) {
        struct load_link *link = &client->links[i];
        load_require(link->out.failed == 0, "memory");
        if (!link->connected) {
            continue;
        }
        ssize_t sent = link->out.length > 0 ? send(link->fd, link->out.bytes, link->out.length, MSG_NOSIGNAL) : 0;
        if (sent < 0 && errno != EAGAIN) {
            close_client(run, client);
            return;
        }
        if (sent > 0) {
            consume(&link->out, (size_t)sent);
        }
        if (link->blocked != (link->out.length > 0)) {
            watch(run, link, EPOLL_CTL_MOD, link->out.length > 0);
        }
    }
}

static void issue(struct run *run, struct load_client *client, struct load_request request) {
    uint32_t slot = 0;
    while (client->slots[slot].awaited > 0) {
        slot++;
    }
    request.id = ++run->serial * LOAD_DEPTH_MAX + slot;
    request.awaited = run->options->link_count - (run->options->has_listener ? 1 : 0);
    client->slots[slot] = request;
    client->in_flight++;
    run->in_flight++;
    for (uint32_t i = 0; i < request.awaited; i++) {
        client->links[i].protocol->encode(&client->links[i], &request);
    }
}

static double draw_fraction(struct run *run) {
    return (double)((next_random(run) >> 11) + 1) / 0x1p53;
}

/* The Zipf law is sampled by rejection: ranks come from a Pareto distribution, whose weights are then corrected. */
static uint32_t draw_player(struct run *run) {
    while (run->options->zipf) {
        const double rank = floor(pow(draw_fraction(run), -2));
        if (rank <= run->options->players &&
            draw_fraction(run) * rank * (1 - sqrt(rank / (rank + 1))) <= 1 - M_SQRT1_2) {
            return (uint32_t)rank - 1;
        }
    }
    return (uint32_t)(next_random(run) % run->options->players);
}

static struct load_request draw_request(struct run *run, const struct load_client *client, int64_t due_ns) {
    const struct load_options *options = run->options;
    struct load_request request = {.due_ns = due_ns, .random = next_random(run)};
    request.write = next_random(run) % 100 < options->write_percent;
    do {
        request.player = options->listen ? client->index % options->players : draw_player(run);
        request.payee = options->transfer ? draw_player(run) : UINT32_MAX;
    } while (request.payee == request.player);
    if (options->fill) {
        request.player = (uint32_t)run->result->requests * (options->batch > 0 ? options->batch : 1);
    }
    return request;
}

/* At a fixed rate, request N belongs to client N % clients, and its time does not depend on any response. */
static int64_t due_ns_of(const struct run *run, uint64_t number) {
    const double intervals = run->arrivals != NULL ? run->arrivals[number] : (double)number;
    return run->begun_ns + (int64_t)(intervals * SECOND_NS / run->options->rate);
}

static void draw_arrivals(struct run *run) {
    const size_t count = (size_t)(run->options->rate * run->options->seconds);
    run->arrivals = calloc(count + 1, sizeof *run->arrivals);
    load_require(run->arrivals != NULL, "memory");
    for (size_t i = 1; run->arrivals != NULL && i < count; i++) {
        run->arrivals[i] = run->arrivals[i - 1] - log(draw_fraction(run));
    }
}

/* Fills the client's free slots with the requests that are due. */
static void issue_due(struct run *run, struct load_client *client, int64_t now) {
    const struct load_options *options = run->options;
    while (run->measuring && client->ready && !client->closed && client->in_flight < options->depth) {
        if (options->rate > 0 && client->sent < client->due) {
            int64_t due_ns = due_ns_of(run, client->sent++ * options->clients + client->index);
            issue(run, client, draw_request(run, client, due_ns));
        } else if (options->rate == 0 && now < run->end_ns && run->result->requests < run->request_limit) {
            issue(run, client, draw_request(run, client, now));
            run->result->requests++;
        } else {
            return;
        }
    }
}

static void link_ready(struct run *run, struct load_link *link) {
    struct load_client *client = link->client;
    link->ready = true;
    if (client->links[0].ready && client->links[run->options->link_count - 1].ready) {
        issue(run, client, (struct load_request){.warm_up = true});
    }
}

static bool counts_writes(const struct run *run) {
    return run->options->has_listener || (run->options->listen && run->options->action);
}

static void raise_version(struct run *run, const struct load_client *client, uint64_t *version, uint64_t value) {
    run->unnotified -= is_unnotified(client) ? 1 : 0;
    *version = value > *version ? value : *version;
    run->unnotified += is_unnotified(client) ? 1 : 0;
}

static void take_response(struct run *run, struct load_client *client, const struct load_message *message,
                          int64_t now) {
    struct load_request *request = message->request;
    request->failed = request->failed || !message->success;
    if (--request->awaited > 0) {
        return;
    }
    client->in_flight--;
    run->in_flight--;
    run->last_response_ns = now;
    if (request->warm_up) {
        client->ready = true;
        run->connecting--;
    } else if (request->failed) {
        run->result->errors++;
    } else {
        int64_t took_us = (now - request->due_ns) / 1000;
        uint32_t latency_us = took_us < UINT32_MAX ? (uint32_t)took_us : UINT32_MAX;
        gs_buffer_append(&run->result->latencies_us, &latency_us, sizeof latency_us);
        run->result->successes++;
        if (run->options->periods > 0) {
            int64_t last = run->options->periods - 1;
            int64_t period = (now - run->begun_ns) * (last + 1) / (run->end_ns - run->begun_ns);
            run->result->period_successes[period < last ? period : last]++;
        }
        run->result->writes += request->write ? 1 : 0;
        uint64_t version = counts_writes(run) ? client->written_version + 1 : message->version;
        raise_version(run, client, &client->written_version, request->write ? version : 0);
    }
}

/* Returns the number of bytes consumed. */
static size_t take_messages(struct run *run, struct load_link *link, const char *bytes, size_t length) {
    struct load_client *client = link->client;
    int64_t now = now_ns();
    size_t used = 0;
    while (used < length && !client->closed) {
        struct load_message message = link->protocol->parse(link, bytes + used, length - used);
        if (message.kind == LOAD_CLOSED || (message.kind == LOAD_INCOMPLETE && length - used > LOAD_MESSAGE_MAX)) {
            close_client(run, client);
        } else if (message.kind == LOAD_INCOMPLETE) {
            break;
        } else if (message.kind == LOAD_READY) {
            link_ready(run, link);
        } else if (message.kind == LOAD_RESPONSE) {
            take_response(run, client, &message, now);
        } else if (message.kind == LOAD_CHANGE) {
            run->result->changes++;
            raise_version(run, client, &client->notified_version,
                          counts_writes(run) ? client->notified_version + message.merged : message.version);
        }
        used += message.length;
    }
    issue_due(run, client, now);
    return used;
}

/* Whole messages are parsed in one shared buffer; only an incomplete message is copied. */
static void receive(struct run *run, struct load_link *link) {
    static char bytes[RECEIVE_MAX + 1];
    ssize_t got = recv(link->fd, bytes, RECEIVE_MAX, 0);
    if (got <= 0) {
        if (got == 0 || errno != EAGAIN) {
            close_client(run, link->client);
        }
        return;
    }
    bytes[got] = '\0';
    if (link->in.length == 0) {
        size_t used = take_messages(run, link, bytes, (size_t)got);
        gs_buffer_append(&link->in, bytes + used, (size_t)got - used);
        load_require(link->in.failed == 0, "memory");
        return;
    }
    gs_buffer_append(&link->in, bytes, (size_t)got + 1);
    load_require(link->in.failed == 0, "memory");
    link->in.length--;
    consume(&link->in, take_messages(run, link, (const char *)link->in.bytes, link->in.length));
}

static void finish_connect(struct run *run, struct load_link *link) {
    int error = 0;
    socklen_t size = sizeof error;
    if (getsockopt(link->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0 || error != 0) {
        close_client(run, link->client);
        return;
    }
    link->connected = true;
    if (link->protocol->greet != NULL) {
        link->protocol->greet(link);
    } else {
        link_ready(run, link);
    }
}

static void poll_once(struct run *run, int64_t wait_ns) {
    struct epoll_event events[EVENTS_MAX];
    struct timespec wait = {.tv_sec = wait_ns / SECOND_NS, .tv_nsec = wait_ns % SECOND_NS};
    int count = epoll_pwait2(run->epoll, events, EVENTS_MAX, &wait, NULL);
    load_require(count >= 0 || errno == EINTR, "epoll_pwait2");
    for (int i = 0; i < count; i++) {
        struct load_link *link = events[i].data.ptr;
        if (link->client->closed) {
            continue;
        }
        if (!link->connected) {
            finish_connect(run, link);
        } else if (events[i].events != EPOLLOUT) {
            receive(run, link);
        }
        flush(run, link->client);
    }
}

static void open_client(struct run *run, uint32_t index) {
    const struct load_options *options = run->options;
    struct load_client *client = &run->clients[index];
    /* A node limits the request rate of each address, so its clients come from 64 loopback addresses, as if from that
     * many machines. Redis accepts only 127.0.0.1 by default. */
    uint32_t source = INADDR_LOOPBACK + (options->protocols[0] == &load_redis ? 0 : index % SOURCE_ADDRESSES);
    bool rejected = false;
    client->index = index;
    client->token = options->token_count > 0 ? options->tokens[index % options->token_count] : "";
    client->slots = calloc(options->depth, sizeof *client->slots);
    load_require(client->slots != NULL, "memory");
    for (uint32_t i = 0; i < options->link_count; i++) {
        struct sockaddr_in from = {.sin_family = AF_INET};
        struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(options->ports[i])};
        int on = 1;
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        from.sin_addr.s_addr = htonl(source);
        to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        load_require(fd >= 0 && setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0 &&
                         setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on) == 0 &&
                         bind(fd, (struct sockaddr *)&from, sizeof from) == 0,
                     "socket");
        if (connect(fd, (struct sockaddr *)&to, sizeof to) != 0 && errno != EINPROGRESS) {
            load_require(errno == ECONNREFUSED, "connect");
            rejected = true;
        }
        client->links[i] =
            (struct load_link){.options = options, .protocol = options->protocols[i], .client = client, .fd = fd};
        watch(run, &client->links[i], EPOLL_CTL_ADD, true);
    }
    run->connecting++;
    run->open++;
    if (rejected) {
        close_client(run, client);
    }
}

/* A client that is not ready in time stays in the run, and its requests wait for it. */
static void connect_clients(struct run *run) {
    int64_t begun_ns = now_ns();
    for (uint32_t i = 0; i < run->options->clients;) {
        if (now_ns() >= begun_ns + (int64_t)i * CONNECT_EVERY_NS) {
            open_client(run, i++);
            poll_once(run, 0);
        } else {
            poll_once(run, CONNECT_EVERY_NS);
        }
    }
    int64_t end_ns = now_ns() + (int64_t)(run->options->patience_s * SECOND_NS);
    while (run->connecting > 0 && now_ns() < end_ns) {
        poll_once(run, POLL_NS);
    }
}

static void send_at_fixed_rate(struct run *run) {
    struct load_result *result = run->result;
    while (result->requests < run->request_limit) {
        int64_t now = now_ns();
        int64_t early_ns = due_ns_of(run, result->requests) - now;
        if (early_ns > 0) {
            poll_once(run, early_ns > TICK_NS ? early_ns : TICK_NS);
            continue;
        }
        struct load_client *client = &run->clients[result->requests++ % run->options->clients];
        client->due++;
        issue_due(run, client, now);
        flush(run, client);
        if (result->requests % 16 == 0) {
            poll_once(run, 0); /* responses are read while the generator catches up, too */
        }
    }
}

static bool is_patient(const struct run *run, int64_t since_ns) {
    return now_ns() < since_ns + (int64_t)(run->options->patience_s * SECOND_NS);
}

static void send_after_responses(struct run *run) {
    for (uint32_t i = 0; i < run->options->clients; i++) {
        issue_due(run, &run->clients[i], run->begun_ns);
        flush(run, &run->clients[i]);
    }
    while (run->open > 0 && now_ns() < run->end_ns && run->result->requests < run->request_limit &&
           (run->options->requests == 0 || is_patient(run, run->last_response_ns))) {
        poll_once(run, POLL_NS);
    }
}

static void measure(struct run *run) {
    const struct load_options *options = run->options;
    bool counted = options->requests > 0;
    run->measuring = true;
    run->begun_ns = run->last_response_ns = now_ns();
    run->end_ns = counted ? INT64_MAX : run->begun_ns + (int64_t)(options->seconds * SECOND_NS);
    if (options->rate > 0) {
        run->request_limit = counted ? options->requests : (uint64_t)(options->rate * options->seconds);
        send_at_fixed_rate(run);
    } else {
        run->request_limit = counted ? options->requests : UINT64_MAX;
        send_after_responses(run);
    }
    int64_t sent_ns = now_ns();
    while ((run->in_flight > 0 || run->connecting > 0 || run->unnotified > 0) && is_patient(run, sent_ns)) {
        poll_once(run, POLL_NS);
    }
    int64_t last_ns = counted ? sent_ns : run->end_ns;
    last_ns = run->last_response_ns > last_ns ? run->last_response_ns : last_ns;
    run->result->seconds = (double)(last_ns - run->begun_ns) / SECOND_NS;
    if (counted) {
        run->result->requests = options->requests; /* requests that could not be sent have no response either */
    }
}

static void count_and_free_clients(struct run *run) {
    for (uint32_t i = 0; i < run->options->clients; i++) {
        struct load_client *client = &run->clients[i];
        run->result->unanswered_clients += !client->closed && (!client->ready || client->in_flight > 0) ? 1 : 0;
        for (uint32_t j = 0; j < run->options->link_count; j++) {
            if (!client->closed) {
                close(client->links[j].fd);
            }
            gs_buffer_close(&client->links[j].in);
            gs_buffer_close(&client->links[j].out);
        }
        free(client->slots);
    }
    run->result->unnotified_clients = run->unnotified;
    free(run->clients);
}

void load_run(const struct load_options *options, struct load_result *result) {
    struct run run = {.options = options, .result = result, .epoll = epoll_create1(0)};
    run.clients = calloc(options->clients, sizeof *run.clients);
    load_require(run.clients != NULL && run.epoll >= 0, "start");
    load_require(getrandom(&run.random, sizeof run.random, 0) == sizeof run.random, "getrandom");
    if (options->poisson) {
        draw_arrivals(&run);
    }
    int64_t resident_before = resident_bytes(options->pid);
    connect_clients(&run);
    result->idle_bytes = resident_bytes(options->pid) - resident_before;
    if (options->wait) {
        load_require(puts("connected") >= 0 && fflush(stdout) == 0 && getchar() != EOF, "--wait");
    }
    result->client_cpu_s = -cpu_s(0);
    result->server_cpu_s = -cpu_s(options->pid);
    measure(&run);
    result->client_cpu_s += cpu_s(0);
    result->server_cpu_s += cpu_s(options->pid);
    load_require(result->latencies_us.failed == 0, "memory");
    if (options->hold) {
        load_require(puts("finished") >= 0 && fflush(stdout) == 0 && getchar() != EOF, "--hold");
    }
    count_and_free_clients(&run);
    free(run.arrivals);
    close(run.epoll);
}
