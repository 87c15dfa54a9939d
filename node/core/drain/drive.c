/* Writes the events of drains, and does their background work. */
#include "node/base/items.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/suspension.h"
#include "node/core/drain/drain.h"
#include "node/core/drain/private.h"
#include "node/core/home/home.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/relay.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/write/spend.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"

#include <sodium.h>
#include <string.h>

enum {
    POLL_MS = 50,        /* while a drain is recalled */
    CAUGHT_UP_MS = 2000, /* a region that has reached its aim within this time has little left to apply */
    AIMS_MAX = 4,
    BUCKETS_PER_TICK = 4096,
    ID_SIZE = 2 * GS_ORIGIN_SIZE + 1
};

struct field {
    const char *event_type, *name;
    enum gs_op_kind kind;
};

static const struct field begun = {"gs.drain.begun", GS_DRAIN_FIELD, GS_OP_SET};
static const struct field recalled = {"gs.drain.recalled", GS_DRAIN_RECALLED_FIELD, GS_OP_MAX};
static const struct field ended = {"gs.drain.ended", GS_DRAIN_ENDED_FIELD, GS_OP_MAX};

/* Closes `value`. */
static int write_field(struct gs_core *core, const gs_origin *of, const struct field *field, struct gs_buffer *value,
                       struct gs_slice actor) {
    char id[ID_SIZE];
    sodium_bin2hex(id, sizeof id, of->bytes, GS_ORIGIN_SIZE);
    const struct gs_slice name = gs_slice_make(field->name, strlen(field->name));
    const struct gs_op op = {
        .kind = field->kind, .path = {.depth = 1, .names = &name}, .value = gs_slice_make(value->bytes, value->length)};
    int error = gs_write_own_ops(core, field->event_type, actor, gs_characters_of(GS_ORIGIN_TYPE), gs_characters_of(id),
                                 &op, 1);
    gs_buffer_close(value);
    return error;
}

static int write_drain(struct gs_core *core, const struct gs_drain *like, struct gs_slice actor) {
    struct gs_buffer value = {0};
    char to[ID_SIZE];
    sodium_bin2hex(to, sizeof to, like->to.bytes, GS_ORIGIN_SIZE);
    gs_write_array(&value, 4);
    gs_write_uint(&value, core->log.writer.first_seq + core->log.writer.count);
    gs_write_str(&value, to, sizeof to - 1);
    gs_write_uint(&value, like->run);
    gs_write_uint(&value, like->since_ms);
    return write_field(core, &core->origins.self->origin, &begun, &value, actor);
}

static int write_number(struct gs_core *core, const struct gs_drain *drain, const struct field *field,
                        struct gs_slice actor) {
    const gs_origin of = drain->of;
    struct gs_buffer value = {0};
    gs_write_uint(&value, drain->number);
    return write_field(core, &of, field, &value, actor);
}

int gs_drain_write_begin(struct gs_core *core, const gs_origin *to, struct gs_slice actor) {
    return write_drain(core, &(struct gs_drain){.to = *to, .run = core->config.run, .since_ms = core->now_ms}, actor);
}

int gs_drain_write_recall(struct gs_core *core, const struct gs_drain *drain, struct gs_slice actor) {
    return drain->recalled < drain->number ? write_number(core, drain, &recalled, actor) : 0;
}

const char *gs_drain_find_unlinked(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (gs_joining_counts(core, trusted) && !gs_relay_reaches(core, &trusted->key) &&
            !gs_suspension_holds(core, &trusted->key)) {
            return trusted->region;
        }
    }
    return NULL;
}

/* Between the end of a drain and its arrival, no region can use the authority. So the actor waits until the returning
 * region has caught up. */
static bool has_caught_up(const struct gs_core *core, struct gs_drain *drain, const struct gs_origin_state *of) {
    const gs_origin *self = &core->origins.self->origin;
    const struct gs_peer_state *peer = NULL;
    for (uint32_t i = 0; i < gs_relay_peer_count(core); i++) {
        const struct gs_peer_state *any = gs_relay_peer_at(core, i);
        peer = strcmp(any->region, of->region) == 0 ? any : peer;
    }
    if (peer == NULL) { /* all members are linked, so the region is this one or no longer a member */
        return true;
    }
    if (drain->aim_seq > gs_vector_seq(&core->log.stored, self)) { /* an earlier incarnation of this node set it */
        drain->aims = 0;
    }
    bool reached = drain->aims > 0 && gs_vector_seq(&peer->told, self) >= drain->aim_seq;
    if (reached && (core->mono_ms - drain->aim_mono_ms < CAUGHT_UP_MS || drain->aims == AIMS_MAX)) {
        return true;
    }
    if (reached || drain->aims == 0) {
        drain->aim_seq = gs_vector_seq(&core->log.stored, self);
        drain->aim_mono_ms = core->mono_ms;
        drain->aims++;
    }
    return false;
}

/* This node is the actor. */
static bool is_over(const struct gs_core *core, struct gs_drain *drain, const struct gs_origin_state *of) {
    if (gs_drain_is_void(core, drain) || (of->closed != 0 && gs_closing_is_retired(core, &of->key))) {
        return true;
    }
    if (!gs_drain_is_recalled(core, drain) || gs_drain_find_unlinked(core) != NULL) {
        drain->aims = 0;
        return false;
    }
    return has_caught_up(core, drain, of);
}

/* A new incarnation of a drained region becomes a designated owner when the old one is closed, and lends that too. */
static bool needs_renewal(const struct gs_core *core, const struct gs_drain *drain, const struct gs_origin_state *of) {
    return of->closed != 0 && drain == gs_drain_of_region(core, core->origins.self->region) &&
           gs_drain_of_origin(core, &core->origins.self->origin) == NULL &&
           !(gs_drain_is_recalled(core, drain) && gs_drain_find_unlinked(core) == NULL);
}

/* The drained region waits for a batch of every member that depends on the drain. */
static void acknowledge(struct gs_core *core, const struct gs_drain *drain) {
    const struct gs_origin_state *self = core->origins.self;
    if (!gs_origin_equal(&drain->of, &self->origin) && gs_vector_seq(&self->witnessed, &drain->of) < drain->number &&
        core->log.writer.count == 0 && !gs_clocks_are_off(core) && !gs_left_behind_is_stale(core)) {
        gs_ack_schedule(core, 0);
    }
}

static int drive(struct gs_core *core, struct gs_drain *drain) {
    const struct gs_origin_state *self = core->origins.self;
    const struct gs_origin_state *of = gs_registry_find(core, &drain->of);
    if (of == NULL) {
        return 0;
    }
    /* A peer validates an end against the drains of earlier batches. */
    const struct gs_drain *own = gs_drain_of_origin(core, &self->origin);
    bool is_sealed = own == NULL || core->log.writer.count == 0 || own->number < core->log.writer.first_seq;
    if (is_sealed && gs_drain_acts_for(core, &self->origin, &drain->of) && is_over(core, drain, of)) {
        return write_number(core, drain, &ended, (struct gs_slice){0});
    }
    acknowledge(core, drain);
    if (strcmp(of->region, self->region) != 0) {
        return 0;
    }
    if (gs_drain_is_recalled(core, drain) && drain->recalled < drain->number) {
        return gs_drain_write_recall(core, drain, (struct gs_slice){0});
    }
    const struct gs_drain like = *drain;
    return needs_renewal(core, drain, of) ? write_drain(core, &like, (struct gs_slice){0}) : 0;
}

/* A dropped counter stays until its rights are spent (node/core/write/spend.h), which the former actor may have left
 * undone. */
static void walk(struct gs_core *core) {
    struct gs_drains *drains = core->drains;
    for (int i = 0; i < BUCKETS_PER_TICK && drains->walked < core->cells.table.bucket_count; i++) {
        for (struct gs_table_entry *it = gs_table_bucket(&core->cells.table, drains->walked); it != NULL;
             it = it->next) {
            struct gs_cell *cell = (struct gs_cell *)it;
            if (cell->leaves_rights) {
                gs_spend_restored(core, cell);
            }
        }
        drains->walked++;
    }
    drains->is_walking = drains->walked < core->cells.table.bucket_count;
}

static bool may_write(const struct gs_core *core) {
    return core->drains->count > 0 && gs_writer_may(core, GS_WRITER_DRAINS);
}

int gs_drains_tick(struct gs_core *core, struct gs_update *update) {
    struct gs_drains *drains = core->drains;
    int error = 0;
    (void)update;
    if (!may_write(core)) {
        return 0;
    }
    if (drains->changed) {
        drains->changed = false;
        drains->is_walking = !gs_drain_is_on(core);
        drains->walked = 0;
        gs_closing_resume_lent_rights(core);
    }
    for (uint32_t i = 0; error == 0 && i < drains->count; i++) {
        error = gs_drain_is_open(&drains->list[i]) ? drive(core, &drains->list[i]) : 0;
        error = error == GS_EBUSY || error == GS_EINVAL ? 0 : error; /* the next tick tries again */
    }
    if (error == 0 && drains->is_walking) {
        walk(core);
    }
    return error;
}

uint64_t gs_drains_deadline(const struct gs_core *core) {
    const struct gs_drains *drains = core->drains;
    if (!may_write(core)) {
        return UINT64_MAX;
    }
    if (drains->changed || drains->is_walking) {
        return core->mono_ms;
    }
    for (uint32_t i = 0; i < drains->count; i++) {
        if (gs_drain_is_open(&drains->list[i]) && gs_drain_is_recalled(core, &drains->list[i])) {
            return core->mono_ms + POLL_MS;
        }
    }
    return UINT64_MAX;
}
