/* States of volatile aggregates on their way to another region (gossip/FORMAT.md, "Messages" 20). Decoded and encoded
 * for gossip/message.h. */
#ifndef GS_GOSSIP_VOLATILE_MESSAGE_H
#define GS_GOSSIP_VOLATILE_MESSAGE_H

#include <globalstate/codec.h>
#include <globalstate/dot.h>
#include <globalstate/hlc.h>

enum {
    GS_VOLATILE_ITEMS_MAX = 4096,                /* in one message */
    GS_VOLATILE_STATE_MAX = 128 * 1024,          /* bytes of one encoded state */
    GS_VOLATILE_TTL_MAX_MS = 24 * 60 * 60 * 1000 /* what is to last longer is no volatile state */
};

/* The newest state of one aggregate. Slices are borrowed. */
struct gs_volatile_item {
    struct gs_slice type, id;
    gs_hlc clock;          /* the greatest one wins, … */
    gs_origin origin;      /* … of two that are equal that of the greater writer */
    gs_hlc access_clock;   /* compared before both; less than `clock`, or 0, which stands for `clock` */
    uint64_t version;      /* ≥ 1 */
    uint32_t left_ms;      /* until it disappears, as the sender counts */
    struct gs_slice state; /* GS_ENCODE_FULL; empty: it was deleted */
};

struct gs_volatile_message {
    uint64_t number; /* of this message on its link, from 1 on; 0: it has no states, and nobody counts it */
    uint64_t seen;   /* the greatest number that the sender has got, … */
    uint64_t missed; /* … and how many below it did not come: a link whose queue is full loses messages */
    bool relay;      /* the sender lacks a link to a region that lives: what others wrote is welcome, too */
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
