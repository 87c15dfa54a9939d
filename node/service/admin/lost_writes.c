/* Repeats or dismisses the listed lost writes, one after the other (node/core/lost/repeat.h). */
#include "gossip/actor.h"
#include "node/base/clock.h"
#include "node/history/repeat_review.h"
#include "node/model/actor.h"
#include "node/model/commands/call.h"
#include "node/model/commands/repeat.h"
#include "node/runtime/gateway/bans.h"
#include "node/service/access/audit.h"
#include "node/service/access/caller.h"
#include "node/service/access/causal.h"
#include "node/service/handlers.h"
#include "node/service/history/look.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"
#include "node/store/removal_clock.h"

#include <globalstate/json_document.h>

#include <stdio.h>

enum { PAGE_WRITES = 1000, PAGE_MS = 2000, REVIEWS_MAX = 5 };

enum outcome { REPEATED, RETRIED, DISMISSED, UNCONFIRMED, REJECTED, POSTPONED, DEPENDENT };

struct page {
    struct gs_forks_request wanted;
    bool dismisses, is_preview, is_confirmed;
    bool is_checking; /* the write is previewed again first, for If-Match */
    uint32_t wait_ms, count;
    uint32_t reviews; /* of the current entry */
    uint64_t end_mono_ms;
    struct gs_command *plan, *write; /* owned; of the current entry */
    struct gs_actor_id player;
    struct gs_slice player_id; /* its text, or empty */
    struct gs_review_memo memos[GS_REVIEW_MEMOS];
};

static void free_commands(void *state) {
    struct page *page = state;
    gs_command_free(page->write);
    gs_command_free(page->plan);
    page->plan = page->write = NULL;
}

static int take_plan(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int ask_for_plan(struct gs_request *request) {
    struct page *page = request->state;
    free_commands(page);
    page->plan = gs_command_new(GS_COMMAND_FORKS);
    page->plan->request.forks = page->wanted;
    return gs_await_success(request, page->plan, take_plan);
}

/* Reports the current entry, and continues with the next one. */
static int conclude(struct gs_request *request, enum outcome outcome, const char *detail) {
    static const char *const names[] = {"repeated", "retried",   "dismissed", "unconfirmed",
                                        "rejected", "postponed", "dependent"};
    struct page *page = request->state;
    const struct gs_repeat *repeat = page->plan->result.forks.repeat;
    struct gs_buffer *out = &request->response.body;
    if (page->is_preview && !page->dismisses && page->wanted.event_id.length > 0 && page->count == 0) {
        struct gs_buffer fact = {};
        gs_buffer_printf(&fact, "%s %s", names[outcome], detail != nullptr ? detail : "");
        const uint64_t digest = gs_preview_hash(&fact);
        if (page->is_checking) {
            page->is_checking = page->is_preview = false;
            page->is_confirmed = gs_query_is(request, "confirm", "true");
            const int error = gs_preview_check(request, digest, &request->fault);
            return error != 0 ? error : ask_for_plan(request);
        }
        gs_preview_tag(request, digest);
    }
    if (page->is_preview && !page->dismisses && page->wanted.event_id.length == 0 && repeat->follows_listed &&
        outcome != RETRIED && outcome != POSTPONED) {
        outcome = DEPENDENT;
        detail = "its outcome depends on an earlier lost write to an aggregate that it uses";
    }
    gs_json_object(out, NULL);
    gs_json_open_text(out, "eventId");
    gs_past_event_id_write(&repeat->id.origin, repeat->id.seq, out);
    gs_json_close_text(out);
    if (repeat->event != NULL) {
        gs_json_slice(out, "eventType", repeat->event->event_type);
        gs_json_slice(out, "actor", repeat->event->actor);
        gs_json_slice(out, "aggregateType", repeat->event->changes[0].aggregate_type);
        gs_json_slice(out, "aggregateId", repeat->event->changes[0].aggregate_id);
    }
    gs_json_text(out, "outcome", names[outcome]);
    if (detail != NULL) {
        gs_json_text(out, "detail", detail);
    }
    gs_json_end_object(out);
    page->count++;
    page->reviews = 0;
    page->wanted.offset = (uint64_t)repeat->place.index + 1;
    page->wanted.settled = outcome <= DISMISSED && !page->is_preview ? repeat->place : (struct gs_lost_place){0};
    return ask_for_plan(request);
}

static int review(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int take_result(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct page *page = request->state;
    const struct gs_command *command = page->write;
    const struct gs_repeat *repeat = command->request.write.repeat;
    const struct gs_write_result *result = command->result.write.items;
    char detail[2 * GS_PROBLEM_DETAIL_MAX];
    (void)response, (void)fault;
    if (command->error == GS_ENOTFOUND) {
        snprintf(detail, sizeof detail, "it has no home, so only region %s or its heir can repeat it", repeat->region);
        return conclude(request, POSTPONED, detail);
    }
    if (command->error != 0) {
        const bool has_detail = command->problem.code == command->error;
        return conclude(request, POSTPONED, has_detail ? command->problem.detail : gs_error_message(command->error));
    }
    if (result->replayed && result->seq == repeat->place.event.seq &&
        gs_origin_equal(&result->origin, &repeat->place.event.origin)) {
        return conclude(request, POSTPONED, "this region has not yet removed the lost event from its log");
    }
    if (result->replayed || repeat->hold == GS_REPEAT_NAME_USED) {
        return conclude(request, RETRIED, result->replayed && result->error != 0 ? "the retry was rejected" : NULL);
    }
    if (repeat->hold == GS_REPEAT_OUTDATED) {
        return page->reviews < REVIEWS_MAX ? gs_await_look(request, review)
                                           : conclude(request, POSTPONED, "its aggregates keep changing");
    }
    if (repeat->has_drawn && !repeat->is_confirmed) {
        return conclude(request, UNCONFIRMED, "the call draws random numbers, so it can have another effect");
    }
    if (repeat->hold == GS_REPEAT_DOUBTFUL) {
        snprintf(detail, sizeof detail, "%s%s%s", repeat->doubt != NULL ? repeat->doubt : "",
                 repeat->doubt != NULL && repeat->conflict[0] != '\0' ? "; " : "", repeat->conflict);
        return conclude(request, UNCONFIRMED, detail);
    }
    if (result->error == 0 && result->unchanged && command->request.write.call != NULL) {
        return conclude(request, REJECTED, "the call would no longer write anything");
    }
    if (result->error == 0 || repeat->hold == GS_REPEAT_PREVIEWED) {
        return conclude(request, REPEATED, NULL);
    }
    const struct gs_slice reason =
        command->request.write.call != NULL ? command->request.write.call->reason : (struct gs_slice){0};
    const struct gs_fault_info info = gs_fault_info(result->error);
    snprintf(detail, sizeof detail, "%s: %s", info.name, result->problem.detail);
    if (reason.length > 0) {
        snprintf(detail, sizeof detail, "%s: %.*s", info.name, (int)reason.length, (const char *)reason.bytes);
    }
    return conclude(request, info.status == 503 || result->is_unreachable ? POSTPONED : REJECTED, detail);
}

/* The write keeps its actor, so the rules for that actor apply. The audit log names the operator. */
static int submit(struct gs_request *request, struct gs_repeat *repeat) {
    struct page *page = request->state;
    gs_command_free(page->write);
    struct gs_command *command = page->write = gs_command_new(GS_COMMAND_WRITE);
    struct gs_action_call *call = repeat->args.length > 0 ? gs_command_add_call(command) : NULL;
    struct gs_write_request *write = &command->request.write;
    if (call != NULL) {
        call->write = repeat->write;
        call->args = repeat->args;
        call->player = page->player_id;
        call->request_id = request->id;
    } else {
        write->writes = &repeat->write;
        write->count = 1;
    }
    const struct gs_slice actor = repeat->write.actor;
    const size_t prefix = strlen(GS_PLAYER_PREFIX);
    if (gs_actor_is_player(actor)) {
        command->player = gs_slice_make(actor.bytes + prefix, actor.length - prefix);
    }
    if (repeat->home == NULL) {
        write->names_this_region = strcmp(repeat->region, request->service->region) == 0;
        write->other_region = write->names_this_region ? (struct gs_slice){0} : gs_text_slice(repeat->region);
    }
    repeat->is_preview = page->is_preview;
    repeat->is_confirmed = page->is_confirmed;
    repeat->hold = GS_REPEAT_NOT_HELD;
    write->repeat = repeat;
    write->borrows = true; /* a player's home must not stay in the operator's region */
    command->wait_ms = page->wait_ms;
    command->waits_max = gs_request_long_waits(request)->max;
    return gs_await_command(request, command, take_result);
}

static int review(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct page *page = request->state;
    struct gs_repeat *repeat = page->plan->result.forks.repeat;
    struct gs_look look = {0};
    (void)response;
    int error = gs_look_open(request, &look, fault);
    error = error != 0 ? error : gs_past_review_repeat(&look.past, page->memos, repeat);
    gs_look_close(&look);
    *fault = (struct gs_fault){0};
    page->reviews++;
    return error != 0 ? conclude(request, POSTPONED, gs_error_message(error)) : submit(request, repeat);
}

static int repeat_write(struct gs_request *request, struct gs_repeat *repeat) {
    struct page *page = request->state;
    const struct gs_slice actor = repeat->event->actor;
    page->player = gs_actor_id(actor);
    const bool has_player = gs_actor_is_player(actor) || gs_actor_find_player(repeat->event->detached, &page->player);
    page->player_id = has_player ? gs_actor_id_text(&page->player) : (struct gs_slice){0};
    struct gs_fault ban = {0};
    if (gs_bans_until(gs_gateway_bans(request->service->gateway), actor) > gs_removal_clock_ms() ||
        (has_player && gs_request_check_player_ban(request, page->player_id, &ban) != 0)) {
        return conclude(request, REJECTED, "banned: its actor or player is banned");
    }
    return page->is_confirmed ? submit(request, repeat) : gs_await_look(request, review);
}

static int take_plan(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct page *page = request->state;
    struct gs_repeat *repeat = page->plan->result.forks.repeat;
    if (repeat != NULL && (page->count == 0 || (page->count < PAGE_WRITES && gs_mono_ms() < page->end_mono_ms))) {
        return page->dismisses            ? conclude(request, DISMISSED, NULL)
               : repeat->obstacle != NULL ? conclude(request, REJECTED, repeat->obstacle)
                                          : repeat_write(request, repeat);
    }
    (void)fault;
    response->status = 200;
    gs_json_end_array(&response->body);
    if (repeat != NULL) {
        gs_json_uint(&response->body, "next", repeat->place.index);
    }
    if (!page->dismisses) {
        gs_json_text(&response->body, "warning",
                     "Workers of subscriptions with storedIn 1 may have processed these writes before they were lost. "
                     "A repeated write has a new eventId, so such workers act again.");
    }
    gs_json_end_object(&response->body);
    gs_request_audit_remark(request, page->wanted.event_id);
    return 0;
}

static int begin(struct gs_request *request, bool dismisses, struct gs_fault *fault) {
    struct page *page = gs_step_state(request, sizeof *page, free_commands);
    *page = (struct page){.wanted = {.plans_repeat = true,
                                     .offset = gs_query_uint(request, "cursor"),
                                     .event_id = gs_query_text(request, "eventId"),
                                     .subject = gs_query_text(request, "actor"),
                                     .aggregate_type = gs_query_text(request, "aggregateType"),
                                     .aggregate_id = gs_query_text(request, "aggregateId")},
                          .dismisses = dismisses,
                          .is_preview = gs_query_is(request, "dryRun", "true"),
                          .is_confirmed = gs_query_is(request, "confirm", "true"),
                          .end_mono_ms = gs_mono_ms() + PAGE_MS};
    const char *length = gs_request_find_header(request, "Content-Length");
    if ((length != NULL && strcmp(length, "0") != 0) || gs_request_find_header(request, "Transfer-Encoding") != NULL) {
        return gs_problem_set(&fault->problem, GS_EINVAL, NULL, "this route takes query parameters, and no body");
    }
    page->is_checking = !page->is_preview && !dismisses && gs_preview_is_confirmed(request);
    if ((page->is_confirmed || page->is_checking) && page->wanted.event_id.length == 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, page->is_confirmed ? "confirm" : "If-Match",
                              "needs eventId, because it applies to one write");
    }
    page->is_preview |= page->is_checking;
    page->is_confirmed &= !page->is_checking;
    gs_json_object(&request->response.body, NULL);
    gs_json_array(&request->response.body, "items");
    const int error = gs_request_wait_ms(request, "Wait", &page->wait_ms, fault);
    return error != 0 ? error : ask_for_plan(request);
}

int gs_handle_repeat_lost_writes(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return begin(request, false, fault);
}

int gs_handle_dismiss_matching_lost_writes(struct gs_request *request, struct gs_response *response,
                                           struct gs_fault *fault) {
    (void)response;
    return begin(request, true, fault);
}
