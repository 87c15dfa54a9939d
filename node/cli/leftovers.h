/* A start that is refused leaves nothing behind: a database and a folder that were not there before it are taken away
 * again. Of another node that began in the same place meanwhile nothing is touched: its lock on the database says that
 * it is there, and so do records. */
#ifndef GS_NODE_CLI_LEFTOVERS_H
#define GS_NODE_CLI_LEFTOVERS_H

#include <stdbool.h>

struct gs_leftovers {
    const char *data_dir; /* borrowed */
    const char *url;      /* of the store; borrowed */
    const char *database; /* the file of an embedded store, or NULL; borrowed */
    bool made_dir;        /* there was no data folder */
    bool was_empty;       /* … or there was nothing in it */
    bool had_database;
};

/* Looks what is there, before anything is made. `url` is the store's. */
void gs_leftovers_look(struct gs_leftovers *leftovers, const char *data_dir, const char *url);
/* Removes what has come since. Only for a process that has served nobody, once its own store is closed. */
void gs_leftovers_remove(const struct gs_leftovers *leftovers);

/* Removes a data directory with all its contents. */
void gs_leftovers_remove_directory(const char *path);
/* True if the store exists and its log is not empty. */
bool gs_leftovers_has_records(const char *url);

#endif
