#include "tests/simulation/standbys.h"

#include "node/core/log/group.h"
#include "node/core/storage.h"

#include <stdlib.h>

enum {
    FAULT_EVERY_MS = 1200, /* on average */
    PAUSE_MS_MAX = 3000,
    AWAKE_MS_MAX = 3000, /* until a replaced process finds out and exits */
    TICK_MS = 40,
    RENEWAL_MS_MAX = 500 /* of the witness, after a failover of the database */
};

struct sim_replaced {
    struct gs_core *core; /* owned */
    uint64_t number;      /* of the takeover; events for another number are obsolete */
    uint64_t wake_ms, exit_ms;
    int64_t clock_ms;              /* its wall clock less the world's time */
    uint64_t links[SIM_NODES_MAX]; /* the id of its link to each node; 0: none */
    uint64_t epoch;                /* of the database, when this process was its writer */
    uint64_t commit;               /* the commit that awaits a result; 0: none */
    bool is_committed;             /* that commit is in the database */
    struct gs_command *command;    /* a write that it accepted after the takeover; owned */
    bool has_met_successor;
};

bool sim_has_standbys(const struct sim_world *world, const struct sim_node *node) {
    return world->plan.standbys && (world->plan.seed + node->index) % 4 != 0;
}

static void schedule(struct sim_world *world, const struct sim_node *node, uint64_t delay_ms, struct sim_event event) {
    const struct sim_replaced *process = node->replaced_process;
    uint64_t pause_ms = process->wake_ms > world->now_ms ? process->wake_ms - world->now_ms : 0;
    event.type = SIM_REPLACED;
    event.node = node->index;
    event.epoch = process->number;
    sim_schedule(world, pause_ms + delay_ms, event);
}

/* The requests in progress time out. Their clients send them again, to the successor. */
static void abandon_commands(struct gs_core *core) {
    struct gs_update update = {0};
    gs_group_fail_all(core, GS_ESTORE, &update);
    gs_update_clear(&update);
}

static void replace(struct sim_world *world, struct sim_node *node) {
    struct sim_replaced *process = calloc(1, sizeof *process);
    const uint32_t records = node->disk.count;
    /* As for other pauses: time in a socket's buffer extends the life of a volatile aggregate. */
    const bool pauses = !world->plan.volatiles && sim_chance(&world->rng, 70);
    *process = (struct sim_replaced){
        .core = node->core,
        .number = world->takeovers,
        .wake_ms = world->now_ms + (pauses ? sim_below(&world->rng, PAUSE_MS_MAX) : 0),
        .clock_ms = (int64_t)(sim_node_wall_ms(world, node) - world->now_ms),
        .epoch = node->epoch,
        .commit = node->core->log.in_flight ? node->core->log.flight.number : 0,
    };
    process->exit_ms = process->wake_ms + sim_below(&world->rng, AWAKE_MS_MAX);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        const struct sim_link *link = sim_link_between(world, node->index, i);
        process->links[i] = i != node->index && link->up ? link->id : 0;
    }
    node->replaced_process = process;
    node->is_replaced_obsolete = false;
    abandon_commands(node->core);
    sim_node_crash(world, node);
    process->is_committed = node->disk.count > records;
    schedule(world, node, 0, (struct sim_event){0});
}

void sim_standby_take_over(struct sim_world *world, struct sim_node *node) {
    sim_replaced_exit(world, node);
    if (node->core == NULL) {
        return;
    }
    world->takeovers++;
    uint64_t way = sim_below(&world->rng, 6);
    sim_tell(world, node->index, "is replaced by a standby");
    if (way == 0) {
        sim_node_leave(world, node);
    } else if (way == 1 || world->plan.cold || world->plan.lying_disks) {
        sim_node_crash(world, node); /* in such worlds a survivor would depend on data that its successor changes */
    } else {
        sim_cold_end(world, node);
        replace(world, node);
    }
    node->machine++;
    if (world->plan.clock_steps && !world->plan.wrong_clocks) { /* the successor may appear to have started first */
        node->clock_offset_ms = (int64_t)sim_below(&world->rng, 40000) - 20000;
    }
}

/* The replica has all acknowledged commits, but the witness names the former primary. */
static void fail_database_over(struct sim_world *world, struct sim_node *node) {
    sim_tell(world, node->index, "has a failover of its database");
    if (node->witness.state == GS_STORE_WITNESS_VALID) {
        node->witness.state = GS_STORE_WITNESS_VOID;
    }
    node->reconnects_ms = world->now_ms + sim_below(&world->rng, RENEWAL_MS_MAX);
}

void sim_standbys_act(struct sim_world *world) {
    struct sim_node *node = &world->nodes[sim_below(&world->rng, world->plan.nodes)];
    if (world->healed) {
        return;
    }
    if (sim_has_standbys(world, node) && node->core != NULL && node->paused_until_ms <= world->now_ms) {
        if (sim_chance(&world->rng, 20)) {
            fail_database_over(world, node);
        } else {
            sim_standby_take_over(world, node);
        }
    }
    sim_schedule(world, 1 + sim_below(&world->rng, 2 * (uint64_t)FAULT_EVERY_MS),
                 (struct sim_event){.type = SIM_STANDBY});
}

bool sim_replaced_survives(const struct sim_node *node) {
    return node->replaced_process != NULL && node->replaced_process->core == node->core;
}

bool sim_replaced_has_link(const struct sim_node *node, uint64_t link) {
    for (uint32_t i = 0; node->replaced_process != NULL && i < SIM_NODES_MAX; i++) {
        if (link != 0 && node->replaced_process->links[i] == link) {
            return true;
        }
    }
    return false;
}

void sim_replaced_receive(struct sim_world *world, const struct sim_node *node, uint64_t link,
                          const struct gs_buffer *message) {
    struct sim_event event = {.number = link, .failed = message == NULL};
    if (message != NULL) {
        gs_buffer_append(&event.bytes, message->bytes, message->length);
    }
    schedule(world, node, 0, event);
}

void sim_replaced_free(struct sim_replaced *process) {
    if (process != NULL) {
        gs_core_free(process->core);
        gs_command_free(process->command);
        free(process);
    }
}

void sim_replaced_exit(struct sim_world *world, struct sim_node *node) {
    if (node->replaced_process == NULL) {
        return;
    }
    sim_tell(world, node->index, "loses its replaced process");
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (i != node->index && sim_replaced_has_link(node, sim_link_between(world, node->index, i)->id)) {
            sim_link_down(world, node->index, i);
        }
    }
    sim_replaced_free(node->replaced_process);
    node->replaced_process = NULL;
}

/* The database's side of a commit: it inserts nothing for a process whose epoch is over. */
static bool accepts_commit(const struct sim_node *node, const struct sim_replaced *process) {
    return process->epoch == node->epoch;
}

static void check_answer(struct sim_world *world, const struct sim_node *node, const struct gs_command *command) {
    struct sim_replaced *process = node->replaced_process;
    if (process->command == NULL || command != process->command) {
        return;
    }
    if (command->error == 0 && command->result.write.items[0].error == 0) {
        sim_fail(world, "fenced: the replaced process of node %u acknowledges a new write", node->index);
    }
    gs_command_free(process->command);
    process->command = NULL;
}

/* It reads no log and writes no checkpoint or note, because the database rejects its sessions. */
static void step(struct sim_world *world, struct sim_node *node, struct gs_core_event event) {
    struct sim_replaced *process = node->replaced_process;
    struct gs_update update = {0};
    event.now_ms = world->now_ms + (uint64_t)process->clock_ms;
    event.mono_ms = world->now_ms;
    if (gs_core_step(process->core, &event, &update) != 0 || update.broken != NULL) {
        sim_fail(world, "the replaced process of node %u: step %d failed", node->index, (int)event.type);
    }
    sim_forms_greet(process->core, &event);
    if (update.has_commit) {
        process->commit = update.commit.number;
        process->is_committed = accepts_commit(node, process);
    }
    for (uint32_t i = 0; i < update.answer_count; i++) {
        check_answer(world, node, update.answers[i]);
    }
    for (uint32_t i = 0; i < update.send_count; i++) {
        sim_send(world, node, &update.sends[i]);
    }
    if (process->core->instances->rival_commit != 0 && !process->has_met_successor) {
        process->has_met_successor = true;
        sim_judged(world, SIM_CHECK_YIELDS);
    }
    process->exit_ms = update.halt || update.reload ? 0 : process->exit_ms;
    gs_update_clear(&update);
}

static void submit_write(struct sim_world *world, struct sim_node *node) {
    static const struct gs_slice name = {.bytes = (const uint8_t *)"late", .length = 4};
    static const uint8_t one[] = {1};
    static const struct gs_op op = {
        .kind = GS_OP_SET, .path = {.depth = 1, .names = &name}, .value = {.bytes = one, .length = 1}};
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write_change *change = gs_arena_alloc(&command->arena, sizeof *change);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    *change = (struct gs_write_change){
        .aggregate_type = name, .aggregate_id = name, .kind = GS_WRITE_OPS, .ops = &op, .op_count = 1};
    *write = (struct gs_write){.event_type = name, .change_count = 1, .changes = change};
    command->request.write.writes = write;
    command->request.write.count = 1;
    node->replaced_process->command = command;
    sim_judged(world, SIM_CHECK_FENCED);
    step(world, node, (struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
}

/* A peer has one link to a key, so the new link displaces the successor's. */
static void dial(struct sim_world *world, struct sim_node *node, uint32_t index) {
    struct sim_node *peer = &world->nodes[index];
    struct sim_link *link = sim_link_between(world, node->index, index);
    if (peer == node || node->replaced_process->links[index] != 0 || link->cut[0] || link->cut[1] ||
        peer->paused_until_ms > world->now_ms || (link->up && sim_replaced_has_link(peer, link->id))) {
        return;
    }
    sim_link_displace(world, index, node->index);
    if (peer->core == NULL) {
        return;
    }
    const uint64_t id = ++world->links_made;
    link->up = true;
    link->id = node->replaced_process->links[index] = id;
    sim_tell(world, node->index, "has a replaced process that links to node %u", index);
    step(world, node,
         (struct gs_core_event){.type = GS_CORE_PEER_UP, .peer = {.peer = id, .key = peer->keys.public_key}});
    sim_node_step(world, peer,
                  &(struct gs_core_event){.type = GS_CORE_PEER_UP, .peer = {.peer = id, .key = node->keys.public_key}});
}

/* A read of an aggregate with a home is linearizable only if the replaced process observes its lease, so it neither
 * dials nor processes messages in those worlds. */
static void tick(struct sim_world *world, struct sim_node *node) {
    struct sim_replaced *process = node->replaced_process;
    uint64_t action = sim_below(&world->rng, 8);
    if (action == 0 && process->command == NULL) {
        submit_write(world, node);
    } else if (action == 1 && process->commit != 0 && process->is_committed) {
        const uint64_t commit = process->commit;
        process->commit = 0;
        step(world, node, (struct gs_core_event){.type = GS_CORE_STORED, .stored = {.commit = commit}});
    } else if (action < 5 && !world->plan.homes) {
        dial(world, node, (uint32_t)sim_below(&world->rng, world->plan.nodes));
    } else {
        step(world, node, (struct gs_core_event){.type = GS_CORE_TICK});
    }
    schedule(world, node, 1 + sim_below(&world->rng, TICK_MS), (struct sim_event){0});
}

static void receive(struct sim_world *world, struct sim_node *node, const struct sim_event *event) {
    if (!sim_replaced_has_link(node, event->number)) {
        return;
    }
    if (event->failed) {
        for (uint32_t i = 0; i < world->plan.nodes; i++) {
            uint64_t *link = &node->replaced_process->links[i];
            *link = *link == event->number ? 0 : *link;
        }
        step(world, node, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = event->number}});
    } else if (!world->plan.homes) {
        const struct gs_slice message = gs_slice_make(event->bytes.bytes, event->bytes.length);
        step(world, node,
             (struct gs_core_event){.type = GS_CORE_MESSAGE, .peer = {.peer = event->number, .message = message}});
    }
}

void sim_replaced_act(struct sim_world *world, struct sim_node *node, const struct sim_event *event) {
    const struct sim_replaced *process = node->replaced_process;
    if (process == NULL || process->number != event->epoch) {
        return;
    }
    if (world->now_ms >= process->exit_ms || node->is_replaced_obsolete) {
        sim_replaced_exit(world, node);
    } else if (event->number == 0) {
        tick(world, node);
    } else {
        receive(world, node, event);
    }
}
