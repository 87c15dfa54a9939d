#include "node/cli/lost_writes.h"

#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/request.h"
#include "node/cli/show.h"
#include "node/cli/subject_path.h"

#include <globalstate/json.h>

#include <string.h>
#include <unistd.h>

static const struct {
    const char *name, *preview;
    const char *advice; /* NULL if the write leaves the list */
} outcomes[] = {
    {"repeated", "to repeat", NULL},
    {"retried", "retried", NULL},
    {"dismissed", "to dismiss", NULL},
    {"unconfirmed", "unconfirmed",
     "check each, and run `forks repeat --event ID --confirm --yes` or `forks dismiss --event ID --yes`"},
    {"rejected", "rejected", "compensate the players if necessary, and run `forks dismiss --event ID --yes`"},
    {"dependent", "dependent",
     "the earlier writes decide whether `--yes` repeats these, so do not compensate them yet"},
    {"postponed", "postponed", "run the command again later, or in the region that the line names"},
};

enum { OUTCOME_COUNT = sizeof outcomes / sizeof outcomes[0] };

static const char *label(size_t outcome, const struct gs_cli_settlement *settlement) {
    return settlement->applies ? outcomes[outcome].name : outcomes[outcome].preview;
}

static void add_filter(const char *name, const char *value, struct gs_buffer *query) {
    if (value != NULL) {
        gs_buffer_printf(query, "&%s=", name);
        gs_percent_encode(value, query);
    }
}

static void print_write(struct gs_slice write, const char *outcome) {
    gs_print("%-11s  ", outcome);
    gs_show_print_text(write, "eventId", "");
    if (gs_map_get(write, "eventType").length > 0) {
        gs_print("  ");
        gs_show_print_text(write, "eventType", " on ");
        gs_show_print_text(write, "aggregateType", "/");
        gs_show_print_text(write, "aggregateId", " by ");
        gs_show_print_text(write, "actor", "");
    }
    gs_print("%s", gs_map_get(write, "detail").length > 0 ? ": " : "");
    gs_show_print_text(write, "detail", "\n");
}

/* Appends the id of each write that may leave the list to `ids`, with a NUL. */
static void take_page(const struct gs_cli_client *client, const struct gs_cli_settlement *settlement, bool json,
                      uint64_t counts[OUTCOME_COUNT], struct gs_buffer *ids) {
    if (json) {
        gs_print("%.*s\n", (int)client->answer.body.length, (const char *)client->answer.body.bytes);
    }
    for (struct gs_items items = gs_show_items(client->json, "items"); gs_items_next(&items);) {
        size_t outcome = 0; /* an unknown one counts as the last */
        while (outcome + 1 < OUTCOME_COUNT &&
               !gs_slice_is(gs_map_text(items.value, "outcome"), outcomes[outcome].name)) {
            outcome++;
        }
        counts[outcome]++;
        if (!settlement->applies &&
            (outcomes[outcome].advice == nullptr || strcmp(outcomes[outcome].name, "dependent") == 0)) {
            const struct gs_slice id = gs_map_text(items.value, "eventId");
            gs_buffer_printf(ids, "%.*s%c", (int)id.length, (const char *)id.bytes, 0);
        }
        if (!json) {
            print_write(items.value, label(outcome, settlement));
        }
    }
}

static int summarize(struct gs_slice last_page, const struct gs_cli_settlement *settlement, bool json,
                     const uint64_t counts[OUTCOME_COUNT]) {
    uint64_t total = 0;
    uint64_t remaining = 0;
    for (size_t i = 0; i < OUTCOME_COUNT; i++) {
        const char *advice = outcomes[i].advice;
        total += counts[i];
        remaining += advice != NULL ? counts[i] : 0;
        if (counts[i] > 0 && !json) {
            gs_print("%llu %s%s%s\n", (unsigned long long)counts[i], label(i, settlement), advice != NULL ? ": " : "",
                     advice != NULL ? advice : "");
        }
    }
    if (total == 0 && settlement->event != NULL) {
        return gs_cli_fail("forks", "this region lists no matching lost write %s", settlement->event);
    }
    if (!json && total > 0 && !settlement->dismisses) {
        gs_print("warning: ");
        gs_show_print_text(last_page, "warning", "\n");
    }
    if (!json && (total == 0 || !settlement->applies)) {
        gs_print("%s\n", total == 0 ? "no lost write matches" : "this is a preview: add --yes to apply it");
    }
    return settlement->applies && remaining > 0
               ? gs_cli_fail("forks", "writes that remain listed: %llu", (unsigned long long)remaining)
               : 0;
}

static int send_pages(struct gs_cli_client *client, const struct gs_cli_settlement *settlement, bool json,
                      uint64_t counts[OUTCOME_COUNT], struct gs_buffer *ids) {
    struct gs_buffer query = {0};
    add_filter("actor", settlement->actor, &query);
    add_filter("aggregateType", settlement->type, &query);
    add_filter("aggregateId", settlement->id, &query);
    add_filter("eventId", settlement->event, &query);
    add_filter("confirm", settlement->confirms ? "true" : NULL, &query);
    add_filter("dryRun", settlement->applies ? NULL : "true", &query);
    gs_buffer_byte(&query, 0);
    int status = 0;
    for (bool has_more = true; status == 0 && has_more; has_more = gs_map_get(client->json, "next").length > 0) {
        status = gs_cli_request(client, "POST", NULL, "/forks/refused/%s?cursor=%llu%s",
                                settlement->dismisses ? "dismiss" : "repeat",
                                (unsigned long long)gs_show_number(client->json, "next"), (const char *)query.bytes);
        if (status == 0) {
            take_page(client, settlement, json, counts, ids);
        }
    }
    gs_buffer_close(&query);
    return status;
}

/* A confirmed preview is applied write by write, because the list may have grown meanwhile. */
int gs_cli_settle_lost_writes(struct gs_shards *shards, const struct gs_cli_settlement *settlement, bool json) {
    struct gs_cli_client client = {.shards = shards};
    struct gs_buffer ids = {};
    uint64_t counts[OUTCOME_COUNT] = {};
    int status = gs_shards_select_one(shards);
    status = status != 0 ? status : send_pages(&client, settlement, json, counts, &ids);
    status = status != 0 ? status : summarize(client.json, settlement, json, counts);
    if (status == 0 && ids.length > 0 && !json && isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1 &&
        gs_cli_confirm("Apply exactly this preview now?")) {
        struct gs_cli_settlement one = {
            .dismisses = settlement->dismisses, .confirms = settlement->confirms, .applies = true};
        memset(counts, 0, sizeof counts);
        for (size_t at = 0; status == 0 && at < ids.length; at += strlen(one.event) + 1) {
            one.event = (const char *)ids.bytes + at;
            status = send_pages(&client, &one, json, counts, nullptr);
        }
        status = status != 0 ? status : summarize(client.json, &one, json, counts);
    }
    gs_cli_client_close(&client);
    gs_buffer_close(&ids);
    return status;
}
