#include "node/front/http/head.h"

#include <string.h>
#include <strings.h>

enum { DELETE_CHARACTER = 0x7f, TLS_HANDSHAKE_RECORD = 0x16 };

/* Returns the index of the first of eight bytes that is below 0x20 or equal to 0x7f, or 8. A borrow can flag a later
 * byte wrongly, but never an earlier one. */
static size_t find_control_character(const uint8_t *bytes) {
    const uint64_t ones = UINT64_MAX / 255;
    uint64_t word = 0;
    memcpy(&word, bytes, sizeof word);
    word = __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? word : __builtin_bswap64(word);
    const uint64_t deletes = word ^ (ones * DELETE_CHARACTER);
    const uint64_t flags = ((word - ones * ' ') | (deletes - ones)) & ~word & (ones * 0x80);
    return flags == 0 ? sizeof word : (size_t)__builtin_ctzll(flags) / 8;
}

/* `at` is the position of an LF. Two bare LFs end a head, so that the client gets its error response at once. */
static bool ends_head(const uint8_t *bytes, size_t at) {
    return (at >= 1 && bytes[at - 1] == '\n') || (at >= 3 && memcmp(bytes + at - 3, "\r\n\r", 3) == 0);
}

static bool is_forbidden(uint8_t byte) {
    return (byte < ' ' && byte != '\r' && byte != '\n' && byte != '\t') || byte == DELETE_CHARACTER;
}

enum gs_http_scan gs_http_head_scan(struct gs_slice bytes, size_t *scanned) {
    const size_t length = bytes.length < GS_HTTP_HEAD_BUFFER ? bytes.length : GS_HTTP_HEAD_BUFFER;
    size_t at = *scanned;
    while (at < length) {
        for (size_t plain = sizeof(uint64_t); plain == sizeof(uint64_t) && length - at > plain; at += plain) {
            plain = find_control_character(bytes.bytes + at);
        }
        at += bytes.bytes[at] == '\r' && at + 1 < length ? 1 : 0;
        const uint8_t byte = bytes.bytes[at];
        if (byte == '\n' && ends_head(bytes.bytes, at)) {
            *scanned = at + 1;
            return GS_HTTP_SCAN_COMPLETE;
        }
        if (is_forbidden(byte)) {
            return GS_HTTP_SCAN_MALFORMED;
        }
        at++;
    }
    *scanned = at;
    return at == GS_HTTP_HEAD_BUFFER ? GS_HTTP_SCAN_MALFORMED : GS_HTTP_SCAN_INCOMPLETE;
}

static int reject(struct gs_fault *fault, const char *cause) {
    return gs_problem_set(&fault->problem, GS_EREQUEST, NULL, "%s", cause);
}

static int reject_size(struct gs_fault *fault) {
    return gs_problem_set(&fault->problem, GS_EHEAD, NULL, "the request line and headers exceed %d bytes",
                          GS_HTTP_HEAD_MAX);
}

int gs_http_head_fail(struct gs_slice bytes, struct gs_fault *fault) {
    unsigned line = 1;
    if (bytes.length > 0 && bytes.bytes[0] == TLS_HANDSHAKE_RECORD) {
        return reject(fault, "the client began a TLS handshake, but this address serves plain HTTP");
    }
    for (size_t at = 0; at < bytes.length && at < GS_HTTP_HEAD_BUFFER; at++) {
        if (is_forbidden(bytes.bytes[at])) {
            return gs_problem_set(&fault->problem, GS_EREQUEST, NULL,
                                  "line %u of the request has the control character 0x%02x", line, bytes.bytes[at]);
        }
        line += bytes.bytes[at] == '\n' ? 1 : 0;
    }
    return bytes.length >= GS_HTTP_HEAD_BUFFER
               ? reject_size(fault)
               : reject(fault, "the client stopped sending before the empty line that ends the headers");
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
    char *end = word;
    while ((uint8_t)*end > ' ') {
        end++;
    }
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
    char *authority = strchr(target, '/') + 2;
    char *path = authority + strcspn(authority, "/?#");
    if (*path != '/') { /* an empty path means "/" (RFC 9110 section 4.2.3) */
        *--path = '/';
    }
    return path;
}

/* A path is logged and audited as it was sent, so it must be ASCII. The service validates the query. */
static int parse_target(char *target, struct gs_http_head *head, struct gs_fault *fault) {
    char *path = find_path(target);
    if (path == NULL) {
        return reject(fault, "the request target must begin with \"/\", \"http://\" or \"https://\"");
    }
    char *query = strchr(path, '?');
    if (query != NULL) {
        *query++ = '\0';
    }
    if (*skip_visible(path) != '\0') {
        return reject(fault, "the URL's path has a character outside ASCII, which must be percent-encoded");
    }
    head->path = path;
    head->query = query;
    return 0;
}

/* Returns 0 and the start of the next line (NULL: there is none), or a fault code. */
static int parse_request_line(char *text, struct gs_http_head *head, char **ret_fields, struct gs_fault *fault) {
    char *method = is_visible(*text) ? text : text + strspn(text, " \r\n");
    char *target = cut_word(method);
    char *version = target != NULL ? cut_word(target) : NULL;
    if (version == NULL || strncmp(version, "HTTP/", strlen("HTTP/")) != 0) {
        return reject(fault,
                      "the request line is not \"METHOD URL HTTP/1.1\"; a space in the URL must be written as %20");
    }
    char *end = skip_visible(version);
    char *fields = end + 2;
    if (strcmp(end, "\n\n") == 0) { /* a request that was typed by hand; it has no field that could be misread */
        fields = NULL;
    } else if (end[0] != '\r' || end[1] != '\n') {
        return reject(fault, "the request line does not end in CR LF after the HTTP version");
    }
    *end = '\0';
    version += strlen("HTTP/");
    if (!is_known_method(method)) { /* an HTTP/2 client begins with the method PRI */
        return gs_fault_set(fault, strncmp(version, "1.", 2) == 0 ? GS_EUNKNOWNMETHOD : GS_EHTTPVERSION);
    }
    head->is_1_0 = strcmp(version, "1.0") == 0;
    if (!head->is_1_0 && strcmp(version, "1.1") != 0) {
        return gs_fault_set(fault, GS_EHTTPVERSION);
    }
    int error = parse_target(target, head, fault);
    if (error == 0) {
        head->method = method;
        *ret_fields = fields;
    }
    return error;
}

/* `end` is the first byte of the line that cannot be part of a field name. */
static const char *describe_bad_name(const char *line, const char *end) {
    switch (*end) {
    case ' ':
    case '\t':
        return end == line ? "begins with whitespace; folded lines are not allowed"
                           : "has whitespace in or after its name";
    case '\r':
    case '\n':
        return end == line ? "does not end in CR LF" : "has no colon";
    case ':':
        return "has no name";
    default:
        return "has a character outside ASCII in its name";
    }
}

/* Parses "Name: value" CR LF and advances *line. Returns NULL, or what is wrong with the line. */
static const char *parse_field(char **line, struct gs_header *ret_header) {
    char *name = *line;
    char *colon = name;
    while (is_visible(*colon) && *colon != ':') {
        colon++;
    }
    if (colon == name || *colon != ':') {
        return describe_bad_name(name, colon);
    }
    char *end = colon + strcspn(colon, "\t\r\n");
    for (; *end == '\t'; end += strcspn(end, "\t\r\n")) {
        *end = ' ';
    }
    if (end[0] != '\r' || end[1] != '\n') {
        return "does not end in CR LF";
    }
    *line = end + 2;
    while (end[-1] == ' ') {
        end--;
    }
    *colon = *end = '\0';
    *ret_header = (struct gs_header){.name = name, .value = skip_spaces(colon + 1)};
    return NULL;
}

int gs_http_head_parse(char *text, size_t length, struct gs_http_head *head, struct gs_fault *fault) {
    char *line = NULL;
    gs_http_head_clear(head);
    int error = parse_request_line(text, head, &line, fault);
    if (error != 0) {
        return error;
    }
    if (length > GS_HTTP_HEAD_MAX) {
        return reject_size(fault);
    }
    while (line != NULL && !(line + 2 == text + length && line[0] == '\r')) {
        if (head->header_count == GS_HTTP_HEADERS_MAX) {
            return gs_problem_set(&fault->problem, GS_EHEAD, NULL, "the request has more than %d header fields",
                                  GS_HTTP_HEADERS_MAX);
        }
        const char *cause = parse_field(&line, &head->headers[head->header_count]);
        if (cause != NULL) {
            return gs_problem_set(&fault->problem, GS_EREQUEST, NULL, "header line %u %s",
                                  (unsigned)head->header_count + 1, cause);
        }
        head->header_count++;
    }
    return 0;
}
