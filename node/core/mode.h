/* The conditions that restrict what the whole replica may do. Every module may read them. */
#ifndef GS_NODE_CORE_MODE_H
#define GS_NODE_CORE_MODE_H

#include <stdbool.h>

struct gs_invariant;

struct gs_mode {
    bool recovering;        /* the log is being replayed; ends with GS_CORE_START */
    bool waiting_for_peers; /* writes wait while startup checks the log and clock with peers (identity/start.h) */
    bool catching_up;       /* the node is fetching the events that it missed before startup (identity/catch_up.h) */
    bool is_outdated;       /* only peers may have keys of writes that named this region (GS_NOTE_OUTDATED) */
    bool began_with_log;    /* the store had records at the start, so the node does not fetch the whole history */
    bool store_away;        /* the store is unavailable (log/away.h) */
    /* The core must be reloaded from the store, because memory holds events that must not be stored
     * (gs_core_reincarnate). */
    bool must_reload;
    bool retired;                      /* this node's key is retired: no write is ever accepted again */
    bool halted;                       /* another process with this key started earlier and is running */
    const struct gs_invariant *broken; /* the invariant that failed; the core then produces no more output */
};

#endif
