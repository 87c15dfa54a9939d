/* Holds the states that a verification rebuilds, within a limit that only a single state may exceed.
 *
 * States are packed once they take half of the limit, except for the newest, because many are released at once. Beyond
 * the limit, the least recently changed ones move to a temporary file, which has no name and is created only then. The
 * deltas of such a state are appended to it there, and it is loaded only if it is read or they have filled its slot.
 * Each delta therefore costs time in proportion to its own size, in whatever order the states change, and the file
 * stays within a few times the size of the states.
 *
 * If the file cannot be created or written, further states stay in memory, because a backup matters more than the
 * limit.
 *
 * After a function has returned an error, the states may only be released. */
#ifndef GS_NODE_HISTORY_VERIFY_MEMORY_H
#define GS_NODE_HISTORY_VERIFY_MEMORY_H

#include <globalstate/error.h>
#include <globalstate/packer.h>

/* Zero-initialize it. It must not move while it holds a state. */
struct gs_verify_state {
    struct gs_aggregate *aggregate; /* owned; NULL unless the state is in memory */
    size_t bytes;
    struct gs_verify_state *older, *newer;
    struct {
        uint64_t offset;
        size_t capacity, length;
        size_t state_length; /* the deltas follow the encoded state */
    } slot;                  /* in the file; outdated while the state is in memory */
};

/* Set the first three members, and zero the others. Release its states before closing it. */
struct gs_verify_memory {
    uint64_t limit;
    const char *directory;      /* borrowed; for the file. NULL: TMPDIR, or else /var/tmp or /tmp */
    struct gs_problem *problem; /* borrowed; describes a failure to read the file, which is GS_EIO */
    uint64_t bytes;
    struct gs_verify_state *oldest, *newest;
    struct gs_packer packer;
    int file;            /* open if `file_bytes` is not 0 */
    uint64_t file_bytes; /* the end of the last slot */
    bool is_unwritable;  /* a state could not be moved to the file */
};
void gs_verify_memory_close(struct gs_verify_memory *memory);

/* Takes ownership of `aggregate`, even on failure. */
int gs_verify_state_hold(struct gs_verify_memory *memory, struct gs_verify_state *state,
                         struct gs_aggregate *aggregate);
/* Applies a delta to a state that is held. If the delta does not fit the state, a later call may return that error. */
int gs_verify_state_apply(struct gs_verify_memory *memory, struct gs_verify_state *state, const struct gs_delta *delta);
/* Brings a state that is held into `state->aggregate`, where it stays until the next call for another state. */
int gs_verify_state_load(struct gs_verify_memory *memory, struct gs_verify_state *state);
/* Frees the aggregate, if there is one. */
void gs_verify_state_release(struct gs_verify_memory *memory, struct gs_verify_state *state);

#endif
