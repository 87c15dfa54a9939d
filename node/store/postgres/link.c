#include "node/store/postgres/link.h"

#include "gossip/bytes.h"
#include "node/base/clock.h"
#include "node/store/engines.h"
#include "node/store/outage.h"
#include "node/store/postgres/compact/log_segments.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

/* The pause after an abandoned wait lets retries and queued requests fail without a wait of their own. */
enum { OUTAGE_PAUSE_MS = 500 };

static const char no_response[] = "the server does not respond";

/* libpq's messages end in a newline and may have several lines: one line, cut to fit. */
static void set_trouble(struct gs_pg_link *link, const char *text) {
    size_t length = 0;
    const char *end = strstr(text, "\nLOCATION:"); /* in the server's source: for nobody here */
    end = end != NULL ? end : text + strlen(text);
    for (const char *at = text; at < end && length + 3 < sizeof link->trouble; at++) {
        bool blank = *at == '\n' || *at == '\t' || *at == ' ';
        if (!blank) {
            link->trouble[length++] = *at;
        } else if (length > 0 && link->trouble[length - 1] != ' ' && strspn(at, "\n\t ") < (size_t)(end - at)) {
            if (*at == '\n' && link->trouble[length - 1] != ':') {
                link->trouble[length++] = ';';
            }
            link->trouble[length++] = ' ';
        }
    }
    link->trouble[length] = '\0';
}

int gs_pg_link_lose(struct gs_pg_link *link, const char *reason) {
    const char *said = link->conn != NULL ? PQerrorMessage(link->conn) : "";
    char text[4 * GS_PG_TROUBLE_MAX];
    /* While libpq connects, its message is the beginning of a sentence, which it never ends after our own timeout. */
    (void)snprintf(text, sizeof text, "%s%s", said, said[0] != '\0' && said[strlen(said) - 1] == '\n' ? "" : reason);
    set_trouble(link, text);
    link->sqlstate[0] = '\0';
    gs_pg_link_close(link);
    return GS_ESTORE;
}

void gs_pg_link_close(struct gs_pg_link *link) {
    PQfinish(link->conn); /* NULL is allowed; it sends a goodbye without waiting for an answer */
    gs_pg_log_forget(link);
    link->conn = NULL;
    link->unreplicated = false;
    link->deferred_count = 0;
}

/* When an answer that is waited for from now on is late. */
static int64_t answer_deadline_ms(const struct gs_pg_link *link) {
    return link->wait_ms < 0 ? INT64_MAX
                             : (int64_t)gs_mono_ms() + (link->wait_ms > 0 ? link->wait_ms : GS_PG_ANSWER_MS);
}

static int poll_in_slices(struct gs_pg_link *link, short events, int64_t deadline_ms) {
    const bool is_watched = link->fails_fast || link->is_derived;
    const uint64_t begun_ms = is_watched ? gs_mono_ms() : 0;
    for (;;) {
        if (link->generation != NULL && *link->generation != link->opened_generation) {
            return gs_pg_link_lose(link, "the connection is obsolete: the primary server or the lease has changed");
        }
        int64_t left = deadline_ms - (int64_t)gs_mono_ms();
        int64_t most = link->generation != NULL || is_watched ? GS_OUTAGE_CHECK_MS : INT32_MAX;
        bool is_last = left <= most;
        left = is_last ? left : most;
        struct pollfd poll_fd = {.fd = PQsocket(link->conn), .events = events};
        int ready = poll(&poll_fd, 1, left > 0 ? (int)left : 0);
        if (ready > 0) {
            return 0;
        }
        if (ready == 0 && is_last) {
            return gs_pg_link_lose(link, no_response);
        }
        if (ready == 0 && link->fails_fast && gs_outage_ends_wait(begun_ms)) {
            link->retry_at_ms = gs_mono_ms() + OUTAGE_PAUSE_MS;
            return gs_pg_link_lose(link, no_response);
        }
        if (ready == 0 && link->is_derived && gs_outage_delays_stop(begun_ms)) {
            return gs_pg_link_lose(link, "the node is stopping, and the server has not responded");
        }
        if (ready < 0 && errno != EINTR) {
            return gs_pg_link_lose(link, strerror(errno));
        }
    }
}

/* Waits for `events` on the socket. 0, or GS_ESTORE at the deadline. */
static int wait_for(struct gs_pg_link *link, short events, int64_t deadline_ms) {
    gs_outage_begin_wait();
    const int error = poll_in_slices(link, events, deadline_ms);
    gs_outage_end_wait();
    return error;
}

static int finish_connecting(struct gs_pg_link *link) {
    const int64_t deadline_ms = (int64_t)gs_mono_ms() + GS_PG_CONNECT_MS;
    short events = POLLOUT;
    for (;;) {
        int error = wait_for(link, events, deadline_ms);
        if (error != 0) {
            return error;
        }
        switch (PQconnectPoll(link->conn)) {
        case PGRES_POLLING_OK:
            return 0;
        case PGRES_POLLING_READING:
            events = POLLIN;
            break;
        case PGRES_POLLING_WRITING:
            events = POLLOUT;
            break;
        default:
            return gs_pg_link_lose(link, "cannot connect");
        }
    }
}

/* The warning after which a commit is no longer waited for has no code of its own, and its text is in the server's
 * language: the place in the server's source is the same in all of them. */
static void on_notice(void *context, const PGresult *notice) {
    struct gs_pg_link *link = context;
    const char *place = PQresultErrorField(notice, PG_DIAG_SOURCE_FUNCTION);
    link->unreplicated = link->unreplicated || (place != NULL && strcmp(place, "SyncRepWaitForLSN") == 0);
}

/* Takes the SQLSTATE out of a failed connection's message ("…: FATAL:  28P01: …"), which is all that libpq says of it.
 */
static void take_sqlstate(struct gs_pg_link *link) {
    for (char *at = strstr(link->trouble, ": "); at != NULL; at = strstr(at + 2, ": ")) {
        char *state = at + 2;
        size_t length = strspn(state, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ");
        if (length == GS_PG_SQLSTATE_SIZE - 1 && strncmp(state + length, ": ", 2) == 0 &&
            strcspn(state, "0123456789") < length) {
            memcpy(link->sqlstate, state, length);
            link->sqlstate[length] = '\0';
            memmove(state, state + length + 2, strlen(state + length + 2) + 1);
            return;
        }
    }
}

/* What no waiting changes: a user, a password or a database that the server does not take. */
static bool is_told_wrong(const struct gs_pg_link *link) {
    return strncmp(link->sqlstate, "28", 2) == 0 || strcmp(link->sqlstate, "3D000") == 0 ||
           strstr(link->trouble, "no password supplied") != NULL; /* libpq itself, in its own language */
}

/* One place that a URL names. Empty: what the URL, or libpq, says. */
struct address {
    char host[256];
    char numeric[64];
    char port[8];
};

/* Entry `index` of a list with commas; the only one counts for all. False: the list is shorter. */
static bool list_entry(const char *list, int index, char *ret_entry, size_t size) {
    const char *at = list != NULL ? list : "";
    bool single = strchr(at, ',') == NULL;
    for (int i = 0; i < index && !single; i++) {
        at += strcspn(at, ",");
        if (*at == '\0') {
            return false;
        }
        at++;
    }
    (void)snprintf(ret_entry, size, "%.*s", (int)strcspn(at, ","), at);
    return index == 0 || !single;
}

/* Adds every address that the host's name has: a silent one must not take the time of the others. */
static uint32_t add_addresses(const struct address *named, struct address *addresses, uint32_t count) {
    struct addrinfo *found = NULL;
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    bool is_name =
        named->host[0] != '\0' && named->host[0] != '/' && named->host[0] != '@' && named->numeric[0] == '\0';
    uint32_t before = count;
    if (is_name && getaddrinfo(named->host, NULL, &hints, &found) == 0) {
        for (const struct addrinfo *at = found; at != NULL && count < GS_PG_ADDRESSES_MAX; at = at->ai_next) {
            addresses[count] = *named;
            count += getnameinfo(at->ai_addr, at->ai_addrlen, addresses[count].numeric, sizeof addresses[count].numeric,
                                 NULL, 0, NI_NUMERICHOST) == 0
                         ? 1
                         : 0;
        }
        freeaddrinfo(found);
    }
    if (count == before && count < GS_PG_ADDRESSES_MAX) {
        addresses[count++] = *named; /* libpq says what is wrong with it */
    }
    return count;
}

static const char *option(const PQconninfoOption *options, const char *keyword) {
    for (; options->keyword != NULL; options++) {
        if (strcmp(options->keyword, keyword) == 0) {
            return options->val;
        }
    }
    return NULL;
}

/* GS_EINVAL: not a URL. */
static int read_addresses(struct gs_pg_link *link, const char *url, struct address *addresses, uint32_t *ret_count) {
    struct gs_problem problem = {.detail = "out of memory"};
    PQconninfoOption *options = gs_postgres_check_url(url, &problem) == 0 ? PQconninfoParse(url, NULL) : NULL;
    if (options == NULL) {
        set_trouble(link, problem.detail);
        return GS_EINVAL;
    }
    const char *hosts = option(options, "host");
    const char *numerics = option(options, "hostaddr");
    uint32_t count = 0;
    for (int i = 0; i < GS_PG_ADDRESSES_MAX; i++) {
        struct address named = {.host = ""};
        bool host = list_entry(hosts, i, named.host, sizeof named.host);
        bool numeric = list_entry(numerics, i, named.numeric, sizeof named.numeric);
        if (!host && !numeric) {
            break;
        }
        const char *ports = option(options, "port");
        (void)list_entry(ports, i, named.port, sizeof named.port);
        if (named.port[0] == '\0' && ports != NULL && strchr(ports, ',') != NULL) {
            /* libpq ignores an empty value, and would apply the URL's whole list of ports to this one host. */
            (void)snprintf(named.port, sizeof named.port, "5432");
        }
        count = add_addresses(&named, addresses, count);
    }
    PQconninfoFree(options);
    *ret_count = count;
    return 0;
}

/* What comes before `dbname` are defaults that the URL may override; what comes after it is fixed. */
static int try_address(struct gs_pg_link *link, const char *url, const char *name, const struct address *address) {
    const char *const keywords[] = {"target_session_attrs",
                                    "keepalives_idle",
                                    "keepalives_interval",
                                    "keepalives_count",
                                    "tcp_user_timeout",
                                    "dbname",
                                    "host",
                                    "hostaddr",
                                    "port",
                                    "application_name",
                                    "client_encoding",
                                    NULL};
    const char *const values[] = {"read-write",     "10",          "5",  "3",    "20000", url, address->host,
                                  address->numeric, address->port, name, "UTF8", NULL};
    gs_pg_link_close(link);
    if (gs_mono_ms() < link->retry_at_ms && gs_outage_is_detected()) {
        return gs_pg_link_lose(link, no_response);
    }
    link->conn = PQconnectStartParams(keywords, values, 1);
    (void)PQsetErrorVerbosity(link->conn, PQERRORS_VERBOSE); /* with the SQLSTATE */
    (void)PQsetNoticeReceiver(link->conn, on_notice, link);  /* the default writes to stderr */
    int error =
        PQstatus(link->conn) == CONNECTION_BAD ? gs_pg_link_lose(link, "cannot connect") : finish_connecting(link);
    if (error == GS_ESTORE) {
        take_sqlstate(link);
        return is_told_wrong(link) ? GS_EINVAL : error;
    }
    (void)PQsetErrorVerbosity(link->conn, PQERRORS_TERSE); /* DETAIL and CONTEXT may quote rows */
    return PQsetnonblocking(link->conn, 1) == 0 ? 0 : gs_pg_link_lose(link, "cannot connect");
}

/* A start opens several connections, and each would wait for the same silent address. After one has waited, the others
 * therefore begin with the address that has responded. */
enum { SHORTCUT_MS = 30000 };
static _Atomic uint32_t shortcut_address;
static _Atomic uint64_t shortcut_until_ms;

/* The first that answers as asked; `trouble` says of each of the others why it is not. */
int gs_pg_link_connect(struct gs_pg_link *link, const char *url, const char *name, uint32_t first) {
    struct address addresses[GS_PG_ADDRESSES_MAX];
    char troubles[GS_PG_TROUBLE_MAX] = "";
    uint32_t count = 0;
    int error = read_addresses(link, url, addresses, &count);
    const uint64_t begun_ms = gs_mono_ms();
    if (first == GS_PG_ANY_ADDRESS) {
        first = begun_ms < shortcut_until_ms ? shortcut_address : 0;
    }
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        link->address = (first + i) % count;
        error = try_address(link, url, name, &addresses[link->address]);
        if (error != 0 && gs_pg_url_may_have_spilled(url)) {
            (void)snprintf(link->trouble, sizeof link->trouble, "cannot connect; " GS_PG_ENCODING_ADVICE);
        }
        if (error == 0 && i > 0 && gs_mono_ms() - begun_ms >= GS_PG_CONNECT_MS) {
            shortcut_address = link->address;
            shortcut_until_ms = gs_mono_ms() + SHORTCUT_MS;
        }
        if (error != GS_ESTORE) {
            return error;
        }
        (void)strncat(troubles, troubles[0] != '\0' ? "; " : "", sizeof troubles - strlen(troubles) - 1);
        (void)strncat(troubles, link->trouble, sizeof troubles - strlen(troubles) - 1);
        error = i + 1 < count ? 0 : error;
    }
    if (error == GS_ESTORE) {
        memcpy(link->trouble, troubles, sizeof troubles);
    }
    return error;
}

/* Reads while it writes: a server whose answers nobody takes stops reading. */
int gs_pg_link_next(struct gs_pg_link *link, PGresult **ret_result) {
    const int64_t deadline_ms = answer_deadline_ms(link);
    if (link->conn == NULL) {
        return GS_ESTORE;
    }
    int left = PQflush(link->conn);
    while (left >= 0 && PQisBusy(link->conn)) {
        int error = wait_for(link, (short)(POLLIN | (left > 0 ? POLLOUT : 0)), deadline_ms);
        if (error != 0) {
            return error;
        }
        if (PQconsumeInput(link->conn) == 0) {
            return gs_pg_link_lose(link, "the connection was lost");
        }
        left = PQflush(link->conn);
    }
    if (left < 0) {
        return gs_pg_link_lose(link, "the connection was lost");
    }
    PGresult *result = PQgetResult(link->conn);
    if (PQstatus(link->conn) == CONNECTION_BAD || link->unreplicated) {
        PQclear(result);
        return gs_pg_link_lose(link, link->unreplicated ? "the wait for the synchronous standby was canceled"
                                                        : "the connection was lost");
    }
    *ret_result = result;
    return 0;
}

/* The message of a data exception (class 22) may quote the rejected value, so it is cut at the first quotation mark.
 * Translations use marks outside of ASCII. */
static void omit_value(struct gs_pg_link *link) {
    size_t length = 0;
    while (link->trouble[length] != '\0' && link->trouble[length] != '"' && (uint8_t)link->trouble[length] < 0x80) {
        length++;
    }
    if (link->trouble[length] != '\0') {
        (void)snprintf(link->trouble + length, sizeof link->trouble - length, "... (SQLSTATE %s)", link->sqlstate);
    }
}

/* 08: connection; 57P: shutting down, crashed, starting up; 25006: it has become a standby. */
int gs_pg_link_refused(struct gs_pg_link *link, const PGresult *result) {
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *text = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    set_trouble(link, text != NULL ? text : PQresultErrorMessage(result));
    (void)snprintf(link->sqlstate, sizeof link->sqlstate, "%s", state != NULL ? state : "");
    if (strncmp(link->sqlstate, "22", 2) == 0) {
        omit_value(link);
    }
    bool gone = strncmp(link->sqlstate, "08", 2) == 0 || strncmp(link->sqlstate, "57P", 3) == 0 || state == NULL ||
                strcmp(link->sqlstate, "25006") == 0;
    if (gone) {
        gs_pg_link_close(link);
    }
    return gone ? GS_ESTORE : GS_EIO;
}

/* Takes all results of what was sent, keeps the last one that has rows, and the first error. */
static int collect(struct gs_pg_link *link, PGresult **ret_result) {
    PGresult *kept = NULL;
    PGresult *result = NULL;
    int refused = 0;
    int error;
    while ((error = gs_pg_link_next(link, &result)) == 0 && result != NULL) {
        ExecStatusType status = PQresultStatus(result);
        if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK && status != PGRES_EMPTY_QUERY && refused == 0) {
            refused = gs_pg_link_refused(link, result);
        }
        PQclear(kept);
        kept = result;
        if (link->conn == NULL) {
            break;
        }
    }
    error = refused != 0 ? refused : error;
    if (error != 0 || ret_result == NULL) {
        PQclear(kept);
        return error;
    }
    *ret_result = kept;
    return 0;
}

int gs_pg_link_drain(struct gs_pg_link *link) {
    return collect(link, NULL);
}

int gs_pg_link_sync(struct gs_pg_link *link) {
    int refused = 0;
    bool end = false;
    if (PQpipelineSync(link->conn) == 0) {
        return gs_pg_link_lose(link, "the connection was lost");
    }
    while (!end) {
        PGresult *result = NULL;
        int error = gs_pg_link_next(link, &result);
        if (error != 0) {
            return error;
        }
        ExecStatusType status = result != NULL ? PQresultStatus(result) : PGRES_COMMAND_OK;
        end = status == PGRES_PIPELINE_SYNC;
        /* libpq forgets single-row mode only when it sends outside of pipeline mode: rows may still come one by one. */
        bool fine = end || status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK || status == PGRES_SINGLE_TUPLE ||
                    status == PGRES_PIPELINE_ABORTED;
        if (!fine && refused == 0) {
            refused = gs_pg_link_refused(link, result);
        }
        PQclear(result);
        if (link->conn == NULL) {
            return refused;
        }
    }
    return PQexitPipelineMode(link->conn) != 0
               ? refused
               : gs_pg_link_lose(link, "the connection is in an unexpected protocol state");
}

int gs_pg_link_flush(struct gs_pg_link *link) {
    const int64_t deadline_ms = answer_deadline_ms(link);
    int left;
    while ((left = PQflush(link->conn)) > 0) {
        int error = wait_for(link, POLLIN | POLLOUT, deadline_ms);
        if (error != 0) {
            return error;
        }
        if (PQconsumeInput(link->conn) == 0) {
            break;
        }
    }
    return left == 0 ? 0 : gs_pg_link_lose(link, "the connection was lost");
}

int gs_pg_link_query(struct gs_pg_link *link, const char *sql, PGresult **ret_result) {
    if (link->conn == NULL) {
        return GS_ESTORE;
    }
    if (PQsendQuery(link->conn, sql) == 0) {
        return gs_pg_link_lose(link, "the connection was lost");
    }
    return collect(link, ret_result);
}

int gs_pg_link_command(struct gs_pg_link *link, const char *sql) {
    return gs_pg_link_query(link, sql, NULL);
}

int gs_pg_link_command_long(struct gs_pg_link *link, const char *sql) {
    const int wait_ms = link->wait_ms;
    link->wait_ms = -1;
    const int error = gs_pg_link_command(link, sql);
    link->wait_ms = wait_ms;
    return error;
}

int gs_pg_link_prepare(struct gs_pg_link *link, const char *name, const char *sql) {
    if (link->conn == NULL) {
        return GS_ESTORE;
    }
    return PQsendPrepare(link->conn, name, sql, 0, NULL) != 0 ? gs_pg_link_drain(link)
                                                              : gs_pg_link_lose(link, "the connection was lost");
}

int gs_pg_link_limit_locks(struct gs_pg_link *link, int ms) {
    char sql[40];
    (void)snprintf(sql, sizeof sql, "SET lock_timeout = %d", ms);
    return gs_pg_link_command(link, sql);
}

bool gs_pg_link_is_blocked(const struct gs_pg_link *link) {
    return strcmp(link->sqlstate, "55P03") == 0 || strcmp(link->sqlstate, "40P01") == 0;
}

int gs_pg_link_declare(struct gs_pg_link *link, const char *name, const char *sql) {
    const int error = gs_pg_link_prepare(link, name, sql);
    if (error != GS_EIO || !gs_pg_link_is_blocked(link) || link->deferred_count == GS_PG_DEFERRED_MAX) {
        return error;
    }
    link->deferred[link->deferred_count].name = name;
    link->deferred[link->deferred_count++].sql = sql;
    link->sqlstate[0] = link->trouble[0] = '\0';
    return 0;
}

/* Returns `deferred_count` unless the statement is deferred. */
static uint32_t find_deferred(const struct gs_pg_link *link, const char *name) {
    uint32_t at = 0;
    while (at < link->deferred_count && strcmp(link->deferred[at].name, name) != 0) {
        at++;
    }
    return at;
}

int gs_pg_link_complete(struct gs_pg_link *link, const char *name) {
    const uint32_t at = find_deferred(link, name);
    const int error = at < link->deferred_count ? gs_pg_link_prepare(link, name, link->deferred[at].sql) : 0;
    if (error == 0 && at < link->deferred_count) {
        link->deferred[at] = link->deferred[--link->deferred_count];
    }
    return error;
}

void gs_pg_add_number(struct gs_pg_parameters *parameters, uint64_t number) {
    uint8_t *bytes = parameters->numbers[parameters->count];
    gs_put_be(bytes, number, 8);
    gs_pg_add_bytes(parameters, bytes, 8);
}

void gs_pg_add_bytes(struct gs_pg_parameters *parameters, const void *bytes, size_t length) {
    parameters->values[parameters->count] = bytes;
    parameters->lengths[parameters->count] = (int)length;
    parameters->count++;
}

void gs_pg_add_slice(struct gs_pg_parameters *parameters, struct gs_slice bytes) {
    gs_pg_add_bytes(parameters, bytes.length > 0 ? (const void *)bytes.bytes : "", bytes.length);
}

int gs_pg_link_send(struct gs_pg_link *link, const char *name, const struct gs_pg_parameters *parameters) {
    static const int binary[GS_PG_PARAMETERS_MAX] = {1, 1, 1, 1, 1, 1, 1, 1, 1, 1};
    static const struct gs_pg_parameters none;
    parameters = parameters != NULL ? parameters : &none;
    if (link->conn == NULL) {
        return GS_ESTORE;
    }
    const int error = PQpipelineStatus(link->conn) == PQ_PIPELINE_OFF ? gs_pg_link_complete(link, name) : 0;
    if (error != 0) {
        return error;
    }
    const uint32_t at = find_deferred(link, name);
    const int sent = at < link->deferred_count
                         ? PQsendQueryParams(link->conn, link->deferred[at].sql, parameters->count, NULL,
                                             parameters->values, parameters->lengths, binary, 1)
                         : PQsendQueryPrepared(link->conn, name, parameters->count, parameters->values,
                                               parameters->lengths, binary, 1);
    return sent != 0 ? 0 : gs_pg_link_lose(link, "the connection was lost");
}

int gs_pg_link_run(struct gs_pg_link *link, const char *name, const struct gs_pg_parameters *parameters,
                   PGresult **ret_result) {
    int error = gs_pg_link_send(link, name, parameters);
    return error != 0 ? error : collect(link, ret_result);
}

int gs_pg_run_numbers(struct gs_pg_link *link, const char *name, const uint64_t *numbers, int count,
                      PGresult **ret_result) {
    struct gs_pg_parameters parameters = {.count = 0};
    for (int i = 0; i < count; i++) {
        gs_pg_add_number(&parameters, numbers[i]);
    }
    return gs_pg_link_run(link, name, &parameters, ret_result);
}

static uint64_t number_of(const PGresult *result, int row, int column, int size) {
    const uint8_t *bytes = (const uint8_t *)PQgetvalue(result, row, column);
    return PQgetlength(result, row, column) == size ? gs_get_be(bytes, size) : 0;
}

uint64_t gs_pg_number(const PGresult *result, int row, int column) {
    return number_of(result, row, column, 8);
}

uint32_t gs_pg_number4(const PGresult *result, int row, int column) {
    return (uint32_t)number_of(result, row, column, 4);
}
