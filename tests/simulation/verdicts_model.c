/* The model of verdicts, written from docs/guides/rules.md with plain integers. It shares no code with the judge.
 *
 *   verdict    each change that breaks a rule has exactly one verdict, and no other change has one
 *   undone     an event is compensated at most once, and only together with its verdicts; while too many earlier events
 *              wait for their compensation, it is only flagged, with a reason
 *   restored   every node shows the state of the events that were not compensated, in which the bags' rules hold
 *              unless a violation was only flagged */
#include "node/core/rules/rules.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/log_reader.h"
#include "tests/simulation/options.h"
#include "tests/simulation/verdicts.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { AGGREGATES = 2 * SIM_RULED_IDS, CHANGES_MAX = 2 };

struct value {
    bool has[SIM_ITEM_NAMES];
    int64_t items, gold, xp, owner; /* owner 0: none */
};

struct logged {
    const struct gs_event *event;
    gs_origin origin;
    gs_incarnation incarnation;
    struct gs_vector seen; /* what its writer had applied of others */
    uint32_t verdicts[CHANGES_MAX];
    uint32_t compensations;
    const struct logged *compensation;
    bool has_reason;
};

struct model {
    struct sim_world *world;
    struct gs_arena arena;
    struct logged *events; /* by clock, then origin */
    uint32_t count, capacity;
    struct value values[AGGREGATES];
};

static int index_of(struct gs_slice type, struct gs_slice id) {
    return gs_slice_is(type, SIM_BAG)    ? id.bytes[0] - '0'
           : gs_slice_is(type, SIM_PILE) ? SIM_RULED_IDS + id.bytes[0] - '0'
                                         : -1;
}

static int aggregate_of(const struct gs_event_change *change) {
    return index_of(change->aggregate_type, change->aggregate_id);
}

static bool is_deed(const struct logged *logged) {
    return gs_slice_is(logged->event->event_type, "deed");
}

static bool has_seen(const struct logged *writer, const struct logged *other) {
    return gs_origin_equal(&writer->origin, &other->origin)
               ? other->event->seq < writer->event->seq
               : other->event->seq <= gs_vector_seq(&writer->seen, &other->origin);
}

static int compare_order(const void *left, const void *right) {
    const struct logged *a = left;
    const struct logged *b = right;
    return a->event->clock != b->event->clock ? (a->event->clock < b->event->clock ? -1 : 1)
                                              : gs_origin_compare(&a->origin, &b->origin);
}

static void add_batch(struct model *model, const struct sim_record *record) {
    struct gs_batch_head head;
    struct gs_vector seen = {0};
    struct gs_event *events = sim_record_decode(record, &model->arena, &head);
    for (uint32_t i = model->count; i-- > 0;) {
        if (gs_origin_equal(&model->events[i].origin, &head.origin)) {
            gs_vector_copy(&seen, &model->events[i].seen);
            break;
        }
    }
    for (uint32_t i = 0; i < head.dep_count; i++) {
        struct gs_head dep;
        gs_batch_dep(&head, i, &dep);
        (void)gs_vector_set(&seen, &dep);
    }
    for (uint32_t i = 0; i < head.count; i++) {
        if (gs_arena_grow(&model->arena, &model->events, model->count, &model->capacity, 256, sizeof *model->events) !=
            0) {
            abort();
        }
        model->events[model->count] =
            (struct logged){.event = &events[i], .origin = head.origin, .incarnation = head.incarnation};
        gs_vector_copy(&model->events[model->count++].seen, &seen);
    }
    gs_vector_close(&seen);
}

/* Counts a verdict at the event and change that its name gives: "MILLISECONDS-ORIGIN-SEQ-CHANGE". */
static struct logged *count_verdict(struct model *model, struct gs_slice name) {
    struct gs_buffer expected = {0};
    struct logged *found = NULL;
    for (uint32_t i = 0; found == NULL && i < model->count; i++) {
        struct logged *logged = &model->events[i];
        for (uint32_t j = 0; is_deed(logged) && j < logged->event->change_count; j++) {
            expected.length = 0;
            gs_buffer_printf(&expected, "%013llu-", (unsigned long long)gs_hlc_ms(logged->event->clock));
            gs_buffer_hex(&expected, logged->origin.bytes, GS_ORIGIN_SIZE);
            gs_buffer_printf(&expected, "-%llu-%u", (unsigned long long)logged->event->seq, (unsigned)j);
            if (gs_slice_compare(name, gs_slice_make(expected.bytes, expected.length)) == 0) {
                logged->verdicts[j]++;
                found = logged;
            }
        }
    }
    gs_buffer_close(&expected);
    return found;
}

static struct gs_slice member_of(const struct gs_event_change *verdict, const char *name) {
    const struct gs_change *set = &verdict->delta.changes[verdict->delta.count - 1];
    struct gs_reader reader;
    gs_reader_init(&reader, set->value.bytes, set->value.length);
    (void)gs_read_array(&reader, 1);
    return gs_map_text(gs_read_value(&reader), name);
}

/* A repair cancels nothing. */
static bool is_repair(const struct gs_event *rollback) {
    const struct gs_slice data = gs_map_get(rollback->detached, "data");
    return gs_map_get(data, "cancels").length == 1 && gs_map_get(data, "repairs").length > 1;
}

static void count_verdicts(struct model *model, const struct logged *record) {
    const struct gs_event *event = record->event;
    bool is_rollback = gs_slice_is(event->event_type, "gs.rollback");
    struct logged *judged = NULL;
    for (uint32_t i = 0; i < event->change_count; i++) {
        if (!gs_slice_is(event->changes[i].aggregate_type, GS_VIOLATION_TYPE)) {
            continue;
        }
        judged = count_verdict(model, event->changes[i].aggregate_id);
        if (judged == NULL || gs_slice_is(member_of(&event->changes[i], "done"), "compensated") != is_rollback) {
            sim_fail(model->world, "undone: a verdict names no event, or misstates what was done");
        } else {
            judged->has_reason = member_of(&event->changes[i], "reason").length > 0;
        }
    }
    if (is_rollback && judged != NULL) {
        judged->compensations++;
        judged->compensation = record;
    } else if (is_rollback && !is_repair(event)) {
        sim_fail(model->world, "undone: a compensation has no verdict");
    }
}

/* Applies a client's change; true if the result breaks a rule, and is worse than before. */
static bool apply(struct value *value, const struct gs_delta *delta) {
    const struct value before = *value;
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        struct gs_reader reader;
        gs_reader_init(&reader, change->value.bytes, change->value.length);
        if (change->kind == GS_OP_INCREMENT) {
            *(gs_slice_is(change->path.names[0], "xp") ? &value->xp : &value->gold) += change->by;
        } else if (change->kind == GS_OP_SET) {
            value->owner = gs_read_int(&reader);
        } else if (change->kind == GS_OP_ADD || change->kind == GS_OP_REMOVE) {
            bool *has = &value->has[gs_read_int(&reader)];
            value->items += (change->kind == GS_OP_ADD) - *has;
            *has = change->kind == GS_OP_ADD;
        }
    }
    return (value->items > SIM_SET_SIZE && value->items > before.items) ||
           (value->gold > SIM_GOLD_MAX && value->gold > before.gold) ||
           (value->gold < 0 && value->gold < before.gold) || (value->xp > SIM_XP_MAX && value->xp > before.xp) ||
           (before.owner != 0 && value->owner != before.owner);
}

static const struct gs_delta *delta_on(const struct logged *logged, int aggregate) {
    for (uint32_t i = 0; i < logged->event->change_count; i++) {
        if (aggregate_of(&logged->event->changes[i]) == aggregate) {
            return &logged->event->changes[i].delta;
        }
    }
    return NULL;
}

static bool is_overtaken(const struct model *model, uint32_t index, int aggregate) {
    for (uint32_t i = 0; i < index; i++) {
        if (delta_on(&model->events[i], aggregate) != NULL && !has_seen(&model->events[index], &model->events[i])) {
            return true;
        }
    }
    return false;
}

/* The number of events before `logged` whose compensation follows it. */
static uint32_t count_pending(const struct model *model, const struct logged *logged) {
    uint32_t count = 0;
    for (const struct logged *earlier = model->events; earlier < logged; earlier++) {
        count += earlier->compensation != NULL && earlier->compensation > logged;
    }
    return count;
}

static void judge_event(struct model *model, uint32_t index, const char *exemption) {
    const struct logged *logged = &model->events[index];
    const struct gs_event *event = logged->event;
    struct value after[CHANGES_MAX];
    bool compensated = false;
    for (uint32_t i = 0; i < event->change_count; i++) {
        int aggregate = aggregate_of(&event->changes[i]);
        bool is_bag = aggregate < SIM_RULED_IDS;
        after[i] = model->values[aggregate];
        bool breaks = apply(&after[i], &event->changes[i].delta) && (is_bag || is_overtaken(model, index, aggregate));
        compensated = compensated || (breaks && is_bag);
        if (logged->verdicts[i] > 1 ||
            (sim_judges(model->world, breaks ? SIM_CHECK_VERDICT : SIM_CHECK_NO_VERDICT, exemption) &&
             logged->verdicts[i] != (breaks ? 1 : 0))) {
            sim_fail(model->world, "verdict: event %02x%02x:%llu, which %s of aggregate %d, has %u verdicts",
                     logged->origin.bytes[0], logged->origin.bytes[1], (unsigned long long)event->seq,
                     breaks ? "breaks a rule" : "keeps the rules", aggregate, (unsigned)logged->verdicts[i]);
        }
    }
    if (compensated && count_pending(model, logged) >= sim_compensations_max(model->world)) {
        compensated = false;
        if (exemption == NULL && logged->compensations == 0 && !logged->has_reason) {
            sim_fail(model->world, "undone: a violation beyond the limit is flagged without a reason");
        }
    }
    if (logged->compensations > 1 || (exemption == NULL && logged->compensations != (compensated ? 1 : 0))) {
        sim_fail(model->world, "undone: event %02x%02x:%llu was compensated %u times", logged->origin.bytes[0],
                 logged->origin.bytes[1], (unsigned long long)event->seq, (unsigned)logged->compensations);
    }
    if (logged->compensations > 0) {
        sim_judged(model->world, SIM_CHECK_UNDONE);
    }
    for (uint32_t i = 0; !compensated && i < event->change_count; i++) {
        model->values[aggregate_of(&event->changes[i])] = after[i];
    }
}

static int compare_state(void *context, struct gs_slice type, struct gs_slice id, uint64_t version,
                         const struct gs_aggregate *aggregate) {
    struct model *model = context;
    int index = index_of(type, id);
    (void)version;
    if (index < 0) {
        return 0;
    }
    const struct value *value = &model->values[index];
    const struct {
        const char *name;
        int64_t expected;
    } numbers[] = {{"gold", value->gold}, {"xp", value->xp}, {"owner", value->owner}};
    struct gs_buffer state = {0};
    struct gs_reader reader;
    (void)gs_aggregate_write_value(aggregate, &state);
    struct gs_slice items = gs_map_get(gs_slice_make(state.bytes, state.length), "items");
    gs_reader_init(&reader, items.bytes, items.length);
    uint32_t count = items.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0;
    const char *differs = count != value->items ? "items" : NULL;
    for (uint32_t i = 0; i < count; i++) {
        differs = value->has[gs_read_int(&reader)] ? differs : "items";
    }
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        struct gs_slice number = gs_map_get(gs_slice_make(state.bytes, state.length), numbers[i].name);
        gs_reader_init(&reader, number.bytes, number.length);
        differs = (number.length > 0 ? gs_read_int(&reader) : 0) == numbers[i].expected ? differs : numbers[i].name;
    }
    if (differs != NULL) {
        sim_fail(model->world, "restored: /%s of aggregate %d is not what the valid events make", differs, index);
    }
    gs_buffer_close(&state);
    return 0;
}

/* True if `late` is of a new incarnation, and is not later than the event `old` of an earlier one of its region: other
 * regions may have taken its time for final. */
static bool came_late(const struct model *model, const struct logged *late, const struct logged *old) {
    gs_public_key keys[2];
    const struct gs_core *core = model->world->nodes[0].core;
    return late->event->clock <= old->event->clock &&
           memcmp(&old->incarnation, &late->incarnation, sizeof old->incarnation) < 0 &&
           gs_core_origin_key(core, &late->origin, &keys[0]) && gs_core_origin_key(core, &old->origin, &keys[1]) &&
           memcmp(&keys[0], &keys[1], sizeof keys[0]) == 0;
}

/* True if `retirement` retired the writer of `deed` without knowing any of its events. */
static bool was_unheard(const struct model *model, const struct logged *deed, const struct logged *retirement) {
    const struct sim_world *world = model->world;
    gs_public_key key;
    return gs_slice_is(retirement->event->event_type, "gs.retire") &&
           gs_vector_seq(&retirement->seen, &deed->origin) == 0 &&
           gs_core_origin_key(world->nodes[0].core, &deed->origin, &key) &&
           memcmp(&key, &world->nodes[world->plan.nodes - 1].keys.public_key, sizeof key) == 0;
}

static const char *find_exemption(const struct model *model) {
    const struct sim_world *world = model->world;
    if (world->reseeded > 0 || world->installed > 0) {
        return sim_options_tolerate(&world->plan,
                                    "a node started from another's state (expected failure snapshot_forgets_gains)");
    }
    for (uint32_t i = 0; i < model->count; i++) {
        const struct logged *deed = &model->events[i];
        for (uint32_t j = 0; is_deed(deed) && j < model->count; j++) {
            const struct logged *other = &model->events[j];
            if (came_late(model, deed, other)) {
                return "a new incarnation wrote into the past, and no record is withdrawn";
            }
            if (was_unheard(model, deed, other)) {
                return "a region was heard only after its retirement";
            }
        }
    }
    return NULL;
}

static void tell_events(const struct model *model) {
    for (uint32_t i = 0; model->world->plan.tells && i < model->count; i++) {
        const struct logged *logged = &model->events[i];
        for (uint32_t j = 0; j < logged->event->change_count; j++) {
            const struct gs_event_change *change = &logged->event->changes[j];
            struct gs_buffer ops = {0};
            gs_delta_write_json(&change->delta, &ops);
            printf("%llx %02x%02x:%llu %.*s/%.*s %.*s\n", (unsigned long long)logged->event->clock,
                   logged->origin.bytes[0], logged->origin.bytes[1], (unsigned long long)logged->event->seq,
                   (int)change->aggregate_type.length, (const char *)change->aggregate_type.bytes,
                   (int)change->aggregate_id.length, (const char *)change->aggregate_id.bytes,
                   aggregate_of(change) < 0 ? 0 : (int)ops.length, (const char *)ops.bytes);
            gs_buffer_close(&ops);
        }
    }
}

void sim_verdicts_compare(struct sim_world *world, bool are_idle) {
    struct model model = {.world = world};
    for (uint32_t i = 0; i < world->nodes[0].disk.count; i++) {
        add_batch(&model, &world->nodes[0].disk.records[i]);
    }
    if (model.count > 0) {
        qsort(model.events, model.count, sizeof *model.events, compare_order);
    }
    tell_events(&model);
    for (uint32_t i = 0; i < model.count; i++) {
        count_verdicts(&model, &model.events[i]);
    }
    const char *exemption = find_exemption(&model);
    if (!are_idle) {
        sim_fail(world, "verdict: a judge still waits, long after all nodes agreed");
    }
    for (uint32_t i = 0; i < model.count; i++) {
        if (is_deed(&model.events[i])) {
            judge_event(&model, i, exemption);
        }
    }
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (!sim_is_out(world, i) && sim_judges(world, SIM_CHECK_RESTORED, exemption)) {
            (void)gs_core_visit(world->nodes[i].core, compare_state, &model);
        }
    }
    for (uint32_t i = 0; i < model.count; i++) {
        gs_vector_close(&model.events[i].seen);
    }
    gs_arena_close(&model.arena);
}
