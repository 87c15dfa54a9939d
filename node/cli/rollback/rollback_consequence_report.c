#include "node/cli/rollback/rollback_consequence_report.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/rollback/rollback_advice.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct tally {
    struct gs_table_entry entry;
    uint64_t count;
};

/* Counts the key once more, and returns its new count. */
static uint64_t count_key(struct gs_consequence_report *report, struct gs_table *table, struct gs_slice key) {
    struct tally *tally = gs_rollback_intern(table, &report->arena, key, sizeof *tally);
    return ++tally->count;
}

/* Appends `form`, in which {NAME} stands for the text of that member. */
static void write_form(const char *form, struct gs_slice shown, struct gs_buffer *out) {
    for (const char *open; (open = strchr(form, '{')) != NULL; form = strchr(open, '}') + 1) {
        char name[32];
        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(open + 1, "}"), open + 1);
        gs_buffer_append(out, form, (size_t)(open - form));
        gs_terminal_escape(gs_map_text(shown, name), out);
    }
    gs_buffer_text(out, form);
}

void gs_consequence_report_begin_round(struct gs_consequence_report *report) {
    report->lines.length = report->rules_json.length = report->timers_json.length = 0;
    report->overwrites = report->round_players = 0;
    report->breaks_bound = report->has_timers = false;
}

void gs_consequence_report_add(struct gs_consequence_report *report, struct gs_slice shown) {
    for (struct gs_items each = gs_items_of(gs_map_get(shown, "brokenRules")); gs_items_next(&each);) {
        const struct gs_slice rule = gs_map_text(each.value, "rule");
        report->breaks_bound |= gs_slice_is(rule, "min") || gs_slice_is(rule, "max") || gs_slice_is(rule, "maxSize") ||
                                gs_slice_is(rule, "maxBytes");
        gs_json_value(&report->rules_json, NULL, each.value);
        write_form("broken rule: {aggregateType}/{aggregateId} {path} {detail}\n", each.value, &report->lines);
    }
    for (struct gs_items each = gs_items_of(gs_map_get(shown, "pendingTimers")); gs_items_next(&each);) {
        report->has_timers = true;
        gs_json_value(&report->timers_json, NULL, each.value);
        write_form("pending timer: {aggregateType}/{aggregateId} {key} will run {action} at {dueAt}\n", each.value,
                   &report->lines);
    }
    for (struct gs_items each = gs_items_of(gs_map_get(shown, "uncertain")); gs_items_next(&each);) {
        gs_places_add(&report->places, each.value, each.value);
    }
    report->overwrites += (uint64_t)gs_rollback_integer(shown, "overwrites");
    report->round_players += (uint64_t)gs_rollback_integer(shown, "otherPlayers");
    report->other_players =
        report->round_players > report->other_players ? report->round_players : report->other_players;
    report->caveat.length = 0;
    write_form("{caveat}\n", shown, &report->caveat);
}

static const char *explain_kept(struct gs_slice reason) {
    static const char *const reasons[][2] = {
        {"migration", "it is a migration"},
        {"once", "a server wrote it with a once name"},
        {"keep", "--keep names its type"},
        {"erased", "it also changed an erased aggregate"},
        {"cross_shard", "it also changed an aggregate of another shard"},
        {"gone", "retention or an erasure has removed history that its rollback needs"},
        {"too_large", "it is too far back in the history of an aggregate"}};
    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++) {
        if (gs_slice_is(reason, reasons[i][0])) {
            return reasons[i][1];
        }
    }
    return "it cannot be canceled";
}

bool gs_consequence_report_add_dependent(struct gs_consequence_report *report, struct gs_slice shown) {
    const struct gs_slice reason = gs_map_text(shown, "keptBecause");
    if (count_key(report, &report->events, gs_map_text(shown, "eventId")) != 1) {
        return false;
    }
    count_key(report, &report->types, gs_map_text(shown, "eventType"));
    report->count++;
    gs_json_value(&report->dependents_json, NULL, shown);
    if (reason.length > 0) {
        report->kept++;
        write_form("not followed: {eventId} ({eventType}) depends on {aggregateType}/{aggregateId} {path}{timer}, but ",
                   shown, &report->kept_lines);
        gs_buffer_printf(&report->kept_lines, "%s\n", explain_kept(reason));
    }
    return reason.length == 0;
}

void gs_consequence_report_exclude(struct gs_consequence_report *report, struct gs_slice id) {
    count_key(report, &report->events, id);
}

void gs_consequence_report_fail(struct gs_consequence_report *report, const char *why) {
    report->is_incomplete = true;
    gs_buffer_text(&report->lines, "The list of consequences is incomplete: ");
    gs_terminal_escape(gs_characters_of(why), &report->lines);
    gs_buffer_byte(&report->lines, '\n');
}

void gs_consequence_report_check_keep(struct gs_consequence_report *report, const char *type) {
    const struct gs_slice name = gs_characters_of(type);
    struct gs_slice best = {0};
    if (gs_table_find(&report->types, name) != NULL) {
        return;
    }
    for (struct gs_table_entry *each = NULL; (each = gs_table_next(&report->types, each)) != NULL;) {
        best = gs_rollback_resemblance(each->key, name) > gs_rollback_resemblance(best, name) ? each->key : best;
    }
    gs_buffer_printf(&report->lines, "--keep %s matches no dependent event, and spares nothing.", type);
    gs_buffer_text(&report->lines, best.length > 0 ? " Did you mean --keep " : "");
    gs_terminal_escape(best, &report->lines);
    gs_buffer_text(&report->lines, best.length > 0 ? "?\n" : "\n");
}

static int compare_tallies(const void *a, const void *b) {
    return gs_slice_compare(((const struct tally *)a)->entry.key, ((const struct tally *)b)->entry.key);
}

static void write_types(struct gs_consequence_report *report, struct gs_buffer *out) {
    struct tally *sorted = gs_arena_alloc(&report->arena, report->types.count * sizeof *sorted);
    size_t count = 0;
    for (void *each = NULL; (each = gs_table_next(&report->types, each)) != NULL;) {
        sorted[count++] = *(struct tally *)each;
    }
    qsort(sorted, count, sizeof *sorted, compare_tallies);
    for (size_t i = 0; i < count; i++) {
        gs_buffer_text(out, "  ");
        gs_terminal_escape(sorted[i].entry.key, out);
        gs_buffer_printf(out, " %" PRIu64 "\n", sorted[i].count);
    }
}

void gs_consequence_report_print(struct gs_consequence_report *report, bool follows) {
    struct gs_buffer text = {0};
    gs_places_write(&report->places, &text);
    if (report->count > 0) {
        gs_buffer_printf(&text, "%" PRIu64 " dependent events could not have happened without these. %s\n",
                         report->count,
                         !follows           ? "They stay in effect unless you add --follow:"
                         : report->kept > 0 ? "The rollback includes them, except those that are not followed:"
                                            : "The rollback includes them:");
        write_types(report, &text);
    }
    gs_buffer_append(&text, report->kept_lines.bytes, report->kept_lines.length);
    gs_buffer_append(&text, report->lines.bytes, report->lines.length);
    if (report->overwrites > 0) {
        gs_buffer_printf(&text, "%" PRIu64 " later events overwrote a canceled value, and stay in effect.\n",
                         report->overwrites);
    }
    if (report->other_players > 0) {
        gs_buffer_printf(&text, "The rollback affects %" PRIu64 " other players.\n", report->other_players);
    }
    gs_buffer_append(&text, report->caveat.bytes, report->caveat.length);
    gs_print_lines(stdout, gs_contents_of(&text));
    gs_buffer_close(&text);
}

void gs_consequence_report_close(struct gs_consequence_report *report) {
    gs_table_close(&report->events);
    gs_table_close(&report->types);
    gs_arena_close(&report->arena);
    gs_buffer_close(&report->kept_lines);
    gs_buffer_close(&report->lines);
    gs_buffer_close(&report->caveat);
    gs_buffer_close(&report->dependents_json);
    gs_buffer_close(&report->rules_json);
    gs_buffer_close(&report->timers_json);
    gs_places_close(&report->places);
}
