#include "node/cli/erase_subject.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/options.h"
#include "node/cli/progress.h"
#include "node/cli/regions.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"
#include "node/cli/subject_path.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { OVERLOADED = 503, TRIES = 20, PAUSE_MS = 250 };

struct report {
    uint64_t events, erased, records;
};

static void print_report(const struct gs_shards *shards, const struct report *report, bool json) {
    if (json) {
        struct gs_buffer out = {0};
        gs_json_object(&out, NULL);
        gs_json_text(&out, "url", shards->url);
        gs_shard_write_member(shards->current, &out);
        gs_json_uint(&out, "events", report->events);
        gs_json_uint(&out, "erased", report->erased);
        gs_json_uint(&out, "records", report->records);
        gs_json_bool(&out, "actorHidden", true);
        gs_json_end_object(&out);
        gs_cli_print_line(stdout, &out);
    } else {
        gs_shard_print_label(shards->current);
        gs_print("%s: %" PRIu64 " events of this actor; the data of %" PRIu64 " was erased, in %" PRIu64 " records\n",
                 shards->url, report->events, report->erased, report->records);
    }
}

int gs_cli_erase_post(struct gs_cli_client *client, const char *path, const struct gs_buffer *body) {
    for (int i = 1; gs_cli_send(client, "POST", body, "%s", path) == OVERLOADED && i < TRIES; i++) {
        gs_cli_pause(PAUSE_MS);
    }
    return gs_cli_check(client);
}

/* The body for the next request; false at the end. */
static bool go_on(struct gs_slice answer, struct gs_buffer *body) {
    struct gs_slice next = gs_map_get(answer, "next");
    if (gs_value_kind(next) != GS_KIND_STR) {
        return false;
    }
    body->length = 0;
    gs_json_object(body, NULL);
    gs_json_slice(body, "cursor", gs_item_text(next));
    gs_json_end_object(body);
    return true;
}

static int erase_region(const struct gs_shards *shards, const char *subject, bool json) {
    struct gs_cli_client client = {.shards = shards, .reports_body = true};
    struct report report = {0};
    struct gs_progress progress;
    struct gs_buffer path = {0};
    struct gs_buffer body = {0};
    gs_subject_path_write(subject, "erase", &path);
    gs_buffer_byte(&path, '\0');
    gs_buffer_text(&body, "{\"hideActor\":true}"); /* a node of release 0.8 needs it */
    gs_progress_start(&progress, "scanning", "records", 0, json);
    int status = 0;
    for (bool more = true; status == 0 && more;) {
        status = gs_cli_erase_post(&client, (const char *)path.bytes, &body);
        struct gs_slice answer = client.json;
        if (status == 0) {
            report.events += gs_show_number(answer, "events");
            report.erased += gs_show_number(answer, "erased");
            report.records += gs_show_number(answer, "records");
            progress.total = gs_show_number(answer, "of");
            gs_progress_update(&progress, gs_show_number(answer, "lookedThrough"));
            more = go_on(answer, &body);
        }
    }
    if (status == 0) {
        print_report(shards, &report, json);
    }
    gs_buffer_close(&path);
    gs_buffer_close(&body);
    gs_cli_client_close(&client);
    return status;
}

/* A subject's events can be in any shard. */
static int erase_shards(struct gs_shards shards, const char *subject, bool json) {
    int status = gs_shards_select_all(&shards);
    while (status == 0 && gs_shards_next(&shards)) {
        gs_shards_record(&shards, erase_region(&shards, subject, json));
    }
    return status != 0 ? status : gs_shards_finish(&shards, GS_SHARDS_REPEAT);
}

int gs_cli_erase_subject(const char *name, struct gs_shards *shards, const char *const *urls, uint32_t count,
                         bool json) {
    int status = gs_connection_read_token(shards) ? 0 : 1;
    for (uint32_t i = 0; i < count && (i > 0 || status == 0); i++) {
        shards->url = urls[i];
        const int failed = erase_shards(*shards, name, json);
        status = status != 0 ? status : failed;
    }
    if (status == 0 && !json) {
        gs_print("Responses of all regions now hide this actor in its past events and audit entries.\n"
                 "GET /subjects/SUBJECT/erase reports each region's progress on disk.\n"
                 "The signed log keeps the actor and its operations until retention purges the events (GS_RETENTION).\n"
                 "No state has changed: what the subject wrote to shared aggregates stays readable.\n"
                 "Erase its own aggregates with: globalstate erase TYPE/ID\n"
                 "If the subject is a player, its pending timers are canceled.\n");
    }
    return status;
}
