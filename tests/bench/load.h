/* The load generator's shared types. load.c parses the options and prints the report, load_run.c schedules requests and
 * owns the sockets, and load_protocols.c encodes requests and validates responses. One thread does everything. */
#ifndef GS_BENCH_LOAD_H
#define GS_BENCH_LOAD_H

#include <globalstate/memory.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { LOAD_DEPTH_MAX = 1024, LOAD_LINKS_MAX = 2, LOAD_MESSAGE_MAX = 16 * 1024 * 1024, LOAD_PERIODS_MAX = 240 };
enum { LOAD_ID_BYTES = 35 /* of each id in --ids */ };

struct load_protocol;

/* The usage text in load.c describes each option. */
struct load_options {
    /* The protocol of each of a client's connections. A request succeeds if it succeeds on all of them. */
    const struct load_protocol *protocols[LOAD_LINKS_MAX];
    uint16_t ports[LOAD_LINKS_MAX];
    uint32_t link_count;
    /* Each client's last connection sends no requests, and only receives notifications about the client's player. */
    bool has_listener;
    struct gs_buffer player; /* the content of --player */
    struct gs_buffer ids;    /* the content of --ids */
    const char *script;
    char **tokens;
    uint32_t token_count;
    uint32_t clients, depth, players, write_percent, batch, pid, items, periods;
    uint64_t requests;
    double rate, seconds, patience_s;
    bool fill, keyed, listen, wait, hold, minimal, action, transfer, zipf, poisson;
};

struct load_request {
    uint64_t id;     /* unique in a run; id % LOAD_DEPTH_MAX is the request's slot in its client */
    uint64_t random; /* the source of the idempotency key and of the purchased item */
    int64_t due_ns;
    uint32_t player, payee;
    uint32_t awaited; /* responses still expected; 0: the slot is free */
    bool write, failed;
    bool warm_up; /* the read that each client sends before the measurement */
};

/* One TCP connection of a client. */
struct load_link {
    const struct load_options *options;
    const struct load_protocol *protocol;
    struct load_client *client;
    struct gs_buffer in;  /* the start of an incomplete message */
    struct gs_buffer out; /* bytes not yet sent */
    int fd;
    bool connected, blocked;
    bool upgraded;  /* WebSocket: the HTTP response to the handshake has arrived */
    bool ready;     /* the handshake is complete */
    bool committed; /* PostgreSQL: the current statement inserted its row */
};

struct load_client {
    struct load_link links[LOAD_LINKS_MAX];
    struct load_request *slots; /* an array of options.depth requests */
    const char *token;
    uint32_t index, in_flight;
    /* At a fixed request rate, the number of requests that should have been sent by now, and the number actually
     * sent. */
    uint64_t due, sent;
    /* With --listen, the player's highest version in write responses, and in change notifications. With --listener or
     * --action, the number of writes that got a response, and the number that notifications reported. */
    uint64_t written_version, notified_version;
    bool ready, closed;
};

enum load_message_kind {
    LOAD_INCOMPLETE, /* more bytes are needed */
    LOAD_OTHER,      /* A message that requires no action. */
    LOAD_READY,      /* the handshake has succeeded */
    LOAD_RESPONSE,
    LOAD_CHANGE, /* a change notification for the client's player */
    LOAD_CLOSED  /* a rejected handshake, a close frame, or bytes that violate the protocol */
};

struct load_message {
    enum load_message_kind kind;
    size_t length;                /* bytes consumed */
    struct load_request *request; /* the request to which a response belongs */
    bool success;                 /* the response has the expected status and content */
    uint64_t merged;              /* The number of writes that a change notification covers. */
    uint64_t version;             /* the player's version, if the client listens */
};

/* The client side of one wire protocol. Each function may append bytes to send to link->out. */
struct load_protocol {
    const char *name;
    void (*greet)(struct load_link *link); /* Starts the handshake. NULL if the protocol has none. */
    /* Encodes a request. NULL if the protocol only receives notifications. */
    void (*encode)(struct load_link *link, const struct load_request *request);
    /* Parses the first message. A NUL byte follows the `length` bytes. */
    struct load_message (*parse)(struct load_link *link, const char *bytes, size_t length);
};

extern const struct load_protocol load_http, load_websocket, load_redis, load_redis_listener, load_postgres;

struct load_result {
    uint64_t requests, successes, errors, writes, changes; /* `writes` counts only successful writes. */
    uint32_t rejected_clients, disconnected_clients, unanswered_clients, unnotified_clients;
    struct gs_buffer latencies_us; /* a uint32_t for each success */
    /* With --periods, how many of them arrived in each period. Late responses count toward the last one. */
    uint64_t period_successes[LOAD_PERIODS_MAX];
    double seconds, client_cpu_s, server_cpu_s;
    int64_t idle_bytes; /* growth of the server's resident memory while the clients connected */
};

/* Runs the load and fills the zeroed `result`. The caller frees result->latencies_us. */
void load_run(const struct load_options *options, struct load_result *result);

/* Unless the condition holds, prints `what` with errno and exits with status 2. */
void load_require(bool condition, const char *what);

#endif
