/* The routes for bans. Every region rejects the requests of a banned subject (node/model/ban.h). Each decision is an
 * event on gs.ban/ID, so it is replicated and stays in the history with its actor. */
#include "node/base/items.h"
#include "node/service/admin/decision.h"
#include "node/service/handlers.h"
#include "node/service/history/subject.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include "gossip/actor.h"
#include "node/base/clock.h"
#include "node/history/past.h"
#include "node/model/actor.h"
#include "node/runtime/gateway/bans.h"
#include "node/store/removal_clock.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

enum { BODY_DEPTH_MAX = 4 };

enum { REASON, UNTIL, MEMBERS };

static const char *const member_names[MEMBERS] = {"reason", "until"};

static void write_ban(const struct gs_ban *ban, struct gs_buffer *out) {
    char id[GS_BAN_ID_SIZE];
    gs_json_object(out, NULL);
    gs_json_slice(out, "subject", ban->subject);
    gs_json_slice(out, "reason", ban->reason);
    if (ban->until_ms == GS_BAN_FOR_EVER) {
        gs_json_null(out, "until");
    } else {
        gs_json_time(out, "until", ban->until_ms);
    }
    gs_json_slice(out, "bannedBy", ban->by);
    gs_json_time(out, "bannedAt", ban->at_ms);
    gs_json_slice(out, "aggregateId", gs_ban_id(ban->subject, id));
    gs_json_end_object(out);
}

/* An absent or null value means a permanent ban. */
static int read_until(struct gs_slice value, uint64_t now_ms, uint64_t *ret_ms, struct gs_fault *fault) {
    uint64_t ms = 0;
    if (value.length == 0 || gs_value_kind(value) == GS_KIND_NIL) {
        *ret_ms = GS_BAN_FOR_EVER;
        return 0;
    }
    if (gs_time_parse(gs_item_text(value), &ms) != 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/until", "must be a time like 2026-01-31T12:00:00Z");
    }
    if (ms <= now_ms) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/until", "the end of the ban must be in the future");
    }
    *ret_ms = ms;
    return 0;
}

/* A ban needs a reason, and may have an end; a lifting may have a reason. */
static int read_body(struct gs_request *request, bool bans, struct gs_ban *ban, struct gs_fault *fault) {
    struct gs_slice values[MEMBERS] = {{0}};
    int error = gs_request_parse_members(request, BODY_DEPTH_MAX, &request->arena, member_names, bans ? MEMBERS : UNTIL,
                                         values, fault);
    if (error == 0 && (bans || values[REASON].length > 0)) {
        error = gs_member_text(values[REASON], "/reason", GS_BAN_REASON_MAX, &ban->reason, &fault->problem);
    }
    return error != 0 ? error : read_until(values[UNTIL], ban->at_ms, &ban->until_ms, fault);
}

static int decide(struct gs_request *request, const struct gs_ban *ban) {
    char id[GS_BAN_ID_SIZE];
    struct gs_buffer value = {0};
    gs_ban_write(ban, &value);
    const struct gs_admin_decision decision = {.type = GS_BAN_TYPE,
                                               .id = gs_ban_id(ban->subject, id),
                                               .event_type = ban->banned ? "gs.ban" : "gs.unban",
                                               .member = GS_BAN_MEMBER,
                                               .value = gs_slice_make(value.bytes, value.length)};
    int error = gs_await_decision(request, &decision);
    gs_buffer_close(&value);
    return error;
}

/* It omits the time and the author, so that all shards agree on it. */
static uint64_t digest_of(const struct gs_ban *ban) {
    struct gs_buffer fact = {};
    gs_ban_write(&(struct gs_ban){.subject = ban->subject, .reason = ban->reason, .until_ms = ban->until_ms}, &fact);
    return gs_preview_hash(&fact);
}

/* A conditional request replaces only the ban that its sender has seen, or an equal one. */
static int check_replaced(struct gs_request *request, const struct gs_ban *ban, struct gs_fault *fault) {
    struct gs_ban old;
    if (gs_bans_find(gs_gateway_bans(request->service->gateway), ban->subject, gs_removal_clock_ms(), &request->arena,
                     &old) != 0 ||
        digest_of(&old) == digest_of(ban)) {
        return 0;
    }
    return gs_request_if_none_match(request, "*")
               ? gs_problem_set(&fault->problem, GS_EPRECONDITION, "If-None-Match", "the subject is already banned")
               : gs_preview_check(request, digest_of(&old), fault);
}

/* The banning subject must remain able to lift the ban, so that one mistake cannot lock out all administrators. */
static int check_bannable(const struct gs_request *request, const struct gs_ban *ban, struct gs_fault *fault) {
    if (gs_slice_compare(ban->subject, ban->by) == 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "subject",
                              "is the subject of the requesting token: a subject cannot ban itself");
    }
    if (gs_slice_is(ban->subject, GS_PLAYER_PREFIX) || gs_slice_is(ban->subject, GS_ERASED_ACTOR)) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "subject",
                              "names nobody: use a token's subject, player:SUB or player:PLAYER_ID");
    }
    struct gs_bans *bans = gs_gateway_bans(request->service->gateway);
    if (gs_bans_until(bans, ban->subject) <= ban->at_ms && gs_bans_are_full(bans, ban->at_ms)) {
        return gs_problem_set(&fault->problem, GS_ETOOBIG, NULL, "%d subjects are already banned: lift some bans first",
                              GS_BANS_MAX);
    }
    return 0;
}

int gs_handle_ban_subject(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_ban ban = {.by = request->principal->subject, .at_ms = gs_wall_ms(), .banned = true};
    int error = gs_subject_read(request, &ban.subject, fault);
    error = error != 0 ? error : read_body(request, true, &ban, fault);
    error = error != 0 ? error : check_bannable(request, &ban, fault);
    error = error != 0 ? error : check_replaced(request, &ban, fault);
    if (error == 0) {
        response->status = 200;
        write_ban(&ban, &response->body);
    }
    return error != 0 ? error : decide(request, &ban);
}

static int find(struct gs_request *request, struct gs_ban *ret_ban, struct gs_fault *fault) {
    struct gs_slice subject;
    int error = gs_subject_read(request, &subject, fault);
    if (error != 0) {
        return error;
    }
    struct gs_bans *bans = gs_gateway_bans(request->service->gateway);
    error = gs_bans_find(bans, subject, gs_removal_clock_ms(), &request->arena, ret_ban);
    if (error == GS_ENOTFOUND && gs_actor_is_player(subject)) {
        error = gs_bans_find_by_player_id(bans, subject, gs_removal_clock_ms(), &request->arena, ret_ban);
    }
    if (error == GS_ENOTFOUND) {
        return gs_problem_set(&fault->problem, error, NULL, "the subject is not banned");
    }
    return error != 0 ? gs_fault_set(fault, error) : 0;
}

int gs_handle_unban_subject(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_ban lifting = {.by = request->principal->subject, .at_ms = gs_wall_ms()};
    struct gs_ban ban = {0};
    int error = read_body(request, false, &lifting, fault);
    error = error != 0 ? error : find(request, &ban, fault);
    if (error == 0 && !gs_actor_is_player(ban.subject) && gs_actor_is_player(request->target.segments[1])) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "subject",
                              "is blocked by a ban that also blocks a server with its subject; to lift it, unban %.*s",
                              (int)ban.subject.length, (const char *)ban.subject.bytes);
    }
    error = error != 0 ? error : gs_preview_check(request, digest_of(&ban), fault);
    lifting.subject = ban.subject;
    response->status = 204;
    return error != 0 ? error : decide(request, &lifting);
}

int gs_handle_get_ban(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_ban ban = {0};
    int error = find(request, &ban, fault);
    if (error == 0) {
        ban.reason.length = gs_principal_has(request->principal, GS_SCOPE_AUDIT_READ) ? ban.reason.length : 0;
        response->status = 200;
        gs_preview_tag(request, digest_of(&ban));
        write_ban(&ban, &response->body);
    }
    return error;
}

int gs_handle_list_bans(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    struct gs_buffer *out = &response->body;
    struct gs_ban *bans = NULL;
    char id[GS_BAN_ID_SIZE];
    uint32_t count = 0;
    bool more = false;
    gs_bans_list(gs_gateway_bans(request->service->gateway), gs_query_text(request, "cursor"),
                 (uint32_t)gs_query_uint(request, "limit"), gs_removal_clock_ms(), &request->arena, &bans, &count,
                 &more);
    response->status = 200;
    gs_json_object(out, NULL);
    gs_json_array(out, "items");
    for (uint32_t i = 0; i < count; i++) {
        write_ban(&bans[i], out);
    }
    gs_json_end_array(out);
    if (more) {
        gs_json_slice(out, "next", gs_ban_id(bans[count - 1].subject, id));
    } else {
        gs_json_null(out, "next");
    }
    gs_json_end_object(out);
    return 0;
}
