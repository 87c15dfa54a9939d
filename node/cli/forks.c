/* `globalstate forks`: origins that have signed two histories; `forks decide`: which one is kept. `forks repeat` and
 * `forks dismiss` settle the lost writes. */
#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/lost_writes.h"
#include "node/cli/options.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"
#include "node/cli/subject_path.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATH_MAX_BYTES = 128, PAGE_ENTRIES = 1000 };

struct choice {
    const char *keep;     /* NULL: the lower hash */
    const char *others;   /* "import" or "drop" */
    const char *importer; /* NULL: whoever has it */
    const char *reason;
};

/* Calls `print` for each member of an array. */
static void each(struct gs_slice map, const char *name, void (*print)(struct gs_slice)) {
    for (struct gs_items items = gs_show_items(map, name); gs_items_next(&items);) {
        print(items.value);
    }
}

static void print_branch(struct gs_slice branch) {
    gs_print("    branch ");
    gs_show_print_text(branch, "hash", "  from event ");
    gs_show_print_json(branch, "firstSeq", "");
    if (gs_show_flag(branch, "here")) {
        gs_print(", applied here: ");
        gs_show_print_json(branch, "eventsHere", " events");
    }
    if (gs_show_flag(branch, "alone")) {
        gs_print(", no region has the other branch");
    }
    if (gs_map_get(branch, "heldBy").length > 0) {
        gs_print(", applied by ");
        gs_show_print_text(branch, "heldBy", "");
    }
    gs_print("\n");
}

static void print_waiting(struct gs_slice waiting) {
    gs_print("    waiting for this branch: ");
    gs_show_print_json(waiting, "batches", " batches from ");
    gs_show_print_text(waiting, "region", "\n");
}

static void print_decision(struct gs_slice decision) {
    gs_print("    decided in ");
    gs_show_print_text(decision, "region", " at ");
    gs_show_print_text(decision, "decidedAt", ": keep ");
    gs_show_print_text(decision, "keep", ", ");
    gs_show_print_text(decision, "others", " the others ");
    gs_show_print_text(decision, "importer", "\n");
}

static void print_fork(struct gs_slice fork) {
    gs_show_print_text(fork, "region", "  origin ");
    gs_show_print_text(fork, "origin", "  ");
    gs_show_print_text(fork, "state", "");
    if (gs_show_flag(fork, "located")) {
        gs_print("  histories diverge after event ");
        gs_show_print_json(fork, "pointSeq", "");
    }
    gs_print("\n");
    each(fork, "branches", print_branch);
    each(fork, "waiting", print_waiting);
    each(fork, "decisions", print_decision);
}

static void print_member(struct gs_slice map, const char *name, const char *label) {
    if (gs_map_get(map, name).length > 0) {
        gs_print("%s", label);
        gs_show_print_json(map, name, "\n");
    }
}

static void print_change(struct gs_slice change) {
    gs_print("        ");
    gs_show_print_text(change, "aggregateType", "/");
    gs_show_print_text(change, "aggregateId", " ");
    gs_show_print_json(change, "ops", "\n");
    print_member(change, "once", "            once: ");
    print_member(change, "timers", "            timers: ");
}

static void print_refused(struct gs_slice refused) {
    gs_print("    %s: event ", gs_show_flag(refused, "copy") ? "lost in another region" : "not imported");
    gs_show_print_json(refused, "seq", " of ");
    gs_show_print_text(refused, "region", ": ");
    gs_show_print_text(refused, "detail", "\n");
    if (gs_show_flag(refused, "pending")) {
        gs_print("        the node keeps trying to import it: do not repeat it\n");
    }
    if (gs_map_get(refused, "changes").length == 0) {
        return;
    }
    gs_print("        ");
    gs_show_print_text(refused, "eventId", "  ");
    gs_show_print_text(refused, "timestamp", "  ");
    gs_show_print_text(refused, "eventType", " by ");
    gs_show_print_text(refused, "actor", gs_show_flag(refused, "retried") ? "  (the client has repeated it)\n" : "\n");
    print_member(refused, "repeatKey", "        repeatKey: ");
    print_member(refused, "data", "        data: ");
    print_member(refused, "metadata", "        metadata: ");
    each(refused, "changes", print_change);
}

static void print_all(struct gs_slice answer) {
    struct gs_slice imports = gs_map_get(answer, "imports");
    each(answer, "items", print_fork);
    gs_print("events imported in this region: ");
    gs_show_print_json(imports, "written", ", waiting: ");
    gs_show_print_json(imports, "waiting", "\n");
    each(imports, "refused", print_refused);
    if (gs_show_number(imports, "refusedCount") > PAGE_ENTRIES) {
        gs_show_print_json(imports, "refusedCount",
                           " were not imported in total; --offset lists them 1,000 at a time\n");
    }
}

static void write_member(const char *name, const char *text, struct gs_buffer *out) {
    if (text != NULL) {
        gs_json_text(out, name, text);
    }
}

/* One call; the answer is printed, as JSON if that is wanted. */
static int call(struct gs_shards *shards, const char *method, const char *path, const struct gs_buffer *body, bool json,
                void (*print)(struct gs_slice)) {
    struct gs_cli_client client = {.shards = shards, .reports_body = true, .accepts_text = true};
    int status = gs_shards_select_one(shards);
    if (status == 0) {
        status = gs_cli_request(&client, method, body, "%s", path);
    }
    if (status == 0 && json) {
        gs_print("%.*s\n", (int)client.answer.body.length, (const char *)client.answer.body.bytes);
    } else if (status == 0 && client.json.length == 0) {
        status = gs_cli_fail("forks", "%s returned invalid JSON", shards->url);
    } else if (status == 0) {
        print(client.json);
    }
    gs_cli_client_close(&client);
    return status;
}

static void print_decided(struct gs_slice decided) {
    gs_show_print_text(decided, "origin", ": ");
    gs_show_print_text(decided, "keep", " is kept; the other branches: ");
    gs_show_print_text(decided, "others", " ");
    gs_show_print_text(decided, "importer", "\n");
}

static int decide(struct gs_shards *shards, const char *origin, const struct choice *choice, bool json) {
    char path[PATH_MAX_BYTES];
    struct gs_buffer body = {0};
    if (strlen(origin) != 2 * 16 || strspn(origin, "0123456789abcdef") != strlen(origin)) {
        return gs_cli_usage(
            "forks", "%s is not an origin; expected 32 hexadecimal digits, as printed by `globalstate forks`", origin);
    }
    if (choice->others == NULL || choice->reason == NULL) {
        return gs_cli_usage("forks", "decide requires --others import|drop and --reason TEXT");
    }
    snprintf(path, sizeof path, "/forks/%s/decide", origin);
    gs_buffer_text(&body, "{");
    write_member("reason", choice->reason, &body);
    write_member("others", choice->others, &body);
    write_member("keep", choice->keep, &body);
    write_member("importer", choice->importer, &body);
    gs_buffer_text(&body, "}");
    int status = call(shards, "POST", path, &body, json, print_decided);
    gs_buffer_close(&body);
    return status;
}

/* Each member is NULL or the value of a query parameter. */
struct search {
    const char *actor, *type, *id, *offset;
};

static void add_parameter(const char *name, const char *value, struct gs_buffer *path) {
    if (value != NULL) {
        gs_buffer_printf(path, "%c%s=", path->length == strlen("/forks") ? '?' : '&', name);
        gs_percent_encode(value, path);
    }
}

/* A program may add up the JSON of all regions, so it gets other regions' entries only if it asks for them. */
static int list(struct gs_shards *shards, const struct search *search, bool json, bool all_regions) {
    struct gs_buffer path = {0};
    gs_buffer_text(&path, "/forks");
    add_parameter("actor", search->actor, &path);
    add_parameter("aggregateType", search->type, &path);
    add_parameter("aggregateId", search->id, &path);
    add_parameter("offset", search->offset, &path);
    add_parameter("allRegions", all_regions || !json ? "true" : NULL, &path);
    gs_buffer_byte(&path, 0);
    const int status = call(shards, "GET", (const char *)path.bytes, NULL, json, print_all);
    gs_buffer_close(&path);
    return status;
}

int gs_cli_forks(int argc, char **argv) {
    struct choice choice = {0};
    struct search search = {0};
    struct gs_cli_settlement settlement = {0};
    const char *words[2] = {NULL, NULL};
    struct gs_shards shards = {.command = "forks"};
    bool json = false;
    bool all_regions = false;
    struct gs_option options[] = {
        gs_option_url(&shards, GS_URL_HELP),
        gs_option_token_file(&shards, GS_TOKEN_HELP "; decide, repeat and dismiss require scope admin"),
        {"keep", "decide: hash of the branch to keep (default: the lower hash)", .value = &choice.keep},
        {"others", "decide: import (write them again as new events) or drop the events of the other branches",
         .value = &choice.others},
        {"importer", "decide: importing region (default: a region that has the branch)", .value = &choice.importer},
        {"reason", "decide: reason for the decision, recorded in the event history", .value = &choice.reason},
        gs_option_json(&json),
        {"all-regions", "with --json: also list the lost writes of other regions, as the text does",
         .flag = &all_regions},
        {"actor", "select only the lost writes of this subject, such as player:ada", .value = &search.actor},
        {"type", "select only the lost writes that change an aggregate of this type", .value = &search.type},
        {"id", "select only the lost writes that change an aggregate with this id", .value = &search.id},
        {"offset", "number of lost writes to skip", .value = &search.offset},
        {"event", "repeat, dismiss: select only the lost write with this event id", .value = &settlement.event},
        {"confirm", "repeat --event: also repeat a write that is unconfirmed", .flag = &settlement.confirms},
        {"yes", "repeat, dismiss: apply the changes (default: only show a preview)", .flag = &settlement.applies},
        gs_option_shard(&shards, GS_SHARD_HELP_ONE),
        {0},
    };
    const uint32_t count = gs_options_parse(
        "forks", "[repeat [--yes] | dismiss [--yes] | decide ORIGIN --others import|drop --reason TEXT] [--url URL] …",
        argc, argv, options, words, 2);
    bool decides = count == 2 && strcmp(words[0], "decide") == 0;
    settlement.dismisses = count == 1 && strcmp(words[0], "dismiss") == 0;
    const bool repeats = count == 1 && strcmp(words[0], "repeat") == 0;
    const bool settles = repeats || settlement.dismisses;
    if (count > 0 && !decides && !settles) {
        return gs_cli_usage("forks", "expected no arguments, repeat, dismiss, or decide ORIGIN");
    }
    if (settles ? search.offset != NULL : settlement.event != NULL || settlement.applies) {
        return gs_cli_usage("forks", "--event and --yes are only for repeat and dismiss, and --offset is not");
    }
    if (settles && (choice.keep != NULL || choice.others != NULL || choice.importer != NULL || choice.reason != NULL)) {
        return gs_cli_usage("forks", "--keep, --others, --importer and --reason are only for decide");
    }
    if (settlement.confirms && (!repeats || settlement.event == NULL)) {
        return gs_cli_usage("forks", "--confirm applies to one write: use repeat --event ID --confirm");
    }
    if (!gs_connection_read_token(&shards)) {
        return 1;
    }
    if (settles) {
        settlement.actor = search.actor;
        settlement.type = search.type;
        settlement.id = search.id;
        return gs_cli_settle_lost_writes(&shards, &settlement, json);
    }
    return decides ? decide(&shards, words[1], &choice, json) : list(&shards, &search, json, all_regions);
}
