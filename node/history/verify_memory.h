/* Holds the states that a verification rebuilds, within a limit. It packs them once they take half of the limit, and
 * tells its owner when to add no further state and when to give one up. A single state may exceed the limit. */
#ifndef GS_NODE_HISTORY_VERIFY_MEMORY_H
#define GS_NODE_HISTORY_VERIFY_MEMORY_H

#include <globalstate/packer.h>

/* Set `limit`, and zero the other members. It must outlive its states. */
struct gs_verify_memory {
    uint64_t limit, bytes;
    uint64_t count; /* of the states that it holds */
    struct gs_packer packer;
};

/* Zero-initialize it. It must not move while it holds an aggregate. */
struct gs_verify_state {
    struct gs_aggregate *aggregate; /* owned; NULL: the state is not held */
    size_t bytes;
};

/* True if another state fits, with some room left for the others to grow. */
bool gs_verify_memory_has_room(const struct gs_verify_memory *memory);
/* True if the states exceed the limit, and one of them can be released without leaving none. */
bool gs_verify_memory_is_exceeded(const struct gs_verify_memory *memory);

/* Takes ownership of `aggregate`. */
void gs_verify_state_hold(struct gs_verify_memory *memory, struct gs_verify_state *state,
                          struct gs_aggregate *aggregate);
/* Applies a delta to a state that is held. Returns 0, or an error after which the states may only be released. */
int gs_verify_state_apply(struct gs_verify_memory *memory, struct gs_verify_state *state, const struct gs_delta *delta);
/* Frees the aggregate, if there is one. */
void gs_verify_state_release(struct gs_verify_memory *memory, struct gs_verify_state *state);

#endif
