#include "node/front/http/head.h"

#include <string.h>
#include <strings.h>

enum { DELETE_CHARACTER = 0x7f };

/* True if one of eight bytes is below 0x20 or equal to 0x7f. */
static bool has_control_character(const uint8_t *bytes) {
    const uint64_t ones = UINT64_MAX / 255;
    uint64_t word = 0;
    memcpy(&word, bytes, sizeof word);
    const uint64_t deletes = word ^ (ones * DELETE_CHARACTER);
    return ((((word - ones * ' ') & ~word) | ((deletes - ones) & ~deletes)) & (ones * 0x80)) != 0;
}

/* `at` is the position of an LF. Two bare LFs end a head, so that the client gets its error response at once. */
static bool ends_head(const uint8_t *bytes, size_t at) {
    return (at >= 1 && bytes[at - 1] == '\n') || (at >= 3 && memcmp(bytes + at - 3, "\r\n\r", 3) == 0);
}

enum gs_http_scan gs_http_head_scan(struct gs_slice bytes, size_t *scanned) {
    const size_t length = bytes.length < GS_HTTP_HEAD_BUFFER ? bytes.length : GS_HTTP_HEAD_BUFFER;
    size_t at = *scanned;
    while (at < length) {
        while (length - at > sizeof(uint64_t) && !has_control_character(bytes.bytes + at)) {
            at += sizeof(uint64_t);
        }
        while (at + 1 < length && bytes.bytes[at] >= ' ' && bytes.bytes[at] != DELETE_CHARACTER) {
            at++;
        }
        const uint8_t byte = bytes.bytes[at];
        if (byte == '\n' && ends_head(bytes.bytes, at)) {
            *scanned = at + 1;
            return GS_HTTP_SCAN_COMPLETE;
        }
        if ((byte < ' ' && byte != '\r' && byte != '\n') || byte == DELETE_CHARACTER) {
            return GS_HTTP_SCAN_MALFORMED;
        }
        at++;
    }
    *scanned = at;
    return at == GS_HTTP_HEAD_BUFFER ? GS_HTTP_SCAN_MALFORMED : GS_HTTP_SCAN_INCOMPLETE;
}

static bool is_visible(char character) {
    return character > ' ' && character < DELETE_CHARACTER;
}

static char *skip_visible(char *at) {
    while (is_visible(*at)) {
        at++;
    }
    return at;
}

static char *skip_spaces(char *at) {
    while (*at == ' ') {
        at++;
    }
    return at;
}

/* Terminates the word at `word` and returns the next one, or NULL if either is missing. */
static char *cut_word(char *word) {
    char *end = skip_visible(word);
    if (end == word || *end != ' ') {
        return NULL;
    }
    *end = '\0';
    return skip_spaces(end + 1);
}

/* The methods that CivetWeb passes to a handler. The router rejects those that no route has. */
static bool is_known_method(const char *method) {
    static const char *const methods[] = {"GET",     "PATCH",    "POST",  "PUT",  "DELETE", "HEAD",      "OPTIONS",
                                          "CONNECT", "PROPFIND", "MKCOL", "LOCK", "UNLOCK", "PROPPATCH", "REPORT"};
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++) {
        if (strcmp(method, methods[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* The path of a target in origin form or absolute form, or NULL. */
static char *find_path(char *target) {
    if (target[0] == '/') {
        return target;
    }
    if (strncasecmp(target, "http://", strlen("http://")) != 0 &&
        strncasecmp(target, "https://", strlen("https://")) != 0) {
        return NULL;
    }
    char *path = strpbrk(strchr(target, '/') + 2, "/?#");
    return path != NULL && *path == '/' ? path : NULL;
}

/* Returns 0 and the start of the next line (NULL: there is none), or a fault code. */
static int parse_request_line(char *text, struct gs_http_head *head, char **ret_fields) {
    char *method = is_visible(*text) ? text : text + strspn(text, " \r\n");
    char *target = cut_word(method);
    char *version = target != NULL ? cut_word(target) : NULL;
    if (version == NULL || strncmp(version, "HTTP/", strlen("HTTP/")) != 0) {
        return GS_EREQUEST;
    }
    char *end = skip_visible(version);
    char *fields = end + 2;
    if (strcmp(end, "\n\n") == 0) { /* a request that was typed by hand; it has no field that could be misread */
        fields = NULL;
    } else if (end[0] != '\r' || end[1] != '\n') {
        return GS_EREQUEST;
    }
    *end = '\0';
    version += strlen("HTTP/");
    if (!is_known_method(method)) { /* an HTTP/2 client begins with the method PRI */
        return strncmp(version, "1.", 2) == 0 ? GS_EUNKNOWNMETHOD : GS_EHTTPVERSION;
    }
    head->is_1_0 = strcmp(version, "1.0") == 0;
    if (!head->is_1_0 && strcmp(version, "1.1") != 0) {
        return GS_EHTTPVERSION;
    }
    char *path = find_path(target);
    if (path == NULL) {
        return GS_EREQUEST;
    }
    char *query = strchr(path, '?');
    if (query != NULL) {
        *query++ = '\0';
    }
    head->method = method;
    head->path = path;
    head->query = query;
    *ret_fields = fields;
    return 0;
}

/* Returns the start of the next line, or NULL if the line is not "Name: value" CR LF. */
static char *parse_field(char *line, struct gs_header *ret_header) {
    char *colon = line;
    while (is_visible(*colon) && *colon != ':') {
        colon++;
    }
    if (colon == line || *colon != ':') {
        return NULL;
    }
    char *value = skip_spaces(colon + 1);
    char *end = value + strcspn(value, "\r\n");
    if (end[0] != '\r' || end[1] != '\n') {
        return NULL;
    }
    *colon = *end = '\0';
    *ret_header = (struct gs_header){.name = line, .value = value};
    return end + 2;
}

int gs_http_head_parse(char *text, size_t length, struct gs_http_head *head, struct gs_fault *fault) {
    char *line = NULL;
    gs_http_head_clear(head);
    int error = parse_request_line(text, head, &line);
    if (error != 0) {
        return gs_fault_set(fault, error);
    }
    if (length > GS_HTTP_HEAD_MAX) {
        return gs_problem_set(&fault->problem, GS_EHEAD, NULL, "the request line and headers exceed %d bytes",
                              GS_HTTP_HEAD_MAX);
    }
    while (line != NULL && !(line + 2 == text + length && line[0] == '\r')) {
        if (head->header_count == GS_HTTP_HEADERS_MAX) {
            return gs_problem_set(&fault->problem, GS_EHEAD, NULL, "the request has more than %d header fields",
                                  GS_HTTP_HEADERS_MAX);
        }
        line = parse_field(line, &head->headers[head->header_count]);
        if (line == NULL) {
            return gs_problem_set(&fault->problem, GS_EREQUEST, NULL,
                                  "a header line is folded, has whitespace around its name, or does not end in CR LF");
        }
        head->header_count++;
    }
    return 0;
}
