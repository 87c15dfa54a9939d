/* The state of the modules in identity/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_IDENTITY_PRIVATE_H
#define GS_NODE_CORE_IDENTITY_PRIVATE_H

#include "node/core/identity/absent.h"
#include "node/core/identity/catch_up.h"
#include "node/core/identity/incarnation.h"
#include "node/core/identity/instances.h"
#include "node/core/identity/start.h"

/* The state of the startup check, which asks the peers whether this node's log has lost any of its own events. */
struct gs_start {
    /* The log is known to have all of this node's events without the response of every peer (evidence.h). */
    bool is_witnessed;
    bool asks_reachable;       /* the evidence may be outdated, so startup waits for the peers that it can reach */
    enum gs_doubt doubt;       /* applies until the first catch-up ends */
    enum gs_doubt noted_doubt; /* the value of GS_NOTE_DOUBT in the store */
    bool is_restored;          /* see GS_NOTE_RESTORED */
    bool awaits_only_clocks;   /* the node has no log of its own, so it waits only for the peers' clocks */
    bool yields_to_rival;      /* see gs_start_yield_to_rival */
    bool begin_anew;           /* a peer's response requires a new incarnation when the startup check ends */
    uint64_t deadline_mono_ms; /* when startup stops waiting for the peers' responses */
};

/* A member that has connected during the catch-up. Times are values of gs_catch_up.elapsed_ms. */
struct gs_first_link {
    gs_public_key key;
    uint64_t first_ms; /* when it first connected */
    /* When the wait for its vector ends. A new link within the time of the first has the full time while it lasts. */
    uint64_t until_ms;
};

/* The state of the catch-up, in which a starting node fetches the events that it has missed, up to the version vector
 * `target`. Times are values of `elapsed_ms`, unless their names say "wall" or "mono". */
struct gs_catch_up {
    struct gs_vector target;
    struct gs_vector untrusted;             /* the origins in `target` whose keys this node does not trust */
    gs_public_key heard[GS_CORE_PEERS_MAX]; /* the peers whose version vectors were merged into `target` */
    bool had_history[GS_CORE_PEERS_MAX];    /* for each of `heard`, before this node could send it any events */
    uint32_t heard_count;
    bool has_met_history; /* one of these peers is a member that has not visibly lost its store */
    struct gs_first_link arrivals[GS_CORE_PEERS_MAX];
    uint32_t arrival_count;
    uint32_t unreachable;    /* the number of peer addresses that could not be dialed (gs_core_set_unreachable) */
    uint64_t target_wall_ms; /* the wall clock when a peer's version vector was last merged into `target` */
    uint64_t elapsed_ms;     /* the duration of the catch-up so far, excluding pauses of this process */
    uint64_t step_mono_ms;   /* the monotonic clock of the previous step */
    uint64_t offered_ms;     /* when a connected peer last had an event that this node still needs */
    uint64_t progress_ms;    /* when `progress_mark` last changed */
    uint64_t progress_mark;
    uint64_t round_ms;     /* when `target` was last raised to include the peers' newer events */
    uint64_t round_events; /* the highest number of events missing from `target` since `round_ms` */
    /* Fetching from peers has ended. The node only has to import the events that a fork resolution or a salvage removed
     * from its log. */
    bool is_importing;
};

/* The state of the module absent.h. */
struct gs_absent {
    gs_public_key keys[GS_CORE_PEERS_MAX];
    uint32_t count;
    uint64_t stopped_ms; /* the wall clock when the node last stopped; 0 if it saved no list of absent members */
};

/* This node's incarnation according to the metadata file GS_NOTE_SELF, which may differ from the one in the log. */
struct gs_own_incarnation {
    bool has_noted; /* the store has the metadata file GS_NOTE_SELF */
    gs_incarnation noted;
    gs_instance noted_machine;
    bool must_note; /* the metadata file GS_NOTE_SELF has to be written */
    bool has_first;
    gs_incarnation first;       /* the earliest incarnation of this key that the log had at the start */
    gs_incarnation latest_told; /* the latest incarnation of this key that a peer has reported */
};

/* The state of the module instances.h. */
struct gs_instances {
    struct gs_statement statement; /* the statement that identifies this process */
    uint64_t counter_mono_ms;      /* when this process last told a later process with the same key to stop */
    gs_instance rival;     /* the process with the same key that is told to stop once `rival_commit` is stored */
    uint64_t rival_commit; /* the commit that must be stored before `rival` is told to stop; 0: none */
    struct gs_instance_seen seen[INSTANCES_MAX];
    uint32_t count;
};

#endif
