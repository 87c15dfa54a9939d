/* Migrations of a schema, embedded from sql/ at build time (sql/README.md). */
#ifndef GS_NODE_STORE_MIGRATION_H
#define GS_NODE_STORE_MIGRATION_H

#include <stddef.h>

struct gs_migration {
    int version; /* 1, 2, 3 … */
    const char *name;
    const char *sql;
};

/* In order of version, without gaps; the count is the version that this program makes and knows. */
extern const struct gs_migration gs_sqlite_migrations[];
extern const size_t gs_sqlite_migration_count;
extern const struct gs_migration gs_postgresql_migrations[];
extern const size_t gs_postgresql_migration_count;
/* The scripts that turn the newest schema of PostgreSQL into its compact layout. They have no version of their own. */
extern const struct gs_migration gs_compact_migrations[];
extern const size_t gs_compact_migration_count;
/* One query, which describes the objects that those scripts drop. */
extern const struct gs_migration gs_objects_migrations[];
extern const size_t gs_objects_migration_count;

/* The `field` of gs_store_open's problem if another session's lock has blocked a migration. The error is GS_ESTORE. */
#define GS_MIGRATION_BLOCKED "migration"
/* The same if the error is GS_EBUSY, and the lock is known to belong to another process than this one. */
#define GS_STORE_TAKEN "taken"

#endif
