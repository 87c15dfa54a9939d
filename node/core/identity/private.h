/* The state of the modules in identity/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_IDENTITY_PRIVATE_H
#define GS_NODE_CORE_IDENTITY_PRIVATE_H

#include "node/core/identity/absent.h"
#include "node/core/identity/catch_up.h"
#include "node/core/identity/incarnation.h"
#include "node/core/identity/instances.h"
#include "node/core/identity/start.h"

/* The check of a start against the peers. */
struct gs_start {
    bool is_witnessed;         /* the log is complete, by numbered.h or node/model/store_witness.h */
    bool awaits_only_clocks;   /* the node has no log of its own, so it waits only for the peers' clocks */
    bool begin_anew;           /* the wait for peers ends with a new incarnation */
    uint64_t deadline_mono_ms; /* when the wait ends at the latest */
};

/* The times are readings of `elapsed_ms`. */
struct gs_catch_up {
    struct gs_vector target;
    struct gs_vector untrusted;             /* origins of the target whose keys this node does not trust */
    gs_public_key heard[GS_CORE_PEERS_MAX]; /* the peers whose vectors are in the target */
    uint32_t heard_count;
    uint32_t unreachable;    /* see gs_core_set_unreachable */
    uint64_t target_wall_ms; /* the wall clock when the target last grew */
    uint64_t elapsed_ms;     /* since the start, without the time in which this process did not run */
    uint64_t step_mono_ms;   /* the monotonic clock of the previous step */
    uint64_t linked_ms;      /* when the last link came up within the time to connect */
    uint64_t offered_ms;     /* when a linked peer last had a missing event in its log */
    uint64_t progress_ms;    /* when `progress_mark` last changed */
    uint64_t progress_mark;
    uint64_t round_ms;     /* when the target last advanced */
    uint64_t round_events; /* the most events that were missing since then */
    bool is_importing;     /* the transfer has ended, and only the import remains */
};

/* The state of the module absent.h. */
struct gs_absent {
    gs_public_key keys[GS_CORE_PEERS_MAX];
    uint32_t count;
    uint64_t stopped_ms; /* by the wall clock; 0 if there is no note */
};

/* This node's incarnation according to the note GS_NOTE_SELF, which may differ from the log. */
struct gs_own_incarnation {
    bool has_noted; /* the store has that note */
    gs_incarnation noted;
    gs_instance noted_machine;
    bool must_note;             /* the note has to be written */
    gs_incarnation latest_told; /* the latest incarnation of this key that a peer has reported */
};

/* The state of the module instances.h. */
struct gs_instances {
    struct gs_statement statement; /* the statement that identifies this process */
    uint64_t counter_mono_ms;      /* when this process last responded to a rival */
    gs_instance rival;             /* the rival that gets a response once commit `rival_commit` is stored */
    uint64_t rival_commit;         /* 0: no response is pending */
    struct gs_instance_seen seen[INSTANCES_MAX];
    uint32_t count;
};

#endif
