/* Notices that a region has lost its DATABASE_URL, and would run on the default store by mistake.
 *
 * A note in the data directory says that a node has used a database server there. It has no part of the URL. The
 * functions block, and ignore a directory that they cannot write to. */
#ifndef GS_NODE_RUNTIME_HEALTH_FORMER_DATABASE_H
#define GS_NODE_RUNTIME_HEALTH_FORMER_DATABASE_H

#include <stdbool.h>

/* Call it when the store at `url` is open. */
void gs_former_database_record(const char *data_dir, const char *url);
/* True if the directory has served a database server. It writes nothing. */
bool gs_former_database_find(const char *data_dir);

#endif
