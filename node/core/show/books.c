#include "node/core/show/books.h"

#include "node/core/closing/closing.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"
#include "node/core/show/show.h"
#include "node/core/state/erasure.h"
#include "node/core/state/foreign.h"
#include "node/core/state/ledger.h"
#include "node/model/render/render.h"

#include <globalstate/json_document.h>

#include <string.h>

uint64_t gs_core_conflicts_recorded(const struct gs_core *core) {
    return gs_ledger_recorded_count(core);
}

void gs_core_write_conflicts(const struct gs_core *core, uint64_t after, uint32_t max, struct gs_buffer *out,
                             uint64_t *ret_last) {
    const struct gs_ledger_entry *entry = gs_ledger_newest(core);
    uint64_t last = after;
    uint32_t count = 0;
    struct gs_arena arena = {0};
    struct gs_report report = {.core = core, .arena = &arena};
    struct gs_conflicts_result page = {0};
    gs_ledger_report_names(&report, &page);
    while (entry != NULL && entry->number > after && entry->older != NULL && entry->older->number > after) {
        entry = entry->older;
    }
    gs_json_array(out, NULL);
    for (; entry != NULL && entry->number > after && entry->group <= core->log.stored_group && count < max;
         entry = entry->newer) {
        count++;
        if (gs_erasure_has(core, entry->type, entry->id) || gs_core_is_foreign(core, entry->type, entry->id)) {
            last = entry->number;
            continue;
        }
        const struct gs_conflict_item item = gs_ledger_report_entry(&report, entry);
        gs_render_conflict(&item, &page, out);
        last = entry->number;
    }
    gs_json_end_array(out);
    gs_arena_close(&arena);
    *ret_last = last;
}

static void write_head(const struct gs_core *core, const gs_public_key *key, struct gs_buffer *out) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (origin->is_latest && memcmp(&origin->key, key, sizeof *key) == 0) {
            gs_json_object(out, "head");
            gs_json_hex(out, "origin", origin->origin.bytes, GS_ORIGIN_SIZE);
            gs_json_uint(out, "seq", gs_vector_seq(&core->log.stored, &origin->origin));
            gs_json_end_object(out);
            return;
        }
    }
    gs_json_null(out, "head");
}

static void write_last_seen(const struct gs_core *core, const gs_public_key *key, struct gs_buffer *out) {
    const struct gs_peer_state *peer = gs_members_link(core, key);
    if (peer == NULL) {
        gs_json_null(out, "lastSeenMs");
        return;
    }
    uint64_t ago = core->mono_ms - peer->heard_mono_ms;
    gs_json_uint(out, "lastSeenMs", core->now_ms > ago ? core->now_ms - ago : 0);
}

void gs_core_write_peers(const struct gs_core *core, struct gs_buffer *out) {
    struct gs_arena arena = {0};
    struct gs_report report = {.core = core, .arena = &arena};
    gs_json_array(out, NULL);
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (trusted->revoked || gs_closing_is_succeeded(core, &trusted->key) ||
            memcmp(&trusted->key, &core->config.keys.public_key, sizeof trusted->key) == 0) {
            continue;
        }
        gs_json_object(out, NULL);
        gs_json_hex(out, "key", trusted->key.bytes, sizeof trusted->key.bytes);
        write_last_seen(core, &trusted->key, out);
        write_head(core, &trusted->key, out);
        const struct gs_peer_report peer = gs_status_report_peer(&report, trusted);
        gs_json_name(out, "peer");
        gs_render_peer(&peer, out);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    gs_arena_close(&arena);
}
