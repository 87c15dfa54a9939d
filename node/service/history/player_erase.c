/* /players/{player}/erase: erases a player's aggregates and subject, and reports the preview or the progress.
 *
 * An erasure deletes the account, records the lists, erases the aggregates, and erases the subject. Each step leaves
 * what a repeated request needs for the rest. The deletion comes first, because only it can need another region. */
#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/service/handlers.h"
#include "node/service/history/erasure.h"
#include "node/service/history/holdings.h"
#include "node/service/history/subject.h"
#include "node/service/request/subrequest.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include <globalstate/json_document.h>

#include <sodium.h>

enum { KEYS_PER_EVENT = 2000 };

/* The player has the greatest status of any part. */
enum status { COMPLETED, RETAINED, RUNNING, PRESENT, STATUSES };
static const char *const status_names[STATUSES] = {"completed", "retained", "running", "present"};

struct erasing {
    struct gs_holdings holdings;
    struct gs_slice reason;
    uint32_t next; /* the current holding */
    enum status status;
    uint64_t unsealed;
    struct gs_buffer json, value; /* the last response of another route */
};

static void close_erasing(void *state) {
    gs_buffer_close(&((struct erasing *)state)->json);
    gs_buffer_close(&((struct erasing *)state)->value);
}

static bool is_present(const struct gs_player_item *holding) {
    return holding->is_own && !holding->is_erased && (holding->exists || !holding->needs_deletion_only);
}

/* Returns the time of the last recorded erasure with this reason, or with any if `reason` is empty; or 0. */
static uint64_t find_erasure(const struct gs_holdings *holdings, struct gs_slice reason) {
    uint64_t last_ms = 0;
    for (struct gs_items member = gs_items_of(holdings->record); gs_items_next(&member);) {
        const struct gs_slice list = gs_holdings_read_list(member.value);
        const uint64_t at_ms = (uint64_t)gs_item_integer(gs_map_get(list, "at"));
        const bool matches = reason.length == 0 || gs_slice_compare(gs_map_text(list, "reason"), reason) == 0;
        last_ms = matches && at_ms > last_ms ? at_ms : last_ms;
    }
    return last_ms;
}

/* --- the report --- */

/* Adds the progress in `erasing->json` to the player's, and copies the members that describe it. */
static void take_progress(struct erasing *erasing, struct gs_buffer *out) {
    static const char *const copied[] = {"status", "waitsFor", "awaitedRegions", "unsealedEvents", "needsAllShards"};
    erasing->value.length = 0;
    (void)gs_json_parse((const char *)erasing->json.bytes, erasing->json.length, GS_VALUE_DEPTH_MAX, &erasing->value,
                        nullptr);
    const struct gs_slice progress = gs_contents_of(&erasing->value);
    enum status status = COMPLETED;
    while (status < RUNNING && !gs_slice_is(gs_map_text(progress, "status"), status_names[status])) {
        status++;
    }
    erasing->status = status > erasing->status ? status : erasing->status;
    erasing->unsealed += (uint64_t)gs_item_integer(gs_map_get(progress, "unsealedEvents"));
    for (size_t i = 0; i < sizeof copied / sizeof *copied; i++) {
        if (gs_map_get(progress, copied[i]).length > 0) {
            gs_json_value(out, copied[i], gs_map_get(progress, copied[i]));
        }
    }
}

static int end_report(struct gs_request *request, struct gs_response *response, struct gs_fault *) {
    struct erasing *erasing = request->state;
    struct gs_buffer *out = &response->body;
    gs_json_array(out, "erasures");
    for (struct gs_items member = gs_items_of(erasing->holdings.record); gs_items_next(&member);) {
        const struct gs_slice list = gs_holdings_read_list(member.value);
        if (gs_map_get(list, "reason").length > 0) {
            gs_json_object(out, nullptr);
            gs_json_slice(out, "reason", gs_map_text(list, "reason"));
            gs_json_slice(out, "erasedBy", gs_map_text(list, "by"));
            gs_json_time(out, "erasedAt", (uint64_t)gs_item_integer(gs_map_get(list, "at")));
            gs_json_end_object(out);
        }
    }
    gs_json_end_array(out);
    gs_json_text(out, "status", status_names[erasing->status]);
    gs_json_uint(out, "unsealedEvents", erasing->unsealed);
    gs_json_end_object(out);
    response->status = 200;
    return 0;
}

static int report_own(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int report_erased(struct gs_request *request, struct gs_response *response, struct gs_fault *) {
    take_progress(request->state, &response->body);
    gs_json_end_object(&response->body);
    return gs_step_then(request, report_own);
}

static int report_own(struct gs_request *request, struct gs_response *response, struct gs_fault *) {
    struct erasing *erasing = request->state;
    struct gs_buffer *out = &response->body;
    while (erasing->next < erasing->holdings.count) {
        const struct gs_player_item *holding = erasing->holdings.items[erasing->next++];
        if (!holding->is_own) {
            continue;
        }
        gs_holdings_begin_item(holding, out);
        gs_json_text(out, "removal", holding->needs_deletion_only ? "delete" : "erase");
        if (holding->is_named && !holding->needs_deletion_only) {
            gs_json_bool(out, "blocksSignUp", true);
        }
        if (holding->is_erased) {
            const struct gs_subrequest progress = {gs_handle_get_erasure, .names = {holding->type, holding->id}};
            return gs_await_subrequest(request, &progress, &erasing->json, report_erased);
        }
        erasing->status = is_present(holding) ? PRESENT : erasing->status;
        gs_json_text(out, "status", status_names[is_present(holding) ? PRESENT : COMPLETED]);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    return gs_step_then(request, end_report);
}

static int begin_report(struct gs_request *request, struct gs_response *response, struct gs_fault *) {
    struct erasing *erasing = request->state;
    const enum gs_subject_erasure subject = gs_subject_erasure_status(request, erasing->holdings.subject);
    erasing->status = find_erasure(&erasing->holdings, (struct gs_slice){}) == 0 ? PRESENT
                      : subject == GS_SUBJECT_ERASURE_COMPLETED                  ? COMPLETED
                                                                                 : RUNNING;
    gs_json_object(&response->body, nullptr);
    gs_holdings_write(request, &erasing->holdings, &response->body);
    gs_json_array(&response->body, "own");
    return gs_step_then(request, report_own);
}

int gs_handle_get_player_erasure(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct erasing *erasing = gs_step_state(request, sizeof *erasing, close_erasing);
    return gs_await_holdings(request, &erasing->holdings, begin_report);
}

/* --- the erasure --- */

static int erase_next(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct erasing *erasing = request->state;
    while (erasing->next < erasing->holdings.count) {
        const struct gs_player_item *holding = erasing->holdings.items[erasing->next++];
        if (is_present(holding) && !holding->needs_deletion_only) {
            const struct gs_subrequest erasure = {gs_handle_erase_state, .names = {holding->type, holding->id}};
            return gs_await_subrequest(request, &erasure, &erasing->json, erase_next);
        }
    }
    gs_step_push(request, gs_handle_get_player_erasure);
    return gs_await_subject_erasure(request, erasing->holdings.subject);
}

static int check_writes(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    const struct gs_command *command = gs_step_result(request);
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < command->request.write.count; i++) {
        error = gs_write_result_fault(request, &command->result.write.items[i], fault);
    }
    return error;
}

/* Appends the unrecorded keys of one kind among the holdings from `first` on. Returns their number. */
static uint32_t write_keys(const struct gs_holdings *holdings, uint32_t first, bool are_own, struct gs_buffer *out) {
    uint32_t count = 0;
    gs_json_array(out, are_own ? "own" : "shared");
    for (uint32_t i = first; i < holdings->count && i < first + KEYS_PER_EVENT; i++) {
        if (holdings->items[i]->is_own == are_own && !holdings->items[i]->is_recorded) {
            gs_json_slice(out, nullptr, holdings->items[i]->entry.key);
            count++;
        }
    }
    gs_json_end_array(out);
    return count;
}

/* The first event already hides the subject, so all events are one atomic batch. Each register has a random name, so
 * that concurrent erasures keep both lists. */
static int record_lists(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct erasing *erasing = request->state;
    const struct gs_holdings *holdings = &erasing->holdings;
    struct gs_command *command = gs_step_command(request, GS_COMMAND_WRITE);
    struct gs_write *writes = gs_arena_alloc(&command->arena, (holdings->count / KEYS_PER_EVENT + 1) * sizeof *writes);
    uint32_t count = 0;
    for (uint32_t first = 0; first <= holdings->count; first += KEYS_PER_EVENT) {
        struct gs_buffer *json = &erasing->json;
        const bool has_reason = first == 0 && find_erasure(holdings, erasing->reason) == 0;
        json->length = erasing->value.length = 0;
        gs_buffer_text(json, "[{");
        if (has_reason) {
            gs_json_uint(json, "at", gs_wall_ms());
            gs_json_slice(json, "by", request->principal->subject);
            gs_json_slice(json, "reason", erasing->reason);
        }
        const uint32_t own_count = write_keys(holdings, first, true, json);
        if (own_count + write_keys(holdings, first, false, json) == 0 && !has_reason) {
            continue;
        }
        gs_buffer_text(json, "}]");
        (void)gs_json_parse((const char *)json->bytes, json->length, GS_VALUE_DEPTH_MAX, &erasing->value, nullptr);
        struct {
            struct gs_write_change change;
            struct gs_op op;
            struct gs_slice member;
            uint8_t random[8];
            char name[17];
        } *parts = gs_arena_alloc(&command->arena, sizeof *parts);
        randombytes_buf(parts->random, sizeof parts->random);
        parts->member =
            gs_text_slice(sodium_bin2hex(parts->name, sizeof parts->name, parts->random, sizeof parts->random));
        parts->op =
            (struct gs_op){.kind = GS_OP_SET,
                           .path = {.depth = 1, .names = &parts->member},
                           .value = {gs_arena_copy(&command->arena, erasing->value.bytes, erasing->value.length),
                                     erasing->value.length}};
        parts->change = (struct gs_write_change){gs_text_slice(GS_ERASED_SUBJECT_TYPE),
                                                 gs_player_id(&holdings->player),
                                                 GS_WRITE_OPS,
                                                 &parts->op,
                                                 .op_count = 1,
                                                 .prefix = ""};
        writes[count++] = (struct gs_write){gs_text_slice("gs.erase_player"), request->principal->subject,
                                            .internal = true, .change_count = 1, .changes = &parts->change};
    }
    erasing->next = 0;
    command->request.write = (struct gs_write_request){.writes = writes, .count = count, .atomic = count > 1};
    gs_step_push(request, erase_next);
    return count > 0 ? gs_await_write(request, command, check_writes) : 0;
}

static int delete_next(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct erasing *erasing = request->state;
    while (erasing->next < erasing->holdings.count) {
        const struct gs_player_item *holding = erasing->holdings.items[erasing->next++];
        if (is_present(holding) && holding->needs_deletion_only) {
            struct gs_command *command = gs_step_command(request, GS_COMMAND_WRITE);
            const struct gs_write_change change = {holding->type, holding->id, GS_WRITE_DELETE, .prefix = ""};
            const struct gs_write write = {gs_text_slice("state.delete"), request->principal->subject,
                                           .change_count = 1,
                                           .changes = gs_arena_copy(&command->arena, &change, sizeof change)};
            command->request.write.writes = gs_arena_copy(&command->arena, &write, sizeof write);
            command->request.write.count = 1;
            gs_step_push(request, delete_next);
            return gs_await_write(request, command, check_writes);
        }
    }
    return gs_step_then(request, record_lists);
}

/* A late repetition must not erase a player who has signed up again. */
static int check_repetition(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    const struct erasing *erasing = request->state;
    const uint64_t erased_ms = find_erasure(&erasing->holdings, erasing->reason);
    for (uint32_t i = 0; erased_ms > 0 && i < erasing->holdings.count; i++) {
        const struct gs_player_item *holding = erasing->holdings.items[i];
        if (is_present(holding) && (!holding->is_recorded || holding->needs_deletion_only) &&
            holding->updated_ms > erased_ms) {
            return gs_problem_set(
                &fault->problem, GS_EINVAL, "/reason",
                "belongs to an earlier erasure, after which the player has got the aggregate %.*s; to "
                "erase the player again, give another reason",
                (int)holding->entry.key.length, (const char *)holding->entry.key.bytes);
        }
    }
    return gs_step_then(request, delete_next);
}

int gs_handle_erase_player(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    struct erasing *erasing = gs_step_state(request, sizeof *erasing, close_erasing);
    const int error = gs_erasure_read_reason(request, &erasing->reason, fault);
    return error != 0 ? error : gs_await_holdings(request, &erasing->holdings, check_repetition);
}
