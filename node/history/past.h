/* The past of a region: its events as people read them, and states as they were.
 *
 * A look at the past is one unchanging cut of the log (a reader between begin and end) and the names that origins go by
 * now. Everything is read from the signed log; the index only says where. A record that does not match its checksum,
 * its form or the index is GS_ECORRUPT with a problem that names it, and nothing of it is shown. */
#ifndef GS_NODE_HISTORY_PAST_H
#define GS_NODE_HISTORY_PAST_H

#include "node/model/command.h"
#include "node/model/render/document.h"
#include "node/store/history.h"

struct gs_causality;
struct gs_season;

/* One look. Borrowed for as long as it is used. */
struct gs_past {
    struct gs_history_reader *reader;
    const struct gs_origin_name *origins; /* sorted, of GS_COMMAND_ORIGINS */
    uint32_t origin_count;
    struct gs_shard shard;           /* determines which events are foreign (node/model/ownership.h); zeroed: none is */
    const char *region;              /* ours */
    struct gs_past_records *records; /* NULL, or records that several rebuilds at this look share; borrowed */
    struct gs_causality *causality;  /* NULL, or the searches that several rollback plans share; borrowed */
    bool keeps_actors;    /* erased actors stay in the records, because checks read them; not for responses */
    bool defers_versions; /* a record's version list is read only when it is needed */
    bool checks_index;    /* gs_past_oldest also runs gs_index_check */
};

/* Names of origins for documents; borrows `past`. */
struct gs_namer gs_past_namer(const struct gs_past *past);
/* NULL if nobody goes by that origin. */
const struct gs_origin_name *gs_past_origin(const struct gs_past *past, const gs_origin *origin);
/* The list of the merges that keep ids (globalstate/merges.h). Borrowed. */
const struct gs_merged_runs *gs_past_merges(const struct gs_past *past);
/* The region of an origin, without the suffix of an earlier incarnation; "" if the origin is unknown. Borrowed. */
const char *gs_past_region(const struct gs_past *past, const gs_origin *origin);

/* One record, read, checked and decoded. Zero-initialise; reusable; gs_past_record_close. */
struct gs_past_record {
    uint64_t position;   /* 0: none is loaded */
    uint64_t generation; /* of the reader that loaded it; a reader of another generation loads it again */
    struct gs_buffer bytes;
    struct gs_buffer versions; /* its version list */
    struct gs_slice listed;    /* the rest of that list, from the event `listed_event` on; or NULL */
    uint32_t listed_event;
    struct gs_arena arena;
    struct gs_batch_head head;
    struct gs_event *events; /* head.count of them, in the arena */
    uint32_t only;           /* set before loading: 1 + the only event that may be read, or 0 for all */
    const char *signature;   /* "valid", "invalid", "unknown_key"; NULL until it was asked for */
    bool verified;           /* gs_past_point.verify has taken it */
    uint64_t hidden;         /* the gs_erased_generation whose aggregates are hidden in `events` */
};

/* True if `value`, the register of a violation record, is about an erased aggregate or actor. */
bool gs_past_quotes_erased(const struct gs_past *past, struct gs_slice type, struct gs_slice value);

/* Only for event_cursor.c. Loads the record at `position`, unless it is the one that is loaded, and hides the reader's
 * erased aggregates and actors. GS_ENOTFOUND, GS_ECORRUPT (the problem names the position), GS_EIO. */
int gs_past_record_load(const struct gs_past *past, uint64_t position, struct gs_past_record *record,
                        struct gs_problem *problem);
void gs_past_record_close(struct gs_past_record *record);

/* The records that were used last, so that many aggregates which were changed by the same large batches do not have
 * these read and decoded once each. For one look and one set of trusted keys. Zero-initialise; gs_past_records_close.
 */
enum { GS_PAST_RECORDS_MAX = 32, GS_PAST_RECORDS_BYTES_MAX = 16 * 1024 * 1024 };
struct gs_past_records {
    struct gs_past_record items[GS_PAST_RECORDS_MAX];
    uint64_t used[GS_PAST_RECORDS_MAX]; /* when, by `uses`; 0: never */
    uint64_t uses;
};

/* Only for event_cursor.c. The record at `position`, borrowed until the next call. Errors: gs_past_record_load. */
int gs_past_records_get(const struct gs_past *past, struct gs_past_records *records, uint64_t position,
                        struct gs_past_record **ret_record, struct gs_problem *problem);
void gs_past_records_close(struct gs_past_records *records);

/* May the reader of an answer see this aggregate? */
struct gs_past_filter {
    bool (*covers)(const void *context, struct gs_slice type, struct gs_slice id);
    const void *context;
    bool shows_reasons;       /* of bans */
    struct gs_slice type, id; /* unless empty, the reader has asked only for such aggregates */
};

/* Returns the `data` and `metadata` of the event that the reader may see, which is nothing if the event has changed one
 * of the game's aggregates that the filter does not cover. `filter` may be NULL. */
struct gs_slice gs_past_filter_detached(const struct gs_past_filter *filter, const struct gs_event *event);

/* "ORIGIN-SEQ": opaque to clients; unique, because an origin numbers its events. */
void gs_past_event_id_write(const gs_origin *origin, uint64_t seq, struct gs_buffer *out);
/* True for a copy that a return has merged. Events that are concurrent with it precede it even in its writer's log. */
bool gs_past_is_copy(const struct gs_past *past, const gs_origin *origin, uint64_t seq);
/* gs_past_event_id_write as the API shows it: a copy that a return has merged has the id of its original. */
void gs_past_shown_id_write(const struct gs_past *past, const gs_origin *origin, uint64_t seq, struct gs_buffer *out);
/* Replaces an id that the API has shown with the event that has it in the log. */
void gs_past_resolve_id(const struct gs_past *past, gs_origin *origin, uint64_t *seq);

/* Which of an aggregate's events a state of the past is made of. Each choice is causally closed. */
enum gs_point_kind {
    GS_POINT_VERSION, /* the first `version` here, in log order */
    GS_POINT_TIME,    /* those stamped up to the end of millisecond `ms` */
    GS_POINT_BEFORE,  /* those that come before one event, by clock, then origin: the same everywhere */
    GS_POINT_CUT      /* those of `cut`: up to its seq, for each origin; none is stamped after `ms` */
};

struct gs_past_point {
    enum gs_point_kind kind;
    uint64_t version;
    uint64_t ms;
    gs_hlc clock; /* BEFORE: of the event */
    gs_origin origin;
    const struct gs_vector *cut;
    uint64_t last_position; /* 0, or no later record has an event that is stamped up to `ms` */
    bool precedes_erasure;  /* an erased state has no context, so the cut alone would not exclude it */
    /* Not NULL: nothing but signed batches counts: kept states are passed over, and each batch whose events are used is
     * put to this first. Its error is GS_ECORRUPT. */
    int (*verify)(void *context, const struct gs_batch_head *head);
    void *verify_context;
    /* Not NULL: the changes to later seasons of this leaderboard are left out (globalstate/seasons.h). */
    const struct gs_season *season;
};

/* A state as it was. gs_past_state_close frees. */
struct gs_past_state {
    struct gs_aggregate *aggregate; /* owned; empty if no event is in */
    uint64_t version;               /* events in it */
    gs_hlc updated;                 /* the greatest clock among them */
    uint64_t current;               /* the aggregate's version in this look */
    uint64_t replayed;              /* events applied over the kept state it began with */
    struct gs_vector later; /* with a `season`: the first event of each origin that changes a later one; owned */
};

/* What is left of an aggregate's past, where old events are gone (node/store/log/base.h). */
struct gs_past_oldest {
    uint64_t gone;    /* its first events, so many, are no longer there; 0: all are, and the rest is 0, too */
    uint64_t version; /* the oldest one whose state can be shown */
    gs_hlc updated;   /* the greatest clock of the events in that: states of earlier times cannot be shown */
};
/* GS_ECORRUPT (no kept state stands for what is gone), GS_EIO. */
int gs_past_oldest(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                   struct gs_past_oldest *ret_oldest);

/* Entries of an aggregate come one version after another: `next` is due and `found` comes (one more than the last: none
 * does). 0, or GS_EGONE with a line in `problem`: those in between are no longer there, as when a month of events was
 * dropped. */
int gs_past_follows(uint64_t next, uint64_t found, struct gs_problem *problem);

/* Rebuilds. GS_EGONE: the point lies before what is left of the past (the problem says what is). GS_ENOTFOUND:
 * POINT_VERSION past the current version. GS_ECORRUPT (the problem names what), GS_EIO. */
int gs_past_rebuild(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                    const struct gs_past_point *point, struct gs_past_state *ret_state, struct gs_problem *problem);
/* Applies the events that the log has gained since `state` was rebuilt for the same point, from the same log. A state
 * that is ahead of this look stays as it is. Errors are those of gs_past_rebuild, and close the state. */
int gs_past_advance(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                    const struct gs_past_point *point, struct gs_past_state *state, struct gs_problem *problem);
/* For a state with a `season`: true if every member has applied a change to a later one. */
bool gs_past_season_is_final(const struct gs_past *past, const struct gs_past_state *state);
void gs_past_state_close(struct gs_past_state *state);

/* True if some origin has this name: a region's, or "region~XXXX" for one of its earlier incarnations. */
bool gs_past_has_region(const struct gs_past *past, struct gs_slice name);
/* What the named region had applied when it sealed its newest batch stamped up to the end of `ms`: the cut that this
 * batch and the deps so far name. A region's name covers all of its incarnations. `ret_cut_ms` is when that was.
 * GS_ENOTFOUND: it had written nothing yet. GS_EGONE: that lies before the log's base. `ret_cut` is zero-initialised by
 * the caller. */
int gs_past_region_cut(const struct gs_past *past, struct gs_slice name, uint64_t ms, struct gs_vector *ret_cut,
                       uint64_t *ret_cut_ms, struct gs_problem *problem);

#endif
