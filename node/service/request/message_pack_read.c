#include "node/service/request/message_pack.h"

#include <globalstate/delta.h>
#include <math.h>
#include <msgpack.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DEPTH_MAX = GS_VALUE_DEPTH_MAX + 8 };

/* What follows a first byte from 0xc0 to 0xdf: a length or count of `count_size` bytes, then `fixed_size` bytes. */
struct format {
    enum gs_kind kind;
    uint8_t count_size, fixed_size;
};

static const struct format formats[32] = {
    {GS_KIND_NIL, 0, 0},    {GS_KIND_NIL, 0, 0},    {GS_KIND_BOOL, 0, 0}, {GS_KIND_BOOL, 0, 0},  {GS_KIND_BIN, 1, 0},
    {GS_KIND_BIN, 2, 0},    {GS_KIND_BIN, 4, 0},    {GS_KIND_BIN, 1, 1},  {GS_KIND_BIN, 2, 1},   {GS_KIND_BIN, 4, 1},
    {GS_KIND_DOUBLE, 0, 4}, {GS_KIND_DOUBLE, 0, 8}, {GS_KIND_INT, 0, 1},  {GS_KIND_INT, 0, 2},   {GS_KIND_INT, 0, 4},
    {GS_KIND_INT, 0, 8},    {GS_KIND_INT, 0, 1},    {GS_KIND_INT, 0, 2},  {GS_KIND_INT, 0, 4},   {GS_KIND_INT, 0, 8},
    {GS_KIND_BIN, 0, 2},    {GS_KIND_BIN, 0, 3},    {GS_KIND_BIN, 0, 5},  {GS_KIND_BIN, 0, 9},   {GS_KIND_BIN, 0, 17},
    {GS_KIND_STR, 1, 0},    {GS_KIND_STR, 2, 0},    {GS_KIND_STR, 4, 0},  {GS_KIND_ARRAY, 2, 0}, {GS_KIND_ARRAY, 4, 0},
    {GS_KIND_MAP, 2, 0},    {GS_KIND_MAP, 4, 0}};

bool gs_msgpack_take_item(struct gs_slice *rest, struct gs_msgpack_item *ret_item) {
    if (rest->length == 0 || rest->bytes[0] == 0xc1) {
        return false;
    }
    const uint8_t first = rest->bytes[0];
    struct format format = {.kind = GS_KIND_INT};
    uint64_t count = 0;
    if (first >= 0xc0 && first < 0xe0) {
        format = formats[first - 0xc0];
    } else if (first >= 0x80 && first < 0xc0) {
        format.kind = first < 0x90 ? GS_KIND_MAP : first < 0xa0 ? GS_KIND_ARRAY : GS_KIND_STR;
        count = first & (first < 0xa0 ? 15U : 31U);
    }
    const size_t head = (size_t)1 + format.count_size + format.fixed_size;
    if (rest->length < head) {
        return false;
    }
    for (size_t i = 1; i <= format.count_size; i++) {
        count = count << 8 | rest->bytes[i];
    }
    count *= format.kind == GS_KIND_MAP ? 2 : 1;
    if (count > rest->length - head) { /* every child has at least one byte */
        return false;
    }
    const bool is_container = format.kind == GS_KIND_MAP || format.kind == GS_KIND_ARRAY;
    const size_t size = is_container ? 0 : (size_t)count;
    *ret_item = (struct gs_msgpack_item){
        .kind = format.kind, .children = is_container ? count : 0, .payload = gs_slice_make(rest->bytes + head, size)};
    *rest = gs_slice_make(rest->bytes + head + size, rest->length - head - size);
    return true;
}

bool gs_msgpack_take_value(struct gs_slice *rest, struct gs_slice *ret_value) {
    struct gs_slice after = *rest;
    struct gs_msgpack_item item;
    for (uint64_t left = 1; left > 0; left += item.children - 1) {
        if (!gs_msgpack_take_item(&after, &item)) {
            return false;
        }
    }
    *ret_value = gs_slice_make(rest->bytes, rest->length - after.length);
    *rest = after;
    return true;
}

/* After this check every element that a header claims exists, so msgpack-c allocates for GS_VALUE_NODES_MAX at most. */
static int check_shape(struct gs_slice bytes, int depth_max, struct gs_problem *problem) {
    uint64_t left[DEPTH_MAX + 1] = {1};
    struct gs_slice rest = bytes;
    int depth = 0;
    for (uint32_t nodes = 0; left[depth] > 0; nodes++) {
        struct gs_msgpack_item item;
        const size_t offset = bytes.length - rest.length;
        if (nodes == GS_VALUE_NODES_MAX) {
            return gs_problem_set(problem, GS_ETOOBIG, NULL, "there are too many values (byte %zu)", offset);
        }
        if (!gs_msgpack_take_item(&rest, &item)) {
            return gs_problem_set(problem, GS_EINVAL, NULL,
                                  "the MessagePack value is malformed or truncated (byte %zu)", offset);
        }
        left[depth]--;
        if (item.kind == GS_KIND_MAP || item.kind == GS_KIND_ARRAY) {
            if (depth >= depth_max) {
                return gs_problem_set(problem, GS_EDEPTH, NULL,
                                      "the nesting is too deep: a value can have at most %d levels (byte %zu)",
                                      GS_VALUE_DEPTH_MAX, offset);
            }
            left[++depth] = item.children;
        }
        while (depth > 0 && left[depth] == 0) {
            depth--;
        }
    }
    return rest.length == 0
               ? 0
               : gs_problem_set(problem, GS_EINVAL, NULL, "unexpected data follows the MessagePack value (byte %zu)",
                                bytes.length - rest.length);
}

/* A walk through the decoded tree. Each level is a container and the number of its elements that have been begun. */
struct walk {
    struct gs_buffer *out;
    struct gs_problem *problem;
    int depth;
    struct level {
        const msgpack_object *container;
        uint32_t begun;
    } levels[DEPTH_MAX];
};

static struct gs_slice text_of(const msgpack_object *object) {
    return gs_slice_make(object->via.str.ptr, object->via.str.size);
}

static uint32_t size_of(const msgpack_object *container) {
    return container->type == MSGPACK_OBJECT_MAP ? container->via.map.size : container->via.array.size;
}

/* The problem's field is the JSON Pointer of the current value. */
static int reject(const struct walk *walk, int error, const char *detail) {
    struct gs_buffer pointer = {0};
    for (int i = 0; i < walk->depth; i++) {
        const struct level *level = &walk->levels[i];
        if (level->container->type == MSGPACK_OBJECT_MAP) {
            const struct gs_slice name = text_of(&level->container->via.map.ptr[level->begun - 1].key);
            gs_path_write(&(struct gs_path){.depth = 1, .names = &name}, &pointer);
        } else {
            gs_buffer_byte(&pointer, '/');
            gs_buffer_number(&pointer, level->begun - 1);
        }
    }
    gs_buffer_byte(&pointer, 0);
    (void)gs_problem_set(walk->problem, error, (const char *)pointer.bytes, "%s", detail);
    gs_buffer_close(&pointer);
    return error;
}

static int compare_members(const void *a, const void *b) {
    return gs_slice_compare(text_of(&((const msgpack_object_kv *)a)->key),
                            text_of(&((const msgpack_object_kv *)b)->key));
}

/* Checks the keys, and sorts the members in place. */
static int open_map(struct walk *walk, const msgpack_object *map) {
    msgpack_object_kv *members = map->via.map.ptr;
    const uint32_t count = map->via.map.size;
    for (uint32_t i = 0; i < count; i++) {
        if (members[i].key.type != MSGPACK_OBJECT_STR) {
            return reject(walk, GS_EINVAL,
                          members[i].key.type == MSGPACK_OBJECT_BIN   ? "a map key must be text (str), not bin"
                          : members[i].key.type == MSGPACK_OBJECT_EXT ? "a map key must be text (str), not ext"
                                                                      : "a map key must be text (str)");
        }
        const struct gs_slice key = text_of(&members[i].key);
        if (!gs_utf8_valid(key.bytes, key.length)) {
            return reject(walk, GS_EUTF8, "a map key is not valid UTF-8");
        }
        if (key.length > 0 && memchr(key.bytes, 0, key.length) != NULL) {
            return reject(walk, GS_EINVAL, "U+0000 is not allowed in keys");
        }
    }
    if (count > 1) {
        qsort(members, count, sizeof *members, compare_members);
    }
    struct level *level = &walk->levels[walk->depth++];
    *level = (struct level){.container = map};
    for (uint32_t i = 1; i < count; i++) {
        if (compare_members(&members[i - 1], &members[i]) == 0) {
            level->begun = i;
            return reject(walk, GS_EDUPKEY, "the map has a duplicate key");
        }
    }
    gs_write_map(walk->out, count);
    return 0;
}

/* Writes a scalar, or opens a container. */
static int write_node(struct walk *walk, const msgpack_object *object) {
    switch (object->type) {
    case MSGPACK_OBJECT_NIL:
        gs_write_nil(walk->out);
        return 0;
    case MSGPACK_OBJECT_BOOLEAN:
        gs_write_bool(walk->out, object->via.boolean);
        return 0;
    case MSGPACK_OBJECT_POSITIVE_INTEGER:
        gs_write_uint(walk->out, object->via.u64);
        return object->via.u64 <= INT64_MAX ? 0 : reject(walk, GS_ERANGE, "the integer does not fit in 64 signed bits");
    case MSGPACK_OBJECT_NEGATIVE_INTEGER:
        gs_write_int(walk->out, object->via.i64);
        return 0;
    case MSGPACK_OBJECT_FLOAT32:
    case MSGPACK_OBJECT_FLOAT64:
        if (!isfinite(object->via.f64)) {
            return reject(walk, GS_ERANGE, "a number must be finite");
        }
        gs_write_double(walk->out, object->via.f64);
        return 0;
    case MSGPACK_OBJECT_STR:
        if (!gs_utf8_valid(object->via.str.ptr, object->via.str.size)) {
            return reject(walk, GS_EUTF8, "the text is not valid UTF-8");
        }
        gs_write_str(walk->out, object->via.str.ptr, object->via.str.size);
        return 0;
    case MSGPACK_OBJECT_ARRAY:
        walk->levels[walk->depth++] = (struct level){.container = object};
        gs_write_array(walk->out, object->via.array.size);
        return 0;
    case MSGPACK_OBJECT_MAP:
        return open_map(walk, object);
    case MSGPACK_OBJECT_BIN:
        return reject(walk, GS_EINVAL, "bin values are not supported, because JSON has none; send a str");
    default:
        return reject(walk, GS_EINVAL, "ext values are not supported, because JSON has none");
    }
}

static int write_tree(struct walk *walk, const msgpack_object *root) {
    int error = write_node(walk, root);
    while (error == 0 && walk->depth > 0) {
        struct level *level = &walk->levels[walk->depth - 1];
        if (level->begun == size_of(level->container)) {
            walk->depth--;
        } else if (level->container->type == MSGPACK_OBJECT_MAP) {
            const msgpack_object_kv *member = &level->container->via.map.ptr[level->begun++];
            gs_write_str(walk->out, member->key.via.str.ptr, member->key.via.str.size);
            error = write_node(walk, &member->val);
        } else {
            error = write_node(walk, &level->container->via.array.ptr[level->begun++]);
        }
    }
    return error;
}

int gs_msgpack_parse(struct gs_slice bytes, int depth_max, struct gs_buffer *out, struct gs_problem *problem) {
    int error = check_shape(bytes, depth_max < DEPTH_MAX ? depth_max : DEPTH_MAX, problem);
    if (error != 0) {
        return error;
    }
    struct walk walk = {.out = out, .problem = problem};
    msgpack_unpacked tree;
    size_t offset = 0;
    msgpack_unpacked_init(&tree);
    /* The input is well-formed, so only memory can be missing. */
    bool decoded =
        msgpack_unpack_next(&tree, (const char *)bytes.bytes, bytes.length, &offset) == MSGPACK_UNPACK_SUCCESS;
    error = decoded ? write_tree(&walk, &tree.data)
                    : gs_problem_set(problem, GS_ENOMEM, NULL, "%s", gs_error_message(GS_ENOMEM));
    msgpack_unpacked_destroy(&tree);
    return error;
}
