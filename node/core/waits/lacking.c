/* What a refused write lacks, who holds it, and the questions to them. */
#include "node/core/exchange/update.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"
#include "node/core/write/prepare.h"
#include "node/core/write/spend.h"

#include <globalstate/json.h>
#include <globalstate/rights.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct source {
    const struct gs_origin_state *origin;
    int64_t rights;
};

/* A bounded counter that the writes take from. */
struct counter {
    struct gs_lacking lacking;
    const struct gs_cell *cell;
    struct gs_path path;
    int64_t taken;           /* by the ops so far, less what they make; the greatest of it is lacking.needed */
    int64_t held;            /* here, with what this node may draw */
    int64_t pool;            /* granted, and drawn by nobody yet */
    struct gs_keeper keeper; /* who draws that; only if there is any */
    struct source *others;   /* who holds rights, most first; in the arena */
    uint32_t other_count;
};

struct search {
    struct gs_core *core;
    struct gs_arena *arena;
    const struct gs_cell *cell;
    const struct gs_op *ops;
    uint32_t op_count;
    bool too_many;
    uint32_t count;
    struct counter counters[GS_LACKING_MAX];
};

void gs_rights_name(struct gs_slice type, struct gs_slice id, const struct gs_path *path, uint8_t ret_counter[16]) {
    struct gs_buffer name = {0};
    gs_buffer_append(&name, type.bytes, type.length);
    gs_buffer_byte(&name, '/');
    gs_buffer_append(&name, id.bytes, id.length);
    gs_path_write(path, &name);
    gs_hash16("gs-rights-v1", name.bytes, name.length, "", 0, ret_counter);
    gs_buffer_close(&name);
}

/* Rights that the op takes; less than 0: that it makes. */
static int64_t count_taken(const struct gs_op *op) {
    struct gs_reader reader;
    bool counts = op->kind == GS_OP_INCREMENT || op->kind == GS_OP_TRANSFER;
    if (!counts || op->value.length == 0 || gs_value_kind(op->value) != GS_KIND_INT) {
        return 0;
    }
    gs_reader_init(&reader, op->value.bytes, op->value.length);
    int64_t by = gs_read_int(&reader);
    by = by == INT64_MIN ? -INT64_MAX : by;
    return reader.error != 0 ? 0 : op->kind == GS_OP_TRANSFER ? by : -by;
}

static int64_t add(int64_t a, int64_t b) {
    int64_t sum = 0;
    return __builtin_add_overflow(a, b, &sum) ? INT64_MAX : sum;
}

static int compare_sources(const void *a, const void *b) {
    const struct source *x = a;
    const struct source *y = b;
    return x->rights != y->rights ? (x->rights > y->rights ? -1 : 1)
                                  : gs_origin_compare(&x->origin->origin, &y->origin->origin);
}

/* What nobody has drawn counts as its keeper's, who draws it to give it. */
static void add_pool(struct search *search, struct counter *counter) {
    struct gs_keeper *keeper = &counter->keeper;
    gs_keeper_find(search->core, gs_cell_type(search->cell), gs_cell_id(search->cell), keeper);
    if (keeper->origin == search->core->origins.self) {
        counter->held = add(counter->held, keeper->draws ? counter->pool : 0);
    }
    if (keeper->origin == NULL || keeper->origin == search->core->origins.self || !(keeper->draws || keeper->soon)) {
        return;
    }
    for (uint32_t i = 0; i < counter->other_count; i++) {
        if (counter->others[i].origin == keeper->origin) {
            counter->others[i].rights = add(counter->others[i].rights, counter->pool);
            return;
        }
    }
    counter->others[counter->other_count++] = (struct source){.origin = keeper->origin, .rights = counter->pool};
}

static int add_sources(struct search *search, const struct gs_rights *rights, struct counter *counter) {
    counter->others = gs_arena_alloc(search->arena, (rights->count + 2) * sizeof *counter->others);
    if (counter->others == NULL) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < rights->count; i++) {
        const struct gs_rights_holder *holder = &rights->holders[i];
        const struct gs_origin_state *origin =
            gs_drain_actor(search->core, gs_registry_find(search->core, &holder->origin));
        uint32_t known = 0;
        while (known < counter->other_count && counter->others[known].origin != origin) {
            known++;
        }
        if (origin == search->core->origins.self) {
            counter->held = add(counter->held, holder->rights);
        } else if (known < counter->other_count) {
            counter->others[known].rights = add(counter->others[known].rights, holder->rights);
        } else if (origin != NULL && holder->rights > 0) {
            counter->others[counter->other_count++] = (struct source){.origin = origin, .rights = holder->rights};
        }
    }
    counter->pool = rights->pool > 0 ? rights->pool : 0;
    if (counter->pool > 0) {
        add_pool(search, counter);
    }
    qsort(counter->others, counter->other_count, sizeof *counter->others, compare_sources);
    return 0;
}

/* The counter as it is known from an earlier change, or new. NULL: there are too many, or no memory. */
static struct counter *obtain(struct search *search, const struct gs_rights *rights) {
    uint8_t name[16];
    gs_rights_name(gs_cell_type(search->cell), gs_cell_id(search->cell), &rights->path, name);
    for (uint32_t i = 0; i < search->count; i++) {
        if (memcmp(search->counters[i].lacking.counter, name, sizeof name) == 0) {
            return &search->counters[i];
        }
    }
    search->too_many = search->too_many || search->count == GS_LACKING_MAX;
    if (search->too_many) {
        return NULL;
    }
    struct counter *counter = &search->counters[search->count];
    *counter = (struct counter){.cell = search->cell, .path = rights->path};
    memcpy(counter->lacking.counter, name, sizeof name);
    counter->path.names =
        gs_arena_copy(search->arena, rights->path.names, rights->path.depth * sizeof *rights->path.names);
    if (counter->path.names == NULL || add_sources(search, rights, counter) != 0) {
        return NULL;
    }
    search->count++;
    return counter;
}

/* What one op does at one path. */
struct effect {
    struct search *search;
    uint32_t depth; /* of the path */
    bool sets;
    int64_t amount; /* the value that it sets, or else the rights that it takes */
};

static int add_effect(void *context, const struct gs_rights *rights) {
    const struct effect *effect = context;
    if (rights->path.depth != effect->depth) {
        return 0;
    }
    int64_t total = 0;
    if (effect->sets && __builtin_sub_overflow(rights->value, effect->amount, &total)) {
        return 0; /* the write is refused with counter_overflow */
    }
    if (effect->sets && total == 0) {
        return 0; /* so that a document's unchanged counters do not count toward GS_LACKING_MAX */
    }
    struct counter *counter = obtain(effect->search, rights);
    if (counter == NULL) {
        return effect->search->too_many ? 0 : GS_ENOMEM;
    }
    if (!effect->sets && __builtin_add_overflow(counter->taken, effect->amount, &total)) {
        total = effect->amount > 0 ? INT64_MAX : INT64_MIN;
    }
    counter->taken = total;
    counter->lacking.needed = total > counter->lacking.needed ? total : counter->lacking.needed;
    return 0;
}

static int add_effect_at(struct search *search, const struct gs_path *path, bool sets, int64_t amount) {
    struct effect effect = {.search = search, .depth = path->depth, .sets = sets, .amount = amount};
    return gs_aggregate_visit_rights_below(search->cell->aggregate, path, add_effect, &effect);
}

/* A `set` spends the difference of each bounded counter that it lowers, also as a member of an object. */
static int add_set(struct search *search, struct gs_slice names[GS_PATH_DEPTH_MAX], uint32_t depth,
                   struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    reader.nodes_left = UINT32_MAX;
    struct gs_path path = {.depth = depth, .names = names};
    enum gs_kind kind = gs_value_kind(value);
    if (kind == GS_KIND_INT) {
        return add_effect_at(search, &path, true, gs_read_int(&reader));
    }
    if (kind == GS_KIND_DOUBLE) { /* 5.0 is 5; a fraction is refused with type_mismatch before rights matter */
        double number = gs_read_double(&reader);
        return number >= -0x1p63 && number < 0x1p63 ? add_effect_at(search, &path, true, (int64_t)number) : 0;
    }
    int error = 0;
    uint32_t count = kind == GS_KIND_MAP && depth < GS_PATH_DEPTH_MAX ? gs_read_map(&reader, UINT32_MAX) : 0;
    for (uint32_t i = 0; i < count && error == 0 && reader.error == 0; i++) {
        names[depth] = gs_read_str(&reader, SIZE_MAX);
        error = add_set(search, names, depth + 1, gs_skip_value(&reader));
    }
    return error;
}

/* Adds what the ops of one change take from the bounded counters of their aggregate. */
static int add_ops(struct search *search) {
    int error = 0;
    for (uint32_t i = 0; i < search->op_count && error == 0; i++) {
        const struct gs_op *op = &search->ops[i];
        int64_t taken = count_taken(op);
        if (taken != 0) {
            error = add_effect_at(search, &op->path, false, taken);
        } else if (op->kind == GS_OP_SET && op->path.depth <= GS_PATH_DEPTH_MAX) {
            struct gs_slice names[GS_PATH_DEPTH_MAX];
            for (uint32_t j = 0; j < op->path.depth; j++) {
                names[j] = op->path.names[j];
            }
            error = add_set(search, names, op->path.depth, op->value);
        }
    }
    return error;
}

/* The ops of a change as they are prepared: with what its unsets spend. */
static int resolve_ops(struct search *search, const struct gs_write *write, const struct gs_write_change *change) {
    const struct gs_aggregate *aggregate = search->cell->aggregate;
    struct gs_problem ignored = {0};
    const uint32_t *numbers = NULL;
    int error = gs_write_resolve_ops(search->core, write, aggregate, change, search->arena, &search->ops,
                                     &search->op_count, &ignored);
    return error != 0 ? error
                      : gs_spend_unset_ops(search->core, change, aggregate, search->arena, &search->ops,
                                           &search->op_count, &numbers);
}

/* What the writes take, as the state is now. 0 or GS_ENOMEM; an op that does not fit it takes nothing. */
static int find_counters(struct search *search, const struct gs_command *command, uint32_t first, uint32_t end) {
    int error = 0;
    for (uint32_t i = first; i < end && error != GS_ENOMEM; i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        for (uint32_t j = 0; j < write->change_count && error != GS_ENOMEM; j++) {
            const struct gs_write_change *change = &write->changes[j];
            search->cell = gs_cell_find(search->core, change->aggregate_type, change->aggregate_id);
            if (search->cell == NULL || search->cell->aggregate == NULL) { /* the write waits for that first */
                continue;
            }
            error = resolve_ops(search, write, change);
            error = error != 0 ? error : add_ops(search);
        }
    }
    return error == GS_ENOMEM ? error : 0;
}

/* The link to a region that can be asked, or NULL. */
static struct gs_peer_state *find_peer(const struct gs_core *core, const struct source *source) {
    struct gs_peer_state *peer = source->origin->is_latest ? gs_members_link(core, &source->origin->key) : NULL;
    return gs_detector_hears(core, peer) && gs_forms_may_send(core, &peer->key, GS_FORM_ASKS) ? peer : NULL;
}

/* True if those who can be asked hold what is missing. */
static bool can_come(const struct gs_core *core, const struct counter *counter) {
    int64_t missing = counter->lacking.needed - counter->held;
    bool soon_ours = counter->keeper.origin == core->origins.self && !counter->keeper.draws && counter->keeper.soon;
    missing -= soon_ours && counter->pool > 0 ? counter->pool : 0;
    for (uint32_t i = 0; missing > 0 && i < counter->other_count; i++) {
        if (find_peer(core, &counter->others[i]) != NULL) {
            missing -= counter->others[i].rights < missing ? counter->others[i].rights : missing;
        }
    }
    return missing <= 0;
}

/* What all who wait here lack together: the command comes on top of those before it. */
static int64_t count_missing(const struct gs_core *core, const struct counter *counter) {
    int64_t missing = counter->lacking.needed - counter->held;
    for (uint32_t i = 0; i < core->waits.count; i++) {
        for (uint32_t j = 0; j < core->waits.list[i].lacking_count; j++) {
            const struct gs_lacking *other = &core->waits.list[i].lacking[j];
            bool same = memcmp(other->counter, counter->lacking.counter, sizeof other->counter) == 0;
            if (same && __builtin_add_overflow(missing, other->needed, &missing)) {
                return INT64_MAX;
            }
        }
    }
    return missing;
}

static int ask(struct gs_core *core, const struct gs_command *command, const struct counter *counter,
               struct gs_update *update) {
    struct gs_rights_question question = {.asker = core->origins.self->origin,
                                          .type = gs_cell_type(counter->cell),
                                          .id = gs_cell_id(counter->cell),
                                          .depth = counter->path.depth,
                                          .since_ms = command->progress.write.since_ms};
    int64_t missing = count_missing(core, counter);
    int error = 0;
    memcpy(question.names, counter->path.names, counter->path.depth * sizeof *question.names);
    for (uint32_t i = 0; error == 0 && missing > 0 && i < counter->other_count; i++) {
        const struct source *source = &counter->others[i];
        const struct gs_peer_state *peer = find_peer(core, source);
        if (peer == NULL) {
            continue;
        }
        struct gs_buffer message = {0};
        question.by = source->rights < missing ? source->rights : missing;
        question.given = gs_aggregate_rights_given(counter->cell->aggregate, &counter->path, &source->origin->origin,
                                                   &question.asker);
        missing -= question.by;
        gs_message_write_rights(&question, &message);
        error = gs_update_send(update, peer->id, &message);
    }
    return error;
}

/* Whoever gives rights must have heard of us. */
static void be_known(struct gs_core *core) {
    if (gs_vector_seq(&core->log.stored, &core->origins.self->origin) == 0 && core->log.writer.count == 0 &&
        !core->log.in_flight) {
        core->ack.due = true;
        core->ack.mono_ms = core->mono_ms;
    }
}

/* Asks for what is missing of each counter, if all of it can come. */
static int gather(struct search *search, struct gs_command *command, struct gs_wait *wait, struct gs_update *update) {
    struct gs_core *core = search->core;
    bool asks = core->mono_ms >= command->progress.write.ask_mono_ms;
    int error = 0;
    for (uint32_t i = 0; i < search->count; i++) {
        if (!can_come(core, &search->counters[i])) {
            wait->lacking_count = 0;
            return 0;
        }
        wait->lacking[wait->lacking_count++] = search->counters[i].lacking;
    }
    for (uint32_t i = 0; asks && error == 0 && i < search->count; i++) {
        if (search->counters[i].lacking.needed > search->counters[i].held) {
            error = ask(core, command, &search->counters[i], update);
            command->progress.write.ask_mono_ms = core->mono_ms + GS_WAIT_LOOK_MS;
        }
    }
    be_known(core);
    return error;
}

static bool lacks_any(const struct search *search) {
    bool any = false;
    for (uint32_t i = 0; i < search->count && !any; i++) {
        any = search->counters[i].lacking.needed > search->counters[i].held;
    }
    return any && !search->too_many;
}

int gs_rights_await(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end, bool *ret_waits,
                    struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    *ret_waits = false;
    if (!gs_waits_may(core, command)) {
        return 0;
    }
    struct gs_arena arena = {0};
    struct search search = {.core = core, .arena = &arena};
    struct gs_wait wait = {.command = command};
    int error = find_counters(&search, command, first, end);
    if (error == 0 && lacks_any(&search)) {
        error = gather(&search, command, &wait, update);
    }
    gs_arena_close(&arena);
    if (error == 0 && wait.lacking_count > 0) {
        command->progress.write.next = first;
        *ret_waits = gs_waits_add(core, &wait, update) == 0;
    }
    return error;
}

static int show(const struct gs_core *core, const struct counter *counter, struct gs_rights_shown *ret_shown) {
    *ret_shown = (struct gs_rights_shown){0};
    for (uint32_t i = 0; i < counter->other_count && i < GS_RIGHTS_REGIONS_MAX; i++) {
        struct gs_buffer name = {0};
        gs_registry_write_name(core, &counter->others[i].origin->origin, &name);
        if (name.failed != 0) {
            return GS_ENOMEM;
        }
        snprintf(ret_shown->regions[i].region, sizeof ret_shown->regions[i].region, "%.*s", (int)name.length,
                 (const char *)name.bytes);
        ret_shown->regions[i].rights = counter->others[i].rights;
        ret_shown->count++;
        gs_buffer_close(&name);
    }
    return 0;
}

/* Who may not draw yet, and why. */
static void add_pool_detail(const struct counter *counter, struct gs_problem *problem) {
    size_t length = strlen(problem->detail);
    if (counter->pool > 0 && !counter->keeper.draws && counter->keeper.why[0] != '\0') {
        snprintf(problem->detail + length, sizeof problem->detail - length,
                 "; %lld from grants cannot be spent yet: %s", (long long)counter->pool, counter->keeper.why);
    }
}

static void add_detail(const struct gs_rights_shown *shown, struct gs_problem *problem) {
    size_t length = strlen(problem->detail);
    for (uint32_t i = 0; i < shown->count && length < sizeof problem->detail; i++) {
        int more = snprintf(problem->detail + length, sizeof problem->detail - length, "%s %s holds %lld",
                            i == 0 ? ";" : ",", shown->regions[i].region, (long long)shown->regions[i].rights);
        length += more > 0 ? (size_t)more : 0;
    }
}

int gs_rights_explain(struct gs_core *core, struct gs_command *command, uint32_t index) {
    struct gs_write_result *result = &command->result.write.items[index];
    struct gs_arena arena = {0};
    struct search search = {.core = core, .arena = &arena};
    int error = find_counters(&search, command, index, index + 1);
    for (uint32_t i = 0; error == 0 && result->others == NULL && i < search.count; i++) {
        const struct counter *counter = &search.counters[i];
        if (counter->lacking.needed <= counter->held) {
            continue;
        }
        add_pool_detail(counter, &result->problem);
        if (counter->other_count == 0) {
            continue;
        }
        result->others = gs_arena_alloc(&command->arena, sizeof *result->others);
        error = result->others != NULL ? show(core, counter, result->others) : GS_ENOMEM;
        if (error == 0) {
            add_detail(result->others, &result->problem);
        }
    }
    gs_arena_close(&arena);
    return error;
}
