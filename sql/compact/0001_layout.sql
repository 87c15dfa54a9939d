-- The scripts of this folder run in one transaction, and turn the newest plain schema into the compact one.

CREATE OR REPLACE FUNCTION layout() RETURNS text LANGUAGE sql STABLE AS $$ SELECT 'compact' $$;

-- A subscriber would get no events, and would take the removal of rows that move into segments for retention.
DO $$ DECLARE
    names text := (SELECT string_agg(DISTINCT pubname, ', ') FROM pg_publication_tables
        WHERE schemaname = 'global_state' AND tablename ~ '^(delta_log|audit_log|event_(versions|rows|store[0-9_]*))$');
BEGIN
    IF names IS NOT NULL THEN
        RAISE dependent_objects_still_exist USING MESSAGE = 'the compact layout cannot publish events; '
            'use GS_SQL_LAYOUT=plain, or drop or change these publications: ' || names;
    END IF;
END $$;

-- Default privileges apply to every new relation. This revokes those that the grantee lacks on `source`, whose data the
-- relations hold.
CREATE FUNCTION limit_privileges(source regclass, VARIADIC targets regclass[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    command text;
BEGIN
    FOR command IN SELECT format('REVOKE %s ON %s FROM %s', privilege_type, oid::regclass,
            CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
        FROM pg_class, aclexplode(relacl) WHERE oid = ANY (targets) AND grantee <> relowner
            AND (grantee, privilege_type) NOT IN (
                SELECT had.grantee, had.privilege_type FROM pg_class c, aclexplode(c.relacl) AS had WHERE c.oid = source)
    LOOP
        EXECUTE command;
    END LOOP;
END $$;
