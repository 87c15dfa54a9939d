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
    struct gs_vector young;           /* the stored heads at the last exchange */
    struct gs_vector aged;            /* at the exchange before it: batches pushed by then have arrived or are lost */
    uint64_t ping_mono_ms;            /* the next check of the links, if there are any */
    uint64_t exchange_mono_ms;        /* the next exchange of vectors with a random peer */
    uint64_t pull_not_before_mono_ms; /* enforces the rate limit of a sync job */
};

/* The state of the module members.h. */
struct gs_members {
    struct gs_member_entry *entries[GS_MEMBERS_MAX]; /* owned; sorted by key; never our own */
    uint32_t count;
    struct gs_member own;
    struct gs_buffer own_record;
    uint64_t number_seen; /* of our own records, the greatest that was ever met */
    uint64_t refuted_mono_ms;
    bool trust_changed;
    bool note_due;
    uint64_t note_mono_ms;     /* not before */
    uint64_t look_mono_ms;     /* next look at everybody */
    uint64_t exchange_mono_ms; /* next exchange of numbers */
    uint64_t due_mono_ms;      /* when this step should have come at the latest; 0: no matter */
    uint64_t health_mono_ms;   /* next look at ourselves */
    uint32_t distress;         /* 0 … GS_DISTRESS_MAX: how little our own observations are worth */
    struct gs_forward forwards[GS_FORWARDS_MAX];
    uint32_t forward_count;
};

/* The state of the module clocks.h. */
struct gs_clocks {
    gs_hlc hlc;            /* the hybrid logical clock: no event that this node has written or observed is later */
    int64_t error_ms;      /* how far the time that counts is ahead of our clock */
    int64_t step_ms;       /* our wall clock less our monotonic one, when that was found */
    int64_t right_step_ms; /* the same, when somebody last agreed with our clock; 0: nobody has, in this boot */
    bool news;             /* a peer's clock was heard, or its link is gone */
    uint64_t wait_until_mono_ms;
    uint32_t agreeing, disagreeing; /* linked regions whose clocks are within max_skew of ours, and the others */
    int64_t earliest_ms, latest_ms; /* how far the earliest and the latest of all clocks are ahead of ours */
    struct gs_removal_time removal;
};

/* The state of the module forms.h. */
struct gs_forms {
    bool declared; /* the log has this node's current feature level */
};

/* The state of the module keepers.h. */
struct gs_keepers {
    bool wanted;           /* this node needs an agreement */
    uint64_t agreed;       /* when we last looked, all had declared this number: somebody could draw; 0: not */
    bool left;             /* something was deleted, and has a pool that somebody else was to draw and spend */
    uint64_t look_mono_ms; /* the next look; 0: at once */
};

#endif
