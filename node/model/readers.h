/* The players who may read one state of an aggregate, as the `access` rules of its type define them. The set is
 * immutable, so any thread can authorize a player against a view without asking the core. */
#ifndef GS_NODE_MODEL_READERS_H
#define GS_NODE_MODEL_READERS_H

#include "node/base/player_id.h"

#include <globalstate/codec.h>
#include <globalstate/error.h>

#include <stdbool.h>

/* One allocation, which free() releases. */
struct gs_readers {
    size_t size; /* bytes of the allocation */
    uint32_t count;
    bool anybody;
    struct gs_slice players[]; /* the `sub` or player id of each, sorted; a name may repeat */
};

/* Copies the names. NULL when out of memory. */
struct gs_readers *gs_readers_new(bool anybody, const struct gs_slice *players, uint32_t count);
/* True if exactly this name is listed. */
bool gs_readers_have_name(const struct gs_readers *readers, struct gs_slice name);
/* True if the player may read under either name. False if `readers` is NULL. */
bool gs_readers_include(const struct gs_readers *readers, const struct gs_player_names *player);
/* Fills in the problem of a player who may not read the aggregate, and returns GS_EACCESS. */
int gs_readers_reject(struct gs_slice type, struct gs_slice id, struct gs_problem *problem);

/* A player has gained or lost the permission to read an aggregate. If `id` is empty, the rules of the type changed. */
struct gs_reader_change {
    struct gs_slice type, id;
    struct gs_slice player; /* the player id */
    bool is_loss;
    bool is_volatile;
    uint64_t version; /* the aggregate's version before the change, or the new schema's version */
    /* The state before the loss of a volatile aggregate, which no log can restore. Empty if it was omitted. */
    struct gs_slice etag, document;
    bool repeats_state; /* the state is that of the previous change, and is not encoded again */
};

enum { GS_READER_CHANGES_BYTES_MAX = 4 * 1024 * 1024 };

/* Appends a change. `out->failed` is set if changes are missing: without memory, or above the limit. The
 * state is omitted if it would fill more than three quarters of the limit. */
void gs_reader_change_write(const struct gs_reader_change *change, struct gs_buffer *out);
/* Reads the next change, which borrows from the reader's bytes. False at the end. Pass the same `change`, at first
 * zeroed, to every call. */
bool gs_reader_change_read(struct gs_reader *reader, struct gs_reader_change *change);

#endif
