/* The readers of an aggregate: the players whom the `read` rules of its type admit (access.h).
 *
 * A view carries its readers if they are few, so that it can be authorized from a cache. Otherwise the core looks up
 * each player who asks. The core also reports every change of the readers. A live query needs these reports, because
 * the present state does not reveal that a player was removed and then added again.
 *
 * Every `rules` here are those of the aggregate's type, or NULL if it has none. */
#ifndef GS_NODE_CORE_RULES_READERS_H
#define GS_NODE_CORE_RULES_READERS_H

#include "node/model/view.h"

struct gs_aggregate;
struct gs_core;
struct gs_rules;
struct gs_volatile_cell;

enum { GS_READERS_LISTED_MAX = 64 };

/* A set of readers that includes those among `players`; the caller frees it. A large set or map is not scanned.
 * `aggregate` is NULL if it does not exist. NULL when out of memory. */
struct gs_readers *gs_readers_among(const struct gs_rules *rules, struct gs_slice id,
                                    const struct gs_aggregate *aggregate, const struct gs_player_names *players,
                                    uint32_t count);

/* Sets view->readers of a view that is not shared yet, if its type has `read` rules and the readers are few or the type
 * is volatile. `aggregate` may be NULL unless the view exists. Takes the view, which may be NULL, and returns it; NULL
 * when out of memory. */
struct gs_view *gs_readers_attach(const struct gs_rules *rules, const struct gs_aggregate *aggregate,
                                  struct gs_view *view);

/* One change of an aggregate, between gs_readers_watch and gs_readers_report. Everything is borrowed but `before`. */
struct gs_readers_watch {
    const struct gs_rules *rules; /* NULL: the change cannot affect the readers */
    struct gs_slice type, id;
    const struct gs_delta *delta; /* only the players that it names are compared; NULL: all are */
    struct gs_readers *before;
    /* The caller sets these before the report. */
    uint64_t version;                             /* the aggregate's version before the change */
    const struct gs_volatile_cell *volatile_cell; /* the cell before the change; NULL if durable */
    /* Renders `volatile_cell`, which is necessary only if a player loses access. */
    struct gs_view *(*render)(const struct gs_core *core, const struct gs_volatile_cell *cell, struct gs_slice type,
                              struct gs_slice id);
};

/* Call before `aggregate` changes by `delta`, or in any way if `delta` is NULL. The cost is that of the delta if it
 * only adds and removes members, and otherwise that of the fields that the rules name. If `aggregate` is
 * NULL, nothing is reported. */
struct gs_readers_watch gs_readers_watch(const struct gs_core *core, const struct gs_rules *rules, struct gs_slice type,
                                         struct gs_slice id, const struct gs_aggregate *aggregate,
                                         const struct gs_delta *delta);
/* Must follow each gs_readers_watch. Reports each player who has gained or lost the permission. `aggregate` may be
 * NULL. Among more than GS_READERS_LISTED_MAX readers, adding or removing a player id is reported even if the `sub`
 * stays listed. */
void gs_readers_report(struct gs_core *core, struct gs_readers_watch *watch, const struct gs_aggregate *aggregate);

/* Call when the rules of a type are replaced; either may be NULL. If the readers can differ, this invalidates all views
 * and reports the type. */
void gs_readers_follow_rules(struct gs_core *core, struct gs_slice type, uint64_t schema_version,
                             const struct gs_rules *before, const struct gs_rules *after);

#endif
