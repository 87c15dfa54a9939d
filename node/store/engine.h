/* A storage engine, as the rest of the program sees it: its traits, and the operations that need no open store.
 *
 * Code outside node/store never recognizes an engine by its name or by the prefix of a URL. It finds the engine with
 * gs_store_engine_of and reads a trait or calls a method. Engines are static and immutable, so any thread may use them.
 *
 * A *location* is the file path for an embedded engine, and the whole URL for a database server. */
#ifndef GS_NODE_STORE_ENGINE_H
#define GS_NODE_STORE_ENGINE_H

#include <globalstate/error.h>

#include <stdbool.h>
#include <stdint.h>

struct gs_aside_cursor;
struct gs_aside_removal;
struct gs_audit_engine;
struct gs_audit_scan;
struct gs_books;
struct gs_conversion_methods;
struct gs_copy_progress;
struct gs_derived_visitor;
struct gs_history_reader;
struct gs_lease_store;
struct gs_note_walk;
struct gs_restore_methods;
struct gs_shared;
struct gs_sizes;
struct gs_state_table;
struct gs_store;
struct gs_store_facts;

/* The URL of the default store is the prefix, the data directory and the file name, concatenated. */
#define GS_STORE_DEFAULT_PREFIX "sqlite:"
#define GS_STORE_DEFAULT_FILE "/globalstate.db"

struct gs_store_engine {
    const char *name;        /* The engine's name, as recorded in the manifest of a backup. */
    const char *prefixes[2]; /* The engine's URL prefixes. The second one is optional. */
    bool is_server;          /* the URL names a database server, and may contain a password */
    /* For an embedded engine: the suffixes of all files that belong to the database file, terminated by NULL. */
    const char *const *file_suffixes;
    const char *audit_file;   /* the audit log's database in the data directory; NULL if it has no file */
    const char *rebuild_hint; /* how an operator rebuilds damaged derived data in place; NULL if that is impossible */

    /* Opens the store at `location`. gs_store_open describes the errors. */
    int (*open)(const char *location, struct gs_store **ret_store, struct gs_problem *problem);
    /* Checks that a store exists at `location`, without creating or migrating it. `*ret_is_current` is false if a
     * migration is pending. Returns GS_ENOTFOUND without a `problem`, or an error of `open`. NULL if the engine writes
     * nothing to a disk. */
    int (*find)(const char *location, bool *ret_is_current, struct gs_problem *problem);
    /* Allows the database server to release a store's lock if the session becomes idle. This applies to stores opened
     * afterward, which the process must therefore probe regularly. NULL if the engine's locks cannot outlive the
     * machine that holds them. */
    void (*expire_idle_locks)(void);
    /* Opens the storage of the audit log, for gs_audit_open. */
    int (*open_audit)(const char *url, const char *directory, struct gs_audit_engine **ret_engine,
                      struct gs_problem *problem);
    /* Reads the whole audit log without changing it, for gs_audit_copy. NULL if the engine writes nothing to a disk. */
    int (*scan_audit)(const char *url, const char *directory, struct gs_audit_scan *scan);
    /* Opens a history reader on a store that another process may be writing, for gs_store_look. NULL if the engine does
     * not support this. */
    int (*look)(const char *location, struct gs_history_reader **ret_reader);
    /* Visits rows (derived_rows.h) in the transaction of one of this engine's readers, and has a reader's errors. NULL
     * if the engine writes nothing to a disk. */
    int (*visit_derived)(struct gs_history_reader *reader, const struct gs_derived_visitor *visitor);
    /* Runs a walk (note_place.h) on one connection, over a store that another process may be writing, and that may not
     * be migrated yet. NULL if the engine writes nothing to a disk. */
    int (*look_notes)(const char *location, const struct gs_note_walk *walk, struct gs_problem *problem);
    /* Opens the reporting tables (books.h), even while the server is unavailable. The URL is copied. GS_EIO if no
     * thread can be started. NULL if the engine has no reporting tables. */
    int (*open_books)(const char *url, struct gs_books **ret_books);
    /* Returns the table of current states (state_table.h) without connecting. The URL is borrowed. NULL if the engine
     * has no such table. */
    struct gs_state_table *(*open_state_table)(const char *url);
    /* Opens the lease store (lease.h) for the process `id`, without connecting. The URL is copied. NULL if several
     * processes cannot share the store. */
    void (*open_lease)(const char *url, uint64_t id, uint32_t lease_ms, struct gs_lease_store **ret_store);
    /* Opens the tables that let another machine continue the region, for gs_shared_open. NULL if the store is on the
     * node's own disk. */
    void (*open_shared)(const char *url, bool is_writer, struct gs_shared **ret_shared);

    /* Does one bounded step of removing erased data from the copies of the log that releases up to 0.8 have set aside,
     * on a separate connection. Returns GS_ENOTFOUND when all copies are finished. After any other error, which
     * `problem` may explain, the step can be repeated. NULL if the engine has no such copies. */
    int (*strip_asides)(const char *location, const struct gs_aside_removal *removal, struct gs_aside_cursor *cursor,
                        struct gs_problem *problem);

    /* Writes a consistent copy of the store to the new file `to`, while a node may be writing to the store. The copy of
     * an embedded database is a database of the same engine. NULL if the engine does not support backups. */
    int (*dump)(const char *location, const char *to, struct gs_problem *problem);
    const char *dump_file; /* The file name of the database dump within a backup. */
    /* Checks, without connecting, that this machine could restore the dump at `path` to the server from which it was
     * taken. Only engines with a database server have this method. */
    int (*check_dump)(const char *path, struct gs_problem *problem);
    const struct gs_restore_methods *restore; /* NULL together with `dump` */
    /* NULL if the engine cannot load the backups of another one. See conversion.h. */
    const struct gs_conversion_methods *conversion;

    /* Calls `warn` for each missing privilege or risky setting of an open store's server. NULL without a server. */
    void (*check_setup)(struct gs_store *store, void (*warn)(const char *text));

    /* Makes the checks of `open` without a lock or a change, even while a node runs, and accepts an absent store. It
     * also calls `warn` like `check_setup`. NULL if the engine writes nothing to a disk. */
    int (*check)(const char *location, void (*warn)(const char *text), struct gs_store_facts *facts,
                 struct gs_problem *problem);
    /* Checks the syntax without connecting. Returns 0, or GS_EINVAL with a problem that quotes nothing. This and the
     * next one are NULL without a server. */
    int (*check_url)(const char *url, struct gs_problem *problem);
    /* Adds the store's tables, on a connection of its own. */
    int (*measure)(const char *url, struct gs_sizes *sizes);

    /* NULL (both) if the engine has only one layout (layout.h). Whether an open store has the compact one. */
    bool (*is_compact)(struct gs_store *store);
    /* Converts the existing store to the compact layout, or continues such a conversion. Has the errors of
     * gs_store_open_existing, and GS_EINVAL after `name_loss` has received each object that it would lose. */
    int (*compact)(const char *location, const struct gs_copy_progress *progress, void (*name_loss)(const char *text),
                   struct gs_problem *problem);
};

/* The engine that `url` names. NULL if there is none; `problem`, which may be NULL, then lists the valid forms. */
const struct gs_store_engine *gs_store_engine_of(const char *url, struct gs_problem *problem);

/* The engine with this `name`, or NULL. */
const struct gs_store_engine *gs_store_engine_named(const char *name);

/* The location of the store, as a pointer into `url`, which must name `engine`. */
const char *gs_store_location(const struct gs_store_engine *engine, const char *url);

/* Opens a store like gs_store_open, but creates nothing: returns GS_ENOTFOUND if `url` names no store yet. */
int gs_store_open_existing(const char *url, struct gs_store **ret_store, struct gs_problem *problem);

/* The path of the database file, as a pointer into `url`. NULL unless `url` names an embedded engine. */
const char *gs_store_file(const char *url);

/* Deletes all files of an embedded store, which must not be open. Does nothing for other stores. */
void gs_store_remove_files(const char *url);

#endif
