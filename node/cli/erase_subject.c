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
#include "node/history/erase.h"
#include "node/store/engine.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { OVERLOADED = 503, TRIES = 20, PAUSE_MS = 250 };

struct subject {
    const char *name;
    bool hides_actor; /* it is requested, … */
    bool is_hidden;   /* … and the current node has confirmed it */
};

static void print_what_stays(const struct subject *subject) {
    gs_print("%s\n", subject->is_hidden
                         ? "Responses of all regions now hide this actor in its past events and audit entries."
                         : "Responses still show this actor, unless it was hidden earlier (--hide-actor with --url).");
    gs_print("The signed log keeps the actor and its operations until retention purges the events (GS_RETENTION).\n"
             "On disk, the audit log and its damaged copies keep the subject and its addresses (GS_AUDIT_DAYS).\n"
             "No state has changed: what the subject wrote to shared aggregates stays readable.\n"
             "Erase its own aggregates with: globalstate erase TYPE/ID\n");
    if (subject->is_hidden) {
        gs_print("If the subject is a player, its pending timers are canceled.\n");
    }
}

static void on_progress(void *context, uint64_t done) {
    gs_progress_update(context, done);
}

static void print_report(const char *where, struct gs_shard shard, const struct gs_erasure_report *report,
                         bool is_hidden, bool json) {
    if (json) {
        struct gs_buffer out = {0};
        gs_json_object(&out, NULL);
        if (where != NULL) {
            gs_json_text(&out, "url", where);
        }
        gs_shard_write_member(shard, &out);
        gs_json_uint(&out, "events", report->events);
        gs_json_uint(&out, "erased", report->erased);
        gs_json_uint(&out, "records", report->records);
        if (is_hidden) {
            gs_json_bool(&out, "actorHidden", true);
        }
        gs_json_end_object(&out);
        gs_cli_print_line(stdout, &out);
    } else {
        gs_shard_print_label(shard);
        gs_print("%s%s%" PRIu64 " events of this actor; the data of %" PRIu64 " was erased, in %" PRIu64 " records\n",
                 where != NULL ? where : "", where != NULL ? ": " : "", report->events, report->erased,
                 report->records);
    }
}

static int erase_store(const char *url, const char *actor, bool json) {
    struct gs_store *store = NULL;
    struct gs_problem problem = {0};
    if (gs_store_open_existing(url, &store, &problem) != 0) {
        return gs_cli_fail("erase", "%s", problem.detail);
    }
    struct gs_progress progress;
    struct gs_erasure_report report = {0};
    const struct gs_erasure erasure = {
        .actor = gs_slice_make(actor, strlen(actor)), .progress = on_progress, .context = &progress};
    gs_progress_start(&progress, "scanning", "records", 0, json);
    int error = gs_erase_actor(store, &erasure, &report);
    int status = 0;
    if (error != 0) {
        status = gs_cli_fail("erase", "after %" PRIu64 " events: %s", report.erased, gs_error_message(error));
    } else {
        print_report(NULL, (struct gs_shard){0}, &report, false, json);
    }
    store->methods->close(store);
    return status;
}

int gs_cli_erase_post(struct gs_cli_client *client, const char *path, const struct gs_buffer *body) {
    for (int i = 1; gs_cli_send(client, "POST", body, "%s", path) == OVERLOADED && i < TRIES; i++) {
        gs_cli_pause(PAUSE_MS);
    }
    return gs_cli_check(client);
}

/* The body for the next piece; false at the end. */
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

static int erase_region(const struct gs_shards *shards, struct subject *subject, bool json) {
    struct gs_cli_client client = {.shards = shards, .reports_body = true};
    struct gs_erasure_report report = {0};
    struct gs_progress progress;
    struct gs_buffer path = {0};
    struct gs_buffer body = {0};
    gs_subject_path_write(subject->name, "erase", &path);
    gs_buffer_byte(&path, '\0');
    gs_buffer_text(&body, subject->hides_actor ? "{\"hideActor\":true}" : "{}");
    subject->is_hidden = false;
    gs_progress_start(&progress, "scanning", "records", 0, json);
    int status = path.failed != 0 ? gs_cli_fail("erase", "out of memory") : 0;
    for (bool more = true; status == 0 && more;) {
        status = gs_cli_erase_post(&client, (const char *)path.bytes, &body);
        struct gs_slice answer = client.json;
        if (status == 0) {
            subject->is_hidden = subject->is_hidden || gs_show_flag(answer, "actorHidden");
            report.events += gs_show_number(answer, "events");
            report.erased += gs_show_number(answer, "erased");
            report.records += gs_show_number(answer, "records");
            progress.total = gs_show_number(answer, "of");
            gs_progress_update(&progress, gs_show_number(answer, "lookedThrough"));
            more = go_on(answer, &body);
        }
    }
    if (status == 0) {
        print_report(shards->url, shards->current, &report, subject->is_hidden, json);
    }
    gs_buffer_close(&path);
    gs_buffer_close(&body);
    gs_cli_client_close(&client);
    return status;
}

/* A subject's events can be in any shard. */
static int erase_shards(struct gs_shards shards, struct subject *subject, bool json) {
    int status = gs_shards_select_all(&shards);
    while (status == 0 && gs_shards_next(&shards)) {
        gs_shards_record(&shards, erase_region(&shards, subject, json));
    }
    return status != 0 ? status : gs_shards_finish(&shards, GS_SHARDS_REPEAT);
}

/* Each region has a copy of its own: one that fails keeps none of the others from it. */
static int erase_regions(struct gs_shards *shards, const char *const *urls, uint32_t count, struct subject *subject,
                         bool json) {
    int status = gs_connection_read_token(shards) ? 0 : 1;
    for (uint32_t i = 0; i < count && (i > 0 || status == 0); i++) {
        shards->url = urls[i];
        int failed = erase_shards(*shards, subject, json);
        status = status != 0 ? status : failed;
    }
    return status;
}

int gs_cli_erase_subject(const char *name, bool hides_actor, const char *store, struct gs_shards *shards,
                         const char *const *urls, uint32_t count, bool json) {
    struct subject subject = {.name = name, .hides_actor = hides_actor};
    int status = store != NULL ? erase_store(store, name, json) : erase_regions(shards, urls, count, &subject, json);
    if (status == 0 && !json) {
        print_what_stays(&subject);
    }
    return status;
}
