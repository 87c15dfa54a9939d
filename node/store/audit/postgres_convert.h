/* Moves the entries of a plain audit log into the compact tables, after sql/compact/0004_audit.sql has run.
 *
 * The link needs the settings of gs_pg_session_check, and no open transaction. No node may use the database. */
#ifndef GS_NODE_STORE_AUDIT_POSTGRES_CONVERT_H
#define GS_NODE_STORE_AUDIT_POSTGRES_CONVERT_H

#include "node/store/postgres/link.h"

/* Whether the plain table still exists, so that audit_log may lack entries. Errors as gs_pg_link_command. */
int gs_audit_postgres_is_converting(struct gs_pg_link *link, bool *ret);

/* Moves the next entries in one transaction, or drops the plain table if all have moved. The progress counts entry
 * numbers, and is 0 of 0 if no conversion is under way. GS_ECORRUPT, and errors as gs_pg_link_command. */
int gs_audit_postgres_convert_step(struct gs_pg_link *link, uint64_t *ret_done, uint64_t *ret_total, bool *ret_more);

#endif
