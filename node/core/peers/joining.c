#include "node/core/peers/joining.h"

#include "node/core/closing/suspension.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/keepers_view.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <globalstate/json.h>

#include <string.h>

bool gs_joining_has_written(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (memcmp(&origin->key, key, sizeof *key) == 0 && gs_vector_seq(&core->origins.applied, &origin->origin) > 0) {
            return true;
        }
    }
    return false;
}

static bool is_established(const struct gs_core *core, const gs_public_key *key) {
    struct gs_buffer value = {0};
    char id[GS_MEMBER_ID_SIZE];
    const struct gs_cell *cell =
        gs_cell_find(core, gs_slice_make(GS_MEMBER_TYPE, strlen(GS_MEMBER_TYPE)), gs_member_id(key, id));
    const bool is_read = cell != NULL && gs_aggregate_write_value(cell->aggregate, &value) == 0;
    const struct gs_slice all = gs_slice_make(value.bytes, value.length);
    const bool found =
        is_read && (gs_map_get(all, GS_KEEPERS_FIELD).length > 0 || gs_map_get(all, GS_ESTABLISHED_FIELD).length > 0);
    gs_buffer_close(&value);
    return found;
}

bool gs_joining_is_pending(const struct gs_core *core, const gs_public_key *key) {
    return !gs_joining_has_written(core, key) && is_established(core, &core->config.keys.public_key);
}

bool gs_joining_counts(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    return gs_stable_counts(core, trusted) && !gs_joining_is_pending(core, &trusted->key);
}

static bool is_unseen(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    return gs_stable_counts(core, trusted) && !gs_joining_has_written(core, &trusted->key);
}

bool gs_joining_has_others(const struct gs_core *core) {
    bool has_others = false;
    for (uint32_t i = 0; i < core->config.trust->count && !has_others; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        has_others = gs_stable_counts(core, trusted) && gs_joining_has_written(core, &trusted->key);
    }
    return has_others;
}

const char *gs_joining_find_awaited(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        if (is_unseen(core, &core->config.trust->entries[i])) {
            return is_established(core, &core->config.keys.public_key) ? NULL : core->config.trust->entries[i].region;
        }
    }
    return NULL;
}

/* The numbers of this node and the other members. The last two count only members without events. */
struct census {
    uint32_t all, written, arriving, suspect;
};

static struct census take_census(const struct gs_core *core) {
    struct census census = {.all = 1, .written = 1};
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        const uint32_t counts = gs_stable_counts(core, trusted) ? 1 : 0;
        census.all += counts;
        if (!is_unseen(core, trusted)) {
            census.written += counts;
            continue;
        }
        const struct gs_member_entry *member = gs_members_find(core, &trusted->key);
        const struct gs_peer_state *link = gs_members_link(core, &trusted->key);
        census.arriving += link != NULL && core->mono_ms - link->up_mono_ms < GS_JOINING_ARRIVAL_MS ? 1 : 0;
        census.suspect += member != NULL && member->may_have_events ? 1 : 0;
    }
    return census;
}

/* Regions that start together agree once, and not first as a majority. */
bool gs_joining_has_majority(const struct gs_core *core) {
    const struct census census = take_census(core);
    return 2 * census.written > census.all && census.arriving == 0 && census.suspect == 0 &&
           !gs_numbered_has_more_events(core);
}

bool gs_joining_is_arriving(const struct gs_core *core) {
    const struct census census = take_census(core);
    return census.arriving > 0 && 2 * (census.written + census.arriving) > census.all;
}

void gs_joining_note_vector(struct gs_core *core, const struct gs_peer_state *peer) {
    struct gs_member_entry *member = gs_members_find(core, &peer->key);
    if (member != NULL) {
        member->may_have_events = !gs_vector_covers(&core->origins.applied, &peer->told);
    }
}

bool gs_joining_must_establish(const struct gs_core *core, bool is_alone) {
    const gs_public_key *own = &core->config.keys.public_key;
    const bool is_new = !gs_joining_has_written(core, own);
    bool may = is_alone;
    for (uint32_t i = 0; is_new && !may && i < core->config.trust->count; i++) {
        may = is_established(core, &core->config.trust->entries[i].key);
    }
    return may && !is_established(core, own);
}

bool gs_joining_must_wait(const struct gs_core *core) {
    const gs_public_key *own = &core->config.keys.public_key;
    if (!core->mode.catching_up) {
        return false;
    }
    /* The heir of a suspended region creates the region's share of homes until the first event of its next origin. */
    return !gs_joining_has_written(core, own) ||
           ((core->config.suspend_after_ms > 0 || gs_suspension_holds(core, own)) &&
            gs_vector_seq(&core->origins.applied, &core->origins.self->origin) == 0);
}
