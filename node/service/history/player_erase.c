/* /players/{player}/erase: erases a player's aggregates and subject, and reports the preview or the progress.
 *
 * An erasure deletes the account, records the lists, erases the aggregates, and erases the subject. Each step leaves
 * what a repeated request needs for the rest. The deletion comes first, because only it can need another region. */
#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/model/erasure.h"
#include "node/service/admin/decision.h"
#include "node/service/handlers.h"
#include "node/service/history/erasure.h"
#include "node/service/history/holdings.h"
#include "node/service/history/subject.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdio.h>

/* The player has the greatest status of any part. */
enum status { COMPLETED, RETAINED, RUNNING, PRESENT };
static const char *const status_names[] = {"completed", "retained", "running", "present"};

struct erasing {
    struct gs_holdings holdings;
    struct gs_slice reason;
    uint32_t next;   /* the current holding */
    char member[17]; /* random, so that concurrent erasures keep both lists */
};

static bool is_present(const struct gs_player_item *holding) {
    return holding->is_own && !holding->is_erased && (holding->exists || !holding->needs_deletion_only);
}

/* Covers what an erasure would remove. */
static uint64_t digest_of(const struct gs_holdings *holdings) {
    struct gs_buffer fact = {};
    for (uint32_t i = 0; i < holdings->count; i++) {
        if (is_present(holdings->items[i])) {
            gs_json_slice(&fact, holdings->items[i]->needs_deletion_only ? "delete" : "erase",
                          holdings->items[i]->entry.key);
        }
    }
    return gs_preview_hash(&fact);
}

/* --- the report --- */

static enum status write_own(const struct gs_player_item *holding, const struct gs_erasure_progress *progress,
                             struct gs_buffer *out) {
    const enum status status = is_present(holding)             ? PRESENT
                               : !progress->is_finished        ? RUNNING
                               : progress->unsealed_events > 0 ? RETAINED
                                                               : COMPLETED;
    gs_holdings_begin_item(holding, out);
    gs_json_text(out, "removal", holding->needs_deletion_only ? "delete" : "erase");
    gs_json_bool(out, "blocksSignUp", holding->is_named && !holding->needs_deletion_only);
    gs_json_text(out, "status", status_names[status]);
    gs_json_end_object(out);
    return status;
}

static void write_erasures(const struct gs_holdings *holdings, struct gs_buffer *out) {
    gs_json_array(out, "erasures");
    for (struct gs_items member = gs_items_of(holdings->record); gs_items_next(&member);) {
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
}

/* A disk step. */
static int report(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_holdings *holdings = request->state;
    struct gs_buffer *out = &response->body;
    const enum gs_subject_erasure subject = gs_subject_erasure_status(request, holdings->subject);
    enum status status = subject == GS_SUBJECT_NOT_ERASED || holdings->has_visible_events ? PRESENT
                         : subject == GS_SUBJECT_ERASURE_COMPLETED                        ? COMPLETED
                                                                                          : RUNNING;
    uint64_t unsealed = 0;
    int error = 0;
    gs_json_object(out, nullptr);
    gs_holdings_write(request, holdings, out);
    write_erasures(holdings, out);
    gs_json_array(out, "own");
    for (uint32_t i = 0; error == 0 && i < holdings->count; i++) {
        const struct gs_player_item *holding = holdings->items[i];
        struct gs_erasure_progress progress = {.is_finished = !holding->is_erased};
        if (holding->is_own) {
            error = holding->is_erased
                        ? gs_request_erasure_progress(request, holding->type, holding->id, &progress, fault)
                        : 0;
            const enum status own = write_own(holding, &progress, out);
            status = own > status ? own : status;
            unsealed += progress.unsealed_events;
        }
    }
    gs_json_end_array(out);
    gs_json_text(out, "status", status_names[status]);
    gs_json_uint(out, "unsealedEvents", unsealed);
    gs_json_bool(out, "wasSplit", gs_gateway_is_successor(request->service->gateway));
    gs_json_end_object(out);
    gs_preview_tag(request, digest_of(holdings));
    response->status = 200;
    return error;
}

static int await_report(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    return gs_await_disk(request, report);
}

int gs_handle_get_player_erasure(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    return gs_await_holdings(request, gs_step_state(request, sizeof(struct gs_holdings), nullptr), await_report);
}

/* --- the erasure --- */

/* Returns the time of the recorded erasure that has the request's reason, or 0. */
static uint64_t find_erasure(const struct erasing *erasing) {
    for (struct gs_items member = gs_items_of(erasing->holdings.record); gs_items_next(&member);) {
        const struct gs_slice list = gs_holdings_read_list(member.value);
        if (gs_slice_compare(gs_map_text(list, "reason"), erasing->reason) == 0) {
            return (uint64_t)gs_item_integer(gs_map_get(list, "at"));
        }
    }
    return 0;
}

static int check_write(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    return gs_write_result_fault(request, &gs_step_result(request)->result.write.items[0], fault);
}

/* Deletes or erases one aggregate. */
static int await_removal(struct gs_request *request, const struct gs_player_item *holding, gs_step_fn next) {
    const struct erasing *erasing = request->state;
    const struct gs_slice by = request->principal->subject;
    struct gs_command *command = gs_step_command(request, GS_COMMAND_WRITE);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    if (holding->needs_deletion_only) {
        const struct gs_write_change change = {holding->type, holding->id, GS_WRITE_DELETE, .prefix = ""};
        *write = (struct gs_write){gs_text_slice("state.delete"), by, .change_count = 1,
                                   .changes = gs_arena_copy(&command->arena, &change, sizeof change)};
    } else {
        const struct gs_erasure_record record = {
            .type = holding->type, .id = holding->id, .reason = erasing->reason, .by = by, .at_ms = gs_wall_ms()};
        gs_erasure_write(&record, &command->arena, write);
    }
    command->request.write = (struct gs_write_request){.writes = write, .count = 1};
    gs_step_push(request, next);
    return gs_await_write(request, command, check_write);
}

static int erase_next(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct erasing *erasing = request->state;
    while (erasing->next < erasing->holdings.count) {
        const struct gs_player_item *holding = erasing->holdings.items[erasing->next++];
        if (is_present(holding) && !holding->needs_deletion_only) {
            return await_removal(request, holding, erase_next);
        }
    }
    gs_step_push(request, gs_handle_get_player_erasure);
    return gs_await_subject_erasure(request, erasing->holdings.subject);
}

static void write_new_keys(const struct gs_holdings *holdings, bool are_own, struct gs_buffer *out) {
    gs_json_array(out, are_own ? "own" : "shared");
    for (uint32_t i = 0; i < holdings->count; i++) {
        if (holdings->items[i]->is_own == are_own && !holdings->items[i]->is_recorded) {
            gs_json_slice(out, nullptr, holdings->items[i]->entry.key);
        }
    }
    gs_json_end_array(out);
}

/* This event already hides the subject, so it must have the whole lists. */
static int record_lists(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct erasing *erasing = request->state;
    struct gs_buffer json = {};
    struct gs_buffer value = {};
    gs_buffer_text(&json, "[{");
    if (find_erasure(erasing) == 0) {
        gs_json_uint(&json, "at", gs_wall_ms());
        gs_json_slice(&json, "by", request->principal->subject);
        gs_json_slice(&json, "reason", erasing->reason);
    }
    write_new_keys(&erasing->holdings, true, &json);
    write_new_keys(&erasing->holdings, false, &json);
    gs_buffer_text(&json, "}]");
    const int error = gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX, &value, nullptr);
    GS_ASSERT(error == 0); /* an empty value would delete the record */
    (void)snprintf(erasing->member, sizeof erasing->member, "%08x%08x", randombytes_random(), randombytes_random());
    const struct gs_admin_decision decision = {GS_ERASED_SUBJECT_TYPE, gs_player_id(&erasing->holdings.player),
                                               "gs.erase_player", erasing->member, .value = gs_contents_of(&value)};
    erasing->next = 0;
    gs_step_push(request, erase_next);
    const int result = gs_await_decision(request, &decision);
    gs_buffer_close(&json);
    gs_buffer_close(&value);
    return result;
}

static int delete_next(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct erasing *erasing = request->state;
    while (erasing->next < erasing->holdings.count) {
        const struct gs_player_item *holding = erasing->holdings.items[erasing->next++];
        if (is_present(holding) && holding->needs_deletion_only) {
            return await_removal(request, holding, delete_next);
        }
    }
    return gs_step_then(request, record_lists);
}

/* A late repetition must not erase a player who has signed up again. */
static int check_repetition(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    const struct erasing *erasing = request->state;
    const uint64_t erased_ms = find_erasure(erasing);
    for (uint32_t i = 0; erased_ms > 0 && i < erasing->holdings.count; i++) {
        const struct gs_player_item *holding = erasing->holdings.items[i];
        if (is_present(holding) && (!holding->is_recorded || holding->needs_deletion_only) &&
            holding->updated_ms > erased_ms) {
            return gs_problem_set(&fault->problem, GS_EINVAL, "/reason",
                                  "belongs to an earlier erasure, after which the player has got the aggregate %.*s; "
                                  "to erase the player again, give another reason",
                                  (int)holding->entry.key.length, (const char *)holding->entry.key.bytes);
        }
    }
    const int error = erased_ms > 0 ? 0 : gs_preview_check(request, digest_of(&erasing->holdings), fault);
    return error != 0 ? error : gs_step_then(request, delete_next);
}

int gs_handle_erase_player(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    struct erasing *erasing = gs_step_state(request, sizeof *erasing, nullptr);
    const int error = gs_erasure_read_reason(request, &erasing->reason, fault);
    return error != 0 ? error : gs_await_holdings(request, &erasing->holdings, check_repetition);
}
