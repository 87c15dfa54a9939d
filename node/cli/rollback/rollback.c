/* `globalstate rollback` cancels all events that match a filter. It stores no progress, because the node skips events
 * that are already canceled. The search ends before the first write, so it never finds what the rollback causes.
 * With --follow, it works in rounds until the node finds no more dependent events, because the game goes on meanwhile.
 * Each round takes all events that are still in effect, because a new dependent event may be what has blocked one.
 */
#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"
#include "node/cli/request.h"
#include "node/cli/rollback/rollback_advice.h"
#include "node/cli/rollback/rollback_erasures.h"
#include "node/cli/rollback/rollback_trace.h"
#include "node/cli/sender.h"
#include "node/history/rollback/rollback_consequences.h"
#include "node/model/revocable.h"

#include "gossip/batch.h"
#include "node/cli/connection.h"
#include "node/cli/shards.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum { REASON_BYTES_MAX = 1000, CONNECTIONS_MAX = 256, ROUNDS_MAX = 20 };

struct command {
    struct gs_shards shards;
    struct gs_event_filter filter;
    struct gs_rollback_options options;
    uint64_t connections;
    bool is_dry_run, is_confirmed, wants_json, accepts_erasures, keeps_dependents;
    struct gs_buffer json;
    struct gs_found_events found;
    bool has_failures;
    uint64_t canceled;
    uint64_t digest; /* of the preview that was printed, or 0 */
};

/* Returns the number of events that it did not reach. */
static uint64_t send_groups(const struct command *command, struct gs_rollback_run *run, struct gs_event_group *groups) {
    uint64_t total = 0;
    for (const struct gs_event_group *group = groups; group != NULL; group = group->next) {
        total += group->count;
        for (uint32_t i = 0; i < group->count; i++) { /* Only an event's last failure counts. */
            free(group->events[i]->failure);
            group->events[i]->failure = NULL;
        }
    }
    total += run->report.done;
    run->report.failed = 0;
    struct gs_sender *sender = gs_sender_open(command->shards.url, command->shards.token,
                                              (uint32_t)command->connections, gs_rollback_cancel_group, run);
    gs_progress_start(&run->bulk.progress, run->is_dry_run ? "previewing" : "canceling", "events", total, false);
    for (struct gs_event_group *group = groups; sender != NULL && group != NULL; group = group->next) {
        gs_sender_put(sender, group);
    }
    if (sender == NULL) {
        gs_problem_set(&run->bulk.failure, GS_ENOMEM, "", "cannot start a thread");
    }
    gs_sender_close(sender);
    gs_progress_finish(&run->bulk.progress, run->report.done + run->report.failed);
    return total - run->report.done - run->report.failed;
}

/* The dependent events come after the matches. */
static struct gs_found_event *event_at(const struct gs_found_shard *shard, uint32_t index) {
    const uint32_t matches = shard->matches.count;
    return index < matches ? shard->matches.events[index] : shard->dependents.events[index - matches];
}

/* An event that has failed gets a second round, because what blocked it may have passed. */
static bool needs_round(const struct gs_found_shard *shard) {
    bool any = false;
    for (uint32_t i = 0; i < shard->matches.count + shard->dependents.count && !any; i++) {
        const struct gs_found_event *event = event_at(shard, i);
        any = !event->is_done && !event->is_held && event->rounds < 2;
    }
    return any;
}

/* Returns the groups of a round. After the first one, it omits the shards that have nothing new to try. */
static struct gs_event_group *prepare_round(struct command *command, struct gs_rollback_run *run, bool is_first) {
    struct gs_shards *shards = &command->shards;
    struct gs_event_group *groups = NULL;
    gs_consequence_report_begin_round(&run->report.consequences);
    while (gs_shards_next(shards)) {
        struct gs_found_shard *shard = &command->found.shards[shards->current.index];
        const uint64_t failed = shards->failed | atomic_load(&run->bulk.failed_shards);
        if (shard->matches.count == 0 || (failed >> shards->current.index & 1) != 0) {
            continue;
        }
        int status = is_first && !command->options.follows ? 0 : gs_rollback_trace(shards, &command->found, run);
        if (status == 0 && (is_first || (command->options.follows && needs_round(shard)))) {
            gs_found_make_groups(&command->found, shards->current, &groups);
        }
        gs_shards_record(shards, status);
    }
    return groups;
}

/* Names the canceled events that came after one which stays in effect, on an aggregate that may connect the two. The
 * node does not say whether a match depends on another one, so their amounts are compared. */
static void report_refunds(const struct gs_found_shard *shard, struct gs_rollback_run *run) {
    const uint32_t count = shard->matches.count + shard->dependents.count;
    for (void *each = NULL; (each = gs_table_next(&shard->aggregates, each)) != NULL;) {
        ((struct gs_found_aggregate *)each)->blocked = NULL;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_found_event *event = event_at(shard, i);
        for (uint32_t j = 0; !event->is_done && j < event->count; j++) {
            struct gs_found_aggregate *on = event->aggregates[j];
            if (on->is_changed[run->is_dry_run] && (on->blocked == NULL || event->ms < on->blocked->ms)) {
                on->blocked = event;
            }
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_found_event *event = event_at(shard, i);
        for (uint32_t j = 0; event->is_done && j < event->count; j++) {
            const struct gs_found_event *cause = event->aggregates[j]->blocked;
            const struct gs_found_amount *spent = cause != NULL ? gs_found_spent(event, cause) : NULL;
            if (cause != NULL && cause->ms <= event->ms &&
                (spent != NULL || (event->aggregates[j]->is_binding && !run->is_dry_run))) {
                gs_rollback_report_add_refund(&run->report, event, cause, spent);
                break;
            }
        }
    }
}

/* Reports the failures of the events, and resets the events for another pass. */
static void report_failures(const struct gs_event_group *list, struct gs_rollback_report *report) {
    for (uint32_t i = 0; i < list->count; i++) {
        struct gs_found_event *event = list->events[i];
        if (event->failure != NULL) {
            gs_rollback_report_add_failure(report, event);
        }
        free(event->failure);
        event->failure = NULL;
        event->is_done = event->is_held = false;
        event->rounds = 0;
        for (uint32_t j = 0; j < event->count; j++) {
            event->aggregates[j]->is_changed[true] = false;
        }
    }
}

/* Previews or cancels all events, and prints the result. Returns 1 if it did not reach all of them. Without --follow,
 * the second round only asks for the consequences. A second preview is printed only if it differs from the first. */
static int run_pass(struct command *command, bool is_dry_run) {
    struct gs_rollback_run run = {.options = &command->options,
                                  .is_dry_run = is_dry_run,
                                  .report.keeps_json = command->wants_json,
                                  .bulk.lock = PTHREAD_MUTEX_INITIALIZER};
    const bool follows = command->options.follows;
    struct gs_event_group *groups = prepare_round(command, &run, true);
    uint64_t left = 0;
    for (uint32_t round = 0; groups != NULL && round < ROUNDS_MAX; round++) {
        run.is_later_round = round > 0;
        left += send_groups(command, &run, groups);
        groups = (is_dry_run && follows) || gs_bulk_is_interrupted() ? NULL : prepare_round(command, &run, false);
    }
    run.report.failed = 0;
    for (struct gs_found_shard *shard = command->found.shards; shard < command->found.shards + GS_SHARDS_MAX; shard++) {
        report_refunds(shard, &run);
        report_failures(&shard->matches, &run.report);
        report_failures(&shard->dependents, &run.report);
        shard->dependents.count = 0;
    }
    for (uint32_t i = 0; command->shards.failed == 0 && i < command->options.kept_type_count; i++) {
        gs_consequence_report_check_keep(&run.report.consequences, command->options.kept_types[i]);
    }
    if (command->wants_json) {
        gs_rollback_report_write_json(&run.report, &command->json);
    }
    const struct gs_consequence_report *consequences = &run.report.consequences;
    const uint64_t digest = 1 + run.digest + consequences->count + (consequences->kept << 32) +
                            ((uint64_t)consequences->breaks_bound << 63);
    const bool is_known = is_dry_run && digest == command->digest;
    command->digest = digest;
    if (!is_known) {
        gs_rollback_report_print(&run.report, is_dry_run, follows);
    }
    int status = gs_bulk_finish(&run.bulk, &command->shards, left, GS_SHARDS_REPEAT);
    if (groups != NULL || (follows && left == 0 && gs_bulk_is_interrupted())) {
        status = gs_cli_fail("rollback", "further events may depend on the canceled ones; %s", GS_SHARDS_REPEAT);
    }
    command->has_failures =
        run.report.failed > 0 || (follows && (consequences->kept > 0 || consequences->breaks_bound ||
                                              (consequences->has_timers && !command->options.keeps_timers)));
    command->canceled = run.report.canceled;
    gs_rollback_report_close(&run.report);
    return status;
}

static void print_matches(const struct command *command) {
    struct gs_buffer until = {0};
    gs_json_time(&until, NULL, command->found.newest_ms);
    gs_print("%" PRIu64 " events match.\n", command->found.count);
    if (command->found.count > 0 && command->filter.until_ms == UINT64_MAX) {
        gs_print("To exclude newer events when you run this command again, add --until %.*s\n", (int)until.length - 2,
                 (const char *)until.bytes + 1);
    }
    (void)fflush(stdout);
    gs_buffer_close(&until);
}

static void print_take_back(struct command *command) {
    struct gs_buffer line = {0};
    const bool is_complete =
        gs_rollback_write_take_back(&command->shards, &command->found, command->options.reason, &line);
    gs_buffer_text(&line, command->options.keeps_timers ? " --keep-timers" : "");
    gs_rollback_write_flag("url", command->shards.url, &line);
    gs_rollback_write_flag("token-file", command->shards.token_file, &line);
    gs_rollback_write_flag("shard", command->shards.option, &line);
    gs_print("To take back this run%s:\n  %.*s\n", is_complete ? "" : ", replace START with the time at which it began",
             (int)line.length, (const char *)line.bytes);
    gs_json_slice(&command->json, "takeBack", gs_contents_of(&line));
    gs_buffer_close(&line);
}

static int cancel_found(struct command *command) {
    if (command->is_dry_run || !command->is_confirmed) {
        const int status = run_pass(command, true);
        if (status != 0 || command->is_dry_run || command->canceled == 0) {
            return status;
        }
        if (!gs_cli_confirm("Cancel these events?")) {
            return gs_cli_fail("rollback", "not confirmed; nothing was changed");
        }
        const uint64_t confirmed = command->digest;
        if (run_pass(command, true) != 0 || command->digest != confirmed) {
            return gs_cli_fail("rollback", "nothing was changed, because the confirmed preview is outdated; review the "
                                           "new one above, and run the command again");
        }
    }
    gs_bulk_catch_interrupts();
    const int status = run_pass(command, false);
    if (command->canceled > 0) {
        print_take_back(command);
    }
    return status;
}

/* Returns true if an event depends on the matches, or if the search fails. */
static bool may_have_dependents(struct command *command) {
    struct gs_rollback_run run = {.options = &command->options};
    while (gs_shards_next(&command->shards)) {
        if (command->found.shards[command->shards.current.index].matches.count > 0) {
            gs_shards_record(&command->shards, gs_rollback_trace(&command->shards, &command->found, &run));
        }
    }
    const bool any = run.report.consequences.count > 0 || run.report.consequences.is_incomplete;
    gs_rollback_report_close(&run.report);
    return any;
}

static int roll_back(struct command *command) {
    struct gs_shards *shards = &command->shards;
    int status = gs_shards_select_all(shards);
    if (status != 0) {
        return status;
    }
    while (gs_shards_next(shards)) {
        gs_shards_record(shards, gs_rollback_search(shards, &command->filter, &command->found));
    }
    if (shards->failed != gs_shards_selected(shards)) {
        print_matches(command);
    }
    const bool is_refused = command->filter.subject != NULL &&
                            !gs_rollback_check_erasures(shards, &command->filter, &command->found) &&
                            !command->accepts_erasures;
    gs_json_uint(&command->json, "matches", command->found.count);
    if (command->found.count == 0 && shards->failed == 0) {
        gs_rollback_suggest_filter(shards, &command->filter);
        gs_rollback_report_write_json(&(struct gs_rollback_report){0}, &command->json);
    }
    const bool needs_choice =
        !command->is_dry_run && !command->options.follows && !command->keeps_dependents && may_have_dependents(command);
    command->is_dry_run |= is_refused || needs_choice;
    status = command->found.count > 0 ? cancel_found(command) : 0;
    if (needs_choice) {
        status =
            gs_cli_fail("rollback", "nothing was changed, because later events may depend on these; add --follow to "
                                    "cancel them too, or --no-follow to leave them in effect");
    }
    if (is_refused) {
        status =
            gs_cli_fail("rollback", "nothing was changed, because the subject could keep a gain from an event that an "
                                    "erasure has made permanent; check the events marked \"erased:\" and the preview, "
                                    "and then add --despite-erasures");
    }
    if (command->found.is_incomplete) {
        status = gs_cli_fail("rollback", "the search may have missed events, as reported above");
    }
    return gs_shards_finish(shards, GS_SHARDS_REPEAT) != 0 || command->has_failures ? 1 : status;
}

/* The document is all that goes to stdout. The usual text goes to stderr. */
static int roll_back_with_json(struct command *command) {
    const int saved = dup(STDOUT_FILENO);
    if (saved < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0) {
        return gs_cli_fail("rollback", "cannot redirect the standard output");
    }
    gs_json_object(&command->json, NULL);
    const int status = roll_back(command);
    gs_json_end_object(&command->json);
    gs_buffer_byte(&command->json, '\n');
    (void)fflush(stdout);
    const bool is_restored = dup2(saved, STDOUT_FILENO) >= 0;
    close(saved);
    if (!is_restored) {
        return gs_cli_fail("rollback", "cannot print the JSON document");
    }
    gs_print_lines(stdout, gs_contents_of(&command->json));
    return status;
}

static int read_time(const char *flag, const char *text, uint64_t *ret_ms) {
    /* gs_time_parse also accepts milliseconds, so "2026" would select the whole history. */
    return text == NULL || (strchr(text, ':') != NULL && gs_time_parse(gs_characters_of(text), ret_ms) == 0)
               ? 0
               : gs_cli_usage("rollback", "--%s: \"%s\" is not a time such as 2026-01-31T12:00:00Z", flag, text);
}

static int check_arguments(const struct command *command) {
    const struct gs_event_filter *filter = &command->filter;
    const size_t length = strlen(command->options.reason);
    if (filter->until_ms < filter->since_ms) {
        return gs_cli_usage("rollback", "--until is before --since");
    }
    if (length == 0 || length > REASON_BYTES_MAX || !gs_utf8_valid(command->options.reason, length)) {
        return gs_cli_usage("rollback", "--reason must be 1 to %d bytes of UTF-8", REASON_BYTES_MAX);
    }
    if (filter->event_type != NULL && (!gs_id_valid(gs_characters_of(filter->event_type)) ||
                                       !gs_event_type_is_revocable(gs_characters_of(filter->event_type)))) {
        return gs_cli_usage("rollback", "--event-type: \"%s\" is not a type of event that clients write%s",
                            filter->event_type,
                            strcmp(filter->event_type, GS_ROLLBACK_EVENT_TYPE) == 0 ? "; use --take-back" : "");
    }
    for (uint32_t i = 0; i < command->options.kept_type_count; i++) {
        if (!command->options.follows || !gs_id_valid(gs_characters_of(command->options.kept_types[i]))) {
            return gs_cli_usage("rollback", "--keep needs --follow, and the name of an event type");
        }
    }
    if (filter->actor != NULL && filter->actor[0] == '\0') {
        return gs_cli_usage("rollback", "--actor must not be empty");
    }
    if (filter->subject != NULL && filter->subject[0] == '\0') {
        return gs_cli_usage("rollback", "--subject must not be empty");
    }
    if (filter->taken_back != NULL && (filter->taken_back[0] == '\0' || filter->event_type != NULL)) {
        return gs_cli_usage("rollback", "--take-back needs the reason of an earlier run, and excludes --event-type");
    }
    if (command->options.follows && command->keeps_dependents) {
        return gs_cli_usage("rollback", "--follow and --no-follow cannot be used together");
    }
    if (command->options.skips_search && !command->keeps_dependents) {
        return gs_cli_usage("rollback",
                            "--no-consequences skips the search for dependent events, so it needs --no-follow");
    }
    if (!command->is_dry_run && !command->is_confirmed && command->wants_json) {
        return gs_cli_usage("rollback", "--json needs --yes or --dry-run");
    }
    if (!command->is_dry_run && !command->is_confirmed && isatty(STDIN_FILENO) != 1) {
        return gs_cli_usage("rollback", "there is no terminal to ask for confirmation; add --yes or --dry-run");
    }
    return 0;
}

int gs_cli_rollback(int argc, char **argv) {
    struct command command = {.shards = {.command = "rollback"}, .filter.until_ms = UINT64_MAX};
    const char *since = NULL;
    const char *until = NULL;
    const char *connections = "16";
    const char *kept_types[GS_CONSEQUENCES_KEPT_TYPES_MAX];
    struct gs_option options[] = {
        {"since", "cancel events from this time on (RFC 3339)", .value = &since},
        {"until", "cancel events up to and including this time (default: now)", .value = &until},
        {"event-type", "cancel only events of this type, or calls of this action", .value = &command.filter.event_type},
        {"subject", "cancel only events by or for this subject, such as player:SUB", .value = &command.filter.subject},
        {"actor", "cancel only events that this subject wrote", .value = &command.filter.actor},
        {"reason", "the reason, which is stored in each rollback event", .value = &command.options.reason},
        {"dry-run", "print the differences (with scope state:read) and the consequences, and write nothing",
         .flag = &command.is_dry_run},
        {"yes", "do not ask for confirmation", .flag = &command.is_confirmed},
        {"follow", "also cancel the later events that could not have happened without these",
         .flag = &command.options.follows},
        {"no-follow", "leave those events in effect; if there are any, one of these two options is required",
         .flag = &command.keeps_dependents},
        {"keep", "never follow into events of this type (repeatable)", .value = kept_types,
         .max = GS_CONSEQUENCES_KEPT_TYPES_MAX, .count = &command.options.kept_type_count},
        {"keep-timers", "neither remove nor restore timers, so that a canceled run is not repeated",
         .flag = &command.options.keeps_timers},
        {"no-consequences", "with --no-follow, skip the search for dependent events and other consequences",
         .flag = &command.options.skips_search},
        {"take-back", "cancel the period's rollbacks that have this reason", .value = &command.filter.taken_back},
        {"despite-erasures", "with --subject, proceed although an erasure may leave the subject a gain",
         .flag = &command.accepts_erasures},
        gs_option_json(&command.wants_json),
        gs_option_url(&command.shards, GS_URL_HELP),
        gs_option_token_file(&command.shards, GS_TOKEN_HELP " with scopes events:read, state:write and sync:read"),
        gs_option_shard(&command.shards, GS_SHARD_HELP_ALL),
        {"connections", "number of concurrent requests (default 16)", .value = &connections},
        gs_option_move_homes(),
        {0},
    };
    gs_options_parse("rollback", "--since TIME [--until TIME] [--event-type NAME] [--subject SUBJECT] --reason TEXT …",
                     argc, argv, options, NULL, 0);
    if (since == NULL || command.options.reason == NULL) {
        return gs_cli_usage("rollback", "--since and --reason are required");
    }
    command.options.kept_types = kept_types;
    if (read_time("since", since, &command.filter.since_ms) != 0 ||
        read_time("until", until, &command.filter.until_ms) != 0 ||
        !gs_option_number("rollback", "connections", connections, 1, CONNECTIONS_MAX, &command.connections) ||
        check_arguments(&command) != 0) {
        return 2;
    }
    if (!gs_connection_read_token(&command.shards)) {
        return 1;
    }
    const int status = command.wants_json ? roll_back_with_json(&command) : roll_back(&command);
    gs_buffer_close(&command.json);
    gs_found_close(&command.found);
    return status;
}
