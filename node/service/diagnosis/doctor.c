/* GET /doctor: asks every linked region for its report, and derives the findings of the whole cluster. */
#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/model/internal_types.h"
#include "node/runtime/health/findings.h"
#include "node/service/diagnosis/names.h"
#include "node/service/diagnosis/reports.h"
#include "node/service/handlers.h"
#include "node/service/request/text.h"

#include <ctype.h>
#include <inttypes.h>

enum {
    WAIT_US = 3000000,
    POLL_MS = 100,
    CLOCK_MS_MAX = 1000,
    BACKUP_S_MAX = 26 * 3600,
    REGIONS_MAX = GS_NODE_PEERS_SHOWN + 1
};

#define TEXT(slice) (int)(slice).length, (const char *)(slice).bytes

struct examination {
    uint64_t begun_us;
    const struct gs_list_result *types;
    struct gs_arena arena;
    uint32_t count;
    struct gs_region_report reports[REGIONS_MAX];
};

/* Returns the edit distance of two names, ignoring case. */
static size_t distance(struct gs_slice a, struct gs_slice b) {
    size_t row[GS_ID_BYTES_MAX + 1];
    for (size_t j = 0; j <= b.length; j++) {
        row[j] = j;
    }
    for (size_t i = 1; i <= a.length; i++) {
        size_t diagonal = row[0]++;
        for (size_t j = 1; j <= b.length; j++) {
            const size_t replaced = diagonal + (tolower(a.bytes[i - 1]) != tolower(b.bytes[j - 1]) ? 1 : 0);
            const size_t shifted = (row[j] < row[j - 1] ? row[j] : row[j - 1]) + 1;
            diagonal = row[j];
            row[j] = replaced < shifted ? replaced : shifted;
        }
    }
    return row[b.length];
}

/* A game without any type yet gives nothing to compare with. */
static void check_type(const struct examination *all, const char *region, struct gs_slice setting, struct gs_slice name,
                       struct gs_buffer *out) {
    const struct gs_list_result *types = all->types;
    struct gs_slice similar = {0};
    if (!gs_id_valid(name) || gs_name_is_reserved(name) || types->type_count == 0 || types->has_more_types) {
        return;
    }
    for (uint32_t i = 0; i < types->type_count; i++) {
        if (gs_slice_compare(name, types->types[i].type) == 0) {
            return;
        }
        similar = distance(name, types->types[i].type) <= 2 ? types->types[i].type : similar;
    }
    gs_setup_finding_add(out, region, "type_unknown",
                         "%.*s names the type %.*s, which has no schema and no aggregate%s%.*s", TEXT(setting),
                         TEXT(name), similar.length > 0 ? "; a similar type is " : "",
                         TEXT(similar.length > 0 ? similar : gs_text_slice("")));
}

static struct gs_slice host_of(struct gs_slice address) {
    while (address.length > 0 && address.bytes[address.length - 1] != ':') {
        address.length--;
    }
    return address;
}

/* A seed is wrong if it has a region's host, but no region's port. A region without a report could have any address. */
static void check_seed(const struct examination *all, const char *region, struct gs_slice seed, struct gs_buffer *out) {
    struct gs_slice meant = {0};
    for (const struct gs_region_report *report = all->reports; report < all->reports + all->count; report++) {
        const struct gs_slice address = gs_item_text(gs_map_get(report->setup, "address"));
        if (host_of(address).length == 0 || gs_slice_compare(address, seed) == 0) {
            return;
        }
        meant = gs_slice_compare(host_of(address), host_of(seed)) == 0 ? address : meant;
    }
    if (meant.length > 0) {
        gs_setup_finding_add(out, region, "seed_wrong", "GS_SEEDS has %.*s, but a region on that host advertises %.*s",
                             TEXT(seed), TEXT(meant));
    }
}

static bool is_same_condition(struct gs_slice a, struct gs_slice b) {
    return gs_map_text(a, "region").length > 0 && gs_slice_compare(gs_map_get(a, "code"), gs_map_get(b, "code")) == 0 &&
           gs_slice_compare(gs_map_get(a, "region"), gs_map_get(b, "region")) == 0;
}

/* Several regions can report the same condition of a third one, which is then one finding of all those regions. */
static void add_condition(const struct examination *all, uint32_t reporter, const char *list, struct gs_slice condition,
                          struct gs_buffer *out) {
    const char *regions[REGIONS_MAX];
    const bool is_problem = strcmp(list, "problems") == 0;
    struct gs_setup_finding finding = {
        .code = gs_map_text(condition, "code"),
        .detail = gs_map_text(condition, "detail"),
        .consequence = gs_text_slice(is_problem ? "/health lists this as a problem" : "/health lists this as a notice"),
        .remedy = gs_map_text(condition, "remedy"),
        .regions = regions};
    if (gs_setup_is_difference(finding.code)) {
        return; /* gs_reports_compare gives the details, which a notice omits */
    }
    for (uint32_t i = 0; i < all->count; i++) {
        bool has = i == reporter;
        for (struct gs_items each = gs_items_of(gs_map_get(all->reports[i].body, list));
             !has && gs_items_next(&each);) {
            has = is_same_condition(condition, each.value);
        }
        if (has && i < reporter) {
            return;
        }
        regions[finding.region_count] = all->reports[i].region;
        finding.region_count += has ? 1 : 0;
    }
    gs_setup_finding_write(&finding, out);
}

static void check_region(const struct examination *all, uint32_t index, struct gs_buffer *out) {
    const struct gs_region_report *report = &all->reports[index];
    const char *region = report->region;
    const int64_t ahead_ms = gs_item_integer(gs_map_get(report->body, "clockAheadMs"));
    const int64_t backup_s = gs_item_integer(gs_map_get(report->body, "backupAgeSeconds"));
    if (report->body.length == 0) {
        gs_setup_finding_add(out, region, "region_unchecked",
                             report->is_linked ? "%s has sent no report to %s; its link is failing"
                                               : "%s has no direct link to %s",
                             region, all->reports[0].region);
        return;
    }
    for (struct gs_items each = gs_items_of(gs_map_get(report->body, "problems")); gs_items_next(&each);) {
        add_condition(all, index, "problems", each.value, out);
    }
    for (struct gs_items each = gs_items_of(gs_map_get(report->body, "notices")); gs_items_next(&each);) {
        add_condition(all, index, "notices", each.value, out);
    }
    for (struct gs_items each = gs_items_of(gs_map_get(report->body, "findings")); gs_items_next(&each);) {
        const struct gs_setup_finding finding = {.code = gs_map_text(each.value, "code"),
                                                 .detail = gs_map_text(each.value, "detail"),
                                                 .consequence = gs_map_text(each.value, "consequence"),
                                                 .remedy = gs_map_text(each.value, "remedy"),
                                                 .regions = &region,
                                                 .region_count = 1};
        gs_setup_finding_write(&finding, out);
    }
    if (ahead_ms > CLOCK_MS_MAX || ahead_ms < -CLOCK_MS_MAX) {
        gs_setup_finding_add(out, region, "clock_differs", "the clock is %.1f s %s those of the other regions",
                             (ahead_ms > 0 ? 1e-3 : -1e-3) * (double)ahead_ms, ahead_ms > 0 ? "ahead of" : "behind");
    }
    for (struct gs_items setting = gs_items_of(gs_map_get(report->setup, "types")); gs_items_next(&setting);) {
        for (struct gs_items each = gs_items_of(setting.value); gs_items_next(&each);) {
            check_type(all, region, setting.name, gs_item_text(each.value), out);
        }
    }
    for (struct gs_items each = gs_items_of(gs_map_get(report->setup, "seeds")); gs_items_next(&each);) {
        check_seed(all, region, gs_item_text(each.value), out);
    }
    if (backup_s < 0) {
        gs_setup_finding_add(out, region, "backup_old", "no backup has been made");
    } else if (backup_s > BACKUP_S_MAX) {
        gs_setup_finding_add(out, region, "backup_old", "the last backup is %" PRId64 " hours old", backup_s / 3600);
    }
}

static void write_region(const struct gs_region_report *report, struct gs_buffer *out) {
    const int64_t backup_s = gs_item_integer(gs_map_get(report->body, "backupAgeSeconds"));
    gs_json_object(out, NULL);
    gs_json_text(out, "region", report->region);
    gs_json_slice(out, "status",
                  report->body.length > 0 ? gs_map_text(report->body, "status") : gs_text_slice("unknown"));
    gs_json_value(out, "version", gs_map_get(report->body, "version"));
    gs_json_value(out, "store", gs_map_get(report->setup, "store"));
    gs_json_value(out, "url", gs_map_get(report->setup, "url"));
    gs_json_value(out, "backupAgeSeconds",
                  backup_s >= 0 ? gs_map_get(report->body, "backupAgeSeconds") : (struct gs_slice){0});
    gs_json_end_object(out);
}

static int examine(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct examination *all = request->state;
    struct gs_buffer *out = &response->body;
    gs_arena_close(&all->arena);
    all->count = gs_reports_copy(request->service->reports, all->begun_us, &all->arena, all->reports);
    if (all->count == 0) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    for (uint32_t i = 0; i < all->count && gs_mono_us() - all->begun_us < WAIT_US; i++) {
        if (all->reports[i].is_linked && all->reports[i].body.length == 0) {
            return gs_await_timer(request, POLL_MS, examine);
        }
    }
    gs_json_object(out, NULL);
    gs_json_array(out, "regions");
    for (uint32_t i = 0; i < all->count; i++) {
        write_region(&all->reports[i], out);
    }
    gs_json_end_array(out);
    gs_json_array(out, "findings");
    gs_reports_compare(all->reports, all->count, out);
    for (uint32_t i = 0; i < all->count; i++) {
        check_region(all, i, out);
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
    response->status = 200;
    return 0;
}

static void close_examination(void *state) {
    gs_arena_close(&((struct examination *)state)->arena);
}

/* A node that cannot list its types, for example without its store, still has findings to report. */
static int take_types(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    static const struct gs_list_result none;
    struct examination *all = gs_step_state(request, sizeof *all, close_examination);
    (void)response;
    all->types = fault->problem.code == 0 ? &gs_step_result(request)->result.list : &none;
    all->begun_us = gs_reports_refresh(request->service->reports);
    return gs_step_then(request, examine);
}

int gs_handle_get_doctor(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    gs_step_catch(request, take_types);
    return gs_await_diagnosis(request, NULL);
}
