-- The node writes only plain rows. Rows that are already packed stay, and the view event_store expands them
-- (0014_packed_events.sql). This migration neither locks nor changes a table.
DO $$
DECLARE
    name text;
BEGIN
    FOREACH name IN ARRAY ARRAY['pack_events(boolean)', 'record_packing(boolean)', 'events_are_packed()',
        'event_dependents()'] LOOP
        BEGIN
            EXECUTE 'DROP FUNCTION IF EXISTS ' || name; -- the compact layout lacks two of them
        EXCEPTION WHEN insufficient_privilege OR dependent_objects_still_exist THEN
            NULL; -- the node does not call the function
        END;
    END LOOP;
END $$;
