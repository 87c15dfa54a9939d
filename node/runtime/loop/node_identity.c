/* Gives the node's parts their cluster ids (node/model/shard_cluster.h). These depend on the store's lineage and
 * timeline, so they are known only once the store is open. */
#include "node/core/identity/start.h"
#include "node/model/shard_cluster.h"
#include "node/runtime/loop/node_impl.h"
#include "node/runtime/recovery/store_shard.h"
#include "node/split/start.h"
#include "node/store/engine.h"

#include <string.h>

/* This happens at most once, before any other thread uses core.cluster. */
static void become_successor(struct gs_node *node) {
    struct gs_node_config *config = &node->config;
    config->core.cluster = gs_shard_log_cluster(config->cluster_name, config->shard, &config->lineage);
    config->core.is_successor = true;
    gs_gateway_set_successor(node->gateway);
    if (gs_loader_redis(node->loader) != NULL) { /* an erasure must reach the keys from before the split */
        gs_redis_set_cluster(gs_loader_redis(node->loader), &config->core.cluster);
    }
}

int gs_node_bind_store(struct gs_node *node, struct gs_store *store, struct gs_problem *problem) {
    struct gs_node_config *config = &node->config;
    const struct gs_shard_settings settings = {.shard = config->shard, .lineage = config->lineage};
    const struct gs_split_settings places = {
        .url = config->database_url, .data_dir = config->data_directory, .notes_directory = config->notes_directory};
    struct gs_split_state split;
    int error = gs_store_shard_bind(store, config->cluster_name, &settings, &split, problem);
    error = error != 0 ? error : gs_split_prepare_start(store, &split, &places, problem);
    if (error != 0) {
        return error;
    }
    config->lineage = split.lineage;
    node->split.must_finish = split.stage == GS_SPLIT_READY;
    node->split.is_tentative = node->split.must_finish && store->stored == split.seal.position;
    gs_causal_gate_set_lineage(gs_gateway_causal_gate(node->gateway), &split.lineage);
    if (gs_lineage_is_successor(&split.lineage) && !config->core.is_successor) {
        become_successor(node);
    }
    return 0;
}

static int name_links(struct gs_node *node, struct gs_problem *problem) {
    gs_cluster links;
    struct gs_family family;
    int error =
        node->config.name_links(node->config.context, &node->notes, &node->config.lineage, &links, &family, problem);
    if (error == 0) {
        gs_transport_set_family(node->transport, &family);
    }
    if (error != 0 || memcmp(&links, &node->config.links, sizeof links) == 0) {
        return error;
    }
    const bool is_linked = node->config.lease == NULL || node->standby.is_linked;
    node->config.links = links;
    if (is_linked) {
        gs_transport_pause(node->transport);
    }
    gs_transport_set_cluster(node->transport, &links);
    if (is_linked) {
        gs_transport_resume(node->transport);
    }
    return 0;
}

void gs_node_describe_rival(const struct gs_node *node, struct gs_problem *ret_problem) {
    char shard[GS_SHARD_TEXT_SIZE];
    gs_shard_format(node->config.shard, shard);
    if (!node->config.core.is_successor) {
        gs_problem_set(ret_problem, GS_ECLUSTER, NULL,
                       "another node with this region's key started earlier and is still running, so this node is "
                       "stopping. If this is a cloned disk, give the node its own key or stop the other node");
        return;
    }
    gs_problem_set(
        ret_problem, GS_ECLUSTER, "GS_SHARD",
        "another node with this region's key already serves shard %s: two copies became the same shard in a "
        "split; %s",
        shard,
        node->split.is_tentative
            ? "this copy is unchanged, so repeat globalstate split --become on it with the right shard"
            : "keep this store, which may have writes, and see docs/operations/runbook.md, \"A split went wrong\"");
}

/* Runs once the store is open, so that a rejected start logs nothing else and leaves a running node's witness alone. */
static int open_witness(struct gs_node *node, struct gs_problem *problem) {
    struct gs_node_config *config = &node->config;
    const bool is_successor = config->core.is_successor;
    const gs_cluster *cluster = is_successor ? &config->links : &config->core.cluster;
    if (gs_store_engine_of(config->database_url, NULL)->find != NULL) {
        node->last_write = gs_last_write_open(config->data_directory, &config->core.keys.public_key, cluster);
    }
    node->witness_sought = true;
    if (config->witness_directory == NULL || strcmp(config->witness_directory, "off") == 0) {
        return 0;
    }
    gs_last_run_name_machine(&config->core.machine);
    node->last_run = gs_last_run_open(config->witness_directory, &config->core.keys.public_key, cluster, config->shard,
                                      is_successor, &node->unwitnessed);
    /* This process has locked its store, so the other one has a copy. With a lease, it may be the previous holder. */
    if (is_successor && config->lease == NULL && node->unwitnessed == gs_last_run_in_use) {
        gs_node_describe_rival(node, problem);
        return GS_ECLUSTER;
    }
    return 0;
}

int gs_node_claim_identity(struct gs_node *node, struct gs_problem *problem) {
    const int error = name_links(node, problem);
    return error != 0 || node->witness_sought ? error : open_witness(node, problem);
}

static int finish_split(struct gs_store *store, void *context) {
    (void)context;
    return gs_split_finish(store);
}

/* After a failure, the next commit tries again. That commit also reports a fault of the store. */
static void on_split_finished(void *context, int error) {
    struct gs_node *node = context;
    node->split.must_finish = error != 0;
}

void gs_node_finish_split(struct gs_node *node, const struct gs_update *update) {
    const bool has_started = node->split.is_tentative && !update->halt && !gs_start_awaits_only_clocks(node->core);
    if (has_started || update->has_commit) {
        node->split.is_tentative = false;
        node->split.must_finish = gs_store_thread_step(node->store, NULL, finish_split, on_split_finished, node) != 0;
    }
}
