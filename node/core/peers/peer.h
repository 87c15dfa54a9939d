/* The state of each linked peer. */
#ifndef GS_NODE_CORE_PEERS_PEER_H
#define GS_NODE_CORE_PEERS_PEER_H

#include "gossip/message.h"
#include "node/core/core.h"
#include "node/core/jobs/jobs.h"
#include "node/core/peers/admission.h"
#include "node/core/peers/clocks.h"
#include "node/core/volatile/volatile.h"

struct gs_core;

enum {
    /* With up to this many peers, each anti-entropy round sends a changed version vector to all of them. With more,
     * only one random peer receives it. */
    TELL_PEERS_MAX = 8,
    PEER_SILENCE_MS = 15000 /* a link that receives nothing for this long is dropped */
};

/* A missing dependency of a batch that a peer has sent: the events of `origin` up to `seq`. */
struct gs_late {
    gs_origin origin;
    uint64_t seq;
    uint64_t due_mono_ms; /* when this node requests the missing events; 0: no request is scheduled */
};

struct gs_peer_state {
    gs_peer id;
    gs_public_key key;
    char region[GS_REGION_NAME_MAX + 1];
    char address[128];
    bool is_relayed;     /* the peer has no link, but a path through other members (relay.h) */
    bool heard;          /* the peer's version vector has arrived */
    bool has_lost;       /* the peer has reported that it has purged events that this node lacks */
    bool vouched;        /* the peer has reported which events of this node's key it has */
    bool reading;        /* the log is being read for batches to send to this peer */
    bool reading_urgent; /* the current log read serves an urgent request of the peer (GS_VECTOR_URGENT) */
    bool pulling;        /* a request for batches awaits the peer's response */
    uint64_t up_mono_ms; /* when the link came up */
    uint32_t owed;       /* the flow-control credits to send to the peer once the batches received from it are stored */
    uint32_t credit;     /* how many more messages of batches this node may send before the peer grants more credit */
    bool out_of_credit;  /* sending batches is paused until the peer grants more flow-control credit */
    uint64_t pull_mono_ms;  /* when this node last requested batches */
    uint64_t heard_mono_ms; /* when the last message arrived */
    uint64_t ping_mono_ms;  /* when the last ping left */
    bool doubted; /* the failure detector does not consider the peer alive, so any message triggers a new check */
    uint64_t acked_mono_ms; /* when the last response to a ping arrived; initially, when the link came up */
    uint64_t vector_group;  /* the newest stored commit when this node last sent the peer its version vector */
    uint64_t round_trip_ms;
    uint64_t round_trips_ms[8], pong_count; /* a ring of the recent ones (closing/isolation.h) */
    uint64_t checked_mono_ms;               /* when the last ping left, including those for waiting requests */
    uint64_t unanswered_mono_ms;            /* when the oldest ping without a response left; 0: there is none */
    bool is_ping_due;                       /* a request was sent after the last ping */
    uint64_t packets_mono_ms;               /* when the current interval of the rate limit on packets began */
    uint64_t packets;                       /* what the link has delivered since, as GS_RELAY_RATE_MAX counts it */
    struct {
        uint64_t members; /* a bit for each member, chosen by its key */
        uint64_t until_mono_ms;
        uint64_t group; /* the newest stored commit when their events were last sent */
    } feed;             /* the members whose events this node relays to the peer at once (forward.h) */
    struct gs_admission admission;
    struct gs_clock_samples clock;
    struct gs_traffic traffic;
    struct gs_volatile_link volatiles;
    struct gs_late late;
    /* This node's last event that was sent in the link's low-priority (bulk) queue. Until the peer acknowledges it, new
     * batches use that queue too, so that they do not overtake it. */
    uint64_t bulk_own_seq;
    struct gs_vector known;   /* the events that the peer has or is about to receive */
    struct gs_vector told;    /* the version vector that the peer has reported */
    struct gs_spared *spared; /* owned; the origins whose batches the peer currently does not accept */
    uint32_t spared_count;
    struct {
        gs_origin origin;
        uint64_t seq;
    } stored,      /* the last event that the peer has confirmed as stored */
        delivered; /* the last event of the peer's latest origin that has arrived on this link */
    struct {
        gs_origin origin;
        uint64_t seq; /* the last event for which the peer awaits a storage confirmation; 0: none */
        uint64_t told;
    } wants;                    /* the peer awaits confirmation that this node has stored these events */
    struct gs_lease_word lease; /* the peer's request for a lease, which is pending if `asks` is set */
    uint64_t granted_mono_ms;   /* when this node sent the last lease request that the peer has granted */
    struct {                    /* the peer's last notice that it cannot write (closing/failure.h) */
        uint64_t cause, mono_ms;
        bool is_lasting;
    } failure;
    uint64_t asked_seq; /* the last local event for which this node has requested a storage confirmation */
    /* The last confirmation that this node has requested before transferring a home, and when (home/laggards.h). */
    struct gs_stored_word awaited;
    uint64_t awaited_mono_ms;
    uint64_t volunteered_seq;   /* the peer's last event that this node has confirmed with a request for a home */
    uint64_t transfers_mono_ms; /* when the current interval of the rate limit on rights transfers began */
    uint32_t transfers;         /* the number of rights transfers to the peer since `transfers_mono_ms` */
    uint64_t forks_mono_ms;     /* when this node last sent fork proofs to the peer */
    uint64_t decisions_mono_ms; /* when this node last sent fork decisions to the peer */
    gs_origin compared;         /* a forked origin whose history was compared with the peer's */
    uint64_t same_seq; /* this node and the peer have the same events of the origin `compared` up to this one */
    struct {           /* the peer's request for a range of one origin's events (ranges.c) */
        bool reading;
        uint64_t session;
        gs_origin origin;
        uint64_t after, until;
    } range;
    /* When `base_told` and `base_stored` were recorded. They are taken when a version vector arrives from the peer, and
     * retained for at least half a sync interval and two round trips. Events that the peer lacked then and still lacks
     * were not merely in transit. */
    uint64_t base_mono_ms;
    struct gs_vector base_told;   /* the version vector that the peer had reported at `base_mono_ms` */
    struct gs_vector base_stored; /* the version vector that this node had stored at `base_mono_ms` */
};

/* The peers that have a link to this node. */
struct gs_peers {
    struct gs_peer_state list[GS_CORE_PEERS_MAX];
    uint32_t count;
    struct gs_peer_state rejected[GS_CORE_PEERS_MAX]; /* for their versions (admission.h); they own no memory */
    uint32_t rejected_count;
};

/* Returns the admitted peer with this link, or NULL. */
struct gs_peer_state *gs_peer_find(struct gs_core *core, gs_peer id);
/* True if the key is this node's. */
bool gs_key_is_own(const struct gs_core *core, const gs_public_key *key);
/* Returns the rejected peer with this key, or NULL. */
const struct gs_peer_state *gs_peer_find_rejected(const struct gs_core *core, const gs_public_key *key);

/* Call when there is a new decision on how to resolve a fork. Resets the rate limit, so that the decisions can be sent
 * to every peer at once. */
void gs_peers_note_fork_decision(struct gs_core *core);

#endif
