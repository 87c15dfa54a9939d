#include "node/cli/rollback/rollback_report.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/base/system/terminal.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdlib.h>

enum { DIFFERENCES_MAX = 100, VALUE_BYTES_MAX = 200 };

struct counter {
    struct gs_table_entry entry; /* the key is "type path" */
    long double change;          /* exact for 64 bits, and a larger sum does not overflow */
};

static void write_member(struct gs_slice map, const char *name, const char *after, struct gs_buffer *out) {
    gs_terminal_escape(gs_map_text(map, name), out);
    gs_buffer_text(out, after);
}

static void add_counter(struct gs_rollback_report *report, struct gs_slice aggregate, struct gs_slice shown) {
    struct gs_buffer key = {0};
    write_member(aggregate, "aggregateType", " ", &key);
    write_member(shown, "path", "", &key);
    struct counter *counter =
        gs_rollback_intern(&report->counters, &report->arena, gs_contents_of(&key), sizeof *counter);
    counter->change +=
        (long double)gs_rollback_integer(shown, "after") - (long double)gs_rollback_integer(shown, "before");
    gs_buffer_close(&key);
}

static void add_timer(struct gs_rollback_report *report, struct gs_slice shown) {
    uint64_t due_ms = 0;
    if (gs_slice_is(gs_map_text(shown, "change"), "removed")) {
        report->removed_timers++;
        return;
    }
    report->restored_timers++;
    report->due_timers += gs_time_parse(gs_map_text(shown, "dueAt"), &due_ms) == 0 && due_ms <= gs_wall_ms();
}

static void begin_note(const char *kind, struct gs_slice aggregate, struct gs_slice note, struct gs_buffer *out) {
    gs_buffer_text(out, kind);
    write_member(aggregate, "aggregateType", "/", out);
    write_member(aggregate, "aggregateId", gs_map_text(note, "path").length > 0 ? " " : "", out);
    write_member(note, "path", ": ", out);
}

static void write_value(const char *before, struct gs_slice value, struct gs_buffer *out) {
    struct gs_buffer json = {0};
    gs_json_value(&json, NULL, value);
    size_t length = json.length < VALUE_BYTES_MAX ? json.length : VALUE_BYTES_MAX;
    while (length < json.length && (json.bytes[length] & 0xc0) == 0x80) {
        length++;
    }
    gs_buffer_text(out, before);
    gs_terminal_escape(gs_slice_make(json.bytes, length), out);
    gs_buffer_text(out, length < json.length ? "… (--json has the rest)" : "");
    gs_buffer_close(&json);
}

static void add_differences(struct gs_rollback_report *report, struct gs_slice aggregate) {
    struct gs_buffer *out = &report->differences;
    struct gs_items each = gs_items_of(gs_map_get(aggregate, "differences"));
    report->lacks_differences |=
        gs_map_get(aggregate, "counters").length > 0 && gs_map_get(aggregate, "differences").length == 0;
    for (; report->shown_differences < DIFFERENCES_MAX && gs_items_next(&each); report->shown_differences++) {
        const struct gs_slice before = gs_map_get(each.value, "before");
        const struct gs_slice after = gs_map_get(each.value, "after");
        begin_note(out->length == 0 ? "Differences:\n  " : "  ", aggregate, each.value, out);
        if (before.length > 0) {
            write_value(after.length > 0 ? "" : "loses ", before, out);
        }
        if (after.length > 0) {
            write_value(before.length > 0 ? " -> " : "gains ", after, out);
        }
        gs_buffer_byte(out, '\n');
    }
    report->omitted_differences += each.left + (uint64_t)gs_rollback_integer(aggregate, "differencesOmitted");
}

void gs_rollback_report_add(struct gs_rollback_report *report, struct gs_slice response) {
    struct gs_buffer *notes = &report->notes;
    report->canceled += (uint64_t)gs_rollback_integer(response, "canceled");
    for (struct gs_items each = gs_items_of(gs_map_get(gs_map_get(response, "consequences"), "dependents"));
         gs_items_next(&each);) {
        report->followed += gs_consequence_report_add_dependent(&report->consequences, each.value);
    }
    for (struct gs_items each = gs_items_of(gs_map_get(gs_map_get(response, "consequences"), "uncertain"));
         gs_items_next(&each);) {
        gs_places_add(&report->consequences.places, each.value, each.value);
    }
    for (struct gs_items each = gs_items_of(gs_map_get(response, "aggregates")); gs_items_next(&each);) {
        add_differences(report, each.value);
        if (report->keeps_json) {
            gs_json_value(&report->aggregates_json, NULL, each.value);
        }
        for (struct gs_items item = gs_items_of(gs_map_get(each.value, "counters")); gs_items_next(&item);) {
            add_counter(report, each.value, item.value);
        }
        for (struct gs_items item = gs_items_of(gs_map_get(each.value, "timers")); gs_items_next(&item);) {
            add_timer(report, item.value);
        }
        for (struct gs_items item = gs_items_of(gs_map_get(each.value, "uncertain")); gs_items_next(&item);) {
            gs_places_add(&report->consequences.places, each.value, item.value);
        }
        for (struct gs_items item = gs_items_of(gs_map_get(each.value, "keptSeasons")); gs_items_next(&item);) {
            begin_note("kept: ", each.value, item.value, notes);
            write_member(item.value, "kept", " of season ", notes);
            gs_buffer_printf(notes, "%" PRId64 "\n", gs_rollback_integer(item.value, "season"));
        }
    }
}

/* Writes the line of an event, and its item of a JSON array. */
static void write_event(const char *kind, const struct gs_found_event *event, const char *detail,
                        struct gs_buffer *notes, struct gs_buffer *json) {
    gs_buffer_text(notes, kind);
    gs_terminal_escape(gs_characters_of(event->id), notes);
    for (uint32_t i = 0; i < event->count; i++) {
        gs_buffer_text(notes, i == 0 ? " (" : ", ");
        gs_terminal_escape(event->aggregates[i]->entry.key, notes);
    }
    gs_buffer_text(notes, "): ");
    gs_terminal_escape(gs_characters_of(detail), notes);
    gs_buffer_byte(notes, '\n');
    gs_json_object(json, NULL);
    gs_json_text(json, "eventId", event->id);
    gs_json_text(json, "detail", detail);
    gs_json_end_object(json);
}

void gs_rollback_report_add_failure(struct gs_rollback_report *report, const struct gs_found_event *event) {
    report->failed++;
    write_event("cannot cancel ", event, event->failure, &report->notes, &report->failures_json);
}

void gs_rollback_report_add_refund(struct gs_rollback_report *report, const struct gs_found_event *event,
                                   const struct gs_found_event *cause, const struct gs_found_amount *spent) {
    struct gs_buffer detail = {0};
    if (spent != NULL) {
        const struct gs_slice name = spent->aggregate->entry.key;
        gs_buffer_printf(&detail, "canceling it returns %" PRIu64 " to %.*s %.*s", -(uint64_t)spent->by,
                         (int)name.length, (const char *)name.bytes, (int)spent->path.length,
                         (const char *)spent->path.bytes);
    }
    gs_buffer_printf(&detail, "%s, but its possible cause %s stays in effect", spent != NULL ? "" : "it is canceled",
                     cause->id);
    gs_buffer_byte(&detail, '\0');
    write_event("refund: ", event, (const char *)detail.bytes, &report->notes, &report->refunds_json);
    gs_buffer_close(&detail);
}

static void write_list(const char *name, const struct gs_buffer *items, struct gs_buffer *out) {
    gs_json_array(out, name);
    gs_buffer_append(out, items->bytes, items->length);
    gs_json_end_array(out);
}

void gs_rollback_report_write_json(const struct gs_rollback_report *report, struct gs_buffer *out) {
    gs_json_uint(out, "canceled", report->canceled);
    gs_json_bool(out, "estimate", report->estimated > 0);
    gs_json_bool(out, "consequencesIncomplete", report->consequences.is_incomplete);
    write_list("aggregates", &report->aggregates_json, out);
    write_list("uncertain", &report->consequences.places.json, out);
    write_list("dependents", &report->consequences.dependents_json, out);
    write_list("brokenRules", &report->consequences.rules_json, out);
    write_list("pendingTimers", &report->consequences.timers_json, out);
    write_list("failures", &report->failures_json, out);
    write_list("refunds", &report->refunds_json, out);
}

static void print_differences(const struct gs_rollback_report *report) {
    gs_print_lines(stdout, gs_contents_of(&report->differences));
    if (report->omitted_differences > 0) {
        gs_print("%" PRIu64 " more differences are not shown; --dry-run --json lists all.\n",
                 report->omitted_differences);
    }
    if (report->lacks_differences) {
        gs_print("The differences are not shown. They need the scope state:read.\n");
    }
}

static int compare_counters(const void *a, const void *b) {
    return gs_slice_compare(((const struct counter *)a)->entry.key, ((const struct counter *)b)->entry.key);
}

void gs_rollback_report_print(struct gs_rollback_report *report, bool is_dry_run, bool follows) {
    struct counter *sorted = gs_arena_alloc(&report->arena, (report->counters.count + 1) * sizeof *sorted);
    print_differences(report);
    gs_consequence_report_print(&report->consequences, follows);
    const uint64_t known = report->done + report->followed;
    size_t count = 0;
    for (void *each = gs_table_next(&report->counters, NULL); each != NULL;
         each = gs_table_next(&report->counters, each)) {
        sorted[count++] = *(struct counter *)each;
    }
    qsort(sorted, count, sizeof *sorted, compare_counters);
    gs_print_lines(stdout, gs_contents_of(&report->notes));
    gs_print("%s %" PRIu64 " events on %" PRIu64 " aggregates; %" PRIu64 " were already canceled, %" PRIu64
             " cannot be canceled.\n",
             is_dry_run ? "Would cancel" : "Canceled", report->canceled, report->aggregates,
             known > report->canceled ? known - report->canceled : 0, report->failed);
    if (follows && report->failed > 0) {
        gs_print(
            "The consequences above assume that nothing is blocked. Resolve the obstacles, and repeat the command.\n");
    }
    if (report->removed_timers + report->restored_timers > 0) {
        gs_print("Timers: %" PRIu64 " removed, %" PRIu64 " restored, of which %" PRIu64 " are due and run at once.\n",
                 report->removed_timers, report->restored_timers, report->due_timers);
    }
    if (count > 0) {
        gs_print("Net change of each counter:\n");
    }
    for (size_t i = 0; i < count; i++) {
        char change[64];
        (void)snprintf(change, sizeof change, "%+.0Lf", sorted[i].change);
        gs_print("  %.*s %s\n", (int)sorted[i].entry.key.length, (const char *)sorted[i].entry.key.bytes, change);
    }
    if (report->estimated > 0) {
        gs_print("%" PRIu64 " connected events were previewed in parts. Their figures assume that no counter falls "
                 "below its minimum, and that the events did not remove counters. Their differences are an estimate, "
                 "because each part starts from the current state.\n",
                 report->estimated);
    }
}

void gs_rollback_report_close(struct gs_rollback_report *report) {
    gs_consequence_report_close(&report->consequences);
    gs_table_close(&report->counters);
    gs_arena_close(&report->arena);
    gs_buffer_close(&report->notes);
    gs_buffer_close(&report->differences);
    gs_buffer_close(&report->aggregates_json);
    gs_buffer_close(&report->failures_json);
    gs_buffer_close(&report->refunds_json);
}
