/* Follows the edges of drains and closings to the origin that acts for another one. drain.h has the argument. */
#include "node/core/closing/closing.h"
#include "node/core/drain/drain.h"
#include "node/core/drain/private.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"

#include <globalstate/json.h>

#include <sodium.h>

enum { VOIDS_MAX = GS_CORE_PEERS_MAX };

struct path {
    const struct gs_core *core;
    const struct gs_drain *voids[VOIDS_MAX];
    uint32_t void_count;
    bool has_drain; /* the path has a drain, which may be void */
};

static bool is_void(const struct path *path, const struct gs_drain *drain) {
    bool found = false;
    for (uint32_t i = 0; i < path->void_count && !found; i++) {
        found = path->voids[i] == drain;
    }
    return found;
}

/* A peer validates a batch before it applies any of it, so this node's own closing counts only from the next batch. */
static bool is_in_force(const struct gs_core *core, const struct gs_closed *closed) {
    return core->origins.self == NULL || !gs_origin_equal(&closed->by, &core->origins.self->origin) ||
           core->log.writer.count == 0 || closed->seq < core->log.writer.first_seq;
}

/* The origin to which the edge leads, or NULL. `*ret_drain`: the edge, if it is a drain. */
static const gs_origin *step(struct path *path, const gs_origin *from, const struct gs_drain **ret_drain) {
    const struct gs_drain *drain = gs_drain_of_origin(path->core, from);
    path->has_drain = path->has_drain || drain != NULL;
    *ret_drain = drain != NULL && !is_void(path, drain) ? drain : NULL;
    if (*ret_drain != NULL) {
        return &drain->to;
    }
    const struct gs_closed *closed = gs_closing_find(path->core, from);
    return closed != NULL && is_in_force(path->core, closed) ? &closed->by : NULL;
}

/* `start` is on a cycle. False if the cycle cannot be broken. */
static bool void_least(struct path *path, const gs_origin *start) {
    const struct gs_drain *least = NULL;
    const gs_origin *at = start;
    do {
        const struct gs_drain *drain = NULL;
        at = step(path, at, &drain);
        if (drain != NULL && (least == NULL || gs_origin_compare(&drain->of, &least->of) < 0)) {
            least = drain;
        }
    } while (at != NULL && !gs_origin_equal(at, start));
    if (least == NULL || path->void_count == VOIDS_MAX) {
        return false;
    }
    path->voids[path->void_count++] = least;
    return true;
}

/* The end of the path, or NULL if it has none. */
static const gs_origin *follow(struct path *path, const gs_origin *start) {
    const uint32_t edges = path->core->drains->open_count + gs_closing_closed_count(path->core);
    const gs_origin *at = start;
    for (uint32_t steps = 0;; steps++) {
        const struct gs_drain *drain = NULL;
        const gs_origin *next = step(path, at, &drain);
        if (next == NULL) {
            return at;
        }
        at = next;
        if (steps > edges) {
            if (!void_least(path, at)) {
                return NULL;
            }
            at = start;
            steps = 0;
        }
    }
}

/* The actor, if an open drain is on the path; otherwise NULL. */
static const gs_origin *find_borrower(const struct gs_core *core, const gs_origin *origin) {
    if (core->drains->open_count == 0) {
        return NULL;
    }
    struct path path = {.core = core};
    const gs_origin *end = follow(&path, origin);
    return path.has_drain ? end : NULL;
}

/* The actor, if it may use the authority without a separate takeover event; otherwise NULL. */
static const gs_origin *find_user(const struct gs_core *core, const gs_origin *origin) {
    if (gs_closing_find(core, origin) == NULL) {
        return find_borrower(core, origin);
    }
    struct path path = {.core = core};
    return follow(&path, origin);
}

const struct gs_origin_state *gs_drain_actor(const struct gs_core *core, const struct gs_origin_state *origin) {
    const gs_origin *user = origin != NULL ? find_user(core, &origin->origin) : NULL;
    const struct gs_origin_state *actor = user != NULL ? gs_registry_find(core, user) : NULL;
    return actor != NULL ? actor : origin;
}

bool gs_drain_is_lent(const struct gs_core *core, const gs_origin *origin) {
    struct path path = {.core = core};
    if (core->drains->open_count > 0) {
        (void)follow(&path, origin);
    }
    return path.has_drain;
}

bool gs_drain_is_void(const struct gs_core *core, const struct gs_drain *drain) {
    struct path path = {.core = core};
    (void)follow(&path, &drain->of);
    return is_void(&path, drain);
}

bool gs_drain_acts_for(const struct gs_core *core, const gs_origin *by, const gs_origin *origin) {
    const gs_origin *borrower = find_borrower(core, origin);
    return borrower != NULL && gs_origin_equal(borrower, by);
}

bool gs_drain_may_spend(const struct gs_core *core, const gs_origin *holder) {
    const gs_origin *self = &core->origins.self->origin;
    const gs_origin *user = gs_origin_equal(holder, self) ? self : find_user(core, holder);
    return !gs_drain_is_on(core) && user != NULL && gs_origin_equal(user, self);
}

void gs_drain_list_lenders(const struct gs_core *core, struct gs_arena *arena, const gs_origin **ret_origins,
                           uint32_t *ret_count) {
    gs_origin *origins = NULL;
    uint32_t count = 0;
    uint32_t capacity = 0;
    const bool may_have_lenders = core->drains->open_count > 0 || gs_closing_closed_count(core) > 0;
    for (uint32_t i = 0; may_have_lenders && i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (origin == core->origins.self || !gs_drain_may_spend(core, &origin->origin)) {
            continue;
        }
        gs_arena_grow(arena, &origins, count, &capacity, 4, sizeof *origins);
        origins[count++] = origin->origin;
    }
    *ret_origins = origins;
    *ret_count = count;
}

bool gs_drain_allows(const struct gs_core *core, const struct gs_event_change *change) {
    const struct gs_delta *delta = &change->delta;
    gs_origin of = {{0}};
    if (!gs_slice_is(change->aggregate_type, GS_ORIGIN_TYPE) ||
        sodium_hex2bin(of.bytes, GS_ORIGIN_SIZE, (const char *)change->aggregate_id.bytes, change->aggregate_id.length,
                       NULL, NULL, NULL) != 0) {
        return true;
    }
    bool allowed = true;
    for (uint32_t i = 0; i < delta->count && allowed; i++) {
        const struct gs_change *one = &delta->changes[i];
        struct gs_drain drain;
        if (one->path.depth > 0 && gs_slice_is(one->path.names[0], GS_DRAIN_FIELD)) {
            allowed = gs_origin_equal(&of, &delta->origin) && one->kind == GS_OP_SET &&
                      gs_drain_read(one->value, &drain) && drain.number == delta->seq;
        } else if (one->path.depth > 0 && gs_slice_is(one->path.names[0], GS_DRAIN_ENDED_FIELD)) {
            allowed = gs_drain_acts_for(core, &delta->origin, &of);
        }
    }
    return allowed;
}
