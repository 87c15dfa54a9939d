#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/convergence.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/shards.h"
#include "node/cli/show.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ANSWER_S = 5 };

/* Nothing if the region is not drained, or the node runs a version without drains. */
static void print_drain(struct gs_slice drains, struct gs_slice region) {
    for (struct gs_items each = gs_items_of(drains); gs_items_next(&each);) {
        struct gs_slice drain = each.value;
        if (gs_slice_compare(gs_map_get(drain, "region"), region) == 0) {
            gs_print("  drained to ");
            gs_show_print_text(drain, "to", "");
            gs_print("%s", gs_show_flag(drain, "returning") ? ", returning" : "");
        }
    }
}

static void print_suspension(struct gs_slice suspension, struct gs_slice region) {
    if (gs_slice_compare(gs_map_get(suspension, "region"), region) == 0) {
        gs_print("  suspension (");
        gs_show_print_text(suspension, "state", ", heir ");
        gs_show_print_text(suspension, "heir", ")");
    }
}

static void print_peer(struct gs_slice peer, const struct gs_region_view *view) {
    struct gs_slice lag = gs_map_get(peer, "lag");
    gs_print("    → ");
    gs_show_print_text(peer, "region", "");
    if (gs_show_flag(peer, "retired")) { /* what it lacks it will never ask for */
        gs_print("  retired\n");
        return;
    }
    gs_print("  ");
    gs_show_print_text(peer, "state", "");
    if (gs_value_kind(gs_map_get(peer, "via")) == GS_KIND_STR) {
        gs_print(" through ");
        gs_show_print_text(peer, "via", "");
    }
    print_drain(gs_region_member(view, "drains"), gs_map_get(peer, "region"));
    print_suspension(gs_region_member(view, "suspension"), gs_map_get(peer, "region"));
    gs_print("  round trip ");
    if (gs_value_kind(gs_map_get(peer, "roundTripMs")) != GS_KIND_NIL) {
        gs_show_print_json(peer, "roundTripMs", "");
    } else {
        gs_print("-");
    }
    gs_print(" ms  behind by ");
    gs_show_print_json(lag, "events", " events, ");
    gs_show_print_json(lag, "bytes", " bytes, ");
    gs_show_print_json(lag, "seconds", " s\n");
}

static struct gs_slice health_member(const struct gs_region_view *region, const char *name) {
    return gs_map_get(gs_contents_of(&region->health), name);
}

/* Empty unless the process runs with GS_STANDBY. */
static struct gs_slice lease_of(const struct gs_region_view *region) {
    return gs_map_get(health_member(region, "checks"), "lease");
}

static void print_lease(const struct gs_region_view *region) {
    struct gs_slice lease = lease_of(region);
    struct gs_slice holder = gs_map_get(lease, "holder");
    struct gs_slice count = gs_map_get(lease, "standbys");
    if (gs_value_kind(count) != GS_KIND_INT) {
        return;
    }
    /* A standby that cannot read the lease has outdated values for the other members. */
    if (region->is_standby && !gs_slice_is(gs_map_text(lease, "status"), "ok")) {
        gs_print("    WARNING: this standby cannot take over; its log gives the reason\n");
        return;
    }
    unsigned long long standbys = gs_show_number(lease, "standbys");
    if (gs_value_kind(holder) == GS_KIND_STR) {
        gs_print("    active: ");
        gs_show_print_text(lease, "holder", "");
        gs_print("  standbys %llu\n", standbys);
    } else {
        gs_print("    WARNING: the region has no active process\n");
    }
    if (standbys == 0) {
        gs_print("    WARNING: the region has no standby; start another process with GS_STANDBY=on\n");
    }
}

static void write_lease(const struct gs_region_view *region, struct gs_buffer *out) {
    if (lease_of(region).length > 0) {
        gs_json_text(out, "role", region->is_standby ? "standby" : "active");
        gs_json_value(out, "lease", lease_of(region));
    }
}

static struct gs_slice problems_of(const struct gs_region_view *region) {
    struct gs_slice problems = health_member(region, "problems");
    return gs_value_kind(problems) == GS_KIND_ARRAY ? problems : (struct gs_slice){0};
}

/* What is wrong, and what is to be done: a line each. */
static void print_problems(struct gs_slice problems) {
    for (struct gs_items each = gs_items_of(problems); gs_items_next(&each);) {
        struct gs_slice problem = each.value;
        gs_print("    ");
        gs_show_print_text(problem, "code", ": ");
        gs_show_print_text(problem, "detail", "; ");
        gs_show_print_text(problem, "remedy", "\n");
    }
}

static void print_region(const struct gs_region_view *region) {
    if (region->is_standby) {
        gs_show_print_text(gs_contents_of(&region->health), "region", "");
        gs_print("  %s  standby\n", region->url);
        print_lease(region);
        return;
    }
    if (region->error != 0) {
        gs_print("%s  %s: %s\n", region->url, region->is_refused ? "refused" : "unreachable", region->problem.detail);
        return;
    }
    gs_show_print_text(gs_contents_of(&region->cluster), "region", "");
    gs_print("  %s  vector ", region->url);
    gs_show_print_json(gs_contents_of(&region->cluster), "vector", "\n");
    struct gs_slice counters = gs_region_member(region, "counters");
    gs_print("    quarantine ");
    gs_show_print_json(counters, "heldNow", "  forks ");
    gs_show_print_json(counters, "forks", "  conflicts ");
    gs_show_print_json(counters, "conflictsKnown", "  digest ");
    gs_show_print_text(gs_contents_of(&region->digest), "root", "\n");
    print_lease(region);
    print_problems(problems_of(region));
    print_problems(health_member(region, "notices"));
    struct gs_slice peers = gs_region_member(region, "peers");
    for (struct gs_items each = gs_items_of(peers); gs_items_next(&each);) {
        print_peer(each.value, region);
    }
}

static void write_region(const struct gs_region_view *region, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_text(out, "url", region->url);
    write_lease(region, out);
    if (region->error != 0) {
        gs_json_text(out, "error", region->problem.detail);
        gs_json_end_object(out);
        return;
    }
    gs_json_value(out, "digest", gs_slice_make(region->digest.bytes, region->digest.length));
    struct gs_slice problems = problems_of(region);
    if (problems.length > 0) {
        gs_json_value(out, "problems", problems);
    }
    /* The members of what /cluster answers stand beside these. */
    for (struct gs_items each = gs_items_of(gs_contents_of(&region->cluster)); gs_items_next(&each);) {
        gs_json_key(out, each.name);
        gs_json_value(out, NULL, each.value);
    }
    gs_json_end_object(out);
}

/* Writes the members of the result into an open object. */
static void write_all(const struct gs_region_view *regions, uint32_t count, const struct gs_convergence *convergence,
                      struct gs_buffer *out) {
    gs_convergence_write(convergence, out);
    gs_json_array(out, "regions");
    for (uint32_t i = 0; i < convergence->count; i++) {
        write_region(&regions[i], out);
    }
    gs_json_end_array(out);
    if (count > convergence->count) {
        gs_json_array(out, "standbys");
        for (uint32_t i = convergence->count; i < count; i++) {
            gs_json_object(out, NULL);
            gs_json_text(out, "url", regions[i].url);
            gs_json_value(out, "region", health_member(&regions[i], "region"));
            write_lease(&regions[i], out);
            gs_json_end_object(out);
        }
        gs_json_end_array(out);
    }
}

static bool has_active(const struct gs_region_view *regions, uint32_t count, const struct gs_region_view *standby) {
    for (uint32_t i = 0; i < count; i++) {
        if (regions[i].error == 0 &&
            gs_slice_compare(gs_region_member(&regions[i], "region"), health_member(standby, "region")) == 0) {
            return true;
        }
    }
    return false;
}

/* A standby has no events, so it does not count for convergence if its region's active process responds. Moves such
 * standbys to the end, and returns the number of other processes. */
static uint32_t set_standbys_aside(struct gs_region_view *regions, uint32_t count) {
    uint32_t others = count;
    for (uint32_t i = count; i-- > 0;) {
        if (regions[i].is_standby) {
            gs_region_health(&regions[i]);
        }
        if (regions[i].is_standby && has_active(regions, others, &regions[i])) {
            const struct gs_region_view standby = regions[i];
            others--;
            memmove(&regions[i], &regions[i + 1], (others - i) * sizeof *regions);
            regions[others] = standby;
        }
    }
    return others;
}

/* Prints the result for one cluster, or writes it into the object that is open in `json`. Returns the exit status. */
static int show(struct gs_region_view *regions, uint32_t count, uint64_t wait_ms, struct gs_buffer *json) {
    struct gs_convergence convergence;
    gs_convergence_begin(&convergence, regions, count, count == 1);
    uint32_t others = set_standbys_aside(regions, count);
    if (others < count) {
        gs_convergence_close(&convergence);
        gs_convergence_begin(&convergence, regions, others, others == 1);
    }
    gs_convergence_wait(&convergence, wait_ms);
    for (uint32_t i = 0; i < count; i++) {
        if (regions[i].error == 0) {
            (void)gs_region_digest(&regions[i]);
            gs_region_health(&regions[i]);
        }
    }
    if (json != NULL) {
        write_all(regions, count, &convergence, json);
    } else {
        for (uint32_t i = 0; i < count; i++) {
            print_region(&regions[i]);
        }
        gs_convergence_print(&convergence);
    }
    int status = convergence.converged ? 0 : 1;
    gs_convergence_close(&convergence);
    return status;
}

/* One --url. */
struct source {
    const char *url;
    int error; /* of gs_sharding_read. The URL then counts for every shard. */
    struct gs_problem problem;
    struct gs_sharding layout;
};

struct survey {
    struct source *sources;
    uint32_t count;
    struct gs_shards shards;
    uint64_t wait_ms;
    struct gs_buffer *json; /* NULL for text */
    uint64_t checked, down; /* bit I stands for shard I */
};

static bool serves(const struct source *source, uint32_t shard) {
    return source->layout.count == 0 || source->layout.is_router || source->layout.index == shard;
}

/* Selects the shards, whose number must be the same at every URL that responds. Returns an exit status. */
static int read_layouts(struct survey *survey) {
    const struct source *first = NULL;
    for (uint32_t i = 0; i < survey->count; i++) {
        struct source *source = &survey->sources[i];
        source->error =
            gs_sharding_read(source->url, survey->shards.token, ANSWER_S, &source->layout, &source->problem);
        first = first == NULL && source->error == 0 ? source : first;
        if (source->error == 0 && source->layout.count != first->layout.count) {
            return gs_cli_fail("status", "%s has %u shards and %s has %u, so they are not regions of one deployment",
                               first->url, first->layout.count, source->url, source->layout.count);
        }
    }
    const struct gs_sharding all = {.count = first != NULL ? first->layout.count : 0, .is_router = true};
    survey->shards.url = first != NULL ? first->url : survey->sources[0].url;
    survey->shards.option = first != NULL ? survey->shards.option : NULL;
    return gs_shards_select_in(&survey->shards, &all);
}

/* Opens a view for each URL that serves the current shard, and returns their number. */
static uint32_t open_regions(const struct survey *survey, struct gs_region_view *regions) {
    const struct gs_shard shard = survey->shards.current;
    bool is_served = shard.count == 0;
    uint32_t count = 0;
    for (uint32_t i = 0; i < survey->count; i++) {
        is_served = is_served || (survey->sources[i].error == 0 && serves(&survey->sources[i], shard.index));
    }
    for (uint32_t i = 0; is_served && i < survey->count; i++) {
        const struct source *source = &survey->sources[i];
        if (!serves(source, shard.index)) {
            continue;
        }
        struct gs_region_view *region = &regions[count++];
        gs_region_open(region, source->url, survey->shards.token);
        gs_http_client_limit(region->client, ANSWER_S);
        gs_http_client_name_shard(region->client, shard);
        if (source->error == GS_EIO) { /* one timeout is enough */
            region->is_skipped = true;
            region->error = source->error;
            region->problem = source->problem;
        }
    }
    return count;
}

static int show_shard(struct survey *survey, struct gs_region_view *regions, uint32_t count) {
    const struct gs_shard shard = survey->shards.current;
    const bool is_nested = shard.count > 0 && survey->json != NULL;
    if (is_nested) {
        gs_json_object(survey->json, NULL);
        gs_shard_write_member(shard, survey->json);
    } else if (shard.count > 0) {
        gs_print("shard %u of %u\n", shard.index, shard.count);
    }
    int status = show(regions, count, survey->wait_ms, survey->json);
    if (is_nested) {
        gs_json_end_object(survey->json);
    } else if (shard.count > 0) {
        gs_print("\n");
    }
    survey->checked |= UINT64_C(1) << shard.index;
    for (uint32_t i = 0; i < count; i++) {
        survey->down |= (uint64_t)(status != 0 && regions[i].error != 0 && !regions[i].is_standby) << shard.index;
    }
    return status;
}

static int check_shard(struct survey *survey) {
    struct gs_region_view *regions = calloc(survey->count, sizeof *regions);
    const uint32_t count = open_regions(survey, regions);
    int status = count > 0 ? show_shard(survey, regions, count) : 0;
    if (count == 0 && survey->shards.option != NULL) {
        status = gs_cli_fail("status", "no --url leads to this shard");
    }
    for (uint32_t i = 0; i < survey->count; i++) {
        gs_region_close(&regions[i]);
    }
    free(regions);
    return status;
}

static void print_shards(const char *verdict, uint64_t set, const char *explanation) {
    char list[GS_SHARDS_LIST_SIZE];
    if (set != 0) {
        gs_print("%s: %s%s\n", verdict, gs_shards_list(set, list), explanation);
    }
}

static void write_shards(const char *name, uint64_t set, struct gs_buffer *out) {
    gs_json_array(out, name);
    for (uint32_t i = 0; i < GS_SHARDS_MAX; i++) {
        if ((set >> i & 1) != 0) {
            gs_json_uint(out, NULL, i);
        }
    }
    gs_json_end_array(out);
}

static void sum_up(const struct survey *survey) {
    const uint64_t failed = survey->shards.failed;
    const uint64_t unchecked = (UINT64_MAX >> (GS_SHARDS_MAX - survey->shards.count)) & ~survey->checked;
    if (survey->json != NULL) {
        gs_json_end_array(survey->json);
        gs_json_bool(survey->json, "converged", failed == 0);
        write_shards("down", survey->down, survey->json);
        write_shards("unchecked", unchecked, survey->json);
        return;
    }
    print_shards("NOT CHECKED", unchecked, "; the router's URL without --shard covers all shards");
    print_shards("DOWN", survey->down, " (unreachable at one or more URLs)");
    print_shards(failed == 0 ? "CONVERGED" : "NOT CONVERGED", failed == 0 ? survey->checked : failed, "");
}

static int check_all(struct survey *survey) {
    int status = read_layouts(survey);
    if (status != 0) {
        return status;
    }
    if (survey->json != NULL) {
        gs_json_object(survey->json, NULL);
    }
    if (survey->json != NULL && survey->shards.count > 0) {
        gs_json_array(survey->json, "shards");
    }
    while (gs_shards_next(&survey->shards)) {
        gs_shards_record(&survey->shards, check_shard(survey));
    }
    if (survey->shards.count > 0) {
        sum_up(survey);
    }
    if (survey->json != NULL) {
        gs_json_end_object(survey->json);
        gs_cli_print_line(stdout, survey->json);
    }
    return survey->shards.failed != 0 ? 1 : 0;
}

int gs_cli_status(int argc, char **argv) {
    const char *urls[GS_REGIONS_MAX];
    const char *wait = "5";
    uint64_t wait_s;
    struct survey survey = {.shards = {.command = "status"}};
    uint32_t count = 1;
    bool wants_json = false;
    struct gs_option options[] = {
        gs_option_urls(urls, GS_REGIONS_MAX, &count, "node URL; repeatable" GS_URL_HELP_DEFAULT),
        gs_option_token_file(&survey.shards, GS_TOKEN_HELP),
        gs_option_json(&wants_json),
        {"wait", "seconds to wait for convergence, in each shard (default 5)", .value = &wait},
        gs_option_shard(&survey.shards,
                        "with shards: check only this shard (default: every shard that a URL leads to)"),
        {0},
    };
    gs_options_parse("status", "[--url URL]… [--token-file FILE] [--wait SECONDS] [--shard I] [--json]", argc, argv,
                     options, NULL, 0);
    if (!gs_option_number("status", "wait", wait, 0, 86400, &wait_s)) {
        return 2;
    }
    if (!gs_connection_read_token(&survey.shards)) {
        return 1;
    }
    struct gs_buffer json = {0};
    survey.sources = calloc(count, sizeof *survey.sources);
    survey.count = count;
    survey.wait_ms = wait_s * 1000;
    survey.json = wants_json ? &json : NULL;
    for (uint32_t i = 0; i < count; i++) {
        survey.sources[i].url = urls[i];
    }
    int status = check_all(&survey);
    free(survey.sources);
    return status;
}
