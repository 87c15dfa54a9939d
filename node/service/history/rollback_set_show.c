/* Describes a rollback over several aggregates, for its event and for the response. */
#include "node/base/items.h"
#include "node/service/history/rollback_difference.h"
#include "node/service/history/rollback_set.h"
#include "node/service/history/rollback_show.h"
#include "node/service/state/writing.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/timers.h>

#include <string.h>

/* Returns the `data` that a rollback of this part alone would have. The result borrows from `buffer`. */
static struct gs_slice data_of(const struct gs_rollback_part *part, struct gs_buffer *buffer) {
    buffer->length = 0;
    if (part->has_plan && part->plan.count > 0) {
        gs_rollback_write_data(&part->plan, (struct gs_slice){0}, buffer);
    }
    return gs_map_get(gs_slice_make(buffer->bytes, buffer->length), "data");
}

/* Appends the member `name` with the items of all parts, unless they have none. Returns the number of new members. */
static uint32_t write_joined(const struct gs_rollback_set *set, const char *name, struct gs_buffer *out) {
    struct gs_buffer data = {0};
    struct gs_buffer items = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < set->count; i++) {
        const struct gs_slice array = gs_map_get(data_of(set->parts[i], &data), name);
        for (struct gs_items item = gs_items_of(array); gs_items_next(&item); count++) {
            gs_buffer_append(&items, item.value.bytes, item.value.length);
        }
    }
    if (count > 0) {
        gs_write_str(out, name, strlen(name));
        gs_write_array(out, count);
        gs_buffer_append(out, items.bytes, items.length);
    }
    gs_buffer_close(&data);
    gs_buffer_close(&items);
    return count > 0;
}

void gs_rollback_set_write_data(const struct gs_rollback_set *set, struct gs_slice reason, struct gs_buffer *out) {
    if (set->count == 1) {
        gs_rollback_write_data(&set->parts[0]->plan, reason, out);
        return;
    }
    struct gs_buffer members = {0};
    gs_rollback_write_ids("cancels", set->canceled, set->canceled_count, &members);
    if (set->confirmed_count > 0) {
        gs_rollback_write_ids("confirms", set->confirmed, set->confirmed_count, &members);
    }
    uint32_t count = 1U + (set->confirmed_count > 0) + write_joined(set, "keptSeasons", &members);
    if (set->keeps_timers) {
        gs_write_str(&members, "keptTimers", strlen("keptTimers"));
        gs_write_bool(&members, true);
        count++;
    }
    if (reason.length > 0) {
        gs_write_str(&members, "reason", strlen("reason"));
        gs_write_str(&members, reason.bytes, reason.length);
        count++;
    }
    count += write_joined(set, "uncertain", &members);
    gs_write_map(out, 1);
    gs_write_str(out, "data", strlen("data"));
    gs_write_map(out, count);
    gs_buffer_append(out, members.bytes, members.length);
    gs_buffer_close(&members);
}

struct comparison {
    const struct gs_rollback_plan *plan;
    bool only_new, omits_balances;
    struct gs_buffer scratch;
    struct gs_buffer *out;
};

static bool is_counter(int type) {
    return type == GS_TYPE_COUNTER || type == GS_TYPE_BOUNDED_COUNTER;
}

static int64_t read_counter(const struct gs_aggregate *state, const struct gs_path *path, struct gs_buffer *scratch) {
    scratch->length = 0;
    const int type = gs_aggregate_field(state, path, scratch);
    return is_counter(type) ? gs_item_integer(gs_contents_of(scratch)) : 0;
}

static int write_counter(void *context, const struct gs_path *path, int type) {
    struct comparison *comparison = context;
    const struct gs_rollback_plan *plan = comparison->plan;
    struct gs_buffer *scratch = &comparison->scratch;
    if (!is_counter(type) || (comparison->only_new && is_counter(gs_aggregate_field(plan->before, path, NULL)))) {
        return 0;
    }
    const int64_t before = read_counter(plan->before, path, scratch);
    const int64_t after = read_counter(plan->target, path, scratch);
    if (before != after) {
        scratch->length = 0;
        gs_path_write(path, scratch);
        gs_json_object(comparison->out, NULL);
        gs_json_slice(comparison->out, "path", gs_slice_make(scratch->bytes, scratch->length));
        if (comparison->omits_balances) {
            gs_json_uint(comparison->out, after < 0 ? "intoDebt" : "by", (uint64_t)after - (uint64_t)before);
        } else {
            gs_json_int(comparison->out, "before", before);
            gs_json_int(comparison->out, "after", after);
        }
        gs_json_end_object(comparison->out);
    }
    return 0;
}

static void write_counters(const struct gs_rollback_plan *plan, bool omits_balances, struct gs_buffer *out) {
    static const struct gs_path root;
    struct comparison comparison = {.plan = plan, .omits_balances = omits_balances, .out = out};
    gs_json_array(out, "counters");
    gs_aggregate_visit_fields(plan->before, &root, write_counter, &comparison);
    comparison.only_new = true;
    gs_aggregate_visit_fields(plan->target, &root, write_counter, &comparison);
    gs_json_end_array(out);
    gs_buffer_close(&comparison.scratch);
}

uint64_t gs_rollback_digest(struct gs_slice type, struct gs_slice id, const struct gs_rollback_plan *plan) {
    struct gs_buffer fact = {};
    gs_json_slice(&fact, "type", type);
    gs_json_slice(&fact, "id", id);
    gs_json_uint(&fact, "cancels", plan->count);
    if (!plan->keeps_timers) {
        gs_timers_write_difference(plan->before, plan->target, &fact);
    }
    write_counters(plan, true, &fact);
    gs_rollback_write_differences(plan, SIZE_MAX, true, &fact);
    return gs_preview_hash(&fact);
}

void gs_rollback_set_write_part(const struct gs_rollback_set *set, const struct gs_rollback_part *part,
                                struct gs_buffer *out) {
    static const char *const notes[] = {"keptSeasons", "uncertain"};
    if (part->plan.count == 0 && part->obstacle.code == 0) {
        return;
    }
    const bool is_dry_run = set->is_dry_run;
    const size_t difference_bytes = set->difference_bytes == SIZE_MAX ? SIZE_MAX : set->difference_bytes / set->count;
    struct gs_buffer buffer = {0};
    const struct gs_slice data = data_of(part, &buffer);
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", part->type);
    gs_json_slice(out, "aggregateId", part->id);
    for (size_t i = 0; i < sizeof notes / sizeof *notes; i++) {
        if (gs_map_get(data, notes[i]).length > 0) {
            gs_json_value(out, notes[i], gs_map_get(data, notes[i]));
        }
    }
    gs_rollback_write_obstacle(&part->obstacle, out);
    const bool has_effect = part->has_plan && !part->has_expired;
    if (has_effect && !part->plan.keeps_timers) {
        gs_timers_write_difference(part->plan.before, part->plan.target, out);
    }
    if (is_dry_run && has_effect) {
        write_counters(&part->plan, false, out);
    }
    if (is_dry_run && has_effect && difference_bytes > 0) {
        gs_rollback_write_differences(&part->plan, difference_bytes, false, out);
    }
    gs_json_end_object(out);
    gs_buffer_close(&buffer);
}

void gs_rollback_set_write_json(const struct gs_rollback_set *set, struct gs_buffer *out) {
    gs_json_uint(out, "canceled", set->canceled_count);
    gs_json_array(out, "aggregates");
    gs_buffer_append(out, set->described.bytes, set->described.length);
    for (uint32_t i = 0; !set->is_dry_run && i < set->count; i++) {
        gs_rollback_set_write_part(set, set->parts[i], out);
    }
    gs_json_end_array(out);
}

void gs_rollback_set_write_stored(const struct gs_event *event, struct gs_buffer *out) {
    const struct gs_slice ids = event != NULL ? gs_rollback_read_ids(event, "cancels") : (struct gs_slice){0};
    struct gs_reader reader;
    gs_reader_init(&reader, ids.bytes, ids.length);
    gs_json_uint(out, "canceled", ids.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0);
    gs_json_array(out, "aggregates");
    for (uint32_t i = 0; event != NULL && i < event->change_count; i++) {
        gs_json_object(out, NULL);
        gs_json_slice(out, "aggregateType", event->changes[i].aggregate_type);
        gs_json_slice(out, "aggregateId", event->changes[i].aggregate_id);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
}
