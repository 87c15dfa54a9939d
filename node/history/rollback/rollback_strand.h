/* A strand is one aggregate's part in the search for consequences. Only rollback_consequences.c uses this header.
 *
 * A replay holds several copies of a state, which is too much for thousands of players at once. So the search can run a
 * strand to its end with the roles that it expects, and then suspend it. A suspended strand has no replay, and answers
 * from the recorded steps. If an event gets another role than expected, the strand is replayed again. */
#ifndef GS_NODE_HISTORY_ROLLBACK_ROLLBACK_STRAND_H
#define GS_NODE_HISTORY_ROLLBACK_ROLLBACK_STRAND_H

#include "node/history/rollback/rollback_consequences.h"
#include "node/history/rollback/rollback_replay.h"

/* The place of an event in the order of timestamps. */
struct gs_moment {
    gs_hlc clock;
    struct gs_rollback_event id;
};

static inline struct gs_moment gs_moment_of(const struct gs_delta *delta) {
    return (struct gs_moment){delta->clock, {delta->origin, delta->seq}};
}

struct gs_strand_step {
    struct gs_moment moment;
    const struct gs_lack *lack; /* NULL if the event lacks nothing */
    enum gs_role role;
    bool is_canceled, may_depend, overwrites;
};

/* It owns all that it refers to. */
struct gs_strand {
    size_t bytes; /* of the strand with its steps and its key */
    struct gs_arena lacks;
    struct gs_read_key key;
    struct gs_replay *replay;      /* NULL while it is suspended */
    uint64_t events_read;          /* by all of its replays */
    struct gs_consequences ending; /* what the expected roles leave behind; it borrows from the search's result */
    uint32_t count, next;
    struct gs_strand_step steps[]; /* the first affected event and all later ones */
};

/* Makes a strand for the events of a loaded replay from `first` on, or returns NULL. The caller then resumes it. */
struct gs_strand *gs_strand_new(const struct gs_replay *replay, const struct gs_rollback_event *first,
                                struct gs_memory *memory);
void gs_strand_free(struct gs_strand *strand);

static inline struct gs_strand_step *gs_strand_peek(struct gs_strand *strand) {
    return &strand->steps[strand->next];
}

/* Takes a loaded replay in any case, and passes the events before the next one with their roles. Returns GS_EGONE if
 * the replay has other events than the strand, or an error of gs_replay_begin. */
int gs_strand_resume(struct gs_strand *strand, struct gs_replay *replay, struct gs_named_test named);
/* Sets `lack` and `overwrites` of the next step. Errors are those of gs_replay_find_lack. */
int gs_strand_examine(struct gs_strand *strand, struct gs_past_schemas *schemas);
/* Passes the next event. A suspended strand must expect that role. Errors are those of gs_replay_pass. */
int gs_strand_pass(struct gs_strand *strand, enum gs_role role);

#endif
