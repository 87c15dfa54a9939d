/* Names the site of a storage call, for example "sync data/globalstate.db-wal in commit < append < run".
 *
 * A name contains no address, and "*" replaces each word of the path that has a digit. It therefore stays the same in
 * other runs, and in other builds that inline the same functions. */
#ifndef GS_TESTS_FAULTS_SITE_H
#define GS_TESTS_FAULTS_SITE_H

#include <stddef.h>

enum { SITE_SIZE = 512 };

/* Loads the table of the program's functions, which plan.py writes. It must precede the other calls. */
void site_load_functions(const char *path);

/* Writes the call and its file, which is cheap, and returns their length. */
size_t site_begin(const char *call, const char *file, char ret_site[SITE_SIZE]);

/* Appends the innermost functions of the program that are on this thread's stack. */
void site_add_callers(char site[SITE_SIZE]);

#endif
