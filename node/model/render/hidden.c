#include "node/model/render/hidden.h"

#include <globalstate/fields.h>
#include <globalstate/json_document.h>
#include <globalstate/once.h>
#include <globalstate/rights.h>
#include <globalstate/seasons.h>
#include <globalstate/timers.h>

struct survey {
    const struct gs_aggregate *aggregate;
    const struct gs_schema *schema;
    struct gs_buffer *out;
    struct gs_buffer pointer;
    int type; /* of the open group, or 0 */
    int64_t bound;
    uint64_t timers, seasons, hyperloglogs;
};

/* Consecutive fields of one type share a group. */
static void add_field(struct survey *survey, const struct gs_path *path, int type, int64_t bound) {
    if (gs_schema_find(survey->schema, path) != NULL) {
        return;
    }
    if (type != survey->type || bound != survey->bound) {
        gs_buffer_text(survey->out, survey->type != 0 ? "]}" : "");
        gs_json_object(survey->out, NULL);
        gs_json_text(survey->out, "type", gs_type_name(type));
        if (bound != 0) {
            gs_json_int(survey->out, "bound", bound);
        }
        gs_json_array(survey->out, "paths");
        survey->type = type;
        survey->bound = bound;
    }
    survey->pointer.length = 0;
    gs_path_write(path, &survey->pointer);
    gs_json_slice(survey->out, NULL, gs_slice_make(survey->pointer.bytes, survey->pointer.length));
}

static int see_field(void *context, const struct gs_path *path, int type) {
    struct survey *survey = context;
    survey->hyperloglogs += type == GS_TYPE_HYPERLOGLOG;
    survey->seasons +=
        type == GS_TYPE_LEADERBOARD && gs_season_is_over(&(struct gs_season){.path = *path}, survey->aggregate);
    const bool is_implied = type == GS_TYPE_MAP || type == GS_TYPE_REGISTER; /* by a `set` of the value */
    if (!is_implied && type != GS_TYPE_BOUNDED_COUNTER) {
        add_field(survey, path, type, 0);
    }
    return 0;
}

static int see_rights(void *context, const struct gs_rights *rights) {
    struct survey *survey = context;
    const int type = gs_aggregate_field(survey->aggregate, &rights->path, NULL);
    if (type == GS_TYPE_BOUNDED_COUNTER) {
        add_field(survey, &rights->path, type, rights->bound);
    }
    return 0;
}

static int see_timer(void *context, const struct gs_timer *) {
    ((struct survey *)context)->timers++;
    return 0;
}

void gs_hidden_write(const struct gs_aggregate *aggregate, const struct gs_schema *schema, struct gs_buffer *out) {
    struct survey survey = {.aggregate = aggregate, .schema = schema, .out = out};
    gs_json_object(out, NULL);
    gs_json_name(out, "usedNames");
    gs_aggregate_write_used_names(aggregate, schema, out);
    gs_json_array(out, "types");
    gs_aggregate_visit_fields(aggregate, &(struct gs_path){}, see_field, &survey);
    gs_aggregate_visit_rights(aggregate, see_rights, &survey);
    gs_aggregate_visit_timers(aggregate, see_timer, &survey);
    gs_buffer_text(out, survey.type != 0 ? "]}]" : "]");
    gs_json_uint(out, "timers", survey.timers);
    gs_json_uint(out, "seasons", survey.seasons);
    gs_json_uint(out, "hyperloglogs", survey.hyperloglogs);
    gs_json_end_object(out);
    gs_buffer_close(&survey.pointer);
}
