/* GS_COMMAND_CONFLICTS: reads the ledger, newest first. */
#include "node/core/log/group.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"
#include "node/core/show/show.h"
#include "node/core/state/foreign.h"
#include "node/core/state/ledger.h"
#include "node/core/state/private.h"

#include <string.h>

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
        gs_read_array_exact(&reader, GS_LEDGER_VALUE_MEMBERS);
        gs_read_bin_exact(&reader, writer.origin.bytes, GS_ORIGIN_SIZE);
        writer.seq = gs_read_uint(&reader);
        met = gs_hlc_observe(met, gs_read_uint(&reader));
        for (int left = GS_LEDGER_VALUE_MEMBERS - 3; left > 0; left--) {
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

void gs_ledger_report_names(struct gs_report *report, struct gs_conflicts_result *page) {
    page->region = gs_report_text(report, report->core->origins.self->region);
    page->origins = gs_origins_report(report);
}

struct gs_conflict_item gs_ledger_report_entry(struct gs_report *report, const struct gs_ledger_entry *entry) {
    size_t names = entry->type.length + entry->id.length;
    struct gs_conflict_item item = {
        .number = entry->number,
        .type = gs_report_slice(report, entry->type),
        .id = gs_report_slice(report, entry->id),
        .record = gs_report_slice(report, gs_slice_make(entry->bytes + names, entry->length - names)),
    };
    item.writer_count = read_writers(entry, NULL, 0, &item.detected);
    item.writers = gs_report_array(report, item.writer_count, sizeof *item.writers);
    struct gs_reader reader;
    (void)read_writers(entry, item.writers, item.writer_count, &item.detected);
    gs_reader_init(&reader, item.record.bytes, item.record.length);
    gs_read_array_exact(&reader, 5);
    (void)gs_skip_value(&reader); /* path and type */
    (void)gs_skip_value(&reader);
    item.rule = gs_read_str(&reader, SIZE_MAX);
    return item;
}

void gs_ledger_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_CONFLICTS);
    struct gs_report report = {.core = core, .arena = &command->arena};
    struct gs_conflicts_result *page = &command->result.conflicts;
    uint32_t limit =
        command->request.conflicts.limit < GS_LEDGER_PAGE_MAX ? command->request.conflicts.limit : GS_LEDGER_PAGE_MAX;
    uint64_t group = 0;
    *page = (struct gs_conflicts_result){.items = gs_report_array(&report, limit, sizeof *page->items),
                                         .recorded = core->ledger->recorded};
    for (const struct gs_ledger_entry *entry = core->ledger->newest; entry != NULL; entry = entry->older) {
        if (!is_wanted(entry, command) || gs_erasure_has(core, entry->type, entry->id) ||
            gs_core_is_foreign(core, entry->type, entry->id)) {
            continue;
        }
        if (page->count == limit) {
            page->has_more = true;
            break;
        }
        group = entry->group > group ? entry->group : group;
        page->items[page->count++] = gs_ledger_report_entry(&report, entry);
    }
    if (page->count > 0) {
        gs_ledger_report_names(&report, page);
    }
    gs_group_answer(core, command, group, update);
}
