/* The players who may read one state of an aggregate, as the `access` rules of its type define them. The set is
 * immutable, so any thread can authorize a player against a view without asking the core. */
#ifndef GS_NODE_MODEL_READERS_H
#define GS_NODE_MODEL_READERS_H

#include "node/base/player_id.h"

#include <globalstate/codec.h>
#include <globalstate/error.h>

#include <stdbool.h>

/* The set of players who may read an aggregate. It is a single allocation, which free() releases. */
struct gs_readers {
    size_t size; /* bytes of the allocation */
    uint32_t count;
    bool anybody;
    struct gs_slice players[]; /* each player's `sub` claim or player id, sorted; a name may repeat */
};

/* Creates a set of permitted readers with copies of the names in `players`. If `anybody` is set, every player may
 * read. */
struct gs_readers *gs_readers_new(bool anybody, const struct gs_slice *players, uint32_t count);
/* Returns true if `readers->players` contains exactly this name. It ignores `readers->anybody`. */
bool gs_readers_have_name(const struct gs_readers *readers, struct gs_slice name);
/* Returns true if `readers` allows all players, or lists this player's id or `sub` claim. Returns false if `readers` is
 * NULL. */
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
    /* The last state of a volatile aggregate that the player could read before losing access. It is included because no
     * log can restore it. `document` is empty if the state was omitted. */
    struct gs_slice etag, document;
    bool repeats_state; /* `etag` and `document` equal those of the previous change, and are not encoded again */
};

enum { GS_READER_CHANGES_BYTES_MAX = 4 * 1024 * 1024 };

/* Appends an encoded change of read access to `out`. Sets `out->failed` if `out` has reached
 * GS_READER_CHANGES_BYTES_MAX. `change->document` is omitted if it would fill `out` beyond three quarters of that
 * limit. */
void gs_reader_change_write(const struct gs_reader_change *change, struct gs_buffer *out);
/* Decodes the next change that gs_reader_change_write encoded, or returns false at the end. The result borrows from the
 * reader's bytes. Pass the same `change`, initially zeroed, to every call, because a change can reuse the previous
 * one's document. */
bool gs_reader_change_read(struct gs_reader *reader, struct gs_reader_change *change);

#endif
