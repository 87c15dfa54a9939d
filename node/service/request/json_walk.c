#include "node/service/request/json_walk.h"

#include <globalstate/json_document.h>
#include <string.h>

/* Returns the position after the string that begins at `at`. */
static const uint8_t *skip_text(const uint8_t *at, const uint8_t *end) {
    for (at++; at < end && *at != '"'; at++) {
        at += *at == '\\' ? 1 : 0;
    }
    return at < end ? at + 1 : end;
}

/* Returns the position after the value that begins at `at`. */
static const uint8_t *skip_value(const uint8_t *at, const uint8_t *end) {
    uint32_t depth = 0;
    if (at < end && *at != '"' && *at != '{' && *at != '[') {
        while (at < end && *at != ',' && *at != '}' && *at != ']') {
            at++;
        }
        return at;
    }
    do {
        uint8_t byte = at < end ? *at : '"';
        if (byte == '"') {
            at = skip_text(at, end);
        } else {
            depth += byte == '{' || byte == '[' ? 1 : 0;
            depth -= byte == '}' || byte == ']' ? 1 : 0;
            at++;
        }
    } while (depth > 0 && at < end);
    return at;
}

static struct gs_slice cut_before(struct gs_slice slice, const uint8_t *at) {
    return gs_slice_make(at, (size_t)(slice.bytes + slice.length - at));
}

struct gs_json_walk gs_json_walk_into(struct gs_slice json) {
    bool has = json.length > 1 && (json.bytes[0] == '{' || json.bytes[0] == '[');
    return (struct gs_json_walk){.next = has ? cut_before(json, json.bytes + 1) : (struct gs_slice){0},
                                 .is_map = has && json.bytes[0] == '{'};
}

struct gs_slice gs_json_walk_value(struct gs_json_walk *walk) {
    struct gs_slice open = walk->open;
    if (walk->next.bytes == NULL) {
        walk->next = cut_before(open, skip_value(open.bytes, open.bytes + open.length));
    }
    return gs_slice_make(open.bytes, (size_t)(walk->next.bytes - open.bytes));
}

void gs_json_walk_write_name(const struct gs_json_walk *walk, struct gs_buffer *out) {
    gs_json_name(out, NULL);
    if (walk->is_map) {
        gs_buffer_append(out, walk->name.bytes, walk->name.length);
        gs_buffer_byte(out, ':');
    }
}

void gs_json_walk_leave(struct gs_json_walk *walk, const struct gs_json_walk *inside) {
    if (inside->next.length > 0) { /* its closing bracket */
        walk->next = cut_before(inside->next, inside->next.bytes + 1);
    }
}

bool gs_json_walk_next(struct gs_json_walk *walk) {
    if (walk->open.bytes != NULL) {
        (void)gs_json_walk_value(walk);
    }
    struct gs_slice next = walk->next;
    if (next.length > 0 && next.bytes[0] == ',') {
        next = cut_before(next, next.bytes + 1);
    }
    if (next.length == 0 || next.bytes[0] == '}' || next.bytes[0] == ']') {
        walk->open = (struct gs_slice){0};
        return false;
    }
    if (walk->is_map) {
        const uint8_t *colon = skip_text(next.bytes, next.bytes + next.length);
        walk->name = gs_slice_make(next.bytes, (size_t)(colon - next.bytes));
        next = cut_before(next, colon + 1);
    }
    walk->open = next;
    walk->next = (struct gs_slice){0};
    return true;
}

struct gs_slice gs_json_string(struct gs_slice json) {
    if (json.length < 2 || json.bytes[0] != '"') {
        return (struct gs_slice){0};
    }
    return gs_slice_make(json.bytes + 1, (size_t)(skip_text(json.bytes, json.bytes + json.length) - json.bytes) - 2);
}

struct gs_slice gs_json_open_member(struct gs_slice json, struct gs_slice name) {
    struct gs_json_walk walk = gs_json_walk_into(json);
    while (walk.is_map && gs_json_walk_next(&walk)) {
        if (walk.name.length == name.length && memcmp(walk.name.bytes, name.bytes, name.length) == 0) {
            return walk.open;
        }
    }
    return (struct gs_slice){0};
}

struct gs_slice gs_json_member(struct gs_slice json, const char *name) {
    struct gs_json_walk walk = gs_json_walk_into(json);
    size_t length = strlen(name);
    while (walk.is_map && gs_json_walk_next(&walk)) {
        if (walk.name.length == length + 2 && memcmp(walk.name.bytes + 1, name, length) == 0) {
            return gs_json_walk_value(&walk);
        }
    }
    return (struct gs_slice){0};
}
