-- Events are stored in one of two layouts, with the same partitions and columns:
--
--     plain   event_store is the table, and event_rows is a view of it
--     packed  event_rows is the table, and event_store is a view that expands `ops` and `vector`
--
-- So event_store always has complete values, and event_rows always has the stored ones. A packed table may contain
-- plain rows. Only a new database starts packed, because other programs may depend on the table of an existing one.
CREATE VIEW event_rows AS SELECT * FROM event_store;

-- The name of the table.
CREATE FUNCTION event_table() RETURNS text LANGUAGE sql STABLE AS $$
SELECT CASE WHEN EXISTS (SELECT FROM pg_class WHERE oid = to_regclass('global_state.event_rows') AND relkind = 'p')
    THEN 'event_rows' ELSE 'event_store' END
$$;

-- Packed operations are a string with their JSON text, in which control characters stand for common phrases
-- (node/store/postgres/packed_ops.c).
CREATE FUNCTION unpack_ops(ops jsonb) RETURNS jsonb LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
SELECT CASE WHEN jsonb_typeof(ops) <> 'string' THEN ops
    ELSE replace(replace(replace(replace(replace(replace(ops #>> '{}',
        chr(1), '{"op":"increment","path":"'),
        chr(2), '{"op":"set","path":"'),
        chr(3), '{"op":"'),
        chr(4), '","path":"'),
        chr(5), '","by":'),
        chr(6), '","value":')::jsonb END
$$;
GRANT EXECUTE ON FUNCTION unpack_ops TO PUBLIC; -- every reader of the view calls it

-- Gives `target` the owner of `source`, and adds the privileges that roles have on `source` or its columns.
CREATE FUNCTION copy_privileges(source regclass, target regclass) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    command text;
BEGIN
    EXECUTE format('ALTER TABLE %s OWNER TO %s', target, (SELECT relowner::regrole FROM pg_class WHERE oid = source));
    FOR command IN
        SELECT format('GRANT %s %s ON %s TO %s %s', privilege_type, part, target,
            CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
            CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END)
        FROM (SELECT relacl, '' FROM pg_class WHERE oid = source
              UNION ALL SELECT attacl, format('(%I)', attname) FROM pg_attribute WHERE attrelid = source AND attnum > 0
             ) AS lists (acl, part), aclexplode(acl)
    LOOP
        EXECUTE command;
    END LOOP;
END $$;

-- The objects that would see packed values if the table event_store were packed, or NULL. They follow a renamed table.
CREATE FUNCTION event_dependents() RETURNS text LANGUAGE sql STABLE SET search_path = global_state AS $$
SELECT string_agg(name, ', ' ORDER BY name) FROM (
    SELECT pg_describe_object(classid, objid, 0) FROM pg_partition_tree(to_regclass('event_store'))
    JOIN pg_depend ON refclassid = 'pg_class'::regclass AND refobjid = relid
    LEFT JOIN pg_attribute ON attrelid = relid AND attnum = refobjsubid
    LEFT JOIN pg_constraint c ON classid = 'pg_constraint'::regclass AND c.oid = objid
    WHERE classid::regclass::text IN ('pg_rewrite', 'pg_trigger', 'pg_policy', 'pg_proc')
        OR attname IN ('ops', 'vector') AND contype IS DISTINCT FROM 'n' -- not the column's own NOT NULL
    UNION SELECT 'publication ' || pubname FROM pg_publication_tables
    WHERE schemaname = 'global_state' AND starts_with(tablename, 'event_store')
) AS dependents (name)
$$;

-- Chooses the layout (docs/postgresql.md). A running node notices the change when its next COPY meets a view.
CREATE FUNCTION pack_events(packed boolean) RETURNS void LANGUAGE plpgsql STRICT
SET search_path = global_state SET lock_timeout = 2000 AS $$
BEGIN
    LOCK event_store, event_rows;
    IF packed AND event_table() = 'event_store' THEN
        DROP VIEW event_rows;
        IF event_dependents() IS NOT NULL THEN
            RAISE dependent_objects_still_exist USING HINT = 'Drop them, pack the events, and create them again.',
                MESSAGE = 'cannot pack the events because these objects depend on event_store: ' || event_dependents();
        END IF;
        ALTER TABLE event_store RENAME TO event_rows;
        -- NULL: only the event's own origin has written the aggregate.
        ALTER TABLE event_rows ALTER vector DROP NOT NULL;
        CREATE VIEW event_store AS
        SELECT at, position, event, change, origin, seq, aggregate, aggregate_type, aggregate_id, version, event_type,
            actor, clock, coalesce(vector, array_fill(0::bigint, ARRAY[origin - 1]) || seq) AS vector,
            unpack_ops(ops) AS ops, data, metadata
        FROM event_rows;
        PERFORM copy_privileges(to_regclass('event_rows'), to_regclass('event_store'));
    ELSIF NOT packed AND event_table() = 'event_rows' THEN
        PERFORM copy_privileges(to_regclass('event_store'), to_regclass('event_rows'));
        DROP VIEW event_store;
        UPDATE event_rows
        SET vector = coalesce(vector, array_fill(0::bigint, ARRAY[origin - 1]) || seq), ops = unpack_ops(ops)
        WHERE vector IS NULL OR jsonb_typeof(ops) = 'string';
        ALTER TABLE event_rows ALTER vector SET NOT NULL;
        ALTER TABLE event_rows RENAME TO event_store;
        CREATE VIEW event_rows AS SELECT * FROM event_store;
        PERFORM copy_privileges(to_regclass('event_store'), to_regclass('event_rows'));
    END IF;
    -- Without included columns, entries are half as large, and the server fills the pages of a growing history to 90%
    -- instead of 50%. Building the index again would lock a table that has rows for too long.
    IF packed AND NOT EXISTS (SELECT FROM event_rows) THEN
        DROP INDEX IF EXISTS event_store_by_aggregate;
        CREATE INDEX event_store_by_aggregate ON event_rows (aggregate, version);
    END IF;
END $$;

-- The database is new if this transaction has also run the first migration.
SELECT pack_events(true) FROM schema_migrations WHERE version = 1 AND xmin = pg_current_xact_id()::xid;

-- Resetting the position rebuilds the history tables in either layout. Without this trigger, a script that continues
-- after its TRUNCATE of the view has failed would make the node count every event twice.
CREATE FUNCTION clear_history() RETURNS trigger LANGUAGE plpgsql SET search_path = global_state AS $$
BEGIN
    IF EXISTS (SELECT FROM origins) THEN
        EXECUTE format('TRUNCATE %I, event_versions, aggregates, origins', event_table());
    END IF;
    RETURN NULL;
END $$;

CREATE TRIGGER projection_is_reset AFTER UPDATE ON projection FOR EACH ROW
WHEN (new.position = 0 AND old.position > 0) EXECUTE FUNCTION clear_history();
