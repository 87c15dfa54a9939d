#include "node/core/exchange/update.h"
#include "node/base/assertion.h"
#include "node/core/core.h"
#include "node/core/recover.h"
#include "node/core/replica.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/model/keep.h"
#include "node/model/note_kinds.h"
#include "node/model/truncation.h"
#include "node/model/view.h"

#include <stdlib.h>
#include <string.h>

void gs_array_reserve(void **items, uint32_t *capacity, uint32_t count, size_t size) {
    gs_array_grow(NULL, items, count, capacity, 8, size);
}

void gs_update_answer(struct gs_update *update, struct gs_command *command) {
    GS_ASSERT(!command->wait.is_queued);
    gs_array_reserve((void **)&update->answers, &update->answer_capacity, update->answer_count,
                     sizeof *update->answers);
    update->answers[update->answer_count++] = command;
}

void gs_update_wait(struct gs_update *update, struct gs_command *command) {
    gs_array_reserve((void **)&update->waits, &update->wait_capacity, update->wait_count, sizeof *update->waits);
    update->waits[update->wait_count++] = command;
}

void gs_update_publish(struct gs_update *update, struct gs_view *view, struct gs_slice key) {
    gs_array_reserve((void **)&update->publishes, &update->publish_capacity, update->publish_count,
                     sizeof *update->publishes);
    update->publishes[update->publish_count++] = (struct gs_core_publish){.view = view, .key = key};
}

void gs_update_take_reader_changes(struct gs_update *update, struct gs_buffer *changes) {
    if (changes->length > 0 || changes->failed != 0) {
        gs_buffer_append(&update->reader_changes, changes->bytes, changes->length);
        update->reader_changes.failed = changes->failed != 0 ? changes->failed : update->reader_changes.failed;
        gs_buffer_close(changes);
    }
}

void gs_update_send(struct gs_update *update, gs_peer peer, struct gs_buffer *message) {
    gs_update_send_in(update, peer, GS_LANE_CONTROL, message);
}

void gs_update_send_in(struct gs_update *update, gs_peer peer, enum gs_lane lane, struct gs_buffer *message) {
    GS_ASSERT(message->failed == 0);
    gs_array_reserve((void **)&update->sends, &update->send_capacity, update->send_count, sizeof *update->sends);
    update->sends[update->send_count++] = (struct gs_core_send){.peer = peer, .lane = lane, .message = *message};
    *message = (struct gs_buffer){0};
}

void gs_update_log_read(struct gs_update *update, gs_peer peer, const struct gs_vector *have) {
    gs_array_reserve((void **)&update->log_reads, &update->log_read_capacity, update->log_read_count,
                     sizeof *update->log_reads);
    struct gs_core_log_read read = {.peer = peer};
    gs_vector_copy(&read.have, have);
    update->log_reads[update->log_read_count++] = read;
}

void gs_update_log_read_origin(struct gs_update *update, gs_peer peer, const struct gs_vector *stored,
                               const gs_origin *origin, uint64_t after) {
    gs_update_log_read(update, peer, stored);
    struct gs_vector *have = &update->log_reads[update->log_read_count - 1].have;
    if (after > 0) {
        (void)gs_vector_set(have, &(struct gs_head){.origin = *origin, .seq = after}); /* it replaces a head */
    } else {
        gs_vector_remove(have, origin);
    }
}

void gs_update_load(struct gs_update *update, const struct gs_core_load *load) {
    gs_array_reserve((void **)&update->loads, &update->load_capacity, update->load_count, sizeof *update->loads);
    update->loads[update->load_count++] = *load;
}

void gs_update_rebuild(struct gs_update *update, const struct gs_core_rebuild *rebuild) {
    gs_array_reserve((void **)&update->rebuilds, &update->rebuild_capacity, update->rebuild_count,
                     sizeof *update->rebuilds);
    struct gs_core_rebuild *copy = &update->rebuilds[update->rebuild_count];
    *copy = *rebuild;
    copy->cut = (struct gs_vector){0};
    if (rebuild->has_cut) {
        gs_vector_copy(&copy->cut, &rebuild->cut);
    }
    update->rebuild_count++;
}

void gs_update_repaired(struct gs_update *update, struct gs_slice name) {
    gs_array_reserve((void **)&update->repaired, &update->repaired_capacity, update->repaired_count,
                     sizeof *update->repaired);
    char *copy = update->repaired[update->repaired_count++];
    memcpy(copy, name.bytes, name.length);
    copy[name.length] = '\0';
}

void gs_update_drop(struct gs_update *update, gs_peer peer) {
    for (uint32_t i = 0; i < update->drop_count; i++) {
        if (update->drops[i] == peer) {
            return;
        }
    }
    gs_array_reserve((void **)&update->drops, &update->drop_capacity, update->drop_count, sizeof *update->drops);
    update->drops[update->drop_count++] = peer;
}

void gs_update_stage(struct gs_update *update, struct gs_buffer *bytes) {
    gs_array_reserve((void **)&update->stages, &update->stage_capacity, update->stage_count, sizeof *update->stages);
    update->stages[update->stage_count++] = *bytes;
    *bytes = (struct gs_buffer){0};
}

void gs_update_note(struct gs_update *update, const char *name, struct gs_buffer *bytes) {
    GS_ASSERT(gs_note_kind_find(name) != NULL && bytes->failed == 0);
    gs_array_reserve((void **)&update->notes, &update->note_capacity, update->note_count, sizeof *update->notes);
    struct gs_core_note *note = &update->notes[update->note_count++];
    *note = (struct gs_core_note){.bytes = *bytes};
    strncpy(note->name, name, GS_NOTE_NAME_MAX);
    *bytes = (struct gs_buffer){0};
}

void gs_update_clear(struct gs_update *update) {
    gs_buffer_close(&update->commit.records);
    for (uint32_t i = 0; i < update->publish_count; i++) {
        gs_view_release(update->publishes[i].view);
    }
    for (uint32_t i = 0; i < update->send_count; i++) {
        gs_buffer_close(&update->sends[i].message);
    }
    for (uint32_t i = 0; i < update->log_read_count; i++) {
        gs_vector_close(&update->log_reads[i].have);
    }
    gs_vector_close(&update->unreplicated);
    gs_keep_free(update->keep);
    gs_buffer_close(&update->requests);
    gs_buffer_close(&update->reader_changes);
    gs_truncation_free(update->truncation);
    gs_core_install_free(update->install);
    for (uint32_t i = 0; i < update->stage_count; i++) {
        gs_buffer_close(&update->stages[i]);
    }
    free(update->stages);
    for (uint32_t i = 0; i < update->note_count; i++) {
        gs_buffer_close(&update->notes[i].bytes);
    }
    for (uint32_t i = 0; i < update->rebuild_count; i++) {
        gs_vector_close(&update->rebuilds[i].cut);
    }
    free(update->rebuilds);
    free(update->loads);
    free(update->repaired);
    free(update->erased);
    free(update->erased_kept);
    free(update->notes);
    free(update->publishes);
    free(update->answers);
    free(update->waits);
    free(update->sends);
    free(update->log_reads);
    free(update->drops);
    free(update->dials);
    *update = (struct gs_update){0};
}

void gs_update_dial(struct gs_update *update, const struct gs_core_dial *dial) {
    gs_array_reserve((void **)&update->dials, &update->dial_capacity, update->dial_count, sizeof *update->dials);
    update->dials[update->dial_count++] = *dial;
}

void gs_core_install_free(struct gs_core_install *install) {
    if (install != NULL) {
        gs_vector_close(&install->heads);
        gs_buffer_close(&install->besides);
        free(install);
    }
}
