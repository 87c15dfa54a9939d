/* Finds and runs PostgreSQL's client programs, of which a machine can have several major versions. All arguments are
 * borrowed. The functions block, so only commands may call them. */
#ifndef GS_NODE_STORE_POSTGRES_CLIENT_PROGRAMS_H
#define GS_NODE_STORE_POSTGRES_CLIENT_PROGRAMS_H

#include <globalstate/error.h>

#include <limits.h>

/* Acceptable major versions: oldest <= preferred <= newest. */
struct gs_pg_versions {
    int oldest, preferred, newest;
};

/* Finds the PostgreSQL program `name`, first in the directories of the Debian and RPM packages, and then in all of
 * PATH. Returns GS_EINVAL if no acceptable version is installed; `problem` then names the package of the preferred
 * version. */
int gs_pg_program_find(const char *name, struct gs_pg_versions versions, char ret_path[PATH_MAX],
                       struct gs_problem *problem);

/* Runs the program at the path `arguments[0]` to its end. Unless `url` is NULL, the program gets the URL's parameters
 * in its environment, which other users cannot read. GS_ESTORE (it failed; `problem` has its message), GS_EINVAL (it
 * cannot be started, or the URL is invalid), GS_EIO, GS_ENOMEM. */
int gs_pg_program_run(const char *url, char *const arguments[], struct gs_problem *problem);

/* The major version at the start of a text such as "15.18" or "19beta1", or 0. */
int gs_pg_major_version(const char *text);

#endif
