/* The ledger as JSON: GS_COMMAND_CONFLICTS, newest first. */
#include "node/core/log/group.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/state/ledger.h"

#include <globalstate/json_document.h>

#include <string.h>

enum { VALUE_MEMBERS = 7 };

struct window {
    gs_hlc from, to; /* 0: none of the values keeps a clock */
};

static void write_clock(const struct gs_core *core, struct gs_reader *reader, struct gs_buffer *out) {
    if (gs_peek_kind(reader) == GS_KIND_NIL) {
        gs_read_nil(reader);
        gs_json_null(out, "vectorClock");
        return;
    }
    gs_json_object(out, "vectorClock");
    for (uint32_t left = gs_read_array(reader, UINT32_MAX); left > 0; left--) {
        gs_origin origin;
        gs_read_array_exact(reader, 2);
        gs_read_bin_exact(reader, origin.bytes, GS_ORIGIN_SIZE);
        gs_json_open_text(out, NULL);
        gs_registry_write_name(core, &origin, out);
        gs_json_close_key(out);
        gs_json_uint(out, NULL, gs_read_uint(reader));
    }
    gs_json_end_object(out);
}

static void write_value(const struct gs_core *core, struct gs_reader *reader, struct window *window,
                        struct gs_buffer *out) {
    gs_origin origin;
    gs_read_array_exact(reader, VALUE_MEMBERS);
    gs_read_bin_exact(reader, origin.bytes, GS_ORIGIN_SIZE);
    uint64_t seq = gs_read_uint(reader);
    gs_hlc clock = gs_read_uint(reader);
    uint64_t type = gs_read_uint(reader);
    struct gs_slice value = gs_skip_value(reader);
    uint64_t size = gs_read_uint(reader);
    gs_json_object(out, NULL);
    gs_json_value(out, "value", value);
    if (size == 0) {
        gs_json_text(out, "type", gs_type_name((int)type));
    } else if (size > GS_LEDGER_VALUE_MAX) {
        gs_json_uint(out, "valueBytes", size);
    }
    gs_json_open_text(out, "region");
    gs_registry_write_name(core, &origin, out);
    gs_json_close_text(out);
    gs_json_uint(out, "seq", seq);
    if (clock != 0) {
        gs_json_clock(out, "timestamp", clock);
        window->from = window->from == 0 || clock < window->from ? clock : window->from;
        window->to = gs_hlc_observe(window->to, clock);
    }
    write_clock(core, reader, out);
    gs_json_end_object(out);
}

void gs_ledger_write_entry(const struct gs_core *core, const struct gs_ledger_entry *entry, struct gs_buffer *out) {
    struct gs_reader reader;
    struct window window = {0};
    size_t names = entry->type.length + entry->id.length;
    gs_reader_init(&reader, entry->bytes + names, entry->length - names);
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", entry->type);
    gs_json_slice(out, "aggregateId", entry->id);
    gs_read_array_exact(&reader, 5);
    gs_json_slice(out, "path", gs_read_str(&reader, SIZE_MAX));
    uint64_t type = gs_read_uint(&reader);
    struct gs_slice rule = gs_read_str(&reader, SIZE_MAX);
    gs_hlc updated = gs_read_uint(&reader);
    uint32_t count = gs_read_array(&reader, UINT32_MAX);
    gs_json_text(out, "type", type == GS_LEDGER_EVENT ? "event" : gs_type_name((int)type));
    gs_json_slice(out, "rule", rule);
    gs_json_name(out, "winner");
    for (uint32_t i = 0; i < count; i++) {
        if (i == 1) {
            gs_json_array(out, "losers");
        }
        write_value(core, &reader, &window, out);
    }
    gs_json_end_array(out);
    if (window.to == 0) {
        window = (struct window){.from = updated, .to = updated};
    }
    gs_json_clock(out, "detectedAt", window.to);
    gs_json_object(out, "window");
    gs_json_uint(out, "ms", gs_hlc_ms(window.to) - gs_hlc_ms(window.from));
    gs_json_clock(out, "from", window.from);
    gs_json_clock(out, "to", window.to);
    gs_json_end_object(out);
    gs_json_uint(out, "number", entry->number);
    gs_json_text(out, "recordedBy", core->origins.self->region);
    gs_json_end_object(out);
}

/* Who wrote the values, and when they met; `ret_writers` (optional) has room for `max`. */
static uint32_t read_writers(const struct gs_ledger_entry *entry, struct gs_conflict_writer *ret_writers, uint32_t max,
                             gs_hlc *ret_met) {
    struct gs_reader reader;
    size_t names = entry->type.length + entry->id.length;
    gs_hlc met = 0;
    gs_reader_init(&reader, entry->bytes + names, entry->length - names);
    gs_read_array_exact(&reader, 5);
    (void)gs_skip_value(&reader); /* path, type and rule */
    (void)gs_skip_value(&reader);
    (void)gs_skip_value(&reader);
    gs_hlc updated = gs_read_uint(&reader);
    uint32_t count = gs_read_array(&reader, UINT32_MAX);
    for (uint32_t i = 0; i < count; i++) {
        struct gs_conflict_writer writer;
        gs_read_array_exact(&reader, VALUE_MEMBERS);
        gs_read_bin_exact(&reader, writer.origin.bytes, GS_ORIGIN_SIZE);
        writer.seq = gs_read_uint(&reader);
        met = gs_hlc_observe(met, gs_read_uint(&reader));
        for (int left = VALUE_MEMBERS - 3; left > 0; left--) {
            (void)gs_skip_value(&reader);
        }
        if (ret_writers != NULL && i < max) {
            ret_writers[i] = writer;
        }
    }
    *ret_met = met != 0 ? met : updated;
    return count;
}

static bool is_of_time(const struct gs_ledger_entry *entry, const struct gs_command *command) {
    gs_hlc met = 0;
    if (command->request.conflicts.to_ms == 0) {
        return true;
    }
    (void)read_writers(entry, NULL, 0, &met);
    return gs_hlc_ms(met) >= command->request.conflicts.from_ms && gs_hlc_ms(met) <= command->request.conflicts.to_ms;
}

static bool is_wanted(const struct gs_ledger_entry *entry, const struct gs_command *command) {
    return (command->request.conflicts.before == 0 || entry->number < command->request.conflicts.before) &&
           (command->request.conflicts.type.length == 0 ||
            gs_slice_compare(entry->type, command->request.conflicts.type) == 0) &&
           (command->request.conflicts.id.length == 0 ||
            gs_slice_compare(entry->id, command->request.conflicts.id) == 0) &&
           is_of_time(entry, command);
}

/* One item: the names, for whoever may not see them all or looks for others, and the document. */
static int write_item(struct gs_core *core, struct gs_command *command, const struct gs_ledger_entry *entry,
                      struct gs_conflict_item *item) {
    struct gs_buffer json = {0};
    gs_ledger_write_entry(core, entry, &json);
    int error = json.failed;
    const void *copy = error == 0 ? gs_arena_copy(&command->arena, json.bytes, json.length) : NULL;
    const void *type = gs_arena_copy(&command->arena, entry->type.bytes, entry->type.length);
    const void *id = gs_arena_copy(&command->arena, entry->id.bytes, entry->id.length);
    gs_hlc met = 0;
    uint32_t count = read_writers(entry, NULL, 0, &met);
    struct gs_conflict_writer *writers = gs_arena_alloc(&command->arena, (count + 1) * sizeof *writers);
    if (writers != NULL) {
        (void)read_writers(entry, writers, count, &met);
    }
    *item = (struct gs_conflict_item){.number = entry->number,
                                      .type = gs_slice_make(type, entry->type.length),
                                      .id = gs_slice_make(id, entry->id.length),
                                      .json = gs_slice_make(copy, json.length),
                                      .writers = writers,
                                      .writer_count = count};
    gs_buffer_close(&json);
    return error != 0 ? error : copy == NULL || type == NULL || id == NULL || writers == NULL ? GS_ENOMEM : 0;
}

int gs_ledger_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_CONFLICTS);
    uint32_t limit =
        command->request.conflicts.limit < GS_LEDGER_PAGE_MAX ? command->request.conflicts.limit : GS_LEDGER_PAGE_MAX;
    struct gs_conflict_item *items = gs_arena_alloc(&command->arena, (limit + 1) * sizeof *items);
    uint64_t group = 0;
    command->error = items == NULL ? GS_ENOMEM : 0;
    for (const struct gs_ledger_entry *entry = core->ledger.newest; entry != NULL && command->error == 0;
         entry = entry->older) {
        if (!is_wanted(entry, command)) {
            continue;
        }
        if (command->result.conflicts.count == limit) {
            command->result.conflicts.has_more = true;
            break;
        }
        group = entry->group > group ? entry->group : group;
        command->error = write_item(core, command, entry, &items[command->result.conflicts.count]);
        command->result.conflicts.count += command->error == 0 ? 1 : 0;
    }
    command->result.conflicts.items = items;
    command->result.conflicts.recorded = core->ledger.recorded;
    return gs_group_answer(core, command, command->error == 0 ? group : 0, update);
}
