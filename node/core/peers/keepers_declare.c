/* Writes this node's view of the member set to the log, and detects when all members agree on it. */
#include "node/core/closing/closing.h"
#include "node/core/home/follow.h"
#include "node/core/home/home.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/keepers_view.h"
#include "node/core/peers/members.h"
#include "node/core/peers/private.h"
#include "node/core/replica.h"
#include "node/core/waits/waits.h"
#include "node/core/write/spend.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"

#include <string.h>

static int declare(struct gs_core *core, const struct gs_keepers_view *view, uint64_t number) {
    const struct gs_slice path = gs_slice_make(GS_KEEPERS_FIELD, strlen(GS_KEEPERS_FIELD));
    struct gs_buffer value = {0};
    gs_write_array(&value, 2);
    gs_write_uint(&value, number);
    gs_write_str(&value, view->set, strlen(view->set));
    const struct gs_op op = {
        .kind = GS_OP_SET, .path = {.depth = 1, .names = &path}, .value = gs_slice_make(value.bytes, value.length)};
    gs_keepers_note_declaration(core, view);
    int error = gs_write_own_member(core, "gs.member.sees", (struct gs_slice){0}, &op, 1);
    gs_buffer_close(&value);
    return error == GS_EBUSY || error == GS_EINVAL ? 0 : error; /* a later tick retries */
}

/* Declares this node's member set under the greatest number that any member has given it. Uses a new number if there is
 * none above this node's last one. */
static int declare_unless_current(struct gs_core *core, const struct gs_keepers_view *view) {
    struct gs_keepers_declaration ours = gs_keepers_find_declared(core, &core->config.keys.public_key);
    uint64_t greatest = ours.number;
    uint64_t same = 0;
    for (uint32_t i = 0; i < view->count; i++) {
        struct gs_keepers_declaration declared = gs_keepers_find_declared(core, &view->members[i]->key);
        bool is_same = view->members[i] != core->origins.self && strcmp(declared.set, view->set) == 0;
        greatest = declared.number > greatest ? declared.number : greatest;
        same = is_same && declared.number > same ? declared.number : same;
    }
    if (same > ours.number) {
        return declare(core, view, same);
    }
    return ours.number > 0 && strcmp(ours.set, view->set) == 0 ? 0 : declare(core, view, greatest + 1);
}

/* A node that starts from a checkpoint has not applied the grants in it, but finds the declarations that they caused.
 */
static bool has_anybody_declared(const struct gs_core *core) {
    bool any = false;
    for (uint32_t i = 0; i < core->config.trust->count && !any; i++) {
        any = gs_keepers_find_declared(core, &core->config.trust->entries[i].key).number > 0;
    }
    return any;
}

static bool may_declare(const struct gs_core *core) {
    return core->config.version != NULL && gs_writer_may(core, GS_WRITER_MEMBERS);
}

uint64_t gs_keepers_deadline(const struct gs_core *core) {
    return core->keepers->look_mono_ms == 0 && core->keepers->wanted && may_declare(core) ? core->mono_ms : UINT64_MAX;
}

int gs_keepers_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    struct gs_keepers *keepers = core->keepers;
    struct gs_keeper keeper = {.soon = true};
    struct gs_keepers_view view;
    if ((core->mono_ms < keepers->look_mono_ms && keepers->closed_count == gs_closing_closed_count(core)) ||
        !may_declare(core)) {
        return 0;
    }
    keepers->closed_count = gs_closing_closed_count(core);
    keepers->look_mono_ms = core->mono_ms + GS_KEEPERS_LOOK_MS;
    keepers->wanted = keepers->wanted || !gs_keepers_is_alone(core) || has_anybody_declared(core);
    if (!keepers->wanted || !gs_keepers_read_view(core, &view, &keeper)) {
        return 0;
    }
    bool closed = gs_keepers_all_closed(core, &view, &keeper);
    /* A new declaration is of no use before the closing, and would end the agreement that a confirmed one keeps. */
    int error = closed || gs_closing_find_unlinked(core) == NULL ? declare_unless_current(core, &view) : 0;
    bool all = error == 0 && closed && gs_keepers_all_declared(core, &view, &keeper);
    uint64_t agreed = all ? gs_keepers_find_declared(core, &core->config.keys.public_key).number : 0;
    if (all) {
        gs_keepers_note_agreement(core, &view);
    }
    if (agreed > 0 && agreed != keepers->agreed) {
        if (keepers->left) {
            gs_spend_request_scan(core); /* this node may now be the one to draw from the pool */
        }
        keepers->left = false;
        gs_waits_wake(core);
        gs_follow_retry_now(core);
    }
    keepers->agreed = agreed;
    return error;
}
