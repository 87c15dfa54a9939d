/* Cleans up after a failed startup by removing the database and the directory that it created. If the database is
 * locked or has records, another node has started there in the meantime, and nothing is removed. */
#ifndef GS_NODE_CLI_LEFTOVERS_H
#define GS_NODE_CLI_LEFTOVERS_H

#include <stdbool.h>

struct gs_leftovers {
    const char *data_dir; /* the path of the data directory; borrowed */
    const char *url;      /* the store's URL; borrowed */
    const char *database; /* the file of an embedded store, or NULL; borrowed */
    bool made_dir;        /* the data directory did not exist before startup */
    bool was_empty;       /* the data directory was missing or empty */
    bool had_database;    /* or there were notes, which a new database may have taken over */
};

/* Records which files exist before the node creates any. `url` is the store's URL. */
void gs_leftovers_look(struct gs_leftovers *leftovers, const char *data_dir, const char *url);
/* Removes the files that a failed startup has created. The process must have closed its store, and must not have served
 * any request. */
void gs_leftovers_remove(const struct gs_leftovers *leftovers);

/* Removes a data directory with all its contents. */
void gs_leftovers_remove_directory(const char *path);
/* Returns true if the store exists and its log is not empty. */
bool gs_leftovers_has_records(const char *url);

#endif
