/* `globalstate doctor`: collects the findings of this machine or of a running cluster, and prints them. */
#include "node/base/clock.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/deployment/machine_checks.h"
#include "node/cli/deployment/probe.h"
#include "node/cli/request.h"
#include "node/cli/show.h"
#include "node/runtime/health/findings.h"

#include <globalstate/json_document.h>

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { IGNORED_MAX = 32, DEPTH_MAX = 8, RETRY_MS = 500 };

struct doctor {
    struct gs_shards shards;
    bool probes, wants_json;
    const char *ignored[IGNORED_MAX];
    uint32_t ignored_count;
    struct gs_buffer regions, findings; /* the elements of two JSON arrays */
};

static bool is_ignored(const struct doctor *doctor, struct gs_slice item) {
    for (uint32_t i = 0; i < doctor->ignored_count; i++) {
        if (gs_slice_is(gs_map_text(item, "code"), doctor->ignored[i])) {
            return true;
        }
    }
    return false;
}

static void add_items(const struct doctor *doctor, struct gs_slice array, struct gs_buffer *out) {
    for (struct gs_items item = gs_items_of(array); gs_items_next(&item);) {
        if (!is_ignored(doctor, item.value)) {
            gs_json_object(out, NULL);
            gs_shard_write_member(doctor->shards.current, out);
            for (struct gs_items member = gs_items_of(item.value); gs_items_next(&member);) {
                gs_json_key(out, member.name);
                gs_json_value(out, NULL, member.value);
            }
            gs_json_end_object(out);
        }
    }
}

/* Turns the elements of a JSON array into a canonical array. */
static int parse_elements(const struct gs_buffer *elements, struct gs_buffer *ret_value) {
    struct gs_buffer text = {.failed = elements->failed};
    gs_json_array(&text, NULL);
    gs_buffer_append(&text, elements->bytes, elements->length);
    gs_json_end_array(&text);
    const int error = text.failed != 0
                          ? text.failed
                          : gs_json_parse((const char *)text.bytes, text.length, DEPTH_MAX, ret_value, NULL);
    gs_buffer_close(&text);
    return error;
}

/* Takes findings that the command itself has written. */
static void add_own(struct doctor *doctor, struct gs_buffer *elements) {
    struct gs_buffer value = {0};
    const int error = parse_elements(elements, &value);
    add_items(doctor, error == 0 ? gs_contents_of(&value) : (struct gs_slice){0}, &doctor->findings);
    doctor->findings.failed = error != 0 ? error : doctor->findings.failed;
    gs_buffer_close(&value);
    gs_buffer_close(elements);
}

static void check_shard(struct doctor *doctor, bool probes) {
    struct gs_cli_client client = {.shards = &doctor->shards};
    struct gs_buffer own = {0};
    const long status = gs_cli_send(&client, "GET", NULL, "/doctor");
    if (status == 200 && client.json.length > 0) {
        add_items(doctor, gs_map_get(client.json, "regions"), &doctor->regions);
        add_items(doctor, gs_map_get(client.json, "findings"), &doctor->findings);
        if (probes) {
            gs_probe_regions(&doctor->shards, gs_map_get(client.json, "regions"), &own);
        }
    } else {
        if (status != 0) {
            gs_http_answer_refusal(&client.answer, client.problem.detail, sizeof client.problem.detail);
        }
        gs_setup_finding_add(&own, NULL, "cluster_unchecked", "GET /doctor at %s failed: %s", doctor->shards.url,
                             client.problem.detail);
    }
    add_own(doctor, &own);
    gs_cli_client_close(&client);
}

/* An unreachable URL is a finding, which the request itself reports. */
static int check_cluster(struct doctor *doctor, bool probes) {
    struct gs_sharding sharding = {0};
    (void)gs_sharding_read(doctor->shards.url, doctor->shards.token, 5, &sharding, &(struct gs_problem){0});
    doctor->regions.length = doctor->findings.length = 0;
    const int status = gs_shards_select_in(&doctor->shards, &sharding);
    while (status == 0 && gs_shards_next(&doctor->shards)) {
        check_shard(doctor, probes);
    }
    return status;
}

/* Only the last round writes probes. */
static int await_cluster(struct doctor *doctor, uint64_t wait_s) {
    const uint64_t end_ms = gs_mono_ms() + wait_s * 1000;
    int status = check_cluster(doctor, doctor->probes && wait_s == 0);
    while (status == 0 && doctor->findings.length > 0 && gs_mono_ms() < end_ms) {
        gs_cli_pause(RETRY_MS);
        status = check_cluster(doctor, false);
    }
    return status == 0 && doctor->probes && wait_s > 0 ? check_cluster(doctor, true) : status;
}

static void print_shard(struct gs_slice item) {
    if (gs_map_get(item, "shard").length > 0) {
        gs_print("shard %u: ", (unsigned)gs_show_number(item, "shard"));
    }
}

static void print_report(const struct doctor *doctor, struct gs_slice regions, struct gs_slice findings) {
    unsigned count = 0;
    for (struct gs_items each = gs_items_of(regions); gs_items_next(&each);) {
        print_shard(each.value);
        gs_show_print_text(each.value, "region", "  ");
        gs_show_print_text(each.value, "status", "  ");
        gs_show_print_text(each.value, "version", "  ");
        gs_show_print_text(each.value, "store", "\n");
    }
    for (struct gs_items each = gs_items_of(findings); gs_items_next(&each); count++) {
        const char *separator = " in ";
        gs_print("\n");
        print_shard(each.value);
        gs_show_print_text(each.value, "code", "");
        for (struct gs_items region = gs_show_items(each.value, "regions"); gs_items_next(&region); separator = ", ") {
            gs_print("%s%.*s", separator, (int)gs_item_text(region.value).length,
                     (const char *)gs_item_text(region.value).bytes);
        }
        gs_print(": ");
        gs_show_print_text(each.value, "detail", "\n    Consequence: ");
        gs_show_print_text(each.value, "consequence", "\n    Remedy: ");
        gs_show_print_text(each.value, "remedy", "\n");
    }
    if (count > 0) {
        gs_print("\nNOT SOUND: %u %s\n", count, count == 1 ? "finding" : "findings");
    } else {
        gs_print("SOUND: %s\n", doctor->regions.length == 0
                                    ? "the settings, files and database of this machine have no finding"
                                : doctor->probes ? "no region has a finding, and each has read a write of every other"
                                                 : "no region has a finding");
    }
}

static int report(struct doctor *doctor) {
    struct gs_buffer regions = {0};
    struct gs_buffer findings = {0};
    struct gs_buffer json = {0};
    int status = doctor->findings.length == 0 ? 0 : 1;
    if (parse_elements(&doctor->regions, &regions) != 0 || parse_elements(&doctor->findings, &findings) != 0) {
        status = gs_cli_fail("doctor", "out of memory");
    } else if (doctor->wants_json) {
        gs_json_object(&json, NULL);
        gs_json_bool(&json, "sound", status == 0);
        gs_json_value(&json, "regions", gs_contents_of(&regions));
        gs_json_value(&json, "findings", gs_contents_of(&findings));
        gs_json_end_object(&json);
        gs_cli_print_line(stdout, &json);
    } else {
        print_report(doctor, gs_contents_of(&regions), gs_contents_of(&findings));
    }
    gs_buffer_close(&regions);
    gs_buffer_close(&findings);
    return status;
}

int gs_cli_doctor(int argc, char **argv) {
    struct doctor doctor = {.shards = {.command = "doctor"}};
    const char *settings = NULL;
    const char *wait = "0";
    uint64_t wait_s = 0;
    struct gs_option options[] = {
        {"settings",
         "without --url: the settings to check (default: the environment if it has GS_REGION or DATABASE_URL, else the "
         "package's file)",
         .value = &settings},
        gs_option_url(&doctor.shards, "check the running cluster through this region, instead of this machine"),
        gs_option_token_file(&doctor.shards, GS_TOKEN_HELP_ADMIN),
        {"probe", "also write through each region, and read in the others", .flag = &doctor.probes},
        {"wait", "seconds to wait for the cluster's findings to end (default 0)", .value = &wait},
        {"ignore", "code of a finding to omit; repeatable", .value = doctor.ignored, .max = IGNORED_MAX,
         .count = &doctor.ignored_count},
        gs_option_shard(&doctor.shards, GS_SHARD_HELP_ALL),
        gs_option_json(&doctor.wants_json),
        {0},
    };
    gs_options_parse("doctor", "[--settings FILE | --url URL --token-file FILE [--probe]] [--ignore CODE]… [--json]",
                     argc, argv, options, NULL, 0);
    const bool is_cluster = gs_option_is_given(options, "url") || doctor.shards.token_file != NULL || doctor.probes ||
                            gs_option_is_given(options, "wait") || doctor.shards.option != NULL;
    if (is_cluster && settings != NULL) {
        return gs_cli_usage(
            "doctor", "--settings checks this machine, and cannot be combined with the options for a running cluster");
    }
    int status = !gs_option_number("doctor", "wait", wait, 0, 86400, &wait_s) ? 2
                 : gs_connection_read_token(&doctor.shards)                   ? 0
                                                                              : 1;
    if (status == 0 && is_cluster) {
        status = await_cluster(&doctor, wait_s);
    } else if (status == 0) {
        struct gs_buffer own = {0};
        const bool has_environment = getenv("GS_REGION") != NULL || getenv("DATABASE_URL") != NULL;
        gs_machine_check(settings != NULL || has_environment ? settings : GS_PACKAGE_SETTINGS, &own);
        add_own(&doctor, &own);
    }
    gs_http_unauthorized_count = 0; /* the findings explain a rejected token */
    status = status != 0 ? status : report(&doctor);
    gs_buffer_close(&doctor.regions);
    gs_buffer_close(&doctor.findings);
    return status;
}
