/* Clients: each call is one request, with an idempotency key, that is repeated until it is answered. What it asks for
 * is a function of the seed and its number, so that a retry asks for the same. */
#include "tests/simulation/checks.h"
#include "tests/simulation/grants.h"
#include "tests/simulation/items.h"
#include "tests/simulation/suspension_play.h"

#include <stdio.h>
#include <string.h>

enum { OPS_MAX = 3 };

static struct gs_slice text(struct gs_command *command, const char *words) {
    return gs_slice_make(gs_arena_copy(&command->arena, words, strlen(words)), strlen(words));
}

static struct gs_slice digits(struct gs_command *command, uint64_t number) {
    char words[32];
    snprintf(words, sizeof words, "%llu", (unsigned long long)number);
    return text(command, words);
}

static struct gs_slice name_event(struct gs_command *command, uint32_t call, uint32_t item) {
    char words[64];
    snprintf(words, sizeof words, "op.%u.%u", call, item);
    return text(command, words);
}

static struct gs_slice value_of(struct gs_command *command, struct gs_buffer *buffer) {
    struct gs_slice value =
        gs_slice_make(gs_arena_copy(&command->arena, buffer->bytes, buffer->length), buffer->length);
    gs_buffer_close(buffer);
    return value;
}

static struct gs_slice int_value(struct gs_command *command, int64_t number) {
    struct gs_buffer buffer = {0};
    gs_write_int(&buffer, number);
    return value_of(command, &buffer);
}

/* {"x": number, "y": {"z": number}}, or {}. */
static struct gs_slice object_value(struct gs_command *command, int64_t number) {
    struct gs_buffer buffer = {0};
    bool empty = number % 4 == 0;
    gs_write_map(&buffer, empty ? 0 : 2);
    if (!empty) {
        gs_write_str(&buffer, "x", 1);
        gs_write_int(&buffer, number);
        gs_write_str(&buffer, "y", 1);
        gs_write_map(&buffer, 1);
        gs_write_str(&buffer, "z", 1);
        gs_write_int(&buffer, number);
    }
    return value_of(command, &buffer);
}

static struct gs_path path_of(struct gs_command *command, const char *first, const char *second) {
    struct gs_slice *names = gs_arena_alloc(&command->arena, 2 * sizeof *names);
    names[0] = text(command, first);
    names[1] = text(command, second != NULL ? second : "");
    return (struct gs_path){.depth = second != NULL ? 2 : 1, .names = names};
}

/* Every type, every op, few fields: so that writes meet. /n is never unset: its sum is checked at the end. */
static void draw_op(struct gs_command *command, struct sim_rng *rng, struct gs_op *op) {
    static const char *const fields[] = {"a", "b"};
    const char *field = fields[sim_below(rng, 2)];
    int64_t number = (int64_t)sim_below(rng, 1000003);
    switch (sim_below(rng, 9)) {
    case 0:
    case 1:
        *op = (struct gs_op){
            .kind = GS_OP_INCREMENT, .path = path_of(command, "n", NULL), .value = int_value(command, number - 300000)};
        break;
    case 2:
        *op = (struct gs_op){
            .kind = GS_OP_SET, .path = path_of(command, "reg", field), .value = int_value(command, number)};
        break;
    case 3:
        *op = (struct gs_op){
            .kind = GS_OP_ADD, .path = path_of(command, "set", field), .value = int_value(command, number % 5)};
        break;
    case 4:
        *op = (struct gs_op){
            .kind = GS_OP_REMOVE, .path = path_of(command, "set", field), .value = int_value(command, number % 5)};
        break;
    case 5:
        *op = (struct gs_op){
            .kind = GS_OP_MAX, .path = path_of(command, "max", NULL), .value = int_value(command, number)};
        break;
    case 6:
        *op = (struct gs_op){
            .kind = GS_OP_SET, .path = path_of(command, "map", NULL), .value = object_value(command, number)};
        break;
    case 7:
        *op = (struct gs_op){.kind = GS_OP_UNSET, .path = path_of(command, number % 2 ? "reg" : "map", NULL)};
        break;
    default:
        *op = (struct gs_op){
            .kind = GS_OP_INCREMENT, .path = path_of(command, "cnt", field), .value = int_value(command, number % 7)};
        if (number % 3 == 0) {
            *op = (struct gs_op){.kind = GS_OP_UNSET, .path = path_of(command, "cnt", NULL)};
        }
        break;
    }
}

static void draw_change(struct gs_command *command, struct sim_rng *rng, uint64_t aggregate,
                        struct gs_write_change *change) {
    uint32_t count = 1 + (uint32_t)sim_below(rng, OPS_MAX);
    struct gs_op *ops = gs_arena_alloc(&command->arena, OPS_MAX * sizeof *ops);
    for (uint32_t i = 0; i < count; i++) {
        draw_op(command, rng, &ops[i]);
    }
    *change = (struct gs_write_change){
        .aggregate_type = text(command, "t"),
        .aggregate_id = digits(command, aggregate),
        .kind = GS_WRITE_OPS,
        .ops = ops,
        .op_count = count,
        .prefix = "/ops",
    };
}

static void draw_write(struct gs_command *command, struct sim_rng *rng, uint32_t number, uint32_t item,
                       struct gs_write *write) {
    uint32_t count = 1 + (uint32_t)sim_below(rng, 2);
    uint64_t first = sim_below(rng, SIM_AGGREGATES);
    struct gs_write_change *changes = gs_arena_alloc(&command->arena, 2 * sizeof *changes);
    for (uint32_t i = 0; i < count; i++) {
        draw_change(command, rng, (first + i) % SIM_AGGREGATES, &changes[i]);
    }
    *write = (struct gs_write){
        .event_type = name_event(command, number, item),
        .actor = text(command, "client"),
        .idempotency = {.present = true, .item = item},
        .change_count = count,
        .changes = changes,
    };
    memcpy(write->idempotency.key, &number, sizeof number);
    memcpy(write->idempotency.request, &number, sizeof number);
}

static struct gs_command *draw_read(void) {
    struct gs_command *command = gs_command_new(GS_COMMAND_READ);
    struct gs_read_key *keys = gs_arena_alloc(&command->arena, SIM_AGGREGATES * sizeof *keys);
    for (uint32_t i = 0; i < SIM_AGGREGATES; i++) {
        keys[i] = (struct gs_read_key){text(command, "t"), digits(command, i)};
    }
    command->request.read.keys = keys;
    command->request.read.count = SIM_AGGREGATES;
    return command;
}

/* Two counters that everybody makes, spends, fills up and gives rights of. */
static void draw_rights_op(const struct sim_world *world, struct gs_command *command, struct sim_rng *rng,
                           struct gs_op *op) {
    char region[32];
    op->path = path_of(command, "gold", NULL);
    op->value = int_value(command, 1 + (int64_t)sim_below(rng, 5));
    switch (sim_below(rng, 10)) {
    case 0:
        op->kind = GS_OP_UNSET;
        break;
    case 1:
    case 2:
    case 3:
        op->kind = GS_OP_TRANSFER;
        snprintf(region, sizeof region, "region-%u", (unsigned)sim_below(rng, world->plan.nodes - world->added));
        op->target_name = text(command, region);
        break;
    case 4: /* more, of which a part counts once */
        op->kind = GS_OP_INCREMENT;
        if (sim_chance(rng, 70)) {
            snprintf(region, sizeof region, "grant-%u", (unsigned)sim_below(rng, SIM_GIFTS));
            op->kind = GS_OP_INCREMENT_ONCE;
            op->member = text(command, region);
            op->value = int_value(command, SIM_GRANT);
        }
        break;
    default:
        op->kind = GS_OP_INCREMENT;
        op->value = int_value(command, -1 - (int64_t)sim_below(rng, 6));
        break;
    }
}

/* One event: the counter is made if it is not there, then something is done with it, which may be refused. */
static struct gs_command *draw_rights(const struct sim_world *world, struct sim_call *call, struct sim_rng *rng) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    draw_write(command, rng, call->number, 0, write);
    struct gs_write_change *change = (struct gs_write_change *)write->changes;
    struct gs_op *ops = gs_arena_alloc(&command->arena, 3 * sizeof *ops);
    ops[0] = (struct gs_op){.kind = GS_OP_CREATE,
                            .path = path_of(command, "gold", NULL),
                            .type = GS_TYPE_BOUNDED_COUNTER,
                            .bound = 10,
                            .initial = 10 + (int64_t)sim_below(rng, 8)};
    ops[1] = (struct gs_op){.kind = GS_OP_INCREMENT};
    draw_rights_op(world, command, rng, &ops[1]);
    change->aggregate_id = digits(command, sim_below(rng, 2));
    change->ops = ops;
    change->op_count = 2;
    if (ops[1].kind == GS_OP_INCREMENT_ONCE && call->number % 3 == 0) { /* the event spends its own grant */
        ops[change->op_count++] =
            (struct gs_op){.kind = GS_OP_INCREMENT, .path = ops[1].path, .value = int_value(command, -SIM_GRANT)};
    }
    write->change_count = 1;
    call->writes = 1;
    command->request.write.writes = write;
    command->request.write.count = 1;
    return command;
}

/* One of a few rewards, which counts once in /n; without a name, a rollback, whose ops the node's state says. */
static struct gs_command *draw_once(struct sim_call *call, struct sim_rng *rng) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    draw_write(command, rng, call->number, 0, write);
    struct gs_write_change *change = (struct gs_write_change *)write->changes;
    struct gs_op *op = gs_arena_alloc(&command->arena, sizeof *op);
    char name[16];
    snprintf(name, sizeof name, "gift-%u", (unsigned)sim_below(rng, SIM_GIFTS));
    *op = (struct gs_op){.kind = GS_OP_INCREMENT_ONCE,
                         .path = path_of(command, "n", NULL),
                         .value = int_value(command, SIM_GIFT),
                         .member = text(command, name)};
    call->leads_back = sim_chance(rng, 50);
    change->ops = op;
    change->op_count = 1;
    write->change_count = 1;
    call->writes = 1;
    command->request.write.writes = write;
    command->request.write.count = 1;
    sim_once_add_reward(command);
    if (!call->leads_back && call->number % 2 == 0) {
        sim_once_name_change(command);
    }
    return command;
}

static struct gs_command *draw_command(const struct sim_world *world, struct sim_call *call) {
    struct sim_rng rng = {.state = world->plan.seed * 1000003 + call->number};
    call->node = (uint32_t)sim_below(&rng, world->plan.nodes - world->added);
    if (sim_chance(&rng, 15)) {
        return draw_read();
    }
    if (world->plan.rights && sim_chance(&rng, 70)) {
        return draw_rights(world, call, &rng);
    }
    if (world->plan.mixed && sim_chance(&rng, 40)) {
        return draw_once(call, &rng);
    }
    if (world->plan.rules && sim_chance(&rng, 15)) {
        return sim_draw_schema(call, &rng);
    }
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write *writes = gs_arena_alloc(&command->arena, SIM_ITEMS_MAX * sizeof *writes);
    call->writes = 1 + (uint32_t)sim_below(&rng, SIM_ITEMS_MAX);
    for (uint32_t i = 0; i < call->writes; i++) {
        draw_write(command, &rng, call->number, i, &writes[i]);
    }
    command->request.write.writes = writes;
    command->request.write.count = call->writes;
    command->request.write.atomic = sim_chance(&rng, 30);
    return command;
}

/* Returns how many regions are to store the call. A retired region may never reach another one again. */
static uint32_t draw_stored_in(const struct sim_world *world, const struct sim_call *call) {
    const struct sim_plan *plan = &world->plan;
    uint32_t staying = plan->nodes - (plan->retires ? 1 : 0);
    if (world->healed && sim_is_out(world, call->node)) {
        return 1;
    }
    if (plan->stored_in && call->number % 2 == 1) {
        return call->number % 8 == 7 && staying > 2 ? 3 : 2;
    }
    return plan->rights && call->number % 8 == 1 && plan->nodes > 2 ? 2 : 1;
}

/* In half of the calls that lack rights, others are asked for them; some writes are to be on another disk, too. */
static void draw_patience(const struct sim_world *world, const struct sim_call *call, struct gs_command *command) {
    if ((world->plan.rights || world->plan.stored_in) && command->kind == GS_COMMAND_WRITE) {
        command->wait_ms = call->number % 2 != 0 ? 1000 : 0;
        command->waits_max = 100;
        command->request.write.stored_in = draw_stored_in(world, call);
    }
}

static void schedule_call(struct sim_world *world, const struct sim_call *call, uint64_t delay_ms) {
    struct sim_event event = {.type = SIM_CLIENT, .number = call->number, .epoch = call->attempts};
    sim_schedule(world, delay_ms, event);
}

static void retry(struct sim_world *world, const struct sim_call *call) {
    schedule_call(world, call, 20 + sim_below(&world->rng, 300));
}

/* NULL if the call's node is down; the call is then retried later. */
static struct gs_command *begin_call(struct sim_world *world, struct sim_call *call) {
    struct gs_command *command = draw_command(world, call);
    call->queued = false;
    call->attempts++;
    call->node = call->moved ? sim_next_member(world, 0) : call->node;
    struct sim_node *node = &world->nodes[call->node];
    if (node->core == NULL) {
        gs_command_free(command);
        retry(world, call);
        return NULL;
    }
    draw_patience(world, call, command);
    if (call->leads_back) {
        sim_once_lead_back(world, node, command);
    }
    sim_requests_recall(node, command);
    command->owner = call;
    call->active = true;
    call->epoch = node->epoch;
    call->command = command;
    return command;
}

/* Steps the node with a call and the calls in the node's queue, as node/runtime/loop/node_commands.c does. */
static void run_calls(struct sim_world *world, struct sim_call *first) {
    struct gs_command *commands[SIM_CALLS_MAX] = {begin_call(world, first)};
    struct sim_node *node = &world->nodes[first->node];
    uint64_t epoch = node->epoch;
    uint32_t count = commands[0] != NULL ? 1 : 0;
    for (uint32_t i = 0; count > 0 && i < world->call_count; i++) {
        struct sim_call *call = &world->calls[i];
        if (call->queued && !call->moved && call->node == first->node) {
            commands[count++] = begin_call(world, call);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        commands[i]->is_independent = world->now_ms % 4 != 0;
    }
    for (uint32_t done = 0; done < count && node->epoch == epoch;) {
        struct gs_core_event event = {.type = GS_CORE_COMMAND,
                                      .command = commands[done],
                                      .queued = commands + done + 1,
                                      .queued_count = count - done - 1};
        done += 1 + sim_node_step(world, node, &event);
    }
}

void sim_client_act(struct sim_world *world, uint32_t number, uint64_t attempts) {
    enum { QUEUE_MS = 400 };
    struct sim_call *call = &world->calls[number];
    /* A queued call can run together with another one, before its own event is due. That event is then obsolete. */
    if (call->active || call->acked || attempts != call->attempts) {
        return;
    }
    if (!world->plan.queues || call->queued) {
        run_calls(world, call);
        return;
    }
    gs_command_free(draw_command(world, call)); /* chooses the call's node */
    call->queued = true;
    schedule_call(world, call, QUEUE_MS);
}

/* What is shown to anybody is on the disk. */
static void note_shown(struct sim_world *world, struct sim_node *node, uint8_t digit, uint64_t version) {
    uint32_t aggregate = (uint32_t)(digit - '0');
    sim_judged(world, SIM_CHECK_DURABLE);
    if (version > node->durable[aggregate]) {
        sim_fail(world, "durable: node %u shows version %llu of t/%u, its disk amounts to %llu", node->index,
                 (unsigned long long)version, aggregate, (unsigned long long)node->durable[aggregate]);
    }
    if (version > node->shown[aggregate]) {
        node->shown[aggregate] = version;
    }
}

void sim_client_published(struct sim_world *world, struct sim_node *node, const struct gs_core_publish *publish) {
    if (publish->key.bytes[1] != '/') {
        return; /* the node's own */
    }
    uint32_t aggregate = (uint32_t)(publish->key.bytes[2] - '0'); /* "t/0" */
    node->cached[aggregate].present = publish->view != NULL;
    if (publish->view != NULL) {
        node->cached[aggregate].version = publish->view->version;
        note_shown(world, node, publish->key.bytes[2], publish->view->version);
    }
}

/* Judges the refusals among the results, and returns true if there are any. */
static bool check_refusals(struct sim_world *world, const struct gs_command *command) {
    struct sim_call *call = command->owner;
    bool any = false;
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        call->items[i].error = command->result.write.items[i].error;
        if (command->result.write.items[i].error != 0) {
            sim_check_refusal(world, command, i);
            any = true;
        }
    }
    return any;
}

static void check_results(struct sim_world *world, struct sim_node *node, struct gs_command *command) {
    struct sim_call *call = command->owner;
    bool is_write = command->kind == GS_COMMAND_WRITE;
    if (is_write && check_refusals(world, command) && command->request.write.atomic) {
        return;
    }
    for (uint32_t i = 0; is_write && i < command->request.write.count; i++) {
        const struct gs_write_result *result = &command->result.write.items[i];
        if (result->error != 0) {
            continue;
        }
        call->items[i].accepted = true;
        if (result->already_applied) {
            call->items[i].lost = "its name was already used, so it has no event";
        }
        bool counts = !result->replayed && !command->request.write.writes[i].internal;
        for (uint32_t j = 0; counts && j < command->request.write.writes[i].change_count; j++) {
            uint8_t digit = command->request.write.writes[i].changes[j].aggregate_id.bytes[0];
            note_shown(world, node, digit, result->changes[j].version);
            if (!result->unchanged) {
                sim_check_version(world, node, &result->origin, result->seq, (uint32_t)(digit - '0'),
                                  result->changes[j].version);
            }
        }
    }
    if (sim_is_out(world, node->index)) {
        sim_items_retired(world);
    }
    if (is_write) {
        sim_check_stored_in(world, node, command);
    }
    sim_check_rights(world, node);
    for (uint32_t i = 0; !is_write && i < command->request.read.count; i++) {
        note_shown(world, node, command->request.read.keys[i].aggregate_id.bytes[0],
                   command->result.read.views[i]->version);
    }
}

void sim_client_answered(struct sim_world *world, struct sim_node *node, struct gs_command *command) {
    struct sim_call *call = command->owner;
    if (command == world->asked || command->owner == &world->asked) {
        command->owner = NULL; /* says that it is answered */
        return;                /* whoever asked has it */
    }
    if (sim_retire_answered(world, command) || sim_volatile_answered(world, command) ||
        sim_homes_answered(world, command) || sim_grants_answered(world, command) ||
        sim_play_answered(world, command)) {
        gs_command_free(command);
        return;
    }
    if (command == world->decisions.command) {
        sim_decision_answered(world, command);
        return;
    }
    call->active = false;
    call->command = NULL;
    sim_trace(world, &command->error, sizeof command->error);
    sim_tell(world, node->index, "answers client call %u: %s", call->number, gs_error_name(command->error));
    if (command->error == GS_ERETIRED || (command->error == GS_EDRAINING && node->is_out)) {
        call->moved = true; /* to another region; what the retired one has taken of it may be lost, or arrive as well */
        sim_items_moved(world, call, &world->nodes[sim_next_member(world, 0)]);
    }
    if (command->error == 0) {
        call->acked = true;
        check_results(world, node, command);
    } else {
        retry(world, call);
    }
    gs_command_free(command);
}

/* The node is gone, and with it whatever it would have answered. */
void sim_client_crashed(struct sim_world *world, const struct sim_node *node) {
    sim_homes_crashed(world, node);
    sim_grants_crashed(world, node);
    sim_play_crashed(world, node);
    if (world->retirement != NULL && world->retirement_node == node->index) {
        gs_command_free(world->retirement);
        world->retirement = NULL;
    }
    for (uint32_t i = 0; i < world->call_count; i++) {
        struct sim_call *call = &world->calls[i];
        if (call->active && call->node == node->index) {
            gs_command_free(call->command);
            call->command = NULL;
            call->active = false;
            retry(world, call);
        }
    }
}

/* Returns why another node need not recognise the call, or NULL. */
static const char *why_not_repeated(const struct sim_world *world, const struct sim_call *call, bool started) {
    bool any_accepted = false;
    for (uint32_t i = 0; i < call->writes; i++) {
        const struct sim_item *item = &call->items[i];
        if (item->accepted && item->in_log == 0) {
            return "an item was lost";
        }
        if (item->repeats > 0 && world->plan.rules) {
            return "it was decided twice, perhaps under different schemas";
        }
        any_accepted = any_accepted || item->accepted;
    }
    if (!any_accepted) {
        return "all items were refused, so nothing is remembered";
    }
    return started ? NULL : "the other node still waits for its peers";
}

static void repeat_elsewhere(struct sim_world *world, struct sim_call *call) {
    struct gs_command *command = draw_command(world, call);
    uint32_t others = world->plan.nodes - (world->plan.retires ? 1 : 0);
    struct sim_node *node = &world->nodes[sim_next_member(world, (call->node + 1) % others)];
    struct gs_core_stats stats;
    gs_core_get_stats(node->core, &stats);
    if (!sim_judges(world, SIM_CHECK_RETRY,
                    why_not_repeated(world, call, stats.started && !stats.catch_up.is_active))) {
        gs_command_free(command);
        return;
    }
    sim_requests_recall(node, command);
    struct gs_core_event event = {
        .type = GS_CORE_COMMAND, .now_ms = sim_node_wall_ms(world, node), .mono_ms = world->now_ms, .command = command};
    struct gs_update update = {0};
    int error = gs_core_step(node->core, &event, &update);
    /* The step may store other things: what was about to be, or what a node that was upgraded reads. */
    uint64_t events = stats.events_local;
    gs_core_get_stats(node->core, &stats);
    bool wrote = stats.events_local != events;
    bool again =
        sim_judges(world, SIM_CHECK_RETRY_WRITES, wrote && world->plan.mixed ? "mixed versions" : NULL) && wrote;
    if (error != 0 || update.answer_count != 1 || again) {
        sim_fail(world, "retry: call %u is carried out again by node %u", call->number, node->index);
    }
    for (uint32_t i = 0; error == 0 && i < update.answer_count * command->request.write.count; i++) {
        if (command->result.write.items[i].error != call->items[i].error || !command->result.write.items[i].replayed) {
            sim_fail(world, "retry: node %u does not recognise call %u item %u", node->index, call->number, i);
        }
    }
    for (uint32_t i = 0; i < update.send_count; i++) { /* any step can begin a periodic comparison */
        sim_send(world, node, &update.sends[i]);
    }
    gs_update_clear(&update);
    gs_command_free(command);
}

void sim_client_repeat_elsewhere(struct sim_world *world) {
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        sim_cold_end(world, &world->nodes[i]);
    }
    for (uint32_t i = 0; i < world->call_count && !world->failed; i++) {
        if (world->calls[i].writes > 0) {
            repeat_elsewhere(world, &world->calls[i]);
        }
    }
}
