#include "node/service/rules/schema_names.h"

#include "node/core/rules/rules.h"

#include <globalstate/json.h>

void gs_schema_names_read(const struct gs_view *view, struct gs_arena *arena, struct gs_schema_names *ret_names) {
    struct gs_schema_names names = {0};
    struct gs_buffer state = {0};
    struct gs_rules rules;
    struct gs_problem problem;
    int error = view->exists ? gs_json_parse((const char *)view->json.bytes, view->json.length, GS_VALUE_DEPTH_MAX + 8,
                                             &state, &problem)
                             : GS_ENOTFOUND;
    error =
        error != 0 ? error : gs_rules_read_stored(gs_slice_make(state.bytes, state.length), arena, &rules, &problem);
    if (error == 0) {
        names.inherits = rules.schema.inherits_names;
        gs_schema_links(&rules.schema, arena, &names.links);
    }
    gs_buffer_close(&state);
    *ret_names = names;
}
