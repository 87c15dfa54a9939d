/* What changes, how fast, and what is odd (node/insight). A token that is limited to some aggregates learns only of
 * types of which it may see every one: the counts of a type cannot be taken apart. */
#include "node/service/context.h"
#include "node/service/handlers.h"
#include "node/service/request/query.h"
#include "node/service/state/writing.h"

#include "node/base/clock.h"
#include "node/insight/feed.h"
#include "node/service/access/patterns.h"

#include <globalstate/json.h>

enum { PAGE = 1000 };

static bool covers(const void *context, struct gs_slice type) {
    const struct gs_principal *principal = context;
    return !principal->limited || (type.length > 0 && gs_principal_covers_type(principal, type));
}

static struct gs_insight_question read_question(const struct gs_request *request) {
    struct gs_insight_question question = {.cluster = gs_query_is(request, "scope", "cluster"),
                                           .type = gs_query_text(request, "type"),
                                           .covers = covers,
                                           .context = request->principal};
    for (int window = 0; window < GS_WINDOW_COUNT; window++) {
        if (gs_query_is(request, "window", gs_window_names[window])) {
            question.window = (enum gs_window)window;
        }
    }
    return question;
}

/* How many aggregates there are. Of several types that a limited token covers nobody has the sum. */
static int count_aggregates(struct gs_request *request, struct gs_insight_question *question, struct gs_fault *fault) {
    if (request->principal->limited && question->type.length == 0) {
        return 0;
    }
    struct gs_command *command = gs_command_new(GS_COMMAND_LIST);
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    command->request.list.type = question->type; /* in the request's arena, which outlives the command */
    command->request.list.count_only = true;
    gs_gateway_call(request->service->gateway, command);
    int error = gs_command_fault(command, fault);
    question->has_total = error == 0;
    question->total = command->result.list.count;
    gs_command_free(command);
    return error;
}

int gs_handle_get_state_analytics(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_insight_question question = read_question(request);
    struct gs_insight_feed *feed = gs_gateway_insight(request->service->gateway);
    int error =
        question.type.length > 0 ? gs_patterns_require_type(request->principal, question.type, &fault->problem) : 0;
    error = error != 0 ? error : count_aggregates(request, &question, fault);
    if (error != 0) {
        return error;
    }
    struct gs_insight *insight = gs_insight_feed_look(feed);
    question.now_ms = gs_wall_ms();
    error = gs_insight_write_state(insight, &question, &response->body);
    gs_insight_feed_end(feed);
    response->status = 200;
    return error == 0 ? 0 : gs_fault_set(fault, error);
}

/* A conflict counts when it was detected; false: it is too old to. */
static bool note_conflict(struct gs_insight *insight, const struct gs_conflict_item *item, uint64_t since_ms) {
    uint64_t at_ms = gs_hlc_ms(item->detected);
    if (at_ms >= since_ms) {
        gs_insight_conflict(insight, at_ms, item->rule);
    }
    return at_ms >= since_ms;
}

/* The ledger is read on from where the last question left it, the newest first. What an error keeps from being read is
 * left out, rather than counted twice. */
static int note_conflicts(struct gs_request *request, struct gs_insight_feed *feed, struct gs_insight *insight,
                          struct gs_fault *fault) {
    uint64_t *counted = gs_insight_feed_conflict(feed);
    uint64_t last = *counted;
    uint64_t since_ms = gs_windows_begin(GS_WINDOW_DAY, gs_wall_ms());
    uint64_t before = 0;
    bool more = true;
    int error = 0;
    while (error == 0 && more) {
        struct gs_command *command = gs_command_new(GS_COMMAND_CONFLICTS);
        if (command == NULL) {
            return gs_fault_set(fault, GS_ENOMEM);
        }
        command->request.conflicts.before = before;
        command->request.conflicts.limit = before == 0 ? 1 : PAGE; /* mostly there is no new one */
        gs_gateway_call(request->service->gateway, command);
        error = gs_command_fault(command, fault);
        bool fresh = error == 0 && command->result.conflicts.count > 0;
        for (uint32_t i = 0; fresh && i < command->result.conflicts.count; i++) {
            before = command->result.conflicts.items[i].number;
            fresh = before > last && note_conflict(insight, &command->result.conflicts.items[i], since_ms);
            *counted = before > *counted ? before : *counted;
        }
        more = fresh && command->result.conflicts.has_more;
        gs_command_free(command);
    }
    return error;
}

int gs_handle_get_event_analytics(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_insight_question question = read_question(request);
    struct gs_insight_feed *feed = gs_gateway_insight(request->service->gateway);
    struct gs_insight *insight = gs_insight_feed_look(feed);
    int error = note_conflicts(request, feed, insight, fault);
    question.now_ms = gs_wall_ms();
    if (error == 0 && gs_insight_write_events(insight, &question, &response->body) != 0) {
        error = gs_fault_set(fault, GS_ENOMEM);
    }
    gs_insight_feed_end(feed);
    response->status = 200;
    return error;
}
