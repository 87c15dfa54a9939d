/* What dump_restore.c and setup.c need of a dump. The functions have the errors of gs_postgres_dump. */
#ifndef GS_NODE_STORE_POSTGRES_DUMP_H
#define GS_NODE_STORE_POSTGRES_DUMP_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <limits.h>

/* Finds a pg_restore that loads the dump at `path` into a server of the major version `target`. With 0, that is the
 * version of the dumped server. */
int gs_pg_dump_find_reader(const char *path, int target, char ret_program[PATH_MAX], struct gs_problem *problem);

/* Appends the warnings (gs_restore_warn) that were recorded beside the dump at `path`: about the objects that it omits,
 * and with `with_needs` also about those that its own objects need. A dump of 0.7 or earlier has no record. */
void gs_pg_dump_read_warnings(const char *path, bool with_needs, struct gs_buffer *warnings);
/* Finds a pg_dump for a server of this major version. It has the errors of gs_pg_program_find. */
int gs_pg_dump_find_writer(int server, char ret_program[PATH_MAX], struct gs_problem *problem);

#endif
