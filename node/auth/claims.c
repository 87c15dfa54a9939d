#include "node/auth/claims.h"

#include <globalstate/json.h>

enum { DEPTH_MAX = 8 };

static const char *const used_names[] = {"aggregates", "aud", "azp",   "client_id", "exp", "iss",
                                         "jti",        "nbf", "roles", "scope",     "scp", "sub"};

static int parse(struct gs_slice json, int depth_max, struct gs_buffer *out) {
    return gs_json_parse_rounded((const char *)json.bytes, json.length, depth_max, out, NULL);
}

static bool is_used(struct gs_slice name) {
    struct gs_reader reader;
    gs_reader_init(&reader, name.bytes, name.length);
    const struct gs_slice text = gs_read_str(&reader, name.length);
    for (size_t i = 0; i < sizeof used_names / sizeof used_names[0]; i++) {
        if (gs_slice_is(text, used_names[i])) {
            return true;
        }
    }
    return false;
}

/* The position of the colon, comma or bracket that follows the name or value at `at`, or the length of `json`. */
static size_t find_delimiter(struct gs_slice json, size_t at) {
    bool is_quoted = false;
    for (size_t depth = 0; at < json.length; at++) {
        const uint8_t byte = json.bytes[at];
        const bool closes = byte == '}' || byte == ']';
        if (byte == '"') {
            is_quoted = !is_quoted;
        } else if (is_quoted) {
            at += byte == '\\' ? 1 : 0;
        } else if (depth == 0 && (closes || byte == ':' || byte == ',')) {
            return at;
        } else if (closes) {
            depth--;
        } else if (byte == '{' || byte == '[') {
            depth++;
        }
    }
    return json.length;
}

/* Appends the member and a comma if the node reads the claim. 0 or GS_EJSON. */
static int copy_member(struct gs_slice name, struct gs_slice value, struct gs_buffer *out) {
    struct gs_buffer parsed = {0};
    int error = parse(name, 1, &parsed);
    if (error == 0 && is_used(gs_slice_make(parsed.bytes, parsed.length))) {
        error = parse(value, DEPTH_MAX - 1, &parsed);
        value = error == 0 ? value : gs_slice_make("{}", 2);
        gs_buffer_append(out, name.bytes, name.length);
        gs_buffer_byte(out, ':');
        gs_buffer_append(out, value.bytes, value.length);
        gs_buffer_byte(out, ',');
    }
    gs_buffer_close(&parsed);
    return error == GS_EJSON ? error : 0;
}

/* Copies the text without the unused members. The strict parser then checks the brackets and what surrounds them. */
static int copy_used_members(struct gs_slice json, struct gs_buffer *out) {
    size_t at = 0;
    while (at < json.length && json.bytes[at] != '{') {
        at++;
    }
    gs_buffer_append(out, json.bytes, at);
    gs_buffer_byte(out, '{');
    do {
        const size_t colon = find_delimiter(json, at + 1);
        const size_t end = find_delimiter(json, colon + 1);
        if (end == json.length || json.bytes[colon] != ':') {
            return GS_EJSON;
        }
        const int error = copy_member(gs_slice_make(json.bytes + at + 1, colon - at - 1),
                                      gs_slice_make(json.bytes + colon + 1, end - colon - 1), out);
        if (error != 0) {
            return error;
        }
        at = end;
    } while (json.bytes[at] == ',');
    out->length -= out->bytes[out->length - 1] == ',' ? 1 : 0;
    gs_buffer_append(out, json.bytes + at, json.length - at);
    return 0;
}

int gs_claims_parse(struct gs_slice json, struct gs_buffer *out) {
    const size_t start = out->length;
    int error = parse(json, DEPTH_MAX, out);
    if (error == 0 || error == GS_EJSON) {
        return error;
    }
    struct gs_buffer used = {0};
    out->length = start;
    error = copy_used_members(json, &used);
    error = error != 0 ? error : parse(gs_slice_make(used.bytes, used.length), DEPTH_MAX, out);
    gs_buffer_close(&used);
    return error;
}

struct gs_slice gs_claims_get(struct gs_slice claims, const char *name) {
    const struct gs_slice value = gs_map_get(claims, name);
    return gs_value_kind(value) == GS_KIND_NIL ? (struct gs_slice){0} : value;
}
