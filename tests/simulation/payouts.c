#include "tests/simulation/payouts.h"

#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/left_behind.h"
#include "node/history/past.h"
#include "node/service/subscriptions/settings.h"
#include "tests/simulation/chain_players.h"
#include "tests/simulation/log_reader.h"
#include "tests/simulation/losses.h"
#include "tests/simulation/suspension_play.h"

#include <stdio.h>
#include <string.h>

enum { STORED_IN = 2, TYPES = 2 };

static struct gs_slice types[TYPES] = {{(const uint8_t *)SIM_HERO, sizeof SIM_HERO - 1},
                                       {(const uint8_t *)SIM_PURSE, sizeof SIM_PURSE - 1}};

/* One read transaction on a node's log. */
struct reading {
    struct sim_world *world;
    struct sim_node *node;
    char region[SIM_PLAY_ID_SIZE];
    struct gs_command *names;
    struct gs_past past;
    struct gs_cursor_log log;
};

bool sim_is_serving(const struct sim_world *world, uint32_t node) {
    const struct gs_core *core = world->nodes[node].core;
    return sim_play_reaches(world, node) && !gs_core_is_catching_up(core) && !gs_bootstrap_is_active(core) &&
           !gs_left_behind_is_stale(core);
}

static void must(struct sim_world *world, int error) {
    if (error != 0) {
        sim_fail(world, "a subscription cannot read the log: %s", gs_error_name(error));
    }
}

/* Returns false if the node does not serve. The caller ends the reading in any case. */
static bool begin_reading(struct sim_world *world, uint32_t index, struct reading *reading) {
    *reading = (struct reading){.world = world, .node = &world->nodes[index]};
    (void)snprintf(reading->region, sizeof reading->region, "region-%u", index);
    reading->names = gs_command_new(GS_COMMAND_ORIGINS);
    reading->names->request.origins.stored_in = STORED_IN;
    reading->names->owner = (void *)&world->asked;
    if (sim_is_serving(world, index)) {
        sim_node_step(world, reading->node,
                      &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = reading->names});
    }
    const struct gs_origins_result *origins = &reading->names->result.origins;
    reading->past = (struct gs_past){.reader = sim_log_reader_new(&reading->node->disk),
                                     .origins = origins->names,
                                     .origin_count = origins->count,
                                     .region = reading->region};
    reading->log = (struct gs_cursor_log){.origins = origins->names, .origin_count = origins->count};
    for (uint32_t i = 0; i < origins->count; i++) {
        if (origins->names[i].is_latest && strcmp(origins->names[i].region, reading->region) == 0) {
            memcpy(reading->log.id, origins->names[i].origin.bytes, sizeof reading->log.id);
        }
    }
    return sim_is_serving(world, index);
}

static void end_reading(struct reading *reading) {
    reading->past.reader->methods->close(reading->past.reader);
    gs_command_free(reading->names);
}

static void load(const struct reading *reading, const struct gs_buffer *cursor, struct gs_reach *reach) {
    const struct gs_slice from =
        cursor->length > 0 ? gs_slice_make(cursor->bytes, cursor->length) : gs_slice_make("start", 5);
    must(reading->world, gs_reach_move(reach, from, &reading->log, reading->past.reader));
}

static bool is_payout(const struct gs_event *event) {
    bool is = false;
    for (uint32_t i = 0; i < event->change_count * TYPES; i++) {
        is = is || gs_slice_compare(event->changes[i / TYPES].aggregate_type, types[i % TYPES]) == 0;
    }
    return is;
}

static bool has_paid(const struct gs_buffer *paid, const gs_origin *origin, uint64_t seq) {
    const struct gs_head *events = (const void *)paid->bytes;
    for (size_t i = paid->length / sizeof *events; i-- > 0;) {
        if (events[i].seq == seq && gs_origin_equal(&events[i].origin, origin)) {
            return true;
        }
    }
    return false;
}

/* Returns false at an event that too few regions have stored. */
static bool pay_record(const struct reading *reading, struct gs_reach *reach, struct gs_buffer *paid) {
    struct gs_arena arena = {0};
    struct gs_batch_head head;
    const struct gs_event *events = sim_record_decode(&reading->node->disk.records[reach->position - 1], &arena, &head);
    for (; reach->event < head.count; reach->event++) {
        const struct gs_head event = {.origin = head.origin, .seq = head.first_seq + reach->event};
        const bool is_wanted = is_payout(&events[reach->event]) && !gs_reach_has(reach, &event.origin, event.seq);
        if (is_wanted && event.seq > gs_vector_seq(&reading->names->result.origins.copied, &event.origin)) {
            break;
        }
        if (is_wanted && !has_paid(paid, &event.origin, event.seq)) {
            gs_buffer_append(paid, &event, sizeof event);
        }
        gs_reach_pass(reach, &event.origin, event.seq);
        must(reading->world, 0);
    }
    gs_arena_close(&arena);
    return reach->event >= head.count;
}

/* Stores the position, unless it has reached a gap. */
static void pay_all(const struct reading *reading, struct gs_reach *reach, struct sim_payer *payer) {
    const struct gs_queue_settings settings = {.types = types, .type_count = TYPES};
    const struct sim_disk *disk = &reading->node->disk;
    while (!reading->world->failed && reach->position <= disk->count && reach->gap == 0) {
        if (disk->records[reach->position - 1].gone) {
            must(reading->world, gs_reach_skip_removed(reach, &settings, &reading->past));
        } else if (pay_record(reading, reach, &payer->paid)) {
            reach->position++;
            reach->event = 0;
        } else {
            break;
        }
    }
    if (reach->gap == 0) {
        payer->cursor.length = 0;
        gs_reach_write(reach, &reading->log, &payer->cursor);
    }
}

/* Returns true if the other region has a gap too. */
static bool pay_elsewhere(struct sim_world *world, uint32_t node, struct sim_payer *payer) {
    const size_t paid = payer->paid.length;
    struct reading reading;
    struct gs_reach reach = {0};
    if (begin_reading(world, node, &reading)) {
        load(&reading, &payer->cursor, &reach);
        pay_all(&reading, &reach, payer);
    }
    const bool has_gap = reach.gap > 0;
    payer->paid_elsewhere += (payer->paid.length - paid) / sizeof(struct gs_head);
    gs_reach_close(&reach);
    end_reading(&reading);
    return has_gap;
}

static void end_gap(struct sim_world *world, struct sim_payer *payer) {
    bool is_everywhere = true;
    for (uint32_t i = 0; is_everywhere && i < world->plan.nodes; i++) {
        is_everywhere = i == payer->node || pay_elsewhere(world, i, payer);
    }
    if (!is_everywhere) {
        gs_reach_close(&payer->reach);
        return;
    }
    if (gs_retention_ms(&world->retention, types[0]) == GS_RETENTION_FOREVER) {
        sim_fail(world, "missed: no region delivers the gap of node %u, although none removes payouts", payer->node);
    }
    for (uint32_t i = 0; i < payer->reach.count; i++) {
        const struct gs_causal_head *head = &payer->reach.heads[i];
        must(world, gs_vector_set(&payer->waived, &(struct gs_head){.origin = head->origin, .seq = head->seq}));
    }
    payer->reach.gap = 0;
    payer->accepted_gaps++;
}

void sim_payer_work(struct sim_world *world, struct sim_payer *payer, bool has_operator) {
    struct sim_node *node = &world->nodes[payer->node];
    const bool is_loaded = payer->reach.position > 0 && payer->epoch == node->epoch;
    struct reading reading;
    if (is_loaded && payer->reach.position > node->disk.count) {
        return;
    }
    if (begin_reading(world, payer->node, &reading)) {
        if (!is_loaded) {
            load(&reading, &payer->cursor, &payer->reach);
        }
        payer->epoch = node->epoch;
        pay_all(&reading, &payer->reach, payer);
        node->unread = payer->reach.position;
    }
    end_reading(&reading);
    if (payer->reach.gap > 0 && has_operator) {
        end_gap(world, payer);
    }
}

struct audit {
    struct sim_world *world;
    const struct sim_payer *payer;
};

static void check_paid(void *context, const gs_origin *origin, const struct gs_event *event) {
    const struct audit *audit = context;
    if (is_payout(event) && !has_paid(&audit->payer->paid, origin, event->seq) &&
        event->seq > gs_vector_seq(&audit->payer->waived, origin)) {
        sim_fail(audit->world, "missed: the worker of node %u has not paid for the event %02x%02x:%llu",
                 audit->payer->node, origin->bytes[0], origin->bytes[1], (unsigned long long)event->seq);
    }
}

/* A merge gives a lost event another id, so a payment for the lost one is a second payment. */
void sim_payer_check(struct sim_world *world, const struct sim_payer *payer) {
    const struct gs_head *paid = (const void *)payer->paid.bytes;
    sim_disk_visit(world, &world->nodes[payer->node].disk, check_paid, &(struct audit){world, payer});
    for (size_t i = 0; i < payer->paid.length / sizeof *paid; i++) {
        if (!sim_region_holds(world, payer->node, &paid[i].origin, paid[i].seq)) {
            sim_fail(world, "doubled: the worker of node %u has paid for the lost event %02x%02x:%llu", payer->node,
                     paid[i].origin.bytes[0], paid[i].origin.bytes[1], (unsigned long long)paid[i].seq);
        }
    }
}

void sim_payer_close(struct sim_payer *payer) {
    gs_reach_close(&payer->reach);
    gs_buffer_close(&payer->cursor);
    gs_buffer_close(&payer->paid);
    gs_vector_close(&payer->waived);
}
