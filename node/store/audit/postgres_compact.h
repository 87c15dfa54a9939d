/* Stores rows in the tables of the compact layout (sql/compact/0004_audit.sql). Private to the audit log.
 *
 * A writer only appends. It remembers the names and prototypes that it has stored, and stores a text again if it does
 * not remember it, so forgetting is always safe. */
#ifndef GS_NODE_STORE_AUDIT_POSTGRES_COMPACT_H
#define GS_NODE_STORE_AUDIT_POSTGRES_COMPACT_H

#include "node/store/audit/engine.h"
#include "node/store/postgres/link.h"

/* Zero-initialize. */
struct gs_audit_writer {
    struct gs_table names[2]; /* subjects and paths */
    struct gs_arena name_arena;
    uint64_t first_day, last_day; /* of those names, since 1970 */
    struct gs_table prototypes;
    struct gs_arena prototype_arena;
    uint64_t block; /* of those prototypes */
};

/* Writes the rows in the open transaction, which must hold the lock on the row of audit_position. Rows without numbers
 * get them from `number` on: first the entries, and then the sums. Rows with numbers must follow all stored ones, and
 * their sums must be complete. The caller must call gs_audit_writer_forget unless the transaction commits. Errors as
 * gs_pg_link_command. */
int gs_audit_writer_write(struct gs_audit_writer *writer, struct gs_pg_link *link, const struct gs_audit_row *first,
                          uint64_t number);

/* Lets a few more entries use a stored name, which must be the newest for its text. */
void gs_audit_writer_recall(struct gs_audit_writer *writer, bool is_path, struct gs_slice text, struct gs_slice address,
                            uint64_t number, uint64_t due_ms);

/* Makes the next entry with this text begin a new name, because an erasure may delete the current one. */
void gs_audit_writer_end_name(struct gs_audit_writer *writer, bool is_path, struct gs_slice text);

/* Frees everything. The writer stays usable. */
void gs_audit_writer_forget(struct gs_audit_writer *writer);
/* Forgets the texts if retention may remove some of them, because it removes the entries before `before_ms`. */
void gs_audit_writer_expire(struct gs_audit_writer *writer, uint64_t before_ms);

#endif
