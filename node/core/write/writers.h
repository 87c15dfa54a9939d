/* When the node may write events of its own. The table in writers.c has a row for each *writer*, a module that decides
 * on such events, with the *obstacles* that stop it. A writer asks before it does any work, also for its deadline.
 * gs_write_own enforces the row GS_WRITER_ANY for all of them. The gates of path.c decide about clients' writes. */
#ifndef GS_NODE_CORE_WRITE_WRITERS_H
#define GS_NODE_CORE_WRITE_WRITERS_H

#include <stdbool.h>

struct gs_core;

enum gs_obstacle {
    GS_OBSTACLE_STARTING = 1 << 0, /* The node replays its log, asks its peers about it, or loads a snapshot. */
    GS_OBSTACLE_ENDING = 1 << 1,   /* The incarnation has ended, or the core is about to be reloaded or halted. */
    GS_OBSTACLE_RETIRED = 1 << 2,
    GS_OBSTACLE_STORE_AWAY = 1 << 3,
    GS_OBSTACLE_LEFT_BEHIND = 1 << 4, /* The state lacks events that no log has any more. */
    GS_OBSTACLE_CLOCK = 1 << 5,       /* Most regions disagree with this node's clock. */
    GS_OBSTACLE_CATCHING_UP = 1 << 6,
    GS_OBSTACLE_JOINING = 1 << 7, /* The key or incarnation withholds its first event (peers/joining.h). */
    GS_OBSTACLE_DRAINED = 1 << 8,
    GS_OBSTACLE_FENCED = 1 << 9,
    GS_OBSTACLE_MERGING = 1 << 10, /* The events that a suspension removed must come first (merge/merge.h). */
    GS_OBSTACLE_FAILED = 1 << 11   /* The region waits to return from a failure (closing/failure.h). */
};

enum gs_writer {
    GS_WRITER_ANY,
    GS_WRITER_ACKS,
    GS_WRITER_CLOCKS, /* begins a new incarnation after the clock was ahead */
    GS_WRITER_CLOSINGS,
    GS_WRITER_DRAIN_COMMANDS,
    GS_WRITER_DRAINS,
    GS_WRITER_ERASURES,
    GS_WRITER_EXPIRY,
    GS_WRITER_FEATURE_LEVELS,
    GS_WRITER_HOMES,
    GS_WRITER_IMPORTS,
    GS_WRITER_MEMBERS,
    GS_WRITER_MERGE,
    GS_WRITER_RETIREMENTS,
    GS_WRITER_REVISIONS,
    GS_WRITER_RIGHTS, /* transfers rights, and spends those of removed counters */
    GS_WRITER_SUSPENSIONS,
    GS_WRITER_TIMERS,
    GS_WRITER_TURNS,
    GS_WRITER_COUNT
};

/* Returns the obstacles of the writer's row that apply now. */
unsigned gs_writer_obstacles(const struct gs_core *core, enum gs_writer writer);

static inline bool gs_writer_may(const struct gs_core *core, enum gs_writer writer) {
    return gs_writer_obstacles(core, writer) == 0;
}

/* Returns 0 if the writer may write, and otherwise the error for a command that needs it to. */
int gs_writer_error(const struct gs_core *core, enum gs_writer writer);

#endif
