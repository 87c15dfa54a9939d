#include "node/service/pipeline/lanes.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

/* A write that was returned this often waits until it is first. Otherwise n failing writes would cost n² commands. */
enum { RETURNS_MAX = 3 };

struct gs_lane_queue {
    struct gs_table_entry entry;
    struct gs_lane_place *first, *last;
    uint64_t applied; /* gs_write_order: only the core's thread uses it */
    uint8_t key[];    /* the connection's address, then "type/id" */
};

void gs_lanes_open(struct gs_lanes *lanes, void (*ready)(struct gs_lane_member *member)) {
    *lanes = (struct gs_lanes){.ready = ready};
    randombytes_buf(lanes->table.secret, sizeof lanes->table.secret);
}

void gs_lanes_close(struct gs_lanes *lanes) {
    GS_ASSERT(lanes->table.count == 0);
    gs_table_close(&lanes->table);
}

static bool is_single_write(const struct gs_lane_member *member) {
    return member->is_write && member->place_count == 1;
}

static bool may_proceed(const struct gs_lane_member *member) {
    if (!is_single_write(member) || member->reads_first || member->returns >= RETURNS_MAX) {
        return member->blocked == 0;
    }
    const struct gs_lane_place *previous = member->places[0].previous;
    return previous == NULL || previous->member->submitted;
}

static void check(struct gs_lanes *lanes, struct gs_lane_member *member) {
    if (!member->released && may_proceed(member)) {
        member->released = true;
        lanes->ready(member);
    }
}

/* The existing lane, or a new one. NULL when out of memory. */
static struct gs_lane_queue *find_lane(struct gs_lanes *lanes, const void *connection, const struct gs_read_key *name) {
    const struct gs_slice type = name->aggregate_type;
    const struct gs_slice id = name->aggregate_id;
    const uintptr_t address = (uintptr_t)connection;
    const size_t length = sizeof address + type.length + 1 + id.length;
    struct gs_table_entry *existing = NULL;
    struct gs_lane_queue *lane = malloc(sizeof *lane + length);
    if (lane == NULL) {
        return NULL;
    }
    *lane = (struct gs_lane_queue){.entry.key = {.bytes = (const uint8_t *)lane->key, .length = length}};
    memcpy(lane->key, &address, sizeof address);
    memcpy(lane->key + sizeof address, type.bytes, type.length);
    lane->key[sizeof address + type.length] = '/';
    memcpy(lane->key + length - id.length, id.bytes, id.length);
    if (gs_table_insert_new(&lanes->table, &lane->entry, &existing) != 0 || existing != NULL) {
        free(lane);
        return (struct gs_lane_queue *)existing;
    }
    return lane;
}

struct gs_read_key gs_lane_name(const struct gs_lane_queue *lane) {
    const uint8_t *type = lane->key + sizeof(uintptr_t);
    const size_t length = lane->entry.key.length - sizeof(uintptr_t);
    const size_t slash = (size_t)((const uint8_t *)memchr(type, '/', length) - type);
    return (struct gs_read_key){.aggregate_type = gs_slice_make(type, slash),
                                .aggregate_id = gs_slice_make(type + slash + 1, length - slash - 1)};
}

int gs_lanes_join(struct gs_lanes *lanes, const void *connection, struct gs_lane_member *member,
                  const struct gs_read_key *names, uint32_t count) {
    member->number = ++lanes->joined;
    member->places = count > 1 ? calloc(count, sizeof *member->places) : &member->only;
    for (uint32_t i = 0; i < count; i++) {
        struct gs_lane_queue *lane = member->places != NULL ? find_lane(lanes, connection, &names[i]) : NULL;
        if (lane == NULL) {
            return GS_ENOMEM;
        }
        if (lane->last != NULL && lane->last->member == member) {
            continue;
        }
        struct gs_lane_place *place = &member->places[member->place_count++];
        *place = (struct gs_lane_place){.lane = lane, .previous = lane->last, .member = member};
        member->blocked += lane->last != NULL ? 1 : 0;
        *(lane->last != NULL ? &lane->last->next : &lane->first) = place;
        lane->last = place;
    }
    check(lanes, member);
    return 0;
}

void gs_lanes_leave(struct gs_lanes *lanes, struct gs_lane_member *member) {
    for (uint32_t i = 0; i < member->place_count; i++) {
        const struct gs_lane_place *place = &member->places[i];
        struct gs_lane_queue *lane = place->lane;
        *(place->previous != NULL ? &place->previous->next : &lane->first) = place->next;
        *(place->next != NULL ? &place->next->previous : &lane->last) = place->previous;
        if (place->next != NULL) {
            place->next->member->blocked -= place->previous == NULL ? 1 : 0;
            check(lanes, place->next->member);
        } else if (lane->first == NULL) {
            gs_table_remove(&lanes->table, &lane->entry);
            free(lane);
        }
    }
    if (member->places != &member->only) {
        free(member->places);
    }
}

struct gs_write_order gs_lanes_submit(struct gs_lanes *lanes, struct gs_lane_member *member) {
    if (!is_single_write(member)) {
        return (struct gs_write_order){0};
    }
    const struct gs_lane_place *place = &member->places[0];
    member->submitted = true;
    if (place->next != NULL) {
        check(lanes, place->next->member);
    }
    return (struct gs_write_order){.applied = &place->lane->applied,
                                   .after = place->previous != NULL ? place->previous->member->number : 0,
                                   .number = member->number};
}

void gs_lanes_return(struct gs_lanes *lanes, struct gs_lane_member *member) {
    member->released = member->submitted = false;
    member->returns++;
    if (member->blocked == 0) { /* otherwise the next change of the request before it triggers the check */
        check(lanes, member);
    }
}
