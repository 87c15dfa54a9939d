/* The message that replicates volatile aggregates (gossip/FORMAT.md, "Messages" 20). gossip/message.h uses this
 * codec. */
#ifndef GS_GOSSIP_VOLATILE_MESSAGE_H
#define GS_GOSSIP_VOLATILE_MESSAGE_H

#include <globalstate/codec.h>
#include <globalstate/dot.h>
#include <globalstate/hlc.h>

enum {
    GS_VOLATILE_ITEMS_MAX = 4096,                /* The limit for one message. */
    GS_VOLATILE_STATE_MAX = 128 * 1024,          /* bytes of one encoded state */
    GS_VOLATILE_TTL_MAX_MS = 24 * 60 * 60 * 1000 /* The longest time to live of a volatile state. */
};

/* The newest state of one aggregate. Slices are borrowed. */
struct gs_volatile_item {
    struct gs_slice type, id;
    gs_hlc clock;          /* The write's timestamp. The greatest one wins. */
    gs_origin origin;      /* The writer. The greater origin wins if the clocks are equal. */
    gs_hlc access_clock;   /* Takes precedence over `clock` and `origin`. It is less than `clock`; 0 means `clock`. */
    uint64_t version;      /* ≥ 1 */
    uint32_t left_ms;      /* The remaining time to live, as measured by the sender. */
    struct gs_slice state; /* The state as GS_ENCODE_FULL, or empty if the aggregate was deleted. */
};

struct gs_volatile_message {
    uint64_t number; /* The 1-based sequence number on the link, or 0 for a message without states. */
    uint64_t seen;   /* The greatest sequence number that the sender has received. */
    uint64_t missed; /* The number of lost messages below `seen`. A link drops messages when its queue is full. */
    bool relay;      /* The sender has no link to some live region, so it requests other regions' writes too. */
    uint32_t count;
    struct gs_volatile_item *items; /* owned */
};

/* Reads what follows the kind in a message of `length` elements. 0 or the reader's error. */
int gs_volatile_message_read(struct gs_reader *reader, uint32_t length, struct gs_volatile_message *ret_message);
void gs_volatile_message_close(struct gs_volatile_message *message);

void gs_volatile_item_write(const struct gs_volatile_item *item, struct gs_buffer *out);
/* Appends a whole message to `out`; `items`: `message->count` of them, encoded one after another. */
void gs_message_write_volatile(const struct gs_volatile_message *message, struct gs_slice items, struct gs_buffer *out);

#endif
