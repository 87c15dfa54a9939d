/* Events of batches that were taken out of the log (fork.h), written again. Each note holds such batches, in the order
 * of that log; each of their events becomes a write like a client's, under its own idempotency key or, if it had none,
 * under one made of its dot: so it counts once, however often it is tried. One batch at a time. What is refused stays,
 * is shown, and is tried again: rights may arrive. */
#include "node/core/forks/fork_import.h"
#include "gossip/bytes.h"
#include "node/base/items.h"
#include "node/core/closing/closing.h"
#include "node/core/cold/cold.h"
#include "node/core/drain/drain.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/private.h"
#include "node/core/forks/removed_events.h"
#include "node/core/forks/saved_records.h"
#include "node/core/home/home.h"
#include "node/core/identity/catch_up.h"
#include "node/core/index/where.h"
#include "node/core/lost/lost_copies.h"
#include "node/core/merge/lost_writes.h"
#include "node/core/merge/merge.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/members.h"
#include "node/core/receive/held.h"
#include "node/core/replica.h"
#include "node/core/show/erased_subjects.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"
#include "node/core/state/foreign.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/strip.h"
#include "node/core/waits/waits.h"
#include "node/core/write/spend.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"
#include "node/model/actor.h"
#include "node/model/command.h"
#include "node/model/event_types.h"
#include "node/model/internal_types.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
    RETRY_MS = 10000,
    OTHERS_MS = 10000, /* an author that may have found the same events writes them first, once it is linked so long */
    WRITES_MAX = 256,
    LISTED_MAX = 256 /* batches in one tick, of which nothing is written */
};

int gs_import_decode(struct gs_slice bytes, struct gs_arena *arena, struct gs_batch_head *ret_head,
                     struct gs_event **ret_events) {
    struct gs_record record;
    int error = gs_record_parse_head(bytes, &record, ret_head);
    error = error != 0 ? error : gs_batch_decode(ret_head, arena, ret_events);
    return error != 0 ? error : gs_record_attach(&record, *ret_events, ret_head->count);
}

/* True if a change of this type only records the answer to a request that wrote nothing. */
static bool records_answer(struct gs_slice type) {
    return gs_slice_is(type, GS_REQUEST_TYPE);
}

static bool has_own_change(const struct gs_core *core, const struct gs_event *event) {
    for (uint32_t i = 0; i < event->change_count; i++) {
        if (!gs_change_is_foreign(core, &event->changes[i])) {
            return true;
        }
    }
    return false;
}

/* Acknowledgements say what a life had applied that has ended, and what nodes decide about origins they decide anew;
 * decisions about forks have counted. An expiry is repeated by its owner. */
bool gs_import_is_worth_writing(const struct gs_core *core, const struct gs_event *event) {
    static const char quarantine[] = GS_QUARANTINE_TYPE;
    if (!has_own_change(core, event) || gs_event_type_has(event->event_type, GS_EVENTS_EXPIRE)) {
        return false;
    }
    struct gs_slice type = event->changes[0].aggregate_type;
    return !gs_name_is_reserved(type) || records_answer(type) ||
           gs_slice_compare(type, gs_slice_make(quarantine, sizeof quarantine - 1)) == 0;
}

uint64_t gs_import_hash(struct gs_slice type, struct gs_slice id) {
    uint64_t hash[2];
    gs_hash16("gs-lost-name-v1", type.bytes, type.length, id.bytes, id.length, (uint8_t *)hash);
    return hash[0];
}

static const uint64_t *hash_aggregates(const struct gs_event *event, struct gs_arena *arena) {
    uint64_t *hashes = gs_arena_alloc(arena, event->change_count * sizeof *hashes);
    for (uint32_t i = 0; i < event->change_count; i++) {
        hashes[i] = gs_import_hash(event->changes[i].aggregate_type, event->changes[i].aggregate_id);
    }
    return hashes;
}

static int add_record(struct gs_core *core, uint32_t note_index, struct gs_slice bytes) {
    struct gs_import *import = core->import;
    struct gs_import_note *note = &import->notes[note_index];
    struct gs_batch_head head;
    struct gs_event *events = NULL;
    struct gs_arena arena = {0};
    gs_array_reserve((void **)&note->records, &note->record_capacity, note->record_count, sizeof *note->records);
    int error = gs_import_decode(bytes, &arena, &head, &events);
    struct gs_buffer *copy = &note->records[note->record_count];
    *copy = (struct gs_buffer){0};
    if (error == 0) {
        gs_buffer_append(copy, bytes.bytes, bytes.length);
    }
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        if (note->is_suspension && !note->is_copy) {
            gs_lost_write_add(core, &events[i]);
        }
        if (note->is_suspension ? !has_own_change(core, &events[i]) || !gs_lost_write_is_requested(&events[i])
                                : !gs_import_is_worth_writing(core, &events[i])) {
            continue;
        }
        gs_array_reserve((void **)&import->items, &import->item_capacity, import->item_count, sizeof *import->items);
        import->items[import->item_count++] = (struct gs_import_item){.origin = head.origin,
                                                                      .incarnation = head.incarnation,
                                                                      .seq = events[i].seq,
                                                                      .note = note_index,
                                                                      .record = note->record_count,
                                                                      .event = i,
                                                                      .position = note->event_count + i};
        const bool is_rollback = gs_slice_is(events[i].event_type, GS_ROLLBACK_EVENT_TYPE);
        import->items[import->item_count - 1].is_rollback = is_rollback;
        import->items[import->item_count - 1].aggregates = hash_aggregates(&events[i], &import->arena);
        import->items[import->item_count - 1].aggregate_count = events[i].change_count;
        import->has_rollbacks = import->has_rollbacks || is_rollback;
        import->untried++;
        if (events[i].idempotency.present) {
            struct gs_import_item *item = &import->items[import->item_count - 1];
            item->has_key = true;
            memcpy(item->key, events[i].idempotency.key, sizeof item->key);
        }
    }
    gs_arena_close(&arena);
    note->event_count += error == 0 ? head.count : 0;
    note->record_count++;
    note->deps_end = error == 0 && head.dep_count > 0 ? note->record_count : note->deps_end;
    *(note->is_copy ? &import->copied_bytes : &import->bytes) += bytes.length;
    return error;
}

/* The third member: what is done already, in the order of the note's items, which begin at `next`. */
static void read_done(struct gs_import *import, uint32_t next, struct gs_reader *reader) {
    uint32_t flat = gs_read_array(reader, UINT32_MAX);
    for (uint32_t i = 0; i + 1 < flat && reader->error == 0; i += 2) {
        uint32_t record = gs_read_u32(reader, UINT32_MAX);
        uint32_t event = gs_read_u32(reader, UINT32_MAX);
        for (; next < import->item_count && import->items[next].record <= record; next++) {
            struct gs_import_item *item = &import->items[next];
            if (!item->done && item->record == record && item->event == event) {
                item->done = true;
                import->untried--;
                break;
            }
        }
    }
}

static uint32_t *find_counter(struct gs_import *import, const struct gs_import_item *item) {
    return import->notes[item->note].is_copy ? &import->copied_count : &import->refused;
}

/* GS_EHOME is never retried. */
static void list(struct gs_import *import, struct gs_import_item *item) {
    item->error = GS_EHOME;
    *find_counter(import, item) += 1;
    import->untried--;
}

static void set_id(struct gs_import_note *note) {
    if (note->is_copy) {
        const char *text = note->name + strlen(GS_NOTE_LOST_COPY);
        (void)sodium_hex2bin(note->id, sizeof note->id, text, strlen(text), NULL, NULL, NULL);
    } else {
        gs_hash16("gs-lost-note-v1", note->name, strlen(note->name), "", 0, note->id);
    }
}

/* The note must have been verified. */
static int add_note(struct gs_core *core, const char *name, struct gs_slice bytes, bool is_copy) {
    static const char found[] = GS_NOTE_FOUND;
    struct gs_import *import = core->import;
    struct gs_reader reader;
    if ((is_copy ? import->copied_bytes : import->bytes) + bytes.length > GS_IMPORT_BYTES_MAX) {
        return 0; /* past the cap: with a later start, when those before are done */
    }
    gs_array_reserve((void **)&import->notes, &import->note_capacity, import->note_count, sizeof *import->notes);
    import->must_strip = true; /* a checkpoint or a snapshot may bring erasures */
    uint32_t number = import->note_count++;
    import->notes[number] = (struct gs_import_note){.is_copy = is_copy};
    import->notes[number].found = strncmp(name, found, sizeof found - 1) == 0;
    import->notes[number].is_suspension =
        is_copy || strncmp(name, GS_NOTE_SUSPENDED, sizeof GS_NOTE_SUSPENDED - 1) == 0;
    memcpy(import->notes[number].name, name, strnlen(name, sizeof import->notes[number].name - 1));
    set_id(&import->notes[number]);
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    reader.nodes_left = UINT32_MAX; /* each record is bounded by itself */
    uint32_t members = gs_read_array(&reader, 3);
    const uint32_t version = gs_read_u32(&reader, UINT32_MAX);
    import->notes[number].is_listed = is_copy || version == GS_SAVED_VERSION_LISTED;
    const uint32_t first = import->item_count;
    int error = 0;
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0 && reader.error == 0 && error == 0; left--) {
        const uint8_t *start = reader.at;
        struct gs_record record;
        if (gs_record_read(&reader, &record) == 0) {
            error = add_record(core, number, gs_slice_make(start, (size_t)(reader.at - start)));
        }
    }
    if (error == 0 && members >= 3) {
        read_done(import, first, &reader);
    }
    struct gs_import_note *note = &import->notes[number];
    if (error == 0 && !is_copy && reader.error == 0 && reader.at != reader.end) {
        note->is_listed = false;
        const struct gs_slice fates = gs_read_bin(&reader, SIZE_MAX);
        gs_buffer_append(&note->fates, fates.bytes, fates.length);
    }
    for (uint32_t i = first; note->is_suspension && i < import->item_count; i++) {
        if (!import->items[i].done && note->is_listed) {
            list(import, &import->items[i]);
        }
    }
    /* Even mere bookkeeping is merged, because cursors and causal tokens cover it. */
    if (note->is_suspension && !is_copy && !note->is_listed) {
        gs_merge_request(core);
    }
    return error;
}

int gs_import_recover(struct gs_core *core, const char *name, struct gs_slice bytes) {
    const bool is_copy = strncmp(name, GS_NOTE_LOST_COPY, sizeof GS_NOTE_LOST_COPY - 1) == 0;
    const bool is_left = strncmp(name, GS_NOTE_LEFT, sizeof GS_NOTE_LEFT - 1) == 0;
    if (!is_copy && !is_left && strncmp(name, GS_NOTE_IMPORT, sizeof GS_NOTE_IMPORT - 1) != 0) {
        return 0;
    }
    const int error = gs_saved_records_verify(bytes, core->config.trust, &core->config.cluster, is_copy);
    if (is_copy && error != 0) { /* a peer offers it again */
        gs_update_note(&core->later, name, &(struct gs_buffer){0});
        return 0;
    }
    return error != 0 || is_left ? error : add_note(core, name, bytes, is_copy);
}

/* A run of elements goes to the end of its list: where it stood among others is not in the delta. `ops` are those of
 * the same delta before it. */
static uint64_t place_insert(const struct gs_aggregate *state, const struct gs_op *ops, uint32_t count,
                             const struct gs_path *path) {
    uint64_t position = state != NULL ? gs_aggregate_count_entries(state, path) : 0;
    for (uint32_t i = 0; i < count; i++) {
        if (ops[i].kind == GS_OP_INSERT && gs_index_is_path(&ops[i].path, path)) {
            struct gs_reader reader;
            gs_reader_init(&reader, ops[i].value.bytes, ops[i].value.length);
            position += gs_read_array(&reader, UINT32_MAX);
        }
    }
    return position;
}

/* What a person would have asked for. GS_EUNSUPPORTED: the delta does not tell. */
static int make_op(const struct gs_core *core, const struct gs_aggregate *state, const struct gs_event_change *on,
                   uint32_t index, struct gs_arena *arena, struct gs_op *ops) {
    const struct gs_change *change = &on->delta.changes[index];
    struct gs_op *op = &ops[index];
    *op = (struct gs_op){.kind = change->kind,
                         .path = change->path,
                         .value = change->value,
                         .member = change->member,
                         .type = change->type,
                         .again = change};
    const struct gs_origin_state *target = NULL;
    switch (change->kind) {
    case GS_OP_INCREMENT:
    case GS_OP_INCREMENT_BC:
    case GS_OP_SCORE_BY:
        op->value = gs_spend_encode_amount(arena, change->by);
        return 0;
    case GS_OP_INCREMENT_ONCE:
        op->once = change->once;
        op->value = gs_spend_encode_amount(arena, 0);
        return 0;
    case GS_OP_GRANT_ONCE: /* it counts once, here, too */
        op->once = change->once;
        op->bound = change->bound;
        op->value = gs_spend_encode_amount(arena, 0);
        return 0;
    case GS_OP_TAKEOVER: /* like a draw, if a later change needed it (gs_stamp.takes_from) */
    case GS_OP_DRAW:     /* who needs it draws again */
        if (on->delta.changes[on->delta.count - 1].kind == GS_OP_TAKEOVER) {
            return 0;
        }
        op->kind = GS_OP_INCREMENT_BC;
        op->value = gs_spend_encode_amount(arena, 0);
        return 0;
    case GS_OP_GRANT:
        op->kind = GS_OP_CREATE;
        op->type = GS_TYPE_BOUNDED_COUNTER;
        op->bound = change->bound;
        op->initial = change->bound + change->by;
        return 0;
    case GS_OP_TRANSFER: /* to the region's present life */
        target = gs_registry_find(core, &change->target);
        op->value = gs_spend_encode_amount(arena, change->by);
        op->target = change->target;
        op->has_target = target == NULL;
        op->target_name = target != NULL ? gs_slice_make(target->region, strlen(target->region)) : op->target_name;
        return 0;
    case GS_OP_INSERT:
        op->position = place_insert(state, ops, index, &change->path);
        return 0;
    case GS_OP_APPEND:
    case GS_OP_RESTORE: /* an id from a fork may name another entry here */
        op->kind = GS_OP_APPEND;
        op->keep = change->keep;
        op->placed = change->placed;
        return 0;
    case GS_OP_DELETE:
    case GS_OP_DELETE_ENTRIES:
    case GS_OP_DELETE_IDS:
    case GS_OP_UPDATE:
        return GS_EUNSUPPORTED;
    /* These need no conversion. There is no default, so that the compiler reports a new kind. */
    case GS_OP_SET:
    case GS_OP_UNSET:
    case GS_OP_ADD:
    case GS_OP_REMOVE:
    case GS_OP_MAX:
    case GS_OP_MIN:
    case GS_OP_MAKE_MAP:
    case GS_OP_CREATE:
    case GS_OP_WRITE:
    case GS_OP_ENABLE:
    case GS_OP_DISABLE:
    case GS_OP_ENABLE_DW:
    case GS_OP_DISABLE_DW:
    case GS_OP_ADD_RW:
    case GS_OP_REMOVE_RW:
    case GS_OP_SCORE_TO:
    case GS_OP_REMOVE_MEMBER:
    case GS_OP_OBSERVE:
    case GS_OP_REQUIRE:
    case GS_OP_EXPIRE:
    case GS_OP_RESET:
    case GS_OP_SCORE_MAX:
    case GS_OP_SCORE_MIN:
    case GS_OP_STRIKE:
    case GS_OP_KIND_COUNT:
        break;
    }
    return 0;
}

static bool has_insert(const struct gs_event *event) {
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_delta *delta = &event->changes[i].delta;
        for (uint32_t j = 0; j < delta->count; j++) {
            if (delta->changes[j].kind == GS_OP_INSERT) {
                return true;
            }
        }
    }
    return false;
}

void gs_import_make_key(const struct gs_batch_head *head, uint64_t seq, struct gs_idempotency *ret_key) {
    uint8_t number[8];
    gs_hash hash;
    gs_put_be(number, seq, 8);
    struct gs_buffer bytes = {0};
    gs_buffer_append(&bytes, head->hash.bytes, GS_HASH_SIZE);
    gs_buffer_append(&bytes, number, sizeof number);
    gs_hash_bytes("gs-import-v1", bytes.bytes, bytes.length, &hash);
    gs_buffer_close(&bytes);
    *ret_key = (struct gs_idempotency){.present = true};
    memcpy(ret_key->key, hash.bytes, sizeof ret_key->key);
    memcpy(ret_key->request, hash.bytes + sizeof ret_key->key, sizeof ret_key->request);
}

static bool is_erased(const struct gs_core *core, const struct gs_event_change *change) {
    return change->delta.erases || gs_erasure_has(core, change->aggregate_type, change->aggregate_id);
}

int gs_import_make_write(const struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *event,
                         struct gs_arena *arena, struct gs_write *ret_write) {
    const bool hides_actor = gs_core_hides_actor(core, event->actor, event->clock); /* a new event would show it */
    struct gs_slice detached = gs_core_hides_data(core, event) ? (struct gs_slice){0} : event->detached;
    uint32_t count = 0;
    struct gs_write_change *changes = gs_arena_alloc(arena, event->change_count * sizeof *changes);
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_event_change *change = &event->changes[i];
        if (gs_change_is_foreign(core, change)) {
            detached = is_erased(core, change) ? (struct gs_slice){0} : detached;
            continue;
        }
        if (is_erased(core, change)) {
            changes[count++] = (struct gs_write_change){
                .aggregate_type = change->aggregate_type, .aggregate_id = change->aggregate_id, .kind = GS_WRITE_ERASE};
            detached = (struct gs_slice){0};
            continue;
        }
        struct gs_op *ops = gs_arena_alloc(arena, change->delta.count * sizeof *ops + 1);
        const struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
        struct gs_aggregate *read = NULL;
        const bool must_read = cell != NULL && cell->aggregate == NULL && has_insert(event);
        int error = must_read ? gs_cold_read(core, cell, &read) : 0;
        const struct gs_aggregate *state = cell != NULL && read == NULL ? cell->aggregate : read;
        uint32_t op_count = 0;
        for (uint32_t j = 0; error == 0 && j < change->delta.count; j++) {
            error = make_op(core, state, change, j, arena, ops);
        }
        for (uint32_t j = 0; error == 0 && j < change->delta.count; j++) {
            ops[op_count] = ops[j];
            op_count += !gs_change_marks_deletion(&change->delta.changes[j]); /* the new event derives its own */
        }
        gs_aggregate_free(read);
        if (error != 0) {
            return error;
        }
        changes[count++] = (struct gs_write_change){.aggregate_type = change->aggregate_type,
                                                    .aggregate_id = change->aggregate_id,
                                                    .kind = GS_WRITE_OPS,
                                                    .ops = ops,
                                                    .op_count = op_count,
                                                    .prefix = "/ops"};
    }
    *ret_write =
        (struct gs_write){.event_type = event->event_type,
                          .actor = hides_actor ? gs_slice_make(GS_ERASED_ACTOR, strlen(GS_ERASED_ACTOR)) : event->actor,
                          .idempotency = event->idempotency,
                          .detached = detached,
                          .internal = true,
                          .change_count = count,
                          .changes = changes};
    if (!event->idempotency.present) {
        gs_import_make_key(head, event->seq, &ret_write->idempotency);
    }
    return 0;
}

/* What else has become of the only thing of its kind is known to its home alone: a person has to look.
 * Also when the type has homes no more: what was listed must not be written by itself then. */
static bool has_home(const struct gs_core *core, const struct gs_event *event) {
    bool any = false;
    for (uint32_t i = 0; i < event->change_count && !any; i++) {
        any = gs_home_type_find(core, event->changes[i].aggregate_type) != NULL &&
              !is_erased(core, &event->changes[i]) && !gs_change_is_foreign(core, &event->changes[i]);
    }
    return any;
}

/* The owner may be deleting such an aggregate, and the write would survive that. */
static bool meets_announcement(const struct gs_core *core, const struct gs_event *event) {
    bool any = false;
    for (uint32_t i = 0; i < event->change_count && !any; i++) {
        const struct gs_cell *cell =
            gs_cell_find(core, event->changes[i].aggregate_type, event->changes[i].aggregate_id);
        any = cell != NULL && cell->announced;
    }
    return any;
}

static void refuse(struct gs_core *core, struct gs_import_item *item, int error, const char *detail) {
    struct gs_import *import = core->import;
    import->refused += item->error == 0 ? 1 : 0;
    import->untried -= item->error == 0 ? 1 : 0;
    free(item->detail);
    item->error = error; /* GS_EHOME is never retried */
    item->detail = strdup(detail);
}

/* The command for the batch of the item at `first`, or as much of it as goes together. */
static int make_command(struct gs_core *core, uint32_t first, bool again, struct gs_command *command) {
    struct gs_import *import = core->import;
    const struct gs_import_item *begin = &import->items[first];
    struct gs_batch_head head;
    struct gs_event *events = NULL;
    int error = gs_import_decode(gs_contents_of(&import->notes[begin->note].records[begin->record]), &command->arena,
                                 &head, &events);
    struct gs_write *writes = gs_arena_alloc(&command->arena, WRITES_MAX * sizeof *writes);
    if (error != 0) {
        return error;
    }
    for (uint32_t i = first; i < import->item_count && command->request.write.count < WRITES_MAX; i++) {
        struct gs_import_item *item = &import->items[i];
        const struct gs_event *event = &events[item->event];
        bool other = item->note != begin->note || item->record != begin->record;
        if (other || (has_insert(event) && command->request.write.count > 0)) {
            break; /* where a list ends is known once those before are written */
        }
        if (item->done || (item->error != 0 && !again)) {
            continue;
        }
        if (has_home(core, event)) {
            refuse(core, item, GS_EHOME,
                   "the event changes an aggregate that has a home, and the home has continued without the event: "
                   "submit the write again if it is still needed");
            continue;
        }
        if (meets_announcement(core, event)) {
            refuse(core, item, GS_EOVERLOADED, "the event changes an expired aggregate that is not deleted yet");
            continue;
        }
        error = gs_import_make_write(core, &head, event, &command->arena, &writes[command->request.write.count]);
        if (error == GS_EUNSUPPORTED) {
            refuse(core, item, error, "the event deletes or updates list or log entries whose places are unknown");
            continue;
        }
        if (error != 0) {
            return error;
        }
        import->batch[command->request.write.count++] = i;
        if (has_insert(event)) {
            break;
        }
    }
    command->request.write.writes = writes;
    return 0;
}

void gs_import_write_note(const struct gs_import *import, const struct gs_import_note *note, struct gs_buffer *out) {
    const uint32_t number = (uint32_t)(note - import->notes);
    const bool has_fates = !note->is_listed && note->fates.length > 0;
    uint32_t done = 0;
    for (uint32_t i = 0; i < import->item_count; i++) {
        done += import->items[i].note == number && import->items[i].done;
    }
    gs_write_array(out, 3);
    gs_write_uint(out, has_fates || note->is_listed ? GS_SAVED_VERSION_LISTED : GS_SAVED_VERSION);
    gs_write_array(out, note->record_count);
    for (uint32_t i = 0; i < note->record_count; i++) {
        gs_buffer_append(out, note->records[i].bytes, note->records[i].length);
    }
    gs_write_array(out, 2 * done);
    for (uint32_t i = 0; i < import->item_count; i++) {
        if (import->items[i].note == number && import->items[i].done) {
            gs_write_uint(out, import->items[i].record);
            gs_write_uint(out, import->items[i].event);
        }
    }
    if (has_fates) {
        gs_write_bin(out, note->fates.bytes, note->fates.length);
    }
}

void gs_import_save_note(struct gs_core *core, uint32_t number) {
    struct gs_import *import = core->import;
    struct gs_import_note *note = &import->notes[number];
    struct gs_buffer bytes = {0};
    uint32_t left = 0;
    for (uint32_t i = 0; i < import->item_count; i++) {
        left += import->items[i].note == number && !import->items[i].done;
    }
    note->is_unsaved = false;
    if (note->finished) {
        return;
    }
    const bool is_merging = note->is_suspension && !note->is_listed && gs_merge_is_pending(core);
    note->finished = left == 0 && !is_merging;
    if (note->is_suspension && !is_merging && !note->is_listed) {
        gs_lost_copies_hasten(core); /* until a peer has a copy, the list depends on this disk */
    }
    note->is_listed = note->is_suspension && !is_merging;
    if (!note->finished) {
        gs_import_write_note(import, note, &bytes);
    }
    gs_update_note(&core->later, note->name, &bytes);
}

int gs_import_add_copy(struct gs_core *core, const uint8_t id[GS_LIST_ID_SIZE], struct gs_slice bytes) {
    const uint32_t number = core->import->note_count;
    char name[GS_NOTE_NAME_MAX + 1] = GS_NOTE_LOST_COPY;
    sodium_bin2hex(name + strlen(GS_NOTE_LOST_COPY), 2 * GS_LIST_ID_SIZE + 1, id, GS_LIST_ID_SIZE);
    int error = core->import->command == NULL ? add_note(core, name, bytes, true) : 0;
    if (error != 0 || core->import->note_count == number) {
        return error;
    }
    gs_import_strip(core);
    gs_import_save_note(core, number);
    return 0;
}

/* A region that empties its log lists the events that no peer has confirmed, and one may have received them. */
static bool has_arrived(const struct gs_core *core, const struct gs_import_item *item) {
    const struct gs_closed *closed = gs_closing_find(core, &item->origin);
    return item->seq <= gs_vector_seq(&core->origins.applied, &item->origin) &&
           (closed == NULL || item->seq <= closed->final);
}

void gs_import_settle_merged(struct gs_core *core) {
    struct gs_import *import = core->import;
    for (struct gs_import_item *item = import->items; item != NULL && item < import->items + import->item_count;
         item++) {
        if (import->notes[item->note].is_listed && !item->done && has_arrived(core, item)) {
            gs_import_settle(import, item);
        }
        if (!import->notes[item->note].is_suspension || item->done || item->error != 0) {
            continue;
        }
        if (item->fate == GS_FATE_OMITTED) {
            list(import, item);
        } else {
            item->done = true;
            import->untried--;
            import->done++;
        }
    }
    for (uint32_t i = 0; i < import->note_count; i++) {
        if (import->notes[i].is_suspension && !import->notes[i].is_listed) {
            gs_import_save_note(core, i);
        }
    }
}

/* A command under way borrows from the records, so they are replaced only when there is none. */
void gs_import_strip(struct gs_core *core) {
    struct gs_import *import = core->import;
    gs_held_strip(core);
    import->must_strip = import->command != NULL;
    for (uint32_t i = 0; !import->must_strip && i < import->note_count; i++) {
        struct gs_import_note *note = &import->notes[i];
        bool any = false;
        for (uint32_t j = 0; !note->finished && j < note->record_count; j++) {
            struct gs_buffer stripped = {0};
            bool changed = false;
            gs_strip_with_subjects(core, gs_contents_of(&note->records[j]), &stripped, &changed);
            gs_buffer_close(changed ? &note->records[j] : &stripped);
            note->records[j] = changed ? stripped : note->records[j];
            any = any || changed;
        }
        if (any) {
            gs_import_save_note(core, i);
        }
    }
}

/* Of events that were found, those of other regions: their authors may have found them, too. They would write them
 * under the same keys, so what arrives from them is known for what it is; two that cross would both count. A retired
 * region keeps no link for long and cannot write, so it lists the events instead of waiting for their authors. */
static bool is_for_others(const struct gs_core *core, const struct gs_import_item *item) {
    if (!core->import->notes[item->note].found || core->import->notes[item->note].is_suspension || core->mode.retired) {
        return false;
    }
    /* Not by the registry: the cut may have left nothing of that life. */
    const struct gs_trust_entry *author = gs_trust_find_origin(core->config.trust, &item->origin, &item->incarnation);
    const struct gs_peer_state *peer = author != NULL ? gs_members_link(core, &author->key) : NULL;
    return author != NULL && gs_stable_counts(core, author) &&
           (peer == NULL || !peer->heard || core->mono_ms - peer->up_mono_ms < OTHERS_MS);
}

/* The first item that is to be tried, or item_count. */
static uint32_t find_next(const struct gs_core *core, bool again) {
    const struct gs_import *import = core->import;
    const struct gs_import_item *other = NULL; /* the last one that is for others: the next are often like it */
    uint32_t next = again ? 0 : import->tried_prefix;
    for (; next < import->item_count; next++) {
        const struct gs_import_item *item = &import->items[next];
        if (item->done || item->error == GS_EHOME || (item->error != 0 && !again) ||
            (other != NULL && other->note == item->note && gs_origin_equal(&other->origin, &item->origin))) {
            continue;
        }
        if (!import->notes[item->note].is_suspension && !is_for_others(core, item)) {
            break;
        }
        other = item;
    }
    return next;
}

bool gs_import_is_pending(const struct gs_core *core, const struct gs_command *command) {
    const struct gs_import *import = core->import;
    const struct gs_idempotency *request = &command->request.write.writes[0].idempotency;
    if (import->untried == 0 || !request->present || command->owner == import) {
        return false;
    }
    for (uint32_t i = 0; i < import->item_count; i++) {
        const struct gs_import_item *item = &import->items[i];
        if (!item->done && item->error == 0 && item->has_key &&
            memcmp(item->key, request->key, sizeof item->key) == 0 && !is_for_others(core, item)) {
            return true;
        }
    }
    return false;
}

static void settle_notes(struct gs_core *core) {
    for (uint32_t i = 0; i < core->import->note_count; i++) {
        if (!core->import->notes[i].is_suspension) {
            gs_import_save_note(core, i);
        }
    }
}

/* Writes what goes together with the item at `first`, if anything of it is to be written. */
static int write_some(struct gs_core *core, uint32_t first, bool again, struct gs_update *update) {
    struct gs_import *import = core->import;
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    if (import->batch == NULL) {
        import->batch = calloc(WRITES_MAX, sizeof *import->batch);
    }
    int error = make_command(core, first, again, command);
    if (error != 0 || command->request.write.count == 0) {
        gs_command_free(command);
        return error == GS_ENOMEM ? error : 0;
    }
    command->owner = import;
    import->command = command;
    import->count = command->request.write.count;
    return gs_write_command(core, command, update);
}

bool gs_import_may_write(const struct gs_core *core) {
    return gs_writer_may(core, GS_WRITER_IMPORTS) && !core->decisions->must_cut &&
           gs_waits_count(core, GS_LINE_BACKLOG) == 0 && core->stats.started &&
           (!core->mode.catching_up || gs_catch_up_is_importing(core)) && !gs_decisions_pending(core) &&
           (!gs_drain_is_on(core) || core->mode.retired);
}

bool gs_import_has_work(const struct gs_core *core) {
    return core->import->untried > 0 && find_next(core, false) < core->import->item_count;
}

uint64_t gs_import_deadline(const struct gs_core *core) {
    bool is_due = gs_catch_up_is_importing(core) && core->import->count == 0 && gs_import_may_write(core);
    return is_due ? core->mono_ms : UINT64_MAX;
}

static void skip_tried(struct gs_import *import) {
    while (import->tried_prefix < import->item_count &&
           (import->items[import->tried_prefix].done || import->items[import->tried_prefix].error != 0)) {
        import->tried_prefix++;
    }
}

int gs_import_tick(struct gs_core *core, struct gs_update *update) {
    struct gs_import *import = core->import;
    if (import->must_strip) {
        gs_import_strip(core);
    }
    if (!gs_import_may_write(core) || import->count > 0 || import->note_count == 0) {
        return 0;
    }
    skip_tried(import);
    bool again = import->refused > 0 && core->mono_ms >= import->retry_mono_ms;
    uint32_t next = find_next(core, false);
    if (next == import->item_count && again) {
        import->retry_mono_ms = core->mono_ms + RETRY_MS;
        next = find_next(core, true);
    } else {
        again = false;
    }
    int error = 0;
    for (uint32_t i = 0; error == 0 && next < import->item_count && i < LISTED_MAX; i++) {
        error = write_some(core, next, again, update);
        next = import->count > 0 || again ? import->item_count : find_next(core, false);
    }
    for (uint32_t i = 0; error == 0 && !gs_merge_is_pending(core) && i < import->note_count; i++) {
        if (import->notes[i].is_suspension && !import->notes[i].is_listed) {
            gs_import_save_note(core, i);
        }
    }
    return error;
}

static void take_result(struct gs_core *core, const struct gs_command *command, uint32_t index) {
    struct gs_import *import = core->import;
    struct gs_import_item *item = &import->items[import->batch[index]];
    int error = command->error != 0 ? command->error : command->result.write.items[index].error;
    if (error == GS_ERETIRED) {
        refuse(core, item, error, gs_error_message(error));
        return;
    }
    if (command->error != 0 || error == GS_EOVERLOADED) {
        return; /* tried again */
    }
    bool answered = command->result.write.items[index].replayed &&
                    records_answer(command->request.write.writes[index].changes->aggregate_type);
    if (error != 0 && error != GS_EIDEMPOTENCY && !answered) { /* the key's request has arrived otherwise */
        refuse(core, item, error, command->result.write.items[index].problem.detail);
        return;
    }
    import->refused -= item->error != 0 ? 1 : 0;
    import->untried -= item->error == 0 ? 1 : 0;
    item->error = 0;
    item->done = true;
    import->done++;
}

void gs_import_answered(struct gs_core *core, struct gs_update *update) {
    struct gs_import *import = core->import;
    for (uint32_t i = 0; i < update->answer_count; i++) {
        struct gs_command *command = update->answers[i];
        if (command->owner != import) {
            continue;
        }
        memmove(update->answers + i, update->answers + i + 1,
                (update->answer_count - i - 1) * sizeof(struct gs_command *));
        update->answer_count--;
        for (uint32_t j = 0; j < import->count; j++) {
            take_result(core, command, j);
        }
        gs_command_free(command);
        import->command = NULL;
        import->count = 0;
        if (import->must_strip) {
            gs_import_strip(core);
        }
        if (find_next(core, false) != import->item_count) {
            return;
        }
        settle_notes(core);
        return;
    }
}

void gs_import_settle(struct gs_import *import, struct gs_import_item *item) {
    GS_ASSERT(!item->done && gs_import_is_only_listed(item));
    item->done = import->notes[item->note].is_unsaved = true;
    *find_counter(import, item) -= 1;
}

void gs_import_dismiss(struct gs_core *core, const struct gs_import_note *note, const gs_origin *origin,
                       uint64_t last_seq) {
    struct gs_import *import = core->import;
    bool has_changed = false;
    for (uint32_t i = 0; i < import->item_count; i++) {
        struct gs_import_item *item = &import->items[i];
        if (!item->done && gs_import_is_only_listed(item) && item->seq <= last_seq &&
            (note == NULL || note == &import->notes[item->note]) &&
            (origin == NULL || gs_origin_equal(origin, &item->origin))) {
            gs_import_settle(import, item);
            has_changed = true;
        }
        if (has_changed && (i + 1 == import->item_count || item[1].note != item->note)) {
            gs_import_save_note(core, item->note);
            has_changed = false;
        }
    }
}

uint32_t gs_import_waiting(const struct gs_import *import) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < import->item_count; i++) {
        const struct gs_import_item *item = &import->items[i];
        count += item->done || gs_import_is_only_listed(item) ? 0 : 1;
    }
    return count;
}

uint32_t gs_import_listed_count(const struct gs_core *core) {
    const struct gs_import *import = core->import;
    uint32_t count = 0;
    for (uint32_t i = 0; import->refused + import->copied_count > 0 && i < import->item_count; i++) {
        count += !import->items[i].done && gs_import_is_only_listed(&import->items[i]) ? 1 : 0;
    }
    return count;
}

void gs_import_close(struct gs_core *core) {
    struct gs_import *import = core->import;
    for (uint32_t i = 0; i < import->note_count; i++) {
        for (uint32_t j = 0; j < import->notes[i].record_count; j++) {
            gs_buffer_close(&import->notes[i].records[j]);
        }
        free(import->notes[i].records);
        gs_buffer_close(&import->notes[i].fates);
    }
    for (uint32_t i = 0; i < import->item_count; i++) {
        free(import->items[i].detail);
    }
    gs_command_free(import->command);
    free(import->notes);
    free(import->items);
    free(import->batch);
    gs_arena_close(&import->arena);
}

void gs_import_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats) {
    ret_stats->imported = core->import->done;
    ret_stats->import_refused = core->import->refused;
    ret_stats->import_waiting = gs_import_waiting(core->import);
}
