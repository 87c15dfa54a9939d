/* Compares a lost write with the events that its author lacked, which the current state no longer shows: an aggregate
 * that was deleted and created again looks like one that was only changed. */
#ifndef GS_NODE_HISTORY_REPEAT_REVIEW_H
#define GS_NODE_HISTORY_REPEAT_REVIEW_H

#include "node/history/past.h"
#include "node/model/commands/repeat.h"

/* Sets `repeat->versions`. Reports a conflict if such an event clashes with the write, if it has changed
 * an aggregate whose state the write needs, or if such events cannot be read. Returns 0 or an error of the reader. */
int gs_past_review_repeat(const struct gs_past *past, struct gs_repeat *repeat);

#endif
