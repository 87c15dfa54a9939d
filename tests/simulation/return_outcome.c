#include "tests/simulation/return_outcome.h"

#include "node/core/cold/cold.h"
#include "node/core/origins/merged.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/ledger.h"
#include "node/history/past.h"
#include "node/model/commands/write.h"
#include "node/model/event_types.h"
#include "node/runtime/gateway/causal_gate.h"
#include "tests/simulation/log_reader.h"
#include "tests/simulation/sessions.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { LINES_MAX = 1024, LINE_MAX_BYTES = 256 };

struct lines {
    char items[LINES_MAX][LINE_MAX_BYTES];
    uint32_t count;
};

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static struct gs_slice slice_of(const struct gs_buffer *buffer) {
    return gs_slice_make(buffer->bytes, buffer->length);
}

static struct gs_command *ask_origins(struct sim_world *world, uint32_t node) {
    struct gs_command *command = sim_session_submit(world, node, gs_command_new(GS_COMMAND_ORIGINS));
    assert_string_equal(world->failure, "");
    assert_null(command->owner);
    return command;
}

static struct gs_past past_of(const struct gs_command *origins) {
    return (struct gs_past){.origins = origins->result.origins.names, .origin_count = origins->result.origins.count};
}

struct gs_head sim_outcome_resolve(struct sim_world *world, uint32_t node, struct gs_head id) {
    struct gs_command *origins = ask_origins(world, node);
    const struct gs_past past = past_of(origins);
    gs_past_resolve_id(&past, &id.origin, &id.seq);
    gs_command_free(origins);
    return id;
}

/* Writes a list without the elements of one side. */
static void write_list(struct gs_slice value, enum sim_side without, struct gs_buffer *out) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0; left--) {
        const long long element = gs_read_int(&reader);
        if (llabs(element) % SIM_SIDES != without) {
            gs_buffer_printf(out, " %lld", element);
        }
    }
    gs_buffer_byte(out, ';');
}

static void write_sum(struct gs_slice value, struct gs_buffer *out) {
    struct gs_reader reader;
    long long squares = 0;
    gs_reader_init(&reader, value.bytes, value.length);
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0; left--) {
        const long long element = gs_read_int(&reader);
        squares += element * element;
    }
    gs_buffer_printf(out, "squares %lld", squares);
}

static void write_map(struct gs_slice value, struct gs_buffer *out) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0; left--) {
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        const struct gs_slice member = gs_skip_value(&reader);
        const bool is_map = gs_value_kind(member) == GS_KIND_MAP;
        gs_buffer_printf(out, " %.*s=", (int)name.length, (const char *)name.bytes);
        if (is_map) {
            write_map(member, out);
        } else if (name.bytes[0] == 'l') {
            write_list(member, SIM_CUT_OFF, out);
            write_list(member, SIM_MAJORITY, out);
        } else if (name.bytes[0] == 'q') {
            write_sum(member, out);
        } else {
            gs_json_write(member, out);
        }
    }
}

static void write_state(enum sim_target target, const struct gs_aggregate *aggregate, struct gs_buffer *out) {
    struct gs_buffer value = {0};
    gs_buffer_printf(out, "%s/%s:", sim_target_type(target), sim_target_id(target));
    if (aggregate != NULL) {
        assert_int_equal(gs_aggregate_write_value(aggregate, &value), 0);
        write_map(slice_of(&value), out);
    }
    gs_buffer_byte(out, '\n');
    gs_buffer_close(&value);
}

void sim_outcome_write_states(struct sim_world *world, uint32_t node, unsigned omitted_targets, struct gs_buffer *out) {
    struct gs_core *core = world->nodes[node].core;
    for (enum sim_target target = 0; target < SIM_TARGETS; target++) {
        struct gs_cell *cell = gs_cell_find(core, text(sim_target_type(target)), text(sim_target_id(target)));
        assert_true(cell == NULL || gs_cold_fetch(core, cell) == 0);
        write_state(target,
                    cell != NULL && cell->listed && (omitted_targets >> target & 1U) == 0 ? cell->aggregate : NULL,
                    out);
    }
}

void sim_outcome_write_past(struct sim_world *world, uint32_t node, uint64_t ms, struct gs_buffer *out) {
    struct gs_command *origins = ask_origins(world, node);
    struct gs_past past = past_of(origins);
    past.defers_versions = true;
    past.reader = sim_log_reader_new(&world->nodes[node].disk);
    assert_int_equal(past.reader->methods->begin(past.reader), 0);
    for (enum sim_target target = SIM_MIXED; target <= SIM_DOCUMENT; target++) {
        const struct gs_cell *cell =
            gs_cell_find(world->nodes[node].core, text(sim_target_type(target)), text(sim_target_id(target)));
        const struct gs_past_point point = {.kind = GS_POINT_TIME, .ms = ms};
        struct gs_past_state state = {0};
        struct gs_problem problem = {0};
        if (cell != NULL && !cell->erased) {
            assert_int_equal(gs_past_rebuild(&past, gs_cell_type(cell), gs_cell_id(cell), &point, &state, &problem), 0);
        }
        gs_buffer_text(out, "past ");
        write_state(target, state.aggregate, out);
        gs_past_state_close(&state);
    }
    past.reader->methods->close(past.reader);
    gs_command_free(origins);
}

static char *add_line(struct lines *lines) {
    assert_true(lines->count < LINES_MAX);
    return lines->items[lines->count++];
}

static int compare_lines(const void *a, const void *b) {
    return strcmp(a, b);
}

static void write_sorted(struct lines *lines, struct gs_buffer *out) {
    qsort(lines->items, lines->count, sizeof lines->items[0], compare_lines);
    for (uint32_t i = 0; i < lines->count; i++) {
        gs_buffer_printf(out, "%s\n", lines->items[i]);
    }
    free(lines);
}

static uint32_t find_step(const struct sim_step_event *events, struct gs_slice id) {
    struct gs_buffer own = {0};
    uint32_t found = 0;
    for (uint32_t i = 1; i < SIM_STEPS_MAX; i++) {
        own.length = 0;
        gs_past_event_id_write(&events[i].id.origin, events[i].id.seq, &own);
        found = gs_slice_compare(slice_of(&own), id) == 0 ? i : found;
    }
    gs_buffer_close(&own);
    return found;
}

void sim_outcome_write_violations(struct sim_world *world, uint32_t node, const struct sim_step_event *events,
                                  struct gs_buffer *out) {
    struct gs_core *core = world->nodes[node].core;
    struct lines *lines = calloc(1, sizeof *lines);
    assert_non_null(lines);
    for (struct gs_table_entry *it = NULL; (it = gs_table_next(&core->cells.table, it)) != NULL;) {
        struct gs_cell *cell = (struct gs_cell *)it;
        struct gs_buffer value = {0};
        struct gs_reader reader;
        if (!gs_slice_is(gs_cell_type(cell), GS_VIOLATION_TYPE)) {
            continue;
        }
        assert_int_equal(gs_cold_fetch(core, cell), 0);
        assert_int_equal(gs_aggregate_write_value(cell->aggregate, &value), 0);
        const struct gs_slice array = gs_map_get(slice_of(&value), "violation");
        gs_reader_init(&reader, array.bytes, array.length);
        gs_read_array_exact(&reader, 1);
        const struct gs_slice record = gs_skip_value(&reader);
        const struct gs_slice done = gs_map_text(record, "done");
        const struct gs_cell *of =
            gs_cell_find(core, gs_map_text(record, "aggregateType"), gs_map_text(record, "aggregateId"));
        if (!of->erased) {
            (void)snprintf(add_line(lines), LINE_MAX_BYTES, "step %u is %.*s",
                           find_step(events, gs_map_text(record, "eventId")), (int)done.length,
                           (const char *)done.bytes);
        }
        gs_buffer_close(&value);
    }
    write_sorted(lines, out);
}

struct rollback_search {
    struct gs_head event;
    bool is_found;
};

static void note_rollback(void *context, const gs_origin *origin, const struct gs_event *event) {
    struct rollback_search *search = context;
    search->is_found |= event->seq == search->event.seq && gs_origin_equal(origin, &search->event.origin) &&
                        gs_slice_is(event->event_type, GS_ROLLBACK_EVENT_TYPE);
}

/* True if rollbacks wrote all `count` values of a ledger entry, which `values` is about to read. */
static bool are_restored(struct sim_world *world, uint32_t node, struct gs_reader *values, uint32_t count) {
    struct rollback_search search = {.is_found = true};
    for (uint32_t i = 0; i < count && search.is_found; i++) {
        const struct gs_slice bytes = gs_skip_value(values);
        struct gs_reader value;
        gs_reader_init(&value, bytes.bytes, bytes.length);
        (void)gs_read_array(&value, UINT32_MAX);
        gs_read_bin_exact(&value, search.event.origin.bytes, GS_ORIGIN_SIZE);
        search.event.seq = gs_read_uint(&value);
        search.is_found = false;
        sim_disk_visit(world, &world->nodes[node].disk, note_rollback, &search);
    }
    return search.is_found;
}

/* An entry is described by its field, its rule and the values that met. Conflicts among rollbacks are omitted: timing
 * decides whether two regions write the same repair concurrently, and the ledger then rightly records that. */
void sim_outcome_write_conflicts(struct sim_world *world, uint32_t node, struct gs_buffer *out) {
    struct lines *lines = calloc(1, sizeof *lines);
    assert_non_null(lines);
    for (const struct gs_ledger_entry *entry = gs_ledger_newest(world->nodes[node].core); entry != NULL;
         entry = entry->older) {
        const size_t names = entry->type.length + entry->id.length;
        struct gs_buffer line = {0};
        struct gs_reader reader;
        gs_reader_init(&reader, entry->bytes + names, entry->length - names);
        (void)gs_read_array(&reader, UINT32_MAX);
        const struct gs_slice path = gs_read_str(&reader, SIZE_MAX);
        (void)gs_read_uint(&reader);
        const struct gs_slice rule = gs_read_str(&reader, SIZE_MAX);
        (void)gs_read_uint(&reader);
        const uint32_t count = gs_read_array(&reader, UINT32_MAX);
        gs_buffer_printf(&line, "conflict %.*s %.*s %.*s of %u", (int)names, (const char *)entry->bytes,
                         (int)path.length, (const char *)path.bytes, (int)rule.length, (const char *)rule.bytes, count);
        if (!gs_name_is_reserved(entry->type) && path.length > 0 && !are_restored(world, node, &reader, count)) {
            (void)snprintf(add_line(lines), LINE_MAX_BYTES, "%.*s", (int)line.length, (const char *)line.bytes);
        }
        gs_buffer_close(&line);
    }
    write_sorted(lines, out);
}

struct census {
    uint32_t retimed; /* a step, or 0 */
    const struct gs_past *past;
    const struct sim_history *history;
    const struct sim_step_event *events;
    uint32_t counts[SIM_STEPS_MAX];
};

static void count_event(void *context, const gs_origin *origin, const struct gs_event *event) {
    struct census *census = context;
    struct gs_buffer id = {0};
    if (!gs_slice_is(event->event_type, "deed")) {
        return;
    }
    gs_past_shown_id_write(census->past, origin, event->seq, &id);
    const uint32_t step = find_step(census->events, slice_of(&id));
    gs_buffer_close(&id);
    if (event->change_count == 1 && gs_slice_is(event->changes[0].aggregate_type, GS_REQUEST_TYPE)) {
        return;
    }
    struct gs_head found = census->events[step].id;
    gs_past_resolve_id(census->past, &found.origin, &found.seq);
    assert_true(step > 0 && gs_origin_equal(&found.origin, origin) && found.seq == event->seq);
    census->retimed = event->clock != census->events[step].clock ? step : census->retimed;
    census->counts[step]++;
}

void sim_outcome_check_events(struct sim_world *world, uint32_t node, const struct sim_history *history,
                              const struct sim_step_event *events) {
    struct gs_command *origins = ask_origins(world, node);
    const struct gs_past past = past_of(origins);
    struct census census = {.past = &past, .history = history, .events = events};
    sim_disk_visit(world, &world->nodes[node].disk, count_event, &census);
    if (census.retimed != 0) {
        sim_fail(world, "the event of step %u has not kept its time", census.retimed);
    }
    for (uint32_t i = 1; i < history->count; i++) {
        const struct sim_step *step = &history->steps[i];
        if (step->kind < SIM_STEP_ERASE && census.counts[i] != (step->is_applied && events[i].id.seq > 0)) {
            sim_fail(world, "the log of node %u has %u events of step %u", node, census.counts[i], i);
        }
    }
    gs_command_free(origins);
}

static struct gs_causal_gate *open_gate(const struct gs_core *core) {
    const struct gs_vector *applied = &core->origins.applied;
    struct gs_causal_head heads[GS_CAUSAL_ORIGINS_MAX];
    struct gs_causal_gate *gate = gs_causal_gate_new();
    assert_true(gate != NULL && applied->count <= GS_CAUSAL_ORIGINS_MAX);
    for (uint32_t i = 0; i < applied->count; i++) {
        heads[i] = (struct gs_causal_head){.origin = applied->heads[i].origin, .seq = applied->heads[i].seq};
    }
    gs_causal_gate_set_merges(gate, gs_merged_list(core), 0);
    gs_causal_gate_announce(gate, heads, applied->count);
    gs_causal_gate_open(gate);
    return gate;
}

void sim_outcome_check_identity(struct sim_world *world, struct gs_head id, bool covers_loss) {
    const struct gs_head copy = sim_outcome_resolve(world, SIM_VOTER, id);
    for (uint32_t node = 0; node < SIM_REGIONS; node++) {
        const struct gs_core *core = world->nodes[node].core;
        struct gs_causal_gate *gate = open_gate(core);
        struct gs_causal_token token = {.count = 1, .heads = {{.origin = id.origin, .seq = id.seq}}};
        struct gs_causal_lag lag;
        const bool is_served = gs_causal_gate_check(gate, &token, &lag) == 0;
        (void)gs_causal_gate_translate(gate, &token);
        gs_causal_gate_set_merges(gate, NULL, 0);
        const bool is_translated = gs_causal_gate_check(gate, &token, &lag) == 0;
        gs_causal_gate_free(gate);
        gs_dot entry = {copy.origin, {copy.seq, 0}};
        gs_merges_show(gs_merged_list(core), &entry);
        if (is_served == covers_loss || is_translated == covers_loss) {
            sim_fail(world, "node %u %s the token of event %llu", node, covers_loss ? "accepts" : "rejects",
                     (unsigned long long)id.seq);
        }
        if (!gs_origin_equal(&entry.origin, &id.origin) || entry.at.seq != id.seq) {
            sim_fail(world, "node %u gives new ids to the entries of event %llu", node, (unsigned long long)id.seq);
        }
    }
}
