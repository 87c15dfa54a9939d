#include "node/model/erasure.h"
#include "node/base/items.h"
#include "node/model/arena_take.h"
#include "node/model/internal_types.h"

#include <globalstate/codec.h>
#include <globalstate/json.h>

#include <string.h>

enum { MEMBERS = 5 };

bool gs_erasure_is_forbidden(struct gs_slice type) {
    return gs_name_is_reserved(type);
}

int gs_erasure_reject(struct gs_slice type, struct gs_slice id, struct gs_problem *problem) {
    return gs_problem_set(problem, GS_EERASED, "", "%.*s/%.*s was erased permanently", (int)type.length,
                          (const char *)type.bytes, (int)id.length, (const char *)id.bytes);
}

struct gs_slice gs_erasure_id(struct gs_slice type, struct gs_slice id, char ret_id[GS_ERASURE_ID_SIZE]) {
    uint8_t name[2 * GS_ID_BYTES_MAX + 1];
    memcpy(name, type.bytes, type.length);
    name[type.length] = '/';
    memcpy(name + type.length + 1, id.bytes, id.length);
    return gs_ban_id(gs_slice_make(name, type.length + 1 + id.length), ret_id);
}

static void write_text(const char *name, struct gs_slice text, struct gs_buffer *out) {
    gs_write_str(out, name, strlen(name));
    gs_write_str(out, text.bytes, text.length);
}

/* The map is wrapped in a list so that it is one register, not a map of registers. */
static struct gs_slice encode(const struct gs_erasure_record *erasure, struct gs_arena *arena) {
    struct gs_buffer out = {0};
    gs_write_array(&out, 1);
    gs_write_map(&out, MEMBERS);
    gs_write_str(&out, "at", 2);
    gs_write_uint(&out, erasure->at_ms);
    write_text("by", erasure->by, &out);
    write_text("id", erasure->id, &out);
    write_text("reason", erasure->reason, &out);
    write_text("type", erasure->type, &out);
    return gs_arena_take(arena, &out);
}

void gs_erasure_write(const struct gs_erasure_record *erasure, struct gs_arena *arena, struct gs_write *ret_write) {
    struct parts {
        struct gs_write_change changes[2];
        struct gs_op op;
        struct gs_slice member;
        char id[GS_ERASURE_ID_SIZE];
    } *parts = gs_arena_alloc(arena, sizeof *parts);
    struct gs_slice value = encode(erasure, arena);
    parts->member = gs_characters_of(erasure->is_repeated ? GS_ERASURE_REPEATED_MEMBER : GS_ERASURE_MEMBER);
    parts->op = (struct gs_op){.kind = GS_OP_SET, .path = {.depth = 1, .names = &parts->member}, .value = value};
    parts->changes[0] =
        (struct gs_write_change){.aggregate_type = erasure->type, .aggregate_id = erasure->id, .kind = GS_WRITE_ERASE};
    parts->changes[1] = (struct gs_write_change){.aggregate_type = gs_characters_of(GS_ERASURE_TYPE),
                                                 .aggregate_id = gs_erasure_id(erasure->type, erasure->id, parts->id),
                                                 .kind = GS_WRITE_OPS,
                                                 .ops = &parts->op,
                                                 .op_count = 1};
    *ret_write = (struct gs_write){.event_type = gs_characters_of(GS_ERASE_EVENT_TYPE),
                                   .actor = erasure->by,
                                   .internal = true,
                                   .undivided = true,
                                   .change_count = 2,
                                   .changes = parts->changes};
}

static void read_name(struct gs_reader *reader, const char *name) {
    if (!gs_slice_is(gs_read_str(reader, GS_NAME_BYTES_MAX), name)) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
}

static struct gs_slice read_text(struct gs_reader *reader, const char *name, size_t max) {
    read_name(reader, name);
    return gs_read_str(reader, max);
}

int gs_erasure_read(struct gs_slice value, struct gs_erasure_record *ret_erasure) {
    struct gs_reader reader;
    struct gs_erasure_record erasure = {0};
    gs_reader_init(&reader, value.bytes, value.length);
    gs_read_array_exact(&reader, 1);
    if (gs_read_map(&reader, MEMBERS) != MEMBERS) {
        return GS_EFORMAT;
    }
    read_name(&reader, "at");
    erasure.at_ms = gs_read_uint(&reader);
    erasure.by = read_text(&reader, "by", GS_ACTOR_BYTES_MAX);
    erasure.id = read_text(&reader, "id", GS_ID_BYTES_MAX);
    erasure.reason = read_text(&reader, "reason", GS_ERASURE_REASON_MAX);
    erasure.type = read_text(&reader, "type", GS_ID_BYTES_MAX);
    if (gs_reader_finish(&reader) != 0 || !gs_id_valid(erasure.type) || !gs_id_valid(erasure.id)) {
        return GS_EFORMAT;
    }
    *ret_erasure = erasure;
    return 0;
}

int gs_erasure_read_state(struct gs_slice state, struct gs_erasure_record *ret_erasure) {
    return gs_erasure_read(gs_map_get(state, GS_ERASURE_MEMBER), ret_erasure) == 0
               ? 0
               : gs_erasure_read(gs_map_get(state, GS_ERASURE_REPEATED_MEMBER), ret_erasure);
}
