/* `globalstate salvage`: of a stopped node whose log has damage that no region can heal: what would be lost, and, with
 * --yes, the log without it. */
#include "node/history/salvage.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/files.h"
#include "node/cli/options.h"
#include "node/cli/salvage_rejected.h"
#include "node/history/verify.h"
#include "node/model/shard_cluster.h"
#include "node/runtime/recovery/store_cluster.h"
#include "node/store/engine.h"
#include "node/store/split.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct task {
    const char *url, *data_dir, *cluster;
    struct gs_trust trust;
    struct gs_head rejected; /* its seq is 0 without --rejected */
    bool yes;
};

static void print_losses(const struct gs_salvage *salvage) {
    gs_print("%" PRIu64 " records are damaged; the first is record %" PRIu64 ".\n", salvage->damaged, salvage->first);
    gs_print("Truncating the log before that record loses at least %" PRIu64
             " records, unless other regions have them:\n",
             salvage->records);
    for (uint32_t i = 0; i < salvage->loss_count; i++) {
        const struct gs_salvage_loss *loss = &salvage->losses[i];
        if (loss->first_seq > 0) {
            gs_print("  %s (origin %02x%02x%02x…): events %" PRIu64 " to %" PRIu64 "\n",
                     loss->region[0] != '\0' ? loss->region : "unknown region", loss->origin.bytes[0],
                     loss->origin.bytes[1], loss->origin.bytes[2], loss->first_seq, loss->last_seq);
        }
    }
}

static int cut(const struct task *task, struct gs_store *store, const struct gs_salvage *salvage) {
    char notes[4096];
    int length = snprintf(notes, sizeof notes, "%s/notes", task->data_dir);
    int error = length < 0 || (size_t)length >= sizeof notes ? GS_ETOOBIG : gs_salvage_cut(store, salvage, notes);
    if (error == GS_EINVAL) {
        return gs_cli_fail("salvage",
                           "the log cannot be truncated, because records up to %" PRIu64
                           " were removed. Move the store aside and start the node with an empty store; it loads a "
                           "snapshot from another region",
                           store->log_base.position);
    }
    if (error != 0) {
        return gs_cli_fail("salvage", "%s", gs_error_message(error));
    }
    gs_print("Done: the log ends with record %" PRIu64 ". The node will start as a new incarnation.\n",
             salvage->first - 1);
    if (access(notes, F_OK) != 0) {
        gs_print("%s does not exist. If the node has another data directory, delete notes/self.note there before it "
                 "starts.\n",
                 notes);
    }
    return 0;
}

/* With the wrong id, every record would count as damaged. The settings matter only if no record is intact. */
static int find_cluster(const struct task *task, struct gs_store *store, gs_cluster *ret_cluster) {
    struct gs_split_state split = {.stage = GS_SPLIT_NONE};
    (void)gs_store_cluster_adopt(task->url, getenv("GS_CLUSTER"), NULL);
    const char *name = task->cluster != NULL ? task->cluster : getenv("GS_CLUSTER");
    const int error = gs_store_cluster_read(store, ret_cluster);
    if (error != GS_ENOTFOUND && error != GS_ECORRUPT) {
        return error;
    }
    if (gs_split_read(store, &split) != 0 || !gs_lineage_is_successor(&split.lineage)) {
        (void)(store->methods->read_shard != NULL ? store->methods->read_shard(store, &split.shard) : 0);
    }
    *ret_cluster =
        gs_shard_log_cluster(name != NULL && name[0] != '\0' ? name : GS_CLUSTER_DEFAULT, split.shard, &split.lineage);
    return 0;
}

static int salvage_store(const struct task *task, struct gs_store *store) {
    gs_cluster cluster;
    struct gs_salvage salvage = {0};
    int error = find_cluster(task, store, &cluster);
    error = error != 0 ? error : gs_salvage_look(store, &cluster, &task->trust, &salvage);
    if (error == GS_EUNTRUSTED) {
        return gs_cli_fail("salvage", GS_VERIFY_LACKS_KEY);
    }
    if (error != 0) {
        return gs_cli_fail("salvage", "cannot scan the log: %s", gs_error_message(error));
    }
    int status = 0;
    if (salvage.first == 0) {
        gs_print("No record has unrepairable damage: nothing to do.\n");
    } else {
        print_losses(&salvage);
        if (task->yes) {
            status = cut(task, store, &salvage);
        } else {
            gs_print("Nothing was changed. To recover these records, start the node while a region that has them is "
                     "running. To discard them, copy the store and run this command with --yes.\n");
            status = 1;
        }
    }
    gs_salvage_close(&salvage);
    return status;
}

static int run(struct task *task, const char *trust_file) {
    struct gs_problem problem = {0};
    struct gs_store *store = NULL;
    if (gs_trust_file_read(trust_file, &task->trust, &problem) != 0 ||
        (task->cluster != NULL && gs_store_cluster_look(task->url, "--cluster", task->cluster, &problem) != 0) ||
        gs_store_open_existing(task->url, &store, &problem) != 0) {
        gs_trust_close(&task->trust);
        return gs_cli_fail("salvage", "%s", problem.detail);
    }
    int status = task->rejected.seq > 0
                     ? gs_salvage_rejected(store, task->data_dir, &task->trust, &task->rejected, task->yes)
                     : salvage_store(task, store);
    store->methods->close(store);
    gs_trust_close(&task->trust);
    return status;
}

int gs_cli_salvage(int argc, char **argv) {
    const char *trust_file = NULL;
    const char *rejected = NULL;
    struct task task = {0};
    struct gs_option options[] = {
        {"store", "store, in DATABASE_URL format (required)", .value = &task.url},
        {"data-dir", "the node's GS_DATA_DIR (required)", .value = &task.data_dir},
        {"trust", "trust file (required)", .value = &trust_file},
        {"cluster", "cluster to which the store must belong", .value = &task.cluster},
        {"yes", "truncate the log (default: only list the affected records)", .flag = &task.yes},
        {"rejected", "the batch that peers reject; it and later writes are written again", .value = &rejected},
        {0},
    };
    gs_options_parse("salvage",
                     "--store URL --data-dir DIR --trust FILE [--cluster NAME] [--rejected ORIGIN:SEQ] [--yes]", argc,
                     argv, options, NULL, 0);
    if (task.url == NULL || task.data_dir == NULL || trust_file == NULL) {
        return gs_cli_usage("salvage", "--store, --data-dir and --trust are required");
    }
    if (rejected != NULL && !gs_rejected_parse(rejected, &task.rejected)) {
        return gs_cli_usage("salvage",
                            "--rejected must be ORIGIN:SEQ, the origin and firstSeq in a peer's GET /quarantine");
    }
    return run(&task, trust_file);
}
