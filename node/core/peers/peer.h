/* The state of each linked peer. */
#ifndef GS_NODE_CORE_PEERS_PEER_H
#define GS_NODE_CORE_PEERS_PEER_H

#include "gossip/message.h"
#include "node/core/core.h"
#include "node/core/jobs/jobs.h"
#include "node/core/peers/clocks.h"
#include "node/core/volatile/volatile.h"

struct gs_core;

enum {
    TELL_PEERS_MAX = 8,     /* with more peers than this, only the random exchange sends them this node's vector */
    PEER_SILENCE_MS = 15000 /* a link that receives nothing for this long is dropped */
};

/* Events that a peer's batch waits for. */
struct gs_late {
    gs_origin origin;
    uint64_t seq;
    uint64_t due_mono_ms; /* when this node requests them; 0: no request is scheduled */
};

struct gs_peer_state {
    gs_peer id;
    gs_public_key key;
    char region[GS_REGION_NAME_MAX + 1];
    char address[128];
    bool heard;             /* the peer's version vector has arrived */
    bool has_lost;          /* the peer has reported that it has purged events that this node lacks */
    bool vouched;           /* the peer has reported which events of this node's key it has */
    bool reading;           /* a log read for it is under way */
    bool reading_urgent;    /* that read was for an urgent vector */
    bool pulling;           /* a request for batches awaits the peer's response */
    uint64_t up_mono_ms;    /* when the link came up */
    uint32_t owed;          /* received parts that are not stored yet; each earns the peer one credit once stored */
    uint32_t credit;        /* the number of response parts that this node may still send to the peer */
    bool out_of_credit;     /* more parts are waiting for the peer's credit */
    uint64_t pull_mono_ms;  /* when this node last requested batches */
    uint64_t heard_mono_ms; /* when the last message arrived */
    uint64_t ping_mono_ms;  /* when the last ping left */
    bool doubted;           /* the member is not considered alive, so any message from it triggers a new check */
    uint64_t acked_mono_ms; /* when the last response to a ping arrived; initially, when the link came up */
    uint64_t vector_group;  /* `stored_group` when this node last sent its vector to the peer */
    uint64_t round_trip_ms;
    struct gs_clock_samples clock;
    struct gs_traffic traffic;
    struct gs_volatile_link volatiles;
    struct gs_late late;
    uint64_t bulk_own_seq;    /* local events up to this one were sent in the bulk lane, and are not acknowledged */
    struct gs_vector known;   /* the events that the peer has or is about to receive */
    struct gs_vector told;    /* the version vector that the peer has reported */
    struct gs_spared *spared; /* owned; the origins whose batches the peer currently does not accept */
    uint32_t spared_count;
    struct {
        gs_origin origin;
        uint64_t seq;
    } stored; /* the last event that the peer has confirmed as stored */
    struct {
        gs_origin origin;
        uint64_t seq; /* 0: no confirmation is outstanding */
        uint64_t told;
    } wants;                    /* the peer awaits confirmation that this node has stored these events */
    uint64_t asked_seq;         /* the last local event for which this node has requested a storage confirmation */
    uint64_t transfers_mono_ms; /* the start of the rate limit's current interval */
    uint32_t transfers;         /* the number of rights transfers to the peer in that interval */
    uint64_t forks_mono_ms;     /* when this node last sent fork proofs to the peer */
    uint64_t decisions_mono_ms; /* when this node last sent fork decisions to the peer */
    gs_origin compared;         /* a forked origin whose history was compared with the peer's */
    uint64_t same_seq;          /* both histories of `compared` are equal up to this event */
    struct {                    /* the peer's request for a range of one origin's events (ranges.c) */
        bool reading;
        uint64_t session;
        gs_origin origin;
        uint64_t after, until;
    } range;
    /* A baseline, recorded when a vector arrives from the peer and retained for at least one interval. Events that the
     * peer lacked then and still lacks were not merely in transit. */
    uint64_t base_mono_ms;
    struct gs_vector base_told;   /* the peer's reported vector at the baseline */
    struct gs_vector base_stored; /* this node's stored vector at the baseline */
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
