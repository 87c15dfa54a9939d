/* The front's parser against the real CivetWeb. The input is what a client sends on one connection.
 *
 * Each request that the front accepts is sent to a CivetWeb server in this process, followed by a marker request.
 * CivetWeb must report the same method, target, header fields and body, and then the marker, so both agree on where the
 * request ends. CivetWeb itself rejects tabs, chunk extensions and a query outside ASCII. For every request that can be
 * forwarded, also one with a tab or such a query, the same is checked for its forwarded form. The front must also reach
 * the same result when the bytes arrive one at a time, and an accepted head must have no ambiguous line. */
#define _GNU_SOURCE /* strcasestr */
#include "tests/fuzz/fuzz.h"

#include "node/front/http/body.h"
#include "node/service/request/target.h"
#include "node/service/request/text.h"

#include <arpa/inet.h>
#include <civetweb.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

enum { REQUESTS_MAX = 4 };

static const char marker[] = "GET /marker HTTP/1.1\r\n\r\n";
static const char marker_description[] = "GET /marker\n\n";

static struct {
    struct sockaddr_in address;
    int socket; /* -1: not connected */
    pthread_mutex_t lock;
    struct gs_buffer seen; /* the descriptions of the requests that CivetWeb has parsed */
} oracle = {.socket = -1, .lock = PTHREAD_MUTEX_INITIALIZER};

struct parsed {
    char *text; /* owned */
    struct gs_http_head head;
    struct gs_http_framing framing;
    struct gs_http_body body;
    size_t head_length, length;
};

static void describe_target(const char *method, const char *path, const char *query, struct gs_buffer *out) {
    gs_buffer_printf(out, "%s %s%s", method, path, query != NULL ? "?" : "");
    for (const uint8_t *at = (const uint8_t *)query; at != NULL && *at != '\0'; at++) {
        gs_buffer_printf(out, *at < 0x80 ? "%c" : "%%%02X", *at);
    }
    gs_buffer_byte(out, '\n');
}

/* Each request gets one byte as its response. The Connection fields are overwritten, so that CivetWeb continues. */
static int on_request(struct mg_connection *connection) {
    struct mg_request_info *info = (struct mg_request_info *)mg_get_request_info(connection);
    char bytes[4096];
    int length = 0;
    pthread_mutex_lock(&oracle.lock);
    describe_target(info->request_method, info->local_uri_raw, info->query_string, &oracle.seen);
    for (int i = 0; i < info->num_headers; i++) {
        const struct gs_slice value = gs_slice_trim(gs_text_slice(info->http_headers[i].value));
        gs_buffer_printf(&oracle.seen, "%s: %.*s\n", info->http_headers[i].name, (int)value.length,
                         (const char *)value.bytes);
        if (strcasecmp(info->http_headers[i].name, "Connection") == 0) {
            info->http_headers[i].value = "keep-alive";
        }
    }
    info->http_version = "1.1";
    gs_buffer_byte(&oracle.seen, '\n');
    while ((length = mg_read(connection, bytes, sizeof bytes)) > 0) {
        gs_buffer_append(&oracle.seen, bytes, (size_t)length);
    }
    gs_buffer_text(&oracle.seen, length < 0 ? "(malformed body)" : "");
    pthread_mutex_unlock(&oracle.lock);
    (void)mg_write(connection, "+", 1);
    return 200;
}

static void start_oracle(void) {
    const char *options[] = {"listening_ports", "127.0.0.1:0", "num_threads", "2", "tcp_nodelay", "1",
                             "enable_keep_alive", "yes", "max_request_size", "49152",
                             /* no time limit, and targets as they were sent */
                             "keep_alive_timeout_ms", "-1000", "decode_url", "no", "decode_query_string", "no", NULL};
    struct mg_server_port port = {0};
    static struct mg_context *civetweb;
    (void)mg_init_library(0);
    sigset_t alarm; /* libFuzzer's timer would make CivetWeb close a connection */
    sigemptyset(&alarm);
    sigaddset(&alarm, SIGALRM);
    pthread_sigmask(SIG_BLOCK, &alarm, NULL);
    civetweb = mg_start(&(struct mg_callbacks){.begin_request = on_request}, NULL, options);
    pthread_sigmask(SIG_UNBLOCK, &alarm, NULL);
    FUZZ_REQUIRE(civetweb != NULL && mg_get_server_ports(civetweb, 1, &port) == 1);
    oracle.address = (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons((uint16_t)port.port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

/* The socket is closed with a reset, so that no port stays in TIME_WAIT. */
static void connect_oracle(void) {
    const int on = 1;
    const struct linger reset = {.l_onoff = 1};
    if (oracle.address.sin_port == 0) {
        start_oracle();
    }
    oracle.socket = socket(AF_INET, SOCK_STREAM, 0);
    FUZZ_REQUIRE(setsockopt(oracle.socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);
    FUZZ_REQUIRE(setsockopt(oracle.socket, SOL_SOCKET, SO_LINGER, &reset, sizeof reset) == 0);
    FUZZ_REQUIRE(connect(oracle.socket, (const struct sockaddr *)&oracle.address, sizeof oracle.address) == 0);
}

/* False if CivetWeb has closed the connection. libFuzzer's time limit ends a wait for a response that never comes. */
static bool receive_response(void) {
    char byte = 0;
    ssize_t length = 0;
    do {
        length = recv(oracle.socket, &byte, 1, 0);
    } while (length < 0 && errno == EINTR);
    FUZZ_REQUIRE(length <= 0 || byte == '+');
    return length > 0;
}

/* `may_close`: CivetWeb may close the connection after the request, instead of reading the marker. */
static void require_agreement(struct gs_slice request, struct gs_buffer *description, bool may_close) {
    struct gs_buffer sent = {0};
    gs_buffer_append(&sent, request.bytes, request.length);
    gs_buffer_text(&sent, marker);
    if (oracle.socket < 0) {
        connect_oracle();
    }
    FUZZ_REQUIRE(send(oracle.socket, sent.bytes, sent.length, MSG_NOSIGNAL) == (ssize_t)sent.length);
    FUZZ_REQUIRE(receive_response());
    if (receive_response()) {
        gs_buffer_text(description, marker_description);
    } else {
        FUZZ_REQUIRE(may_close);
        (void)close(oracle.socket);
        oracle.socket = -1;
    }
    pthread_mutex_lock(&oracle.lock);
    fuzz_require_equal(&oracle.seen, description->bytes, description->length);
    gs_buffer_close(&oracle.seen);
    pthread_mutex_unlock(&oracle.lock);
    gs_buffer_close(&sent);
    gs_buffer_close(description);
}

static bool concerns_connection(const char *name) {
    return strcasecmp(name, "Connection") == 0 || strcasecmp(name, "Upgrade") == 0 || strcasecmp(name, "Expect") == 0;
}

static struct gs_buffer describe(const struct parsed *request, bool forwarded) {
    const struct gs_http_head *head = &request->head;
    struct gs_buffer out = {0};
    describe_target(head->method, head->path, head->query, &out);
    for (uint32_t i = 0; i < head->header_count; i++) {
        if (!forwarded || !concerns_connection(head->headers[i].name)) {
            gs_buffer_printf(&out, "%s: %s\n", head->headers[i].name, head->headers[i].value);
        }
    }
    gs_buffer_byte(&out, '\n');
    gs_buffer_append(&out, request->body.content.bytes, request->body.content.length);
    return out;
}

static uint32_t count_fields(const struct gs_http_head *head, const char *name) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < head->header_count; i++) {
        count += strcasecmp(head->headers[i].name, name) == 0 ? 1 : 0;
    }
    return count;
}

static bool asks_for_upgrade(const struct gs_http_head *head) {
    for (uint32_t i = 0; i < head->header_count; i++) {
        if (strcasecmp(head->headers[i].name, "Connection") == 0 &&
            strcasestr(head->headers[i].value, "upgrade") != NULL) {
            return true;
        }
    }
    return false;
}

static bool needs_rewriting(const struct parsed *request, const uint8_t *bytes) {
    for (const char *at = request->head.query; at != NULL && *at != '\0'; at++) {
        if ((uint8_t)*at >= 0x80) {
            return true;
        }
    }
    return memchr(bytes, '\t', request->head_length) != NULL;
}

/* The request without its chunk extensions, as a parser sees it that only searches for the end of each size line. */
static struct gs_buffer strip_extensions(const struct parsed *request, const uint8_t *bytes) {
    struct gs_buffer out = {0};
    size_t at = request->framing.chunked ? request->head_length : request->length;
    gs_buffer_append(&out, bytes, at);
    while (at < request->length) {
        const uint8_t *line_feed = memchr(bytes + at, '\n', request->length - at);
        FUZZ_REQUIRE(line_feed != NULL && memchr(bytes + at, '\r', request->length - at) == line_feed - 1);
        char *digits_end = NULL;
        const size_t size = strtoull((const char *)bytes + at, &digits_end, 16);
        gs_buffer_append(&out, bytes + at, (size_t)((const uint8_t *)digits_end - bytes) - at);
        at = (size_t)(line_feed + 1 - bytes) + size + 2;
        FUZZ_REQUIRE(at <= request->length);
        gs_buffer_append(&out, line_feed - 1, size + 4);
    }
    return out;
}

static void compare_with_civetweb(const struct parsed *request, const uint8_t *bytes) {
    /* CivetWeb drops a request whose absolute target names another port. */
    const bool is_absolute = request->head.path[-1] != ' ' && request->head.path[-1] != '\0';
    if (!is_absolute && !request->body.has_trailers && !needs_rewriting(request, bytes)) {
        struct gs_buffer description = describe(request, false);
        struct gs_buffer sent = strip_extensions(request, bytes);
        require_agreement(gs_slice_make(sent.bytes, sent.length), &description, asks_for_upgrade(&request->head));
        gs_buffer_close(&sent);
    }
    if (!request->framing.chunked) {
        struct gs_buffer forwarded = {0};
        struct gs_buffer description = describe(request, true);
        gs_http_framing_forward(&request->head, gs_slice_make(bytes + request->head_length, request->framing.length),
                                &forwarded);
        require_agreement(gs_slice_make(forwarded.bytes, forwarded.length), &description, false);
        gs_buffer_close(&forwarded);
    }
}

/* CivetWeb accepts more than a proxy might, so agreement with it does not suffice. */
static void require_unambiguous(const struct parsed *request, const uint8_t *bytes) {
    const struct gs_http_head *head = &request->head;
    uint32_t lines = 0;
    FUZZ_REQUIRE(count_fields(head, "Content-Length") + count_fields(head, "Transfer-Encoding") <= 1);
    FUZZ_REQUIRE(count_fields(head, "Host") <= 1 && request->head_length <= GS_HTTP_HEAD_MAX);
    for (size_t i = (size_t)(head->method - request->text) + 1; head->header_count > 0 && i < request->head_length;
         i++) {
        FUZZ_REQUIRE((bytes[i] == '\n') == (bytes[i - 1] == '\r'));
        FUZZ_REQUIRE(bytes[i - 1] != '\n' || (bytes[i] != ' ' && bytes[i] != '\t' && bytes[i] != ':'));
        lines += bytes[i] == '\n' ? 1 : 0;
    }
    FUZZ_REQUIRE(head->header_count == 0 || lines == head->header_count + 2);
    for (uint32_t i = 0; i < head->header_count; i++) {
        FUZZ_REQUIRE(bytes[head->headers[i].name - request->text + (ptrdiff_t)strlen(head->headers[i].name)] == ':');
        FUZZ_REQUIRE(strpbrk(head->headers[i].name, " \t") == NULL);
    }
}

static void check_target(const struct gs_http_head *head) {
    struct gs_arena arena = {0};
    struct gs_target target;
    struct gs_fault fault = {0};
    if (gs_target_parse(head->path, head->query, &arena, &target, &fault) == 0) {
        FUZZ_REQUIRE(target.segment_count >= 1 && target.segment_count <= GS_SEGMENTS_MAX);
        for (uint32_t i = 0; i < target.segment_count; i++) {
            struct gs_slice segment = target.segments[i];
            FUZZ_REQUIRE(segment.length == 0 || memchr(segment.bytes, '\0', segment.length) == NULL);
            FUZZ_REQUIRE(!(segment.length == 1 && segment.bytes[0] == '.'));
            FUZZ_REQUIRE(!(segment.length == 2 && memcmp(segment.bytes, "..", 2) == 0));
        }
    }
    gs_arena_close(&arena);
}

static bool names_cause(const struct gs_fault *fault) {
    struct gs_fault generic = {0};
    (void)gs_fault_set(&generic, fault->problem.code);
    return strcmp(fault->problem.detail, generic.problem.detail) != 0;
}

/* Parses the first request as if the input arrived `step` bytes at a time. False if it is incomplete or rejected. */
static bool parse(struct gs_slice input, size_t step, struct parsed *request) {
    struct gs_fault fault = {0};
    enum gs_http_scan scan = GS_HTTP_SCAN_INCOMPLETE;
    for (size_t arrived = 0; scan == GS_HTTP_SCAN_INCOMPLETE && arrived < input.length;) {
        arrived += step < input.length - arrived ? step : input.length - arrived;
        scan = gs_http_head_scan(gs_slice_make(input.bytes, arrived), &request->head_length);
    }
    if (scan != GS_HTTP_SCAN_COMPLETE) {
        FUZZ_REQUIRE(gs_http_head_fail(input, &fault) != 0 && names_cause(&fault));
        return false;
    }
    request->text = calloc(request->head_length + 1, 1);
    FUZZ_REQUIRE(request->text != NULL);
    memcpy(request->text, input.bytes, request->head_length);
    FUZZ_REQUIRE(strlen(request->text) == request->head_length);
    int error = gs_http_head_parse(request->text, request->head_length, &request->head, &fault);
    error = error != 0 ? error : gs_http_framing_check(&request->head, &request->framing, &fault);
    gs_http_body_init(&request->body, &request->framing, NULL);
    request->length = request->head_length;
    while (error == 0 && !gs_http_body_is_complete(&request->body) && request->length < input.length) {
        const size_t left = input.length - request->length;
        struct gs_slice piece = gs_slice_make(input.bytes + request->length, step < left ? step : left);
        error = gs_http_body_feed(&request->body, &piece, &fault);
        request->length = (size_t)(piece.bytes - input.bytes);
    }
    FUZZ_REQUIRE(error == 0 || (fault.problem.code == error && gs_fault_info(error).status >= 400));
    FUZZ_REQUIRE(error != GS_EREQUEST || names_cause(&fault));
    return error == 0 && gs_http_body_is_complete(&request->body);
}

static void close_parsed(struct parsed *request) {
    gs_buffer_close(&request->body.content);
    free(request->text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    bool continues = true;
    for (int i = 0; continues && i < REQUESTS_MAX; i++) {
        struct parsed request = {0};
        struct parsed bytewise = {0};
        const bool accepted = parse(gs_slice_make(data, size), size, &request);
        FUZZ_REQUIRE(parse(gs_slice_make(data, size), 1, &bytewise) == accepted);
        if (accepted) {
            FUZZ_REQUIRE(bytewise.length == request.length);
            fuzz_require_equal(&bytewise.body.content, request.body.content.bytes, request.body.content.length);
            require_unambiguous(&request, data);
            check_target(&request.head);
            compare_with_civetweb(&request, data);
            data += request.length;
            size -= request.length;
        }
        continues = accepted && request.framing.keep_alive && !request.body.has_trailers;
        close_parsed(&request);
        close_parsed(&bytewise);
    }
    return 0;
}
