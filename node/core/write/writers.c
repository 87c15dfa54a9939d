#include "node/core/write/writers.h"

#include "node/core/closing/closing.h"
#include "node/core/closing/failure.h"
#include "node/core/closing/lease.h"
#include "node/core/drain/drain.h"
#include "node/core/merge/merge.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/joining.h"
#include "node/core/replica.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/left_behind.h"

enum {
    /* An event could not be stored, no peer would accept it, or it would waste an incarnation. */
    UNABLE = GS_OBSTACLE_STARTING | GS_OBSTACLE_ENDING | GS_OBSTACLE_RETIRED | GS_OBSTACLE_STORE_AWAY |
             GS_OBSTACLE_MERGING | GS_OBSTACLE_FAILED,
    /* An event would rest on an incomplete state or have a wrong time. A row without these belongs to a writer that has
     * other work too, or that simply retries when gs_write_own rejects. */
    UNSOUND = GS_OBSTACLE_LEFT_BEHIND | GS_OBSTACLE_CLOCK,
    /* The writer uses homes, rights or a vote, which the events that the node still lacks may have given away. */
    DECIDES = UNABLE | GS_OBSTACLE_CATCHING_UP,
    /* The writer removes data, which a drained region leaves to the others. */
    REMOVES = UNABLE | UNSOUND | GS_OBSTACLE_DRAINED
};

static const unsigned stopped_by[GS_WRITER_COUNT] = {
    [GS_WRITER_ANY] = UNABLE | UNSOUND,
    /* Peers wait for these two during a catch-up, unless that would be the first event. */
    [GS_WRITER_ACKS] = UNABLE | UNSOUND | GS_OBSTACLE_JOINING,
    [GS_WRITER_FEATURE_LEVELS] = UNABLE | GS_OBSTACLE_JOINING,
    /* These need no knowledge of the peers' latest events. Closings vote during a catch-up, and propose after it. */
    [GS_WRITER_CLOCKS] = UNABLE,
    [GS_WRITER_CLOSINGS] = UNABLE,
    [GS_WRITER_RETIREMENTS] = UNABLE,
    [GS_WRITER_TURNS] = UNABLE,
    /* A retired region makes the attempt, so that its events are listed as rejected. */
    [GS_WRITER_IMPORTS] = (UNABLE & ~GS_OBSTACLE_RETIRED) | UNSOUND,
    [GS_WRITER_MERGE] = (UNABLE & ~(GS_OBSTACLE_RETIRED | GS_OBSTACLE_MERGING)) | UNSOUND,

    [GS_WRITER_DRAINS] = DECIDES,
    [GS_WRITER_HOMES] = DECIDES,
    [GS_WRITER_MEMBERS] = DECIDES,
    [GS_WRITER_RIGHTS] = DECIDES,
    [GS_WRITER_DRAIN_COMMANDS] = DECIDES | UNSOUND,
    [GS_WRITER_SUSPENSIONS] = DECIDES | UNSOUND,

    /* This also finishes old reuses of ids. It responds to an event, so it cannot wait for the end of a catch-up. */
    [GS_WRITER_ERASURES] = REMOVES,
    /* A missing event may postpone the expiry, or use the revision. */
    [GS_WRITER_EXPIRY] = REMOVES | DECIDES,
    [GS_WRITER_REVISIONS] = REMOVES | DECIDES,
    /* The heir of a suspended region runs its timers too. */
    [GS_WRITER_TIMERS] = REMOVES | DECIDES | GS_OBSTACLE_FENCED,
};

static unsigned test(const struct gs_core *core, unsigned row, enum gs_obstacle obstacle,
                     bool (*applies)(const struct gs_core *)) {
    return (row & obstacle) != 0 && applies(core) ? obstacle : 0;
}

unsigned gs_writer_obstacles(const struct gs_core *core, enum gs_writer writer) {
    const struct gs_mode *mode = &core->mode;
    const unsigned row = stopped_by[writer];
    unsigned found = mode->retired ? GS_OBSTACLE_RETIRED : 0;
    found |= mode->store_away ? GS_OBSTACLE_STORE_AWAY : 0;
    if (core->origins.self == NULL || mode->recovering) {
        return (found & row) | GS_OBSTACLE_STARTING;
    }
    found |= mode->waiting_for_peers || gs_bootstrap_is_active(core) ? GS_OBSTACLE_STARTING : 0;
    found |= mode->must_reload || mode->halted || gs_closing_has_ended_self(core) ? GS_OBSTACLE_ENDING : 0;
    found |= gs_merge_blocks(core) ? GS_OBSTACLE_MERGING : 0;
    found |= gs_failure_is_waiting(core) ? GS_OBSTACLE_FAILED : 0;
    found |= mode->catching_up ? GS_OBSTACLE_CATCHING_UP : 0;
    return (found & row) | test(core, row, GS_OBSTACLE_LEFT_BEHIND, gs_left_behind_is_stale) |
           test(core, row, GS_OBSTACLE_CLOCK, gs_clocks_are_off) |
           test(core, row, GS_OBSTACLE_JOINING, gs_joining_must_wait) |
           test(core, row, GS_OBSTACLE_DRAINED, gs_drain_is_on) |
           test(core, row, GS_OBSTACLE_FENCED, gs_peer_lease_is_fenced);
}

int gs_writer_error(const struct gs_core *core, enum gs_writer writer) {
    const unsigned found = gs_writer_obstacles(core, writer);
    return found == 0                              ? 0
           : (found & GS_OBSTACLE_RETIRED) != 0    ? GS_ERETIRED
           : (found & GS_OBSTACLE_STORE_AWAY) != 0 ? GS_ESTORE
           : (found & GS_OBSTACLE_CLOCK) != 0      ? GS_ECLOCK
                                                   : GS_EBUSY;
}
