/* Builds "change" messages. One message can merge several versions of an aggregate. */
#ifndef GS_NODE_STREAM_CHANGE_H
#define GS_NODE_STREAM_CHANGE_H

#include "node/service/live/live_query.h"
#include "node/service/live/tail.h"

enum { GS_CHANGE_EVENTS_MAX = 20 /* the most events that one change lists */ };

/* Selects no fields, for a caller that needs only an aggregate's version and existence. The core then does not render
 * the state of a large aggregate. */
extern const struct gs_view_fields gs_change_no_fields;

struct gs_change_ask {
    uint64_t hash; /* gs_recent_hash of the aggregate */
    struct gs_slice type;
    struct gs_slice id;
    /* The change covers the versions after `from`, up to `to`. They are equal for a volatile aggregate. */
    uint64_t from, to;
    struct gs_history_entry first; /* that of the version after `from`, if the change is in the log */
    bool ops;                      /* whether to include the operations; the change then covers only one version */
    const struct gs_view *view;    /* the state at `to` or after the silent versions that follow it, or NULL */
    /* the receiving live query; its field lists and progress determine the contents */
    const struct gs_live_query *query;
    /* the state after a change that is not in the log, such as a volatile one, or NULL; set even if no state is sent */
    const struct gs_view *unlogged;
    /* the player's loss of read access, as known when the change was chosen; or NULL */
    const struct gs_access_loss *loss;
    /* hiding.h sets the remaining members. */
    uint64_t newest;   /* the last version that the client is to receive */
    uint64_t skipped;  /* the number of versions up to `from` that no change has counted */
    bool is_deleted;   /* the aggregate is known to be hidden or deleted at `to` */
    bool touches_all;  /* the change passes every filter of fields */
    bool is_reordered; /* the client has a later event of an expiry already, so only the newest state is correct */
};

/* True if the client received the cursor's event in another region. */
bool gs_change_is_known(const struct gs_live_query *query, const struct gs_event_cursor *cursor);

/* Appends an aggregate's state document to `out`, with only the fields that query->show selects. For a player, it also
 * omits what players may not see. */
void gs_change_write_document(struct gs_gateway *gateway, const struct gs_live_query *query, const struct gs_view *view,
                              struct gs_buffer *out);

/* Appends the JSON members of a "change" message, except its id and cursor. If the live query filters the change out,
 * sets `ret_wanted` to false instead. Returns GS_EGONE if retention has removed the events, GS_EBUSY if the caller must
 * retry shortly, or an error of the event cursor. */
int gs_change_write(struct gs_tail *tail, const struct gs_journal *journal, const struct gs_change_ask *ask,
                    struct gs_buffer *out, bool *ret_wanted);

#endif
