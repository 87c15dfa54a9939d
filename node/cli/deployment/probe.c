#include "node/cli/deployment/probe.h"

#include "node/base/clock.h"
#include "node/cli/regions.h"
#include "node/cli/request.h"
#include "node/cli/show.h"
#include "node/runtime/health/findings.h"

#include <inttypes.h>
#include <sodium.h>
#include <string.h>

enum { WAIT_S = 10, POLL_MS = 100 };

struct target {
    char region[72], url[512];
    struct gs_http_client *client; /* NULL: the region cannot be probed */
};

/* Returns the HTTP status, or 0, and describes the outcome. A response of another region counts as none. */
static long call(const struct target *target, const char *method, const char *path, const char *body,
                 struct gs_problem *ret_outcome) {
    struct gs_http_answer answer = {0};
    if (gs_http_client_call(target->client, method, path, body != NULL ? gs_characters_of(body) : (struct gs_slice){0},
                            NULL, &answer, ret_outcome) == 0) {
        const char *region = gs_http_client_header(target->client, "Idempotency-Region");
        gs_http_answer_refusal(&answer, ret_outcome->detail, sizeof ret_outcome->detail);
        if (region != NULL && strcmp(region, target->region) != 0) {
            gs_problem_set(ret_outcome, GS_EINVAL, NULL, "that URL leads to %s", region);
            answer.status = 0;
        }
    }
    gs_buffer_close(&answer.body);
    return answer.status;
}

static void give_up(struct target *target, const char *what, const struct gs_problem *outcome, struct gs_buffer *out) {
    gs_setup_finding_add(out, target->region, "probe_failed", "%s through %s failed: %s", what, target->url,
                         outcome->detail);
    gs_http_client_free(target->client);
    target->client = NULL;
}

static void probe_from(struct target *writer, struct target *targets, uint32_t count, struct gs_shard shard,
                       struct gs_buffer *out) {
    char id[24];
    char path[64];
    struct gs_problem outcome = {0};
    do {
        snprintf(id, sizeof id, "%08" PRIx32 "%08" PRIx32, randombytes_random(), randombytes_random());
    } while (gs_shard_of(gs_characters_of(id), shard.count) != shard.index);
    snprintf(path, sizeof path, "/state/globalstate-probe/%s", id);
    if (call(writer, "PUT", path, "{\"probe\":true}", &outcome) / 100 != 2) {
        give_up(writer, "a write", &outcome, out);
        return;
    }
    const uint64_t end_ms = gs_mono_ms() + (uint64_t)WAIT_S * 1000;
    for (struct target *reader = targets; reader < targets + count; reader++) {
        long status = 200;
        while (reader->client != NULL && (status = call(reader, "GET", path, NULL, &outcome)) == 404 &&
               gs_mono_ms() < end_ms) {
            gs_cli_pause(POLL_MS);
        }
        if (status == 404) {
            gs_setup_finding_add(out, reader->region, "probe_failed", "a write in %s has not arrived after %d s",
                                 writer->region, WAIT_S);
        } else if (status != 200) {
            give_up(reader, "a read", &outcome, out);
        }
    }
    if (writer->client != NULL && call(writer, "DELETE", path, NULL, &outcome) / 100 != 2) {
        give_up(writer, "the deletion of the probe", &outcome, out);
    }
}

/* Without GS_PUBLIC_URL, the first region is reached at the command's URL. */
void gs_probe_regions(const struct gs_shards *shards, struct gs_slice regions, struct gs_buffer *out) {
    static struct target targets[GS_REGIONS_MAX];
    uint32_t count = 0;
    for (struct gs_items each = gs_items_of(regions); count < GS_REGIONS_MAX && gs_items_next(&each); count++) {
        struct target *target = &targets[count];
        gs_show_text(each.value, "region", target->region, sizeof target->region);
        gs_show_text(each.value, "url", target->url, sizeof target->url);
        if (target->url[0] == '\0' && count == 0) {
            snprintf(target->url, sizeof target->url, "%s", shards->url);
        }
        target->client = target->url[0] != '\0' ? gs_http_client_new(target->url, shards->token) : NULL;
        if (target->client != NULL) {
            gs_http_client_limit(target->client, WAIT_S);
        } else if (!gs_slice_is(gs_map_text(each.value, "status"), "unknown")) { /* which is a finding already */
            gs_setup_finding_add(out, target->region, "probe_failed",
                                 "the region cannot be probed without GS_PUBLIC_URL");
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        if (targets[i].client != NULL) {
            probe_from(&targets[i], targets, count, shards->current, out);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        gs_http_client_free(targets[i].client);
    }
}
