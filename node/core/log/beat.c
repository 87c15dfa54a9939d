#include "node/core/log/beat.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/waits/waits.h"

enum { CREDIT_FIRST = 2, CREDIT_MAX = 16, EVENTS_MAX = 32 /* with more, the events cost more than the commit */ };

void gs_beat_allow(struct gs_core *core, bool is_allowed) {
    struct gs_beat *beat = &core->log.beat;
    beat->must_ask_peers = beat->must_ask_peers || (beat->is_allowed && !is_allowed);
    beat->is_allowed = is_allowed;
}

bool gs_beat_is_allowed(const struct gs_core *core) {
    return core->log.beat.is_allowed;
}

static bool is_awaited(const struct gs_core *core) {
    bool waits = !core->log.beat.is_allowed || gs_waits_are_shut(core) || core->mode.catching_up;
    for (enum gs_line line = 0; !waits && line < GS_LINE_COUNT; line++) {
        waits = line != GS_LINE_COMMIT && gs_waits_count(core, line) > 0;
    }
    /* A peer can wait for a confirmation, for credit, or for events that this node relays. */
    for (uint32_t i = 0; !waits && i < gs_relay_peer_count(core); i++) {
        const struct gs_peer_state *peer = gs_relay_peer_at(core, i);
        waits = peer->wants.seq > 0 || peer->owed > 0 || core->mono_ms < peer->feed.until_mono_ms;
    }
    return waits;
}

static bool delays(const struct gs_core *core, uint64_t due_mono_ms, size_t bytes) {
    return core->mono_ms < due_mono_ms && bytes < GS_BEAT_BYTES_MAX && !is_awaited(core);
}

static uint64_t commit_due(const struct gs_core *core) {
    return core->log.sealed_mono_ms + GS_BEAT_COMMIT_MS;
}

static uint64_t push_due(const struct gs_core *core) {
    return core->log.unpushed.pushed_mono_ms + GS_BEAT_PUSH_MS;
}

void gs_beat_note_command(struct gs_core *core, const struct gs_command *command) {
    struct gs_group *open = &core->log.open;
    if (command->kind == GS_COMMAND_WRITE && command->is_independent && command->request.write.stored_in < 2 &&
        core->mono_ms >= core->log.beat.paused_until_mono_ms) {
        open->last_write_mono_ms = core->mono_ms;
    } else {
        open->is_awaited = true;
    }
}

/* A delay has gained if a write arrived in its second half. */
void gs_beat_note_commit(struct gs_core *core) {
    struct gs_beat *beat = &core->log.beat;
    const uint64_t last_ms = core->log.open.last_write_mono_ms;
    const uint64_t due_ms = commit_due(core);
    if (last_ms == 0 || last_ms > due_ms || core->mono_ms < due_ms || beat->stored_mono_ms >= due_ms) {
        return;
    }
    beat->credit = beat->credit > 0 ? beat->credit : CREDIT_FIRST;
    if (2 * last_ms >= beat->stored_mono_ms + due_ms) {
        beat->credit += beat->credit < CREDIT_MAX ? 1 : 0;
    } else if (--beat->credit == 0) {
        beat->paused_until_mono_ms = core->mono_ms + GS_BEAT_PAUSE_MS;
    }
}

bool gs_beat_delays_commit(const struct gs_core *core) {
    const struct gs_groups *log = &core->log;
    const bool may_wait = !log->open.is_awaited && !log->open.is_urgent && log->writer.count < EVENTS_MAX &&
                          (log->open.last_write_mono_ms != 0 || (log->writer.count == 0 && log->open.own_count == 0));
    return may_wait && delays(core, commit_due(core), log->open.records.length);
}

bool gs_beat_delays_push(const struct gs_core *core) {
    return delays(core, push_due(core), core->log.unpushed.records.length);
}

/* Past the time, something else holds the work, such as a reload. */
uint64_t gs_beat_deadline(const struct gs_core *core) {
    const bool commits = !core->log.in_flight && !gs_group_is_empty(core) && commit_due(core) > core->mono_ms;
    const bool pushes = core->log.unpushed.count > 0 && push_due(core) > core->mono_ms;
    const uint64_t next = commits ? commit_due(core) : UINT64_MAX;
    return pushes && push_due(core) < next ? push_due(core) : next;
}
