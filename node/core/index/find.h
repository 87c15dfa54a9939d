/* Questions to an index: which aggregates fit all of some ranges, in an order, from a place on; or how many.
 *
 * It costs what the most selective range holds, twice at most: the order is walked first, and after as many steps as
 * that range has items, the range itself is. Long answers are found in parts, between which the index may change: the
 * index tells a finding of each change, so that what it has at its end is what is there at its end. */
#ifndef GS_NODE_CORE_INDEX_FIND_H
#define GS_NODE_CORE_INDEX_FIND_H

#include "node/core/index/index.h"

enum { GS_INDEX_RANGES_MAX = 16, GS_INDEX_KEY_MAX = 1024 /* a value's key and an id */ };

/* Items of one place whose keys lie between these, both included. */
struct gs_index_range {
    uint64_t place;
    struct gs_slice from, last;
    struct gs_slice value; /* of elements: the one that is meant */
};

/* All of it is borrowed until the finding is closed. */
struct gs_index_question {
    const struct gs_index_range *ranges;
    uint32_t range_count;
    struct gs_slice prefix; /* of ids */
    bool counts;            /* only how many there are: what follows is of no meaning */
    bool by_field;          /* in the order of `field`, equal values by id; else by id alone */
    bool descending;        /* … from the greatest value down. Who has none comes last either way */
    uint32_t field;
    bool goes_on; /* behind this place; `after_value` empty in the order of ids */
    struct gs_slice after_value, after_id;
    uint32_t limit;
};

struct gs_finding {
    struct gs_index *index;
    struct gs_index_question question;
    enum { GS_FIND_WALKS, GS_FIND_PICKS, GS_FIND_DONE } phase;
    uint32_t source;           /* GS_FIND_PICKS: the range whose items are looked at; range_count: the prefix */
    uint64_t steps_left;       /* GS_FIND_WALKS */
    struct gs_indexed **found; /* owned: in the order that was asked for; one more than `limit` if there are more */
    uint32_t found_count;
    uint64_t count;
    bool has_dropped; /* some that fit are not among `found` */
    uint32_t restarts;
    bool has_begun;
    uint8_t at[GS_INDEX_KEY_MAX]; /* how far: the last one that was looked at */
    size_t at_value, at_length;   /* length of its value, and with its id */
    struct gs_finding *next;      /* in index->findings */
};

/* 0 or GS_ENOMEM. */
int gs_finding_open(struct gs_finding *finding, struct gs_index *index, const struct gs_index_question *question);
/* Looks at about `steps` items; true: that is all. */
bool gs_finding_run(struct gs_finding *finding, uint32_t steps);
/* Must be called before the index goes. */
void gs_finding_close(struct gs_finding *finding);

/* The index is about to change an aggregate; it has changed one, or has a new one. */
void gs_findings_forget(struct gs_index *index, const struct gs_indexed *indexed);
void gs_findings_notice(struct gs_index *index, struct gs_indexed *indexed);

/* The item at a field's own place: what an answer in its order is cut by. */
const struct gs_index_item *gs_indexed_item(const struct gs_indexed *indexed, uint64_t place);

#endif
