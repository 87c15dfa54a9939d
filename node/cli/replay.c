/* `globalstate replay`: a recorded trace against running regions, and the proof that they converge: each
 * has what any of them had after the last write, and every aggregate of the trace read from every region and compared.
 */
#include "node/base/clock.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/convergence.h"
#include "node/cli/lanes.h"
#include "node/cli/options.h"
#include "node/cli/progress.h"
#include "node/cli/regions.h"
#include "node/cli/replay_store.h"
#include "node/cli/sender.h"
#include "node/cli/shards.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { CONNECTIONS_MAX = 256, BATCH_MAX = 1000 };

struct replay {
    const char *urls[GS_REGIONS_MAX];
    uint32_t url_count;
    struct gs_shards shards;
    struct gs_region_view *regions;
    struct gs_trace trace;
    uint64_t settle_ms;
    bool json;
};

/* What a region shows of an aggregate: version, vector clock and state; `updatedAt` and `region` are the region's own.
 */
static int read_state(struct replay *replay, uint32_t region, const struct gs_trace_key *key,
                      struct gs_buffer *ret_shown) {
    struct gs_buffer path = {0};
    struct gs_buffer value = {0};
    gs_buffer_printf(&path, "/state/%s/%s", key->type, key->id);
    gs_buffer_byte(&path, '\0');
    const long status = gs_region_fetch(&replay->regions[region], (const char *)path.bytes, &value, NULL);
    const int error = status == 0 || (status == 200 && value.length == 0) ? GS_EIO : 0;
    if (status == 200) {
        static const char *const compared[] = {"version", "vectorClock", "state", "conflicts"};
        for (size_t i = 0; error == 0 && i < sizeof compared / sizeof compared[0]; i++) {
            struct gs_slice member = gs_map_get(gs_slice_make(value.bytes, value.length), compared[i]);
            gs_buffer_append(ret_shown, member.bytes, member.length);
        }
    } else if (error == 0) {
        gs_buffer_printf(ret_shown, "status %ld", status);
    }
    gs_buffer_close(&path);
    gs_buffer_close(&value);
    return error;
}

static bool key_agrees(struct replay *replay, const struct gs_trace_key *key) {
    struct gs_buffer first = {0};
    bool same = read_state(replay, 0, key, &first) == 0;
    for (uint32_t i = 1; same && i < replay->url_count; i++) {
        struct gs_buffer other = {0};
        same =
            read_state(replay, i, key, &other) == 0 &&
            gs_slice_compare(gs_slice_make(first.bytes, first.length), gs_slice_make(other.bytes, other.length)) == 0;
        gs_buffer_close(&other);
    }
    gs_buffer_close(&first);
    return same;
}

/* How many aggregates differ, with a progress bar. */
static uint32_t count_differing(struct replay *replay) {
    struct gs_progress progress;
    uint32_t differing = 0;
    gs_progress_start(&progress, "comparing", "aggregates", replay->trace.key_count, replay->json);
    for (uint32_t i = 0; i < replay->trace.key_count; i++) {
        if (!key_agrees(replay, &replay->trace.keys[i])) {
            if (differing++ == 0) {
                gs_print_to(stderr, "\n%s/%s differs between the regions\n", replay->trace.keys[i].type,
                            replay->trace.keys[i].id);
            }
        }
        gs_progress_update(&progress, i + 1);
    }
    gs_progress_finish(&progress, replay->trace.key_count);
    return differing;
}

static void print_result(const struct replay *replay, const struct gs_lanes_result *result, bool agreed,
                         uint64_t settled_ms, uint32_t differing) {
    double seconds = (double)result->elapsed_ms / 1000.0;
    double rate = seconds > 0 ? (double)result->sent / seconds : 0.0;
    bool converged = agreed && differing == 0 && result->refused == 0;
    if (replay->json) {
        struct gs_buffer out = {0};
        gs_json_object(&out, NULL);
        gs_shard_write_member(replay->shards.current, &out);
        gs_json_uint(&out, "sent", result->sent);
        gs_json_uint(&out, "refused", result->refused);
        gs_json_uint(&out, "retries", result->retries);
        gs_json_decimal(&out, "seconds", seconds, 3);
        gs_json_decimal(&out, "eventsPerSecond", rate, 0);
        gs_json_decimal(&out, "p50Ms", result->p50_ms, 2);
        gs_json_decimal(&out, "p99Ms", result->p99_ms, 2);
        gs_json_decimal(&out, "maxMs", result->max_ms, 2);
        gs_json_bool(&out, "converged", converged);
        gs_json_uint(&out, "settledMs", settled_ms);
        gs_json_uint(&out, "aggregates", replay->trace.key_count);
        gs_json_uint(&out, "differing", differing);
        gs_json_end_object(&out);
        gs_cli_print_line(stdout, &out);
        return;
    }
    gs_shard_print_label(replay->shards.current);
    gs_print(
        "sent %llu events in %.1f s = %.0f events/s over %u regions; request p50 %.2f ms, p99 %.2f ms, max %.1f ms",
        (unsigned long long)result->sent, seconds, rate, replay->url_count, result->p50_ms, result->p99_ms,
        result->max_ms);
    gs_print(result->retries > 0 ? "; %llu retries\n" : "\n", (unsigned long long)result->retries);
    if (result->refused > 0) {
        gs_print("rejected: %llu events; first error: %s\n", (unsigned long long)result->refused, result->first.detail);
    }
    if (!agreed) {
        gs_print("NOT CONVERGED: some regions are still missing events %llu ms after the last write\n",
                 (unsigned long long)settled_ms);
        return;
    }
    gs_print("%s: all regions had all events %llu ms after the last write; %u of %u aggregates equal in all regions\n",
             converged ? "CONVERGED" : "NOT CONVERGED", (unsigned long long)settled_ms,
             replay->trace.key_count - differing, replay->trace.key_count);
}

static int run(struct replay *replay, const struct gs_lanes_config *lanes) {
    struct gs_lanes_result result;
    if (gs_lanes_run(lanes, &result) != 0) {
        return gs_cli_fail("replay", "cannot start the connections");
    }
    uint64_t start = gs_mono_ms();
    struct gs_convergence convergence;
    gs_convergence_begin(&convergence, replay->regions, replay->url_count, false);
    gs_convergence_wait(&convergence, replay->settle_ms);
    bool agreed = convergence.converged;
    if (!agreed && !replay->json) {
        gs_convergence_print(&convergence);
    }
    gs_convergence_close(&convergence);
    uint64_t settled = gs_mono_ms() - start;
    uint32_t differing = agreed ? count_differing(replay) : 0;
    print_result(replay, &result, agreed, settled, differing);
    return agreed && differing == 0 && result.refused == 0 ? 0 : 1;
}

static int open_regions(struct replay *replay) {
    replay->regions = calloc(replay->url_count, sizeof *replay->regions);
    for (uint32_t i = 0; i < replay->url_count; i++) {
        struct gs_region_view *region = &replay->regions[i];
        gs_region_open(region, replay->urls[i], replay->shards.token);
        gs_http_client_name_shard(region->client, replay->shards.current);
        if (gs_region_refresh(region) != 0) {
            return gs_cli_fail("replay", "%s", region->problem.detail);
        }
    }
    return 0;
}

static void close_shard(struct replay *replay) {
    for (uint32_t i = 0; replay->regions != NULL && i < replay->url_count; i++) {
        gs_region_close(&replay->regions[i]);
    }
    free(replay->regions);
    replay->regions = NULL;
    gs_trace_close(&replay->trace);
}

/* What the flags say. */
struct wanted {
    struct gs_replay_store store;
    const char *path;
    const char *batch, *connections, *limit, *settle;
    uint64_t batch_events, connection_count, event_limit, settle_s;
    const char *run_id;
    bool retry;
};

static bool read_numbers(struct wanted *wanted) {
    return gs_option_number("replay", "batch", wanted->batch, 1, BATCH_MAX, &wanted->batch_events) &&
           gs_option_number("replay", "connections", wanted->connections, 1, CONNECTIONS_MAX,
                            &wanted->connection_count) &&
           gs_option_number("replay", "limit", wanted->limit, 0, UINT32_MAX, &wanted->event_limit) &&
           gs_option_number("replay", "settle", wanted->settle, 1, 86400, &wanted->settle_s);
}

/* Returns an exit status. */
static int check_store(const struct wanted *wanted, const struct replay *replay) {
    if (wanted->path != NULL || replay->url_count > 0) {
        return gs_cli_usage("replay", "--from-store cannot be used with a trace or --url");
    }
    if (wanted->store.into == NULL || wanted->store.trust_file == NULL) {
        return gs_cli_usage("replay", "--from-store needs --into and --trust");
    }
    return 0;
}

static int read_command_line(int argc, char **argv, struct wanted *wanted, struct replay *replay) {
    struct gs_option options[] = {
        gs_option_urls(replay->urls, GS_REGIONS_MAX, &replay->url_count, "node URL; repeat for each region (required)"),
        gs_option_token_file(&replay->shards, GS_TOKEN_HELP),
        {"batch", "events per request (default 1)", .value = &wanted->batch},
        {"connections", "keep-alive connections per region (default 4)", .value = &wanted->connections},
        {"limit", "send only the first N events", .value = &wanted->limit},
        {"settle", "seconds to wait for convergence (default 60)", .value = &wanted->settle},
        {"run-id", "name of the run; a run repeated under the same name within 24 hours is applied once",
         .value = &wanted->run_id},
        {"from-store", "replay the log of this stopped node's store instead of a trace", .value = &wanted->store.from},
        {"into", "with --from-store: empty destination store; the two states are compared byte for byte",
         .value = &wanted->store.into},
        {"trust", "with --from-store: trust file", .value = &wanted->store.trust_file},
        {"retry", "retry after a lost connection or a 503, with the same Idempotency-Key", .flag = &wanted->retry},
        gs_option_json(&replay->json),
        gs_option_shard(
            &replay->shards,
            "with shards: send only the events of this shard (default: each shard in turn, through the routers)"),
        gs_option_move_homes(),
        {0},
    };
    gs_options_parse("replay", "TRACE --url URL… [--token-file FILE] …", argc, argv, options, &wanted->path, 1);
    wanted->store.json = replay->json;
    if (wanted->store.from != NULL) {
        return check_store(wanted, replay);
    }
    if (wanted->path == NULL || replay->url_count == 0) {
        return gs_cli_usage("replay", "a trace and at least one --url are required");
    }
    return read_numbers(wanted) ? 0 : 2;
}

static int replay_shard(struct replay *replay, const struct wanted *wanted) {
    struct gs_problem problem = {0};
    if (gs_trace_read(wanted->path, (uint32_t)wanted->event_limit, replay->shards.current, &replay->trace, &problem) !=
        0) {
        return gs_cli_fail("replay", "%s", problem.detail);
    }
    int status = open_regions(replay);
    if (status != 0) {
        return status;
    }
    struct gs_lanes_config lanes = {
        .trace = &replay->trace,
        .urls = replay->urls,
        .url_count = replay->url_count,
        .token = replay->shards.token,
        .connections = (uint32_t)wanted->connection_count,
        .batch = (uint32_t)wanted->batch_events,
        .run_id = wanted->run_id,
        .retry = wanted->retry,
        .json = replay->json,
        .shard = replay->shards.current,
    };
    return run(replay, &lanes);
}

static int replay_trace(struct replay *replay, const struct wanted *wanted) {
    if (!gs_connection_read_token(&replay->shards)) {
        return 1;
    }
    struct gs_shards *shards = &replay->shards;
    shards->url = replay->urls[0];
    struct stat file;
    int status = gs_shards_select_all(shards);
    if (status == 0 && gs_shards_are_several(shards) && stat(wanted->path, &file) == 0 && !S_ISREG(file.st_mode)) {
        return gs_cli_usage("replay", "%s is read once for each shard, so it must be a regular file", wanted->path);
    }
    while (status == 0 && gs_shards_next(shards)) {
        gs_shards_record(shards, replay_shard(replay, wanted));
        close_shard(replay);
    }
    return status != 0 ? status : gs_shards_finish(shards, "--shard replays a single shard");
}

int gs_cli_replay(int argc, char **argv) {
    struct replay replay = {.shards.command = "replay"};
    struct wanted wanted = {.batch = "1", .connections = "4", .limit = "0", .settle = "60"};
    int parsed = read_command_line(argc, argv, &wanted, &replay);
    if (parsed != 0) {
        return parsed;
    }
    if (wanted.store.from != NULL) {
        return gs_replay_store(&wanted.store);
    }
    replay.settle_ms = wanted.settle_s * 1000;
    return replay_trace(&replay, &wanted);
}
