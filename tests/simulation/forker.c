#include "tests/simulation/forker.h"

#include "gossip/message.h"
#include "tests/simulation/checks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define EPOCH_MS UINT64_C(1767225600000)

/* An event "fk.N" on one aggregate: an increment of /n, and a register. */
static void write_batch(struct sim_world *world, struct sim_branch *branch, uint32_t number) {
    struct gs_arena arena = {0};
    struct gs_problem problem = {0};
    struct gs_buffer value = {0};
    struct gs_slice names[2] = {gs_slice_make("n", 1), gs_slice_make("fk", 2)};
    uint32_t on = (uint32_t)sim_below(&world->rng, SIM_AGGREGATES);
    char id[2] = {(char)('0' + on), '\0'};
    char type[32];
    snprintf(type, sizeof type, "fk.%u", number);
    gs_write_int(&value, 1 + (int64_t)sim_below(&world->rng, 1000));
    struct gs_slice amount = sim_copy_value(&arena, &value);
    struct gs_op ops[2] = {{.kind = GS_OP_INCREMENT, .path = {.depth = 1, .names = &names[0]}, .value = amount},
                           {.kind = GS_OP_SET, .path = {.depth = 1, .names = &names[1]}, .value = amount}};
    struct gs_stamp stamp = {
        .origin = branch->author.origin, .seq = branch->author.next_seq, .clock = branch->author.clock + 1};
    struct gs_event_change change = {.aggregate_type = gs_slice_make("t", 1),
                                     .aggregate_id = sim_copy_text(&arena, id)};
    int error = gs_aggregate_prepare(branch->states[on], ops, 2, &stamp, "/ops", &arena, &change.delta, &problem);
    if (error == 0) {
        error = gs_aggregate_apply(branch->states[on], &change.delta);
    }
    if (error != 0) {
        sim_fail(world, "the forker cannot write: %s", problem.detail);
    }
    struct gs_event event = {.seq = branch->author.next_seq,
                             .clock = branch->author.clock + 1,
                             .event_type = sim_copy_text(&arena, type),
                             .actor = gs_slice_make("forker", 6),
                             .change_count = 1,
                             .changes = &change};
    if (error == 0 && branch->count < SIM_FORK_BATCHES_MAX) {
        test_author_seal(&branch->author, &event, 1, NULL, 0, &branch->records[branch->count++]);
    }
    gs_arena_close(&arena);
}

static void copy_branch(const struct sim_branch *from, struct sim_branch *to) {
    *to = *from;
    for (uint32_t i = 0; i < SIM_FORK_BATCHES_MAX; i++) {
        to->records[i] = (struct gs_buffer){0};
        gs_buffer_append(&to->records[i], from->records[i].bytes, from->records[i].length);
    }
    for (uint32_t i = 0; i < SIM_AGGREGATES; i++) {
        to->states[i] = gs_aggregate_new(NULL);
        (void)gs_aggregate_join(to->states[i], from->states[i]);
    }
}

void sim_forker_open(struct sim_world *world) {
    struct sim_forker *forker = calloc(1, sizeof *forker);
    struct sim_branch *first = &forker->branches[0];
    const uint8_t random[6] = {0xf0, 0x4b};
    world->forker = forker;
    first->author = (struct test_author){.keys = world->nodes[world->plan.nodes].keys,
                                         .cluster = world->cluster,
                                         .next_seq = 1,
                                         .clock = gs_hlc_from_ms(EPOCH_MS)};
    first->author.incarnation = gs_incarnation_make(EPOCH_MS, random);
    first->author.origin = gs_origin_derive(&first->author.keys.public_key, &first->author.incarnation);
    for (uint32_t i = 0; i < SIM_AGGREGATES; i++) {
        first->states[i] = gs_aggregate_new(NULL);
    }
    for (forker->common = (uint32_t)sim_below(&world->rng, 4); first->count < forker->common && !world->failed;) {
        write_batch(world, first, forker->number++);
    }
    copy_branch(first, &forker->branches[1]);
    forker->side = 2 | ((uint32_t)sim_random(&world->rng) & ~UINT32_C(1)); /* node 0 is shown the first, 1 the second */
    forker->part_ms = world->plan.chaos_ms / 4 + sim_below(&world->rng, world->plan.chaos_ms / 2);
    forker->decide_ms = forker->part_ms + sim_below(&world->rng, world->plan.chaos_ms);
}

/* The sides see each other, or not. */
static void set_apart(struct sim_world *world, bool apart) {
    struct sim_forker *forker = world->forker;
    forker->apart = apart;
    for (uint32_t a = 0; a < world->plan.nodes; a++) {
        for (uint32_t b = a + 1; b < world->plan.nodes; b++) {
            if ((forker->side >> a & 1) != (forker->side >> b & 1)) {
                world->links[a][b].cut[0] = world->links[a][b].cut[1] = apart;
                if (apart) {
                    sim_link_down(world, a, b);
                }
            }
        }
    }
}

/* All that a node is to be shown, once more: it takes what is new to it. */
static void show(struct sim_world *world, struct sim_node *to) {
    const struct sim_link *link = &world->links[to->index][world->plan.nodes];
    const struct sim_branch *branch = &world->forker->branches[world->forker->side >> to->index & 1];
    struct gs_buffer records = {0};
    struct sim_event event = {.type = SIM_DELIVER, .node = to->index, .number = link->id};
    if (!link->up || branch->count == 0) {
        return;
    }
    for (uint32_t i = 0; i < branch->count; i++) {
        gs_buffer_append(&records, branch->records[i].bytes, branch->records[i].length);
    }
    gs_message_write_batches(GS_BATCHES_PUSH, branch->count, gs_slice_make(records.bytes, records.length),
                             &event.bytes);
    gs_buffer_close(&records);
    sim_schedule(world, 1 + sim_below(&world->rng, world->plan.delay_ms_max), event);
}

void sim_forker_act(struct sim_world *world) {
    struct sim_forker *forker = world->forker;
    bool parted = world->now_ms < forker->part_ms && !world->healed;
    if (parted) {
        set_apart(world, true); /* whatever faults have mended */
        struct sim_branch *branch = &forker->branches[sim_below(&world->rng, 2)];
        if (branch->count < SIM_FORK_BATCHES_MAX && sim_chance(&world->rng, 30)) {
            write_batch(world, branch, forker->number++);
        }
    } else if (forker->apart) {
        set_apart(world, false);
    }
    if (!world->healed) {
        show(world, &world->nodes[sim_below(&world->rng, world->plan.nodes)]);
    }
    if (world->now_ms >= forker->decide_ms) {
        sim_decide(world, &forker->branches[0].author.origin);
    }
    sim_schedule(world, 1 + sim_below(&world->rng, 80), (struct sim_event){.type = SIM_FORKER});
}

static void count_events(struct sim_world *world, const struct sim_node *node, uint32_t *seen) {
    for (uint32_t i = 0; i < node->disk.count; i++) {
        struct gs_arena arena = {0};
        struct gs_event *events = NULL;
        struct gs_record record;
        struct gs_batch_head head;
        const struct sim_record *bytes = &node->disk.records[i];
        if (gs_record_parse(gs_slice_make(bytes->bytes, bytes->length), &record) != 0 ||
            gs_batch_parse_head(record.batch.bytes, record.batch.length, &head) != 0 ||
            gs_batch_decode(&head, &arena, &events) != 0 || gs_record_attach_sealed(&record, events, head.count) != 0) {
            sim_fail(world, "record %u of node %u does not decode", i, node->index);
        }
        for (uint32_t j = 0; !world->failed && j < head.count; j++) {
            char type[GS_ID_BYTES_MAX + 1] = "";
            unsigned number = 0;
            memcpy(type, events[j].event_type.bytes, events[j].event_type.length);
            if (sscanf(type, "fk.%u", &number) == 1 && number < 2 * SIM_FORK_BATCHES_MAX) {
                seen[number]++;
            }
        }
        gs_arena_close(&arena);
    }
}

void sim_forker_check(struct sim_world *world) {
    uint32_t allowed = 0;
    for (uint32_t left = world->decisions.importers; left != 0; left >>= 1) {
        allowed += left & 1;
    }
    allowed = allowed > 1 ? allowed : 1;
    for (uint32_t i = 0; world->forker != NULL && i < world->plan.nodes && !world->failed; i++) {
        uint32_t seen[2 * SIM_FORK_BATCHES_MAX] = {0};
        count_events(world, &world->nodes[i], seen);
        sim_judged(world, SIM_CHECK_IMPORTED);
        for (uint32_t j = 0; j < 2 * SIM_FORK_BATCHES_MAX; j++) {
            if (seen[j] > allowed) {
                sim_fail(world, "kept: event %u of the forked region is in the log of node %u %u times", j, i, seen[j]);
            }
        }
    }
}

void sim_forker_close(struct sim_world *world) {
    struct sim_forker *forker = world->forker;
    for (int i = 0; forker != NULL && i < 2; i++) {
        for (uint32_t j = 0; j < SIM_FORK_BATCHES_MAX; j++) {
            gs_buffer_close(&forker->branches[i].records[j]);
        }
        for (uint32_t j = 0; j < SIM_AGGREGATES; j++) {
            gs_aggregate_free(forker->branches[i].states[j]);
        }
    }
    free(forker);
    world->forker = NULL;
}
