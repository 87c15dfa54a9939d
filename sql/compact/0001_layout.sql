-- The scripts of this folder run in one transaction, and turn the newest plain schema into the compact one.

CREATE OR REPLACE FUNCTION layout() RETURNS text LANGUAGE sql STABLE AS $$ SELECT 'compact' $$;

-- A subscriber would take the removal of rows that move into segments for retention, and would lack the new tables.
DO $$ DECLARE
    names text := (SELECT string_agg(DISTINCT pubname, ', ') FROM pg_publication_tables
        WHERE schemaname = 'global_state' AND tablename IN ('delta_log', 'event_versions'));
BEGIN
    IF names IS NOT NULL THEN
        RAISE dependent_objects_still_exist USING
            MESSAGE = 'the compact layout cannot publish the log; drop or change these publications: ' || names;
    END IF;
END $$;
