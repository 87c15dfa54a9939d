/* A region is retired for good: an operator's decision, an event of this node on gs.member/KEY for each of the region's
 * keys. Its heir closes the region's origins and takes over their rights; it stops counting as a member. There is no
 * way back: a region that returns does so with a new key. */
#include "node/core/closing/retire.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/private.h"
#include "node/core/drain/drain.h"
#include "node/core/exchange/update.h"
#include "node/core/identity/catch_up.h"
#include "node/core/log/group.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"
#include "node/core/state/expiry_acks.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"

#include <sodium.h>
#include <string.h>

enum { KEYS_MAX = 16, KEY_TEXT_SIZE = 2 * GS_PUBLIC_KEY_SIZE + 1 };

struct retiring {
    struct gs_write_change changes[KEYS_MAX];
    struct gs_op ops[KEYS_MAX][2];
    char ids[KEYS_MAX][KEY_TEXT_SIZE];
    struct gs_slice paths[2];
    uint32_t count;
};

static bool is_named(const struct gs_trust_entry *entry, struct gs_slice region) {
    return strlen(entry->region) == region.length && memcmp(entry->region, region.bytes, region.length) == 0;
}

/* The key by which the region counts, or NULL. */
static const struct gs_trust_entry *find_live(const struct gs_core *core, struct gs_slice region) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *entry = &core->config.trust->entries[i];
        if (is_named(entry, region) && !entry->revoked && !gs_closing_is_ended(core, &entry->key)) {
            return entry;
        }
    }
    return NULL;
}

/* True if a retirement of the key names an heir that can still close its origins. `leaving` is about to be retired. */
static bool has_heir(const struct gs_core *core, const gs_public_key *key, struct gs_slice leaving) {
    for (uint32_t i = 0; i < core->closings->retired_count; i++) {
        const struct gs_retired *retired = &core->closings->retired[i];
        const struct gs_trust_entry *heir = gs_trust_find_key(core->config.trust, &retired->heir);
        if (memcmp(&retired->key, key, sizeof *key) == 0 && heir != NULL && !heir->revoked &&
            !gs_closing_is_ended(core, &heir->key) && !is_named(heir, leaving)) {
            return true;
        }
    }
    return false;
}

/* True if retiring `region` must name an heir for the key. A revoked key needs one for what it has written, and a
 * retired key needs a new one if its heir has ended before closing its origins. */
static bool needs_heir(const struct gs_core *core, const struct gs_trust_entry *entry, struct gs_slice region) {
    const bool is_over = gs_closing_is_over(core, &entry->key);
    if (gs_closing_is_retired(core, &entry->key)) {
        return !is_over && !has_heir(core, &entry->key, region);
    }
    return is_named(entry, region) && !gs_key_is_own(core, &entry->key) &&
           (!entry->revoked || (!is_over && gs_joining_has_written(core, &entry->key)));
}

/* A region that is merely connected or fenced may still write, and its link can fail before those writes arrive. */
static bool has_sent_all_writes(const struct gs_core *core, const struct gs_trust_entry *member) {
    return gs_drain_of_region(core, member->region) != NULL && !gs_expiry_member_is_merging(core, &member->key);
}

static int refuse(struct gs_command *command, int code, const char *field, struct gs_slice region, const char *why) {
    int length = region.length < 64 ? (int)region.length : 64;
    const char *name = (const char *)region.bytes;
    return gs_problem_set(&command->result.retire.problem, code, field, "\"%.*s\" %s", length, name, why);
}

static int check(const struct gs_core *core, struct gs_command *command, const struct gs_trust_entry **ret_heir) {
    struct gs_slice region = command->request.retire.region;
    struct gs_slice heir = command->request.retire.heir;
    const struct gs_trust_entry *own = gs_trust_find_key(core->config.trust, &core->config.keys.public_key);
    bool known = false;
    bool is_open = false;
    const struct gs_trust_entry *leaving = find_live(core, region); /* or else a revoked key that is not retired */
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *entry = &core->config.trust->entries[i];
        known = known || is_named(entry, region);
        if (is_named(entry, region) && needs_heir(core, entry, region)) {
            is_open = true;
            leaving = leaving != NULL || gs_closing_is_retired(core, &entry->key) ? leaving : entry;
        }
    }
    if (own == NULL || is_named(own, region)) {
        return refuse(command, GS_EINVAL, "region", region, "is this region: send the request to another region");
    }
    if (!known) {
        return refuse(command, GS_ENOTFOUND, "region", region, "is not a region in the trust file");
    }
    if (!is_open) {
        return refuse(command, GS_ENOTFOUND, "region", region, "is already retired or revoked");
    }
    *ret_heir = heir.length == 0 ? own : find_live(core, heir);
    if (*ret_heir == NULL || is_named(*ret_heir, region)) {
        return refuse(command, GS_EINVAL, "/rightsTo", heir,
                      "must be a different region that is trusted and not retired");
    }
    if (gs_catch_up_needs_peer(core) != GS_DOUBT_NONE) { /* a retirement would end the wait, and hide the doubt */
        return gs_problem_set(&command->result.retire.problem, GS_ENOTLINKED, NULL,
                              "this region's store may be outdated, and only another region can have its later "
                              "writes: connect one, or first take the way out that GET /health names");
    }
    if (leaving == NULL || command->request.retire.is_stopped || has_sent_all_writes(core, leaving)) {
        return 0;
    }
    return gs_problem_set(&command->result.retire.problem, GS_ENOTLINKED, NULL,
                          "%s may still be writing: drain it first, or stop it and repeat with --stopped "
                          "(stopped=true), which discards its unreplicated writes",
                          leaving->region);
}

/* Sets /heir, and /reason if there is one, of gs.member/KEY. */
static void add_change(struct retiring *retiring, const gs_public_key *key, struct gs_slice heir,
                       struct gs_slice reason) {
    uint32_t i = retiring->count++;
    sodium_bin2hex(retiring->ids[i], KEY_TEXT_SIZE, key->bytes, sizeof key->bytes);
    retiring->ops[i][0] =
        (struct gs_op){.kind = GS_OP_SET, .path = {.depth = 1, .names = &retiring->paths[0]}, .value = heir};
    retiring->ops[i][1] =
        (struct gs_op){.kind = GS_OP_SET, .path = {.depth = 1, .names = &retiring->paths[1]}, .value = reason};
    retiring->changes[i] = (struct gs_write_change){
        .aggregate_type = gs_slice_make(GS_MEMBER_TYPE, strlen(GS_MEMBER_TYPE)),
        .aggregate_id = gs_slice_make(retiring->ids[i], KEY_TEXT_SIZE - 1),
        .kind = GS_WRITE_OPS,
        .ops = retiring->ops[i],
        .op_count = reason.length > 0 ? 2 : 1,
    };
}

static int write_retirement(struct gs_core *core, const struct gs_command *command, const gs_public_key *heir) {
    static const char type[] = "gs.retire";
    struct retiring retiring = {.paths = {gs_slice_make("heir", 4), gs_slice_make("reason", 6)}};
    struct gs_buffer value = {0};
    char text[KEY_TEXT_SIZE];
    sodium_bin2hex(text, sizeof text, heir->bytes, sizeof heir->bytes);
    gs_write_str(&value, text, sizeof text - 1);
    for (uint32_t i = 0; i < core->config.trust->count && retiring.count < KEYS_MAX; i++) {
        const struct gs_trust_entry *entry = &core->config.trust->entries[i];
        if (needs_heir(core, entry, command->request.retire.region)) {
            add_change(&retiring, &entry->key, gs_slice_make(value.bytes, value.length),
                       command->request.retire.reason);
        }
    }
    struct gs_write write = {
        .event_type = gs_slice_make(type, sizeof type - 1),
        .actor = command->request.retire.actor,
        .internal = true,
        .change_count = retiring.count,
        .changes = retiring.changes,
    };
    int error = gs_write_own(core, &write);
    gs_buffer_close(&value);
    return error;
}

int gs_retire_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_RETIRE);
    const struct gs_trust_entry *heir = NULL;
    command->error = gs_writer_error(core, GS_WRITER_RETIREMENTS);
    if (command->error != 0) {
        gs_update_answer(update, command);
        return 0;
    }
    if (check(core, command, &heir) != 0) {
        gs_update_answer(update, command); /* with the problem */
        return 0;
    }
    int error = write_retirement(core, command, &heir->key);
    if (error == GS_EBUSY || error == GS_EINVAL) {
        command->error = GS_EOVERLOADED;
        gs_update_answer(update, command);
        return 0;
    }
    if (error != 0) {
        command->error = error;
        gs_update_answer(update, command);
        return error;
    }
    struct gs_report report = {.core = core, .arena = &command->arena};
    command->result.retire.heir = gs_report_text(&report, heir->region);
    gs_group_answer(core, command, core->log.open.number, update);
    return 0;
}
