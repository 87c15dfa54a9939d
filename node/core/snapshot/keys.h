/* Transfers the idempotency keys that a snapshot's checkpoint lacks, before the receiver installs the snapshot.
 *
 * The receiver requests one *page* of entries at a time, and stores each as a file of its own. The sender begins with
 * the omitted entries in its memory, and continues with its files, so an entry that leaves memory meanwhile is not
 * missed. An entry counts only if the log has its event, so the pages of an abandoned transfer do no harm. */
#ifndef GS_NODE_CORE_SNAPSHOT_KEYS_H
#define GS_NODE_CORE_SNAPSHOT_KEYS_H

#include "gossip/snapshot.h"
#include "node/core/state/idempotency.h"

struct gs_peer_state;

struct gs_keys_sender {
    struct gs_idempotency_cursor memory;
    struct gs_key_file file;  /* the one that was read last */
    uint64_t until_ms;        /* 0 while it reads memory; files with newer entries began after that */
    struct gs_buffer entries; /* owned */
    size_t sent;              /* the bytes of `entries` that were in pages */
};

struct gs_keys_receiver {
    struct gs_buffer page; /* owned; empty once it is stored */
    uint64_t retry_mono_ms;
    bool is_storing, has_last_page;
};

/* True if the peer's version can send and request pages. */
bool gs_keys_are_paged(const struct gs_core *core, const struct gs_peer_state *peer);
/* Appends the next page for a snapshot at `cut`, which may be empty. Returns 0, GS_ENOTFOUND if no entries remain, or
 * GS_EIO if a file with unexpired keys cannot be read. */
int gs_keys_write_page(const struct gs_core *core, struct gs_keys_sender *sender, const struct gs_vector *cut,
                       struct gs_buffer *out);
/* Copies the page of a GS_SNAPSHOT_KEYS message. Returns false if it is malformed. */
bool gs_keys_take_page(struct gs_keys_receiver *receiver, const struct gs_snapshot *message);
/* Passes an unstored page to the runtime, unless that is under way. Returns true if no page remains to be stored. */
bool gs_keys_store_page(struct gs_core *core, struct gs_update *update);
/* Handles GS_CORE_REMEMBERED. After an error, the page is passed again. */
void gs_keys_stored(struct gs_core *core, int error);

#endif
