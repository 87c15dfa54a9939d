#include "node/cli/shards.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/http_client.h"
#include "node/cli/options.h"
#include "node/cli/show.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

enum { PROBE_S = 3, TIMEOUT_S = 30 };

/* What one response reveals about the deployment. */
struct probe {
    struct gs_shard node; /* from the header Shard */
    uint32_t count;       /* from that header, or from a problem document of the router */
    bool is_unavailable;  /* a gateway error that reveals nothing */
};

static int send_probe(struct gs_http_client *client, const char *path, struct probe *ret_probe,
                      struct gs_problem *problem) {
    struct gs_http_answer answer = {0};
    struct gs_buffer value = {0};
    struct probe probe = {0};
    struct gs_problem cause = {0};
    (void)gs_http_client_json(client, "GET", path, (struct gs_slice){0}, &answer, &value, &cause);
    const int error = answer.status == 0 ? gs_problem_set(problem, cause.code, "", "%s", cause.detail) : 0;
    const char *header = error == 0 ? gs_http_client_header(client, "Shard") : NULL;
    if (header != NULL && gs_shard_parse(gs_slice_make(header, strlen(header)), &probe.node)) {
        probe.count = probe.node.count;
    } else if (error == 0 && answer.status >= 400) {
        const struct gs_slice document = gs_contents_of(&value);
        const uint64_t count = gs_show_number(document, "shards");
        probe.count = count <= GS_SHARDS_MAX ? (uint32_t)count : 0;
        const bool is_from_node = gs_map_text(document, "status").length > 0; /* a problem's status is a number */
        probe.is_unavailable = probe.count == 0 && !is_from_node && answer.status >= 502 && answer.status <= 504;
    }
    gs_buffer_close(&value);
    gs_buffer_close(&answer.body);
    *ret_probe = probe;
    return error;
}

int gs_sharding_read(const char *url, const char *token, uint32_t timeout_s, struct gs_sharding *ret_sharding,
                     struct gs_problem *problem) {
    struct gs_http_client *client = gs_http_client_new(url, token);
    struct probe any;
    gs_http_client_limit(client, PROBE_S);
    int error = send_probe(client, "/health/live", &any, NULL);
    gs_http_client_limit(client, timeout_s);
    if (error != 0 || any.is_unavailable) {
        /* The router may have chosen a shard that has just failed. It rejects this request itself, with the count. */
        error = send_probe(client, "/cluster", &any, problem);
    }
    if (error == 0 && any.is_unavailable) {
        error = gs_problem_set(problem, GS_ENOTFOUND, "", "%s responds, but no node behind it is available", url);
    }
    struct gs_sharding sharding = {.count = any.count, .is_router = any.count > 0, .index = any.node.index};
    if (error == 0 && any.node.count > 1) {
        /* Only a single shard responds as itself to a request for another shard. A router may wait for a hung one. */
        struct probe other;
        gs_http_client_name_shard(client, (struct gs_shard){(any.node.index + 1) % any.node.count, any.node.count});
        sharding.is_router =
            send_probe(client, "/health/live", &other, NULL) != 0 || !gs_shard_equal(other.node, any.node);
    }
    if (error == 0) {
        *ret_sharding = sharding;
    }
    gs_http_client_free(client);
    return error;
}

static void select_range(struct gs_shards *shards, uint32_t count, uint32_t first, uint32_t end) {
    shards->count = count;
    shards->first = first;
    shards->end = end;
    shards->current = (struct gs_shard){first, count};
}

static int select_named(struct gs_shards *shards, const struct gs_sharding *sharding) {
    uint64_t index = 0;
    if (sharding->count == 0) {
        return gs_cli_usage(shards->command, "%s has no shards; omit --shard", shards->url);
    }
    if (!gs_option_number(shards->command, "shard", shards->option, 0, sharding->count - 1, &index)) {
        return 2;
    }
    if (!sharding->is_router && index != sharding->index) {
        return gs_cli_usage(shards->command, "%s serves shard %u of %u, not shard %u", shards->url, sharding->index,
                            sharding->count, (unsigned)index);
    }
    select_range(shards, sharding->count, (uint32_t)index, (uint32_t)index + 1);
    return 0;
}

int gs_shards_select_in(struct gs_shards *shards, const struct gs_sharding *sharding) {
    if (shards->option != NULL) {
        return select_named(shards, sharding);
    }
    if (sharding->count > 1 && !sharding->is_router) {
        return gs_cli_usage(
            shards->command,
            "%s serves only shard %u of %u; use the router's URL to cover all shards, or add --shard %u", shards->url,
            sharding->index, sharding->count, sharding->index);
    }
    select_range(shards, sharding->count, 0, sharding->count > 0 ? sharding->count : 1);
    return 0;
}

static int discover(const struct gs_shards *shards, struct gs_sharding *ret_sharding) {
    struct gs_problem problem = {0};
    return gs_sharding_read(shards->url, shards->token, TIMEOUT_S, ret_sharding, &problem) != 0
               ? gs_cli_fail(shards->command, "%s: %s", shards->url, problem.detail)
               : 0;
}

int gs_shards_select_all(struct gs_shards *shards) {
    struct gs_sharding sharding = {0};
    int status = discover(shards, &sharding);
    return status != 0 ? status : gs_shards_select_in(shards, &sharding);
}

int gs_shards_select_one(struct gs_shards *shards) {
    struct gs_sharding sharding = {0};
    int status = discover(shards, &sharding);
    if (status != 0 || shards->option != NULL) {
        return status != 0 ? status : select_named(shards, &sharding);
    }
    if (sharding.count > 1 && sharding.is_router) {
        return gs_cli_usage(
            shards->command,
            "%s is a router, and this command works on one shard; add --shard with a number from 0 to %u", shards->url,
            sharding.count - 1);
    }
    select_range(shards, sharding.count, sharding.index, sharding.index + 1);
    return 0;
}

int gs_shards_select_owner(struct gs_shards *shards, const char *id) {
    struct gs_sharding sharding = {0};
    int status = discover(shards, &sharding);
    if (status == 0) {
        const uint32_t index = gs_shard_of(gs_slice_make(id, strlen(id)), sharding.count);
        select_range(shards, sharding.count, index, index + 1);
    }
    return status;
}

bool gs_shards_next(struct gs_shards *shards) {
    const bool has_next = shards->first + shards->visited < shards->end;
    if (has_next) {
        shards->current = (struct gs_shard){shards->first + shards->visited, shards->count};
    }
    shards->visited = has_next ? shards->visited + 1 : 0;
    gs_cli_report_shard(has_next ? shards->current : (struct gs_shard){0});
    return has_next;
}

void gs_shards_record(struct gs_shards *shards, int status) {
    shards->failed |= (uint64_t)(status != 0) << shards->current.index;
}

uint64_t gs_shards_selected(const struct gs_shards *shards) {
    uint64_t set = 0;
    for (uint32_t i = shards->first; i < shards->end; i++) {
        set |= UINT64_C(1) << i;
    }
    return set;
}

const char *gs_shards_list(uint64_t set, char ret_text[GS_SHARDS_LIST_SIZE]) {
    const char *noun = set == 0 ? "no shard" : (set & (set - 1)) == 0 ? "shard" : "shards";
    size_t length = (size_t)snprintf(ret_text, GS_SHARDS_LIST_SIZE, "%s", noun);
    for (uint32_t i = 0; set != 0; i++, set >>= 1) {
        if ((set & 1) != 0) {
            length += (size_t)snprintf(ret_text + length, GS_SHARDS_LIST_SIZE - length, " %u%s", i, set > 1 ? "," : "");
        }
    }
    return ret_text;
}

int gs_shards_finish(const struct gs_shards *shards, const char *advice) {
    char succeeded[GS_SHARDS_LIST_SIZE];
    char failed[GS_SHARDS_LIST_SIZE];
    if (shards->failed == 0 || !gs_shards_are_several(shards)) {
        return shards->failed != 0 ? 1 : 0;
    }
    (void)fflush(stdout);
    return gs_cli_fail(shards->command, "succeeded on %s and failed on %s; %s",
                       gs_shards_list(gs_shards_selected(shards) & ~shards->failed, succeeded),
                       gs_shards_list(shards->failed, failed), advice);
}

void gs_shard_print_label(struct gs_shard shard) {
    if (shard.count > 0) {
        gs_print("shard %u: ", shard.index);
    }
}

void gs_shard_write_member(struct gs_shard shard, struct gs_buffer *out) {
    if (shard.count > 0) {
        gs_json_uint(out, "shard", shard.index);
    }
}
