#include "node/cache/redis_url.h"

#include <stdbool.h>
#include <string.h>

enum { REDIS_PORT = 6379, DATABASE_MAX = 65535 };

struct part {
    const char *text;
    size_t length;
};

static struct part text_part(const char *text) {
    return (struct part){text, strlen(text)};
}

static bool begins(struct part part, const char *prefix) {
    size_t length = strlen(prefix);
    return part.length >= length && memcmp(part.text, prefix, length) == 0;
}

/* Splits at a byte, which belongs to neither half: the first one, or the last. False, and `part` is the left half, when
 * there is none. */
static bool split(struct part part, char byte, bool last, struct part *ret_left, struct part *ret_right) {
    const char *at = NULL;
    for (size_t i = 0; i < part.length && (at == NULL || last); i++) {
        at = part.text[i] == byte ? part.text + i : at;
    }
    size_t length = at != NULL ? (size_t)(at - part.text) : part.length;
    *ret_left = (struct part){part.text, length};
    *ret_right = at != NULL ? (struct part){at + 1, part.length - length - 1} : (struct part){"", 0};
    return at != NULL;
}

static int hex_digit(char digit) {
    return digit >= '0' && digit <= '9'   ? digit - '0'
           : digit >= 'a' && digit <= 'f' ? digit - 'a' + 10
           : digit >= 'A' && digit <= 'F' ? digit - 'A' + 10
                                          : -1;
}

/* The part as text, with a byte for each %XX. False: it is too long, or a %XX is none, or stands for NUL. */
static bool decode(struct part part, char *ret_text, size_t size) {
    size_t length = 0;
    for (size_t i = 0; i < part.length; i++) {
        char byte = part.text[i];
        if (byte == '%') {
            int high = i + 2 < part.length ? hex_digit(part.text[i + 1]) : -1;
            int low = high >= 0 ? hex_digit(part.text[i + 2]) : -1;
            if (low < 0 || high * 16 + low == 0) {
                return false;
            }
            byte = (char)(high * 16 + low);
            i += 2;
        }
        if (length + 1 >= size) {
            return false;
        }
        ret_text[length++] = byte;
    }
    ret_text[length] = '\0';
    return true;
}

static bool read_number(struct part part, uint32_t least, uint32_t most, uint32_t *ret_number) {
    uint32_t number = 0;
    for (size_t i = 0; i < part.length; i++) {
        if (part.text[i] < '0' || part.text[i] > '9' || i == 5) {
            return false;
        }
        number = number * 10 + (uint32_t)(part.text[i] - '0');
    }
    if (part.length == 0 || number < least || number > most) {
        return false;
    }
    *ret_number = number;
    return true;
}

static int bad(struct gs_problem *problem, const char *why) {
    return gs_problem_set(
        problem, GS_EINVAL, NULL,
        "%s; expected redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE] or unix://[[USER]:PASSWORD@]/PATH[?db=DATABASE]",
        why);
}

/* Parses [[USER]:PASSWORD@] at the start of `rest`. A user without a password would be silently ignored. */
static int read_login(struct part *rest, struct gs_redis_url *url, struct gs_problem *problem) {
    struct part login;
    struct part place;
    struct part user;
    struct part password;
    if (!split(*rest, '@', true, &login, &place)) {
        return 0;
    }
    if (!split(login, ':', false, &user, &password)) {
        return bad(problem, "the password must be preceded by a colon");
    }
    if (password.length == 0) {
        return bad(problem, "the password is empty; to connect without one, omit the @ and everything before it");
    }
    if (!decode(user, url->user, sizeof url->user) || !decode(password, url->password, sizeof url->password)) {
        return bad(problem, "the user or the password is too long, or has an invalid %XX escape");
    }
    *rest = place;
    return 0;
}

/* HOST[:PORT] */
static int read_place(struct part place, struct gs_redis_url *url, struct gs_problem *problem) {
    struct part host;
    struct part port;
    uint32_t number = REDIS_PORT;
    bool has_port = false;
    if (begins(place, "[")) {
        struct part behind;
        if (!split((struct part){place.text + 1, place.length - 1}, ']', false, &host, &behind) ||
            (behind.length > 0 && behind.text[0] != ':')) {
            return bad(problem, "the address in brackets is malformed");
        }
        has_port = split(behind, ':', false, &behind, &port);
    } else {
        has_port = split(place, ':', false, &host, &port);
    }
    if (host.length == 0 || !decode(host, url->host, sizeof url->host)) {
        return bad(problem, "the host is missing or too long");
    }
    if (has_port && !read_number(port, 1, UINT16_MAX, &number)) {
        return bad(problem, "the port is not a number from 1 to 65535 (an IPv6 address goes in brackets)");
    }
    url->port = (uint16_t)number;
    return 0;
}

static int read_tcp(struct part rest, struct gs_redis_url *url, struct gs_problem *problem) {
    struct part place;
    struct part database;
    (void)split(rest, '/', false, &place, &database);
    if (memchr(database.text, '@', database.length) != NULL) {
        return bad(problem, "a / in the user or the password must be written %2F");
    }
    const char *at = strrchr(rest.text, '@');
    if (strchr(at != NULL ? at : rest.text, '?') != NULL) {
        return bad(problem, "options after a ? are not supported");
    }
    int error = read_login(&place, url, problem);
    if (error == 0) {
        error = read_place(place, url, problem);
    }
    if (error == 0 && database.length > 0 && !read_number(database, 0, DATABASE_MAX, &url->database)) {
        error = bad(problem, "the database is not a number from 0 to 65535");
    }
    return error;
}

static int read_unix(struct part rest, struct gs_redis_url *url, struct gs_problem *problem) {
    struct part place;
    struct part query;
    bool has_query = split(rest, '?', false, &place, &query);
    int error = read_login(&place, url, problem);
    if (error == 0 && (!begins(place, "/") || !decode(place, url->path, sizeof url->path))) {
        error = bad(problem, "the socket path must begin with / and have at most 103 bytes");
    }
    if (error == 0 && has_query) {
        struct part database = begins(query, "db=") ? (struct part){query.text + 3, query.length - 3} : query;
        if (database.text == query.text || !read_number(database, 0, DATABASE_MAX, &url->database)) {
            error = bad(problem, "only db=DATABASE, from 0 to 65535, may follow the ?");
        }
    }
    return error;
}

int gs_redis_url_parse(const char *text, struct gs_redis_url *ret_url, struct gs_problem *problem) {
    struct gs_redis_url url = {.port = 0};
    struct part whole = text_part(text);
    int error = 0;
    if (begins(whole, "redis://")) {
        error = read_tcp(text_part(text + strlen("redis://")), &url, problem);
    } else if (begins(whole, "valkey://")) {
        error = read_tcp(text_part(text + strlen("valkey://")), &url, problem);
    } else if (begins(whole, "unix://")) {
        error = read_unix(text_part(text + strlen("unix://")), &url, problem);
    } else if (begins(whole, "rediss://") || begins(whole, "valkeys://")) {
        error =
            bad(problem, "TLS is not supported; put HAProxy between the node and Redis (docs/operations/capacity.md)");
    } else {
        error = bad(problem,
                    "the URL must begin with redis://, valkey:// or unix:// (Cluster and Sentinel are not supported)");
    }
    if (error == 0) {
        *ret_url = url;
    }
    return error;
}
