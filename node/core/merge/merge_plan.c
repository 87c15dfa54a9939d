#include "node/core/merge/merge_plan.h"

#include "node/base/assertion.h"
#include "node/base/rng.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/removed_events.h"
#include "node/core/log/base.h"
#include "node/core/merge/lost_writes.h"
#include "node/core/merge/private.h"
#include "node/core/origins/merged.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"
#include "node/core/show/erased_subjects.h"
#include "node/core/state/erasure.h"
#include "node/core/state/expiry.h"
#include "node/core/state/foreign.h"
#include "node/core/state/idempotency.h"
#include "node/core/timers/timers.h"
#include "node/model/actor.h"
#include "node/model/commands/repeat.h"
#include "node/model/event_types.h"
#include "node/model/internal_types.h"
#include "node/model/render/event_changes.h"

#include <globalstate/rebase.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum { SKIPS_PER_BATCH = 256 };
enum { KEY_REJECTED = 2 }; /* the `key_use` of an item whose retry was rejected */

struct ordered_note {
    gs_hlc clock; /* of its first record */
    gs_incarnation incarnation;
    uint32_t number;
};

struct gs_merge_plan {
    struct gs_arena arena;
    struct ordered_note *notes;
    uint32_t note_count, next_note;
    gs_incarnation planned; /* the earliest one that begins a note with saved fates, if `has_planned` */
    bool has_planned;
    bool writes;                  /* it needs an origin of its own */
    struct gs_merged_runs *known; /* of each origin in the registry */
    gs_origin *origins;
    uint32_t origin_count;
    struct gs_merged_runs own;
    struct gs_vector past;     /* the causal past of the current record, as far as the log has it */
    struct gs_vector declared; /* the part of it that earlier batches name */
    struct gs_vector passed;   /* the records so far, because two notes can have the same one */
    gs_origin visited;         /* the origin of the last record */
    gs_hlc clock;              /* of the last event that was written */
    gs_hlc latest;             /* a later timestamp comes from a wrong clock, and is not preserved */
    struct gs_batch_writer writer;
    gs_hash hash;
    uint64_t marked_seq;                  /* of the last event that has changed the origin's own aggregate */
    const struct gs_merged_run *lost_run; /* the last run whose first lost write is marked */
    bool has_marked_needs;
};

/* A saved record, and what has become of it. */
struct source {
    struct gs_batch_head head;
    struct gs_head original; /* its first event; another one if the record is a copy */
    struct gs_head copy;     /* where an earlier attempt has merged it; seq 0 if none has */
    bool is_own;             /* this region wrote it */
    bool is_derived;         /* it is a copy that an unfinished merge made, so its original is saved too */
};

static bool precedes(const gs_incarnation *a, const gs_incarnation *b) {
    return memcmp(a->bytes, b->bytes, GS_INCARNATION_SIZE) < 0;
}

/* gs_import_recover has verified every saved record. */
static struct gs_batch_head read_head(const struct gs_buffer *bytes) {
    struct gs_record record;
    struct gs_batch_head head = {0};
    int error = gs_record_parse(gs_slice_make(bytes->bytes, bytes->length), &record);
    error = error != 0 ? error : gs_batch_read_head(record.batch.bytes, record.batch.length, &head);
    GS_ASSERT(error == 0);
    return head;
}

static struct source read_source(const struct gs_core *core, const struct gs_buffer *bytes) {
    const struct gs_merge_plan *plan = core->merge->plan;
    struct source source = {.head = read_head(bytes)};
    const gs_origin own = gs_origin_derive(&core->config.keys.public_key, &source.head.incarnation);
    source.is_own = gs_origin_equal(&own, &source.head.origin);
    source.original = (struct gs_head){.origin = source.head.origin, .seq = source.head.first_seq};
    for (uint32_t i = 0; i < plan->origin_count; i++) {
        if (gs_origin_equal(&plan->origins[i], &source.head.origin)) {
            gs_merged_runs_to_original(&plan->known[i], &source.original.origin, &source.original.seq);
            source.is_derived = !gs_origin_equal(&source.original.origin, &source.head.origin) && plan->has_planned &&
                                precedes(&plan->planned, &source.head.incarnation);
        }
    }
    for (uint32_t i = 0; i < plan->origin_count; i++) {
        const uint64_t seq = gs_merged_runs_find_copy(&plan->known[i], &source.original.origin, source.original.seq);
        if (seq > 0 && seq <= plan->known[i].applied_seq) {
            source.copy = (struct gs_head){.origin = plan->origins[i], .seq = seq};
        }
    }
    return source;
}

/* Reads what this region's origins have merged, except in the present attempt. */
static void read_known(struct gs_core *core) {
    struct gs_merge_plan *plan = core->merge->plan;
    plan->known = gs_arena_alloc(&plan->arena, core->origins.count * sizeof *plan->known);
    plan->origins = gs_arena_alloc(&plan->arena, core->origins.count * sizeof *plan->origins);
    plan->origin_count = 0;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (gs_key_is_own(core, &origin->key) && (origin != core->origins.self || !plan->writes)) {
            plan->origins[plan->origin_count] = origin->origin;
            gs_merged_read(core, &origin->origin, &plan->arena, &plan->known[plan->origin_count]);
            plan->origin_count += plan->known[plan->origin_count].count > 0;
        }
    }
}

/* This is the order of the log. Timestamps alone would not give it, because copies have those of their originals. */
static int compare_notes(const void *a, const void *b) {
    const struct ordered_note *left = a;
    const struct ordered_note *right = b;
    const int order = memcmp(left->incarnation.bytes, right->incarnation.bytes, GS_INCARNATION_SIZE);
    return order != 0 ? order : left->clock < right->clock ? -1 : left->clock > right->clock;
}

static int order_notes(const struct gs_core *core, struct gs_merge_plan *plan) {
    const struct gs_import *import = core->import;
    plan->notes = gs_arena_alloc(&plan->arena, import->note_count * sizeof *plan->notes);
    for (uint32_t i = 0; i < import->note_count; i++) {
        const struct gs_import_note *note = &import->notes[i];
        if (note->is_suspension && !note->is_listed && !note->finished && note->record_count > 0) {
            const struct gs_batch_head head = read_head(&note->records[0]);
            if (head.first_seq <= gs_vector_seq(&core->origins.applied, &head.origin)) {
                return GS_EBUSY;
            }
            plan->notes[plan->note_count++] = (struct ordered_note){head.clock_first, head.incarnation, i};
            if (note->fates.length > 0 && (!plan->has_planned || precedes(&head.incarnation, &plan->planned))) {
                plan->planned = head.incarnation;
                plan->has_planned = true;
            }
        }
    }
    qsort(plan->notes, plan->note_count, sizeof *plan->notes, compare_notes);
    return 0;
}

static int raise_past(const struct gs_core *core, const struct gs_head *head) {
    struct gs_vector *past = &core->merge->plan->past;
    const struct gs_head *applied = head != NULL ? gs_vector_find(&core->origins.applied, &head->origin) : NULL;
    head = applied == NULL || applied->seq < head->seq ? applied : head;
    return head != NULL ? gs_vector_raise(past, head) : 0;
}

/* Adds the origin's last event in the log, and all that it depends on. */
static int raise_past_to_end(const struct gs_core *core, const gs_origin *origin) {
    const struct gs_origin_state *state = gs_registry_find(core, origin);
    int error = raise_past(core, gs_vector_find(&core->origins.applied, origin));
    for (uint32_t i = 0; error == 0 && state != NULL && i < state->witnessed.count; i++) {
        error = raise_past(core, &state->witnessed.heads[i]);
    }
    return error;
}

/* Call it for all records in order. An origin that has merged a part of a note has written nothing else. */
static int follow_past(const struct gs_core *core, const struct gs_import_note *note, const struct source *source) {
    struct gs_merge_plan *plan = core->merge->plan;
    if (source->is_derived) {
        return 0;
    }
    int error =
        gs_origin_equal(&plan->visited, &source->head.origin) ? 0 : raise_past_to_end(core, &source->head.origin);
    plan->visited = source->head.origin;
    for (uint32_t i = 0; error == 0 && i < source->head.dep_count; i++) {
        struct gs_head dep;
        gs_batch_dep(&source->head, i, &dep);
        error = raise_past(core, &dep);
    }
    const bool is_resumed = source->copy.seq > 0 && note->fates.length > 0;
    return error == 0 && is_resumed ? raise_past_to_end(core, &source->copy.origin) : error;
}

static void add_run(struct gs_merged_runs *runs, struct gs_merged_run *items, const struct source *source) {
    GS_ASSERT(items != NULL && runs->items == items);
    struct gs_merged_run *last = runs->count > 0 ? &items[runs->count - 1] : NULL;
    if (last != NULL && gs_origin_equal(&last->origin, &source->original.origin) &&
        last->first_seq + last->count == source->original.seq) {
        last->count += source->head.count;
    } else if (runs->count < GS_MERGED_RUNS_MAX &&
               gs_merged_runs_find_copy(runs, &source->original.origin, source->original.seq) == 0) {
        items[runs->count++] = (struct gs_merged_run){source->original.origin, source->original.seq, source->head.count,
                                                      last ? last->copy_seq + last->count : GS_FIRST_MERGED_SEQ, 0};
    }
}

/* Finds the records to write, and the causal past and the time of the first one. */
static int find_runs(struct gs_core *core) {
    struct gs_merge_plan *plan = core->merge->plan;
    struct gs_merged_run *items = gs_arena_alloc(&plan->arena, GS_MERGED_RUNS_MAX * sizeof *items);
    int error = 0;
    plan->own.items = items;
    plan->own.keeps_ids = true;
    for (uint32_t i = 0; error == 0 && i < plan->note_count; i++) {
        const struct gs_import_note *note = &core->import->notes[plan->notes[i].number];
        for (uint32_t j = 0; error == 0 && j < note->record_count; j++) {
            const struct source source = read_source(core, &note->records[j]);
            if (plan->own.count == 0) {
                error = follow_past(core, note, &source);
                plan->clock = (source.head.clock_first < plan->latest ? source.head.clock_first : plan->latest) - 1;
            }
            if (source.is_own && !source.is_derived && source.copy.seq == 0) {
                add_run(&plan->own, items, &source);
                /* The copies of an older merge do not show which writes it has lost. */
                gs_dot shown = {source.head.origin, {source.head.first_seq, 0}};
                gs_merges_show(gs_merged_list(core), &shown);
                plan->own.keeps_ids &= gs_origin_equal(&shown.origin, &source.original.origin);
            }
        }
    }
    return error;
}

int gs_merge_plan_begin(struct gs_core *core, bool only_lists) {
    GS_ASSERT(core->merge->is_pending && core->merge->plan == NULL);
    struct gs_merge_plan *plan = core->merge->plan = calloc(1, sizeof *plan);
    plan->latest = gs_clocks_next_timestamp(core) + 1;
    gs_rng_bytes(&core->rng, plan->writer.salts.key.bytes, GS_HASH_SIZE);
    int error = order_notes(core, plan);
    if (error == 0) {
        read_known(core);
    }
    error = error != 0 || only_lists ? error : find_runs(core);
    /* An attempt that has copied all records may have ended before it skipped their versions. */
    plan->writes = plan->own.count > 0 || (plan->has_planned && !only_lists);
    plan->clock = plan->own.count > 0 ? plan->clock : plan->latest - 1;
    return error;
}

bool gs_merge_plan_writes(const struct gs_core *core) {
    return core->merge->plan->writes;
}

static int seal(struct gs_core *core, struct gs_buffer *out) {
    struct gs_merge_plan *plan = core->merge->plan;
    struct gs_head *deps = calloc(plan->past.count + 1, sizeof *deps);
    struct gs_batch_seal_input input = {.cluster = core->config.cluster,
                                        .incarnation = core->origins.self->incarnation,
                                        .prev_hash = plan->hash,
                                        .deps = deps,
                                        .keys = &core->config.keys};
    for (uint32_t i = 0; i < plan->past.count; i++) {
        if (plan->past.heads[i].seq > gs_vector_seq(&plan->declared, &plan->past.heads[i].origin)) {
            deps[input.dep_count++] = plan->past.heads[i];
        }
    }
    const int error = gs_batch_seal(&plan->writer, &input, out, &plan->hash);
    free(deps);
    if (error == 0) {
        gs_vector_copy(&plan->declared, &plan->past);
    }
    return error;
}

/* Writes an event that sets a field of the origin's own aggregate, and closes `value`. */
static int declare(struct gs_core *core, const char *field, struct gs_buffer *value) {
    struct gs_merge_plan *plan = core->merge->plan;
    const gs_origin *self = &core->origins.self->origin;
    const uint64_t seq = plan->writer.first_seq + plan->writer.count;
    const struct gs_slice names[] = {gs_slice_make(field, strlen(field)),
                                     gs_slice_make(GS_KEEPS_IDS_FIELD, strlen(GS_KEEPS_IDS_FIELD))};
    static const uint8_t encoded_true = 0xc3;
    char id[2 * GS_ORIGIN_SIZE + 1];
    const struct gs_change sets[] = {
        {.kind = GS_OP_SET, .path = {1, &names[0]}, .value = gs_slice_make(value->bytes, value->length)},
        {.kind = GS_OP_SET, .index = 1, .path = {1, &names[1]}, .value = gs_slice_make(&encoded_true, 1)}};
    const struct gs_event_change change = {
        .aggregate_type = gs_slice_make(GS_ORIGIN_TYPE, strlen(GS_ORIGIN_TYPE)),
        .aggregate_id = gs_slice_make(sodium_bin2hex(id, sizeof id, self->bytes, GS_ORIGIN_SIZE), sizeof id - 1),
        .delta = {.origin = *self,
                  .seq = seq,
                  .previous = plan->marked_seq,
                  .clock = plan->clock,
                  .count = seq == 1 && plan->own.keeps_ids ? 2 : 1,
                  .changes = sets}};
    const struct gs_event event = {.seq = seq,
                                   .clock = plan->clock,
                                   .event_type = gs_slice_make(GS_MERGE_EVENT_TYPE, strlen(GS_MERGE_EVENT_TYPE)),
                                   .change_count = 1,
                                   .changes = &change};
    const int error = gs_batch_writer_add(&plan->writer, &event);
    plan->marked_seq = seq;
    gs_buffer_close(value);
    return error;
}

int gs_merge_plan_announce(struct gs_core *core, struct gs_buffer *out) {
    struct gs_merge_plan *plan = core->merge->plan;
    const gs_origin *self = &core->origins.self->origin;
    GS_ASSERT(plan->writes && core->log.writer.count == 0 && gs_vector_seq(&core->origins.applied, self) == 0);
    struct gs_buffer value = {0};
    gs_merged_write(&plan->own, &value);
    gs_batch_writer_begin(&plan->writer, self, 1);
    const int error = declare(core, GS_MERGES_FIELD, &value);
    return error != 0 ? error : seal(core, out);
}

static int declare_needs(struct gs_core *core) {
    struct gs_merge_plan *plan = core->merge->plan;
    const struct gs_vector *applied = &core->origins.applied;
    struct gs_merged_run *heads = gs_arena_alloc(&plan->arena, applied->count * sizeof *heads);
    struct gs_buffer value = {0};
    for (uint32_t i = 0; i < applied->count; i++) {
        heads[i] = (struct gs_merged_run){.origin = applied->heads[i].origin, .first_seq = applied->heads[i].seq};
    }
    gs_merged_write(&(struct gs_merged_runs){.items = heads, .count = applied->count}, &value);
    plan->has_marked_needs = true;
    return declare(core, GS_NEEDS_FIELD, &value);
}

/* Writes a marker or `ack` in the place of an event that is not merged. A removed marker is written again. */
static int replace(struct gs_core *core, const struct gs_event *event, bool is_undone, const struct gs_event *ack) {
    struct gs_merge_plan *plan = core->merge->plan;
    struct gs_head original = {.seq = ack->seq};
    const struct gs_merged_run *run = gs_merged_runs_to_original(&plan->own, &original.origin, &original.seq);
    const bool is_marker = event->seq >= GS_FIRST_MERGED_SEQ && gs_slice_is(event->event_type, GS_MERGE_EVENT_TYPE) &&
                           event->change_count == 1 && gs_slice_is(event->changes[0].aggregate_type, GS_ORIGIN_TYPE);
    const bool is_lost =
        is_undone || (is_marker && !gs_slice_is(event->changes[0].delta.changes[0].path.names[0], GS_NEEDS_FIELD));
    if (is_lost && run != plan->lost_run) {
        char name[GS_MARKER_NAME_SIZE];
        struct gs_buffer value = {0};
        (void)snprintf(name, sizeof name, GS_LOST_FIELD_FORMAT, (unsigned long long)run->copy_seq);
        gs_write_uint(&value, ack->seq - run->copy_seq);
        plan->lost_run = run;
        return declare(core, name, &value);
    }
    const bool is_repeatable =
        is_marker || gs_lost_write_is_candidate(event) || gs_slice_is(event->actor, GS_TIMER_ACTOR);
    return is_repeatable && run != plan->lost_run && !plan->has_marked_needs ? declare_needs(core)
                                                                             : gs_batch_writer_add(&plan->writer, ack);
}

/* Version 0.5 wrote the events again under their own keys, or under derived ones. Returns a `key_use` or an error. */
static int is_repeated(const struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *event) {
    struct gs_arena arena = {0};
    struct gs_idempotency key = event->idempotency;
    const struct gs_idempotency_entry *entry = NULL;
    if (!key.present) {
        gs_import_make_key(head, event->seq, &key);
    }
    const int error = gs_idempotency_search(core, &key, &arena, &entry);
    int answer = 0;
    const bool is_rejected = entry != NULL && gs_idempotency_is_answer(entry, &answer, &(uint32_t){0}) && answer != 0;
    gs_arena_close(&arena);
    return error != 0 ? error : is_rejected ? KEY_REJECTED : entry != NULL;
}

/* An aggregate that is hidden because of its expiry time still has its data. */
static bool has_data(const struct gs_cell *cell) {
    return cell != NULL && (cell->listed || cell->expiry != 0);
}

/* The owner of an announced expiry may delete the aggregate before it learns of this return. A snapshot's states do not
 * show whether other regions have deleted an aggregate on expiry, or have postponed that. */
static bool may_have_expired(const struct gs_core *core, const struct source *source,
                             const struct gs_event_change *on) {
    const struct gs_cell *cell = gs_cell_find(core, on->aggregate_type, on->aggregate_id);
    const struct gs_origin_state *writer = gs_registry_find(core, &source->head.origin);
    const struct gs_lost_mark *mark = gs_lost_write_find_mark(core, on);
    if (cell == NULL || on->delta.erases) {
        return false;
    }
    if (cell->announced || gs_expiry_list_is_deleted(core, cell) ||
        (cell->expired && cell->aggregate == NULL && !mark->is_merged)) {
        return true;
    }
    if (cell->updated <= (writer != NULL ? writer->clock_last : 0) ||
        gs_vector_covers(&core->merge->plan->past, gs_base_heads(core))) {
        return false;
    }
    const uint64_t known_ms = gs_expiry_list_find(core, cell, false);
    return known_ms == UINT64_MAX ? mark->is_renewed || !has_data(cell)
                                  : known_ms == 0 || known_ms != gs_expiry_upcoming_ms(core, cell);
}

static bool is_expiry(const struct gs_event *event) {
    return gs_event_type_has(event->event_type, GS_EVENTS_EXPIRE);
}

/* An append counts the entries that are there toward `keep`. */
static bool depends_on(const struct gs_event *event, const struct gs_delta *delta) {
    bool does = gs_event_may_depend(event);
    for (uint32_t i = 0; !does && i < delta->count; i++) {
        does = delta->changes[i].kind == GS_OP_APPEND && delta->changes[i].keep > 0;
    }
    return does;
}

/* `item` is NULL for bookkeeping. Returns a fate. */
static int decide(const struct gs_core *core, const struct source *source, const struct gs_event *event,
                  const struct gs_import_item *item, bool is_written) {
    if (!gs_lost_write_is_candidate(event) || is_expiry(event) || gs_lost_write_find_obstacle(core, event) != NULL) {
        return GS_FATE_OMITTED;
    }
    const int repeated = item == NULL ? 0 : item->done || source->copy.seq > 0 ? 1 : item->key_use;
    bool can_move = is_written && source->copy.seq == 0;
    bool is_ours = false;
    for (const struct gs_event_change *on = event->changes; on < event->changes + event->change_count; on++) {
        const struct gs_lost_mark *mark = gs_lost_write_find_mark(core, on);
        const bool is_blocked = mark->is_blocked || (mark->has_gap && depends_on(event, &on->delta));
        can_move = can_move && (!is_blocked || on->delta.erases) && gs_rebase_can_move(mark->rebase, &on->delta) &&
                   !may_have_expired(core, source, on);
        is_ours = is_ours || !gs_change_is_foreign(core, on);
    }
    return repeated == GS_EIO    ? GS_FATE_OMITTED /* its key has stayed unreadable, so an operator decides */
           : repeated > 0        ? GS_FATE_REPEATED
           : can_move && is_ours ? GS_FATE_MERGED
                                 : GS_FATE_OMITTED;
}

/* Later writes would leave a fragment of an aggregate whose creation is omitted. After an omitted expiry, which
 * the heir repeats, they would change the old aggregate instead of its successor. */
static void omit(const struct gs_core *core, const struct gs_event *event) {
    for (const struct gs_event_change *on = event->changes; on < event->changes + event->change_count; on++) {
        struct gs_lost_mark *mark = gs_lost_write_find_mark(core, on);
        const struct gs_cell *cell = gs_cell_find(core, on->aggregate_type, on->aggregate_id);
        for (uint32_t i = 0; mark != NULL && i < on->delta.count; i++) {
            const struct gs_change *change = &on->delta.changes[i];
            mark->is_blocked |= !mark->is_merged && change->kind == GS_OP_SET && !has_data(cell) && !is_expiry(event);
            mark->has_gap |= !gs_change_is_incidental(change) && !gs_event_announces_expiry(event);
        }
        if (mark != NULL) {
            mark->is_blocked |= is_expiry(event) && !gs_event_announces_expiry(event);
            mark->omitted++;
            gs_rebase_omit(mark->rebase, &on->delta);
        }
    }
}

/* Completes `moved`, which has its seq and clock. It keeps only the changes of this shard. */
static int move(const struct gs_core *core, const struct gs_event *event, const gs_origin *origin,
                struct gs_arena *arena, struct gs_event *moved) {
    struct gs_event_change *changes = gs_arena_alloc(arena, event->change_count * sizeof *changes);
    int error = 0;
    moved->event_type = event->event_type;
    moved->actor = event->actor;
    moved->idempotency = event->idempotency;
    moved->flags = gs_forms_may_write(core, GS_FORM_ANSWERS) ? event->flags : 0;
    moved->has_detached = event->has_detached;
    moved->detached_hash = event->detached_hash;
    moved->detached = gs_core_hides_data(core, event) ? (struct gs_slice){0} : event->detached;
    moved->changes = changes;
    for (const struct gs_event_change *on = event->changes; error == 0 && on < event->changes + event->change_count;
         on++) {
        struct gs_lost_mark *mark = gs_lost_write_find_mark(core, on);
        struct gs_event_change *change = &changes[moved->change_count];
        *change = (struct gs_event_change){.aggregate_type = on->aggregate_type,
                                           .aggregate_id = on->aggregate_id,
                                           .seal = on->delta.erases ? GS_SEAL_NONE : on->seal,
                                           .delta = {.origin = *origin, .seq = moved->seq, .clock = moved->clock}};
        mark->is_merged = true;
        error = gs_rebase_move(mark->rebase, &on->delta, arena, &change->delta);
        moved->change_count += !gs_change_is_foreign(core, on);
    }
    return error;
}

/* The progress through one note. */
struct walk {
    uint32_t number, record, item;
    bool omits_batch; /* an event of the current atomic batch cannot be merged */
    struct gs_buffer fates;
    struct gs_arena arena;
};

static struct gs_import_item *take_item(const struct gs_import *import, struct walk *walk, uint32_t event) {
    struct gs_import_item *item = walk->item < import->item_count ? &import->items[walk->item] : NULL;
    const bool is_next =
        item != NULL && item->note == walk->number && item->record == walk->record && item->event == event;
    walk->item += is_next;
    return is_next ? item : NULL;
}

/* Adjacent atomic batches without keys count as one. */
static bool continues_batch(const struct gs_event *event) {
    return (event[-1].flags & event->flags & GS_EVENT_ATOMIC) != 0 &&
           memcmp(event[-1].idempotency.key, event->idempotency.key, sizeof event->idempotency.key) == 0;
}

/* True if the events begin with an atomic batch that cannot be merged whole. */
static bool breaks_batch(const struct gs_core *core, const struct source *source, const struct gs_event *events,
                         uint32_t count) {
    bool breaks = false;
    for (uint32_t i = 0;
         !breaks && i < count && (i == 0 ? events->flags & GS_EVENT_ATOMIC : continues_batch(&events[i])); i++) {
        breaks = decide(core, source, &events[i], NULL, true) == GS_FATE_OMITTED;
    }
    return breaks;
}

static int plan_event(struct gs_core *core, struct walk *walk, const struct source *source,
                      const struct gs_event *event, bool is_written) {
    struct gs_merge_plan *plan = core->merge->plan;
    const struct gs_buffer *saved = &core->import->notes[walk->number].fates;
    const uint32_t index = (uint32_t)(event->seq - source->head.first_seq);
    struct gs_import_item *item = take_item(core->import, walk, index);
    const bool is_resumed = source->copy.seq > 0 && !is_written && walk->fates.length < saved->length;
    if (index == 0 || !continues_batch(event)) {
        walk->omits_batch = is_written && breaks_batch(core, source, event, source->head.count - index);
    }
    const int fate = source->is_derived ? GS_FATE_REPEATED
                     : is_resumed       ? saved->bytes[walk->fates.length]
                                        : decide(core, source, event, item, is_written && !walk->omits_batch);
    gs_buffer_byte(&walk->fates, (uint8_t)fate);
    if (item != NULL) {
        item->fate = (enum gs_fate)fate;
    }
    const gs_hlc clock = event->clock < plan->latest ? event->clock : plan->latest;
    struct gs_event copy = {.seq = is_written ? plan->writer.first_seq + index : source->copy.seq + index,
                            .clock = clock > plan->clock ? clock : plan->clock + 1,
                            .event_type = gs_slice_make(GS_ACK_EVENT_TYPE, strlen(GS_ACK_EVENT_TYPE))};
    const gs_origin *origin = is_written ? &core->origins.self->origin : &source->copy.origin;
    int error = 0;
    if (!source->is_derived) {
        if (fate == GS_FATE_MERGED && gs_lost_write_is_candidate(event)) {
            error = move(core, event, origin, &walk->arena, &copy);
        } else {
            omit(core, event);
        }
    }
    if (error == 0 && is_written) {
        plan->clock = copy.clock;
        const bool is_undone = item != NULL && (fate == GS_FATE_OMITTED || item->key_use == KEY_REJECTED);
        error = plan->own.keeps_ids && fate != GS_FATE_MERGED ? replace(core, event, is_undone, &copy)
                                                              : gs_batch_writer_add(&plan->writer, &copy);
    }
    return error;
}

static int plan_record(struct gs_core *core, struct walk *walk, struct gs_buffer *out) {
    struct gs_merge_plan *plan = core->merge->plan;
    const struct gs_import_note *note = &core->import->notes[walk->number];
    const struct gs_buffer *bytes = &note->records[walk->record];
    struct source source = read_source(core, bytes);
    struct gs_event *events = NULL;
    const struct gs_head end = {.origin = source.head.origin, .seq = gs_batch_last_seq(&source.head)};
    source.is_derived = source.is_derived || end.seq <= gs_vector_seq(&plan->passed, &end.origin);
    const bool is_written =
        plan->own.count > 0 && source.is_own && !source.is_derived &&
        gs_merged_runs_find_copy(&plan->own, &source.original.origin, source.original.seq) == plan->writer.first_seq;
    int error = gs_import_decode(gs_slice_make(bytes->bytes, bytes->length), &walk->arena, &source.head, &events);
    error = error != 0 || source.is_derived ? error : gs_vector_set(&plan->passed, &end);
    error = error != 0 ? error : follow_past(core, note, &source);
    for (uint32_t i = 0; error == 0 && i < source.head.count; i++) {
        error = plan_event(core, walk, &source, &events[i], is_written);
    }
    gs_arena_close(&walk->arena);
    return error == 0 && is_written ? seal(core, out) : error;
}

static struct gs_lost_mark *next_mark(const struct gs_core *core, const struct gs_lost_mark *mark) {
    return (struct gs_lost_mark *)gs_table_next(&core->lost_marks->table, mark != NULL ? &mark->entry : NULL);
}

/* The peers' responses to the announcement may have brought further copies. */
static void prepare(struct gs_core *core) {
    struct gs_merge_plan *plan = core->merge->plan;
    for (struct gs_lost_mark *mark = NULL; (mark = next_mark(core, mark)) != NULL;) {
        mark->is_blocked = mark->is_merged = mark->has_gap = false;
        mark->omitted = 0;
        mark->rebase = gs_rebase_new(&plan->arena);
    }
    read_known(core);
}

/* The number of events that take an aggregate past every version that it had with the omitted events. One without
 * events stays at version 0, on which clients rely to create it. */
static uint64_t count_skipped(const struct gs_core *core, const struct gs_lost_mark *mark) {
    const struct gs_cell *cell = (const struct gs_cell *)gs_table_find(&core->cells.table, mark->entry.key);
    const bool has_events = mark->is_merged || (cell != NULL && cell->version > 0);
    return has_events && mark->omitted > 0 && mark->omitted >= mark->arrived ? mark->omitted + 1 - mark->arrived : 0;
}

/* Writes an event without operations. */
static int skip_version(struct gs_core *core, struct gs_rebase *rebase, struct gs_event_change *on,
                        struct gs_buffer *out) {
    struct gs_merge_plan *plan = core->merge->plan;
    int error = plan->writer.count == SKIPS_PER_BATCH ? seal(core, out) : 0;
    const struct gs_event event = {.seq = plan->writer.first_seq + plan->writer.count,
                                   .clock = ++plan->clock,
                                   .event_type = gs_slice_make(GS_SKIP_EVENT_TYPE, strlen(GS_SKIP_EVENT_TYPE)),
                                   .change_count = 1,
                                   .changes = on};
    on->delta = (struct gs_delta){.origin = core->origins.self->origin, .seq = event.seq, .clock = event.clock};
    gs_rebase_append(rebase, &on->delta);
    return error != 0 ? error : gs_batch_writer_add(&plan->writer, &event);
}

static int skip_versions(struct gs_core *core, struct gs_buffer *out) {
    int error = 0;
    for (struct gs_lost_mark *mark = NULL; error == 0 && (mark = next_mark(core, mark)) != NULL;) {
        struct gs_event_change on = {.seal = GS_SEAL_OPEN}; /* or an erasure would count it as a value that stays */
        const bool is_stored = gs_name_split(mark->entry.key, &on.aggregate_type, &on.aggregate_id) &&
                               !gs_type_is_internal(on.aggregate_type) && !gs_change_is_foreign(core, &on) &&
                               !gs_erasure_has(core, on.aggregate_type, on.aggregate_id);
        for (uint64_t left = is_stored ? count_skipped(core, mark) : 0; error == 0 && left > 0; left--) {
            error = skip_version(core, mark->rebase, &on, out);
        }
    }
    return error == 0 && core->merge->plan->writer.count > 0 ? seal(core, out) : error;
}

/* Looks up the keys of a note's items. This precedes their planning, which cannot be interrupted. */
static int read_keys(const struct gs_core *core, struct walk walk, bool may_wait) {
    const struct gs_import_note *note = &core->import->notes[walk.number];
    int error = 0;
    for (; error == 0 && walk.record < note->record_count; walk.record++) {
        const struct gs_buffer *bytes = &note->records[walk.record];
        struct gs_batch_head head;
        struct gs_event *events = NULL;
        error = gs_import_decode(gs_slice_make(bytes->bytes, bytes->length), &walk.arena, &head, &events);
        for (uint32_t i = 0; error == 0 && i < head.count; i++) {
            struct gs_import_item *item = take_item(core->import, &walk, i);
            if (item != NULL && !item->done) {
                const int use = item->key_use = is_repeated(core, &head, &events[i]);
                error = use == GS_EIO ? (may_wait ? GS_EBUSY : 0) : use < 0 ? use : 0;
            }
        }
        gs_arena_close(&walk.arena);
    }
    return error;
}

int gs_merge_plan_next(struct gs_core *core, bool may_wait, struct gs_buffer *out) {
    struct gs_import *import = core->import;
    struct gs_merge_plan *plan = core->merge->plan;
    GS_ASSERT(plan != NULL && core->merge->is_acknowledged && out->length == 0);
    if (plan->next_note == plan->note_count) {
        return GS_ENOTFOUND;
    }
    struct walk walk = {.number = plan->notes[plan->next_note].number};
    struct gs_import_note *note = &import->notes[walk.number];
    while (walk.item < import->item_count && import->items[walk.item].note < walk.number) {
        walk.item++;
    }
    int error = read_keys(core, walk, may_wait);
    if (error != 0) {
        return error;
    }
    if (plan->next_note++ == 0) {
        prepare(core);
    }
    for (; error == 0 && walk.record < note->record_count; walk.record++) {
        error = plan_record(core, &walk, out);
    }
    if (error != 0 || out->length == 0) {
        gs_buffer_close(&walk.fates);
    } else {
        gs_buffer_close(&note->fates);
        note->fates = walk.fates;
        gs_import_save_note(core, walk.number);
    }
    return error == 0 && plan->next_note == plan->note_count && plan->writes ? skip_versions(core, out) : error;
}

void gs_merge_plan_close(struct gs_core *core) {
    struct gs_merge_plan *plan = core->merge->plan;
    if (plan == NULL) {
        return;
    }
    for (struct gs_lost_mark *mark = NULL; (mark = next_mark(core, mark)) != NULL;) {
        gs_rebase_close(mark->rebase);
        mark->rebase = NULL;
    }
    gs_vector_close(&plan->past);
    gs_vector_close(&plan->declared);
    gs_vector_close(&plan->passed);
    gs_batch_writer_close(&plan->writer);
    gs_arena_close(&plan->arena);
    free(plan);
    core->merge->plan = NULL;
}
