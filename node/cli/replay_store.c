#include "node/cli/replay_store.h"

#include "node/backup/log_copy.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/files.h"
#include "node/cli/progress.h"
#include "node/runtime/recovery/recovery.h"
#include "node/runtime/recovery/store_cluster.h"
#include "node/store/audit/copy.h"
#include "node/store/engine.h"
#include "node/store/split.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int count_record(void *context, uint64_t position, struct gs_slice record) {
    (void)record;
    *(uint64_t *)context = position;
    return 0;
}

/* The sum of all aggregates' hashes does not depend on the order in which they are visited. */
struct digest {
    uint64_t words[4];
    uint64_t aggregates;
    struct gs_buffer bytes;
};

static int add_to_digest(void *context, struct gs_slice type, struct gs_slice id, uint64_t version,
                         const struct gs_aggregate *aggregate) {
    struct digest *digest = context;
    crypto_generichash_state hash;
    uint64_t words[4];
    digest->bytes.length = 0;
    /* The canonical form: what is kept of the one may be cleaned up, the other has not had the time. */
    gs_aggregate_encode(aggregate, GS_ENCODE_CANONICAL, &digest->bytes);
    crypto_generichash_init(&hash, NULL, 0, sizeof words);
    crypto_generichash_update(&hash, type.bytes, type.length);
    crypto_generichash_update(&hash, (const uint8_t *)"/", 1);
    crypto_generichash_update(&hash, id.bytes, id.length);
    crypto_generichash_update(&hash, (const uint8_t *)&version, sizeof version);
    crypto_generichash_update(&hash, digest->bytes.bytes, digest->bytes.length);
    crypto_generichash_final(&hash, (uint8_t *)words, sizeof words);
    for (int i = 0; i < 4; i++) {
        digest->words[i] += words[i];
    }
    digest->aggregates++;
    return 0;
}

static int take_digest(struct gs_store *store, const struct gs_split_state *split, const struct gs_trust *trust,
                       const struct gs_key_pair *keys, struct digest *ret_digest, struct gs_vector *ret_applied,
                       struct gs_problem *problem) {
    struct gs_core_config config = {.trust = trust,
                                    .keys = *keys,
                                    .idempotency_ms = 86400000,
                                    .idempotency_max = 1,
                                    .max_skew_ms = UINT64_MAX / 2,
                                    .shard = split->shard,
                                    .is_successor = gs_lineage_is_successor(&split->lineage)};
    struct gs_recovery_report report;
    struct gs_core *core = NULL;
    int error = gs_store_cluster_read(store, &config.cluster);
    if (error == 0 || error == GS_ENOTFOUND) {
        error = gs_recover_core(store, &config, NULL, &core, &report, problem);
    }
    if (error == 0) {
        error = gs_core_visit(core, add_to_digest, ret_digest);
    }
    if (error == 0) {
        gs_vector_copy(ret_applied, gs_core_applied(core));
    }
    gs_core_free(core);
    gs_buffer_close(&ret_digest->bytes);
    return error;
}

static int compare(struct gs_store *from, struct gs_store *to, const struct gs_trust *trust,
                   const struct gs_key_pair *keys, uint64_t records, bool json) {
    struct digest digests[2] = {0};
    struct gs_vector applied[2] = {0};
    struct gs_problem problem = {0};
    struct gs_split_state split;
    int error = gs_split_read(from, &split);
    error = error != 0 ? error : take_digest(from, &split, trust, keys, &digests[0], &applied[0], &problem);
    if (error == 0) {
        error = take_digest(to, &split, trust, keys, &digests[1], &applied[1], &problem);
    }
    bool same = error == 0 && memcmp(digests[0].words, digests[1].words, sizeof digests[0].words) == 0 &&
                digests[0].aggregates == digests[1].aggregates && gs_vector_equal(&applied[0], &applied[1]);
    gs_vector_close(&applied[0]);
    gs_vector_close(&applied[1]);
    if (error != 0) {
        return gs_cli_fail("replay", "%s", problem.detail[0] != '\0' ? problem.detail : gs_error_message(error));
    }
    char hex[65];
    sodium_bin2hex(hex, sizeof hex, (const uint8_t *)digests[1].words, sizeof digests[1].words);
    if (json) {
        struct gs_buffer out = {0};
        gs_json_object(&out, NULL);
        gs_json_bool(&out, "identical", same);
        gs_json_uint(&out, "records", records);
        gs_json_uint(&out, "aggregates", digests[1].aggregates);
        gs_json_text(&out, "digest", hex);
        gs_json_end_object(&out);
        gs_cli_print_line(stdout, &out);
    } else {
        gs_print("%" PRIu64 " records replayed into a fresh store; %" PRIu64 " aggregates: %s (digest %s)\n", records,
                 digests[1].aggregates, same ? "identical byte for byte" : "THEY DIFFER", hex);
    }
    return same ? 0 : 1;
}

/* The audit log of an embedded store is expected in the store's folder, as in a data directory. */
static struct gs_audit_location locate_audit(const char *url, char buffer[PATH_MAX]) {
    const char *file = gs_store_file(url);
    return (struct gs_audit_location){
        .url = url, .directory = file != NULL && realpath(file, buffer) != NULL ? dirname(buffer) : NULL};
}

static int copy_audit(const struct gs_replay_store *replay, const struct gs_copy_progress *progress,
                      struct gs_problem *problem) {
    char buffers[2][PATH_MAX];
    const struct gs_audit_location from = locate_audit(replay->from, buffers[0]);
    const struct gs_audit_location to = locate_audit(replay->into, buffers[1]);
    if (from.directory != NULL && to.directory != NULL && strcmp(from.directory, to.directory) == 0) {
        return 0;
    }
    const int error = gs_audit_copy(from, to, progress, problem);
    if (error == GS_EBUSY) {
        (void)gs_cli_fail("replay", "warning: %s", problem->detail);
    }
    return error == GS_EBUSY ? 0 : error;
}

/* Without its lineage, the copy of a successor would be served as the predecessor. */
static int copy_lineage(struct gs_store *from, struct gs_store *to, struct gs_problem *problem) {
    struct gs_split_state split = {0};
    int error = gs_split_read(from, &split);
    if (error == 0 && split.stage != GS_SPLIT_NONE) {
        return gs_problem_set(
            problem, GS_EINVAL, NULL,
            "the store is being split; finish or cancel the split, or use globalstate backup and restore");
    }
    if (error == 0 && gs_lineage_is_successor(&split.lineage) && to->methods->split != NULL) {
        error = to->methods->split->write(to, &split);
    }
    return error == 0 ? 0 : gs_problem_set(problem, error, NULL, "cannot copy the shard: %s", gs_error_message(error));
}

/* The checkpoint is not copied, because the comparison must show that the log alone produces the state. */
static int copy_store(const struct gs_replay_store *replay, struct gs_store *from, struct gs_store *to,
                      uint64_t *ret_records) {
    uint64_t present = 0;
    if (from->log_base.position > 0) {
        return gs_cli_fail("replay",
                           "records up to %" PRIu64
                           " are no longer retained, so the log cannot be replayed from the beginning",
                           from->log_base.position);
    }
    int error = to->methods->replay(to, count_record, &present);
    if (error == 0 && present > 0) {
        return gs_cli_fail("replay", "the destination store is not empty: it has %" PRIu64 " records", present);
    }
    struct gs_history_reader *reader = NULL;
    error = error != 0 ? error : from->methods->open_history(from, &reader);
    if (error != 0) {
        return gs_cli_fail("replay", "%s", gs_error_message(error));
    }
    struct gs_progress display = {.json = replay->json};
    const struct gs_copy_progress progress = {.report = gs_progress_report, .context = &display};
    struct gs_problem problem = {0};
    error = copy_lineage(from, to, &problem);
    error = error != 0 ? error : gs_log_copy(reader, to, &progress, ret_records, &problem);
    error = error != 0 ? error : copy_audit(replay, &progress, &problem);
    reader->methods->close(reader);
    gs_progress_interrupt(&display);
    return error == 0 ? 0 : gs_cli_fail("replay", "%s", problem.detail);
}

int gs_replay_store(const struct gs_replay_store *replay) {
    struct gs_store *from = NULL;
    struct gs_store *to = NULL;
    struct gs_trust trust = {0};
    struct gs_key_pair keys;
    struct gs_problem problem = {0};
    uint64_t records = 0;
    const bool is_open = gs_trust_file_read(replay->trust_file, &trust, &problem) == 0 &&
                         gs_store_open_existing(replay->from, &from, &problem) == 0 &&
                         gs_store_open(replay->into, &to, &problem) == 0;
    int status = is_open ? copy_store(replay, from, to, &records) : gs_cli_fail("replay", "%s", problem.detail);
    if (status == 0) { /* a core must be somebody: anybody of the trust file, it signs nothing here */
        memset(&keys, 0, sizeof keys);
        keys.public_key = trust.entries[0].key;
        status = compare(from, to, &trust, &keys, records, replay->json);
    }
    if (from != NULL) {
        from->methods->close(from);
    }
    if (to != NULL) {
        to->methods->close(to);
    }
    gs_trust_close(&trust);
    return status;
}
