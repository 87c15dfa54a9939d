/* The two layouts of the tables. The engine runs the same named statements in both: a part of the compact layout
 * (compact/README.md) replaces plain statements with its own of the same name, and may add others. */
#ifndef GS_NODE_STORE_POSTGRES_LAYOUT_H
#define GS_NODE_STORE_POSTGRES_LAYOUT_H

#include "node/store/postgres/link.h"

enum { GS_PG_WRITER = 1, GS_PG_PROJECTOR = 2, GS_PG_READER = 4 };

/* A list of statements ends with a NULL name. */
struct gs_pg_statement {
    const char *name;
    const char *sql;
    unsigned roles; /* the connections that prepare it */
};

extern const struct gs_pg_statement gs_pg_plain_statements[];
extern const struct gs_pg_statement gs_pg_compact_log_statements[];
extern const struct gs_pg_statement gs_pg_compact_event_statements[];

/* Sets `link->is_compact`. A schema of an earlier release is plain. Errors as gs_pg_link_command. */
int gs_pg_layout_read(struct gs_pg_link *link);

/* Reads the layout, and declares its statements for `role`, without waiting for a lock. Leaves the default lock
 * timeout. Errors as gs_pg_link_command. */
int gs_pg_prepare(struct gs_pg_link *link, unsigned role);

/* GS_EINVAL if the owner of the tables would have no access to new ones. Other errors as gs_pg_link_command. */
int gs_pg_layout_check_role(struct gs_pg_link *link);

/* Turns the newest plain schema into the compact one, in the open transaction. Errors as gs_pg_link_command. */
int gs_pg_layout_make_compact(struct gs_pg_link *link);

/* Collects the planner's statistics for all tables, however long that takes. Errors as gs_pg_link_command. */
int gs_pg_layout_analyze(struct gs_pg_link *link);

#endif
