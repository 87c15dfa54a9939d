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

struct gs_queue_members gs_queue_members_of(struct gs_slice state) {
    struct gs_queue_members members;
    gs_reader_init(&members.reader, state.bytes, state.length);
    members.reader.nodes_left = UINT32_MAX;
    members.left = gs_read_map(&members.reader, UINT32_MAX);
    return members;
}

/* Returns false after the last entry of the map. */
static bool read_entry(struct gs_queue_members *members, struct gs_slice *ret_region, struct gs_slice *ret_value) {
    if (members->left == 0) {
        return false;
    }
    members->left--;
    *ret_region = gs_read_str(&members->reader, SIZE_MAX);
    *ret_value = gs_skip_value(&members->reader);
    return members->reader.error == 0;
}

bool gs_queue_members_next(struct gs_queue_members *members, struct gs_queue_member *ret_member) {
    struct gs_slice region;
    struct gs_slice value;
    while (read_entry(members, &region, &value)) {
        if (read_member(region, value, ret_member)) {
            return true;
        }
    }
    return false;
}

bool gs_queue_member_find(struct gs_slice state, struct gs_slice region, struct gs_queue_member *ret_member) {
    struct gs_queue_members members = gs_queue_members_of(state);
    struct gs_slice name;
    struct gs_slice value;
    while (read_entry(&members, &name, &value)) {
        if (gs_slice_compare(name, region) == 0) {
            return read_member(name, value, ret_member);
        }
    }
    return false;
}
