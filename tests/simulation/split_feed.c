#include "tests/simulation/split_feed.h"

#include "node/model/ownership.h"
#include "tests/simulation/split_clients.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SEQ_MAX = 4096 };

struct sim_feed_origin {
    gs_origin origin;
    struct gs_shard writer; /* the first shard that had one of its events */
    struct {
        bool is_recorded, is_expected, is_delivered;
    } events[SEQ_MAX];
};

struct reading {
    struct sim_feed *feed;
    struct gs_shard shard;
    struct gs_reach *position;
    uint32_t left;
};

static struct sim_feed_origin *obtain(const struct reading *reading, const gs_origin *origin, uint64_t seq) {
    struct sim_feed *feed = reading->feed;
    assert_true(seq < SEQ_MAX);
    for (uint32_t i = 0; i < feed->origin_count; i++) {
        if (gs_origin_equal(&feed->origins[i].origin, origin)) {
            return &feed->origins[i];
        }
    }
    assert_int_equal(gs_array_grow(NULL, (void *)&feed->origins, feed->origin_count, &feed->origin_capacity, 8,
                                   sizeof *feed->origins),
                     0);
    feed->origins[feed->origin_count] = (struct sim_feed_origin){.origin = *origin, .writer = reading->shard};
    feed->new_origins += reading->shard.count > 0;
    return &feed->origins[feed->origin_count++];
}

/* Returns the player of the event's first hero or wallet, or SIM_PLAYERS. */
static uint32_t find_player(const struct gs_event *event) {
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_event_change *change = &event->changes[i];
        const bool is_game =
            gs_slice_is(change->aggregate_type, SIM_HERO) || gs_slice_is(change->aggregate_type, SIM_WALLET);
        for (uint32_t player = 0; is_game && player < SIM_PLAYERS; player++) {
            if (gs_slice_is(change->aggregate_id, sim_player_id(player))) {
                return player;
            }
        }
    }
    return SIM_PLAYERS;
}

static void deliver(void *context, const gs_origin *origin, const struct gs_event *event) {
    struct reading *reading = context;
    if (reading->left == 0 || gs_reach_has(reading->position, origin, event->seq)) {
        return;
    }
    gs_reach_pass(reading->position, origin, event->seq);
    const uint32_t player = find_player(event);
    if (player < SIM_PLAYERS && gs_event_is_owned(reading->shard, event)) {
        struct sim_feed_origin *known = obtain(reading, origin, event->seq);
        assert_true(sim_player_is_in(player, reading->shard));
        assert_false(known->events[event->seq].is_delivered);
        known->events[event->seq].is_delivered = true;
        reading->feed->pending_events += !gs_shard_equal(known->writer, reading->shard);
        reading->left--;
    }
}

void sim_feed_take(struct sim_feed *feed, struct sim_world *world, uint32_t node, struct gs_reach *position,
                   uint32_t most) {
    struct reading reading = {.feed = feed, .shard = world->plan.shard, .position = position, .left = most};
    sim_disk_visit(world, &world->nodes[node].disk, deliver, &reading);
}

static void record(void *context, const gs_origin *origin, const struct gs_event *event) {
    const struct reading *reading = context;
    struct sim_feed_origin *known = obtain(reading, origin, event->seq);
    if (!gs_shard_equal(known->writer, reading->shard)) {
        assert_true(known->writer.count < reading->shard.count && known->events[event->seq].is_recorded);
        return;
    }
    const uint32_t player = find_player(event);
    const bool is_foreign = player < SIM_PLAYERS && !sim_player_is_in(player, reading->shard);
    assert_true(!is_foreign || gs_slice_is(event->event_type, "gs.erase"));
    known->events[event->seq].is_recorded = true;
    known->events[event->seq].is_expected = player < SIM_PLAYERS && !is_foreign;
}

void sim_feed_record(struct sim_feed *feed, struct sim_world *world) {
    struct reading reading = {.feed = feed, .shard = world->plan.shard};
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        sim_disk_visit(world, &world->nodes[i].disk, record, &reading);
    }
}

void sim_feed_finish(struct sim_feed *feed) {
    for (uint32_t i = 0; i < feed->origin_count; i++) {
        const struct sim_feed_origin *known = &feed->origins[i];
        for (uint32_t seq = 0; seq < SEQ_MAX; seq++) {
            if (known->events[seq].is_expected && !known->events[seq].is_delivered) {
                fail_msg("no shard delivered %02x%02x:%u", known->origin.bytes[0], known->origin.bytes[1], seq);
            }
        }
    }
    free(feed->origins);
    *feed = (struct sim_feed){0};
}
