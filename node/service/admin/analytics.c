/* The analytics routes: changes, rates and anomalies (node/insight). A token with aggregate patterns sees only the
 * types that it covers completely, because a type's counts cannot be split. */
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

static bool is_erased(void *erased, struct gs_slice type, struct gs_slice id) {
    return gs_erased_has(erased, type, id);
}

static struct gs_slice show_actor(void *erased, struct gs_slice actor, uint64_t since_ms) {
    return gs_erased_show_actor(erased, actor, gs_hlc_from_ms(since_ms));
}

static struct gs_insight_query read_question(const struct gs_request *request) {
    struct gs_insight_query question = {.cluster = gs_query_is(request, "scope", "cluster"),
                                        .type = gs_query_text(request, "type"),
                                        .covers = covers,
                                        .context = request->principal,
                                        .is_erased = is_erased,
                                        .show_actor = show_actor,
                                        .erased = gs_gateway_erased(request->service->gateway)};
    for (int window = 0; window < GS_WINDOW_COUNT; window++) {
        if (gs_query_is(request, "window", gs_window_names[window])) {
            question.window = (enum gs_window)window;
        }
    }
    return question;
}

/* Steps that lock the feed are disk steps, because a background thread may hold the lock for long. The state is the
 * command that has counted the aggregates, or NULL. */
static int respond_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *counted = request->state;
    struct gs_insight_query question = read_question(request);
    struct gs_insight_feed *feed = gs_gateway_insight(request->service->gateway);
    question.has_total = counted != NULL;
    question.total = counted != NULL ? counted->result.list.count : 0;
    struct gs_insight *insight = gs_insight_feed_lock(feed);
    question.now_ms = gs_wall_ms();
    int error = gs_insight_write_state(insight, &question, &response->body);
    gs_insight_feed_unlock(feed);
    response->status = 200;
    return error == 0 ? 0 : gs_fault_set(fault, error);
}

static int after_count(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    request->state = gs_step_result(request);
    return gs_await_disk(request, respond_state);
}

int gs_handle_get_state_analytics(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_insight_query question = read_question(request);
    (void)response;
    int error =
        question.type.length > 0 ? gs_patterns_require_type(request->principal, question.type, &fault->problem) : 0;
    if (error != 0) {
        return error;
    }
    if (request->principal->limited && question.type.length == 0) { /* no total exists for a subset of the types */
        request->state = NULL;
        return gs_await_disk(request, respond_state);
    }
    struct gs_command *command = gs_step_command(request, GS_COMMAND_LIST);
    command->request.list.type = question.type;
    command->request.list.count_only = true;
    return gs_await_success(request, command, after_count);
}

/* Counts a conflict at its time of detection. Returns false if it is too old. */
static bool note_conflict(struct gs_insight *insight, const struct gs_conflict_item *item, uint64_t since_ms) {
    uint64_t at_ms = gs_hlc_ms(item->detected);
    if (at_ms >= since_ms) {
        gs_insight_conflict(insight, at_ms, item->rule);
    }
    return at_ms >= since_ms;
}

/* A scan of the ledger, newest first. With its first page, a request claims all conflicts that no earlier request has
 * claimed, so none is counted twice. Those that an error keeps it from reading are left out. */
struct ledger_scan {
    uint64_t claimed_after; /* conflicts up to this number belong to earlier requests */
    uint64_t before;        /* the number of the last conflict read; 0: none yet */
};

/* True if the next page may have more conflicts to count. */
static bool note_page(struct ledger_scan *scan, const struct gs_command *command, struct gs_insight_feed *feed,
                      struct gs_insight *insight) {
    uint64_t *counted = gs_insight_feed_conflict(feed);
    uint64_t since_ms = gs_windows_begin(GS_WINDOW_DAY, gs_wall_ms());
    bool fresh = command->result.conflicts.count > 0;
    scan->claimed_after = scan->before == 0 ? *counted : scan->claimed_after;
    for (uint32_t i = 0; fresh && i < command->result.conflicts.count; i++) {
        scan->before = command->result.conflicts.items[i].number;
        fresh =
            scan->before > scan->claimed_after && note_conflict(insight, &command->result.conflicts.items[i], since_ms);
        *counted = scan->before > *counted ? scan->before : *counted;
    }
    return fresh && command->result.conflicts.has_more;
}

static int ask_conflicts(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int respond_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_insight_query question = read_question(request);
    struct gs_insight_feed *feed = gs_gateway_insight(request->service->gateway);
    struct gs_insight *insight = gs_insight_feed_lock(feed);
    bool more = note_page(request->state, gs_step_result(request), feed, insight);
    question.now_ms = gs_wall_ms();
    int error = !more && gs_insight_write_events(insight, &question, &response->body) != 0 ? GS_ENOMEM : 0;
    gs_insight_feed_unlock(feed);
    response->status = 200;
    return error != 0 ? gs_fault_set(fault, error) : more ? gs_step_then(request, ask_conflicts) : 0;
}

static int after_conflicts(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_disk(request, respond_events);
}

static int ask_conflicts(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct ledger_scan *scan = request->state;
    (void)response;
    (void)fault;
    struct gs_command *command = gs_step_loop_command(request, GS_COMMAND_CONFLICTS);
    command->request.conflicts.before = scan->before;
    command->request.conflicts.limit = scan->before == 0 ? 1 : PAGE; /* usually there is no new conflict */
    return gs_await_success(request, command, after_conflicts);
}

int gs_handle_get_event_analytics(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    gs_step_state(request, sizeof(struct ledger_scan), NULL);
    return ask_conflicts(request, response, fault);
}
