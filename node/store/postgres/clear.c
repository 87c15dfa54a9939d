/* Empties tables without waiting for a dump. */
#include "node/store/postgres/impl.h"

#include <stdio.h>

/* TRUNCATE is faster and does not read damaged pages, but it cannot run beside a reader, so it waits only for the
 * node's own ones and for autovacuum. The lock before DELETE still waits for writers, whose uncommitted rows would
 * otherwise survive. event_store may be a view of the table. */
int gs_pg_clear_tables(struct gs_pg_link *link, const char *tables) {
    char sql[1024];
    const int length =
        snprintf(sql, sizeof sql,
                 "DO $$ DECLARE tables text := replace('%s', 'event_store', event_table()); one text; "
                 "BEGIN SET LOCAL lock_timeout = 2000; IF EXISTS (SELECT FROM pg_locks JOIN pg_stat_activity "
                 "USING (pid) WHERE relation = ANY (string_to_array(tables, ', ')::regclass[]) AND "
                 "usesysid IS NOT NULL AND application_name !~ '^globalstate ') THEN SET LOCAL lock_timeout = 1; "
                 "END IF; EXECUTE 'TRUNCATE ' || tables; SET LOCAL lock_timeout = %d; "
                 "EXCEPTION WHEN lock_not_available OR deadlock_detected THEN "
                 "EXECUTE 'LOCK ' || tables || ' IN EXCLUSIVE MODE'; "
                 "FOREACH one IN ARRAY string_to_array(tables, ',') LOOP EXECUTE 'DELETE FROM ' || one; END LOOP; "
                 "END $$",
                 tables, GS_PG_LOCK_MS);
    return length < (int)sizeof sql ? gs_pg_link_command_long(link, sql) : GS_EINVAL;
}
