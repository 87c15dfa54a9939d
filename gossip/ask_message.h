/* The requests that regions send each other for a waiting client: for rights of a bounded counter, for confirmation
 * that events are on disk, and for the home of an aggregate. gossip/message.h uses these codecs. See gossip/FORMAT.md,
 * "Messages" 18, 19, 21 to 23, 25 and 29. */
#ifndef GS_GOSSIP_ASK_MESSAGE_H
#define GS_GOSSIP_ASK_MESSAGE_H

#include <globalstate/codec.h>
#include <globalstate/delta.h>

/* A request to transfer rights of a bounded counter. It is idempotent, because the receiver can compute from `given`
 * which of its transfers are still in flight. */
struct gs_rights_question {
    gs_origin asker; /* The origin that needs the rights. */
    struct gs_slice type, id;
    uint32_t depth;
    struct gs_slice names[GS_PATH_DEPTH_MAX]; /* The segments of the counter's path. */
    int64_t by;                               /* The missing amount, which is positive. */
    int64_t given;     /* The total that the requester has received from this receiver; at least 0. */
    uint64_t since_ms; /* The wall time of the client's request. The older of two competing requests wins. */
};

/* A request to confirm that the origin's events up to `seq` are on disk, or that confirmation. */
struct gs_stored_word {
    bool asks;
    gs_origin origin;
    uint64_t seq;
};

/* A request to become the home of an aggregate. The message that declines the request repeats it. */
struct gs_home_question {
    gs_origin asker;
    uint64_t since_ms; /* The wall time of the client's request. */
    struct gs_slice type, id;
    bool borrows; /* The sender will return the home. */
};

/* A request, or its response, that asks a region for its latest event and whether it is the home of an aggregate. */
struct gs_head_word {
    bool asks;
    uint64_t number; /* The number that identifies the request. */
    struct gs_slice type, id;
    bool is_home; /* Only a response has this member and the following ones. */
    gs_origin origin;
    uint64_t seq; /* The sequence number of the responding origin's latest event, at least 1. */
};

/* Announces that aggregates of a type have homes, even if the receiver's log does not show that yet. */
struct gs_owned_word {
    struct gs_slice type;
    uint64_t round; /* Counts the times that the type was switched to "writes":"home"; at least 1. */
};

/* A request for a lease (node/core/closing/lease.h), or its grant, which repeats the request. */
struct gs_lease_word {
    bool asks;
    gs_origin origin;
    uint64_t seq;                     /* The requester's last event, or 0. */
    uint64_t until_mono_ms, until_ms; /* The end of the lease, on the requester's two clocks. */
};

/* A decoded message from a peer about rights, stored events or homes. Only the member for the message's kind is set,
 * and the others are zero. Slices borrow from the input. */
struct gs_ask_message {
    struct gs_rights_question rights;
    struct gs_stored_word stored;
    struct gs_home_question home;
    struct gs_head_word head;
    struct gs_owned_word owned;
    struct gs_lease_word lease;
};

/* These decode the rest of a peer's message, after the caller has read its first element, the message kind. `length` is
 * the message's number of elements. They return 0 or the reader's error. */
int gs_rights_question_read(struct gs_reader *reader, uint32_t length, struct gs_rights_question *ret_question);
int gs_stored_word_read(struct gs_reader *reader, uint32_t length, struct gs_stored_word *ret_word);
int gs_home_question_read(struct gs_reader *reader, uint32_t length, struct gs_home_question *ret_question);
int gs_head_word_read(struct gs_reader *reader, uint32_t length, struct gs_head_word *ret_word);
int gs_owned_word_read(struct gs_reader *reader, uint32_t length, struct gs_owned_word *ret_word);
int gs_lease_word_read(struct gs_reader *reader, uint32_t length, struct gs_lease_word *ret_word);

/* These encode a complete message for a peer, and append it to `out`. */
void gs_message_write_rights(const struct gs_rights_question *question, struct gs_buffer *out);
void gs_message_write_stored(const struct gs_stored_word *word, struct gs_buffer *out);
void gs_message_write_home(const struct gs_home_question *question, struct gs_buffer *out);
void gs_message_write_declined(const struct gs_home_question *question, struct gs_buffer *out);
void gs_message_write_head(const struct gs_head_word *word, struct gs_buffer *out);
void gs_message_write_owned(const struct gs_owned_word *word, struct gs_buffer *out);
void gs_message_write_lease(const struct gs_lease_word *word, struct gs_buffer *out);

#endif
