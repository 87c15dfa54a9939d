/* What is known of a linked peer. */
#ifndef GS_NODE_CORE_PEERS_PEER_H
#define GS_NODE_CORE_PEERS_PEER_H

#include "gossip/message.h"
#include "node/core/core.h"
#include "node/core/jobs/jobs.h"
#include "node/core/peers/clocks.h"
#include "node/core/volatile/volatile.h"

struct gs_core;

enum {
    TELL_PEERS_MAX = 8,     /* with more peers than this, only the random exchange tells them what we have */
    PEER_SILENCE_MS = 15000 /* a link on which nothing was heard for so long is dropped */
};

/* Events that a peer's batch waits for. */
struct gs_late {
    gs_origin origin;
    uint64_t seq;
    uint64_t due_mono_ms; /* when they are asked for; 0: not */
};

struct gs_peer_state {
    gs_peer id;
    gs_public_key key;
    char region[GS_REGION_NAME_MAX + 1];
    char address[128];
    bool heard;             /* its vector is known */
    bool has_lost;          /* it has answered that its log no longer has what we lack */
    bool vouched;           /* it has answered what it holds of our key */
    bool reading;           /* a log read for it is under way */
    bool reading_urgent;    /* that read was for an urgent vector */
    bool pulling;           /* we have asked and not been answered */
    uint64_t up_mono_ms;    /* when the link came up */
    uint32_t owed;          /* parts of its answer that came and are not stored yet: each grants another one then */
    uint32_t credit;        /* parts of our answer that it may still be sent */
    bool out_of_credit;     /* there are more parts for it */
    uint64_t pull_mono_ms;  /* when we asked */
    uint64_t heard_mono_ms; /* when anything came last */
    uint64_t ping_mono_ms;  /* when the last ping left */
    bool doubted;           /* its member is not alive: what comes of it is news */
    uint64_t acked_mono_ms; /* when the last answer to one came; at first, when the link came up */
    uint64_t vector_group;  /* stored_group when we last told it our vector */
    uint64_t round_trip_ms;
    struct gs_clock_heard clock;
    struct gs_traffic traffic;
    struct gs_volatile_link volatiles;
    struct gs_late late;
    uint64_t bulk_own_seq; /* our events up to here went to it in the bulk lane, and it has not said that it has them */
    struct gs_vector known;   /* what it has, or is about to get */
    struct gs_vector told;    /* what it said it has */
    struct gs_spared *spared; /* origins of which it takes nothing for now; owned */
    uint32_t spared_count;
    struct {
        gs_origin origin;
        uint64_t seq;
    } stored; /* it has said that it has these on disk */
    struct {
        gs_origin origin;
        uint64_t seq; /* 0: nothing, or all of it is told */
        uint64_t told;
    } wants;                    /* it wants to hear when we have these */
    uint64_t asked_seq;         /* we have asked it about our events up to here */
    uint64_t gifts_mono_ms;     /* since when … */
    uint32_t gifts;             /* … so many transfers went to it */
    uint64_t forks_mono_ms;     /* when we last sent it proofs of forks */
    uint64_t decisions_mono_ms; /* … and decisions about them */
    gs_origin compared;         /* a forked origin, of which it has what we have … */
    uint64_t same_seq;          /* … up to here */
    struct {                    /* ranges.c: its question about one origin */
        bool reading;
        uint64_t session;
        gs_origin origin;
        uint64_t after, until;
    } range;
    /* A picture taken at one of its vectors and kept for at least an interval: what it lacked then and lacks still was
     * not merely on its way. */
    uint64_t base_mono_ms;
    struct gs_vector base_told;   /* what it said then */
    struct gs_vector base_stored; /* what we had then */
};

/* The peers that have a link to this node. */
struct gs_peers {
    struct gs_peer_state list[GS_CORE_PEERS_MAX];
    uint32_t count;
};

struct gs_peer_state *gs_peer_find(struct gs_core *core, gs_peer id);

/* Allows the fork decisions to be sent to every peer again without delay. */
void gs_peers_note_fork_decision(struct gs_core *core);

#endif
