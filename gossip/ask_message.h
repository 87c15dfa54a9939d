/* What regions ask of each other for a client that waits (gossip/FORMAT.md, "Messages" 18, 19, 21 to 23): rights of a
 * bounded counter, word that events are on disk, the home of an aggregate. Decoded and encoded for gossip/message.h. */
#ifndef GS_GOSSIP_ASK_MESSAGE_H
#define GS_GOSSIP_ASK_MESSAGE_H

#include <globalstate/codec.h>
#include <globalstate/delta.h>

/* "I lack rights of this counter: transfer some to me." Asked again, it asks for no more: `given` says what of the
 * receiver's transfers has arrived, so that the receiver knows what is still on its way. */
struct gs_rights_question {
    gs_origin asker; /* who is to get them */
    struct gs_slice type, id;
    uint32_t depth;
    struct gs_slice names[GS_PATH_DEPTH_MAX]; /* of the counter's path */
    int64_t by;                               /* > 0: as many are missing */
    int64_t given;                            /* ≥ 0: all that the asker ever got from the receiver, as it knows */
    uint64_t since_ms; /* wall clock: when the client came; of two that lack the same rights the older one gets them */
};

/* Of the origin's events up to `seq`: "tell me once you have them on disk", or "I have them". */
struct gs_stored_word {
    bool asks;
    gs_origin origin;
    uint64_t seq;
};

/* "I want to be the home of this aggregate." */
struct gs_home_question {
    gs_origin asker;
    uint64_t since_ms; /* wall clock: when the client came */
    struct gs_slice type, id;
};

/* "How far have you written, and are you the home of this aggregate?", or the answer. */
struct gs_head_word {
    bool asks;
    uint64_t number; /* of the question */
    struct gs_slice type, id;
    bool is_home; /* the answer: */
    gs_origin origin;
    uint64_t seq; /* ≥ 1: the last event of the origin */
};

/* "Aggregates of this type have homes, whatever your log says so far." */
struct gs_owned_word {
    struct gs_slice type;
    uint64_t round; /* ≥ 1: of the agreement on that */
};

/* Of all kinds; what a kind does not use is zero. Slices are borrowed from what was decoded. */
struct gs_ask_message {
    struct gs_rights_question rights;
    struct gs_stored_word stored;
    struct gs_home_question home;
    struct gs_head_word head;
    struct gs_owned_word owned;
};

/* Read what follows the kind in a message of `length` elements. 0 or the reader's error. */
int gs_rights_question_read(struct gs_reader *reader, uint32_t length, struct gs_rights_question *ret_question);
int gs_stored_word_read(struct gs_reader *reader, uint32_t length, struct gs_stored_word *ret_word);
int gs_home_question_read(struct gs_reader *reader, uint32_t length, struct gs_home_question *ret_question);
int gs_head_word_read(struct gs_reader *reader, uint32_t length, struct gs_head_word *ret_word);
int gs_owned_word_read(struct gs_reader *reader, uint32_t length, struct gs_owned_word *ret_word);

/* Append a whole message to `out`. */
void gs_message_write_rights(const struct gs_rights_question *question, struct gs_buffer *out);
void gs_message_write_stored(const struct gs_stored_word *word, struct gs_buffer *out);
void gs_message_write_home(const struct gs_home_question *question, struct gs_buffer *out);
void gs_message_write_head(const struct gs_head_word *word, struct gs_buffer *out);
void gs_message_write_owned(const struct gs_owned_word *word, struct gs_buffer *out);

#endif
