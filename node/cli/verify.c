/* `globalstate verify`: walks the whole log and all that is kept beside it, and names what is damaged. Of a node that
 * is stopped: a database belongs to one process. */
#include "node/history/verify.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/files.h"
#include "node/cli/options.h"
#include "node/cli/progress.h"
#include "node/history/verify_checkpoint.h"
#include "node/history/verify_notes.h"
#include "node/history/verify_repair.h"
#include "node/history/verify_rows.h"
#include "node/script/lines.h"
#include "node/store/engine.h"
#include "node/store/store.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { REPAIR_IS_DUE = -1 };

static void on_progress(void *context, uint64_t done) {
    gs_progress_update(context, done);
}

static void print_json(const struct gs_verify_report *report) {
    struct gs_buffer out = {0};
    gs_json_object(&out, NULL);
    gs_json_bool(&out, "ok", report->findings == 0);
    gs_json_uint(&out, "records", report->records);
    gs_json_uint(&out, "events", report->events);
    gs_json_uint(&out, "origins", report->origins);
    gs_json_uint(&out, "aggregates", report->aggregates);
    gs_json_uint(&out, "keptStates", report->states);
    gs_json_uint(&out, "indexedRecords", report->indexed);
    gs_json_uint(&out, "base", report->base);
    gs_json_uint(&out, "recordsGone", report->gone);
    gs_json_array(&out, "monthsDropped");
    for (uint32_t i = 0; i < report->dropped_count; i++) {
        gs_json_object(&out, NULL);
        gs_json_text(&out, "month", report->dropped[i].name);
        gs_json_uint(&out, "events", report->dropped[i].events);
        gs_json_end_object(&out);
    }
    gs_json_end_array(&out);
    gs_json_uint(&out, "findings", report->findings);
    gs_json_array(&out, "named");
    for (struct gs_slice rest = gs_slice_make(report->named.bytes, report->named.length); rest.length > 0;) {
        gs_json_slice(&out, NULL, gs_lines_take(&rest));
    }
    gs_json_end_array(&out);
    gs_json_end_object(&out);
    gs_cli_print_line(stdout, &out);
}

static void print_text(const struct gs_verify_report *report, bool signatures) {
    gs_print_lines(stdout, gs_slice_make(report->named.bytes, report->named.length));
    gs_print("%" PRIu64 " records, %" PRIu64 " events of %" PRIu64 " origins, %" PRIu64 " aggregates, %" PRIu64
             " checkpointed states, index over %" PRIu64 " records: ",
             report->records, report->events, report->origins, report->aggregates, report->states, report->indexed);
    if (report->base > 0) {
        gs_print("the log is complete after record %" PRIu64 ", and %" PRIu64 " earlier records were removed: ",
                 report->base, report->gone);
    }
    for (uint32_t i = 0; i < report->dropped_count; i++) {
        gs_print("%" PRIu64 " events of %s were dropped from the index but remain in the log: ",
                 report->dropped[i].events, report->dropped[i].name);
    }
    if (report->findings == 0) {
        gs_print("all is well%s\n", signatures ? "" : " (signatures were not verified: no --trust)");
    } else {
        gs_print("%" PRIu64 " FINDINGS\n", report->findings);
    }
}

/* With `repairs`, findings are printed only if the source of a repair is damaged too. */
static int verify_reader(const char *url, struct gs_history_reader *reader, const struct gs_trust *trust, bool json,
                         bool repairs) {
    struct gs_progress progress;
    struct gs_verify_report report = {0};
    struct gs_verify verify = {.engine = gs_store_engine_of(url, NULL),
                               .reader = reader,
                               .trust = trust,
                               .progress = on_progress,
                               .context = &progress};
    uint64_t last = 0;
    uint64_t indexed = 0;
    int error = gs_verify_checkpoint(&verify, &report);
    const bool has_damaged_checkpoint = report.findings > 0;
    error = error != 0 ? error : gs_verify_notes(url, &report);
    error = error != 0 ? error : reader->methods->begin(reader);
    if (error == 0) {
        (void)reader->methods->extent(reader, &last, &indexed); /* gs_verify_run reports its error */
        gs_progress_start(&progress, "verifying", "records", last, json);
        error = gs_verify_run(&verify, &report);
        error = error != 0 ? error : gs_verify_rows(reader, &report);
        gs_progress_finish(&progress, report.records);
    }
    reader->methods->end(reader);
    if (error != 0) {
        const int status = report.obstacle.detail[0] != '\0'
                               ? gs_cli_fail("verify", "%s", report.obstacle.detail)
                               : gs_cli_fail("verify", "the store cannot be read: %s", gs_error_message(error));
        gs_verify_report_close(&report);
        return status;
    }
    const bool is_source_intact = !has_damaged_checkpoint && !report.has_damaged_records && !report.has_damaged_states;
    if (repairs && report.findings > 0 && is_source_intact && !report.lacks_key) {
        gs_verify_report_close(&report);
        return REPAIR_IS_DUE;
    }
    if (report.lacks_key) {
        (void)gs_cli_fail("verify", GS_VERIFY_LACKS_KEY);
    } else if (repairs && report.findings > 0) {
        (void)gs_cli_fail("verify", "nothing was repaired, because the log or the checkpoint is damaged; see \"Damaged "
                                    "or lost data\" in the runbook");
    }
    if (json) {
        print_json(&report);
    } else {
        print_text(&report, trust != NULL);
    }
    int status = report.findings == 0 ? 0 : 1;
    gs_verify_report_close(&report);
    return status;
}

static int verify_once(const char *url, struct gs_store *store, const struct gs_trust *trust, bool json, bool repairs) {
    struct gs_history_reader *reader = NULL;
    int error = store->methods->open_history(store, &reader);
    int status = error != 0 ? gs_cli_fail("verify", "the store cannot be read: %s", gs_error_message(error))
                            : verify_reader(url, reader, trust, json, repairs);
    if (reader != NULL) {
        reader->methods->close(reader);
    }
    return status;
}

static int verify_store(const char *url, const struct gs_trust *trust, bool json, bool repairs) {
    struct gs_store *store = NULL;
    struct gs_problem problem = {0};
    if (gs_store_open_existing(url, &store, &problem) != 0) {
        return gs_cli_fail("verify", "%s", problem.detail);
    }
    int status = verify_once(url, store, trust, json, repairs);
    if (status == REPAIR_IS_DUE) {
        const int error = gs_verify_repair(gs_store_engine_of(url, NULL), store);
        status = error != 0 ? gs_cli_fail("verify", "the repair has failed: %s", gs_error_message(error))
                            : verify_once(url, store, trust, json, false);
    }
    store->methods->close(store);
    return status;
}

int gs_cli_verify(int argc, char **argv) {
    const char *url = NULL;
    const char *trust_file = NULL;
    bool json = false;
    bool repairs = false;
    struct gs_option options[] = {
        {"store", "store to verify (default: DATABASE_URL)", .value = &url},
        {"trust", "trust file for verifying signatures", .value = &trust_file},
        gs_option_json(&json),
        {"repair", "rebuild damaged derived data, and verify again", .flag = &repairs},
        {0},
    };
    gs_options_parse("verify", "[--store URL] [--trust FILE] [--repair] [--json]", argc, argv, options, NULL, 0);
    url = url != NULL ? url : getenv("DATABASE_URL");
    if (url == NULL) {
        return gs_cli_usage("verify", "--store is required, unless DATABASE_URL is set");
    }
    struct gs_trust trust = {0};
    struct gs_problem problem = {0};
    if (trust_file != NULL && gs_trust_file_read(trust_file, &trust, &problem) != 0) {
        return gs_cli_fail("verify", "%s", problem.detail);
    }
    int status = verify_store(url, trust_file != NULL ? &trust : NULL, json, repairs);
    gs_trust_close(&trust);
    return status;
}
