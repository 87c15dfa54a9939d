#include "node/core/waits/copies.h"

#include "node/core/closing/suspension.h"
#include "node/core/exchange/update.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/acting.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/waits/private.h"

#include <stdlib.h>
#include <string.h>

enum { SAVE_EVERY_MS = 1000 };

static uint64_t least(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

static bool counts(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    return trusted != NULL && gs_stable_counts(core, trusted) && !gs_suspension_excludes(core, &trusted->key);
}

static int raise_head(struct gs_vector *vector, const gs_origin *origin, uint64_t seq) {
    return gs_vector_raise(vector, &(struct gs_head){.origin = *origin, .seq = seq});
}

/* A region may have lost its disk since it wrote a batch, so the log counts only while no link brings its vector. */
static int list_stored(const struct gs_core *core, const gs_public_key *key, struct gs_vector *has) {
    const struct gs_peer_state *peer = gs_relay_peer(core, key);
    int error = 0;
    if (peer == NULL || !peer->heard) {
        error = gs_stable_shown_by(core, key, has);
    } else {
        gs_vector_copy(has, &peer->told);
    }
    if (error == 0 && peer != NULL) {
        error = raise_head(has, &peer->stored.origin, peer->stored.seq);
        error = error != 0 ? error : raise_head(has, &peer->delivered.origin, peer->delivered.seq);
    }
    return error;
}

/* Returns the last event of the head's origin that at least `needed` of the vectors have. */
static uint64_t find_last(const struct gs_vector *others, uint32_t count, uint32_t needed, const struct gs_head *head) {
    uint64_t last = 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t seq = gs_vector_seq(&others[i], &head->origin);
        uint32_t holders = 0;
        for (uint32_t j = 0; seq > last && j < count; j++) {
            holders += gs_vector_seq(&others[j], &head->origin) >= seq ? 1 : 0;
        }
        last = seq > last && holders >= needed ? seq : last;
    }
    return last;
}

int gs_copies_vector(const struct gs_core *core, uint32_t regions, struct gs_vector *ret_vector) {
    GS_ASSERT(regions > 0 && ret_vector->count == 0);
    const uint32_t needed = (uint32_t)least(regions - 1, gs_acting_count_others(core));
    if (needed == 0) {
        gs_vector_copy(ret_vector, &core->log.stored);
        return 0;
    }
    struct gs_vector *others = calloc(core->config.trust->count, sizeof *others);
    uint32_t count = 0;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (counts(core, trusted)) {
            error = list_stored(core, &trusted->key, &others[count++]);
        }
    }
    for (uint32_t i = 0; error == 0 && i < core->log.stored.count; i++) {
        const struct gs_head *head = &core->log.stored.heads[i];
        const uint64_t kept = needed == 1 ? gs_vector_seq(&core->waits->copied, &head->origin) : 0;
        const uint64_t last = find_last(others, count, needed, head);
        error = raise_head(ret_vector, &head->origin, least(head->seq, kept > last ? kept : last));
    }
    for (uint32_t i = 0; i < count; i++) {
        gs_vector_close(&others[i]);
    }
    free(others);
    return error;
}

void gs_copies_name_regions(const struct gs_core *core, struct gs_origins_result *result) {
    const struct gs_origin_state *oldest = NULL;
    uint64_t heard_ms = UINT64_MAX;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        const struct gs_origin_state *origin =
            gs_stable_counts(core, trusted) ? gs_acting_origin(core, &trusted->key) : NULL;
        const struct gs_peer_state *peer = gs_relay_peer(core, &trusted->key);
        if (gs_acting_counts(core, trusted) && (peer == NULL || peer->heard_mono_ms < heard_ms)) {
            heard_ms = peer == NULL ? 0 : peer->heard_mono_ms;
            memcpy(result->awaited, trusted->region, sizeof result->awaited);
        }
        if (origin != NULL &&
            (oldest == NULL || memcmp(origin->incarnation.bytes, oldest->incarnation.bytes, GS_INCARNATION_SIZE) < 0)) {
            oldest = origin;
            memcpy(result->source, trusted->region, sizeof result->source);
        }
    }
}

void gs_copies_keep(struct gs_core *core, const struct gs_peer_state *peer) {
    if (counts(core, gs_trust_find_key(core->config.trust, &peer->key))) {
        for (uint32_t i = 0; i < core->log.stored.count; i++) {
            const struct gs_head *head = &core->log.stored.heads[i];
            const uint64_t told = gs_vector_seq(&peer->told, &head->origin);
            const uint64_t stored = gs_origin_equal(&peer->stored.origin, &head->origin) ? peer->stored.seq : 0;
            (void)raise_head(&core->waits->copied, &head->origin, least(head->seq, told > stored ? told : stored));
        }
    }
}

void gs_copies_watch(struct gs_core *core) {
    core->waits->saves_copied = true;
}

/* The note is a sequence of origins, each followed by its number. Only this region's own events cause a save, because
 * the log shows that the author of any other event has it. */
void gs_copies_save(struct gs_core *core, struct gs_update *update) {
    struct gs_waits *waits = core->waits;
    if (!waits->saves_copied || core->mode.halted) {
        return;
    }
    for (uint32_t i = 0; i < gs_relay_peer_count(core); i++) {
        gs_copies_keep(core, gs_relay_peer_at(core, i));
    }
    const uint64_t seq = gs_vector_seq(&waits->copied, &core->origins.self->origin);
    if (seq == waits->saved_seq) {
        return;
    }
    struct gs_buffer note = {0};
    for (uint32_t i = 0; i < waits->copied.count; i++) {
        gs_write_bin(&note, waits->copied.heads[i].origin.bytes, GS_ORIGIN_SIZE);
        gs_write_uint(&note, waits->copied.heads[i].seq);
    }
    waits->saved_seq = seq;
    waits->saved_mono_ms = core->mono_ms;
    gs_update_note(update, GS_NOTE_COPIED, &note);
}

int gs_copies_tick(struct gs_core *core, struct gs_update *update) {
    if (core->mono_ms - core->waits->saved_mono_ms >= SAVE_EVERY_MS) {
        gs_copies_save(core, update);
    }
    return 0;
}

void gs_copies_recover(struct gs_core *core, struct gs_slice bytes) {
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    while (reader.error == 0) {
        gs_origin origin;
        gs_read_bin_exact(&reader, origin.bytes, GS_ORIGIN_SIZE);
        const uint64_t seq = gs_read_uint(&reader);
        (void)raise_head(&core->waits->copied, &origin, reader.error == 0 ? seq : 0);
    }
}

void gs_copies_close(struct gs_core *core) {
    gs_vector_close(&core->waits->copied);
}
