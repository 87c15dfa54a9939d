#include "node/cli/trace.h"

#include "gossip/batch.h"
#include "node/base/items.h"
#include "node/base/table.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/text.h>

#include <stdlib.h>
#include <string.h>
#include <zlib.h>

enum { LINE_BYTES_MAX = 1024 * 1024 };

struct known_key {
    struct gs_table_entry entry;
    uint32_t number;
};

struct reading {
    struct gs_trace *trace;
    struct gs_table keys;
    struct gs_buffer value; /* of the line */
    struct gs_buffer text;
    struct gs_problem *problem;
    unsigned line;
    struct gs_shard shard;
    uint32_t events; /* in the lines so far, of any shard */
};

static int wrong(struct reading *reading, int error, const char *what) {
    return gs_problem_set(reading->problem, error, "", "line %u of the trace: %s", reading->line, what);
}

static char *copy_text(struct gs_trace *trace, struct gs_slice text) {
    char *copy = gs_arena_alloc(&trace->arena, text.length + 1);
    memcpy(copy, text.bytes, text.length);
    copy[text.length] = '\0';
    return copy;
}

/* The number of an aggregate, given out at first sight. */
static uint32_t number_of(struct reading *reading, struct gs_slice type, struct gs_slice id) {
    struct gs_trace *trace = reading->trace;
    reading->text.length = 0;
    gs_buffer_append(&reading->text, type.bytes, type.length);
    gs_buffer_byte(&reading->text, '/');
    gs_buffer_append(&reading->text, id.bytes, id.length);
    struct gs_slice name = gs_slice_make(reading->text.bytes, reading->text.length);
    struct known_key *known = (struct known_key *)gs_table_find(&reading->keys, name);
    if (known != NULL) {
        return known->number;
    }
    gs_array_grow(NULL, &trace->keys, trace->key_count, &trace->key_capacity, 1024, sizeof *trace->keys);
    known = gs_arena_alloc(&trace->arena, sizeof *known);
    void *key = gs_arena_copy(&trace->arena, name.bytes, name.length);
    struct gs_trace_key *keys = trace->keys;
    keys[trace->key_count] = (struct gs_trace_key){.type = copy_text(trace, type), .id = copy_text(trace, id)};
    *known = (struct known_key){.entry = {.key = gs_slice_make(key, name.length)}, .number = trace->key_count};
    gs_table_insert(&reading->keys, &known->entry);
    return trace->key_count++;
}

/* The line's object as JSON, without the member `region`. */
static void write_body(struct gs_slice object, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    for (struct gs_items each = gs_items_of(object); gs_items_next(&each);) {
        if (!gs_slice_is(each.name, "region")) {
            gs_json_key(out, each.name);
            gs_json_value(out, NULL, each.value);
        }
    }
    gs_json_end_object(out);
}

static int add_event(struct reading *reading, struct gs_slice object) {
    struct gs_trace *trace = reading->trace;
    struct gs_slice type = gs_map_text(object, "aggregateType");
    struct gs_slice id = gs_map_text(object, "aggregateId");
    struct gs_slice region = gs_map_get(object, "region");
    struct gs_reader reader;
    gs_reader_init(&reader, region.bytes, region.length);
    if (type.length == 0 || id.length == 0) {
        return wrong(reading, GS_EINVAL, "has no aggregateType or aggregateId");
    }
    struct gs_trace_event event = {.region = region.length > 0 ? gs_read_u32(&reader, 1024) : 0};
    if (reader.error != 0) {
        return wrong(reading, GS_EINVAL, "`region` must be an integer from 0 to 1024");
    }
    reading->events++;
    if (gs_shard_of(id, reading->shard.count) != reading->shard.index) {
        return 0;
    }
    event.key = number_of(reading, type, id);
    reading->text.length = 0;
    write_body(object, &reading->text);
    uint8_t *body = gs_arena_copy(&trace->arena, reading->text.bytes, reading->text.length);
    gs_array_grow(NULL, &trace->events, trace->count, &trace->capacity, 1024, sizeof *trace->events);
    event.body = gs_slice_make(body, reading->text.length);
    trace->events[trace->count++] = event;
    return 0;
}

static int read_lines(gzFile file, uint32_t limit, struct reading *reading) {
    char *line = malloc(LINE_BYTES_MAX);
    int error = 0;
    z_off_t offset = 0;
    while (error == 0 && (limit == 0 || reading->events < limit) && gzgets(file, line, LINE_BYTES_MAX) != NULL) {
        size_t length = (size_t)(gztell(file) - offset); /* not strlen: UTF-16 has zero bytes */
        offset += (z_off_t)length;
        reading->line++;
        if (length == LINE_BYTES_MAX - 1 && line[length - 1] != '\n') {
            error = wrong(reading, GS_ETOOBIG, "is longer than 1 MiB");
            continue;
        }
        if (strspn(line, " \t\r\n") == length) {
            continue;
        }
        reading->value.length = 0;
        struct gs_problem json = {0};
        if (gs_text_parse_json(gs_slice_make(line, length), GS_VALUE_DEPTH_MAX, &reading->value, &json) != 0) {
            error = wrong(reading, GS_EJSON, json.detail);
            continue;
        }
        error = add_event(reading, gs_slice_make(reading->value.bytes, reading->value.length));
    }
    int broken = Z_OK;
    const char *reason = gzerror(file, &broken);
    if (error == 0 && broken != Z_OK && broken != Z_STREAM_END) {
        error = wrong(reading, GS_EIO, reason);
    }
    free(line);
    return error;
}

int gs_trace_read(const char *path, uint32_t limit, struct gs_shard shard, struct gs_trace *ret_trace,
                  struct gs_problem *problem) {
    gzFile file = gzopen(path, "rb");
    if (file == NULL) {
        return gs_problem_set(problem, GS_EIO, path, "cannot read %s", path);
    }
    struct gs_trace trace = {0};
    struct reading reading = {.trace = &trace, .problem = problem, .shard = shard};
    int error = read_lines(file, limit, &reading);
    gzclose(file);
    gs_table_close(&reading.keys);
    gs_buffer_close(&reading.value);
    gs_buffer_close(&reading.text);
    if (error == 0 && reading.events == 0) {
        error = gs_problem_set(problem, GS_EINVAL, path, "%s contains no events", path);
    }
    if (error != 0) {
        gs_trace_close(&trace);
        return error;
    }
    *ret_trace = trace;
    return 0;
}

void gs_trace_close(struct gs_trace *trace) {
    gs_arena_close(&trace->arena);
    free(trace->events);
    free(trace->keys);
    *trace = (struct gs_trace){0};
}
