/* An entry's bytes: type and id of the aggregate, NUL-free text after each other; then one canonical value
 *
 *     [path, type of the field, rule, clock of the event, [[origin, seq, clock, type, value | nil, size, [[origin,
 * seq], …] | nil], …]]
 *
 * with the winner first. Names of regions are looked up when the entry is shown: an incarnation that has ended since
 * goes by another name. */
#include "node/core/state/ledger.h"
#include "node/base/assertion.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/witness.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/foreign.h"
#include "node/core/state/private.h"
#include "node/model/paths.h"

#include <globalstate/json.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ORIGINS_SHOWN_MAX = 64, VALUES_MAX = 64 };

struct meeting {
    struct gs_core *core;
    struct gs_cell *cell;
    const struct gs_delta *delta;
};

static void drop_oldest(struct gs_ledger *ledger) {
    struct gs_ledger_entry *entry = ledger->oldest;
    ledger->oldest = entry->newer;
    *(entry->newer != NULL ? &entry->newer->older : &ledger->newest) = NULL;
    ledger->count--;
    ledger->bytes -= sizeof *entry + entry->length;
    free(entry);
}

void gs_ledger_close(struct gs_ledger *ledger) {
    while (ledger->count > 0) {
        drop_oldest(ledger);
    }
}

static bool is_of(const struct gs_conflict_value *value, const struct gs_delta *delta) {
    return value->dot.at.seq == delta->seq && gs_origin_equal(&value->dot.origin, &delta->origin);
}

/* Is it a whole field, of several types under one name, that goes on to change while it stands there? That is one
 * meeting, not one for each change; and who changed it last need not be who made it meet the others. */
static bool is_field(const struct gs_conflict *conflict, const struct gs_conflict_value *value) {
    return strcmp(conflict->rule, "type_precedence") == 0 && value->clock == 0;
}

/* Then the path must be one that the event has changed. */
static bool touches(const struct gs_delta *delta, const struct gs_path *path) {
    for (uint32_t i = 0; i < delta->count; i++) {
        if (gs_path_contains(path, &delta->changes[i].path)) {
            return true;
        }
    }
    return false;
}

static bool is_news(const struct meeting *meeting, const struct gs_conflict *conflict) {
    bool field = false;
    for (uint32_t i = 0; i < conflict->count; i++) {
        if (is_of(&conflict->values[i], meeting->delta)) {
            return true;
        }
        field = field || is_field(conflict, &conflict->values[i]);
    }
    return field && touches(meeting->delta, &conflict->path);
}

static uint64_t fingerprint_of(const struct meeting *meeting, struct gs_slice path,
                               const struct gs_conflict *conflict) {
    crypto_generichash_state hash;
    uint64_t fingerprint = 0;
    crypto_generichash_init(&hash, NULL, 0, crypto_generichash_BYTES_MIN);
    crypto_generichash_update(&hash, meeting->cell->entry.key.bytes, meeting->cell->entry.key.length);
    crypto_generichash_update(&hash, path.bytes, path.length);
    for (uint32_t i = 0; i < conflict->count; i++) {
        const struct gs_conflict_value *value = &conflict->values[i];
        static const gs_dot nobody;
        const gs_dot *dot = is_field(conflict, value) ? &nobody : &value->dot;
        uint64_t numbers[3] = {dot->at.seq, dot->at.index, (uint64_t)value->type};
        crypto_generichash_update(&hash, dot->origin.bytes, GS_ORIGIN_SIZE);
        crypto_generichash_update(&hash, (const uint8_t *)numbers, sizeof numbers);
    }
    uint8_t digest[crypto_generichash_BYTES_MIN];
    crypto_generichash_final(&hash, digest, sizeof digest);
    memcpy(&fingerprint, digest, sizeof fingerprint);
    return fingerprint;
}

static bool is_recorded(const struct gs_ledger *ledger, uint64_t fingerprint) {
    for (const struct gs_ledger_entry *entry = ledger->newest; entry != NULL; entry = entry->older) {
        if (entry->fingerprint == fingerprint) {
            return true;
        }
    }
    return false;
}

/* The first event of `origin` among the other values: what a writer that is concurrent with it cannot have seen. */
static uint64_t first_rival(const struct gs_conflict *conflict, uint32_t own, const gs_origin *origin) {
    uint64_t first = UINT64_MAX;
    for (uint32_t i = 0; i < conflict->count; i++) {
        const gs_dot *dot = &conflict->values[i].dot;
        if (i != own && dot->at.seq != 0 && gs_origin_equal(&dot->origin, origin) && dot->at.seq < first) {
            first = dot->at.seq;
        }
    }
    return first;
}

/* The vector clock that the writer of value `own` had of the aggregate, its own event included: by what its log says
 * that it had applied, and nothing of the other values. nil if that is too long ago to be remembered. */
static void write_clock(const struct meeting *meeting, const struct gs_conflict *conflict, uint32_t own,
                        struct gs_buffer *out) {
    const gs_dot *dot = &conflict->values[own].dot;
    const struct gs_context *context = gs_aggregate_context(meeting->cell->aggregate);
    const struct gs_origin_state *writer = dot->at.seq != 0 ? gs_registry_find(meeting->core, &dot->origin) : NULL;
    struct gs_buffer list = {0};
    uint32_t count = 0;
    bool known = writer != NULL;
    for (uint32_t i = 0; i < context->count && known && count < ORIGINS_SHOWN_MAX; i++) {
        const gs_origin *origin = &context->entries[i].origin;
        uint64_t seq = dot->at.seq;
        if (!gs_origin_equal(origin, &dot->origin)) {
            known = gs_witness_at(meeting->core, writer, dot->at.seq, origin, &seq);
            uint64_t rival = first_rival(conflict, own, origin);
            uint64_t last = gs_context_seq(context, origin);
            seq = seq < rival ? seq : rival - 1;
            seq = seq < last ? seq : last;
        }
        if (known && seq > 0) {
            gs_write_array(&list, 2);
            gs_write_bin(&list, origin->bytes, GS_ORIGIN_SIZE);
            gs_write_uint(&list, seq);
            count++;
        }
    }
    if (known) {
        gs_write_array(out, count);
        gs_buffer_append(out, list.bytes, list.length);
    } else {
        gs_write_nil(out);
    }
    gs_buffer_close(&list);
}

static void write_value(const struct meeting *meeting, const struct gs_conflict *conflict, uint32_t index,
                        struct gs_buffer *out) {
    const struct gs_conflict_value *value = &conflict->values[index];
    gs_write_array(out, 7);
    gs_write_bin(out, value->dot.origin.bytes, GS_ORIGIN_SIZE);
    gs_write_uint(out, value->dot.at.seq);
    gs_write_uint(out, value->clock);
    gs_write_uint(out, (uint64_t)value->type);
    if (value->value.length > 0 && value->value.length <= GS_LEDGER_VALUE_MAX) {
        gs_buffer_append(out, value->value.bytes, value->value.length);
    } else {
        gs_write_nil(out);
    }
    gs_write_uint(out, value->value.length);
    write_clock(meeting, conflict, index, out);
}

static void write_entry(const struct meeting *meeting, struct gs_slice path, const struct gs_conflict *conflict,
                        struct gs_buffer *out) {
    const struct gs_cell *cell = meeting->cell;
    uint32_t count = conflict->count < VALUES_MAX ? conflict->count : VALUES_MAX;
    gs_buffer_append(out, gs_cell_type(cell).bytes, gs_cell_type(cell).length);
    gs_buffer_append(out, gs_cell_id(cell).bytes, gs_cell_id(cell).length);
    gs_write_array(out, 5);
    gs_write_str(out, path.bytes, path.length);
    gs_write_uint(out, (uint64_t)conflict->type);
    gs_write_str(out, conflict->rule, strlen(conflict->rule));
    gs_write_uint(out, cell->updated);
    gs_write_array(out, count);
    for (uint32_t i = 0; i < count; i++) {
        write_value(meeting, conflict, i, out);
    }
}

void gs_ledger_restore(struct gs_ledger *ledger, uint64_t fingerprint, size_t type_length, size_t id_length,
                       struct gs_slice bytes) {
    struct gs_ledger_entry *entry = malloc(sizeof *entry + bytes.length);
    *entry = (struct gs_ledger_entry){
        .number = ++ledger->recorded, .fingerprint = fingerprint, .older = ledger->newest, .length = bytes.length};
    memcpy(entry->bytes, bytes.bytes, bytes.length);
    entry->type = gs_slice_make(entry->bytes, type_length);
    entry->id = gs_slice_make(entry->bytes + type_length, id_length);
    *(ledger->newest != NULL ? &ledger->newest->newer : &ledger->oldest) = entry;
    ledger->newest = entry;
    ledger->count++;
    ledger->bytes += sizeof *entry + entry->length;
    while (ledger->count > GS_LEDGER_ENTRIES_MAX || (ledger->bytes > GS_LEDGER_BYTES_MAX && ledger->count > 1)) {
        drop_oldest(ledger);
    }
}

static void add(const struct meeting *meeting, uint64_t fingerprint, const struct gs_buffer *bytes) {
    struct gs_ledger *ledger = meeting->core->ledger;
    gs_ledger_restore(ledger, fingerprint, gs_cell_type(meeting->cell).length, gs_cell_id(meeting->cell).length,
                      gs_slice_make(bytes->bytes, bytes->length));
    ledger->newest->group = meeting->core->mode.recovering ? 0 : meeting->core->log.open.number;
}

static int record(void *context, const struct gs_conflict *conflict) {
    const struct meeting *meeting = context;
    if (meeting->cell->erased || !is_news(meeting, conflict)) {
        return 0;
    }
    struct gs_buffer path = {0};
    struct gs_buffer bytes = {0};
    gs_path_write(&conflict->path, &path);
    uint64_t fingerprint = fingerprint_of(meeting, gs_slice_make(path.bytes, path.length), conflict);
    if (!is_recorded(meeting->core->ledger, fingerprint)) {
        write_entry(meeting, gs_slice_make(path.bytes, path.length), conflict, &bytes);
        add(meeting, fingerprint, &bytes);
    }
    gs_buffer_close(&path);
    gs_buffer_close(&bytes);
    return 0;
}

/* The entry stays in the list, because the journal's entries are numbered consecutively. */
static void empty_entry(struct gs_ledger *ledger, struct gs_ledger_entry *entry) {
    static const uint8_t empty[] = GS_LEDGER_EMPTY;
    size_t names = entry->type.length + entry->id.length;
    if (entry->length > names + sizeof empty) {
        sodium_memzero(entry->bytes + names, entry->length - names);
        memcpy(entry->bytes + names, empty, sizeof empty);
        ledger->bytes -= entry->length - names - sizeof empty;
        entry->length = names + sizeof empty;
        entry->fingerprint = 0;
    }
}

void gs_ledger_erase(struct gs_core *core) {
    for (struct gs_ledger_entry *entry = core->ledger->oldest; entry != NULL; entry = entry->newer) {
        if (gs_erasure_has(core, entry->type, entry->id)) {
            empty_entry(core->ledger, entry);
        }
    }
}

void gs_ledger_meet(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta, bool alone) {
    struct meeting meeting = {.core = core, .cell = cell, .delta = delta};
    if (!alone && gs_aggregate_context(cell->aggregate)->count < 2) {
        return; /* only one origin has ever written here */
    }
    gs_aggregate_visit_met(cell->aggregate, delta, record, &meeting);
}

/* An event as a value: its id, as the API shows it. */
static struct gs_conflict_value as_value(const gs_origin *origin, uint64_t seq, gs_hlc clock, struct gs_buffer *out) {
    char id[2 * GS_ORIGIN_SIZE + 24];
    sodium_bin2hex(id, sizeof id, origin->bytes, GS_ORIGIN_SIZE);
    (void)snprintf(id + (ptrdiff_t)(2 * GS_ORIGIN_SIZE), sizeof id - (size_t)(2 * GS_ORIGIN_SIZE), "-%llu",
                   (unsigned long long)seq);
    gs_write_str(out, id, strlen(id));
    return (struct gs_conflict_value){.op = "",
                                      .dot = {.origin = *origin, .at = {.seq = seq}},
                                      .clock = clock,
                                      .type = (enum gs_type)GS_LEDGER_EVENT,
                                      .value = gs_slice_make(out->bytes, out->length)};
}

void gs_ledger_duplicate(struct gs_core *core, const gs_origin *origin, const struct gs_event *event,
                         const struct gs_idempotency_entry *first, bool same) {
    bool later = event->clock > first->clock ||
                 (event->clock == first->clock && memcmp(origin->bytes, first->origin.bytes, GS_ORIGIN_SIZE) > 0);
    struct gs_buffer ids[2] = {{0}, {0}};
    struct gs_conflict_value values[2];
    values[later ? 0 : 1] = as_value(&first->origin, first->seq, first->clock, &ids[0]);
    values[later ? 1 : 0] = as_value(origin, event->seq, event->clock, &ids[1]);
    const struct gs_conflict conflict = {.type = (enum gs_type)GS_LEDGER_EVENT,
                                         .rule = same ? "crossed_requests" : "crossed_keys",
                                         .count = 2,
                                         .values = values};
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_event_change *change = &event->changes[i];
        struct meeting meeting = {.core = core,
                                  .cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id),
                                  .delta = &change->delta};
        if (meeting.cell != NULL) {
            record(&meeting, &conflict);
        }
    }
    gs_buffer_close(&ids[0]);
    gs_buffer_close(&ids[1]);
}

void gs_ledger_write_journal(const struct gs_core *core, uint64_t after, struct gs_keep_entries *journal) {
    struct gs_buffer *out = &journal->entries;
    const struct gs_ledger_entry *entry = core->ledger->newest;
    while (entry != NULL && entry->older != NULL && entry->older->number > after) {
        entry = entry->older;
    }
    bool any = entry != NULL && entry->number > after;
    journal->first = any ? entry->number : core->ledger->recorded + 1;
    journal->last = core->ledger->recorded;
    journal->oldest = core->ledger->oldest != NULL ? core->ledger->oldest->number : core->ledger->recorded + 1;
    for (; any && entry != NULL; entry = entry->newer) {
        gs_write_array(out, 4);
        gs_write_uint(out, entry->fingerprint);
        gs_write_uint(out, entry->type.length);
        gs_write_uint(out, entry->id.length);
        gs_write_bin(out, entry->bytes, entry->length);
    }
}

int gs_ledger_read_entry(struct gs_core *core, struct gs_reader *reader, uint64_t number) {
    GS_ASSERT(number > 0);
    gs_read_array_exact(reader, 4);
    uint64_t fingerprint = gs_read_uint(reader);
    uint32_t type_length = gs_read_u32(reader, GS_ID_BYTES_MAX);
    uint32_t id_length = gs_read_u32(reader, GS_ID_BYTES_MAX);
    struct gs_slice bytes = gs_read_bin(reader, SIZE_MAX);
    if (reader->error != 0 || bytes.length < type_length + id_length) {
        return reader->error != 0 ? reader->error : GS_ECORRUPT;
    }
    core->ledger->recorded = number - 1;
    gs_ledger_restore(core->ledger, fingerprint, type_length, id_length, bytes);
    struct gs_ledger_entry *entry = core->ledger->newest;
    if (gs_core_is_foreign(core, entry->type, entry->id)) {
        empty_entry(core->ledger, entry);
    }
    return 0;
}
