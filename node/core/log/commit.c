/* Hands the open group to the store as one commit. When the commit is stored, publishes its changes, answers its
 * commands and resumes the work that waited for it. */
#include "node/core/digest/digest.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/forks.h"
#include "node/core/home/home.h"
#include "node/core/identity/instances.h"
#include "node/core/index/indexes.h"
#include "node/core/log/beat.h"
#include "node/core/log/congestion.h"
#include "node/core/log/group.h"
#include "node/core/log/keeping.h"
#include "node/core/peers/credit.h"
#include "node/core/peers/push.h"
#include "node/core/receive/held.h"
#include "node/core/receive/vouch.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"
#include "node/core/write/write.h"
#include "node/model/view.h"

#include <string.h>

int gs_group_seal(struct gs_core *core, struct gs_update *update) {
    if (core->log.in_flight || gs_group_is_empty(core) || gs_beat_delays_commit(core)) {
        return 0;
    }
    gs_beat_note_commit(core);
    struct gs_group *group = &core->log.open;
    gs_vouch_seal(core);
    int error = core->log.writer.count > 0 ? gs_group_seal_own(core, group) : 0;
    if (error != 0) {
        return error;
    }
    gs_vector_copy(&group->heads, &core->origins.applied);
    gs_digest_sealed(core);
    struct gs_commit *commit = &update->commit;
    commit->number = group->number;
    commit->count = group->record_count;
    commit->records = group->records;
    gs_keep_note_logged(core, group->records.length);
    group->records = (struct gs_buffer){0};
    update->has_commit = true;
    core->log.flight = *group;
    core->log.in_flight = true;
    core->log.sealed_mono_ms = core->mono_ms;
    core->log.sealed_bytes = commit->records.length;
    core->log.open = (struct gs_group){.number = core->log.flight.number + 1};
    core->log.position += core->log.flight.record_count;
    for (uint32_t i = 0; i < core->log.flight.touched_count; i++) {
        gs_keep_note_far(core, core->log.flight.touched[i]);
    }
    return 0;
}

/* Makes the commit's changes visible. Request threads drop their old views, and request new ones on demand. */
static void publish(const struct gs_group *group, struct gs_update *update) {
    for (uint32_t i = 0; i < group->touched_count; i++) {
        struct gs_cell *cell = group->touched[i];
        bool current = cell->last_group == group->number && cell->warm != NULL && cell->warm->view != NULL;
        struct gs_view *view = current ? gs_view_retain(cell->warm->view) : NULL;
        gs_update_publish(update, view, cell->entry.key);
    }
}

/* True if the commit changed an aggregate of the type: it may have released a batch, or decided about a fork. */
static bool touches(const struct gs_group *group, const char *type) {
    for (uint32_t i = 0; i < group->touched_count; i++) {
        if (gs_slice_compare(gs_cell_type(group->touched[i]), gs_slice_make(type, strlen(type))) == 0) {
            return true;
        }
    }
    return false;
}

static int note_own_decisions(struct gs_core *core, const struct gs_group *group) {
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, group->own_records.bytes, group->own_records.length);
    reader.nodes_left = UINT32_MAX;
    for (uint32_t i = 0; error == 0 && i < group->own_count; i++) {
        struct gs_record record;
        struct gs_batch_head head;
        struct gs_arena arena = {0};
        struct gs_event *events = NULL;
        error = gs_record_read(&reader, &record);
        error = error != 0 ? error : gs_batch_parse_head(record.batch.bytes, record.batch.length, &head);
        error = error != 0 ? error : gs_batch_decode(&head, &arena, &events);
        if (error == 0) {
            gs_decisions_note(core, &head, events);
        }
        gs_arena_close(&arena);
    }
    return error;
}

int gs_group_stored(struct gs_core *core, uint64_t commit, int error, struct gs_update *update) {
    if (!core->log.in_flight || commit != core->log.flight.number) {
        return GS_EINVAL;
    }
    if (error != 0) {
        gs_group_fail_all(core, GS_ESTORE, update);
        update->reload = true;
        return 0;
    }
    gs_congestion_note_commit(core);
    core->log.beat.stored_mono_ms = core->mono_ms;
    struct gs_group group = core->log.flight;
    core->log.flight = (struct gs_group){0};
    core->log.in_flight = false;
    core->log.stored_group = commit;
    if (commit <= gs_homes_last_transfer_commit(core)) {
        gs_waits_wake(core);
    }
    core->stats.commits++;
    gs_vector_copy(&core->log.stored, &group.heads);
    int failed = 0;
    gs_quarantine_note_commit(core, core->stats.held > 0 && touches(&group, GS_QUARANTINE_TYPE));
    if (group.own_count > 0 && touches(&group, GS_FORK_TYPE)) {
        failed = note_own_decisions(core, &group);
    }
    if (failed == 0) {
        publish(&group, update);
        failed = gs_digest_stored(core, update);
    }
    for (struct gs_command *it = gs_waits_first(core, GS_LINE_COMMIT), *next = NULL; it != NULL; it = next) {
        next = it->wait.newer;
        if (it->wait.commit == commit) {
            gs_waits_remove(core, it);
            it->error = failed != 0 ? failed : it->error; /* the write is stored, but the core is about to reload */
            gs_elsewhere_respond(core, it, update);
        }
    }
    if (failed == 0 && group.own_count > 0) {
        failed = gs_push_add(core, &group, update);
    }
    if (failed == 0) {
        gs_elsewhere_confirm(core, update);
    }
    gs_group_close(&group);
    if (failed == 0) {
        gs_instances_stored(core, update);
        gs_credit_pay(core, update);
    }
    if (failed == 0 && core->stats.forks > 0) {
        gs_forks_read(core, update);
    }
    if (failed == 0 && gs_quarantine_has_release(core)) {
        failed = gs_held_retry(core);
    }
    return failed != 0 ? failed : gs_backlog_drain(core, update);
}

void gs_group_fail_all(struct gs_core *core, int error, struct gs_update *update) {
    gs_indexes_fail_all(core, error, update);
    for (enum gs_line line = GS_LINE_COUNT; line > 0; line--) {
        gs_waits_fail(core, line - 1, error, update);
    }
    gs_elsewhere_end_waits(core, update);
}
