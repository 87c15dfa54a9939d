#include "json.h"

#include <globalstate/client.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static const char *skip_blanks(const char *at, const char *end) {
    while (at < end && (*at == ' ' || *at == '\n' || *at == '\r' || *at == '\t')) {
        at++;
    }
    return at;
}

/* Returns the position after the string that begins at `at`. */
static const char *skip_text(const char *at, const char *end) {
    for (at++; at < end && *at != '"'; at++) {
        at += *at == '\\' && at + 1 < end;
    }
    return at < end ? at + 1 : end;
}

static const char *skip_value(const char *at, const char *end) {
    size_t depth = 0;
    while (at < end) {
        char c = *at;
        if (c == '"') {
            at = skip_text(at, end);
        } else if (c == '{' || c == '[') {
            depth++;
            at++;
        } else if (c == '}' || c == ']') {
            if (depth == 0) {
                return at;
            }
            depth--;
            at++;
        } else if (depth == 0 && (c == ',' || c == ' ' || c == '\n' || c == '\r' || c == '\t')) {
            return at;
        } else {
            at++;
            continue; /* the number or literal continues */
        }
        if (depth == 0) {
            return at;
        }
    }
    return end;
}

struct gs_json_part gs_json_whole(const char *json) {
    const char *end = json + strlen(json);
    const char *at = skip_blanks(json, end);
    return (struct gs_json_part){.at = at < end ? at : NULL, .length = (size_t)(skip_value(at, end) - at)};
}

struct gs_json_items gs_json_items(struct gs_json_part json) {
    struct gs_json_items items = {.next = NULL};
    if (json.at != NULL && json.length > 1 && (*json.at == '{' || *json.at == '[')) {
        items.next = json.at + 1;
        items.end = json.at + json.length - 1;
    }
    return items;
}

bool gs_json_next(struct gs_json_items *items) {
    const char *end = items->end;
    const char *at = items->next;
    if (at == NULL) {
        return false;
    }
    at = skip_blanks(at, end);
    if (at < end && *at == ',') {
        at = skip_blanks(at + 1, end);
    }
    if (at == end) {
        return false;
    }
    const char *behind = skip_value(at, end);
    const char *colon = skip_blanks(behind, end);
    items->name = (struct gs_json_part){0};
    if (*at == '"' && colon < end && *colon == ':') {
        items->name = (struct gs_json_part){.at = at + 1, .length = (size_t)(behind - at) - 2};
        at = skip_blanks(colon + 1, end);
        behind = skip_value(at, end);
    }
    items->value = (struct gs_json_part){.at = at, .length = (size_t)(behind - at)};
    items->next = behind > at ? behind : end; /* an invalid value ends the iteration */
    return behind > at;
}

/* Four hexadecimal digits, or -1. */
static long read_unit(const char *at, const char *end) {
    char digits[5] = "";
    char *last = digits;
    if (end - at < 4) {
        return -1;
    }
    memcpy(digits, at, 4);
    long unit = strtol(digits, &last, 16);
    return last == digits + 4 ? unit : -1;
}

static size_t write_utf8(unsigned long point, char out[4]) {
    if (point < 0x80) {
        out[0] = (char)point;
        return 1;
    }
    size_t length = point < 0x800 ? 2 : point < 0x10000 ? 3 : 4;
    for (size_t i = length - 1; i > 0; i--) {
        out[i] = (char)(0x80 | (point & 0x3f));
        point >>= 6;
    }
    out[0] = (char)((0xf00 >> length & 0xff) | point);
    return length;
}

/* Decodes the next character of a string into `out`. Returns its length in bytes, or 0 at the end. */
static size_t next_character(const char **at, const char *end, char out[4]) {
    static const char escapes[] = "\"\"\\\\//b\bf\fn\nr\rt\t";
    const char *from = *at;
    if (from >= end) {
        return 0;
    }
    if (*from != '\\' || end - from < 2) {
        *at = from + 1;
        out[0] = *from;
        return 1;
    }
    long unit = from[1] == 'u' ? read_unit(from + 2, end) : -1;
    if (unit < 0) {
        const char *found = strchr(escapes, from[1]);
        *at = from + 2;
        out[0] = found != NULL && (found - escapes) % 2 == 0 ? found[1] : from[1];
        return 1;
    }
    *at = from + 6;
    long low = unit >= 0xd800 && unit < 0xdc00 && end - *at >= 6 && (*at)[0] == '\\' && (*at)[1] == 'u'
                   ? read_unit(*at + 2, end)
                   : -1;
    if (low < 0xdc00 || low > 0xdfff) {
        return write_utf8((unsigned long)unit, out);
    }
    *at += 6;
    return write_utf8((unsigned long)(0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00)), out);
}

/* Returns true if the member's name equals this JSON Pointer segment, in which ~1 is a slash and ~0 a tilde. */
static bool is_named(struct gs_json_part name, const char *step, size_t length) {
    const char *at = name.at;
    const char *end = name.at + name.length;
    const char *last = step + length;
    char bytes[4];
    size_t count;
    while ((count = next_character(&at, end, bytes)) > 0) {
        for (size_t i = 0; i < count; i++, step++) {
            char wanted = step < last ? *step : '\0';
            if (wanted == '~' && last - step > 1) {
                wanted = *++step == '1' ? '/' : '~';
            }
            if (step >= last || bytes[i] != wanted) {
                return false;
            }
        }
    }
    return step == last;
}

struct gs_json_part gs_json_at(struct gs_json_part json, const char *pointer) {
    while (json.at != NULL && *pointer == '/') {
        size_t length = strcspn(++pointer, "/");
        struct gs_json_items items = gs_json_items(json);
        bool is_array = *json.at == '[';
        char *digits = NULL;
        unsigned long index = is_array ? strtoul(pointer, &digits, 10) : 0;
        bool found = false;
        while (!found && (!is_array || (length > 0 && digits == pointer + length)) && gs_json_next(&items)) {
            found = is_array ? index-- == 0 : items.name.at != NULL && is_named(items.name, pointer, length);
        }
        json = found ? items.value : (struct gs_json_part){0};
        pointer += length;
    }
    return *pointer == '\0' ? json : (struct gs_json_part){0};
}

bool gs_json_is_text(struct gs_json_part value, const char *text) {
    size_t length = strlen(text);
    return value.at != NULL && value.length == length + 2 && *value.at == '"' &&
           memcmp(value.at + 1, text, length) == 0;
}

bool gs_json_is_name(struct gs_json_part name, const char *text) {
    return name.at != NULL && name.length == strlen(text) && memcmp(name.at, text, name.length) == 0;
}

const char *gs_json_find(const char *json, const char *pointer, size_t *ret_length) {
    struct gs_json_part value = gs_json_at(gs_json_whole(json), pointer);
    if (value.at != NULL) {
        *ret_length = value.length;
    }
    return value.at;
}

int64_t gs_json_integer(struct gs_json_part value, int64_t otherwise) {
    char *end = NULL;
    errno = 0;
    long long number = value.at != NULL ? strtoll(value.at, &end, 10) : 0;
    return value.at != NULL && value.length > 0 && end == value.at + value.length && errno == 0 ? number : otherwise;
}

int64_t gs_json_find_integer(const char *json, const char *pointer, int64_t otherwise) {
    return gs_json_integer(gs_json_at(gs_json_whole(json), pointer), otherwise);
}

void gs_json_decode(struct gs_json_part value, struct gs_text *out) {
    if (value.at == NULL || *value.at != '"' || value.length < 2) {
        return;
    }
    const char *at = value.at + 1;
    char bytes[4];
    size_t count;
    if (memchr(at, '\\', value.length - 2) == NULL) {
        gs_text_append(out, at, value.length - 2);
        return;
    }
    while ((count = next_character(&at, value.at + value.length - 1, bytes)) > 0) {
        gs_text_append(out, bytes, count);
    }
}

bool gs_json_find_text(const char *json, const char *pointer, char *ret_text, size_t size) {
    struct gs_json_part value = gs_json_at(gs_json_whole(json), pointer);
    size_t length = 0;
    ret_text[0] = '\0';
    if (value.at == NULL || *value.at != '"' || value.length < 2) {
        return false;
    }
    const char *at = value.at + 1;
    char bytes[4];
    size_t count;
    while ((count = next_character(&at, value.at + value.length - 1, bytes)) > 0) {
        if (length + count >= size) {
            ret_text[0] = '\0';
            return false;
        }
        memcpy(ret_text + length, bytes, count);
        length += count;
    }
    ret_text[length] = '\0';
    return true;
}

bool gs_json_find_boolean(const char *json, const char *pointer, bool otherwise) {
    size_t length = 0;
    const char *value = gs_json_find(json, pointer, &length);
    return value != NULL && (*value == 't' || *value == 'f') ? *value == 't' : otherwise;
}
