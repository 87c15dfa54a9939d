#include "node/service/live/query_order.h"

#include "node/service/live/hub.h"
#include "node/service/request/text.h"

#include <globalstate/json.h>

struct search {
    struct gs_live_query *query; /* NULL unless the message is a valid `subscribe` */
    struct gs_buffer names;      /* an array of struct gs_read_key */
};

static void add_name(struct search *search, struct gs_slice type, struct gs_slice id) {
    const struct gs_read_key name = {.aggregate_type = type, .aggregate_id = id};
    gs_buffer_append(&search->names, &name, sizeof name);
}

static void add_if_selected(void *context, struct gs_slice type, struct gs_slice id) {
    struct search *search = context;
    for (uint32_t i = 0; i < search->query->selector_count; i++) {
        if (gs_selector_matches(&search->query->selectors[i], type, id)) {
            add_name(search, type, id);
            return;
        }
    }
}

static void add_selected(struct search *search, const struct gs_pipeline *pipeline) {
    const struct gs_live_query *query = search->query;
    if (query->has_patterns) {
        gs_pipeline_visit_queues(pipeline, add_if_selected, search);
        return;
    }
    for (uint32_t i = 0; i < query->selector_count; i++) {
        add_name(search, query->selectors[i].type, query->selectors[i].id);
    }
}

/* The hub reports invalid messages. The request queue of a live query has the type "*", which no aggregate can have. */
void gs_query_order_defer(struct gs_pipeline *pipeline, const struct gs_caller *caller, struct gs_slice message,
                          bool packed, struct gs_message_handler handler) {
    struct search search = {0};
    struct gs_buffer parsed = {0};
    struct gs_problem problem;
    if (gs_hub_parse(message, packed, &parsed, &problem) == 0) {
        const struct gs_slice value = gs_slice_make(parsed.bytes, parsed.length);
        const struct gs_slice body = gs_map_get(value, "subscribe");
        const struct gs_slice id = body.length > 0 ? gs_map_text(body, "id") : gs_map_text(value, "unsubscribe");
        if (gs_id_valid(id)) {
            add_name(&search, gs_text_slice("*"), id);
        }
        if (body.length > 0) {
            (void)gs_live_query_read(body, gs_caller_principal(caller), &search.query, &problem);
        }
    }
    if (search.query != NULL) {
        add_selected(&search, pipeline);
    }
    gs_pipeline_defer(pipeline, caller, message, (const void *)search.names.bytes,
                      (uint32_t)(search.names.length / sizeof(struct gs_read_key)), handler);
    gs_live_query_free(search.query);
    gs_buffer_close(&search.names);
    gs_buffer_close(&parsed);
}
