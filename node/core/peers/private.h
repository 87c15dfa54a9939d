/* The state of the modules in peers/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_PEERS_PRIVATE_H
#define GS_NODE_CORE_PEERS_PRIVATE_H

#include "node/core/peers/clocks.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"
#include "node/core/peers/sync.h"

/* The state of the module sync.h. */
struct gs_sync {
    struct gs_vector young; /* this node's stored version vector at the last anti-entropy round */
    /* This node's stored version vector at the anti-entropy round before the last. Batches pushed by then have arrived
     * or are lost. */
    struct gs_vector aged;
    uint64_t ping_mono_ms;            /* when the links to peers are next checked, if there are any */
    uint64_t exchange_mono_ms;        /* when version vectors are next exchanged with a random peer */
    uint64_t pull_not_before_mono_ms; /* the earliest time to request more batches, under a sync job's rate limit */
};

/* The state of the module members.h. */
struct gs_members {
    struct gs_member_entry *entries[GS_MEMBERS_MAX]; /* owned; the other members, sorted by key */
    uint32_t count;
    struct gs_member own;
    struct gs_buffer own_record;
    uint64_t number_seen; /* the highest version number seen in any membership record that describes this node */
    uint64_t refuted_mono_ms;
    bool trust_changed;
    bool note_due;
    uint64_t note_mono_ms;     /* the earliest time at which the member list is saved */
    uint64_t look_mono_ms;     /* the time of the next check of all members */
    uint64_t exchange_mono_ms; /* when the membership records are next compared with those of a random peer */
    uint64_t due_mono_ms;      /* when the core is due to run next; a much later run reveals a process pause; 0: none */
    uint64_t health_mono_ms;   /* the time of the next update of `distress` */
    uint32_t distress;         /* how unreliable this node's failure detection is, up to GS_DISTRESS_MAX */
    struct gs_forward forwards[GS_FORWARDS_MAX];
    uint32_t forward_count;
    struct gs_peer_state *relayed[GS_MEMBERS_MAX]; /* the relayed peers (relay.h), which `entries` own */
    uint32_t relayed_count;
    uint64_t relay_mono_ms; /* when gs_paths_look is due, apart from `look_mono_ms`; 0: never */
};

/* The state of the module clocks.h. */
struct gs_clocks {
    gs_hlc hlc;            /* the hybrid logical clock: no event that this node has written or observed is later */
    int64_t error_ms;      /* the median of the regions' clocks minus the local wall clock */
    int64_t step_ms;       /* the wall clock minus the monotonic clock when `error_ms` was computed */
    int64_t right_step_ms; /* `step_ms` when a peer last agreed with the local clock; 0: none has in this boot */
    bool news; /* `error_ms` must be recomputed, because a peer's clock sample has arrived or its link has closed */
    uint64_t wait_until_mono_ms;
    uint32_t agreeing, disagreeing; /* the counts of linked regions within and beyond max_skew of the local clock */
    int64_t earliest_ms, latest_ms; /* the earliest and the latest of all clocks, minus the local clock */
    struct gs_removal_time removal;
};

/* The state of the module forms.h. */
struct gs_forms {
    bool declared; /* the log has this node's current feature level */
};

/* The state of the module keepers.h. */
struct gs_keepers {
    bool wanted;     /* this node needs all members to agree on the cluster membership */
    uint64_t agreed; /* the number of the membership declaration that all members shared at the last check, or 0 */
    bool left;       /* a deleted bounded counter has a pool that another region was responsible for emptying */
    uint64_t look_mono_ms; /* when the agreement on the membership is next checked; 0: at once */
    uint32_t closed_count; /* the closed origins at the last check; a closing may complete the agreement */
    /* The last agreement that this process has seen complete (keepers.h, "During a change"). */
    struct gs_keepers_standing {
        const struct gs_origin_state *self; /* this node's origin in it; NULL: there is none */
        bool follows;
        uint32_t agreed_count, count;
        /* Its `agreed_count` members, followed by the other origins of all sets that this node has declared since. */
        const struct gs_origin_state *origins[GS_MEMBERS_MAX];
    } standing;
};

#endif
