#include "node/core/closing/dismissal.h"

#include "node/core/closing/closing.h"
#include "node/core/closing/private.h"
#include "node/core/closing/suspension.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_import.h"
#include "node/core/log/base.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"

#include <string.h>

enum { READ_MS = 5000 /* a read that has failed is repeated after this time */ };

static bool has_key(const struct gs_core *core, const gs_origin *origin, const gs_public_key *key) {
    const struct gs_origin_state *state = gs_registry_find(core, origin);
    return state != NULL && memcmp(&state->key, key, sizeof *key) == 0;
}

/* The final events cannot be taken back. */
static bool has_stored_closings(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->origins.applied.count; i++) {
        const struct gs_head *head = &core->origins.applied.heads[i];
        const struct gs_closed *closed = gs_closing_find(core, &head->origin);
        if (has_key(core, &head->origin, key) &&
            (gs_vector_seq(&core->log.stored, &head->origin) < head->seq ||
             (closed != NULL && gs_vector_seq(&core->log.stored, &closed->by) < closed->seq))) {
            return false;
        }
    }
    return true;
}

bool gs_dismissal_write(const struct gs_core *core, const gs_public_key *key, struct gs_buffer *out) {
    const bool is_final = gs_closing_is_over(core, key) && has_stored_closings(core, key);
    /* A dismissal cannot be taken back, so a crash of this node must not undo its reason. */
    const bool has_ended =
        gs_closing_has_retirement(core, &core->log.stored, key) || (is_final && gs_closing_is_succeeded(core, key));
    if (!has_ended || core->mode.recovering || core->mode.retired) {
        return false;
    }
    struct gs_vector finals = {0};
    int error = 0;
    for (uint32_t i = 0; is_final && error == 0 && i < core->origins.applied.count; i++) {
        const struct gs_head *head = &core->origins.applied.heads[i];
        error = has_key(core, &head->origin, key) ? gs_vector_set(&finals, head) : 0;
    }
    gs_message_write_dismissal(error == 0 && is_final, &finals, out);
    gs_vector_close(&finals);
    return true;
}

void gs_dismissal_tell(struct gs_core *core, const struct gs_peer_state *peer, struct gs_update *update) {
    struct gs_buffer message = {0};
    if (gs_dismissal_write(core, &peer->key, &message)) {
        gs_update_send(update, peer->id, &message);
    }
}

static void restart_list(struct gs_dismissal *dismissal) {
    gs_arena_close(&dismissal->arena);
    gs_vector_close(&dismissal->listed);
    dismissal->events = NULL;
    dismissal->count = dismissal->capacity = 0;
    dismissal->bytes = 0;
}

/* The members may close further incarnations later, so the final events only grow. Sets `*ret_is_new` on a change. */
static void take(struct gs_core *core, const struct gs_message *message, bool *ret_is_new) {
    struct gs_dismissal *dismissal = &core->closings->dismissal;
    int error = 0;
    *ret_is_new = !dismissal->is_received || (message->is_final && !dismissal->is_final);
    core->mode.retired = dismissal->is_received = true;
    dismissal->is_final = dismissal->is_final || message->is_final;
    for (uint32_t i = 0; error == 0 && i < message->vector.count; i++) {
        const struct gs_head *head = &message->vector.heads[i];
        if (head->seq > gs_vector_seq(&dismissal->finals, &head->origin)) {
            error = gs_vector_set(&dismissal->finals, head);
            *ret_is_new = true;
        }
    }
    if (*ret_is_new) {
        restart_list(dismissal);
    }
}

void gs_dismissal_receive(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_message *message,
                          struct gs_update *update) {
    const struct gs_trust_entry *sender = gs_trust_find_key(core->config.trust, &peer->key);
    const struct gs_dismissal *dismissal = &core->closings->dismissal;
    struct gs_buffer note = {0};
    bool is_new = false;
    const bool counts = sender != NULL && gs_stable_counts(core, sender) && !gs_suspension_excludes(core, &peer->key);
    if (counts) {
        take(core, message, &is_new);
    }
    if (!is_new) {
        return;
    }
    gs_buffer_append(&note, core->config.keys.public_key.bytes, GS_PUBLIC_KEY_SIZE);
    gs_message_write_dismissal(dismissal->is_final, &dismissal->finals, &note);
    gs_update_note(update, GS_NOTE_DISMISSED, &note);
}

int gs_dismissal_recover(struct gs_core *core, struct gs_slice bytes) {
    struct gs_message message = {0};
    bool is_new = false;
    int error = bytes.length <= GS_PUBLIC_KEY_SIZE
                    ? GS_EFORMAT
                    : gs_message_decode(bytes.bytes + GS_PUBLIC_KEY_SIZE, bytes.length - GS_PUBLIC_KEY_SIZE, &message);
    error = error == 0 && message.kind != GS_MESSAGE_DISMISSAL ? GS_EFORMAT : error;
    if (error == 0 && memcmp(bytes.bytes, core->config.keys.public_key.bytes, GS_PUBLIC_KEY_SIZE) == 0) {
        take(core, &message, &is_new);
    }
    gs_message_close(&message);
    return error;
}

/* The last event of the origin that is not to be listed: it was replicated, is listed already, or has left the log. */
static uint64_t find_covered(const struct gs_core *core, const gs_origin *origin) {
    const struct gs_vector *covering[] = {&core->closings->dismissal.finals, &core->closings->dismissal.listed,
                                          gs_base_heads(core)};
    uint64_t covered = 0;
    for (size_t i = 0; i < sizeof covering / sizeof covering[0]; i++) {
        const uint64_t seq = gs_vector_seq(covering[i], origin);
        covered = seq > covered ? seq : covered;
    }
    return covered;
}

static bool is_full(const struct gs_dismissal *dismissal) {
    return dismissal->count == GS_IMPORT_REFUSED_MAX || dismissal->bytes > GS_IMPORT_BYTES_MAX;
}

int gs_dismissal_tick(struct gs_core *core, struct gs_update *update) {
    struct gs_dismissal *dismissal = &core->closings->dismissal;
    struct gs_vector have = {0};
    int error = 0;
    if (!dismissal->is_final || is_full(dismissal) || core->mono_ms < dismissal->read_mono_ms) {
        return 0;
    }
    for (uint32_t i = 0; error == 0 && i < core->log.stored.count; i++) {
        struct gs_head head = core->log.stored.heads[i];
        const uint64_t covered = find_covered(core, &head.origin);
        head.seq =
            has_key(core, &head.origin, &core->config.keys.public_key) && covered < head.seq ? covered : head.seq;
        error = head.seq > 0 ? gs_vector_set(&have, &head) : 0;
    }
    if (error == 0 && !gs_vector_covers(&have, &core->log.stored)) {
        dismissal->read_mono_ms = core->mono_ms + READ_MS;
        gs_update_log_read(update, GS_DISMISSAL_READ, &have);
    }
    gs_vector_close(&have);
    return error;
}

static int list_events(struct gs_core *core, const struct gs_batch_head *head, struct gs_slice record) {
    struct gs_dismissal *dismissal = &core->closings->dismissal;
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    struct gs_slice copy = {0};
    int error = gs_batch_decode(head, &arena, &events);
    for (uint32_t i = 0; error == 0 && i < head->count && !is_full(dismissal); i++) {
        if (!gs_import_is_worth_writing(core, &events[i])) {
            continue;
        }
        if (copy.bytes == NULL) {
            copy = gs_slice_make(gs_arena_copy(&dismissal->arena, record.bytes, record.length), record.length);
            dismissal->bytes += record.length;
        }
        gs_arena_grow(&dismissal->arena, &dismissal->events, dismissal->count, &dismissal->capacity, 16,
                      sizeof *dismissal->events);
        dismissal->events[dismissal->count++] = (struct gs_dismissed_event){.record = copy, .index = i};
    }
    gs_arena_close(&arena);
    const struct gs_head end = {.origin = head->origin, .seq = gs_batch_last_seq(head)};
    return gs_vector_set(&dismissal->listed, &end);
}

int gs_dismissal_log_read(struct gs_core *core, const struct gs_core_event *event) {
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, event->log_read.records.bytes, event->log_read.records.length);
    reader.nodes_left = UINT32_MAX; /* each record is bounded by itself */
    for (uint32_t i = 0; event->log_read.error == 0 && error == 0 && i < event->log_read.count; i++) {
        const uint8_t *start = reader.at;
        struct gs_record record;
        struct gs_batch_head head;
        if (gs_record_read(&reader, &record) == 0 &&
            gs_batch_parse_head(record.batch.bytes, record.batch.length, &head) == 0 &&
            has_key(core, &head.origin, &core->config.keys.public_key) &&
            head.first_seq == find_covered(core, &head.origin) + 1) {
            error = list_events(core, &head, gs_slice_make(start, (size_t)(reader.at - start)));
            core->closings->dismissal.read_mono_ms = 0;
        }
    }
    return error;
}

const struct gs_dismissed_event *gs_dismissal_events(const struct gs_core *core, uint32_t *ret_count) {
    *ret_count = core->closings->dismissal.count;
    return core->closings->dismissal.events;
}

void gs_dismissal_close(struct gs_core *core) {
    restart_list(&core->closings->dismissal);
    gs_vector_close(&core->closings->dismissal.finals);
}
