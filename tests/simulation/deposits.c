#include "tests/simulation/deposits.h"

#include "node/core/state/cells.h"
#include "node/core/waits/copies.h"
#include "node/model/event_types.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/log_reader.h"
#include "tests/simulation/sessions.h"

#include <globalstate/expiry.h>
#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define LOCK_ID "L"
#define RENT_TYPE "rent"

enum { EVENTS_MAX = 256, RENT_MS = 300 };

struct events {
    struct gs_head items[EVENTS_MAX];
    uint32_t count;
};

struct region {
    struct gs_command *request; /* owned, or NULL */
    uint64_t epoch;
    uint32_t read;         /* the number of records that the worker has read */
    struct events pending; /* those that are not released yet */
};

struct sim_deposits {
    struct sim_world *world;
    struct sim_rng rng;
    struct region regions[SIM_SUSPENSION_NODES];
    struct events paid;
};

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static bool has(const struct events *events, const struct gs_head *id) {
    bool found = false;
    for (uint32_t i = 0; i < events->count && !found; i++) {
        found = events->items[i].seq == id->seq && gs_origin_equal(&events->items[i].origin, &id->origin);
    }
    return found;
}

static void add(struct events *events, struct gs_head id) {
    if (!has(events, &id)) {
        assert_true(events->count < EVENTS_MAX);
        events->items[events->count++] = id;
    }
}

static bool is_payable(const struct gs_event *event) {
    return gs_slice_is(event->event_type, GS_EXPIRED_EVENT_TYPE) &&
           gs_slice_is(event->changes->aggregate_type, SIM_THING);
}

struct sim_deposits *sim_deposits_open(struct sim_world *world) {
    struct sim_deposits *all = calloc(1, sizeof *all);
    assert_non_null(all);
    all->world = world;
    all->rng.state = world->plan.seed * 3;
    return all;
}

static struct gs_command *make_rent(uint64_t until_ms) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write_change *change = gs_arena_alloc(&command->arena, sizeof *change);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    struct gs_buffer ops = {0};
    struct gs_op *parsed = NULL;
    gs_buffer_text(&ops, "[{'op':'require','path':'/n','exists':false},{'op':'increment','path':'/n','by':1},"
                         "{'op':'expire',");
    gs_json_time(&ops, "at", until_ms);
    gs_buffer_text(&ops, "}]");
    gs_buffer_byte(&ops, 0);
    *change = (struct gs_write_change){.aggregate_type = text(SIM_THING), .aggregate_id = text(LOCK_ID), .prefix = ""};
    const struct gs_slice array = sim_session_parse(&command->arena, (const char *)ops.bytes);
    assert_int_equal(gs_ops_parse(array, "", &command->arena, &parsed, &change->op_count, NULL), 0);
    change->ops = parsed;
    *write = (struct gs_write){.event_type = text(RENT_TYPE), .change_count = 1, .changes = change};
    command->request.write = (struct gs_write_request){.writes = write, .count = 1};
    gs_buffer_close(&ops);
    return command;
}

void sim_deposits_play(struct sim_deposits *all) {
    struct sim_world *world = all->world;
    sim_deposits_poll(all);
    for (uint32_t i = 0; i < world->plan.nodes && !world->failed; i++) {
        const struct sim_node *node = &world->nodes[i];
        if (sim_chance(&all->rng, 25) && all->regions[i].request == NULL && node->core != NULL &&
            node->paused_until_ms <= world->now_ms) {
            const uint64_t until_ms = sim_wall_ms(world) + RENT_MS + sim_below(&all->rng, RENT_MS);
            all->regions[i].request = sim_session_submit(world, i, make_rent(until_ms));
        }
    }
}

static void read_log(struct region *region, const struct sim_disk *disk) {
    for (; region->read < disk->count; region->read++) {
        struct gs_arena arena = {0};
        struct gs_batch_head head;
        const struct gs_event *events = sim_record_decode(&disk->records[region->read], &arena, &head);
        for (uint32_t i = 0; i < head.count; i++) {
            if (is_payable(&events[i])) {
                add(&region->pending, (struct gs_head){.origin = head.origin, .seq = events[i].seq});
            }
        }
        gs_arena_close(&arena);
    }
}

static void pay(struct sim_deposits *all, struct events *pending, const struct gs_core *core) {
    struct gs_vector released = {0};
    uint32_t left = 0;
    assert_int_equal(gs_copies_vector(core, 2, &released), 0);
    for (const struct gs_head *id = pending->items; id < pending->items + pending->count; id++) {
        if (gs_vector_seq(&released, &id->origin) >= id->seq) {
            add(&all->paid, *id);
        } else {
            pending->items[left++] = *id;
        }
    }
    pending->count = left;
    gs_vector_close(&released);
}

void sim_deposits_poll(struct sim_deposits *all) {
    for (uint32_t i = 0; i < all->world->plan.nodes; i++) {
        const struct sim_node *node = &all->world->nodes[i];
        struct region *region = &all->regions[i];
        const bool has_restarted = region->epoch != node->epoch; /* its log may be shorter */
        if (region->request != NULL && (region->request->owner == NULL || has_restarted)) {
            gs_command_free(region->request);
            region->request = NULL;
        }
        if (has_restarted || region->read > node->disk.count) {
            region->epoch = node->epoch;
            region->read = region->pending.count = 0;
        }
        if (node->core != NULL) {
            read_log(region, &node->disk);
        }
        if (node->core != NULL && region->pending.count > 0) {
            pay(all, &region->pending, node->core);
        }
    }
}

bool sim_deposits_are_settled(struct sim_deposits *all) {
    bool is_settled = true;
    for (uint32_t i = 0; i < all->world->plan.nodes && is_settled; i++) {
        const struct gs_core *core = all->world->nodes[i].core;
        const struct gs_cell *cell = core != NULL ? gs_cell_find(core, text(SIM_THING), text(LOCK_ID)) : NULL;
        is_settled = all->regions[i].request == NULL && all->regions[i].pending.count == 0 &&
                     (cell == NULL || cell->expiry == 0);
    }
    return is_settled;
}

struct audit {
    struct sim_deposits *all;
    struct gs_aggregate *lock;
    uint32_t expiries, lock_expiries;
    int64_t held; /* the deposits that were made, and not returned */
};

static int64_t read_deposits(const struct gs_aggregate *lock) {
    struct gs_buffer value = {0};
    struct gs_reader reader;
    assert_int_equal(gs_aggregate_write_value(lock, &value), 0);
    const struct gs_slice number = gs_map_get(gs_slice_make(value.bytes, value.length), "n");
    gs_reader_init(&reader, number.bytes, number.length);
    const int64_t deposits = gs_read_int(&reader);
    gs_buffer_close(&value);
    return deposits;
}

static void audit_event(void *context, const gs_origin *origin, const struct gs_event *event) {
    struct audit *audit = context;
    struct sim_world *world = audit->all->world;
    const bool pays = is_payable(event);
    audit->expiries += pays;
    if (pays && !has(&audit->all->paid, &(struct gs_head){.origin = *origin, .seq = event->seq})) {
        sim_fail(world, "no worker has paid for an expiry");
    }
    if (event->change_count == 0 || !gs_slice_is(event->changes->aggregate_id, LOCK_ID)) {
        return;
    }
    const int64_t deposits = read_deposits(audit->lock);
    assert_int_equal(gs_aggregate_apply(audit->lock, &event->changes->delta), 0);
    audit->held += gs_slice_is(event->event_type, RENT_TYPE) ? 1 : pays ? -deposits : 0;
    audit->lock_expiries += pays;
    if (pays && (deposits == 0 || gs_aggregate_exists(audit->lock))) {
        sim_fail(world, "an expiry of the lock %s", deposits == 0 ? "is a duplicate" : "has missed a deposit");
    }
}

uint32_t sim_deposits_check(struct sim_deposits *all) {
    struct audit audit = {0};
    for (uint32_t i = 0; i < all->world->plan.nodes; i++) {
        audit = (struct audit){.all = all, .lock = gs_aggregate_new(NULL)};
        sim_disk_visit(all->world, &all->world->nodes[i].disk, audit_event, &audit);
        gs_aggregate_free(audit.lock);
        if (audit.expiries != all->paid.count || audit.held != 0) {
            sim_fail(all->world, "the workers have paid %u times for %u expiries, and the lock has kept %lld deposits",
                     all->paid.count, audit.expiries, (long long)audit.held);
        }
    }
    return audit.lock_expiries;
}

void sim_deposits_free(struct sim_deposits *all) {
    for (uint32_t i = 0; i < SIM_SUSPENSION_NODES; i++) {
        gs_command_free(all->regions[i].request);
    }
    free(all);
}
