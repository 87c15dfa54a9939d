#include "node/service/history/rollback_show.h"

#include "node/service/request/fault.h"

#include <globalstate/json_document.h>
#include <globalstate/timers.h>

void gs_rollback_write_ops(const struct gs_rollback_plan *plan, const struct gs_past *past, struct gs_buffer *out) {
    gs_json_array(out, "ops");
    for (uint32_t i = 0; i < plan->op_count; i++) {
        if (!gs_op_is_marker(&plan->ops[i]) && !gs_path_is_timer(&plan->ops[i].path)) {
            gs_json_name(out, NULL);
            gs_merges_write_op(gs_past_merges(past), &plan->ops[i], out);
        }
    }
    gs_json_end_array(out);
    if (!plan->keeps_timers) {
        gs_timers_write_difference(plan->before, plan->target, out);
    }
}

static void write_others(const struct gs_cancelled *cancelled, const struct gs_past_filter *filter,
                         struct gs_buffer *out) {
    gs_json_array(out, "alsoChanged");
    for (uint32_t i = 0; i < cancelled->other_count; i++) {
        const struct gs_read_key *other = &cancelled->others[i];
        if (filter->covers(filter->context, other->aggregate_type, other->aggregate_id)) {
            gs_json_object(out, NULL);
            gs_json_slice(out, "aggregateType", other->aggregate_type);
            gs_json_slice(out, "aggregateId", other->aggregate_id);
            gs_json_end_object(out);
        }
    }
    gs_json_end_array(out);
}

void gs_rollback_write_events(const char *name, const struct gs_cancelled *events, uint32_t count,
                              const struct gs_past *past, const struct gs_past_filter *filter, struct gs_buffer *out) {
    struct gs_namer namer = gs_past_namer(past);
    gs_json_array(out, name);
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_cancelled *cancelled = &events[i];
        gs_json_object(out, NULL);
        gs_json_open_text(out, "eventId");
        gs_past_shown_id_write(past, &cancelled->origin, cancelled->seq, out);
        gs_json_close_text(out);
        gs_json_uint(out, "version", cancelled->version);
        gs_json_clock(out, "timestamp", cancelled->clock);
        gs_json_open_text(out, "region");
        namer.write(namer.context, &cancelled->origin, out);
        gs_json_close_text(out);
        gs_json_slice(out, "eventType", cancelled->event_type);
        gs_json_slice(out, "actor", cancelled->actor);
        write_others(cancelled, filter, out);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
}

static void write_list(const char *name, void (*write)(const struct gs_rollback_plan *, struct gs_buffer *),
                       const struct gs_rollback_plan *plan, struct gs_buffer *out) {
    struct gs_buffer list = {0};
    write(plan, &list);
    if (list.length > 1) {
        gs_json_value(out, name, gs_slice_make(list.bytes, list.length));
    }
    gs_buffer_close(&list);
}

void gs_rollback_write_kept(const struct gs_rollback_plan *plan, struct gs_buffer *out) {
    write_list("keptSeasons", gs_rollback_write_seasons, plan, out);
    write_list("uncertain", gs_rollback_write_uncertain, plan, out);
}

void gs_rollback_write_obstacle(const struct gs_problem *obstacle, struct gs_buffer *out) {
    if (obstacle->code != 0) {
        gs_json_object(out, "obstacle");
        gs_json_text(out, "code", gs_fault_info(obstacle->code).name);
        gs_json_text(out, "detail", obstacle->detail);
        gs_json_end_object(out);
    }
}

int gs_rollback_reject_unchanged(const struct gs_rollback_plan *plan, struct gs_problem *problem) {
    struct gs_buffer why = {0};
    if (plan->season_count > 0) {
        gs_buffer_printf(&why, ": season %u of ", (unsigned)plan->seasons[0].number);
        gs_path_write(&plan->seasons[0].path, &why);
        gs_buffer_text(&why, plan->seasons[0].is_reset
                                 ? " has begun, and a season number cannot decrease"
                                 : " has ended, and only the operation \"strike\" removes a member from its table");
    }
    gs_buffer_byte(&why, '\0');
    int error = gs_problem_set(problem, plan->season_count > 0 ? GS_ESEASON : GS_EROLLEDBACK, NULL,
                               "the rollback would not change the state%s", (const char *)why.bytes);
    gs_buffer_close(&why);
    return error;
}
