#include "node/service/subscriptions/member.h"

#include "node/service/subscriptions/statement.h"

#include <globalstate/json.h>

static bool read_member(struct gs_slice region, struct gs_slice value, struct gs_queue_member *ret_member) {
    struct gs_queue_member member = {.region = region,
                                     .place = gs_map_get(value, "place"),
                                     .parked = gs_map_get(value, "parked"),
                                     .paused = gs_map_get(value, "paused")};
    struct gs_slice list = gs_map_get(value, "settings");
    struct gs_work none = {0};
    struct gs_place_statement statement;
    struct gs_reader reader;
    gs_reader_init(&reader, list.bytes, list.length);
    member.settings = list.length > 0 && gs_read_array(&reader, 1) == 1 ? gs_read_value(&reader) : (struct gs_slice){0};
    bool exists = member.settings.length > 0 && gs_statement_read_place(member.place, &statement, &none) == 0;
    gs_work_close(&none);
    if (exists) {
        member.written_ms = statement.written_ms;
        *ret_member = member;
    }
    return exists;
}

bool gs_queue_members_next(struct gs_items *members, struct gs_queue_member *ret_member) {
    while (gs_items_next(members)) {
        if (read_member(members->name, members->value, ret_member)) {
            return true;
        }
    }
    return false;
}

bool gs_queue_member_find(struct gs_slice state, struct gs_slice region, struct gs_queue_member *ret_member) {
    return read_member(region, gs_items_find(state, region), ret_member);
}
