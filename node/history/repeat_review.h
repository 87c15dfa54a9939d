/* Compares a lost write with the events that its author lacked, which the current state no longer shows: an aggregate
 * that was deleted and created again looks like one that was only changed. */
#ifndef GS_NODE_HISTORY_REPEAT_REVIEW_H
#define GS_NODE_HISTORY_REPEAT_REVIEW_H

#include "node/history/past.h"
#include "node/model/commands/repeat.h"

/* What the reviews of a list's writes, in their order, have found: up to `version`, no event that an author lacked has
 * removed anything from an aggregate. Many increments of one counter therefore read its history once. Zero it first. */
enum { GS_REVIEW_MEMOS = 256 };
struct gs_review_memo {
    uint8_t name[16]; /* a hash of the aggregate's name */
    gs_origin author;
    uint64_t version;
};

/* Sets `repeat->versions`. Reports a conflict if such an event clashes with the write, if it has changed
 * an aggregate whose state the write needs, or if such events cannot be read. Returns 0 or an error of the reader. */
int gs_past_review_repeat(const struct gs_past *past, struct gs_review_memo memos[GS_REVIEW_MEMOS],
                          struct gs_repeat *repeat);

#endif
