/* Commands that wait for other regions: writes that lack rights of bounded counters, and writes that are stored here
 * and are to be stored elsewhere before they are answered. Bounded in number (GS_WAITS_MAX, and what each command
 * allows) and in time (`wait_ms` of the command). */
#ifndef GS_NODE_CORE_WAITS_H
#define GS_NODE_CORE_WAITS_H

#include "gossip/message.h"
#include "node/model/command.h"

struct gs_core;
struct gs_peer_state;
struct gs_update;

enum {
    GS_WAITS_MAX = 4096,
    GS_LACKING_MAX = 8,       /* bounded counters whose rights a waiting command keeps from younger ones */
    GS_WAIT_LOOK_MS = 250,    /* who waits looks again, and asks again, after so long */
    GS_RIGHTS_GIFTS_MAX = 250 /* transfers to one region in a second, because it asked */
};

/* A bounded counter that a command takes from. */
struct gs_lacking {
    uint8_t counter[16]; /* hash of its aggregate's name and its path */
    int64_t needed;      /* rights that the command needs in all, those that are here included */
};

struct gs_wait {
    struct gs_command *command;
    bool is_stored; /* here: it waits for other regions' disks; else for rights */
    bool reads;     /* it waits for what an aggregate's home has written */
    bool homes;     /* it waits for the homes of its aggregates */
    struct gs_wait_watched {
        uint32_t write, change;
        uint64_t mark; /* of its moves */
    } watched;         /* … of which this one stands for all, if they are many */
    struct gs_vector needed;
    uint64_t look_mono_ms; /* it is looked at then, if not before; 0: as all are */
    uint32_t lacking_count;
    struct gs_lacking lacking[GS_LACKING_MAX];
};

/* True if the command may wait now: it wants to, its time is not up, and there is room. */
bool gs_waits_may(const struct gs_core *core, const struct gs_command *command);
/* Takes the command, and the wait's vector. GS_ENOMEM: neither. */
int gs_waits_add(struct gs_core *core, const struct gs_wait *wait, struct gs_update *update);
/* After every step: tries again what may have come, and answers what has waited for long enough. */
int gs_waits_step(struct gs_core *core, struct gs_update *update);
uint64_t gs_waits_deadline(const struct gs_core *core);
/* A delta was applied. */
void gs_waits_notice(struct gs_core *core, const struct gs_delta *delta);
/* Answers those that wait for rights, with `error`; and, if `all`, the others with what is known. */
void gs_waits_fail(struct gs_core *core, int error, bool all, struct gs_update *update);
void gs_waits_close(struct gs_core *core);

/* lacking.c */
/* One of the command's writes from `first` to `end` has the error GS_EBOUND. `*ret_waits`: reachable regions hold what
 * is missing, they were asked, and the command is taken. Otherwise one of these writes has its final error: the one
 * that a node with all rights would return, or else GS_EBOUND with `is_unreachable`. 0 or GS_ENOMEM. */
int gs_rights_await(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end, bool *ret_waits,
                    struct gs_update *update);
/* Names a counter for gs_lacking. */
void gs_rights_name(struct gs_slice type, struct gs_slice id, const struct gs_path *path, uint8_t ret_counter[16]);

/* delays.c: `*ret_waits` if one of the writes from `first` to `end` should wait for an event that another region is
 * about to write; the command is then taken. 0, or a failure of the core. */
int gs_delays_await(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end, bool *ret_waits,
                    struct gs_update *update);

/* giving.c: a region asks us for rights. */
int gs_rights_asked(struct gs_core *core, struct gs_peer_state *peer, const struct gs_rights_question *question);

/* elsewhere.c */
/* Answers a command whose writes are stored here; or keeps it until as many regions have them as it wants. */
int gs_elsewhere_answer(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Looks at one that waits. Takes it. */
int gs_elsewhere_look(struct gs_core *core, struct gs_wait *wait, struct gs_update *update);
/* How many regions there are that can store a write, this one included. */
uint32_t gs_elsewhere_regions(const struct gs_core *core);
/* A peer asks what we have on disk, or says what it has. */
int gs_elsewhere_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_stored_word *word,
                         struct gs_update *update);
/* A commit is stored: who has asked is told. */
int gs_elsewhere_tell(struct gs_core *core, struct gs_update *update);

/* Schedules a retry of the waiting commands, because something has changed for which they may wait. */
void gs_waits_wake(struct gs_core *core);
/* True if the node is stopping, so that no command may begin to wait. */
bool gs_waits_are_shut(const struct gs_core *core);
/* Returns the number of waiting commands. */
uint32_t gs_waits_count(const struct gs_core *core);
/* Returns one wait. The oldest has index 0. */
const struct gs_wait *gs_waits_at(const struct gs_core *core, uint32_t index);

#endif
