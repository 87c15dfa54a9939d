/* Commands that wait for other regions, such as writes that lack rights of bounded counters, or that other regions must
 * store before the response. GS_WAITS_MAX and the command's `waits_max` limit their number, and its `wait_ms` limits
 * the time. */
#ifndef GS_NODE_CORE_WAITS_H
#define GS_NODE_CORE_WAITS_H

#include "gossip/message.h"
#include "node/model/command.h"

struct gs_core;
struct gs_peer_state;
struct gs_update;

enum {
    GS_WAITS_MAX = 4096,
    GS_LACKING_MAX = 8,     /* the limit of counters whose rights a waiting command reserves against newer commands */
    GS_WAIT_RETRY_MS = 250, /* the interval at which a waiting command retries and repeats its requests */
    GS_RIGHTS_TRANSFERS_MAX = 250 /* the most transfers of rights per second at one region's request */
};

/* A bounded counter from which a command spends. */
struct gs_lacking {
    uint8_t counter[16]; /* hash of its aggregate's name and its path */
    int64_t needed;      /* the total rights that the command needs, including those that this region holds */
};

struct gs_wait {
    struct gs_command *command;
    bool is_stored; /* the write is stored here, and waits for other regions to store it, not for rights */
    bool reads;     /* the command is a read that waits for the events of an aggregate's home */
    bool homes;     /* the command waits for this region to become the home of its aggregates */
    struct gs_wait_watched {
        uint32_t write, change;
        uint64_t mark; /* changes whenever the home moves */
    } watched;         /* if the command needs many homes, the one whose move triggers a retry */
    struct gs_vector needed;
    uint64_t look_mono_ms; /* the latest time of the next retry; 0: the common interval applies */
    uint32_t lacking_count;
    struct gs_lacking lacking[GS_LACKING_MAX];
};

/* True if the command allows waiting, its deadline has not passed, and the limit of waiting commands is not reached. */
bool gs_waits_may(const struct gs_core *core, const struct gs_command *command);
/* Adds `wait->command` to the commands that wait for other regions. Takes ownership of the command and of
 * `wait->needed`, unless it returns GS_ENOMEM. */
int gs_waits_add(struct gs_core *core, const struct gs_wait *wait, struct gs_update *update);
/* After each step, retries the commands that may be unblocked, and responds to those that have timed out. */
int gs_waits_step(struct gs_core *core, struct gs_update *update);
uint64_t gs_waits_deadline(const struct gs_core *core);
/* Call for each applied delta, because it may unblock a waiting command. */
void gs_waits_notice(struct gs_core *core, const struct gs_delta *delta);
/* Fails the waiting commands with `error`, except for committed writes that only wait for other regions to store them.
 * With `all`, these writes get their responses too: GS_ENOTSTORED if too few regions have stored them. */
void gs_waits_fail(struct gs_core *core, int error, bool all, struct gs_update *update);
void gs_waits_close(struct gs_core *core);

/* The next two functions serve writes that lack rights of bounded counters (lacking.c). */
/* Call when one of the command's writes in [first, end) has failed with GS_EBOUND, for lack of rights. If reachable
 * regions hold the missing rights and the command may wait, requests them, takes ownership of the command, and sets
 * `*ret_waits`. Otherwise gives one of the writes its final error: the one that a node with all rights would return, or
 * else GS_EBOUND with `is_unreachable`. Returns 0 or GS_ENOMEM. */
int gs_rights_await(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end, bool *ret_waits,
                    struct gs_update *update);
/* Computes the hash that identifies a counter in gs_lacking. */
void gs_rights_name(struct gs_slice type, struct gs_slice id, const struct gs_path *path, uint8_t ret_counter[16]);

/* Delays the command if one of its writes in [first, end) depends on an event that another region is about to write,
 * such as the declaration of its feature level (delays.c). In that case, takes ownership of the command and sets
 * `*ret_waits`. Returns 0 or a fatal error. */
int gs_delays_await(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end, bool *ret_waits,
                    struct gs_update *update);

/* Handles a peer's request for rights (serve_rights.c). */
int gs_rights_asked(struct gs_core *core, struct gs_peer_state *peer, const struct gs_rights_question *question);

/* The gs_elsewhere functions implement the Stored-In header, which delays a response until other regions have stored
 * the write (elsewhere.c). */
/* Responds to a locally stored command, or makes it wait until the requested number of regions have stored its
 * writes. */
int gs_elsewhere_respond(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Checks again whether enough regions have stored a waiting write. Responds if they have, and otherwise queues the wait
 * again or, if it may wait no longer, responds with GS_ENOTSTORED. Takes ownership of the wait's command and vector. */
int gs_elsewhere_retry(struct gs_core *core, struct gs_wait *wait, struct gs_update *update);
/* Returns the number of regions that can store a write, including this one. */
uint32_t gs_elsewhere_regions(const struct gs_core *core);
/* Handles a message in which a peer asks this node to confirm that events are on disk, or confirms that they are on the
 * peer's disk. */
int gs_elsewhere_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_stored_word *word,
                         struct gs_update *update);
/* Confirms which events are on this node's disk to the peers that requested it. Call it after each commit. */
int gs_elsewhere_confirm(struct gs_core *core, struct gs_update *update);

/* Schedules a retry of the waiting commands, because something has changed for which they may wait. */
void gs_waits_wake(struct gs_core *core);
/* True if the node is stopping, so that no command may begin to wait. */
bool gs_waits_are_shut(const struct gs_core *core);
/* Returns the number of waiting commands. */
uint32_t gs_waits_count(const struct gs_core *core);
/* Returns the entry of one waiting command. The oldest has index 0. */
const struct gs_wait *gs_waits_at(const struct gs_core *core, uint32_t index);

#endif
