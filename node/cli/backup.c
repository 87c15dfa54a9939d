/* `globalstate backup` and `globalstate restore` copy a region's store to a folder and back (node/backup/backup.h).
 * Both locate the store by the node's own settings. */
#include "node/backup/backup.h"
#include "node/runtime/idempotency/request_run.h"

#include "node/backup/timeline.h"
#include "node/base/clock.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/files.h"
#include "node/cli/options.h"
#include "node/cli/progress.h"
#include "node/history/past.h"
#include "node/model/shard_cluster.h"
#include "node/runtime/config/key_variable.h"
#include "node/runtime/config/single_region.h"
#include "node/runtime/recovery/store_cluster.h"
#include "node/script/lines.h"
#include "node/store/engine.h"
#include "node/store/last_backup.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *setting(const char *flag, const char *name, const char *otherwise) {
    const char *value = flag != NULL ? flag : getenv(name);
    return value != NULL && value[0] != '\0' ? value : otherwise;
}

static bool is_single_region(const struct gs_backup_location *place, char ret_trust_file[PATH_MAX]) {
    return setting(NULL, "GS_REGION", NULL) == NULL &&
           (gs_single_region_find(place->data_dir, ret_trust_file) || gs_key_variable() != NULL);
}

/* Finds the trust list in the same way as `globalstate serve`. `own_file` is NULL unless the region is a single one.
 * Returns 1 if there is a list, 0 if there is none, or an error. */
static int read_trust(const char *flag, const char *own_file, struct gs_trust *ret_trust, struct gs_problem *problem) {
    const char *file = setting(flag, "GS_TRUST_FILE", NULL);
    const char *text = flag == NULL ? setting(NULL, "GS_TRUST", NULL) : NULL;
    int error = 0;
    if (file != NULL && text != NULL) {
        error = gs_problem_set(problem, GS_EINVAL, NULL,
                               "GS_TRUST cannot be combined with GS_TRUST_FILE; set only one of them");
    } else if (file != NULL || text != NULL || (own_file != NULL && access(own_file, F_OK) == 0)) {
        error = gs_trust_read(text, file != NULL ? file : own_file, ret_trust, problem);
    } else if (own_file != NULL) {
        struct gs_key_pair pair;
        error = gs_key_read(gs_key_variable(), "", &pair, problem);
        error = error != 0 ? error : gs_trust_of_key(GS_SINGLE_REGION, &pair.public_key, ret_trust, problem);
        sodium_memzero(&pair, sizeof pair);
    } else {
        return 0;
    }
    return error != 0 ? error : 1;
}

/* Locates the store in the same way as `globalstate serve`. */
static void find_place(const char *store, const char *data_dir, char buffer[PATH_MAX],
                       struct gs_backup_location *ret_place) {
    ret_place->data_dir = setting(data_dir, "GS_DATA_DIR", "data");
    (void)snprintf(buffer, PATH_MAX, GS_STORE_DEFAULT_PREFIX "%.4000s" GS_STORE_DEFAULT_FILE, ret_place->data_dir);
    ret_place->store = setting(store, "DATABASE_URL", buffer);
    (void)gs_store_cluster_adopt(ret_place->store, getenv("GS_CLUSTER"), NULL);
    ret_place->cluster_name = setting(NULL, "GS_CLUSTER", GS_CLUSTER_DEFAULT);
    ret_place->has_standbys = strcmp(setting(NULL, "GS_STANDBY", "off"), "on") == 0;
}

/* Prints warnings (gs_restore_warn) to stderr, or adds them to the JSON object in `out` unless that is NULL. */
static void show_warnings(const char *command, const struct gs_buffer *warnings, struct gs_buffer *out) {
    if (warnings->length == 0) {
        return;
    }
    if (out != NULL) {
        gs_json_array(out, "warnings");
    }
    for (size_t at = 0; at < warnings->length;) {
        const char *message = (const char *)warnings->bytes + at, *sql = message + strlen(message) + 1;
        at += strlen(message) + strlen(sql) + 2;
        if (out != NULL) {
            gs_json_object(out, NULL);
            gs_json_text(out, "message", message);
            gs_json_text(out, "sql", sql);
            gs_json_end_object(out);
        } else {
            (void)gs_cli_fail(command, "warning: %s", message);
            gs_print_lines(stderr, gs_slice_make(sql, strlen(sql)));
            gs_print_lines(stderr, gs_slice_make("\n", sql[0] != '\0' && sql[strlen(sql) - 1] != '\n'));
        }
    }
    if (out != NULL) {
        gs_json_end_array(out);
    }
}

static int show(const char *path, const struct gs_backup *backup, bool json, bool made) {
    if (json) {
        struct gs_buffer out = {0};
        gs_json_object(&out, NULL);
        gs_json_bool(&out, "ok", backup->findings == 0);
        gs_json_text(&out, "path", path);
        gs_json_text(&out, "engine", backup->engine);
        gs_json_text(&out, "region", backup->region);
        gs_json_text(&out, "madeAt", backup->made_at);
        gs_json_text(&out, "timeline", backup->timeline);
        gs_json_uint(&out, "records", backup->records);
        gs_json_uint(&out, "verifiedEarlier", backup->verified_earlier);
        gs_json_uint(&out, "bytes", backup->bytes);
        gs_json_uint(&out, "findings", backup->findings);
        gs_json_array(&out, "named");
        for (struct gs_slice rest = gs_slice_make(backup->named.bytes, backup->named.length); rest.length > 0;) {
            gs_json_slice(&out, NULL, gs_lines_take(&rest));
        }
        gs_json_end_array(&out);
        show_warnings("backup", &backup->warnings, &out);
        gs_json_end_object(&out);
        gs_print("%.*s\n", (int)out.length, (const char *)out.bytes);
        gs_buffer_close(&out);
    } else {
        show_warnings("backup", &backup->warnings, NULL);
        gs_print_lines(stdout, gs_slice_make(backup->named.bytes, backup->named.length));
        gs_print("%s: %" PRIu64 " records, %" PRIu64 " bytes, created %s%s%s, %s", path, backup->records, backup->bytes,
                 backup->made_at, backup->region[0] != '\0' ? ", region " : "", backup->region, backup->engine);
        if (backup->findings > 0) {
            gs_print(": %" PRIu64 " FINDINGS\n", backup->findings);
        } else {
            gs_print(": all is well\n");
        }
        if (made) {
            gs_print("The backup does not include the region's key, the trust file, or the secrets and keys for "
                     "tokens. Back them up separately.\n");
        }
    }
    return backup->findings == 0 ? 0 : 1;
}

static bool check_keys(const char *folder, const char *text) {
    struct gs_run_name name;
    struct gs_request_run run;
    if (!gs_run_name_read(text, &name) || gs_request_run_open(folder, &name, true, &run) != 0) {
        return false;
    }
    gs_request_run_close(&run);
    return true;
}

static int check(const char *path, bool json) {
    struct gs_backup backup = {0};
    struct gs_problem problem = {0};
    int error = gs_backup_check(path, check_keys, &backup, &problem);
    int status = error != 0
                     ? gs_cli_fail("backup", "%s", problem.detail[0] != '\0' ? problem.detail : gs_error_message(error))
                     : show(path, &backup, json, false);
    gs_backup_close(&backup);
    return status;
}

/* The backup is usable without the record, so a failure is only a warning. */
static void record(const struct gs_backup_location *from, const struct gs_last_backup *backup) {
    struct gs_problem problem = {0};
    if (gs_last_backup_write(from->store, from->data_dir, backup, &problem) != 0) {
        (void)gs_cli_fail("backup", "warning: the metric gs_backup_age_seconds will miss this backup: %s",
                          problem.detail);
    }
}

int gs_cli_backup(int argc, char **argv) {
    const char *store = NULL, *data_dir = NULL, *trust_file = NULL, *checked = NULL, *path = NULL;
    char buffer[PATH_MAX];
    bool json = false;
    struct gs_option options[] = {
        {"store", "store to back up (default: DATABASE_URL, else globalstate.db in the data directory)",
         .value = &store},
        {"data-dir", "the node's data directory (default: GS_DATA_DIR, else ./data)", .value = &data_dir},
        {"trust-file", "trust file for verifying signatures (default: GS_TRUST_FILE or GS_TRUST)",
         .value = &trust_file},
        {"check", "verify this existing backup instead", .value = &checked},
        gs_option_json(&json),
        {0},
    };
    const uint32_t words =
        gs_options_parse("backup", "DIR [--store URL] [--data-dir DIR] | --check DIR", argc, argv, options, &path, 1);
    if ((words == 1) == (checked != NULL)) {
        return gs_cli_usage("backup",
                            "specify either a new directory for the backup, or --check with an existing backup");
    }
    if (checked != NULL) {
        return check(checked, json);
    }
    struct gs_backup_location from;
    struct gs_trust trust = {0};
    struct gs_backup backup = {0};
    struct gs_problem problem = {0};
    find_place(store, data_dir, buffer, &from);
    char own_trust[PATH_MAX];
    const bool is_single = is_single_region(&from, own_trust);
    const int has_trust = read_trust(trust_file, is_single ? own_trust : NULL, &trust, &problem);
    if (has_trust < 0) {
        return gs_cli_fail("backup", "%s", problem.detail);
    }
    const uint64_t made_ms = gs_wall_ms();
    int error = gs_backup_make(&from, path, setting(NULL, "GS_REGION", is_single ? GS_SINGLE_REGION : ""),
                               has_trust > 0 ? &trust : NULL, check_keys, &backup, &problem);
    if (error != 0) {
        gs_print_lines(stderr, gs_slice_make(backup.named.bytes, backup.named.length));
    } else {
        record(&from, &(struct gs_last_backup){.made_ms = made_ms, .verified = backup.verified});
    }
    int status = error != 0 ? gs_cli_fail("backup", "%s", problem.detail) : show(path, &backup, json, true);
    gs_backup_close(&backup);
    gs_trust_close(&trust);
    return status;
}

static void print_restored(const char *path, const struct gs_restore_options *back, const char *at, bool json) {
    if (json) {
        struct gs_buffer out = {0};
        gs_json_object(&out, NULL);
        gs_json_text(&out, "restored", path);
        gs_json_text(&out, "at", at);
        gs_json_text(&out, "timeline", back->ret_timeline);
        gs_json_uint(&out, "recordsDropped", back->ret_dropped);
        if (back->ret_base[0] != '\0') {
            gs_json_text(&out, "base", back->ret_base);
        }
        show_warnings("restore", &back->ret_warnings, &out);
        gs_json_end_object(&out);
        gs_print("%.*s\n", (int)out.length, (const char *)out.bytes);
        gs_buffer_close(&out);
        return;
    }
    show_warnings("restore", &back->ret_warnings, NULL);
    gs_print("restored from %s; start the node: it fetches newer events from the other regions, and normally begins a "
             "new incarnation\n",
             path);
    if (back->become.count > 0) {
        gs_print("The store is shard %u/%u as of the split. Keep the other shard, whose %" PRIu64
                 " later records were omitted. Repeat later erasures, bans and schema changes.\n",
                 back->become.index, back->become.count, back->ret_dropped);
    }
    if (back->ret_base[0] != '\0') {
        gs_print("The log is incomplete, so the recovery started from the base backup %s.\n", back->ret_base);
    }
    if (back->has_at) {
        gs_print(
            "%" PRIu64
            " records after %s were discarded. This region is now on the timeline %s and connects only to regions on "
            "that timeline. In every other region, run:\n    globalstate restore BACKUP --at %s --timeline %s\n",
            back->ret_dropped, at, back->ret_timeline, at, back->ret_timeline);
    }
}

static void explain_conversion(const struct gs_backup_location *to, const struct gs_restore_options *back, bool json) {
    if (!back->has_at && back->become.count == 0 && !back->ret_has_notes) {
        (void)gs_cli_fail("restore", "warning: sync jobs, fork records and quarantined batches were not restored, "
                                     "because GS_REGION is unset or is not the backup's region");
    }
    if (!back->has_at && back->ret_left_behind > 0) {
        (void)gs_cli_fail("restore",
                          "warning: the SQLite store in %s has %" PRIu64
                          " more records than the backup. Unless other regions have them, back up the stopped node and "
                          "restore that backup into another database",
                          to->data_dir, back->ret_left_behind);
    }
    if (!json && back->ret_has_old_store) {
        gs_print("The SQLite store is still in %s, and erasures no longer reach it. When the node runs on PostgreSQL, "
                 "delete globalstate.db*, audit.db* and notes" GS_BEFORE_RESTORE " there.\n",
                 to->data_dir);
    }
}

static int restore(const char *path, const struct gs_backup_location *to, struct gs_restore_options back,
                   const char *at, bool json) {
    struct gs_progress display = {.json = json};
    struct gs_problem problem = {0};
    back.progress = (struct gs_copy_progress){.report = gs_progress_report, .context = &display};
    if (gs_backup_restore(path, to, &back, &problem) != 0) {
        gs_progress_interrupt(&display);
        gs_buffer_close(&back.ret_warnings);
        return gs_cli_fail(
            "restore", "%s%s", problem.detail,
            back.ret_is_unfinished
                ? ". No node serves an unfinished store; remove the cause and run globalstate restore again"
                : "");
    }
    if (back.ret_converts) {
        explain_conversion(to, &back, json);
    }
    print_restored(path, &back, at, json);
    gs_buffer_close(&back.ret_warnings);
    return 0;
}

int gs_cli_restore(int argc, char **argv) {
    const char *store = NULL, *data_dir = NULL, *at = NULL, *timeline = NULL, *become = NULL, *path = NULL;
    const char *base = NULL;
    char buffer[PATH_MAX];
    bool json = false;
    struct gs_option options[] = {
        {"store", "store to create (default: DATABASE_URL, else globalstate.db in the data directory)",
         .value = &store},
        {"data-dir", "the node's data directory (default: GS_DATA_DIR, else ./data)", .value = &data_dir},
        {"at", "recover to this point in time, such as 2026-01-31T12:00:00Z; ALL regions must be restored this way",
         .value = &at},
        {"timeline", "with --at: name of the timeline that the restore of the first region printed",
         .value = &timeline},
        {"base", "with --at: older backup to start from if the log is incomplete (default: search beside DIR)",
         .value = &base},
        {"become", "recreate the missing shard J/M as of its split, from the backup of another successor",
         .value = &become},
        gs_option_json(&json),
        {0},
    };
    const uint32_t words = gs_options_parse(
        "restore", "DIR [--store URL] [--data-dir DIR] [--at TIME [--timeline NAME] [--base DIR] | --become J/M]", argc,
        argv, options, &path, 1);
    struct gs_restore_options back = {.has_at = at != NULL, .timeline = timeline, .base = base};
    if (words != 1) {
        return gs_cli_usage("restore", "specify one directory created by globalstate backup");
    }
    if (at != NULL && gs_time_parse(gs_slice_make(at, strlen(at)), &back.at_ms) != 0) {
        return gs_cli_usage("restore", "--at must be a time such as 2026-01-31T12:00:00Z, not %s", at);
    }
    if (timeline != NULL && (at == NULL || !gs_timeline_valid(timeline))) {
        return gs_cli_usage(
            "restore", "--timeline requires --at, and must be the name that the restore of the first region printed");
    }
    if (base != NULL && at == NULL) {
        return gs_cli_usage("restore", "--base requires --at");
    }
    if (become != NULL && (at != NULL || !gs_shard_parse(gs_slice_make(become, strlen(become)), &back.become))) {
        return gs_cli_usage("restore", "--become must be a shard J/M, and cannot be combined with --at");
    }
    const char *shard = setting(NULL, "GS_SHARD", "");
    (void)gs_shard_parse(gs_slice_make(shard, strlen(shard)), &back.shard); /* the node reports an invalid value */
    struct gs_backup_location to;
    find_place(store, data_dir, buffer, &to);
    char own_trust[PATH_MAX];
    back.region = setting(NULL, "GS_REGION", is_single_region(&to, own_trust) ? GS_SINGLE_REGION : "");
    return restore(path, &to, back, at, json);
}
