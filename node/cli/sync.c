/* `globalstate sync`: starts a sync at a node and, with --watch, follows it to its verdict. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/options.h"
#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"
#include "node/cli/sync_check.h"
#include "node/cli/sync_show.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

enum { NAMES_MAX = 64, LOOK_MS = 250, LOST_MAX = 20 };

static const char synopsis[] = "[--url URL] [--token-file FILE] [--mode delta|verify|full] [--regions NAME[,NAME]]… "
                               "[--types NAME[,NAME]]… [--dry-run] [--watch] [--shard I] [--json]\n"
                               "       globalstate sync --check FILE --trust-file FILE";

/* An array of what stands in lists with commas; nothing where there are none. */
static void write_names(const char *member, const char *const *lists, uint32_t count, struct gs_buffer *out) {
    if (count == 0) {
        return;
    }
    gs_json_array(out, member);
    for (uint32_t i = 0; i < count; i++) {
        const char *at = lists[i];
        while (*at != '\0') {
            size_t length = strcspn(at, ",");
            gs_json_slice(out, NULL, gs_slice_make(at, length));
            at += length + (at[length] == ',' ? 1 : 0);
        }
    }
    gs_json_end_array(out);
}

/* Returns 0, or an error that `client->problem` describes. */
static int call(struct gs_cli_client *client, const char *method, const char *path, const struct gs_buffer *body) {
    if (gs_cli_send(client, method, body, "%s", path) >= 300 && client->json.length > 0) {
        char detail[200], field[80];
        gs_show_text(client->json, "detail", detail, sizeof detail);
        gs_show_text(client->json, "field", field, sizeof field);
        gs_problem_set(&client->problem, GS_EINVAL, "", "%ld: %s%s%s", client->answer.status, field,
                       field[0] != '\0' ? " " : "", detail);
    }
    return client->problem.code;
}

static bool is_over(struct gs_slice sync) {
    const struct gs_slice status = gs_map_text(sync, "status");
    return !gs_slice_is(status, "queued") && !gs_slice_is(status, "running");
}

/* Until it is over. A node that restarts meanwhile goes on with the sync, so a few calls may fail. */
static int follow(struct gs_cli_client *client, struct gs_sync_show *show) {
    char id[32], path[48];
    uint32_t lost = 0;
    int error = 0;
    gs_show_text(client->json, "syncId", id, sizeof id);
    snprintf(path, sizeof path, "/sync/%s", id);
    gs_sync_show_progress(show, client->json);
    while (lost < LOST_MAX && (error != 0 || !is_over(client->json))) {
        gs_cli_pause(LOOK_MS);
        error = call(client, "GET", path, NULL);
        lost = error == 0 ? 0 : lost + 1;
        if (error == 0) {
            gs_sync_show_progress(show, client->json);
        }
    }
    return error;
}

static int run(const struct gs_shards *shards, const struct gs_buffer *body, bool watch, bool json) {
    struct gs_cli_client client = {.shards = shards};
    struct gs_sync_show show = {.json = json};
    int status = 0;
    int error = call(&client, "POST", "/sync", body);
    bool over = error == 0 && is_over(client.json);
    if (error == 0 && watch && !over) {
        error = follow(&client, &show);
        over = true;
    }
    struct gs_slice sync = client.json;
    if (error != 0) {
        status = gs_cli_fail("sync", "%s", client.problem.detail);
    } else if (over || json) {
        status = gs_sync_show_result(&show, sync);
        status = over ? status : 0;
    } else {
        char id[32];
        gs_show_text(sync, "syncId", id, sizeof id);
        gs_print("%s\n", id);
    }
    gs_cli_client_close(&client);
    return status;
}

int gs_cli_sync(int argc, char **argv) {
    const char *mode = "verify", *check = NULL, *trust_file = NULL;
    const char *regions[NAMES_MAX], *types[NAMES_MAX];
    struct gs_shards shards = {.command = "sync"};
    uint32_t region_count = 0, type_count = 0;
    bool is_dry_run = false, watch = false, json = false;
    struct gs_option options[] = {
        gs_option_url(&shards, GS_URL_HELP),
        gs_option_token_file(&shards, GS_TOKEN_HELP),
        {"mode", "delta (exchange events), verify (compare and repair states; default) or full (also repair the log)",
         .value = &mode},
        {"regions", "synchronize with these regions only", .value = regions, .max = NAMES_MAX, .count = &region_count},
        {"types", "with verify and full: only these aggregate types", .value = types, .max = NAMES_MAX,
         .count = &type_count},
        {"dry-run", "estimate the transfer without performing it", .flag = &is_dry_run},
        {"watch", "wait for the result; exit 0 if converged, otherwise 1", .flag = &watch},
        gs_option_json(&json),
        {"check", "verify a signed digest from GET /cluster/digest", .value = &check},
        {"trust-file", "with --check: trust file", .value = &trust_file},
        gs_option_shard(&shards, GS_SHARD_HELP_ONE),
        {0},
    };
    gs_options_parse("sync", synopsis, argc, argv, options, NULL, 0);
    if ((check == NULL) != (trust_file == NULL)) {
        return gs_cli_usage("sync", "--check and --trust-file must be used together");
    }
    if (check != NULL) {
        return gs_cli_sync_check(check, trust_file);
    }
    struct gs_buffer body = {0};
    if (!gs_connection_read_token(&shards)) {
        return 1;
    }
    gs_json_object(&body, NULL);
    gs_json_text(&body, "mode", mode);
    write_names("regions", regions, region_count, &body);
    write_names("aggregateTypes", types, type_count, &body);
    if (is_dry_run) {
        gs_json_bool(&body, "dryRun", true);
    }
    gs_json_end_object(&body);
    int status = gs_shards_select_one(&shards);
    status = status != 0 ? status : run(&shards, &body, watch, json);
    gs_buffer_close(&body);
    return status;
}
