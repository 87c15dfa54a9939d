/* Finds and runs PostgreSQL's client programs, of which a machine can have several major versions. All arguments are
 * borrowed. The functions block, so only commands may call them. */
#ifndef GS_NODE_STORE_POSTGRES_CLIENT_PROGRAMS_H
#define GS_NODE_STORE_POSTGRES_CLIENT_PROGRAMS_H

#include <globalstate/error.h>

#include <limits.h>

/* Acceptable major versions: oldest <= preferred <= newest. `preferred` may be 0 if there is a dump. */
struct gs_pg_versions {
    int oldest, preferred, newest;
    const char *dump; /* unless NULL, the program must be able to list this file */
};

/* Finds the PostgreSQL program `name`, first in the directories of the Debian and RPM packages, and then in all of
 * PATH. Returns GS_EINVAL if no acceptable version is installed; `problem` then names the package of the preferred
 * version, or says why no program can list the dump. */
int gs_pg_program_find(const char *name, struct gs_pg_versions versions, char ret_path[PATH_MAX],
                       struct gs_problem *problem);

/* Runs the program at the path `arguments[0]` to its end, with the text `input` as its standard input. Unless
 * `ret_output` is NULL, it receives the standard output, which the caller frees. Unless `url` is NULL, the program gets
 * the URL's parameters in its environment, which other users cannot read. GS_ESTORE (it failed; `problem` has its
 * message), GS_EINVAL (it cannot be started, or the URL is invalid), GS_EIO, GS_ENOMEM. */
int gs_pg_program_run(const char *url, char *const arguments[], const char *input, char **ret_output,
                      struct gs_problem *problem);

/* The major version of the number, such as "15.18" or "19beta1", that follows `label` in `text`, or 0. */
int gs_pg_major_version(const char *text, const char *label);

#endif
