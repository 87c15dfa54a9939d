/* Erases a subject in all regions with one event (node/model/actor.h), and reports this region's progress on disk
 * (node/runtime/jobs/subject_remover.h). */
#include "node/service/admin/decision.h"
#include "node/service/handlers.h"
#include "node/service/history/subject.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/base/system/job_health.h"
#include "node/model/actor.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <inttypes.h>

enum { BODY_DEPTH_MAX = 4, WAIT_MS = 5000, POLL_MS = 20 };

struct waiting {
    struct gs_slice subject;
    bool has_cursor;
    uint64_t end_ms;
};

/* {"cursor"?: "POSITION", "hideActor"?: true} */
static int read_body(struct gs_request *request, struct waiting *waiting, struct gs_fault *fault) {
    static const char *const names[] = {"cursor", "hideActor"};
    struct gs_slice members[2] = {{0}};
    uint64_t position = 0;
    const int error = gs_request_parse_members(request, BODY_DEPTH_MAX, &request->arena, names, 2, members, fault);
    if (error == 0 && members[1].bytes != NULL && !gs_item_is_true(members[1])) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/hideActor",
                              "must be true or absent, because an erasure always hides the actor in all regions");
    }
    waiting->has_cursor = members[0].bytes != NULL;
    if (error == 0 && waiting->has_cursor &&
        (!gs_digits_parse(gs_item_text(members[0]), &position) || position == 0 ||
         gs_subject_erasure_status(request, waiting->subject) == GS_SUBJECT_NOT_ERASED)) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/cursor", "is not a cursor returned by an erasure");
    }
    return error;
}

/* Only the last response has the counts, so that those of all responses add up. */
static int answer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct waiting *waiting = request->state;
    struct gs_subject_removal removal;
    char reason[GS_JOB_REASON_MAX];
    const bool is_done =
        gs_erased_subject_status(gs_gateway_erased(request->service->gateway), gs_actor_id_from_name(waiting->subject),
                                 &removal) == GS_SUBJECT_ERASURE_COMPLETED;
    if (!is_done && gs_mono_ms() < waiting->end_ms) {
        return gs_await_timer(request, POLL_MS, answer);
    }
    if (!is_done && gs_job_health_is_failing(GS_JOB_ID_SUBJECT_ERASURE, reason)) {
        return gs_problem_set(&fault->problem, GS_EUNCERTAIN, NULL,
                              "the subject is erased, but its removal from this region's disk is delayed: %s", reason);
    }
    struct gs_buffer *out = &response->body;
    response->status = 200;
    gs_json_object(out, NULL);
    gs_json_slice(out, "subject", waiting->subject);
    gs_json_bool(out, "actorHidden", !waiting->has_cursor);
    gs_json_uint(out, "events", is_done ? removal.events : 0);
    gs_json_uint(out, "erased", is_done ? removal.erased : 0);
    gs_json_uint(out, "records", is_done ? removal.records : 0);
    gs_json_uint(out, "lookedThrough", removal.position);
    gs_json_uint(out, "of", removal.end);
    if (is_done) {
        gs_json_null(out, "next");
    } else {
        gs_json_format(out, "next", "%" PRIu64, removal.position + 1);
    }
    gs_json_end_object(out);
    return 0;
}

int gs_await_subject_erasure(struct gs_request *request, struct gs_slice subject) {
    if (gs_actor_has_name(request->principal->subject, subject)) {
        return gs_problem_set(&request->fault.problem, GS_EINVAL, "subject",
                              "a subject cannot erase itself; use the token of another subject");
    }
    const struct gs_actor_id id = gs_actor_id_from_name(subject);
    struct gs_buffer now = {0};
    gs_write_uint(&now, gs_wall_ms());
    const struct gs_admin_decision decision = {.type = GS_ERASED_SUBJECT_TYPE,
                                               .id = gs_actor_id_text(&id),
                                               .event_type = "gs.erase_subject",
                                               .member = "at",
                                               .value = gs_slice_make(now.bytes, now.length)};
    const int result = gs_await_decision(request, &decision);
    gs_buffer_close(&now);
    return result;
}

int gs_handle_erase_subject(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct waiting *waiting = gs_step_state(request, sizeof *waiting, NULL);
    waiting->end_ms = gs_mono_ms() + WAIT_MS;
    int error = gs_subject_read(request, &waiting->subject, fault);
    error = error != 0 ? error : read_body(request, waiting, fault);
    if (error != 0 || waiting->has_cursor) {
        return error != 0 ? error : answer(request, response, fault);
    }
    gs_step_push(request, answer);
    return gs_await_subject_erasure(request, waiting->subject);
}

enum gs_subject_erasure gs_subject_erasure_status(const struct gs_request *request, struct gs_slice subject) {
    return gs_erased_subject_status(gs_gateway_erased(request->service->gateway), gs_actor_id_from_name(subject), NULL);
}

int gs_handle_get_subject_erasure(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice subject;
    const int error = gs_subject_read(request, &subject, fault);
    if (error != 0) {
        return error;
    }
    const enum gs_subject_erasure status = gs_subject_erasure_status(request, subject);
    if (status == GS_SUBJECT_NOT_ERASED) {
        return gs_problem_set(
            &fault->problem, GS_ENOTFOUND, NULL,
            "this region has no erasure of that subject, or only one of a release before 0.9, which you must repeat");
    }
    response->status = 200;
    gs_json_object(&response->body, NULL);
    gs_json_slice(&response->body, "subject", subject);
    gs_json_text(&response->body, "region", request->service->region);
    gs_json_text(&response->body, "status", status == GS_SUBJECT_ERASURE_COMPLETED ? "completed" : "running");
    gs_json_end_object(&response->body);
    return 0;
}
