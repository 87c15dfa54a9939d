-- Packing becomes a choice that is separate from the layout (0014_packed_events.sql), and events get a unique key.

-- Records whether the node packs new rows, as the function events_are_packed(). A table for this would stop the
-- subscribers of a publication FOR ALL TABLES, which do not have it.
CREATE FUNCTION record_packing(packed boolean) RETURNS void LANGUAGE plpgsql STRICT
SET search_path = global_state AS $$
BEGIN
    EXECUTE format('CREATE OR REPLACE FUNCTION events_are_packed() RETURNS boolean LANGUAGE sql STABLE AS %L',
        'SELECT ' || packed);
END $$;

-- A new database keeps the view event_store, but stores plain rows. It is new if this transaction has also run the
-- first migration.
SELECT record_packing(event_table() = 'event_rows' AND xmin <> pg_current_xact_id()::xid)
FROM schema_migrations WHERE version = 1;

-- Unlike its predecessor, this function records the choice, and leaves the indexes alone.
CREATE OR REPLACE FUNCTION pack_events(packed boolean) RETURNS void LANGUAGE plpgsql STRICT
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
    PERFORM record_packing(packed);
END $$;

-- The server updates and deletes published rows only if their table has a replica identity. FULL would publish the
-- values that an erasure removes, so the index by aggregate becomes a unique key. It includes `at` because that column
-- defines the partitions. It is no primary key, because the output of `pg_dump --clean` would then fail to load.
--
-- A partition inherits the index, but not its role as the identity, so the node calls this function for each new
-- partition. An identity that the operator has chosen stays.
CREATE FUNCTION set_event_identity(part regclass) RETURNS void LANGUAGE plpgsql STRICT
SET search_path = global_state AS $$
DECLARE
    command text;
BEGIN
    SELECT format('ALTER TABLE %s REPLICA IDENTITY USING INDEX %I', part, i.relname) INTO command
    FROM pg_partition_tree(to_regclass('event_store_by_aggregate')) JOIN pg_index ON indexrelid = relid
    JOIN pg_class i ON i.oid = indexrelid JOIN pg_class p ON p.oid = indrelid
    WHERE indrelid = part AND indisunique AND p.relreplident = 'd'
        AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = part AND indisprimary);
    IF FOUND THEN
        EXECUTE command;
    END IF;
END $$;

-- Either all partitions and their parent get the key, or none. If the parent lacked it, a publication with
-- publish_via_partition_root would send updates that no subscriber can apply.
--
-- The function locks the events while it builds each partition's index, unless event_key_steps has built it.
CREATE FUNCTION add_event_key() RETURNS void LANGUAGE plpgsql
SET search_path = global_state SET lock_timeout = 2000 AS $$
BEGIN
    LOCK event_store, event_rows;
    IF NOT EXISTS (SELECT FROM pg_index
        WHERE indexrelid = to_regclass('event_store_by_aggregate') AND indisunique AND indisvalid) THEN
        DROP INDEX IF EXISTS event_store_by_aggregate;
        EXECUTE format('CREATE UNIQUE INDEX event_store_by_aggregate ON %I (aggregate, version, at)', event_table());
    END IF;
    PERFORM set_event_identity(relid) FROM pg_partition_tree(to_regclass(event_table()));
END $$;

-- The commands that add the key while the node runs (docs/postgresql.md). A function cannot build an index
-- concurrently. An interrupted build leaves an invalid index.
CREATE FUNCTION event_key_steps() RETURNS SETOF text LANGUAGE sql STABLE SET search_path = global_state AS $$
SELECT unnest(ARRAY[format('DROP INDEX CONCURRENTLY IF EXISTS %I.%I', nspname, relname || '_key'),
    format('CREATE UNIQUE INDEX CONCURRENTLY %I ON %I.%I (aggregate, version, at)',
        relname || '_key', nspname, relname)])
FROM pg_partition_tree(to_regclass(event_table())) JOIN pg_class p ON p.oid = relid
JOIN pg_namespace n ON n.oid = relnamespace
WHERE isleaf AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = relid AND indisunique AND indisvalid
    AND pg_get_indexdef(indexrelid) LIKE '%(aggregate, version, at)')
UNION ALL SELECT 'SELECT global_state.add_event_key()'
$$;

-- The node cannot serve during a migration, so a large table is left to its operator. So is a table that cannot get the
-- key, for example because of duplicate rows. Both keep working as long as they are not published.
DO $$ BEGIN
    IF (SELECT coalesce(sum(pg_relation_size(relid)), 0) FROM pg_partition_tree(to_regclass(event_table())))
        <= 256 * 1024 * 1024 THEN
        PERFORM add_event_key();
    END IF;
EXCEPTION
    WHEN lock_not_available OR deadlock_detected THEN
        RAISE; -- the node retries the migration
    WHEN OTHERS THEN
        RAISE WARNING 'global_state.add_event_key() failed: %', SQLERRM;
END $$;
