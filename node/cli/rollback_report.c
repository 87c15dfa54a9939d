#include "node/cli/rollback_report.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/base/system/terminal.h"

#include <globalstate/hlc.h>

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

struct counter {
    struct gs_table_entry entry; /* the key is "type path" */
    long double change;          /* exact for 64 bits, and a larger sum does not overflow */
};

static int64_t integer_of(struct gs_slice map, const char *name) {
    const struct gs_slice value = gs_map_get(map, name);
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return gs_read_int(&reader);
}

static void write_member(struct gs_slice map, const char *name, const char *after, struct gs_buffer *out) {
    gs_terminal_escape(gs_map_text(map, name), out);
    gs_buffer_text(out, after);
}

/* Returns NULL when out of memory. */
static struct counter *find_counter(struct gs_rollback_report *report, struct gs_slice key) {
    if (report->counters.count == 0) {
        randombytes_buf(report->counters.secret, sizeof report->counters.secret);
    }
    void *known = gs_table_find(&report->counters, key);
    if (known != NULL) {
        return known;
    }
    struct counter *counter = gs_arena_alloc(&report->arena, sizeof *counter);
    key.bytes = gs_arena_copy(&report->arena, key.bytes, key.length);
    if (counter == NULL || key.bytes == NULL) {
        return NULL;
    }
    *counter = (struct counter){.entry.key = key};
    return gs_table_insert(&report->counters, &counter->entry) == 0 ? counter : NULL;
}

static void add_counter(struct gs_rollback_report *report, struct gs_slice aggregate, struct gs_slice shown) {
    struct gs_buffer key = {0};
    write_member(aggregate, "aggregateType", " ", &key);
    write_member(shown, "path", "", &key);
    struct counter *counter = key.failed == 0 ? find_counter(report, gs_contents_of(&key)) : NULL;
    if (counter != NULL) {
        counter->change += (long double)integer_of(shown, "after") - (long double)integer_of(shown, "before");
    } else {
        report->notes.failed = GS_ENOMEM;
    }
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

void gs_rollback_report_add(struct gs_rollback_report *report, struct gs_slice response) {
    struct gs_buffer *notes = &report->notes;
    report->canceled += (uint64_t)integer_of(response, "canceled");
    for (struct gs_items each = gs_items_of(gs_map_get(gs_map_get(response, "consequences"), "dependents"));
         gs_items_next(&each);) {
        report->followed += gs_consequence_report_add_dependent(&report->consequences, each.value);
    }
    for (struct gs_items each = gs_items_of(gs_map_get(response, "aggregates")); gs_items_next(&each);) {
        for (struct gs_items item = gs_items_of(gs_map_get(each.value, "counters")); gs_items_next(&item);) {
            add_counter(report, each.value, item.value);
        }
        for (struct gs_items item = gs_items_of(gs_map_get(each.value, "timers")); gs_items_next(&item);) {
            add_timer(report, item.value);
        }
        for (struct gs_items item = gs_items_of(gs_map_get(each.value, "uncertain")); gs_items_next(&item);) {
            begin_note("uncertain: ", each.value, item.value, notes);
            write_member(item.value, "reason", "\n", notes);
        }
        for (struct gs_items item = gs_items_of(gs_map_get(each.value, "keptSeasons")); gs_items_next(&item);) {
            begin_note("kept: ", each.value, item.value, notes);
            write_member(item.value, "kept", " of season ", notes);
            gs_buffer_printf(notes, "%" PRId64 "\n", integer_of(item.value, "season"));
        }
    }
}

void gs_rollback_report_add_failure(struct gs_rollback_report *report, const struct gs_found_event *event) {
    struct gs_buffer *notes = &report->notes;
    report->failed++;
    gs_buffer_text(notes, "cannot cancel ");
    gs_terminal_escape(gs_characters_of(event->id), notes);
    for (uint32_t i = 0; i < event->count; i++) {
        gs_buffer_text(notes, i == 0 ? " (" : ", ");
        gs_terminal_escape(event->aggregates[i]->entry.key, notes);
    }
    gs_buffer_text(notes, "): ");
    gs_terminal_escape(gs_characters_of(event->failure), notes);
    gs_buffer_byte(notes, '\n');
}

static int compare_counters(const void *a, const void *b) {
    return gs_slice_compare(((const struct counter *)a)->entry.key, ((const struct counter *)b)->entry.key);
}

int gs_rollback_report_print(struct gs_rollback_report *report, bool is_dry_run, bool follows) {
    struct counter *sorted = gs_arena_alloc(&report->arena, (report->counters.count + 1) * sizeof *sorted);
    if (sorted == NULL || report->notes.failed != 0 ||
        gs_consequence_report_print(&report->consequences, follows) != 0) {
        return GS_ENOMEM;
    }
    const uint64_t known = report->done + report->followed;
    size_t count = 0;
    for (void *each = gs_table_next(&report->counters, NULL); each != NULL;
         each = gs_table_next(&report->counters, each)) {
        sorted[count++] = *(struct counter *)each;
    }
    qsort(sorted, count, sizeof *sorted, compare_counters);
    if (report->notes.length > 0) {
        gs_print_lines(stdout, gs_contents_of(&report->notes));
    }
    gs_print("%s %" PRIu64 " events on %" PRIu64 " aggregates; %" PRIu64 " were already canceled, %" PRIu64
             " cannot be canceled.\n",
             is_dry_run ? "Would cancel" : "Canceled", report->canceled, report->aggregates,
             known > report->canceled ? known - report->canceled : 0, report->failed);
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
                 "below its minimum, and that the events did not remove counters.\n",
                 report->estimated);
    }
    return 0;
}

void gs_rollback_report_close(struct gs_rollback_report *report) {
    gs_consequence_report_close(&report->consequences);
    gs_table_close(&report->counters);
    gs_arena_close(&report->arena);
    gs_buffer_close(&report->notes);
}
