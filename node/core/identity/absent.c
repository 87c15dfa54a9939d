#include "node/core/identity/absent.h"

#include "node/core/exchange/update.h"
#include "node/core/identity/private.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"

#include <string.h>

enum {
    SILENT_MS = 3000, /* a shorter silence may be a reconnection, or a restart of the whole cluster */
    RECENT_MS = 10000 /* in both directions, because a successor has another clock */
};

static bool is_absent(const struct gs_core *core, const struct gs_member_entry *member) {
    if (member->news_mono_ms == 0 && gs_absent_has(core, &member->key)) {
        return true;
    }
    uint64_t since_ms = member->news_mono_ms != 0 ? member->news_mono_ms : member->since_mono_ms;
    return member->life != GS_PEER_ALIVE && core->mono_ms - since_ms >= SILENT_MS;
}

/* The note is [time, the concatenated keys]. */
void gs_absent_save(const struct gs_core *core, struct gs_update *update) {
    gs_public_key keys[GS_CORE_PEERS_MAX];
    uint32_t count = 0;
    struct gs_buffer note = {0};
    if (core->config.catch_up_timeout_ms == 0 || core->mode.catching_up || core->mode.halted || core->mode.recovering) {
        return;
    }
    for (uint32_t i = 0; i < gs_members_known_count(core) && count < GS_CORE_PEERS_MAX; i++) {
        if (is_absent(core, gs_members_at(core, i))) {
            keys[count++] = gs_members_at(core, i)->key;
        }
    }
    if (count > 0) {
        gs_write_array(&note, 2);
        gs_write_uint(&note, core->now_ms);
        gs_write_bin(&note, keys, count * sizeof keys[0]);
    }
    if (count > 0 || core->absent->stopped_ms != 0) {
        gs_update_note(update, GS_NOTE_ABSENT, &note);
    }
}

void gs_absent_recover(struct gs_core *core, struct gs_slice bytes) {
    struct gs_absent *absent = core->absent;
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    (void)gs_read_array(&reader, 2);
    absent->stopped_ms = gs_read_uint(&reader);
    const struct gs_slice keys = gs_read_bin(&reader, sizeof absent->keys);
    if (reader.error == 0 && keys.length > 0) {
        memcpy(absent->keys, keys.bytes, keys.length);
        absent->count = (uint32_t)(keys.length / sizeof absent->keys[0]);
    }
}

bool gs_absent_has(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_absent *absent = core->absent;
    bool is_recent = core->now_ms < absent->stopped_ms + RECENT_MS && absent->stopped_ms < core->now_ms + RECENT_MS;
    for (uint32_t i = 0; is_recent && core->start->is_witnessed && i < absent->count; i++) {
        if (memcmp(&absent->keys[i], key, sizeof *key) == 0) {
            return true;
        }
    }
    return false;
}
