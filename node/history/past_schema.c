#include "node/history/past_schema.h"

#include "node/core/rules/rules.h"
#include "node/history/locate.h"

static const struct gs_slice schema_type = {(const uint8_t *)GS_SCHEMA_TYPE, sizeof GS_SCHEMA_TYPE - 1};

/* The schema of the events after the timestamp `from`, up to and including `until`. */
struct gs_cached_schema {
    struct gs_cached_schema *next;
    struct gs_slice type;
    gs_hlc from, until;
    const struct gs_schema *schema;
};

int gs_past_read_rules(const struct gs_past *past, struct gs_slice type, const struct gs_delta *event,
                       struct gs_arena *arena, const struct gs_rules **ret_rules, struct gs_problem *problem) {
    struct gs_past_point point = {.kind = GS_POINT_BEFORE, .clock = UINT64_MAX};
    struct gs_past_oldest oldest = {0};
    struct gs_past_state state = {0};
    struct gs_rules rules = {0};
    bool exists = false;
    if (event != NULL) {
        point.clock = event->clock;
        point.origin = event->origin;
    }
    int error = gs_past_oldest(past, schema_type, type, &oldest);
    if (oldest.updated >= point.clock) {
        point = (struct gs_past_point){.kind = GS_POINT_VERSION, .version = oldest.version};
    }
    error = error != 0 ? error : gs_past_rebuild(past, schema_type, type, &point, &state, problem);
    if (error == 0) {
        gs_rules_load(state.aggregate, arena, &rules, &exists);
    }
    gs_past_state_close(&state);
    *ret_rules = exists ? gs_arena_copy(arena, &rules, sizeof rules) : NULL;
    return error;
}

int gs_past_read_schema(const struct gs_past *past, struct gs_slice type, const struct gs_delta *event,
                        struct gs_arena *arena, const struct gs_schema **ret_schema, struct gs_problem *problem) {
    const struct gs_rules *rules = NULL;
    const int error = gs_past_read_rules(past, type, event, arena, &rules, problem);
    *ret_schema = rules != NULL ? &rules->schema : NULL;
    return error;
}

/* Sets the timestamps of the schema's changes before and after `clock`. */
static int find_period(const struct gs_past *past, gs_hlc clock, struct gs_cached_schema *cached) {
    struct gs_history_range range = {.first = 1};
    struct gs_versions versions;
    int error = past->reader->methods->version(past->reader, schema_type, cached->type, &range.last);
    gs_versions_begin(&versions, past->reader, schema_type, cached->type, range, GS_VERSIONS_PAGE_MAX);
    for (const struct gs_history_entry *entry;
         range.last > 0 && (entry = gs_versions_next(&versions, &error)) != NULL;) {
        cached->from = entry->clock < clock && entry->clock > cached->from ? entry->clock : cached->from;
        cached->until = entry->clock >= clock && entry->clock < cached->until ? entry->clock : cached->until;
    }
    return error;
}

int gs_past_schemas_find(struct gs_past_schemas *schemas, struct gs_slice type, const struct gs_delta *event,
                         const struct gs_schema **ret_schema) {
    const gs_hlc clock = event != NULL ? event->clock : UINT64_MAX;
    for (const struct gs_cached_schema *each = schemas->first; each != NULL; each = each->next) {
        if (clock > each->from && clock <= each->until && gs_slice_compare(each->type, type) == 0) {
            *ret_schema = each->schema;
            return 0;
        }
    }
    struct gs_cached_schema cached = {.next = schemas->first,
                                      .type = {gs_arena_copy(&schemas->arena, type.bytes, type.length), type.length},
                                      .until = UINT64_MAX};
    int error = find_period(schemas->past, clock, &cached);
    if (error == 0) {
        error =
            gs_past_read_schema(schemas->past, type, event, &schemas->arena, &cached.schema, &(struct gs_problem){0});
    }
    schemas->first = error == 0 ? gs_arena_copy(&schemas->arena, &cached, sizeof cached) : schemas->first;
    *ret_schema = cached.schema;
    return error;
}

void gs_past_schemas_close(struct gs_past_schemas *schemas) {
    gs_arena_close(&schemas->arena);
    schemas->first = NULL;
}
