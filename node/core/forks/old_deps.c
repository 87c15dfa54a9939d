#include "node/core/forks/old_deps.h"

#include "node/core/forks/batch_cache.h"
#include "node/core/forks/fork_point.h"
#include "node/core/forks/private.h"
#include "node/core/log/base.h"
#include "node/core/origins/registry.h"
#include "node/core/receive/causal.h"
#include "node/core/replica.h"

#include <string.h>

enum { READ_AHEAD_MAX = 1024, RETRY_MS = 100 };

static bool needs_read(const struct gs_core *core, const struct gs_head *dep) {
    return gs_registry_is_too_old(gs_registry_find(core, &dep->origin), dep->seq) && !gs_batch_cache_has(core, dep) &&
           dep->seq > gs_vector_seq(gs_base_heads(core), &dep->origin);
}

int gs_old_deps_verify(struct gs_core *core, struct gs_origin_state *writer, const struct gs_batch_head *head) {
    const bool resumes = memcmp(&writer->old_deps.batch, &head->hash, sizeof head->hash) == 0;
    for (uint32_t i = resumes ? writer->old_deps.verified : 0; i < head->dep_count; i++) {
        struct gs_head dep;
        gs_batch_dep(head, i, &dep);
        if (needs_read(core, &dep)) {
            writer->old_deps = (struct gs_old_deps){.batch = head->hash, .verified = i, .wanted = dep};
            core->forks->has_wanted_deps = true;
            return GS_EGAP;
        }
    }
    return 0;
}

static bool is_waiting(const struct gs_old_deps *progress) {
    return progress->wanted.seq > 0 && !progress->is_refuted;
}

void gs_old_deps_step(struct gs_core *core, struct gs_update *update) {
    struct gs_forks *forks = core->forks;
    if (!forks->has_wanted_deps || core->mono_ms < forks->deps_retry_mono_ms) {
        return;
    }
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const uint32_t index = (forks->deps_turn + i) % core->origins.count;
        const struct gs_old_deps *progress = &core->origins.list[index]->old_deps;
        if (is_waiting(progress)) {
            const struct gs_head *dep = &progress->wanted;
            const bool has_begun =
                gs_fork_read_begin(core, GS_FORK_READS_FOR_DEPENDENCY, &dep->origin, dep->seq, 0, update);
            forks->deps_turn = has_begun ? index + 1 : index;
            return;
        }
    }
    forks->has_wanted_deps = false;
}

bool gs_old_deps_is_reading(const struct gs_core *core) {
    return core->forks->log_read.reader == GS_FORK_READS_FOR_DEPENDENCY;
}

/* Returns the batch with the requested event, or seq 0 if the result lacks it. Also caches the following batches, on
 * which the writer's next batches are likely to depend. */
static struct gs_head scan_records(struct gs_core *core, const struct gs_fork_read *read,
                                   const struct gs_core_event *event) {
    struct gs_head found = {0};
    struct gs_reader reader;
    gs_reader_init(&reader, event->log_read.records.bytes, event->log_read.records.length);
    for (uint32_t i = 0; i < event->log_read.count && i < READ_AHEAD_MAX; i++) {
        struct gs_record record;
        struct gs_batch_head head;
        if (gs_record_read(&reader, &record) != 0 ||
            gs_batch_parse_head(record.batch.bytes, record.batch.length, &head) != 0) {
            break;
        }
        const struct gs_head batch = {.origin = head.origin, .seq = gs_batch_last_seq(&head), .hash = head.hash};
        if (!gs_batch_cache_has(core, &batch)) {
            gs_batch_cache_add(core, &batch);
        }
        if (gs_origin_equal(&head.origin, &read->origin) && head.first_seq <= read->seq && read->seq <= batch.seq) {
            found = batch;
        }
    }
    return found;
}

void gs_old_deps_read(struct gs_core *core, const struct gs_core_event *event) {
    struct gs_fork_read *read = &core->forks->log_read;
    read->reader = GS_FORK_READS_NOT;
    const int error = event->log_read.error;
    const bool is_lost = error == GS_EGONE || error == GS_ECORRUPT;
    const struct gs_head ours = error == 0 ? scan_records(core, read, event) : (struct gs_head){0};
    if (ours.seq == 0 && !is_lost) {
        core->forks->deps_retry_mono_ms = core->mono_ms + RETRY_MS;
        return;
    }
    for (uint32_t i = 0; i < core->origins.count; i++) {
        struct gs_origin_state *writer = core->origins.list[i];
        struct gs_old_deps *progress = &writer->old_deps;
        const struct gs_head *dep = &progress->wanted;
        if (!is_waiting(progress) || dep->seq != read->seq || !gs_origin_equal(&dep->origin, &read->origin)) {
            continue;
        }
        if (is_lost || (ours.seq == dep->seq && memcmp(&ours.hash, &dep->hash, sizeof ours.hash) == 0)) {
            progress->verified++;
            progress->wanted.seq = 0;
        } else {
            progress->is_refuted = true;
        }
        gs_causal_wake(writer);
    }
}
