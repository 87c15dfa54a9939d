/* GET /forks and GET /forks/{origin}. */
#include "node/model/render/render.h"

#include "node/base/secret_types.h"
#include "node/model/render/event_changes.h"

#include <globalstate/json_document.h>
#include <globalstate/once.h>
#include <globalstate/timers.h>

static void write_branches(const struct gs_fork_report *fork, struct gs_buffer *out) {
    gs_json_array(out, "branches");
    for (uint32_t i = 0; i < fork->branch_count; i++) {
        const struct gs_fork_branch *branch = &fork->branches[i];
        gs_json_object(out, NULL);
        gs_json_hex(out, "hash", branch->hash.bytes, GS_HASH_SIZE);
        gs_json_uint(out, "firstSeq", branch->first_seq);
        gs_json_uint(out, "lastSeq", branch->last_seq);
        gs_json_bool(out, "here", branch->is_here);
        gs_json_uint(out, "eventsHere", branch->events_here);
        if (branch->is_alone) {
            gs_json_bool(out, "alone", true);
        }
        if (branch->held_by != NULL) {
            gs_json_text(out, "heldBy", branch->held_by);
        }
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
}

static void write_decisions(const struct gs_fork_report *fork, struct gs_buffer *out) {
    gs_json_bool(out, "agreed", fork->is_agreed);
    gs_json_array(out, "decisions");
    for (uint32_t i = 0; i < fork->decision_count; i++) {
        const struct gs_fork_decision_report *decision = &fork->decisions[i];
        gs_json_object(out, NULL);
        gs_json_uint(out, "pointSeq", decision->point_seq);
        gs_json_hex(out, "keep", decision->keep.bytes, GS_HASH_SIZE);
        gs_json_text(out, "others", decision->importer != NULL ? "import" : "drop");
        if (decision->importer != NULL) {
            gs_json_text(out, "importer", decision->importer);
        }
        gs_json_text(out, "region", decision->region.text);
        gs_json_clock(out, "decidedAt", decision->clock);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
}

static void write_fork(const struct gs_fork_report *fork, struct gs_buffer *out) {
    static const char *const states[] = {[GS_FORK_UNDECIDED] = "undecided",
                                         [GS_FORK_FOLLOWING] = "following",
                                         [GS_FORK_UNFIT] = "unfit",
                                         [GS_FORK_FORKED_AGAIN] = "forked_again",
                                         [GS_FORK_DECIDED] = "decided"};
    gs_json_object(out, NULL);
    gs_json_hex(out, "origin", fork->origin.bytes, GS_ORIGIN_SIZE);
    gs_json_text(out, "region", fork->region.text);
    gs_json_text(out, "state", states[fork->state]);
    gs_json_uint(out, "appliedSeq", fork->applied_seq);
    gs_json_bool(out, "located", fork->is_located);
    if (fork->is_located) {
        gs_json_uint(out, "pointSeq", fork->branches[0].first_seq - 1);
    }
    write_branches(fork, out);
    gs_json_array(out, "waiting");
    for (uint32_t i = 0; i < fork->waiter_count; i++) {
        gs_json_object(out, NULL);
        gs_json_text(out, "region", fork->waiters[i].region.text);
        gs_json_uint(out, "batches", fork->waiters[i].batches);
        gs_json_uint(out, "bytes", fork->waiters[i].bytes);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    if (fork->state != GS_FORK_UNDECIDED) {
        write_decisions(fork, out);
    }
    gs_json_end_object(out);
}

/* The batch that was decoded last. */
struct decoded {
    const uint8_t *bytes;
    struct gs_arena arena;
    struct gs_event *events; /* NULL: the batch cannot be decoded */
};

static void write_repeat_key(const struct gs_idempotency *idempotency, struct gs_buffer *out) {
    gs_json_open_text(out, "repeatKey");
    gs_buffer_text(out, GS_REPEAT_KEY_PREFIX);
    gs_buffer_hex(out, idempotency->key, sizeof idempotency->key);
    gs_buffer_hex(out, idempotency->request, sizeof idempotency->request);
    gs_buffer_printf(out, "%08x", (unsigned)idempotency->item);
    gs_json_close_text(out);
}

/* The event is in no log any more, so an operator needs its changes to write it again. */
static void write_event(struct decoded *decoded, const struct gs_import_rejection *rejection, struct gs_buffer *out) {
    if (decoded->bytes != rejection->batch.bytes) {
        struct gs_batch_head head;
        gs_arena_close(&decoded->arena);
        *decoded = (struct decoded){.bytes = rejection->batch.bytes};
        struct gs_record record;
        struct gs_event *events = NULL;
        if (gs_record_parse_head(rejection->batch, &record, &head) == 0 &&
            gs_batch_decode(&head, &decoded->arena, &events) == 0 &&
            gs_record_attach(&record, events, head.count) == 0) {
            decoded->events = events;
        }
    }
    if (decoded->events == NULL) {
        return;
    }
    const struct gs_event *event = &decoded->events[rejection->event];
    gs_json_clock(out, "timestamp", event->clock);
    gs_json_slice(out, "eventType", event->event_type);
    gs_json_slice(out, "actor", event->actor);
    gs_json_array(out, "changes");
    for (uint32_t i = 0; i < event->change_count; i++) {
        gs_json_object(out, NULL);
        gs_json_slice(out, "aggregateType", event->changes[i].aggregate_type);
        gs_json_slice(out, "aggregateId", event->changes[i].aggregate_id);
        if (gs_delta_name(&event->changes[i].delta).length > 0) {
            gs_json_slice(out, "once", gs_delta_name(&event->changes[i].delta));
        }
        gs_json_name(out, "ops");
        const bool is_secret = gs_type_is_confidential(event->changes[i].aggregate_type);
        gs_delta_write_json(is_secret ? &(struct gs_delta){0} : &event->changes[i].delta, out);
        gs_timers_write_changes(&event->changes[i].delta, out);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    if (rejection->shows_data) {
        gs_render_event_data(event, out);
    }
    if (rejection->shows_data && event->idempotency.present) {
        write_repeat_key(&event->idempotency, out);
    }
}

static void write_imports(const struct gs_forks_result *result, struct gs_buffer *out) {
    struct decoded decoded = {0};
    gs_json_object(out, "imports");
    gs_json_uint(out, "written", result->imports_written);
    gs_json_uint(out, "waiting", result->imports_waiting);
    gs_json_uint(out, "refusedCount", result->rejection_total);
    gs_json_array(out, "refused");
    for (uint32_t i = 0; i < result->rejection_count; i++) {
        const struct gs_import_rejection *rejection = &result->rejections[i];
        gs_json_object(out, NULL);
        gs_json_text(out, "region", rejection->region.text);
        gs_json_uint(out, "seq", rejection->seq);
        gs_json_open_text(out, "eventId");
        gs_buffer_hex(out, rejection->origin.bytes, GS_ORIGIN_SIZE);
        gs_buffer_byte(out, '-');
        gs_buffer_number(out, rejection->seq);
        gs_json_close_text(out);
        gs_json_bool(out, "retried", rejection->is_retried);
        if (rejection->is_pending) {
            gs_json_bool(out, "pending", true);
        }
        if (rejection->is_copy) {
            gs_json_bool(out, "copy", true);
        }
        gs_json_text(out, "detail", rejection->detail);
        if (rejection->batch.length > 0) {
            write_event(&decoded, rejection, out);
        }
        gs_json_end_object(out);
    }
    gs_arena_close(&decoded.arena);
    gs_json_end_array(out);
    gs_json_end_object(out);
}

void gs_render_forks(const struct gs_forks_request *request, const struct gs_forks_result *result,
                     struct gs_buffer *out) {
    if (request->id.length > 0) {
        write_fork(&result->items[0], out);
        return;
    }
    gs_json_object(out, NULL);
    gs_json_array(out, "items");
    for (uint32_t i = 0; i < result->count; i++) {
        write_fork(&result->items[i], out);
    }
    gs_json_end_array(out);
    write_imports(result, out);
    gs_json_end_object(out);
}
