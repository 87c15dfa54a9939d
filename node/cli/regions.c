#include "node/cli/regions.h"

#include "node/cli/command_line.h"
#include "node/cli/files.h"
#include "node/runtime/config/stray.h"

#include <string.h>

int gs_region_open(struct gs_region_view *region, const char *url, const char *token) {
    *region = (struct gs_region_view){.url = url};
    region->client = gs_http_client_new(url, token);
    return region->client != NULL ? 0 : GS_ENOMEM;
}

void gs_region_close(struct gs_region_view *region) {
    gs_http_client_free(region->client);
    gs_buffer_close(&region->cluster);
    gs_buffer_close(&region->digest);
    gs_buffer_close(&region->health);
}

static bool is_from_standby(const struct gs_http_answer *answer) {
    struct gs_buffer problem = {0};
    bool is_standby =
        answer->status == 503 &&
        gs_json_parse((const char *)answer->body.bytes, answer->body.length, GS_VALUE_DEPTH_MAX, &problem, NULL) == 0 &&
        gs_slice_is(gs_map_text(gs_slice_make(problem.bytes, problem.length), "code"), "standby");
    gs_buffer_close(&problem);
    return is_standby;
}

static int ask(struct gs_region_view *region, const char *path, struct gs_buffer *ret_value) {
    struct gs_http_answer answer = {0};
    if (region->is_skipped) {
        return region->error;
    }
    ret_value->length = 0;
    region->problem = (struct gs_problem){0};
    region->error =
        gs_http_client_call(region->client, "GET", path, (struct gs_slice){0}, NULL, &answer, &region->problem);
    region->is_standby = region->error == 0 && is_from_standby(&answer);
    region->is_refused = answer.status == 401 || answer.status == 403;
    if (region->is_standby) {
        region->error =
            gs_problem_set(&region->problem, GS_EIO, "",
                           "%s is a standby; use the URL of the region's proxy or active process", region->url);
    } else if (region->error == 0 && answer.status != 200) {
        region->error = gs_problem_set(&region->problem, GS_EIO, "", "%s%s returned %ld%s", region->url, path,
                                       answer.status, answer.status == 401 ? ": a valid token is required" : "");
    }
    if (region->error == 0) {
        region->error = gs_json_parse((const char *)answer.body.bytes, answer.body.length, GS_VALUE_DEPTH_MAX,
                                      ret_value, &region->problem);
    }
    gs_buffer_close(&answer.body);
    return region->error;
}

int gs_region_refresh(struct gs_region_view *region) {
    return ask(region, "/cluster", &region->cluster);
}

int gs_region_digest(struct gs_region_view *region) {
    return ask(region, "/cluster/digest", &region->digest);
}

void gs_region_health(struct gs_region_view *region) {
    struct gs_http_answer answer = {0};
    region->health.length = 0;
    if (gs_http_client_call(region->client, "GET", "/health", (struct gs_slice){0}, NULL, &answer, NULL) != 0 ||
        gs_json_parse((const char *)answer.body.bytes, answer.body.length, GS_VALUE_DEPTH_MAX, &region->health, NULL) !=
            0) {
        region->health.length = 0;
    }
    gs_buffer_close(&answer.body);
}

struct gs_slice gs_region_member(const struct gs_region_view *region, const char *name) {
    return gs_map_get(gs_slice_make(region->cluster.bytes, region->cluster.length), name);
}

static int check_token(const char *file, const char *token, struct gs_problem *problem) {
    const char *stray = strpbrk(token, "\r\n") != NULL ? "has more than one line"
                                                       : gs_stray_describe(gs_slice_make(token, strlen(token)));
    return stray == NULL ? 0 : gs_problem_set(problem, GS_EINVAL, file, "the token in %s %s", file, stray);
}

int gs_region_token(const char *command, const char *file, struct gs_buffer *ret_token) {
    struct gs_problem problem = {0};
    if (file == NULL) {
        return 0;
    }
    int error = gs_file_read_line(file, ret_token, &problem);
    error = error != 0 ? error : check_token(file, (const char *)ret_token->bytes, &problem);
    if (error != 0) {
        gs_buffer_close(ret_token);
        gs_cli_fail(command, "%s", problem.detail);
    }
    return error;
}
