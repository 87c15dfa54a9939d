/* Writes that are delayed because their result depends on an event that another region is about to write:
 *
 * - the first event of a member, without which nobody can draw a grant (node/core/peers/joining.h);
 * - the event in which a region gives up its share of a dropped bounded counter (node/core/write/spend.h). A write that
 *   came before that event would go to the old counter, and not create a new one.
 *
 * When the time is up, the write is carried out with what is known. */
#include "node/core/drain/drain.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"
#include "node/core/state/idempotency.h"
#include "node/core/waits/private.h"
#include "node/core/waits/waits.h"
#include "node/core/write/prepare.h"
#include "node/core/write/spend.h"

#include <globalstate/rights.h>

enum {
    POLL_MS = 20,
    LINK_MS = 2000,   /* for a member that is not linked */
    STARTUP_MS = 3000 /* for this long after the start, a member without a link is expected to get one */
};

static bool may_grant(const struct gs_core *core, const struct gs_write_change *change) {
    const struct gs_rules *rules = gs_rules_find(core, change->aggregate_type);
    bool may = false;
    for (uint32_t i = 0; i < change->op_count && !may; i++) {
        may = change->ops[i].kind == GS_OP_INCREMENT_ONCE;
    }
    for (uint32_t i = 0; rules != NULL && i < rules->schema.count && !may; i++) {
        const struct gs_schema_field *field = &rules->schema.fields[i];
        may = field->once && field->initial > field->bound;
    }
    return may;
}

/* For how long after its arrival the write waits for declarations; 0: it does not. */
static uint32_t find_declaration_ms(const struct gs_core *core, const struct gs_write *write) {
    struct gs_keeper keeper;
    bool grants = false;
    for (uint32_t i = 0; i < write->change_count && !grants; i++) {
        grants = may_grant(core, &write->changes[i]);
    }
    if (!grants || core->config.version == NULL || gs_keepers_can_begin(core, &keeper)) {
        return 0;
    }
    return gs_joining_is_arriving(core)                                ? GS_JOINING_ARRIVAL_MS
           : core->mono_ms - core->waits->started_mono_ms < STARTUP_MS ? LINK_MS
                                                                       : 0;
}

static bool awaits_declarations(const struct gs_core *core, const struct gs_command *command,
                                const struct gs_write *write) {
    uint32_t ms = find_declaration_ms(core, write);
    return ms > 0 &&
           core->mono_ms - command->progress.write.began_mono_ms < (ms > command->wait_ms ? ms : command->wait_ms);
}

struct dropped {
    const struct gs_core *core;
    const struct gs_write_change *change;
    const struct gs_op *ops; /* of the change, with stored paths */
    bool any;
};

static bool is_reachable(const struct gs_core *core, const struct gs_origin_state *origin) {
    return origin != NULL &&
           (origin == core->origins.self || (origin->is_latest && gs_relay_reaches(core, &origin->key)));
}

/* True if all regions that have a share of the counter can be reached. */
static bool will_be_spent(const struct dropped *dropped, const struct gs_rights *rights) {
    const struct gs_core *core = dropped->core;
    struct gs_keeper keeper;
    for (uint32_t i = 0; i < rights->count; i++) {
        if (!is_reachable(core, gs_drain_actor(core, gs_registry_find(core, &rights->holders[i].origin)))) {
            return false;
        }
    }
    if (rights->pool <= 0) {
        return true;
    }
    gs_keeper_find(core, dropped->change->aggregate_type, dropped->change->aggregate_id, &keeper);
    return (keeper.draws || keeper.soon) && is_reachable(core, keeper.origin);
}

static bool is_affected(const struct dropped *dropped, const struct gs_path *path) {
    const struct gs_write_change *change = dropped->change;
    if (change->kind != GS_WRITE_OPS) {
        return true;
    }
    const struct gs_rules *rules = gs_rules_find(dropped->core, change->aggregate_type);
    const struct gs_schema_field *field = rules != NULL ? gs_schema_find(&rules->schema, path) : NULL;
    return change->op_count > 0 &&
           ((field != NULL && gs_schema_gives(field)) || gs_spend_is_touched(dropped->ops, change->op_count, path));
}

static int visit_dropped(void *context, const struct gs_rights *rights) {
    struct dropped *dropped = context;
    dropped->any = dropped->any || rights->is_unset;
    return rights->is_unset && is_affected(dropped, &rights->path) && will_be_spent(dropped, rights);
}

/* The awaited events change the version, so a client's condition on the version is evaluated at once. */
static bool awaits_shares(struct gs_core *core, const struct gs_write_change *change) {
    struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
    bool conditional = change->precondition.has_version || gs_write_wants_etag(change);
    if (cell == NULL || !cell->leaves_rights || cell->aggregate == NULL || change->kind == GS_WRITE_DELETE ||
        change->kind == GS_WRITE_ERASE || (conditional && change->kind != GS_WRITE_BACK)) {
        return false;
    }
    struct gs_arena arena = {0};
    struct dropped dropped = {.core = core, .change = change};
    gs_write_stored_ops(core, change, cell->aggregate, &arena, &dropped.ops);
    int result = gs_aggregate_visit_rights(cell->aggregate, visit_dropped, &dropped);
    gs_arena_close(&arena);
    cell->leaves_rights = dropped.any || result < 0;
    return result > 0;
}

int gs_delays_await(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    bool declarations = false;
    bool shares = false;
    for (uint32_t i = first; i < end && command->wait_ms > 0 && !declarations; i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        bool waits = awaits_declarations(core, command, write);
        bool lacks = false;
        for (uint32_t j = 0; j < write->change_count && !waits && !lacks; j++) {
            lacks = awaits_shares(core, &write->changes[j]);
        }
        if ((waits || lacks) && gs_idempotency_known(core, command, i) == NULL) {
            declarations = waits;
            shares = shares || lacks;
        }
    }
    if (declarations) { /* the time that the write may wait for rights begins afterwards */
        command->progress.write.until_mono_ms = core->mono_ms + command->wait_ms;
    }
    if (!(declarations || shares) || !gs_waits_may(core, command)) {
        return GS_GATE_PASS;
    }
    /* In a new cluster, the others declare when they have this region's declaration. */
    return gs_gate_unless(gs_forms_join(core), gs_gate_wait(command, GS_WAIT_EVENTS, core->mono_ms + POLL_MS));
}
