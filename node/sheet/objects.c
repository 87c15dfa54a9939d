#include "node/sheet/objects.h"

#include "node/sheet/spelled.h"

#include <globalstate/json.h>

#include <stdio.h>
#include <string.h>

/* Reads on if the window is used up: false at the end of the file. */
static bool has_more(struct gs_sheet_objects *objects, int *error) {
    struct gs_sheet_text *text = objects->text;
    while (*error == 0 && text->at == text->end && !text->ended) {
        *error = gs_sheet_text_more(text);
    }
    return *error == 0 && text->at < text->end;
}

static bool is_line_end(const struct gs_sheet_text *text, size_t at) {
    bool is_pair = at + 1 < text->end ? text->bytes[at + 1] == '\n' : !text->ended;
    return text->bytes[at] == '\n' || (text->bytes[at] == '\r' && !is_pair);
}

bool gs_sheet_objects_is_remark(struct gs_slice text) {
    return text.length > 1 && (text.bytes[0] == '#' || text.bytes[0] == '`' || memcmp(text.bytes, "//", 2) == 0);
}

/* True if a remark begins at the window's beginning; reads on to know it. */
static bool has_remark(struct gs_sheet_text *text, int *error) {
    while (*error == 0 && text->end - text->at < 2 && !text->ended) {
        *error = gs_sheet_text_more(text);
    }
    return *error == 0 && gs_sheet_objects_is_remark(gs_slice_make(text->bytes + text->at, text->end - text->at));
}

/* Moves to the next object, or to what should not be there. */
static bool find(struct gs_sheet_objects *objects, int *error) {
    struct gs_sheet_text *text = objects->text;
    while (has_more(objects, error)) {
        uint8_t byte = text->bytes[text->at];
        if (byte == '[' && !objects->in_array && !objects->array_ended) {
            objects->in_array = true;
        } else if (byte == ']' && objects->in_array) {
            objects->in_array = false;
            objects->array_ended = true;
        } else if (gs_sheet_is_among(byte, "#/`") && has_remark(text, error)) {
            while (has_more(objects, error) && !gs_sheet_is_among(text->bytes[text->at], "\r\n")) {
                text->at++;
            }
            continue;
        } else if (!gs_sheet_is_among(byte, " \t\r\n,")) {
            return true;
        }
        objects->line += is_line_end(text, text->at);
        text->at++;
    }
    return false;
}

/* Length of the object at the window's beginning, with the line ends in it; 0 if its end is not there. */
static size_t measure(const struct gs_sheet_text *text, uint64_t *ret_lines) {
    int depth = 0;
    bool in_string = false;
    *ret_lines = 0;
    for (size_t at = text->at; at < text->end; at++) {
        uint8_t byte = text->bytes[at];
        if (byte == '\n' || byte == '\r') {
            *ret_lines += is_line_end(text, at);
        } else if (in_string) {
            at += byte == '\\';
            in_string = byte != '"';
        } else if (byte == '"') {
            in_string = true;
        } else if (byte == '{' || byte == '[') {
            depth++;
        } else if (byte == '}' || byte == ']') {
            depth--;
            if (depth <= 0) {
                return at + 1 - text->at;
            }
        }
    }
    return 0;
}

/* Skips one line, or the rest of an array, where the start of the next object cannot be found. */
static int give_up(struct gs_sheet_objects *objects) {
    struct gs_sheet_text *text = objects->text;
    int error = 0;
    bool line_ended = false;
    while (!line_ended && has_more(objects, &error)) {
        line_ended = !objects->in_array && is_line_end(text, text->at);
        text->at = objects->in_array ? text->end : text->at + 1;
    }
    objects->line++;
    objects->array_ended |= objects->in_array;
    objects->in_array = false;
    return error;
}

static int reject(struct gs_sheet_objects *objects, struct gs_sheet_row *row, const char *why) {
    gs_problem_set(&row->problem, GS_EJSON, "", "%s%s", why,
                   objects->in_array ? "; the rest of the array cannot be read" : "");
    int error = give_up(objects);
    return error != 0 ? error : 1;
}

int gs_sheet_objects_next(struct gs_sheet_objects *objects, struct gs_sheet_row *ret_row, struct gs_slice *ret_object) {
    struct gs_sheet_text *text = objects->text;
    int error = 0;
    *ret_row = (struct gs_sheet_row){0};
    bool found = find(objects, &error);
    ret_row->line = objects->line;
    if (!found) {
        if (error == 0 && objects->in_array) {
            objects->in_array = false;
            gs_problem_set(&ret_row->problem, GS_EJSON, "", "the array is not closed: the file may be truncated here");
            return 1;
        }
        return error;
    }
    objects->elements += objects->in_array;
    if (text->bytes[text->at] != '{') {
        char why[64];
        (void)snprintf(why, sizeof why, "element %llu is not a JSON object", (unsigned long long)objects->elements);
        return reject(objects, ret_row, objects->in_array ? why : "is not a JSON object");
    }
    uint64_t lines = 0;
    size_t length = measure(text, &lines);
    while (length == 0 && !text->ended && text->end - text->at <= GS_SHEET_ROW_BYTES_MAX && error == 0) {
        error = gs_sheet_text_more(text);
        length = error == 0 ? measure(text, &lines) : 0;
    }
    if (error != 0) {
        return error;
    }
    if (length == 0 || length > GS_SHEET_ROW_BYTES_MAX) {
        return reject(objects, ret_row,
                      text->ended && length == 0 ? "the object is not closed: the file may be truncated"
                                                 : "is longer than 1 MiB, or is not closed");
    }
    struct gs_problem problem = {0};
    objects->value.length = 0;
    error =
        gs_json_parse((const char *)text->bytes + text->at, length, GS_VALUE_DEPTH_MAX + 2, &objects->value, &problem);
    if (error != 0 && memchr(text->bytes + text->at, '\n', length) != NULL && !objects->in_array) {
        return reject(objects, ret_row, problem.detail); /* a line that is cut off has taken the next ones with it */
    }
    if (error == 0 && !objects->may_round) {
        error = gs_spelled_check_fractions(gs_slice_make(text->bytes + text->at, length), &problem);
    }
    text->at += length;
    objects->line += lines;
    if (error != 0) {
        gs_problem_set(&ret_row->problem, error, "", "%s%s%s", problem.field, problem.field[0] != '\0' ? ": " : "",
                       problem.detail);
    }
    *ret_object = gs_slice_make(objects->value.bytes, objects->value.length);
    return 1;
}

void gs_sheet_objects_close(struct gs_sheet_objects *objects) {
    gs_buffer_close(&objects->value);
}
