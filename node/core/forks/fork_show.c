/* Forks, for people: where the histories part, which one is here, who waits, what was decided, what is imported. */
#include "node/base/assertion.h"
#include "node/core/closing/dismissal.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/fork_point.h"
#include "node/core/forks/forks.h"
#include "node/core/forks/private.h"
#include "node/core/forks/removed_events.h"
#include "node/core/log/base.h"
#include "node/core/lost/lost_copies.h"
#include "node/core/lost/repeat.h"
#include "node/core/merge/lost_writes.h"
#include "node/core/origins/merged.h"
#include "node/core/origins/registry.h"
#include "node/core/receive/causal.h"
#include "node/core/replica.h"
#include "node/core/show/erased_subjects.h"
#include "node/core/show/report.h"
#include "node/core/state/erasure.h"
#include "node/core/state/idempotency.h"
#include "node/model/actor.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

/* Until the batch at the fork point has been read from the log, only the hashes of the recent batches are known. */
static bool is_here(const struct gs_core *core, const struct gs_origin_state *origin,
                    const struct gs_batch_head *branch) {
    const uint64_t last_seq = gs_batch_last_seq(branch);
    return gs_vector_seq(&core->log.stored, &origin->origin) >= branch->first_seq &&
           (origin->has_here ? memcmp(&origin->here, &branch->hash, sizeof origin->here) == 0
                             : origin->located && !gs_registry_is_too_old(origin, last_seq) &&
                                   gs_registry_check_end(origin, last_seq, &branch->hash) == 0);
}

/* An operator decides by which branch is here, so a fork is not shown as located while the log is yet to tell that. */
static bool is_located(const struct gs_core *core, const struct gs_origin_state *origin,
                       const struct gs_batch_head heads[2]) {
    const bool is_in_log = gs_vector_seq(gs_base_heads(core), &origin->origin) < heads[0].first_seq &&
                           heads[0].first_seq <= gs_vector_seq(&core->log.stored, &origin->origin);
    const bool awaits_read = origin->forked && !origin->has_here && is_in_log;
    return origin->located && (!awaits_read || is_here(core, origin, &heads[0]) || is_here(core, origin, &heads[1]));
}

static void report_branches(struct gs_report *report, const struct gs_origin_state *origin,
                            struct gs_fork_report *fork) {
    struct gs_message message;
    struct gs_batch_head heads[2];
    if (!gs_forks_read_proof(origin, &message, heads)) {
        return;
    }
    fork->is_located = is_located(report->core, origin, heads);
    fork->branch_count = 2;
    for (int i = 0; i < 2; i++) {
        bool here = is_here(report->core, origin, &heads[i]);
        bool has_holder = !here && (origin->has_here || is_here(report->core, origin, &heads[1 - i])) &&
                          origin->other_holder[0] != '\0';
        fork->branches[i] = (struct gs_fork_branch){
            .hash = heads[i].hash,
            .first_seq = heads[i].first_seq,
            .last_seq = gs_batch_last_seq(&heads[i]),
            .events_here = here ? fork->applied_seq - heads[i].first_seq + 1 : 0,
            .is_here = here,
            .is_alone = here && gs_fork_has_one_history(report->core, origin),
            .held_by = gs_report_text(report, has_holder ? origin->other_holder : NULL),
        };
    }
    gs_message_close(&message);
}

static void report_waiters(struct gs_report *report, struct gs_fork_report *fork) {
    const struct gs_core *core = report->core;
    fork->waiters = gs_report_array(report, core->origins.count, sizeof *fork->waiters);
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (origin->waiting == NULL || !gs_origin_equal(&origin->waiting->blocker.origin, &fork->origin)) {
            continue;
        }
        struct gs_fork_waiter *waiter = &fork->waiters[fork->waiter_count++];
        waiter->region = gs_report_origin(report, &origin->origin);
        waiter->bytes = origin->waiting_bytes;
        for (const struct gs_waiting *waiting = origin->waiting; waiting != NULL; waiting = waiting->next) {
            waiter->batches++;
        }
    }
}

static enum gs_fork_state state_of(const struct gs_origin_state *origin, const struct gs_decision *decision) {
    if (decision == NULL) {
        return GS_FORK_UNDECIDED;
    }
    switch (decision->state) {
    case GS_DECISION_OPEN:
    case GS_DECISION_CUT:
        return GS_FORK_FOLLOWING;
    case GS_DECISION_UNFIT:
        return GS_FORK_UNFIT;
    default:
        return origin != NULL && origin->forked ? GS_FORK_FORKED_AGAIN : GS_FORK_DECIDED;
    }
}

static void report_decisions(struct gs_report *report, const struct gs_decision *decision,
                             struct gs_fork_report *fork) {
    fork->is_agreed = decision->keeps;
    fork->decisions = gs_report_array(report, decision->count, sizeof *fork->decisions);
    for (uint32_t i = 0; i < decision->count; i++) {
        const struct gs_decided *decided = &decision->decided[i];
        const char *importer = decided->verdict.importer;
        fork->decisions[fork->decision_count++] = (struct gs_fork_decision_report){
            .point_seq = decided->verdict.seq,
            .keep = decided->verdict.keep,
            .importer = gs_report_text(report, importer[0] != '\0' ? importer : NULL),
            .region = gs_report_origin(report, &decided->by),
            .clock = decided->clock,
        };
    }
}

static struct gs_fork_report report_fork(struct gs_report *report, const gs_origin *of) {
    const struct gs_origin_state *origin = gs_registry_find(report->core, of);
    const struct gs_decision *decision = gs_decision_find(report->core, of);
    struct gs_fork_report fork = {.origin = *of,
                                  .region = gs_report_origin(report, of),
                                  .state = state_of(origin, decision),
                                  .applied_seq = gs_vector_seq(&report->core->log.stored, of)};
    if (origin != NULL) {
        report_branches(report, origin, &fork);
    }
    report_waiters(report, &fork);
    if (decision != NULL) {
        report_decisions(report, decision, &fork);
    }
    return fork;
}

/* The actor and the changes of an event are not returned if the actor or one of the aggregates is erased. */
static bool changes_erased(const struct gs_core *core, const struct gs_event *event) {
    bool erased = gs_core_hides_actor(core, event->actor, event->clock);
    for (uint32_t i = 0; !erased && i < event->change_count; i++) {
        erased = gs_erasure_has(core, event->changes[i].aggregate_type, event->changes[i].aggregate_id);
    }
    return erased;
}

struct listing {
    struct gs_report *report;
    const struct gs_forks_request *request;
    struct gs_forks_result *result;
    const uint8_t *decoded; /* the record of `head` and `events`, and of which `batch` is a copy unless it is empty */
    struct gs_arena arena;
    struct gs_batch_head head;
    struct gs_event *events;
    struct gs_slice batch;
};

static const struct gs_event *find_event(struct listing *listing, struct gs_slice bytes, uint32_t index) {
    struct gs_record record;
    if (bytes.bytes != listing->decoded) {
        gs_arena_close(&listing->arena);
        listing->batch = (struct gs_slice){0};
        const bool is_valid = gs_record_parse(bytes, &record) == 0 &&
                              gs_batch_read_head(record.batch.bytes, record.batch.length, &listing->head) == 0 &&
                              gs_batch_decode(&listing->head, &listing->arena, &listing->events) == 0 &&
                              gs_record_attach(&record, listing->events, listing->head.count) == 0;
        listing->decoded = is_valid ? bytes.bytes : NULL;
    }
    return listing->decoded != NULL ? &listing->events[index] : NULL;
}

/* True if another event has the same idempotency key. A retired region's lost events are still in its log. The
 * lookup waits for the disk, because it would otherwise miss an old key whose index is not in the page cache. */
static bool is_retried(struct listing *listing, const struct gs_event *event) {
    const struct gs_idempotency_entry *entry = NULL;
    (void)gs_idempotency_search(listing->report->core, &event->idempotency, &listing->arena, &entry);
    return entry != NULL && !gs_origin_equal(&entry->origin, &listing->head.origin);
}

static bool is_or_unset(struct gs_slice wanted, struct gs_slice name) {
    return wanted.length == 0 || gs_slice_compare(wanted, name) == 0;
}

/* A search must not reveal what the entry of an erased event hides. */
static bool matches(const struct gs_core *core, const struct gs_forks_request *request, const struct gs_event *event) {
    if (request->has_key && memcmp(event->idempotency.key, request->key, sizeof request->key) != 0) {
        return false;
    }
    if (!gs_forks_request_has_filter(request)) {
        return true;
    }
    bool has_aggregate = false;
    for (uint32_t i = 0; !has_aggregate && i < event->change_count; i++) {
        has_aggregate = is_or_unset(request->aggregate_type, event->changes[i].aggregate_type) &&
                        is_or_unset(request->aggregate_id, event->changes[i].aggregate_id);
    }
    return has_aggregate && !changes_erased(core, event) &&
           (request->subject.length == 0 ||
            (gs_actor_owns_event(event->actor, event->detached, request->subject) && !gs_core_hides_data(core, event)));
}

/* `item` is NULL for a record of the log, whose copy in memory misses later erasures. `detail` is NULL for a write that
 * a suspension lost. */
static void list_rejection(struct listing *listing, struct gs_slice bytes, uint32_t index, const char *detail,
                           const struct gs_import_item *item) {
    struct gs_report *report = listing->report;
    const struct gs_forks_request *request = listing->request;
    struct gs_forks_result *result = listing->result;
    const bool is_in_page = result->rejection_total >= request->offset && result->rejections != NULL &&
                            result->rejection_count < GS_IMPORT_REFUSED_MAX;
    const bool searches = request->has_key || gs_forks_request_has_filter(request);
    const struct gs_event *event = is_in_page || searches ? find_event(listing, bytes, index) : NULL;
    if (searches && (event == NULL || !matches(report->core, request, event))) {
        return;
    }
    result->rejection_total++;
    if (!is_in_page || event == NULL) {
        return;
    }
    const bool must_copy = request->with_changes && listing->batch.length == 0;
    listing->batch = must_copy ? gs_report_slice(report, bytes) : listing->batch;
    struct gs_head id = {.origin = listing->head.origin, .seq = event->seq};
    /* A second return can list the copy that an interrupted one has made. */
    gs_merged_find_original(report->core, &id.origin, &id.seq);
    result->rejections[result->rejection_count++] = (struct gs_import_rejection){
        .region = gs_report_origin(report, &id.origin),
        .origin = id.origin,
        .seq = id.seq,
        .is_retried = event->idempotency.present && is_retried(listing, event),
        .is_pending = item != NULL && !gs_import_is_only_listed(item),
        .is_copy = item != NULL && report->core->import->notes[item->note].is_copy,
        .shows_data = item != NULL && !gs_core_hides_data(report->core, event),
        .detail = gs_report_text(report, detail != NULL ? detail : gs_lost_write_explain(report->core, event)),
        .batch = changes_erased(report->core, event) ? (struct gs_slice){0} : listing->batch,
        .event = index,
    };
}

static void report_imports(struct gs_report *report, const struct gs_forks_request *request,
                           struct gs_forks_result *result) {
    const struct gs_import *import = report->core->import;
    struct listing listing = {.report = report, .request = request, .result = result};
    uint32_t lost_count = 0;
    const struct gs_dismissed_event *lost = gs_dismissal_events(report->core, &lost_count);
    const uint32_t count = import->item_count + lost_count;
    result->imports_written = import->done;
    result->imports_waiting = gs_import_waiting(import);
    result->rejections = gs_report_array(report, count < GS_IMPORT_REFUSED_MAX ? count : GS_IMPORT_REFUSED_MAX,
                                         sizeof *result->rejections);
    for (uint32_t i = 0; i < import->item_count; i++) {
        const struct gs_import_item *item = &import->items[i];
        const struct gs_import_note *note = &import->notes[item->note];
        if (!item->done && item->error != 0 && (request->with_copies || !note->is_copy)) {
            const struct gs_buffer *bytes = &note->records[item->record];
            list_rejection(&listing, gs_slice_make(bytes->bytes, bytes->length), item->event,
                           note->is_copy ? "the event was lost in a suspension, and its region did not merge it"
                           : item->detail != NULL || note->is_suspension ? item->detail
                                                                         : gs_error_message(item->error),
                           item);
        }
    }
    for (uint32_t i = 0; i < lost_count; i++) {
        list_rejection(&listing, lost[i].record, lost[i].index, gs_error_message(GS_ERETIRED), NULL);
    }
    gs_arena_close(&listing.arena);
}

static bool has_event_id(const struct gs_core *core, const struct gs_import_item *item, struct gs_slice wanted) {
    struct gs_head id = {.origin = item->origin, .seq = item->seq};
    char origin[2 * GS_ORIGIN_SIZE + 1];
    char text[sizeof origin + sizeof "-18446744073709551615"];
    gs_merged_find_original(core, &id.origin, &id.seq);
    snprintf(text, sizeof text, "%s-%llu", sodium_bin2hex(origin, sizeof origin, id.origin.bytes, GS_ORIGIN_SIZE),
             (unsigned long long)id.seq);
    return gs_slice_is(wanted, text);
}

static int plan_repeat(struct gs_core *core, struct gs_command *command) {
    const struct gs_forks_request *request = &command->request.forks;
    struct gs_import *import = core->import;
    struct listing listing = {0};
    uint64_t index = request->offset;
    gs_lost_copies_settle(core, &request->settled);
    for (; index < import->item_count; index++) {
        const struct gs_import_item *item = &import->items[index];
        const struct gs_buffer *record = &import->notes[item->note].records[item->record];
        if (item->done || !gs_import_is_only_listed(item) ||
            (request->event_id.length > 0 && !has_event_id(core, item, request->event_id))) {
            continue;
        }
        const struct gs_event *event = find_event(&listing, gs_slice_make(record->bytes, record->length), item->event);
        if (event == NULL || matches(core, request, event)) {
            break;
        }
    }
    gs_arena_close(&listing.arena);
    command->result.forks = (struct gs_forks_result){0};
    if (index < import->item_count) {
        return gs_repeat_plan(core, (uint32_t)index, &command->arena, &command->result.forks.repeat);
    }
    gs_lost_copies_save(core);
    return 0; /* the operator has finished */
}

static bool is_shown(const struct gs_core *core, const struct gs_origin_state *origin) {
    return origin->forked || gs_decision_find(core, &origin->origin) != NULL;
}

static void answer_all(const struct gs_core *core, struct gs_command *command) {
    struct gs_report report = {.core = core, .arena = &command->arena};
    struct gs_forks_result *result = &command->result.forks;
    *result = (struct gs_forks_result){
        .items = gs_report_array(&report, (size_t)core->origins.count + core->decisions->count, sizeof *result->items)};
    for (uint32_t i = 0; i < core->origins.count; i++) {
        if (is_shown(core, core->origins.list[i])) {
            result->items[result->count++] = report_fork(&report, &core->origins.list[i]->origin);
        }
    }
    for (uint32_t i = 0; i < core->decisions->count; i++) {
        if (gs_registry_find(core, &core->decisions->list[i].origin) == NULL) {
            result->items[result->count++] = report_fork(&report, &core->decisions->list[i].origin);
        }
    }
    report_imports(&report, &command->request.forks, result);
}

static void make_choice(const struct gs_core *core, const struct gs_origin_state *origin, struct gs_command *command) {
    struct gs_message message;
    struct gs_batch_head heads[2];
    struct gs_fork_choice *choice = gs_arena_alloc(&command->arena, sizeof *choice);
    *choice = (struct gs_fork_choice){.decided = gs_decision_find(core, &origin->origin) != NULL};
    if (gs_forks_read_proof(origin, &message, heads)) {
        for (int i = 0; i < 2; i++) {
            choice->branches[i] = heads[i].hash;
            choice->here[i] = is_here(core, origin, &heads[i]);
        }
        int ours = choice->here[1] ? 1 : 0; /* once it is located, both begin at the point */
        choice->located = is_located(core, origin, heads);
        choice->alone = choice->here[ours] && gs_fork_has_one_history(core, origin);
        choice->seq = heads[ours].first_seq - 1;
        choice->point = heads[ours].prev_hash;
        gs_message_close(&message);
    }
    memcpy(choice->other_holder, origin->other_holder, sizeof choice->other_holder);
    const struct gs_trust_entry *self = gs_trust_find_key(core->config.trust, &core->config.keys.public_key);
    memcpy(choice->region, self != NULL ? self->region : "", self != NULL ? sizeof choice->region : 1);
    char importer[GS_REGION_NAME_MAX + 1] = "";
    if (command->request.forks.importer.length > 0 && command->request.forks.importer.length < sizeof importer) {
        memcpy(importer, command->request.forks.importer.bytes, command->request.forks.importer.length);
    }
    choice->importer_known = gs_trust_find_region(core->config.trust, importer) != NULL;
    command->result.forks.choice = choice;
}

static int answer_one(const struct gs_core *core, struct gs_command *command) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        char id[2 * GS_ORIGIN_SIZE + 1];
        sodium_bin2hex(id, sizeof id, origin->origin.bytes, GS_ORIGIN_SIZE);
        if (is_shown(core, origin) &&
            gs_slice_compare(command->request.forks.id, gs_slice_make(id, sizeof id - 1)) == 0) {
            struct gs_report report = {.core = core, .arena = &command->arena};
            const struct gs_fork_report fork = report_fork(&report, &origin->origin);
            command->result.forks.items = gs_arena_copy(&command->arena, &fork, sizeof fork);
            command->result.forks.count = 1;
            make_choice(core, origin, command);
            return 0;
        }
    }
    return GS_ENOTFOUND;
}

void gs_forks_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_FORKS);
    const struct gs_forks_request *request = &command->request.forks;
    command->error = 0;
    if (request->dismissed_seq > 0) {
        gs_lost_copies_dismiss(core, request->id, request->dismissed_seq);
    } else if (request->plans_repeat) {
        command->error = plan_repeat(core, command);
    } else if (request->id.length > 0) {
        command->error = answer_one(core, command);
    } else {
        answer_all(core, command);
    }
    gs_update_answer(update, command);
}
