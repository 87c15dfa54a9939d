/* The side that takes a snapshot (gossip/snapshot.h): an empty node gets the state of another region at one vector, and
 * the log from there.
 *
 *     an empty node hears of more than GS_BOOTSTRAP_EVENTS events
 *       → ASK: root and cut, signed by the sender     cheaper than the log? else the log it is
 *       → another member, if one is linked, is asked for its root at the same cut
 *       → from the root down: what the stage does not have yet is opened, or fetched as a chunk, and staged; an
 *         aggregate that is larger than a chunk comes in parts
 *       → what a start needs besides, checked by a start of its own
 *       → update.install: the store becomes one that begins at a base; then the core is made anew, of the states that
 *         are in memory already (staged.h) or of the store
 *
 * Nothing is believed but what hashes up to the signed root; versions and times, which the tree does not cover, are
 * under the chunk's signature. A sender whose answers do not fit what it has signed, or whom the other member
 * contradicts, is named, and another is asked. What is staged is kept beside the store and goes by content: after a
 * restart, and with another sender or a newer cut, only what differs is fetched. While it lasts, the node neither
 * writes nor pulls. */
#ifndef GS_NODE_CORE_BOOTSTRAP_H
#define GS_NODE_CORE_BOOTSTRAP_H

#include "gossip/snapshot.h"
#include "node/core/snapshot/staged.h"

struct gs_core;
struct gs_core_event;
struct gs_peer_state;
struct gs_update;
struct gs_compare;
struct gs_job;
struct gs_sync_peer;

enum {
    GS_BOOTSTRAP_EVENTS = 10000,        /* that a node lacks before it asks for a snapshot, by default */
    GS_BOOTSTRAP_EVENT_BYTES = 200,     /* of log, roughly */
    GS_BOOTSTRAP_LEAVES_MAX = 50000000, /* more than memory holds */
    GS_BOOTSTRAP_ANSWER_MS = 20000,
    GS_BOOTSTRAP_CHUNK_BYTES = 512 * 1024, /* to aim at */
    GS_BOOTSTRAP_SECOND_MS = 1000,         /* between two questions to the other member … */
    GS_BOOTSTRAP_SECONDS = 30,             /* … which is asked so often, once all else is there */
    GS_BOOTSTRAP_UNANSWERED = 10,          /* … and no answer in time counts so many times */
    GS_BOOTSTRAP_AVOIDED = 8,
    GS_BOOTSTRAP_FAILURES = 20 /* the node then copies the log, if a peer still has it */
};

enum gs_bootstrap_phase {
    GS_BOOTSTRAP_ASKING,
    GS_BOOTSTRAP_FETCHING,
    GS_BOOTSTRAP_BESIDES,
    GS_BOOTSTRAP_CONFIRMING,
    GS_BOOTSTRAP_INSTALLING
};

/* A subtree that is to be looked at; its hash and its leaves are verified. */
struct gs_bootstrap_node {
    struct gs_digest_prefix prefix;
    gs_hash hash;
    uint64_t count;
    bool open;  /* as a chunk it is too large */
    bool alone; /* it is one leaf, and larger than a chunk */
};

struct gs_bootstrap;

/* What the shell makes the store begin with. */
struct gs_core_install {
    struct gs_vector heads;
    uint64_t clock;
    struct gs_buffer besides; /* see giving.h */
};
void gs_core_install_free(struct gs_core_install *install);

void gs_bootstrap_close(struct gs_core *core);
/* A peer has told what it has: an empty node may begin. */
void gs_bootstrap_consider(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update);
int gs_bootstrap_answer(struct gs_core *core, struct gs_peer_state *peer, struct gs_snapshot *answer,
                        struct gs_update *update);
/* A root for a comparison that is not known here: the other member's, if it is. */
int gs_bootstrap_second(struct gs_core *core, struct gs_peer_state *peer, struct gs_compare *answer,
                        struct gs_update *update);
int gs_bootstrap_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_bootstrap_deadline(const struct gs_core *core);
void gs_bootstrap_peer_down(struct gs_core *core, uint64_t link);
/* GS_CORE_STAGED and GS_CORE_INSTALLED. The core requests a reload also after a failed installation, because only the
 * store can tell whether it was committed. If it was not, the next core continues with what is staged. */
int gs_bootstrap_staged(struct gs_core *core, struct gs_slice chunk);
int gs_bootstrap_installed(struct gs_core *core, int error, struct gs_update *update);
/* 0 … 100, and what it is at. */
uint32_t gs_bootstrap_percent(const struct gs_core *core);
const char *gs_bootstrap_stage(const struct gs_core *core);

/* bootstrap_tree.c: looks at subtrees of the root; pushes what the stage lacks. 0, GS_EFORMAT: what was sent does not
 * fit what is verified. */
void gs_bootstrap_push(struct gs_bootstrap *bootstrap, const struct gs_bootstrap_node *node);
int gs_bootstrap_take_nodes(struct gs_bootstrap *bootstrap, const struct gs_snapshot *nodes);
/* Stages a chunk with a verified signature, and appends its record to `ret_stage`. GS_EGAP: It was not expected. */
int gs_bootstrap_take_chunk(struct gs_core *core, const struct gs_snapshot *chunk, struct gs_buffer *ret_stage);
/* What a start needs besides, tried by a core of its own. 0, GS_ENOMEM, or why not. */
int gs_bootstrap_try(struct gs_core *core, const struct gs_bootstrap *bootstrap, uint64_t *ret_clock);

/* True while the node loads a peer's snapshot. */
bool gs_bootstrap_is_active(const struct gs_core *core);

/* The state of the transfer, for sync jobs. The texts are borrowed from the core. */
struct gs_bootstrap_report {
    const char *region; /* the sending region, or NULL while the node searches for one */
    const char *last_error;
    uint64_t received_bytes, total_bytes;
};

/* Returns that state. The transfer must be active. */
struct gs_bootstrap_report gs_bootstrap_report(const struct gs_core *core);

#endif
