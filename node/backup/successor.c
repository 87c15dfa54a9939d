#include "node/backup/successor.h"

#include "node/backup/files.h"
#include "node/core/recover.h"
#include "node/model/shard_cluster.h"
#include "node/store/log/cluster_id.h"

#include <globalstate/error.h>

#include <unistd.h>

struct gs_shard gs_backup_read_shard(struct gs_history_reader *reader, const char *cluster_name) {
    struct gs_split_state split;
    gs_cluster cluster;
    if (reader->methods->split(reader, &split) != 0 || split.stage == GS_SPLIT_SEALED) {
        return (struct gs_shard){0};
    }
    if (!gs_lineage_is_successor(&split.lineage) &&
        (gs_log_read_cluster(reader, &cluster) != 0 || !gs_shard_of_cluster(cluster_name, &cluster, &split.shard))) {
        return (struct gs_shard){0};
    }
    return split.shard.count > 0 ? split.shard : (struct gs_shard){.count = 1};
}

static int check_shard(struct gs_shard stored, struct gs_shard configured, struct gs_problem *problem) {
    if (!gs_shard_descends(configured, stored)) {
        return 0;
    }
    return gs_problem_set(
        problem, GS_EINVAL, NULL,
        "GS_SHARD is %u/%u, but the backup is from before the split that creates this shard. Use a later "
        "backup, or restore this one without GS_SHARD and then split it like the other regions",
        configured.index, configured.count);
}

static int reject_sibling(struct gs_shard stored, struct gs_problem *problem) {
    return gs_problem_set(problem, GS_EINVAL, NULL,
                          "the backup is of shard %u/%u; --become must name another successor of the same store",
                          stored.index, stored.count);
}

int gs_backup_check_target(const struct gs_backup *backup, const char *data_dir,
                           const struct gs_restore_options *options, struct gs_problem *problem) {
    const struct gs_shard stored = backup->shard;
    char self[PATH_MAX];
    int error = stored.count > 0 ? check_shard(stored, options->shard, problem) : 0;
    if (error != 0 || options->become.count == 0) {
        return error;
    }
    if (stored.count > 0 && (options->become.count != stored.count || options->become.index == stored.index)) {
        return reject_sibling(stored, problem);
    }
    error = gs_backup_path(data_dir, "notes/" GS_NOTE_SELF ".note", self, problem);
    if (error == 0 && access(self, F_OK) == 0) {
        return gs_problem_set(problem, GS_EBUSY, NULL,
                              "--become needs an empty data directory, but a node has used %s; set GS_DATA_DIR",
                              data_dir);
    }
    return error;
}

static int check_sibling(const struct gs_store *store, const struct gs_split_state *split, struct gs_shard shard,
                         struct gs_problem *problem) {
    if (split->stage != GS_SPLIT_NONE || !gs_lineage_is_successor(&split->lineage)) {
        return gs_problem_set(problem, GS_EINVAL, NULL,
                              "--become needs the backup of a successor that is not sealed; restore this one without "
                              "--become, and use globalstate split");
    }
    if (shard.count != split->shard.count || shard.index == split->shard.index ||
        !gs_shard_descends(shard, split->lineage.predecessor)) {
        return reject_sibling(split->shard, problem);
    }
    if (store->log_base.position > 0 || split->position == 0 || split->position > store->stored) {
        return gs_problem_set(problem, GS_EINVAL, NULL,
                              "this log cannot be rewound to the split, because it is incomplete or the region joined "
                              "later; use a backup of the sealed store, or of another region");
    }
    return 0;
}

/* The later records belong to the other shard, and would move this shard's subscriptions past undelivered events. */
static int become_sibling(struct gs_store *store, struct gs_restore_options *options, struct gs_problem *problem) {
    struct gs_split_state split;
    int error = gs_split_read(store, &split);
    error = error != 0 ? error : check_sibling(store, &split, options->become, problem);
    if (error == 0) {
        options->ret_dropped = store->stored - split.position;
        split.shard = options->become;
        error = store->methods->cut(store, split.position, (struct gs_slice){0}, 0);
        error = error != 0 ? error : store->methods->split->write(store, &split);
    }
    if (error != 0 && problem->detail[0] == '\0') {
        gs_problem_set(problem, error, NULL, "the log cannot be rewound to the split: %s",
                       store->trouble[0] != '\0' ? store->trouble : gs_error_message(error));
    }
    return error;
}

int gs_backup_settle_shard(struct gs_store *store, struct gs_restore_options *options, struct gs_problem *problem) {
    struct gs_split_state split;
    struct gs_shard stored;
    /* For a successor that has never run, the backup's files replace those that --become installed. */
    (void)gs_split_finish(store); /* after a failure, the node asks for that step to be repeated */
    if (options->become.count > 0) {
        return become_sibling(store, options, problem);
    }
    /* A sealed store can still become the shard. If the store's shard is unknown, the node checks it at its start. */
    const bool is_known = gs_split_read(store, &split) == 0;
    options->ret_is_sealed = is_known && split.stage != GS_SPLIT_NONE;
    if (!is_known || split.stage == GS_SPLIT_SEALED || store->methods->read_shard(store, &stored) != 0) {
        return 0;
    }
    return check_shard(stored, options->shard, problem);
}
