/* The engines behind gs_store_open. Private to node/store; everyone else opens a URL. */
#ifndef GS_NODE_STORE_ENGINES_H
#define GS_NODE_STORE_ENGINES_H

#include "node/store/audit/engine.h"
#include "node/store/engine.h"
#include "node/store/restore.h"
#include "node/store/store.h"

/* Opens the audit log that goes with the store that `url` names (node/store/audit/audit.h). */
int gs_store_open_audit(const char *url, const char *directory, struct gs_audit_engine **ret_engine,
                        struct gs_problem *problem);

/* An empty log in memory that dies with the store. GS_EINVAL (nothing follows "memory:"). */
int gs_memory_open(const char *rest, struct gs_store **ret_store, struct gs_problem *problem);

/* Readers of the past beside a node that runs; see gs_store_look. */
int gs_sqlite_look(const char *path, struct gs_history_reader **ret_reader);
int gs_sqlite_visit_derived(struct gs_history_reader *base, const struct gs_derived_visitor *visitor);
int gs_postgres_look(const char *url, struct gs_history_reader **ret_reader);
int gs_postgres_visit_derived(struct gs_history_reader *base, const struct gs_derived_visitor *visitor);
int gs_sqlite_look_notes(const char *path, const struct gs_note_walk *walk, struct gs_problem *problem);
int gs_postgres_look_notes(const char *url, const struct gs_note_walk *walk, struct gs_problem *problem);

/* The database that a libpq URL names; errors as gs_store_open. */
int gs_postgres_open(const char *url, struct gs_store **ret_store, struct gs_problem *problem);

/* The database file at `path`; errors as gs_store_open. */
int gs_sqlite_open(const char *path, struct gs_store **ret_store, struct gs_problem *problem);

int gs_sqlite_find(const char *path, bool *ret_is_current, struct gs_problem *problem);
int gs_postgres_find(const char *url, bool *ret_is_current, struct gs_problem *problem);

/* The method `dump`, by VACUUM INTO. GS_EIO, GS_ECORRUPT. */
int gs_sqlite_dump(const char *from, const char *to, struct gs_problem *problem);

/* Check and dump the schema global_state, by pg_restore and pg_dump. `dump` checks its result, and writes a second file
 * beside it. GS_ESTORE (with the program's message), GS_EINVAL (no suitable version of the program is
 * installed, or the URL or the archive is invalid), GS_EIO, GS_ENOMEM. */
int gs_postgres_check_dump(const char *path, struct gs_problem *problem);
int gs_postgres_dump(const char *url, const char *to, struct gs_problem *problem);
#define GS_PG_RESTORER "globalstate-load" /* the application name of the sessions that restore a dump */
#define GS_POSTGRES_OCCUPIED \
    "the database already has a schema global_state; use an empty database or rename the schema"

extern const struct gs_restore_methods gs_sqlite_restore, gs_postgres_restore;
extern const struct gs_conversion_methods gs_postgres_conversion;

bool gs_sqlite_has_asides(const char *path);
int gs_sqlite_strip_asides(const char *path, const struct gs_aside_removal *removal, struct gs_aside_cursor *cursor,
                           struct gs_problem *problem);
int gs_postgres_strip_asides(const char *url, const struct gs_aside_removal *removal, struct gs_aside_cursor *cursor,
                             struct gs_problem *problem);

int gs_postgres_check(const char *url, void (*warn)(const char *text), struct gs_store_facts *facts,
                      struct gs_problem *problem);
int gs_sqlite_check(const char *path, void (*warn)(const char *text), struct gs_store_facts *facts,
                    struct gs_problem *problem);
int gs_postgres_check_url(const char *url, struct gs_problem *problem);
int gs_postgres_measure(const char *url, struct gs_sizes *sizes);
void gs_postgres_check_setup(struct gs_store *store, void (*warn)(const char *text));
bool gs_postgres_is_compact(struct gs_store *store);
int gs_postgres_compact(const char *url, const struct gs_copy_progress *progress, void (*name_loss)(const char *text),
                        struct gs_problem *problem);

int gs_postgres_open_books(const char *url, struct gs_books **ret_books);
struct gs_state_table *gs_postgres_open_state_table(const char *url);
void gs_postgres_expire_idle_locks(void);
void gs_postgres_open_lease(const char *url, uint64_t id, uint32_t lease_ms, struct gs_lease_store **ret_store);
void gs_postgres_open_shared(const char *url, bool is_writer, struct gs_shared **ret_shared);

#endif
