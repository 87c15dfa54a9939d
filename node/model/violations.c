#include "node/model/violations.h"

#include <globalstate/json.h>

#include <string.h>

void gs_violations_copy(const struct gs_violations *violations, struct gs_arena *arena,
                        struct gs_violations *ret_copy) {
    struct gs_violation *items = gs_arena_alloc(arena, violations->count * sizeof *items);
    *ret_copy = (struct gs_violations){.arena = arena};
    for (uint32_t i = 0; i < violations->count; i++) {
        const struct gs_violation *from = &violations->items[i];
        items[i].rule = gs_arena_copy(arena, from->rule, strlen(from->rule) + 1);
        items[i].detail = gs_arena_copy(arena, from->detail, strlen(from->detail) + 1);
        gs_path_copy(&from->path, arena, &items[i].path);
    }
    ret_copy->items = items;
    ret_copy->count = ret_copy->capacity = violations->count;
}

bool gs_violation_subject(struct gs_slice value, struct gs_violation_subject *ret_subject) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    if (value.length == 0 || gs_read_array(&reader, 1) != 1) {
        return false;
    }
    struct gs_slice record = gs_read_value(&reader);
    uint64_t ms = 0;
    (void)gs_time_parse(gs_map_text(record, "timestamp"), &ms);
    *ret_subject = (struct gs_violation_subject){.type = gs_map_text(record, "aggregateType"),
                                                 .id = gs_map_text(record, "aggregateId"),
                                                 .actor = gs_map_text(record, "actor"),
                                                 .clock = gs_hlc_from_ms(ms)};
    return ret_subject->type.length > 0 && ret_subject->id.length > 0;
}
