/* Cancels a group of connected events, or as many of them as it can.
 *
 * One request cancels the whole group if it fits, so only the final balances matter. A larger group is canceled in
 * parts. A cluster stays in one part if it fits, so a player is planned once, and no timer is restored and fires while
 * its earlier events are still in effect. A larger cluster is canceled newest first, which returns traded goods along
 * their chain. A rejected part is divided until the events that fail are isolated. These are tried again as long as
 * others succeed, because those may refund what was missing.
 *
 * With --follow, an obstacle in a group that fits holds back all events that belong together (gs_found_hold). A larger
 * group relies on the search for that, because a part of it may only lack the refunds of another part. */
#ifndef GS_NODE_CLI_ROLLBACK_ROLLBACK_GROUP_H
#define GS_NODE_CLI_ROLLBACK_ROLLBACK_GROUP_H

#include "node/cli/bulk.h"
#include "node/cli/rollback/rollback_report.h"

/* Pointers are borrowed. */
struct gs_rollback_options {
    const char *reason;
    const char *const *kept_types;
    uint32_t kept_type_count;
    bool follows, keeps_timers, skips_search;
};

/* The state that the groups of one pass share. Pointers are borrowed. */
struct gs_rollback_run {
    const struct gs_rollback_options *options;
    bool is_dry_run;
    bool is_later_round;
    struct gs_bulk bulk; /* its lock guards `digest` and `report` */
    uint64_t digest;     /* the sum of the accepted previews' tags */
    struct gs_rollback_report report;
};

/* Appends the JSON members for the options that differ from their defaults, except for the reason. */
void gs_rollback_write_options(const struct gs_rollback_options *options, bool follows, struct gs_buffer *out);

/* A gs_sender_fn whose context is a gs_rollback_run, and whose job is a gs_event_group. */
void gs_rollback_cancel_group(void *context, struct gs_sender_connection *connection, void *job);

#endif
