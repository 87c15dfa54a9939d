/* The layout of the tables in a database server: "plain" or "compact" (postgresql.md). A database records its own
 * layout, so the choice of a process applies only to the databases that the process creates. */
#ifndef GS_NODE_STORE_LAYOUT_H
#define GS_NODE_STORE_LAYOUT_H

#include <stdbool.h>

#define GS_LAYOUT_SETTING "GS_SQL_LAYOUT"

/* Call this before any thread opens a store. `name` is borrowed for the life of the process; NULL or "" means the
 * default, "compact". An unknown name makes the creation of a database fail. */
void gs_layout_choose(const char *name);

/* The chosen name, which is never NULL or empty. */
const char *gs_layout_chosen(void);

/* Whether a setting names another layout. The default contradicts none. */
bool gs_layout_contradicts(const char *actual);

#endif
