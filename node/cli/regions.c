#include "node/cli/regions.h"

#include "node/base/items.h"

void gs_region_open(struct gs_region_view *region, const char *url, const char *token) {
    *region = (struct gs_region_view){.url = url};
    region->client = gs_http_client_new(url, token);
}

void gs_region_close(struct gs_region_view *region) {
    gs_http_client_free(region->client);
    gs_buffer_close(&region->cluster);
    gs_buffer_close(&region->digest);
    gs_buffer_close(&region->health);
}

long gs_region_fetch(const struct gs_region_view *region, const char *path, struct gs_buffer *value,
                     struct gs_problem *problem) {
    struct gs_http_answer answer = {0};
    (void)gs_http_client_json(region->client, "GET", path, (struct gs_slice){0}, &answer, value, problem);
    gs_buffer_close(&answer.body);
    return answer.status;
}

static int ask(struct gs_region_view *region, const char *path, struct gs_buffer *ret_value) {
    if (region->is_skipped) {
        return region->error;
    }
    region->problem = (struct gs_problem){0};
    const long status = gs_region_fetch(region, path, ret_value, &region->problem);
    region->error = region->problem.code;
    region->is_standby = status == 503 && gs_slice_is(gs_map_text(gs_contents_of(ret_value), "code"), "standby");
    region->is_refused = status == 401 || status == 403;
    if (region->is_standby) {
        region->error =
            gs_problem_set(&region->problem, GS_EIO, "",
                           "%s is a standby; use the URL of the region's proxy or active process", region->url);
    } else if (status != 0 && status != 200) {
        const struct gs_slice detail = gs_map_text(gs_contents_of(ret_value), "detail");
        region->error = gs_problem_set(&region->problem, GS_EIO, "", "%s%s returned %ld%s%.*s", region->url, path,
                                       status, detail.length > 0 ? ": " : "", (int)detail.length,
                                       detail.length > 0 ? (const char *)detail.bytes : "");
    }
    ret_value->length = region->error == 0 ? ret_value->length : 0;
    return region->error;
}

int gs_region_refresh(struct gs_region_view *region) {
    return ask(region, "/cluster", &region->cluster);
}

int gs_region_digest(struct gs_region_view *region) {
    return ask(region, "/cluster/digest", &region->digest);
}

void gs_region_health(struct gs_region_view *region) {
    (void)gs_region_fetch(region, "/health", &region->health, NULL);
}

struct gs_slice gs_region_member(const struct gs_region_view *region, const char *name) {
    return gs_map_get(gs_slice_make(region->cluster.bytes, region->cluster.length), name);
}
