#include "node/core/peers/keepers.h"

#include "node/core/closing/closing.h"
#include "node/core/closing/confirm.h"
#include "node/core/drain/drain.h"
#include "node/core/home/home.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/keepers_view.h"
#include "node/core/peers/members.h"
#include "node/core/peers/private.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/volatile/volatile.h"

#include <globalstate/json.h>

#include <sodium.h>
#include <stdio.h>
#include <string.h>

static struct gs_keepers_declaration read_declared(struct gs_slice value) {
    struct gs_keepers_declaration declared = {0};
    struct gs_reader reader;
    if (value.length == 0 || gs_value_kind(value) != GS_KIND_ARRAY) {
        return declared;
    }
    gs_reader_init(&reader, value.bytes, value.length);
    gs_read_array_exact(&reader, 2);
    uint64_t number = gs_read_uint(&reader);
    struct gs_slice set = gs_read_str(&reader, GS_KEEPERS_SET_TEXT_SIZE);
    if (reader.error == 0 && set.length == GS_KEEPERS_SET_TEXT_SIZE - 1) {
        declared.number = number;
        memcpy(declared.set, set.bytes, set.length);
    }
    return declared;
}

struct gs_keepers_declaration gs_keepers_find_declared(const struct gs_core *core, const gs_public_key *key) {
    struct gs_buffer value = {0};
    const struct gs_keepers_declaration declared = read_declared(gs_member_field(core, key, GS_KEEPERS_FIELD, &value));
    gs_buffer_close(&value);
    return declared;
}

/* Returns the key's latest origin that has an applied event, or NULL. */
static const struct gs_origin_state *find_present(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_origin_state *present = NULL;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        bool same = memcmp(&origin->key, key, sizeof *key) == 0;
        present = same && gs_registry_is_present(core, origin) ? origin : present;
    }
    return present;
}

static bool is_member(const struct gs_keepers_view *view, const struct gs_origin_state *origin) {
    bool found = false;
    for (uint32_t i = 0; i < view->count && !found; i++) {
        found = view->members[i] == origin;
    }
    return found;
}

static void name_rule(const struct gs_buffer *origins, bool follows, char ret_set[GS_KEEPERS_SET_TEXT_SIZE]) {
    uint8_t hash[GS_KEEPERS_SET_SIZE];
    gs_hash16(follows ? "gs-members-v2" : "gs-members-v1", origins->bytes, origins->length, "", 0, hash);
    sodium_bin2hex(ret_set, GS_KEEPERS_SET_TEXT_SIZE, hash, sizeof hash);
}

/* True if all members have declared the fixed rule, as in a store of release 0.2, and one is unreachable. A new
 * declaration would then end the agreement until that member returns. */
static bool must_stay_fixed(const struct gs_core *core, const struct gs_keepers_view *view,
                            const struct gs_buffer *origins) {
    char fixed[GS_KEEPERS_SET_TEXT_SIZE];
    bool stays = gs_closing_find_unlinked(core) != NULL;
    if (stays) {
        name_rule(origins, false, fixed);
    }
    for (uint32_t i = 0; stays && i < view->count; i++) {
        stays = strcmp(gs_keepers_find_declared(core, &view->members[i]->key).set, fixed) == 0;
    }
    return stays;
}

/* Names the members in the order of their origins, which is that of the registry. */
static void name_set(const struct gs_core *core, struct gs_keepers_view *view) {
    struct gs_buffer all = {0};
    struct gs_keepers_view named = {.count = view->count};
    for (uint32_t i = 0; i < view->count; i++) {
        named.members[i] = gs_confirm_first_of(core, view->members[i]);
    }
    for (uint32_t i = 0; i < core->origins.count; i++) {
        if (is_member(&named, core->origins.list[i])) {
            gs_buffer_append(&all, core->origins.list[i]->origin.bytes, GS_ORIGIN_SIZE);
        }
    }
    view->follows = !must_stay_fixed(core, view, &all);
    name_rule(&all, view->follows, view->set);
    gs_buffer_close(&all);
}

static bool list_members(const struct gs_core *core, struct gs_keepers_view *view, struct gs_keeper *keeper) {
    view->count = 0;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        bool ours = memcmp(&trusted->key, &core->config.keys.public_key, sizeof trusted->key) == 0;
        if (!ours && !gs_joining_counts(core, trusted)) {
            continue;
        }
        const struct gs_origin_state *origin = ours ? core->origins.self : find_present(core, &trusted->key);
        if (origin == NULL && !gs_joining_has_written(core, &trusted->key) && gs_joining_has_majority(core)) {
            continue;
        }
        if (origin == NULL || view->count == GS_MEMBERS_MAX) {
            keeper->soon = gs_relay_reaches(core, &trusted->key) || gs_joining_is_arriving(core);
            snprintf(keeper->why, sizeof keeper->why, "region %s has not written any event yet", trusted->region);
            keeper->awaited = trusted->region;
            return false;
        }
        view->members[view->count++] = origin;
    }
    return view->count > 0;
}

bool gs_keepers_read_view(const struct gs_core *core, struct gs_keepers_view *view, struct gs_keeper *keeper) {
    if (!list_members(core, view, keeper)) {
        return false;
    }
    name_set(core, view);
    return true;
}

bool gs_keepers_all_declared(const struct gs_core *core, const struct gs_keepers_view *view, struct gs_keeper *keeper) {
    struct gs_keepers_declaration ours = gs_keepers_find_declared(core, &core->config.keys.public_key);
    bool all = true;
    for (uint32_t i = 0; i < view->count; i++) {
        const struct gs_origin_state *member = view->members[i];
        struct gs_keepers_declaration declared = gs_keepers_find_declared(core, &member->key);
        if (member->closed != 0 ||
            (declared.number > 0 && declared.number == ours.number && strcmp(declared.set, view->set) == 0)) {
            continue;
        }
        all = false;
        if (member != core->origins.self && !gs_relay_reaches(core, &member->key)) {
            keeper->soon = false;
        }
        snprintf(keeper->why, sizeof keeper->why, "region %s has not yet confirmed the cluster membership",
                 member->region);
        keeper->awaited = member->region;
    }
    return all;
}

bool gs_keepers_all_closed(const struct gs_core *core, const struct gs_keepers_view *view, struct gs_keeper *keeper) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (gs_vector_seq(&core->origins.applied, &origin->origin) > 0 && origin->closed == 0 &&
            !is_member(view, origin)) {
            const char *awaited = gs_closing_find_unlinked(core);
            snprintf(keeper->why, sizeof keeper->why, "an earlier incarnation of region %s is not closed yet%s%s",
                     origin->region, awaited != NULL ? "; that needs region " : "", awaited != NULL ? awaited : "");
            keeper->soon = false;
            return false;
        }
    }
    return true;
}

/* The rendezvous hashes of keys for one aggregate. */
struct contest {
    uint8_t name[GS_KEEPERS_SET_SIZE];
    uint8_t greatest[GS_KEEPERS_SET_SIZE];
};

static struct contest begin_contest(struct gs_slice type, struct gs_slice id) {
    struct contest contest = {0};
    gs_hash16("gs-keeper-v1", type.bytes, type.length, id.bytes, id.length, contest.name);
    return contest;
}

/* True if the key's hash is the greatest so far. */
static bool leads(struct contest *contest, const gs_public_key *key) {
    uint8_t hash[GS_KEEPERS_SET_SIZE];
    gs_hash16("gs-keeper-v1", key->bytes, GS_PUBLIC_KEY_SIZE, contest->name, sizeof contest->name, hash);
    if (memcmp(hash, contest->greatest, sizeof hash) < 0) {
        return false;
    }
    memcpy(contest->greatest, hash, sizeof hash);
    return true;
}

static const struct gs_origin_state *pick(const struct gs_keepers_view *view, struct gs_slice type,
                                          struct gs_slice id) {
    const struct gs_origin_state *keeper = NULL;
    struct contest contest = begin_contest(type, id);
    for (uint32_t i = 0; i < view->count; i++) {
        keeper = leads(&contest, &view->members[i]->key) ? view->members[i] : keeper;
    }
    return keeper;
}

void gs_keepers_note_agreement(struct gs_core *core, const struct gs_keepers_view *view) {
    struct gs_keepers_standing *standing = &core->keepers->standing;
    standing->self = core->origins.self;
    standing->follows = view->follows;
    standing->agreed_count = standing->count = view->count;
    memcpy(standing->origins, view->members, view->count * sizeof(const struct gs_origin_state *));
}

void gs_keepers_note_declaration(struct gs_core *core, const struct gs_keepers_view *view) {
    struct gs_keepers_standing *standing = &core->keepers->standing;
    if (standing->follows != view->follows || standing->count + view->count > GS_MEMBERS_MAX) {
        standing->self = NULL;
    }
    for (uint32_t i = 0; standing->self != NULL && i < view->count; i++) {
        uint32_t at = 0;
        while (at < standing->count && standing->origins[at] != view->members[i]) {
            at++;
        }
        standing->origins[at] = view->members[i];
        standing->count += at == standing->count ? 1 : 0;
    }
}

/* True if this node took part in an agreement, and the rule for drawing has not changed since. */
static bool has_standing(const struct gs_core *core, bool follows) {
    const struct gs_keepers_standing *standing = &core->keepers->standing;
    return standing->self != NULL && standing->self == core->origins.self && standing->follows == follows;
}

/* True if `keeper` was the aggregate's keeper in the last agreement, and in every set that this node has declared
 * since. A later origin of the same key wins the tie, and so ends that. */
static bool has_stayed(const struct gs_core *core, const struct gs_origin_state *keeper, struct gs_slice type,
                       struct gs_slice id) {
    const struct gs_keepers_standing *standing = &core->keepers->standing;
    struct contest contest = begin_contest(type, id);
    bool stayed = false;
    for (uint32_t i = 0; i < standing->count; i++) {
        if (leads(&contest, &standing->origins[i]->key)) {
            stayed = i < standing->agreed_count && standing->origins[i] == keeper;
        }
    }
    return stayed;
}

bool gs_keeper_is_own_key(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    struct contest contest = begin_contest(type, id);
    bool ours = leads(&contest, &core->config.keys.public_key);
    for (uint32_t i = 0; ours && i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        ours = !gs_stable_counts(core, trusted) || !leads(&contest, &trusted->key);
    }
    const struct gs_keepers_standing *standing = &core->keepers->standing;
    for (uint32_t i = 0; ours && standing->self != NULL && i < standing->count; i++) {
        const gs_public_key *key = &standing->origins[i]->key; /* it may have ended since */
        ours = memcmp(key, &core->config.keys.public_key, sizeof *key) == 0 || !leads(&contest, key);
    }
    return ours;
}

/* Fills in all of `*ret_keeper` except `origin` and `draws`. False if there is no view. */
static bool find_agreement(const struct gs_core *core, struct gs_keepers_view *view, struct gs_keeper *ret_keeper) {
    *ret_keeper = (struct gs_keeper){.soon = true};
    if (!gs_keepers_read_view(core, view, ret_keeper)) {
        return false;
    }
    ret_keeper->follows = view->follows;
    ret_keeper->is_agreed =
        gs_keepers_all_closed(core, view, ret_keeper) && gs_keepers_all_declared(core, view, ret_keeper);
    return true;
}

bool gs_keepers_are_agreed(const struct gs_core *core) {
    struct gs_keepers_view view;
    struct gs_keeper keeper;
    return gs_keepers_is_alone(core) || (find_agreement(core, &view, &keeper) && keeper.is_agreed);
}

bool gs_keepers_can_begin(const struct gs_core *core, struct gs_keeper *ret_keeper) {
    struct gs_keepers_view view;
    *ret_keeper = (struct gs_keeper){0};
    return gs_joining_find_awaited(core) == NULL ||
           (list_members(core, &view, ret_keeper) && gs_keepers_all_closed(core, &view, ret_keeper));
}

bool gs_keepers_is_alone(const struct gs_core *core) {
    bool alone = true;
    for (uint32_t i = 0; alone && i < core->config.trust->count; i++) {
        alone = !gs_stable_counts(core, &core->config.trust->entries[i]);
    }
    return alone;
}

void gs_keeper_find_designated(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                               struct gs_keeper *keeper) {
    struct gs_keepers_view view;
    if (keeper->is_agreed ? list_members(core, &view, keeper) : find_agreement(core, &view, keeper)) {
        const struct gs_origin_state *picked = pick(&view, type, id);
        keeper->origin = gs_drain_actor(core, picked);
        keeper->draws =
            keeper->is_agreed || (has_standing(core, keeper->follows) && has_stayed(core, picked, type, id));
    }
}

void gs_keeper_find(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                    struct gs_keeper *ret_keeper) {
    const struct gs_origin_state *holder = NULL;
    *ret_keeper = (struct gs_keeper){0};
    gs_keeper_find_designated(core, type, id, ret_keeper);
    int error = ret_keeper->follows ? gs_home_read_holder(core, type, id, &holder) : 0;
    if (error != 0) {
        *ret_keeper = (struct gs_keeper){.follows = true, .soon = error == GS_EBUSY};
        snprintf(ret_keeper->why, sizeof ret_keeper->why, "this region cannot determine which region decides on them");
    } else if (holder != NULL) {
        ret_keeper->origin = holder;
        ret_keeper->draws =
            ret_keeper->is_agreed || (has_standing(core, true) && gs_registry_is_present(core, holder) &&
                                      !gs_closing_is_ended(core, &holder->key));
    }
}

bool gs_keeper_is_self(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    struct gs_keeper keeper;
    if (gs_volatile_ttl_ms(core, type) > 0) {
        return true; /* the writer holds all rights */
    }
    if (core->origins.self == NULL || gs_closing_has_ended_self(core) || core->mode.retired) {
        return false;
    }
    gs_keeper_find(core, type, id, &keeper);
    return keeper.draws && keeper.origin == core->origins.self;
}

void gs_keepers_want(struct gs_core *core) {
    core->keepers->look_mono_ms = core->keepers->wanted ? core->keepers->look_mono_ms : 0;
    core->keepers->wanted = true;
}

void gs_keepers_notice(struct gs_core *core, const struct gs_cell *cell, const struct gs_delta *delta) {
    bool granted = false;
    for (uint32_t i = 0; i < delta->count && !core->keepers->wanted; i++) {
        granted = granted || delta->changes[i].kind == GS_OP_GRANT_ONCE;
    }
    core->keepers->wanted = core->keepers->wanted || granted;
    if (granted || gs_slice_compare(gs_cell_type(cell), gs_slice_make(GS_MEMBER_TYPE, strlen(GS_MEMBER_TYPE))) == 0) {
        core->keepers->look_mono_ms = 0;
    }
}
