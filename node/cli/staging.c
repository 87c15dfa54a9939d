/* `globalstate staging` turns a backup into the folder of a new cluster with one region (node/backup/staging.h). It
 * takes no location, name or key from the environment, which may be that of production. */
#include "node/backup/staging.h"
#include "node/backup/files.h"
#include "node/backup/manifest.h"
#include "node/base/items.h"
#include "node/base/system/file.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/files.h"
#include "node/cli/leftovers.h"
#include "node/cli/options.h"
#include "node/store/engine.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define ADDRESS "127.0.0.1:8187"

enum { OMISSIONS_MAX = 256, SECRET_BYTES = 32 };

static volatile sig_atomic_t is_interrupted;

static void on_signal(int) {
    is_interrupted = 1;
}

static int write_file(const char *name, mode_t mode, const char *text, struct gs_problem *problem) {
    const int error = gs_file_write(name, mode, gs_characters_of(text), problem);
    return error != 0 ? error : gs_file_sync(name, problem);
}

/* Fills the current directory. The script comes last, so an unfinished copy cannot be started. */
static int fill(struct gs_staging *staging, const char *program, struct gs_problem *problem) {
    uint8_t random[SECRET_BYTES];
    char secret[2 * sizeof random + 1];
    char cluster[32];
    char trust[GS_TRUST_LINE_SIZE];
    struct gs_key_pair keys = {};
    struct gs_buffer script = {};
    randombytes_buf(random, sizeof random);
    sodium_bin2hex(secret, sizeof secret, random, sizeof random);
    (void)snprintf(cluster, sizeof cluster, GS_STAGING_REGION "-%08" PRIx32, randombytes_random());
    staging->to = (struct gs_backup_location){GS_STORE_DEFAULT_PREFIX "data" GS_STORE_DEFAULT_FILE, "data",
                                              .cluster_name = cluster};
    staging->keys = &keys;
    gs_buffer_printf(&script,
                     "#!/bin/sh\n# Starts the staging cluster without the shell's settings, which may be production's. "
                     "Pass others as flags.\nhere=$(dirname \"$0\")\n"
                     "exec env -i PATH=\"$PATH\" %s serve --cluster %s --region " GS_STAGING_REGION " \\\n"
                     "    --data-dir \"$here/data\" --key-file \"$here/key\" --trust-file \"$here/trust\" \\\n"
                     "    --jwt-secret-file \"$here/secret\" --server-addr " ADDRESS
                     " --gossip-addr 127.0.0.1:0 \"$@\"\n%c",
                     program, cluster, '\0');
    int error = gs_key_file_create("key", &keys, problem);
    (void)gs_trust_line(GS_STAGING_REGION, &keys.public_key, trust);
    error = error != 0 ? error : write_file("trust", 0600, trust, problem);
    error = error != 0 ? error : write_file("secret", 0600, secret, problem);
    error = error != 0 ? error : gs_backup_make_folder("data", problem);
    error = error != 0 ? error : gs_staging_make(staging, problem);
    error = error != 0 ? error : write_file("serve", 0700, (const char *)script.bytes, problem);
    gs_buffer_close(&script);
    staging->keys = nullptr;
    staging->to.cluster_name = nullptr;
    return error != 0 ? error : gs_file_sync(".", problem);
}

static int make(struct gs_staging *staging, const char *folder, const char *program, struct gs_problem *problem) {
    char path[PATH_MAX];
    struct gs_leftovers before;
    const bool is_new = mkdir(folder, S_IRWXU) == 0;
    const int lock = is_new || errno == EEXIST ? open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (lock < 0 || flock(lock, LOCK_EX | LOCK_NB) != 0 || realpath(folder, path) == nullptr || fchdir(lock) != 0) {
        return gs_problem_set(problem, GS_EIO, nullptr, "cannot use the folder %s: %s", folder, strerror(errno));
    }
    gs_leftovers_look(&before, ".", staging->scratch);
    if (!before.was_empty) {
        return gs_problem_set(problem, GS_EBUSY, nullptr, "%s is not empty; remove it, or name a new folder", folder);
    }
    const size_t length = strlen(staging->backup);
    const int error = strncmp(path, staging->backup, length) == 0 && path[length] == '/'
                          ? gs_problem_set(problem, GS_EINVAL, nullptr, "%s is inside the backup", folder)
                          : fill(staging, program, problem);
    if (error != 0) {
        gs_leftovers_remove_directory(is_new ? path : ".");
    }
    close(lock);
    return error != 0 ? error : gs_file_sync_parent(path, problem);
}

static void summarize(const struct gs_staging *staging, const struct gs_backup *backup, const char *folder,
                      const char *program) {
    gs_print("Copied %" PRIu64 " aggregates and %" PRIu64
             " timers as of %s, with the schemas, actions and subscriptions.\n",
             staging->ret_aggregates, staging->ret_timers, backup->made_at);
    if (backup->shard.count > 1) {
        gs_print("The backup has only the shard %u/%u.\n", backup->shard.index, backup->shard.count);
    }
    for (uint32_t i = 0; i < staging->omission_count; i++) {
        const struct gs_omission *omission = &staging->omissions[i];
        gs_print("Left out %s (aggregates: %" PRIu64 ").%s\n", omission->text, omission->count,
                 omission->is_required ? " The schema requires it, so a write that creates its parent must set it."
                                       : "");
    }
    if (staging->ret_omitted_timers > 0) {
        gs_print("Left out %" PRIu64 " timers that contain an omitted value.\n", staging->ret_omitted_timers);
    }
    gs_print("The copy has no history, ended seasons, audit entries, bans, pending deliveries or idempotency keys.\n"
             "Personal data can remain in ids, in other fields, in the remaining timers, and in the "
             "tables and authors of revisions.\n\n"
             "Start the cluster on " ADDRESS ". This script runs globalstate serve without your shell's settings, and "
             "passes on flags:\n    %s/serve\nGet a token:\n"
             "    %s token --secret-file %s/secret --subject tester --scopes admin\n",
             folder, program, folder);
}

static int run(struct gs_staging *staging, const char *folder) {
    struct gs_backup backup = {};
    struct gs_problem problem = {};
    struct gs_buffer program = {};
    struct gs_buffer quoted = {};
    char path[PATH_MAX];
    gs_terminal_quote(realpath("/proc/self/exe", path) != nullptr ? path : "globalstate", &program);
    gs_terminal_quote(folder, &quoted);
    gs_buffer_byte(&program, '\0');
    gs_buffer_byte(&quoted, '\0');
    int error = gs_manifest_require_intact(staging->backup, &backup, &problem);
    const struct gs_store_engine *engine = gs_store_engine_of(staging->scratch, nullptr);
    if (error == 0 && (engine == nullptr || strcmp(engine->name, backup.engine) != 0)) {
        error = gs_problem_set(&problem, GS_EINVAL, nullptr,
                               "this is a %s backup; pass --scratch with the URL of an empty PostgreSQL database if, "
                               "and only if, the backup is of PostgreSQL",
                               backup.engine);
    }
    staging->backup = realpath(staging->backup, path);
    error = error != 0 ? error : make(staging, folder, (const char *)program.bytes, &problem);
    if (error == 0) {
        summarize(staging, &backup, (const char *)quoted.bytes, (const char *)program.bytes);
    }
    staging->backup = nullptr;
    gs_backup_close(&backup);
    gs_buffer_close(&program);
    gs_buffer_close(&quoted);
    return error == 0 ? 0 : gs_cli_fail("staging", "%s", problem.code != 0 ? problem.detail : gs_error_message(error));
}

int gs_cli_staging(int argc, char **argv) {
    const char *words[2];
    const char *without[OMISSIONS_MAX];
    struct gs_omission omissions[OMISSIONS_MAX];
    struct gs_arena arena = {};
    struct gs_staging staging = {
        .scratch = GS_STORE_DEFAULT_PREFIX "restored.db", .omissions = omissions, .is_interrupted = &is_interrupted};
    struct gs_option options[] = {
        {"without", "leave out a TYPE, or a field TYPE/PATH, where * stands for any name; repeatable", .value = without,
         .max = OMISSIONS_MAX, .count = &staging.omission_count},
        {"scratch", "for a PostgreSQL backup: URL of an empty database to restore it into, and to empty again",
         .value = &staging.scratch},
        {},
    };
    const char *synopsis = "BACKUP FOLDER [--without TYPE[/PATH]]… [--scratch URL]";
    int status = gs_options_parse("staging", synopsis, argc, argv, options, words, 2) == 2
                     ? 0
                     : gs_cli_usage("staging", "specify a backup, and a new folder for the staging cluster");
    for (uint32_t i = 0; status == 0 && i < staging.omission_count; i++) {
        if (!gs_omission_parse(without[i], &arena, &omissions[i])) {
            status = gs_cli_usage(
                "staging", "--without needs a type of the game, or a field such as player/email, not %s", without[i]);
        }
    }
    (void)signal(SIGINT, on_signal);
    (void)signal(SIGTERM, on_signal);
    staging.backup = status == 0 ? words[0] : nullptr;
    status = status != 0 ? status : run(&staging, words[1]);
    gs_arena_close(&arena);
    return status;
}
