#include "node/core/peers/keepers.h"

#include "node/core/closing/closing.h"
#include "node/core/closing/confirm.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/volatile/volatile.h"
#include "node/core/write/write.h"

#include <globalstate/json.h>

#include <sodium.h>
#include <stdio.h>
#include <string.h>

enum { KEY_TEXT_SIZE = 2 * GS_PUBLIC_KEY_SIZE + 1, SET_SIZE = 16, SET_TEXT_SIZE = 2 * SET_SIZE + 1 };

static const char sees[] = "sees";

/* The members as this node sees them. */
struct view {
    uint32_t count;
    const struct gs_origin_state *members[GS_MEMBERS_MAX];
    char set[SET_TEXT_SIZE]; /* names them all */
};

/* [number, set]; number 0: nothing was declared. */
struct declared {
    uint64_t number;
    char set[SET_TEXT_SIZE];
};

static struct gs_slice name_member(const gs_public_key *key, char ret_id[KEY_TEXT_SIZE]) {
    sodium_bin2hex(ret_id, KEY_TEXT_SIZE, key->bytes, GS_PUBLIC_KEY_SIZE);
    return gs_slice_make(ret_id, KEY_TEXT_SIZE - 1);
}

static struct declared read_declared(struct gs_slice value) {
    struct declared declared = {0};
    struct gs_reader reader;
    if (value.length == 0 || gs_value_kind(value) != GS_KIND_ARRAY) {
        return declared;
    }
    gs_reader_init(&reader, value.bytes, value.length);
    gs_read_array_exact(&reader, 2);
    uint64_t number = gs_read_uint(&reader);
    struct gs_slice set = gs_read_str(&reader, SET_TEXT_SIZE);
    if (reader.error == 0 && set.length == SET_TEXT_SIZE - 1) {
        declared.number = number;
        memcpy(declared.set, set.bytes, set.length);
    }
    return declared;
}

static struct declared find_declared(const struct gs_core *core, const gs_public_key *key) {
    struct declared declared = {0};
    struct gs_buffer value = {0};
    char id[KEY_TEXT_SIZE];
    const struct gs_cell *cell =
        gs_cell_find(core, gs_slice_make(GS_MEMBER_TYPE, strlen(GS_MEMBER_TYPE)), name_member(key, id));
    if (cell != NULL && gs_aggregate_write_value(cell->aggregate, &value) == 0) {
        declared = read_declared(gs_map_get(gs_slice_make(value.bytes, value.length), sees));
    }
    gs_buffer_close(&value);
    return declared;
}

/* The present origin of a key, of which something is applied here; NULL: none is. */
static const struct gs_origin_state *find_present(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_origin_state *present = NULL;
    for (uint32_t i = 0; i < core->origin_count; i++) {
        const struct gs_origin_state *origin = core->origins[i];
        bool same = memcmp(&origin->key, key, sizeof *key) == 0;
        present = same && gs_registry_is_present(core, origin) ? origin : present;
    }
    return present;
}

static bool is_member(const struct view *view, const struct gs_origin_state *origin) {
    bool found = false;
    for (uint32_t i = 0; i < view->count && !found; i++) {
        found = view->members[i] == origin;
    }
    return found;
}

/* Names the members in the order of their origins, which is that of the registry. False when out of memory. */
static bool name_set(const struct gs_core *core, struct view *view) {
    uint8_t hash[SET_SIZE];
    struct gs_buffer all = {0};
    struct view named = {.count = view->count};
    for (uint32_t i = 0; i < view->count; i++) {
        named.members[i] = gs_confirm_first_of(core, view->members[i]);
    }
    for (uint32_t i = 0; i < core->origin_count; i++) {
        if (is_member(&named, core->origins[i])) {
            gs_buffer_append(&all, core->origins[i]->origin.bytes, GS_ORIGIN_SIZE);
        }
    }
    gs_hash16("gs-members-v1", all.bytes, all.length, "", 0, hash);
    sodium_bin2hex(view->set, SET_TEXT_SIZE, hash, sizeof hash);
    bool complete = all.failed == 0;
    gs_buffer_close(&all);
    return complete;
}

/* False, and why, if a member has not been heard of. */
static bool read_view(const struct gs_core *core, struct view *view, struct gs_keeper *keeper) {
    view->count = 0;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        bool ours = memcmp(&trusted->key, &core->config.keys.public_key, sizeof trusted->key) == 0;
        if (!ours && !gs_stable_counts(core, trusted)) {
            continue;
        }
        const struct gs_origin_state *origin = ours ? core->self : find_present(core, &trusted->key);
        if (origin == NULL || view->count == GS_MEMBERS_MAX) {
            keeper->soon = gs_detector_hears(core, gs_members_link(core, &trusted->key));
            snprintf(keeper->why, sizeof keeper->why, "region %s has not written any event yet", trusted->region);
            return false;
        }
        view->members[view->count++] = origin;
    }
    return view->count > 0 && name_set(core, view);
}

/* Condition 1 of the header. Ours is the number that all must have. */
static bool all_declared(const struct gs_core *core, const struct view *view, struct gs_keeper *keeper) {
    struct declared ours = find_declared(core, &core->config.keys.public_key);
    bool all = true;
    for (uint32_t i = 0; i < view->count; i++) {
        const struct gs_origin_state *member = view->members[i];
        struct declared declared = find_declared(core, &member->key);
        if (declared.number > 0 && declared.number == ours.number && strcmp(declared.set, view->set) == 0) {
            continue;
        }
        all = false;
        if (member != core->self && !gs_detector_hears(core, gs_members_link(core, &member->key))) {
            keeper->soon = false;
        }
        snprintf(keeper->why, sizeof keeper->why, "region %s has not yet confirmed the cluster membership",
                 member->region);
    }
    return all;
}

/* Condition 2. */
static bool all_closed(const struct gs_core *core, const struct view *view, struct gs_keeper *keeper) {
    for (uint32_t i = 0; i < core->origin_count; i++) {
        const struct gs_origin_state *origin = core->origins[i];
        if (gs_vector_seq(&core->applied, &origin->origin) > 0 && origin->closed == 0 && !is_member(view, origin)) {
            snprintf(keeper->why, sizeof keeper->why, "an earlier incarnation of region %s is not closed yet",
                     origin->region);
            keeper->soon = false;
            return false;
        }
    }
    return true;
}

static const struct gs_origin_state *pick(const struct view *view, struct gs_slice type, struct gs_slice id) {
    const struct gs_origin_state *keeper = NULL;
    uint8_t name[SET_SIZE];
    uint8_t greatest[SET_SIZE];
    gs_hash16("gs-keeper-v1", type.bytes, type.length, id.bytes, id.length, name);
    for (uint32_t i = 0; i < view->count; i++) {
        uint8_t hash[SET_SIZE];
        gs_hash16("gs-keeper-v1", view->members[i]->key.bytes, GS_PUBLIC_KEY_SIZE, name, sizeof name, hash);
        if (keeper == NULL || memcmp(hash, greatest, sizeof hash) > 0) {
            keeper = view->members[i];
            memcpy(greatest, hash, sizeof hash);
        }
    }
    return keeper;
}

void gs_keeper_find(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                    struct gs_keeper *ret_keeper) {
    struct view view;
    *ret_keeper = (struct gs_keeper){.soon = true};
    if (!gs_forms_may_write(core, GS_FORM_GRANTS)) {
        const char *region = gs_forms_who_lacks(core, GS_FORM_GRANTS);
        ret_keeper->soon = false;
        snprintf(ret_keeper->why, sizeof ret_keeper->why, "region %s has not yet declared the required feature level",
                 region != NULL ? region : "this");
        return;
    }
    if (read_view(core, &view, ret_keeper)) {
        ret_keeper->origin = pick(&view, type, id);
        ret_keeper->draws = all_closed(core, &view, ret_keeper) && all_declared(core, &view, ret_keeper);
    }
}

void gs_keeper_find_next(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                         struct gs_keeper *keeper) {
    struct view view;
    if (keeper->draws && read_view(core, &view, keeper)) {
        keeper->origin = pick(&view, type, id);
    } else {
        gs_keeper_find(core, type, id, keeper);
    }
}

bool gs_keeper_is_self(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    struct gs_keeper keeper;
    if (gs_volatile_ttl_ms(core, type) > 0) {
        return true; /* whoever writes has all that there is */
    }
    if (core->self == NULL || core->closings.self_ended || core->retired) {
        return false;
    }
    gs_keeper_find(core, type, id, &keeper);
    return keeper.draws && keeper.origin == core->self;
}

void gs_keepers_notice(struct gs_core *core, const struct gs_cell *cell, const struct gs_delta *delta) {
    bool granted = false;
    for (uint32_t i = 0; i < delta->count && !core->keepers.wanted; i++) {
        granted = granted || delta->changes[i].kind == GS_OP_GRANT_ONCE;
    }
    core->keepers.wanted = core->keepers.wanted || granted;
    if (granted || gs_slice_compare(gs_cell_type(cell), gs_slice_make(GS_MEMBER_TYPE, strlen(GS_MEMBER_TYPE))) == 0) {
        core->keepers.look_mono_ms = 0;
    }
}

static int declare(struct gs_core *core, const struct view *view, uint64_t number) {
    static const char type[] = "gs.member.sees";
    const struct gs_slice path = gs_slice_make(sees, strlen(sees));
    struct gs_buffer value = {0};
    char id[KEY_TEXT_SIZE];
    gs_write_array(&value, 2);
    gs_write_uint(&value, number);
    gs_write_str(&value, view->set, strlen(view->set));
    const struct gs_op op = {
        .kind = GS_OP_SET, .path = {.depth = 1, .names = &path}, .value = gs_slice_make(value.bytes, value.length)};
    struct gs_write_change change = {.aggregate_type = gs_slice_make(GS_MEMBER_TYPE, strlen(GS_MEMBER_TYPE)),
                                     .aggregate_id = name_member(&core->config.keys.public_key, id),
                                     .kind = GS_WRITE_OPS,
                                     .ops = &op,
                                     .op_count = 1};
    struct gs_write write = {
        .event_type = gs_slice_make(type, sizeof type - 1), .internal = true, .change_count = 1, .changes = &change};
    int error = value.failed != 0 ? GS_ENOMEM : gs_write_own(core, &write);
    gs_buffer_close(&value);
    return error == GS_EBUSY || error == GS_EINVAL ? 0 : error; /* another time */
}

/* Declares the set that we see under the greatest number that somebody has given it; one that nobody has, or whose
 * numbers are not above ours, under a new one. */
static int declare_unless_current(struct gs_core *core, const struct view *view) {
    struct declared ours = find_declared(core, &core->config.keys.public_key);
    uint64_t greatest = ours.number;
    uint64_t same = 0;
    for (uint32_t i = 0; i < view->count; i++) {
        struct declared declared = find_declared(core, &view->members[i]->key);
        bool is_same = view->members[i] != core->self && strcmp(declared.set, view->set) == 0;
        greatest = declared.number > greatest ? declared.number : greatest;
        same = is_same && declared.number > same ? declared.number : same;
    }
    if (same > ours.number) {
        return declare(core, view, same);
    }
    return ours.number > 0 && strcmp(ours.set, view->set) == 0 ? 0 : declare(core, view, greatest + 1);
}

/* A node that joins, or has begun with kept states, has not seen the grants, but that others have declared. */
static bool has_anybody_declared(const struct gs_core *core) {
    bool any = false;
    for (uint32_t i = 0; i < core->config.trust->count && !any; i++) {
        any = find_declared(core, &core->config.trust->entries[i].key).number > 0;
    }
    return any;
}

int gs_keepers_tick(struct gs_core *core) {
    struct gs_keepers *keepers = &core->keepers;
    struct gs_keeper keeper = {.soon = true};
    struct view view;
    if (core->mono_ms < keepers->look_mono_ms || core->self == NULL || core->waiting_for_peers || core->store_away ||
        core->closings.self_ended || core->retired || core->must_reload || core->halted || core->bootstrap.active) {
        return 0;
    }
    keepers->look_mono_ms = core->mono_ms + GS_KEEPERS_LOOK_MS;
    keepers->wanted = keepers->wanted || has_anybody_declared(core);
    if (!keepers->wanted || !gs_forms_may_write(core, GS_FORM_GRANTS) || !read_view(core, &view, &keeper)) {
        return 0;
    }
    bool closed = all_closed(core, &view, &keeper);
    /* A new declaration is of no use before the closing, and would end the agreement that a confirmed one keeps. */
    int error = closed || gs_closing_find_unlinked(core) == NULL ? declare_unless_current(core, &view) : 0;
    bool all = error == 0 && closed && all_declared(core, &view, &keeper);
    uint64_t agreed = all ? find_declared(core, &core->config.keys.public_key).number : 0;
    if (agreed > 0 && agreed != keepers->agreed) {
        core->spend_again = core->spend_again || keepers->left; /* it may be ours to draw now */
        keepers->left = false;
        core->waits.news = true;
    }
    keepers->agreed = agreed;
    return error;
}
