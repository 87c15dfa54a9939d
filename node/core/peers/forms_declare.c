/* Writes this node's feature level, version and location to the log. */
#include "node/core/closing/closing.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/members.h"
#include "node/core/peers/private.h"
#include "node/core/replica.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"

#include <string.h>

static const char *own_location(const struct gs_core *core) {
    return core->config.location != NULL ? core->config.location : "";
}

/* Writes an event that sets the feature level and the version, the location if `moved`, and establishes the key. */
static int declare(struct gs_core *core, bool moved) {
    static const char *const names[] = {"reads", "version", "location", GS_ESTABLISHED_FIELD};
    enum { FIELD_COUNT = sizeof names / sizeof names[0] };
    const bool is_set[FIELD_COUNT] = {true, true, moved, gs_joining_must_establish(core, gs_keepers_is_alone(core))};
    struct gs_slice paths[FIELD_COUNT];
    struct gs_buffer values[FIELD_COUNT] = {{0}};
    struct gs_op ops[FIELD_COUNT];
    uint32_t count = 0;
    gs_write_uint(&values[0], core->config.reads);
    gs_write_str(&values[1], core->config.version, strlen(core->config.version));
    gs_write_str(&values[2], own_location(core), strlen(own_location(core)));
    gs_write_bool(&values[3], true);
    for (int i = 0; i < FIELD_COUNT; i++) {
        paths[i] = gs_slice_make(names[i], strlen(names[i]));
        ops[count] = (struct gs_op){.kind = GS_OP_SET, .path = {.depth = 1, .names = &paths[i]}};
        ops[count].value = gs_slice_make(values[i].bytes, values[i].length);
        count += is_set[i] ? 1 : 0;
    }
    int error = gs_write_own_member(core, "gs.member.reads", (struct gs_slice){0}, ops, count);
    for (int i = 0; i < FIELD_COUNT; i++) {
        gs_buffer_close(&values[i]);
    }
    return error == GS_EBUSY || error == GS_EINVAL ? 0 : error; /* a later tick retries */
}

static int declare_unless_current(struct gs_core *core) {
    bool moved = false;
    core->forms->declared = gs_forms_are_declared(core, own_location(core), &moved);
    return core->forms->declared ? 0 : declare(core, moved);
}

int gs_forms_join(struct gs_core *core) {
    return core->forms->declared || core->config.version == NULL ? 0 : declare_unless_current(core);
}

/* An empty node writes nothing by itself while a member may have data, because only an empty node can load a snapshot.
 */
static bool is_new_cluster(const struct gs_core *core) {
    bool all_empty = !gs_keepers_is_alone(core);
    for (uint32_t i = 0; all_empty && i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        const struct gs_peer_state *peer = gs_members_link(core, &trusted->key);
        all_empty = !gs_stable_counts(core, trusted) || (peer != NULL && peer->heard && peer->told.count == 0);
    }
    return all_empty;
}

int gs_forms_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    if (core->config.version == NULL || !gs_writer_may(core, GS_WRITER_FEATURE_LEVELS) ||
        (core->log.stored.count == 0 && !is_new_cluster(core))) {
        return 0;
    }
    return declare_unless_current(core);
}
