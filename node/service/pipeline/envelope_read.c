#include "node/service/pipeline/envelope.h"

#include "node/service/request/members.h"
#include "node/service/request/message_pack.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/json.h>
#include <globalstate/text.h>
#include <globalstate/whole.h>

enum { METHOD_MAX = 16, ID_DIGITS_MAX = 20 };

/* A walk through the members of an untrusted object. It checks the object's own syntax, and only finds the end of each
 * name and value; their readers validate them. */
struct members {
    struct gs_slice rest;
    bool packed, begun, malformed;
    uint64_t left; /* MessagePack: names and values */
    struct gs_slice name, value;
};

static inline bool is_space(uint8_t byte) {
    return byte == ' ' || byte == '\t' || byte == '\n' || byte == '\r';
}

static inline void advance(struct gs_slice *rest, size_t length) {
    *rest = gs_slice_make(rest->bytes + length, rest->length - length);
}

static inline void skip_space(struct gs_slice *rest) {
    while (rest->length > 0 && is_space(rest->bytes[0])) {
        advance(rest, 1);
    }
}

static inline bool take_byte(struct gs_slice *rest, uint8_t byte) {
    skip_space(rest);
    bool found = rest->length > 0 && rest->bytes[0] == byte;
    if (found) {
        advance(rest, 1);
    }
    return found;
}

/* The closing quote of a string whose content begins at `at`, or NULL. */
static const uint8_t *string_end(const uint8_t *at, const uint8_t *end) {
    const uint8_t *quote = NULL;
    for (; (quote = memchr(at, '"', (size_t)(end - at))) != NULL; at = quote + 1) {
        const uint8_t *escapes = quote;
        while (escapes > at && escapes[-1] == '\\') {
            escapes--;
        }
        if ((quote - escapes) % 2 == 0) {
            break;
        }
    }
    return quote;
}

/* A value ends at the first separator that is outside all strings and brackets. */
static bool take_json(struct gs_slice *rest, struct gs_slice *ret_value) {
    skip_space(rest);
    const uint8_t *end = rest->bytes + rest->length;
    size_t depth = 0;
    for (const uint8_t *at = rest->bytes; at < end; at++) {
        const uint8_t byte = *at;
        const bool closes = byte == '}' || byte == ']';
        if (byte == '"') {
            at = string_end(at + 1, end);
            if (at == NULL) {
                return false;
            }
        } else if (byte == '{' || byte == '[') {
            depth++;
        } else if (depth > 0) {
            depth -= closes ? 1 : 0;
        } else if (closes || byte == ',' || byte == ':' || is_space(byte)) {
            *ret_value = gs_slice_make(rest->bytes, (size_t)(at - rest->bytes));
            advance(rest, ret_value->length);
            return ret_value->length > 0;
        }
    }
    return false;
}

/* False if the value is not an object. */
static bool members_begin(struct members *members, struct gs_slice object, bool packed) {
    struct gs_msgpack_item item = {0};
    *members = (struct members){.rest = object, .packed = packed};
    if (!packed) {
        return take_byte(&members->rest, '{');
    }
    bool is_map = gs_msgpack_take_item(&members->rest, &item) && item.kind == GS_KIND_MAP;
    members->left = item.children;
    return is_map;
}

/* False at the end, or if the object is malformed. */
static bool members_next(struct members *members) {
    struct gs_slice *rest = &members->rest;
    if (members->packed ? members->left == 0 : take_byte(rest, '}')) {
        if (!members->packed) {
            skip_space(rest);
        }
        members->malformed = rest->length > 0;
        return false;
    }
    if (members->packed) {
        members->left -= 2;
        members->malformed =
            !gs_msgpack_take_value(rest, &members->name) || !gs_msgpack_take_value(rest, &members->value);
    } else {
        members->malformed = (members->begun && !take_byte(rest, ',')) || !take_json(rest, &members->name) ||
                             !take_byte(rest, ':') || !take_json(rest, &members->value);
    }
    members->begun = true;
    return !members->malformed;
}

/* The content of a text that needs no decoding; otherwise its bytes are NULL. */
static struct gs_slice plain_text(struct gs_slice value, bool packed) {
    struct gs_msgpack_item item;
    if (packed) {
        bool is_text = gs_msgpack_take_item(&value, &item) && item.kind == GS_KIND_STR;
        return is_text && gs_utf8_valid(item.payload.bytes, item.payload.length) ? item.payload : (struct gs_slice){0};
    }
    if (value.length < 2 || value.bytes[0] != '"' || value.bytes[value.length - 1] != '"') {
        return (struct gs_slice){0};
    }
    for (size_t i = 1; i + 1 < value.length; i++) {
        if (value.bytes[i] < ' ' || value.bytes[i] >= 0x80 || value.bytes[i] == '"' || value.bytes[i] == '\\') {
            return (struct gs_slice){0};
        }
    }
    return gs_slice_make(value.bytes + 1, value.length - 2);
}

/* The content of any text, which may be in `spare`. Its bytes are NULL if the value is not a valid text. */
static struct gs_slice read_text(struct gs_slice value, bool packed, struct gs_buffer *spare) {
    struct gs_slice text = plain_text(value, packed);
    if (text.bytes == NULL && !packed && gs_json_parse((const char *)value.bytes, value.length, 0, spare, NULL) == 0) {
        text = plain_text(gs_slice_make(spare->bytes, spare->length), true);
    }
    return text;
}

/* The usual JSON string is printable ASCII without escapes, and only needs a terminator. Otherwise NULL. */
static char *terminate_plain(struct gs_slice value) {
    uint8_t *bytes = (uint8_t *)value.bytes;
    size_t at = 1;
    if (value.length < 2 || bytes[0] != '"') {
        return NULL;
    }
    while (at + 1 < value.length && bytes[at] > '"' && bytes[at] < 0x7f && bytes[at] != '\\') {
        at++;
    }
    if (at + 1 < value.length || bytes[at] != '"') {
        return NULL;
    }
    bytes[at] = '\0';
    return (char *)bytes + 1;
}

/* Overwrites a text, whose encoding is longer than its content, with a C string. NULL if the value is not a text or
 * has a control character other than a tab. */
static char *decode_in_place(struct gs_slice value, bool packed) {
    char *string = packed ? NULL : terminate_plain(value);
    if (string != NULL) {
        return string;
    }
    struct gs_buffer spare = {0};
    const struct gs_slice text = read_text(value, packed, &spare);
    string = text.bytes != NULL ? (char *)value.bytes : NULL;
    for (size_t i = 0; i < text.length && string != NULL; i++) {
        const uint8_t byte = text.bytes[i];
        string[i] = (char)byte;
        string = (byte < ' ' && byte != '\t') || byte == 0x7f ? NULL : string;
    }
    if (string != NULL) {
        string[text.length] = '\0';
    }
    gs_buffer_close(&spare);
    return string;
}

enum gs_envelope_kind gs_envelope_classify(struct gs_slice message, bool packed, struct gs_slice *ret_value) {
    enum gs_envelope_kind kind = GS_ENVELOPE_OTHER;
    struct members members;
    uint32_t count = 0;
    if (!members_begin(&members, packed ? message : gs_text_skip_mark(message), packed)) {
        return kind;
    }
    for (; members_next(&members); count++) {
        const struct gs_slice name = plain_text(members.name, packed);
        if (gs_slice_is(name, "request") || gs_slice_is(name, "token")) {
            kind = name.bytes[0] == 'r' ? GS_ENVELOPE_REQUEST : GS_ENVELOPE_TOKEN;
            *ret_value = members.value;
        }
    }
    return members.malformed ? GS_ENVELOPE_OTHER : kind != GS_ENVELOPE_OTHER && count > 1 ? GS_ENVELOPE_MIXED : kind;
}

static bool is_null(struct gs_slice value, bool packed) {
    return gs_slice_is(value, packed ? "\xc0" : "null");
}

static bool is_whole_float(struct gs_slice packed) {
    struct gs_buffer value = {0};
    struct gs_problem problem;
    const bool is_whole = gs_msgpack_parse(packed, 1, &value, &problem) == 0 &&
                          gs_whole_read(gs_slice_make(value.bytes, value.length), &(int64_t){0});
    gs_buffer_close(&value);
    return is_whole;
}

static bool is_integer(struct gs_slice value, bool packed) {
    struct gs_msgpack_item item;
    if (packed) {
        struct gs_slice rest = value;
        return gs_msgpack_take_item(&rest, &item) &&
               (item.kind == GS_KIND_INT || (item.kind == GS_KIND_DOUBLE && is_whole_float(value)));
    }
    value = gs_digits_trim_fraction(value);
    (void)take_byte(&value, '-');
    bool valid = value.length > 0 && value.length <= ID_DIGITS_MAX && (value.bytes[0] != '0' || value.length == 1);
    for (size_t i = 0; i < value.length && valid; i++) {
        valid = value.bytes[i] >= '0' && value.bytes[i] <= '9';
    }
    return valid;
}

static bool is_id(struct gs_slice value, bool packed) {
    struct gs_buffer spare = {0};
    bool valid = value.length <= GS_ENVELOPE_HEAD_MAX &&
                 (is_integer(value, packed) || read_text(value, packed, &spare).bytes != NULL);
    gs_buffer_close(&spare);
    return valid;
}

/* RFC 9110 section 5.6.2. */
static bool is_token(const char *text) {
    const char *at = text;
    for (; at != NULL && *at != '\0'; at++) {
        bool is_letter = (*at >= 'A' && *at <= 'Z') || (*at >= 'a' && *at <= 'z');
        if (!is_letter && *at != '-' && strchr("0123456789!#$%&'*+.^_`|~", *at) == NULL) {
            return false;
        }
    }
    return at != text;
}

static int reject_member(const char *prefix, const char *name, int error, const char *detail,
                         struct gs_problem *problem) {
    char field[GS_FIELD_SIZE];
    gs_field_join(field, prefix, gs_text_slice(name != NULL ? name : ""));
    return gs_problem_set(problem, error, field, "%s", detail);
}

static int reject_syntax(const char *field, struct gs_problem *problem) {
    return gs_problem_set(problem, GS_EJSON, field, "the object is not valid JSON");
}

static int read_headers(struct gs_slice object, bool packed, struct gs_envelope *envelope, struct gs_problem *problem) {
    static const char field[] = "/request/headers";
    struct members members;
    if (!members_begin(&members, object, packed)) {
        return gs_problem_set(problem, GS_EINVAL, field, "must be an object");
    }
    for (uint32_t count = 0; members_next(&members); count++) {
        const char *name = decode_in_place(members.name, packed);
        const char *value = decode_in_place(members.value, packed);
        if (count == GS_ENVELOPE_HEADERS_MAX) {
            return gs_problem_set(problem, GS_EHEAD, field, "there are more than %d headers", GS_ENVELOPE_HEADERS_MAX);
        }
        if (!is_token(name)) {
            return gs_problem_set(problem, GS_EINVAL, field, "a key is not a valid header name");
        }
        if (value == NULL) {
            return reject_member(field, name, GS_EINVAL, "must be a string without control characters", problem);
        }
        if (strcasecmp(name, "Accept") != 0 && strcasecmp(name, "Content-Type") != 0) {
            envelope->headers[envelope->head.header_count++] = (struct gs_header){.name = name, .value = value};
        }
    }
    return members.malformed ? reject_syntax(field, problem) : 0;
}

enum member { ID, METHOD, PATH, HEADERS, BODY, MEMBER_COUNT };

/* Continues after an invalid member, so that the error response has the id wherever that stands. */
static int split(struct gs_slice object, bool packed, struct gs_slice values[MEMBER_COUNT],
                 struct gs_problem *problem) {
    static const char *const names[MEMBER_COUNT] = {"id", "method", "path", "headers", "body"};
    struct members members;
    int error = 0;
    if (!members_begin(&members, object, packed)) {
        return gs_problem_set(problem, GS_EINVAL, "/request", "must be an object");
    }
    while (members_next(&members)) {
        const char *name = decode_in_place(members.name, packed);
        int i = 0;
        while (i < MEMBER_COUNT && (name == NULL || strcmp(name, names[i]) != 0)) {
            i++;
        }
        if (i < MEMBER_COUNT && values[i].bytes == NULL) {
            values[i] = members.value;
        } else if (error == 0) {
            error = i < MEMBER_COUNT ? reject_member("/request", name, GS_EDUPKEY, "appears twice", problem)
                    : name != NULL   ? reject_member("/request", name, GS_EINVAL, "unknown member", problem)
                                     : gs_problem_set(problem, GS_EINVAL, "/request", "a key is not a valid text");
        }
    }
    return members.malformed ? reject_syntax("/request", problem) : error;
}

static int read_head(const struct gs_slice values[MEMBER_COUNT], bool packed, struct gs_envelope *envelope,
                     struct gs_problem *problem) {
    const char *method = decode_in_place(values[METHOD], packed);
    char *path = decode_in_place(values[PATH], packed);
    if (!is_token(method) || strlen(method) > METHOD_MAX) {
        return gs_problem_set(problem, GS_EINVAL, "/request/method", "must be an HTTP method, such as \"GET\"");
    }
    if (path == NULL || path[0] != '/') {
        return gs_problem_set(problem, GS_EINVAL, "/request/path",
                              "must be a string that begins with \"/\" and has no control characters");
    }
    char *query = strchr(path, '?');
    if (query != NULL) {
        *query++ = '\0';
    }
    envelope->head.method = method;
    envelope->head.path = path;
    envelope->head.query = query;
    bool has_headers = values[HEADERS].bytes != NULL && !is_null(values[HEADERS], packed);
    return has_headers ? read_headers(values[HEADERS], packed, envelope, problem) : 0;
}

int gs_envelope_read(uint8_t *bytes, size_t length, bool packed, struct gs_envelope *envelope,
                     struct gs_problem *problem) {
    struct gs_slice values[MEMBER_COUNT] = {{0}};
    int error = split(gs_slice_make(bytes, length), packed, values, problem);
    envelope->id = is_id(values[ID], packed) ? values[ID] : (struct gs_slice){0};
    envelope->body = values[BODY];
    envelope->body_is_null = is_null(values[BODY], packed);
    envelope->head = (struct gs_request_head){.headers = envelope->headers};
    if (packed) {
        envelope->headers[0] = (struct gs_header){.name = "Content-Type", .value = GS_MSGPACK_MEDIA_TYPE};
        envelope->headers[1] = (struct gs_header){.name = "Accept", .value = GS_MSGPACK_MEDIA_TYPE};
        envelope->head.header_count = 2;
    }
    if (error != 0) {
        return error;
    }
    if (envelope->id.length == 0) {
        return gs_problem_set(problem, GS_EINVAL, "/request/id", "must be an integer or a string");
    }
    if (length - envelope->body.length > GS_ENVELOPE_HEAD_MAX) {
        return gs_problem_set(problem, GS_EHEAD, NULL, "the request has more than %d bytes apart from its body",
                              GS_ENVELOPE_HEAD_MAX);
    }
    error = read_head(values, packed, envelope, problem);
    if (error == 0 && envelope->body.length > GS_ENVELOPE_BODY_MAX) {
        return gs_problem_set(problem, GS_EBODY, NULL, "the body has %zu bytes; the maximum is %d",
                              envelope->body.length, GS_ENVELOPE_BODY_MAX);
    }
    return error;
}
