/* Turns a listed event into a write, and finds the doubts that need no dry run of it. */
#include "node/core/closing/lease.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/removed_events.h"
#include "node/core/home/home.h"
#include "node/core/log/base.h"
#include "node/core/lost/repeat.h"
#include "node/core/origins/merged.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/clocks.h"
#include "node/core/replica.h"
#include "node/core/show/erased_subjects.h"
#include "node/core/snapshot/giving.h"
#include "node/core/state/erasure.h"
#include "node/core/state/idempotency.h"
#include "node/core/write/spend.h"

#include <globalstate/json.h>
#include <globalstate/once.h>
#include <globalstate/schema.h>
#include <globalstate/traits.h>

#include <stdio.h>

/* Another attempt of a request can have an earlier timestamp than the lost one. */
enum { KEY_MARGIN_MS = 5 * 60 * 1000 };
enum { CHAIN_MAX = 256 }; /* the earlier lost events of an aggregate that a plan reads */

struct planning {
    const struct gs_core *core;
    struct gs_arena *arena;
    struct gs_repeat *repeat;
    struct gs_batch_head head;
    struct gs_event *events; /* of that batch */
    bool is_forked;          /* the batch comes from a discarded branch */
    struct {                 /* the batch that find_earlier has decoded last */
        const uint8_t *record;
        struct gs_arena arena;
        struct gs_batch_head head;
        struct gs_event *events;
    } earlier;
};

static struct gs_slice record_of(const struct gs_import *import, const struct gs_import_item *item) {
    const struct gs_buffer *record = &import->notes[item->note].records[item->record];
    return gs_slice_make(record->bytes, record->length);
}

static bool is_erased(const struct gs_core *core, const struct gs_event *event) {
    bool is = gs_core_hides_actor(core, event->actor, event->clock) || gs_core_hides_data(core, event) ||
              (event->has_detached && event->detached.length == 0);
    for (const struct gs_event_change *on = event->changes; on < event->changes + event->change_count; on++) {
        is = is || on->delta.erases || gs_erasure_has(core, on->aggregate_type, on->aggregate_id);
    }
    return is;
}

static bool has_change(const struct gs_event *event, bool (*holds)(const struct gs_change *)) {
    bool has = false;
    for (const struct gs_event_change *on = event->changes; on < event->changes + event->change_count; on++) {
        for (uint32_t i = 0; !has && i < on->delta.count; i++) {
            has = holds(&on->delta.changes[i]);
        }
    }
    return has;
}

static bool inserts(const struct gs_change *change) {
    return change->kind == GS_OP_INSERT;
}

/* A `max` or `min` without an effect is not among the changes that are repeated. */
static bool needs_same_state(const struct gs_event *event) {
    bool needs = gs_event_may_depend(event) || has_change(event, gs_change_removes);
    for (const struct gs_event_change *on = event->changes; on < event->changes + event->change_count; on++) {
        for (uint32_t i = 0; !needs && i < on->delta.attempt_count; i++) {
            needs = gs_op_keeps_best((int)on->delta.attempts[i].kind);
        }
    }
    return needs;
}

static bool may_be_atomic(const struct planning *planning, const struct gs_event *event) {
    const bool is_followed = event + 1 < planning->events + planning->head.count && event[1].idempotency.item > 0;
    return event->flags != 0 ? (event->flags & GS_EVENT_ATOMIC) != 0 : event->idempotency.item > 0 || is_followed;
}

/* A member that has applied an event of this incarnation has also sent all that it wrote before this region's return.
 */
static bool has_events_of_members(const struct gs_core *core) {
    bool has = true;
    for (uint32_t i = 0; has && i < core->config.trust->count; i++) {
        const struct gs_trust_entry *member = &core->config.trust->entries[i];
        struct gs_vector known = {0};
        has = !gs_stable_counts(core, member) ||
              (gs_peer_lease_responds(core, &member->key) && gs_stable_known(core, &member->key, &known) == 0 &&
               gs_vector_seq(&known, &core->origins.self->origin) > 0);
        gs_vector_close(&known);
    }
    return has;
}

static bool share_aggregate(const struct gs_event *a, const struct gs_event *b) {
    bool share = false;
    for (uint32_t i = 0; !share && i < a->change_count; i++) {
        share = gs_repeat_find_change(b, &a->changes[i]) != NULL;
    }
    return share;
}

/* The notes of a list can arrive in any order, so this searches all of them. It is also true for an unreadable one. */
static bool precedes_lost_rollback(const struct gs_import *import, const struct gs_event *event) {
    bool precedes = false;
    for (uint32_t i = 0; !precedes && import->has_rollbacks && i < import->item_count; i++) {
        const struct gs_import_item *item = &import->items[i];
        if (item->is_rollback && item->error != 0) {
            struct gs_arena arena = {0};
            struct gs_batch_head head;
            struct gs_event *events = NULL;
            precedes = gs_import_decode(record_of(import, item), &arena, &head, &events) != 0 ||
                       (events[item->event].clock >= event->clock && share_aggregate(event, &events[item->event]));
            gs_arena_close(&arena);
        }
    }
    return precedes;
}

static const char *find_doubt(const struct planning *planning, const struct gs_event *event) {
    const struct gs_core *core = planning->core;
    const uint64_t earliest_ms = gs_hlc_ms(event->clock) - KEY_MARGIN_MS;
    if (precedes_lost_rollback(core->import, event)) {
        return "a lost rollback of its aggregate may have canceled it";
    }
    if (!event->idempotency.present) {
        return "it had no Idempotency-Key, so the node cannot recognize a retry";
    }
    if (gs_clocks_have_passed(core, earliest_ms + core->config.idempotency_ms)) {
        return "its Idempotency-Key has expired, so the node cannot recognize a retry";
    }
    if (gs_hlc_ms(gs_base_restored_clock(core)) >= earliest_ms &&
        gs_idempotency_last_number(core) >= GS_GIVING_KEYS_MAX) {
        return "this region's log begins after it, and a snapshot may have omitted the key of a retry";
    }
    if (planning->repeat->home == NULL && !has_events_of_members(core)) {
        return "a region that may have applied a retry is unreachable or behind";
    }
    if (event->flags == 0 && planning->repeat->args.length > 0) {
        return "its data is that of a call, but release 0.8 did not record whether it was one";
    }
    if (may_be_atomic(planning, event)) {
        return event->flags != 0 ? "it belongs to an atomic batch, whose events are repeated one by one"
                                 : "it belongs to a batch, and release 0.8 did not record whether that was atomic";
    }
    return planning->repeat->args.length == 0 && has_change(event, inserts)
               ? "it inserts into a list at an unknown position, so the elements would go to the end"
               : NULL;
}

static bool is_lost(const struct planning *planning, const gs_origin *origin, uint64_t seq) {
    return seq > gs_vector_seq(&planning->core->origins.applied, origin) && seq < planning->repeat->place.event.seq;
}

/* Returns an earlier event of the list, which is valid until the next call, or NULL. */
static const struct gs_event *find_earlier(struct planning *planning, const gs_origin *origin, uint64_t seq) {
    const struct gs_import *import = planning->core->import;
    const struct gs_import_item *item = &import->items[planning->repeat->place.index];
    while (item > import->items && item->seq > seq) {
        item--;
    }
    if (item->seq != seq || !gs_origin_equal(&item->origin, origin)) {
        return NULL;
    }
    const struct gs_slice record = record_of(import, item);
    if (planning->earlier.record != record.bytes) {
        gs_arena_close(&planning->earlier.arena);
        const int error =
            gs_import_decode(record, &planning->earlier.arena, &planning->earlier.head, &planning->earlier.events);
        planning->earlier.record = error == 0 ? record.bytes : NULL;
    }
    return planning->earlier.record != NULL ? &planning->earlier.events[item->event] : NULL;
}

/* Adds the event that now has the key of a result of find_earlier. Returns false if none has repeated it. */
static bool add_predecessor(const struct planning *planning, const struct gs_event *earlier) {
    struct gs_repeat *repeat = planning->repeat;
    struct gs_arena arena = {0};
    const struct gs_idempotency_entry *entry = NULL;
    struct gs_idempotency key = earlier->idempotency;
    if (!key.present) {
        gs_import_make_key(&planning->earlier.head, earlier->seq, &key);
    }
    (void)gs_idempotency_search(planning->core, &key, &arena, &entry); /* without it, the write needs a confirmation */
    const bool is_repeated = entry != NULL && !gs_idempotency_is_answer(entry, &(int){0}, &(uint32_t){0});
    if (is_repeated && repeat->predecessor_count < GS_REPEAT_PREDECESSORS_MAX &&
        !gs_repeat_is_predecessor(repeat, &entry->origin, entry->seq)) {
        repeat->predecessors[repeat->predecessor_count++] =
            (struct gs_head){.origin = entry->origin, .seq = entry->seq};
    }
    gs_arena_close(&arena);
    return is_repeated;
}

/* Follows the earlier lost events of an aggregate, and reports one that the write needs but that is not repeated. */
static void follow_history(struct planning *planning, const struct gs_event_change *on) {
    struct gs_repeat *repeat = planning->repeat;
    uint64_t seq = on->delta.previous;
    for (uint32_t count = 0; is_lost(planning, &on->delta.origin, seq); count++) {
        const struct gs_event *earlier = count < CHAIN_MAX ? find_earlier(planning, &on->delta.origin, seq) : NULL;
        const struct gs_event_change *before = earlier != NULL ? gs_repeat_find_change(earlier, on) : NULL;
        const struct gs_change *clash = before != NULL ? gs_delta_find_clash(&before->delta, &on->delta) : NULL;
        const bool is_missing = (repeat->needs_same_state || clash != NULL || count == 0) &&
                                (before == NULL || !add_predecessor(planning, earlier));
        repeat->lacks_predecessor[on - repeat->event->changes] |= is_missing;
        if (is_missing && (repeat->needs_same_state || (clash != NULL && gs_change_removes(clash)))) {
            gs_repeat_report(repeat, "it builds on earlier lost writes to", on, NULL, " that may not be repeated");
        }
        seq = before != NULL ? before->delta.previous : 0;
    }
}

static void raise_seen(struct gs_vector *seen, const struct gs_head *head) {
    if (head != NULL) {
        (void)gs_vector_raise(seen, head); /* an origin that does not fit counts as unseen */
    }
}

/* Another branch of a fork has used the same numbers, so nothing is known about the author of a discarded one. */
static void find_seen(const struct planning *planning) {
    const struct gs_core *core = planning->core;
    const gs_origin *author = &planning->head.origin;
    const struct gs_origin_state *state = gs_registry_find(core, author);
    struct gs_vector seen = {0};
    raise_seen(&seen, gs_vector_find(&core->origins.applied, author));
    for (uint32_t i = 0; state != NULL && i < state->witnessed.count; i++) {
        raise_seen(&seen, &state->witnessed.heads[i]);
    }
    for (const struct gs_import_note *note = core->import->notes; note < core->import->notes + core->import->note_count;
         note++) {
        for (const struct gs_buffer *bytes = note->records; bytes < note->records + note->deps_end; bytes++) {
            struct gs_record record;
            struct gs_batch_head head;
            const bool precedes = gs_record_parse(gs_slice_make(bytes->bytes, bytes->length), &record) == 0 &&
                                  gs_batch_read_head(record.batch.bytes, record.batch.length, &head) == 0 &&
                                  gs_origin_equal(&head.origin, author) && head.first_seq <= planning->head.first_seq;
            for (uint32_t i = 0; precedes && i < head.dep_count; i++) {
                struct gs_head dep;
                gs_batch_dep(&head, i, &dep);
                raise_seen(&seen, &dep);
            }
        }
    }
    if (seen.count > 0 && !planning->is_forked) {
        planning->repeat->seen = (struct gs_vector){
            .heads = gs_arena_copy(planning->arena, seen.heads, seen.count * sizeof *seen.heads), .count = seen.count};
    }
    gs_vector_close(&seen);
}

void gs_repeat_note_use(const struct gs_core *core, struct gs_repeat *repeat, struct gs_slice type,
                        struct gs_slice id) {
    const uint64_t hash = gs_import_hash(type, id);
    const uint32_t end =
        repeat->place.index < core->import->item_count ? repeat->place.index : core->import->item_count;
    for (uint32_t i = end; !repeat->follows_listed && i > 0; i--) {
        const struct gs_import_item *item = &core->import->items[i - 1];
        for (uint32_t j = 0; !item->done && j < item->aggregate_count; j++) {
            repeat->follows_listed |= item->aggregates[j] == hash;
        }
    }
}

/* The write obtains its rights anew. */
static void drop_acquisitions(struct gs_write *write) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        struct gs_write_change *change = (struct gs_write_change *)&write->changes[i]; /* in the plan's arena */
        struct gs_op *ops = (struct gs_op *)change->ops;
        const uint32_t count = change->op_count;
        change->op_count = 0;
        for (uint32_t j = 0; j < count; j++) {
            ops[change->op_count] = ops[j];
            change->op_count += ops[j].again->kind != GS_OP_DRAW && ops[j].again->kind != GS_OP_TAKEOVER;
        }
    }
}

/* An imported grant merges with one of the same name. A repeated one must be skipped, like a client's. */
static void renew_grants(struct gs_write *write, struct gs_arena *arena) {
    for (const struct gs_write_change *on = write->changes; on < write->changes + write->change_count; on++) {
        const bool is_named = on->op_count > 0 && gs_change_is_marker(on->ops[0].again);
        for (struct gs_op *op = (struct gs_op *)on->ops; !is_named && op < on->ops + on->op_count; op++) {
            if (op->once == NULL || op->member.length == 0 || gs_change_gain(op->again) == 0) {
                continue;
            }
            op->value = gs_spend_encode_amount(arena, gs_change_gain(op->again));
            op->once = NULL;
        }
    }
}

static int plan_write(struct planning *planning, const struct gs_event *event) {
    struct gs_repeat *repeat = planning->repeat;
    const struct gs_slice data = gs_map_get(event->detached, "data");
    const struct gs_slice args = gs_map_get(data, "args");
    const bool is_call =
        args.length > 0 && gs_value_kind(args) == GS_KIND_MAP &&
        (event->flags != 0 ? (event->flags & GS_EVENT_CALL) != 0 : gs_map_get(data, "result").length > 0);
    if (gs_name_is_reserved(event->event_type) ||
        (is_call && gs_map_get(gs_map_get(event->detached, "metadata"), "migration").length > 0)) {
        repeat->obstacle = "it is an operator's change, such as a rollback or a migration: run its command again";
        return 0;
    }
    int error = 0;
    if (is_call) {
        repeat->args = args;
        repeat->write = (struct gs_write){.event_type = event->event_type, .actor = event->actor};
    } else {
        error = gs_import_make_write(planning->core, &planning->head, event, planning->arena, &repeat->write);
    }
    if (error != 0) {
        repeat->obstacle =
            error == GS_EUNSUPPORTED ? "it deletes or updates entries of a list or log: repeat it by hand" : NULL;
        return error == GS_EUNSUPPORTED ? 0 : error;
    }
    drop_acquisitions(&repeat->write);
    renew_grants(&repeat->write, planning->arena);
    repeat->needs_same_state = !is_call && needs_same_state(event);
    repeat->versions = gs_arena_alloc(planning->arena, event->change_count * sizeof *repeat->versions);
    repeat->write.internal = false;
    repeat->write.idempotency = event->idempotency;
    if (!event->idempotency.present) {
        gs_import_make_key(&planning->head, event->seq, &repeat->write.idempotency);
    }
    for (const struct gs_event_change *on = event->changes; on < event->changes + event->change_count; on++) {
        const bool has_home = gs_home_step_of(planning->core, on->aggregate_type) >= GS_HOME_STOPS;
        repeat->home = repeat->home == NULL && has_home ? on : repeat->home;
        follow_history(planning, on);
        gs_repeat_note_use(planning->core, repeat, on->aggregate_type, on->aggregate_id);
    }
    gs_arena_close(&planning->earlier.arena);
    find_seen(planning);
    repeat->doubt = find_doubt(planning, event);
    return 0;
}

int gs_repeat_plan(const struct gs_core *core, uint32_t index, struct gs_arena *arena, struct gs_repeat **ret_repeat) {
    GS_ASSERT(index < core->import->item_count && gs_import_is_only_listed(&core->import->items[index]));
    const struct gs_import_item *item = &core->import->items[index];
    const struct gs_slice record = record_of(core->import, item);
    const void *copy = gs_arena_copy(arena, record.bytes, record.length); /* an erasure can replace the record */
    struct gs_repeat *repeat = gs_arena_alloc(arena, sizeof *repeat);
    struct planning planning = {.core = core, .arena = arena, .repeat = repeat};
    const struct gs_import_note *note = &core->import->notes[item->note];
    const struct gs_head place = {.origin = item->origin, .seq = item->seq};
    const struct gs_trust_entry *author = gs_trust_find_origin(core->config.trust, &item->origin, &item->incarnation);
    *repeat = (struct gs_repeat){.place = {index, place}, .id = place};
    planning.is_forked = !note->found && !note->is_suspension;
    snprintf(repeat->region, sizeof repeat->region, "%s", author != NULL ? author->region : "");
    gs_merged_find_original(core, &repeat->id.origin, &repeat->id.seq);
    int error = gs_import_decode(gs_slice_make(copy, record.length), arena, &planning.head, &planning.events);
    if (error == 0 && is_erased(core, &planning.events[item->event])) {
        repeat->obstacle = "its actor, its data or one of its aggregates has been erased";
    } else if (error == 0) {
        repeat->event = &planning.events[item->event];
        error = plan_write(&planning, repeat->event);
    }
    *ret_repeat = error == 0 ? repeat : *ret_repeat;
    return error;
}
