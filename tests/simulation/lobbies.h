/* The clients and the oracle of test_expiry_law.c.
 *
 * A *lobby* is an aggregate that expires. Each event that changes it also changes its *twin*, which never expires. The
 * twin receives the same edits, and has an ordinary register in place of the expiry time. In every region and at every
 * time, the twin therefore shows what the lobby must contain, and until when. Some lobbies get a *successor*, which has
 * the same id, one gold or none, and no expiry time. Failures are reported through sim_fail. */
#ifndef GS_TESTS_SIMULATION_LOBBIES_H
#define GS_TESTS_SIMULATION_LOBBIES_H

#include "tests/simulation/world.h"

/* The situations without which the checks would prove little. */
enum sim_situation {
    SIM_SAW_REVIVAL,          /* a lobby has outlived the announcement of its expiry */
    SIM_SAW_REPORTED_REVIVAL, /* the same after a report of an earlier release */
    SIM_SAW_CANCELED_REVIVAL, /* the same through a cancellation */
    SIM_SAW_REJECTION,        /* the same after a rejected write that would have reused the id */
    SIM_SAW_SEASON,           /* the same with an ended season */
    SIM_SAW_DELETION,
    SIM_SAW_NEW_GOLD,     /* a successor has created the bounded counter again */
    SIM_SAW_FRAGMENT,     /* a write has outlived a concurrent DELETE */
    SIM_SAW_EVICTION,     /* a request has met a hidden lobby that was not in memory */
    SIM_SAW_PAUSED_MERGE, /* a region has accepted a write while its merge was paused */
    SIM_SAW_PAUSE,
    SIM_SAW_SUSPENSION,
    SIM_SAW_SNAPSHOT,
    SIM_SAW_DRAIN,
    SIM_SAW_JOIN,
    SIM_SAW_LOST_DISK,
    SIM_SAW_INHERITED,       /* lobbies have been deleted while a region did not act */
    SIM_SAW_LISTED,          /* a return has listed a write to an expired lobby */
    SIM_SAW_LOCK_EXPIRY,     /* see deposits.h */
    SIM_SAW_PUBLISHED_STATE, /* an event has shown the whole state to a copy */
    SIM_SAW_WITHHELD,        /* a worker has not received a void announcement */
    SIM_SAW_LATE_FINAL,      /* a final state has included a write that followed the announcement */
    SIM_SITUATIONS
};

struct sim_lobbies;

/* Creates the first lobbies in the running nodes. Some have the type SIM_BAG, whose expiry is reported as up to release
 * 0.8 (old_expiries.h). `seen` is borrowed, and its counts are increased. */
struct sim_lobbies *sim_lobbies_open(struct sim_world *world, bool is_verbose, uint64_t seen[SIM_SITUATIONS]);
/* Checks the responses that have arrived. Call it before and after a clock is set. */
void sim_lobbies_poll(struct sim_lobbies *all);
/* Sends a random request to each running node, without waiting. */
void sim_lobbies_play(struct sim_lobbies *all);
/* Records that the node has lost its disk, and with it some writes that it had accepted. */
void sim_lobbies_forgive(struct sim_lobbies *all, uint32_t node);
/* Returns the number of lobbies that the node hides. `with_rights` includes the deleted ones that still have rights. */
uint32_t sim_lobbies_count_hidden(const struct sim_lobbies *all, uint32_t node, bool with_rights);
/* True if no request is open, no lobby is about to expire, and none is hidden. */
bool sim_lobbies_are_settled(struct sim_lobbies *all);
/* Checks the states and the logs of a converged world. */
void sim_lobbies_check(struct sim_lobbies *all);
/* Prints the events of each lobby in the first node's log. */
void sim_lobbies_print(struct sim_lobbies *all);
/* Call it after the cores are freed. Accepts NULL. */
void sim_lobbies_free(struct sim_lobbies *all);

#endif
