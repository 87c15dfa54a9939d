#include "node/runtime/recovery/store_cluster.h"

#include "node/base/stray.h"
#include "node/model/shard_cluster.h"
#include "node/store/engine.h"
#include "node/store/facts.h"
#include "node/store/log/cluster_id.h"

#include <string.h>

/* The field of all problems with a store's identity. It makes a node exit instead of retrying. */
#define FIELD "GS_SHARD"

static int read_and_close(struct gs_history_reader *reader, gs_cluster *ret_cluster) {
    int error = reader->methods->begin(reader);
    error = error != 0 ? error : gs_log_read_cluster(reader, ret_cluster);
    reader->methods->end(reader);
    reader->methods->close(reader);
    return error;
}

int gs_store_cluster_read(struct gs_store *store, gs_cluster *ret_cluster) {
    struct gs_history_reader *reader = NULL;
    const int error = store->methods->open_history(store, &reader);
    return error != 0 ? error : read_and_close(reader, ret_cluster);
}

static int check_name(const gs_cluster *logged, const char *setting, const char *name, struct gs_problem *problem) {
    struct gs_shard shard;
    if (gs_shard_of_cluster(name, logged, &shard)) {
        return 0;
    }
    const bool is_default = gs_shard_of_cluster(GS_CLUSTER_DEFAULT, logged, &shard);
    return gs_problem_set(problem, GS_ECLUSTER, FIELD,
                          "%s is \"%s\", but the store belongs to %s, and a cluster cannot be renamed; correct %s, or "
                          "use another store",
                          setting, name, is_default ? "the cluster \"" GS_CLUSTER_DEFAULT "\"" : "another cluster",
                          setting);
}

int gs_store_cluster_look(const char *url, const char *setting, const char *name, struct gs_problem *problem) {
    struct gs_history_reader *reader = NULL;
    gs_cluster logged;
    return gs_store_look(url, &reader, NULL) == 0 && read_and_close(reader, &logged) == 0
               ? check_name(&logged, setting, name, problem)
               : 0;
}

static void ignore_warning(const char *text) {
    (void)text;
}

static bool is_unavailable(const char *url) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    struct gs_store_facts facts = {0};
    return engine != NULL && engine->is_server && engine->check(url, ignore_warning, &facts, NULL) == GS_ESTORE;
}

int gs_store_cluster_adopt(const char *url, char *name, struct gs_problem *problem) {
    const char *stray = name != NULL ? gs_stray_describe(gs_slice_make(name, strlen(name))) : NULL;
    struct gs_history_reader *reader = NULL;
    struct gs_shard shard;
    gs_cluster logged;
    if (stray == NULL) {
        return 0;
    }
    const int error = gs_store_look(url, &reader, NULL) == 0 ? read_and_close(reader, &logged) : GS_ENOTFOUND;
    if (error != 0 && is_unavailable(url)) {
        return gs_problem_set(problem, GS_ESTORE, "GS_CLUSTER",
                              "the value %s; only the database can show whether the cluster has this name, and it is "
                              "unavailable, so try again later",
                              stray);
    }
    if (error == 0 && gs_shard_of_cluster(name, &logged, &shard)) {
        return 0;
    }
    gs_stray_trim(name);
    stray = gs_stray_describe(gs_slice_make(name, strlen(name)));
    return stray == NULL ? 0 : gs_problem_set(problem, GS_EINVAL, "GS_CLUSTER", "the value %s", stray);
}

int gs_store_cluster_check(struct gs_store *store, const char *name, const gs_cluster *expected,
                           struct gs_problem *problem) {
    gs_cluster logged;
    if (gs_store_cluster_read(store, &logged) != 0) {
        return 0;
    }
    const int error = check_name(&logged, "GS_CLUSTER", name, problem);
    return error != 0 || memcmp(&logged, expected, sizeof logged) == 0
               ? error
               : gs_problem_set(problem, GS_ECLUSTER, FIELD,
                                "the log belongs to another shard of this cluster; correct GS_SHARD, and set GS_SPLIT "
                                "if a split has created the shard");
}
