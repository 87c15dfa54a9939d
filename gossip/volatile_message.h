/* The message that replicates volatile aggregates (gossip/FORMAT.md, "Messages" 20). gossip/message.h uses this
 * codec. */
#ifndef GS_GOSSIP_VOLATILE_MESSAGE_H
#define GS_GOSSIP_VOLATILE_MESSAGE_H

#include <globalstate/codec.h>
#include <globalstate/dot.h>
#include <globalstate/hlc.h>

enum {
    GS_VOLATILE_ITEMS_MAX = 4096,       /* The most aggregates in one message. */
    GS_VOLATILE_STATE_MAX = 128 * 1024, /* The size limit of one encoded state, in bytes. */
    GS_VOLATILE_REMOVALS_MAX = 2048,    /* The most removals of players that a state carries. */
    GS_VOLATILE_REMOVAL_SIZE = 16,
    GS_VOLATILE_TTL_MAX_MS = 24 * 60 * 60 * 1000 /* The longest time to live of a volatile state. */
};

/* The newest state of one aggregate. Slices are borrowed. */
struct gs_volatile_item {
    struct gs_slice type, id;
    gs_hlc clock;     /* The write's timestamp. The greatest one wins. */
    gs_origin origin; /* The writer. The greater origin wins if the clocks are equal. */
    /* The timestamp of a server's last change to which players may access the aggregate. Conflict resolution compares
     * it before `clock` and `origin`. It is less than `clock`, or 0 if it equals `clock`. */
    gs_hlc access_clock;
    struct gs_slice removals; /* The recent removals of players that the state reflects, or empty. */
    uint64_t version;         /* The number of writes that led to this state, at least 1. */
    uint32_t left_ms;         /* The remaining time to live, as measured by the sender. */
    struct gs_slice state;    /* The state as GS_ENCODE_FULL, or empty if the aggregate was deleted. */
};

struct gs_volatile_message {
    uint64_t number; /* The 1-based sequence number on the link, or 0 for a message without states. */
    uint64_t seen;   /* The greatest sequence number that the sender has received. */
    uint64_t missed; /* The number of lost messages below `seen`. A link drops messages when its queue is full. */
    bool relay;      /* The sender has no link to some live region, so it requests other regions' writes too. */
    uint32_t count;
    struct gs_volatile_item *items; /* owned */
};

/* Decodes the rest of a message with volatile aggregates, after the caller has read its first element, the message
 * kind. `length` is the message's number of elements. Returns 0 or the reader's error. */
int gs_volatile_message_read(struct gs_reader *reader, uint32_t length, struct gs_volatile_message *ret_message);
void gs_volatile_message_close(struct gs_volatile_message *message);

void gs_volatile_item_write(const struct gs_volatile_item *item, struct gs_buffer *out);
/* Encodes a complete message and appends it to `out`. `items` holds message->count aggregates, encoded one after
 * another by gs_volatile_item_write. */
void gs_message_write_volatile(const struct gs_volatile_message *message, struct gs_slice items, struct gs_buffer *out);

#endif
