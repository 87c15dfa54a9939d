/* All or nothing: an atomic command is carried out on copies of the aggregates first. If every write would be accepted,
 * the same writes on the real ones are bound to be: nothing else runs in between. An aggregate is copied when a second
 * write comes to it. */
#include "node/core/exchange/update.h"
#include "node/core/log/group.h"
#include "node/core/peers/clocks.h"
#include "node/core/replica.h"
#include "node/core/rules/checks.h"
#include "node/core/rules/gains.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"
#include "node/core/write/flags.h"
#include "node/core/write/prepare.h"
#include "node/core/write/write_expired.h"

#include <string.h>

enum {
    KEY_BYTES_MAX = 2 * GS_ID_BYTES_MAX + 1,
    CHECK_STEPS_MAX = 50000000 /* of one batch, which cannot yield to other requests */
};

struct copy {
    struct gs_table_entry entry; /* key: "type/id" */
    const struct gs_aggregate *real;
    const struct gs_delta *first;   /* of the first write, until there is a copy to apply it to */
    struct gs_aggregate *aggregate; /* owned; NULL until then */
    uint64_t version;
    uint8_t key[KEY_BYTES_MAX];
};

struct gs_write_scratch {
    const struct gs_core *core;
    struct gs_table copies;       /* which lie in the rehearsal's arena */
    struct gs_gains gains;        /* of the writes so far: they count against a maxGain, too */
    struct gs_searches searches;  /* of all writes */
    struct gs_write_trial *trial; /* borrowed; NULL: this region has only its own rights */
};

/* A name that is too long is cut: its write is refused anyway. */
static size_t put_name(struct gs_slice name, uint8_t *out) {
    size_t length = name.length < GS_ID_BYTES_MAX ? name.length : GS_ID_BYTES_MAX;
    if (length > 0) {
        memcpy(out, name.bytes, length);
    }
    return length;
}

static struct gs_slice make_key(const struct gs_write_change *change, uint8_t ret_key[KEY_BYTES_MAX]) {
    size_t length = put_name(change->aggregate_type, ret_key);
    ret_key[length++] = '/';
    return gs_slice_make(ret_key, length + put_name(change->aggregate_id, ret_key + length));
}

static struct copy *find_copy(const struct gs_write_scratch *scratch, const struct gs_write_change *change) {
    uint8_t key[KEY_BYTES_MAX];
    return (struct copy *)gs_table_find(&scratch->copies, make_key(change, key));
}

const struct gs_aggregate *gs_scratch_aggregate(const struct gs_write_scratch *scratch,
                                                const struct gs_write_change *change, uint64_t *ret_version) {
    const struct copy *copy = find_copy(scratch, change);
    *ret_version = copy->version;
    return copy->aggregate != NULL ? copy->aggregate : copy->real;
}

struct gs_searches *gs_scratch_searches(struct gs_write_scratch *scratch) {
    return &scratch->searches;
}

const struct gs_gains *gs_scratch_gains(const struct gs_write_scratch *scratch) {
    return &scratch->gains;
}

struct gs_write_trial *gs_scratch_trial(const struct gs_write_scratch *scratch) {
    return scratch->trial;
}

static void catch_up(struct copy *copy) {
    if (copy->aggregate != NULL || copy->first == NULL) {
        return;
    }
    copy->aggregate = gs_aggregate_clone(copy->real, NULL);
    gs_aggregate_apply(copy->aggregate, copy->first);
}

static void add_copies(struct gs_write_scratch *scratch, const struct gs_write *write, struct gs_arena *arena) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        const struct gs_write_change *change = &write->changes[i];
        struct copy *copy = find_copy(scratch, change);
        if (copy != NULL) {
            catch_up(copy);
            continue;
        }
        copy = gs_arena_alloc(arena, sizeof *copy);
        const struct gs_cell *cell = gs_cell_find(scratch->core, change->aggregate_type, change->aggregate_id);
        *copy = (struct copy){.real = cell != NULL ? cell->aggregate : scratch->core->cells.empty,
                              .version = cell != NULL ? cell->version : 0};
        copy->entry.key = make_key(change, copy->key);
        gs_table_insert(&scratch->copies, &copy->entry);
        if (gs_write_meets_expired(scratch->core, write, cell)) {
            gs_write_after_expiry(scratch->core, copy->real, &copy->aggregate);
        }
    }
}

static void open_scratch(struct gs_write_scratch *scratch) {
    const struct gs_table *cells = &scratch->core->cells.table;
    memcpy(scratch->copies.secret, cells->secret, sizeof scratch->copies.secret);
    memcpy(scratch->gains.table.secret, cells->secret, sizeof scratch->gains.table.secret);
}

static void close_scratch(struct gs_write_scratch *scratch) {
    for (struct gs_table_entry *entry = NULL; (entry = gs_table_next(&scratch->copies, entry)) != NULL;) {
        gs_aggregate_free(((struct copy *)entry)->aggregate);
    }
    gs_table_close(&scratch->copies);
    gs_gains_close(&scratch->gains);
}

/* Advances the core's clock and its count of events as the write would; the caller restores both. */
static int rehearse_one(struct gs_core *core, struct gs_write_scratch *scratch, const struct gs_write *write,
                        struct gs_arena *arena, struct gs_event *ret_event, struct gs_write_result *result) {
    add_copies(scratch, write, arena);
    struct gs_prepared prepared = {0};
    int error = gs_write_prepare(core, scratch, write, arena, &prepared, result);
    *ret_event = prepared.event;
    if (error != 0 || result->already_applied) {
        return error;
    }
    for (uint32_t i = 0; i < write->change_count; i++) {
        struct copy *copy = find_copy(scratch, &write->changes[i]);
        const struct gs_delta *delta = &prepared.event.changes[i].delta;
        copy->first = copy->aggregate == NULL ? delta : NULL;
        if (copy->aggregate != NULL) {
            gs_aggregate_apply(copy->aggregate, delta);
        }
        copy->version++;
        const struct gs_rules *rules = gs_rules_find(core, write->changes[i].aggregate_type);
        if (rules != NULL && rules->counts_gains) {
            gs_gains_note(&scratch->gains, &rules->schema, copy->entry.key,
                          (struct gs_gain_source){write->event_type, write->actor}, delta);
        }
    }
    gs_clocks_note_own_event(core, prepared.event.clock);
    gs_group_reserve_dry_run(core);
    return 0;
}

/* The rehearsal encodes the events, too: a batch that would be full counts as a refusal. */
int gs_write_rehearse(struct gs_core *core, struct gs_command *command, struct gs_arena *arena, uint32_t *ret_failed) {
    struct gs_write_scratch scratch = {.core = core};
    struct gs_batch_writer writer = {0};
    struct gs_batch_writer real = core->log.writer;
    gs_hlc clock = gs_clocks_hlc(core);
    const uint64_t steps_end = gs_check_total_steps(core) + CHECK_STEPS_MAX;
    open_scratch(&scratch);
    gs_batch_writer_begin(&writer, &core->origins.self->origin, real.first_seq + real.count);
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < command->request.write.count; i++) {
        struct gs_write_result *result = &command->result.write.items[i];
        struct gs_event event;
        error = rehearse_one(core, &scratch, &command->request.write.writes[i], arena, &event, result);
        if (error == 0 && !result->already_applied) {
            gs_write_set_flags(core, &command->request.write, &command->request.write.writes[i], &event);
            error = gs_batch_writer_add(&writer, &event);
        }
        if (error == 0 && gs_check_total_steps(core) > steps_end && !command->request.write.writes[i].internal) {
            error = gs_problem_set(&result->problem, GS_ETOOBIG, "",
                                   "the checks of the atomic batch have used more than %d steps: send fewer events, "
                                   "or omit atomic",
                                   CHECK_STEPS_MAX);
        }
        *ret_failed = i;
    }
    gs_group_end_dry_run(core, real.count);
    gs_clocks_end_dry_run(core, clock);
    bool fits = real.events.length + writer.events.length <= GS_BATCH_BYTES_MAX / 2 &&
                gs_batch_writer_detached_bytes(&real) + gs_batch_writer_detached_bytes(&writer) <= GROUP_DETACHED_MAX;
    if (error == 0 && !fits) {
        error = GS_EBUSY;
    }
    for (uint32_t i = 0; error == 0 && i < command->request.write.count; i++) {
        error = gs_write_check_reuse(&command->request.write.writes[i], &command->result.write.items[i]);
        *ret_failed = i;
    }
    close_scratch(&scratch);
    gs_batch_writer_close(&writer);
    return error;
}

void gs_write_try(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end,
                  struct gs_arena *arena, struct gs_write_trial *ret_trial) {
    struct gs_write_trial trial = {.events = gs_arena_alloc(arena, (end - first) * sizeof *trial.events)};
    struct gs_write_scratch scratch = {.core = core, .trial = &trial};
    const uint32_t events_before = core->log.writer.count;
    const gs_hlc clock_before = gs_clocks_hlc(core);
    open_scratch(&scratch);
    int error = 0;
    for (uint32_t i = first; error == 0 && i < end; i++) {
        trial.failed = i;
        trial.result = (struct gs_write_result){.changes = command->result.write.items[i].changes,
                                                .at_home = command->result.write.items[i].at_home,
                                                .arena = &command->arena};
        error = rehearse_one(core, &scratch, &command->request.write.writes[i], arena, &trial.events[i - first],
                             &trial.result);
    }
    gs_group_end_dry_run(core, events_before);
    gs_clocks_end_dry_run(core, clock_before);
    close_scratch(&scratch);
    trial.result.error = error;
    *ret_trial = trial;
}
