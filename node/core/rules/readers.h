/* Tracks the *readers* of an aggregate: the players whom the `read` rules of its type admit (access.h).
 *
 * A view (the rendered document of an aggregate) lists its readers if they are few, so that a read from a cache can be
 * authorized. Otherwise the core looks up each requesting player. The core also reports every change of the readers. A
 * live query needs these reports, because the present state does not reveal that a player was removed and then added
 * again.
 *
 * Each `rules` parameter has the rules of the aggregate's type, or is NULL if the type has none. */
#ifndef GS_NODE_CORE_RULES_READERS_H
#define GS_NODE_CORE_RULES_READERS_H

#include "node/model/view.h"

struct gs_aggregate;
struct gs_core;
struct gs_rules;
struct gs_volatile_cell;

enum { GS_READERS_LISTED_MAX = 64 };

/* Returns a set of players who may read the aggregate. The caller frees it. If the aggregate has few readers, the set
 * has all of them. Otherwise only `players` are looked up, so that no large set or map is scanned. `aggregate` is NULL
 * if it does not exist. */
struct gs_readers *gs_readers_among(const struct gs_rules *rules, struct gs_slice id,
                                    const struct gs_aggregate *aggregate, const struct gs_player_names *players,
                                    uint32_t count);

/* Returns the players in all registers that the `read` and `write` rules name, so that many lookups scan no array. The
 * caller frees the set, which is. Neither argument may be NULL. */
struct gs_readers *gs_readers_list_registers(const struct gs_rules *rules, const struct gs_aggregate *aggregate);

/* Stores in view->readers the players who may read the aggregate. Does nothing if the type has no `read` rules, or if a
 * durable aggregate has more than GS_READERS_LISTED_MAX readers. The view must not be shared yet, and may be NULL.
 * `aggregate` is required only if view->exists is set. Returns the view, or releases it. */
struct gs_view *gs_readers_attach(const struct gs_rules *rules, const struct gs_aggregate *aggregate,
                                  struct gs_view *view);

/* Records which players could read an aggregate before a change, so that gs_readers_report can compare them afterwards.
 * It owns `before`, and borrows everything else. */
struct gs_readers_watch {
    const struct gs_rules *rules; /* the type's rules; NULL if the change cannot affect who may read */
    struct gs_slice type, id;
    const struct gs_delta *delta; /* only the players that this delta names are checked for changed access; NULL: all */
    struct gs_readers *before;
    uint8_t *memo;
    /* The caller sets the following fields before it calls gs_readers_report. */
    uint64_t version;                             /* the aggregate's version before the change */
    const struct gs_volatile_cell *volatile_cell; /* the volatile aggregate before the change; NULL if durable */
    /* Renders `volatile_cell`, which is necessary only if a player loses access. */
    struct gs_view *(*render)(const struct gs_core *core, const struct gs_volatile_cell *cell, struct gs_slice type,
                              struct gs_slice id);
};

/* Records which players may read the aggregate, for a later gs_readers_report. Call before `aggregate` changes by
 * `delta`, or in any way if `delta` is NULL. The cost is proportional to the delta if it only adds and removes members,
 * and otherwise to the fields that the `read` rules name. The latter also applies to a change of a player id, unless
 * `*memo` records that those fields list no `sub`. The caller keeps `*memo`, which begins as 0, with the aggregate, or
 * passes NULL. Nothing is reported if `aggregate` is NULL, or during recovery. */
struct gs_readers_watch gs_readers_watch(const struct gs_core *core, const struct gs_rules *rules, struct gs_slice type,
                                         struct gs_slice id, const struct gs_aggregate *aggregate,
                                         const struct gs_delta *delta, uint8_t *memo);
/* Reports to live streams each player who has gained or lost read access since gs_readers_watch. It must follow each
 * call of that function. `aggregate` is the new state, and may be NULL. */
void gs_readers_report(struct gs_core *core, struct gs_readers_watch *watch, const struct gs_aggregate *aggregate);

/* Call when the rules of a type are replaced; `before` and `after` may be NULL. If read access may have changed, this
 * invalidates all cached documents (views). Except during recovery, it then also reports to live streams that the
 * type's read rules have changed. */
void gs_readers_follow_rules(struct gs_core *core, struct gs_slice type, uint64_t schema_version,
                             const struct gs_rules *before, const struct gs_rules *after);

#endif
