-- ANALYZE copies sample values into the server's statistics, where no erasure reaches them. No query of the node
-- filters by a column with players' values, so these columns get no statistics.

CREATE FUNCTION has_samples(relation oid, col name) RETURNS boolean LANGUAGE sql STABLE AS $$
SELECT EXISTS (SELECT FROM pg_stats WHERE tablename = relname AND schemaname = nspname AND attname = col
    AND num_nonnulls(most_common_vals, histogram_bounds, most_common_elems) > 0)
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid = relation
$$;

-- The columns that can hold players' values, in both layouts. `root` is the relation itself, unless it is a partition.
CREATE FUNCTION value_columns() RETURNS TABLE (root regclass, relation regclass, col pg_attribute)
LANGUAGE sql STABLE AS $$
SELECT r.oid::regclass, c.oid::regclass, a FROM (VALUES
    ('delta_log|log_segments|delta_log_aside_\d+(_segments)?', '{record,records}'::name[]),
    ('event_(store|rows|data|shapes)', '{ops,data,metadata,numbers,texts}'),
    ('aggregate_states|current_states', '{state,body,marks}'),
    ('checkpoints|kept_entries', '{core,entries}'),
    ('conflicts', '{path,winner,losers}'),
    ('state_pieces|notes|idempotency_files|split_files', '{bytes}')) AS listed (tables, names)
JOIN pg_class r ON r.relnamespace = 'global_state'::regnamespace AND r.relname ~ ('^(' || tables || ')$')
JOIN pg_class c ON c.relkind IN ('r', 'p') AND coalesce(pg_partition_root(c.oid), c.oid) = r.oid
JOIN pg_attribute a ON attrelid = c.oid AND attname = ANY (names)
$$;

-- A new partition or copy does not inherit the setting, so whoever creates one calls this. Neither does the partition
-- of an index for which the operator has chosen it.
CREATE FUNCTION stop_sampling(target regclass) RETURNS void LANGUAGE plpgsql SET search_path = global_state AS $$
BEGIN
    EXECUTE (SELECT coalesce(string_agg(command || ' SET STATISTICS 0', ';'), '') FROM (
        SELECT format('ALTER TABLE ONLY %s ALTER %I', target, (col).attname) FROM value_columns()
        WHERE relation = target AND (col).attstattarget IS DISTINCT FROM 0
        UNION ALL SELECT format('ALTER INDEX %s ALTER %s', indexrelid::regclass, attnum) FROM pg_index
        JOIN pg_attribute ON attrelid = pg_partition_root(indexrelid)
        WHERE indrelid = target AND indkey[attnum - 1] = 0 AND attstattarget = 0) AS found (command));
END $$;

-- The only way for an owner to delete a column's statistics is to change its type. A change to the same type reads no
-- rows, but resets the column's storage, and fails while a view or trigger uses the column, so those are set again
-- afterward. An index, constraint or statistics object would be built again, so it prevents the change.
CREATE FUNCTION clear_samples(target regclass, name name) RETURNS void LANGUAGE plpgsql
SET search_path = global_state AS $$
DECLARE
    before text;
    after text;
    is_blocked boolean;
BEGIN
    WITH tree AS (SELECT relation, (col).* FROM value_columns() WHERE root = target AND (col).attname = name),
    users AS (SELECT classid::regclass::text AS kind, objid FROM tree
        JOIN pg_depend ON refclassid = 'pg_class'::regclass AND refobjid = relation AND refobjsubid = attnum)
    SELECT string_agg(undo, ';'), string_agg(redo, ';' ORDER BY rank), EXISTS (SELECT FROM users
        WHERE kind IN ('pg_class', 'pg_statistic_ext')
            OR kind = 'pg_constraint' AND (SELECT contype <> 'n' FROM pg_constraint WHERE oid = objid))
    INTO before, after, is_blocked FROM (
        SELECT 0, format('CREATE OR REPLACE VIEW %s AS SELECT %s', ev_class::regclass, (
                SELECT string_agg(format('NULL::%s %s AS %I', format_type(atttypid, atttypmod),
                    'COLLATE ' || nullif(attcollation, 0)::regcollation, attname), ',' ORDER BY attnum)
                FROM pg_attribute WHERE attrelid = ev_class AND attnum > 0)),
            format('CREATE OR REPLACE VIEW %s %s AS %s', ev_class::regclass,
                'WITH (' || array_to_string(reloptions, ',') || ')', pg_get_viewdef(ev_class))
        FROM users JOIN pg_rewrite w ON kind = 'pg_rewrite' AND w.oid = objid JOIN pg_class v ON v.oid = ev_class
        UNION SELECT 0, format('DROP TRIGGER %I ON %s', tgname, target), pg_get_triggerdef(oid)
        FROM users JOIN pg_trigger ON kind = 'pg_trigger' AND oid = objid
        WHERE tgname IN ('state_holds', 'state_lets_go', 'state_is_replaced')
        UNION SELECT (relation <> target)::int, NULL, format('ALTER TABLE ONLY %s ALTER %I SET STORAGE %s %s', relation,
            name,
            CASE attstorage WHEN 'e' THEN 'EXTERNAL' WHEN 'm' THEN 'MAIN' WHEN 'p' THEN 'PLAIN' ELSE 'EXTENDED' END,
            format(', ALTER %I SET COMPRESSION ', name)
                || CASE to_jsonb(tree) ->> 'attcompression' WHEN 'l' THEN 'lz4' WHEN 'p' THEN 'pglz' END) FROM tree
    ) AS steps (rank, undo, redo);
    IF NOT is_blocked THEN
        EXECUTE concat_ws(';', before, (SELECT format('ALTER TABLE %s ALTER %I TYPE %s', target, name,
            format_type(atttypid, atttypmod)) FROM pg_attribute WHERE attrelid = target AND attname = name), after);
    END IF;
END $$;

-- What may have samples of players' values. `holder` is the table or index that has them. `col` is NULL if they are
-- derived from a column, by the operator's index, statistics object or generated column.
CREATE FUNCTION sample_holders() RETURNS TABLE (name text, relation regclass, holder oid, col name)
LANGUAGE sql STABLE AS $$
WITH listed AS (SELECT root, relation, (col).* FROM value_columns())
SELECT format('column %s.%I', root, attname), relation, attrelid, attname FROM listed
WHERE attstattarget IS DISTINCT FROM 0 OR has_samples(relation, attname)
UNION SELECT format('column %s.%I', root, a.attname), relation, attrelid, NULL FROM listed
JOIN pg_attribute a USING (attrelid) WHERE CASE WHEN a.attgenerated <> '' THEN has_samples(relation, a.attname) END
UNION SELECT pg_describe_object(classid, objid, 0), relation,
    CASE classid WHEN 'pg_class'::regclass THEN objid ELSE attrelid END, NULL FROM listed
JOIN pg_depend ON refclassid = 'pg_class'::regclass AND refobjid = relation AND refobjsubid = attnum
WHERE classid = 'pg_statistic_ext'::regclass OR classid = 'pg_class'::regclass AND objsubid = 0
    AND EXISTS (SELECT FROM pg_attribute i WHERE i.attrelid = objid AND has_samples(objid, i.attname))
$$;

-- Replaces the samples that cannot be deleted with those of current rows. It blocks no read or write, and reads no more
-- than autovacuum's ANALYZE. Returns what keeps its old samples, because it has no rows or another owner, or NULL.
CREATE FUNCTION renew_samples(target regclass) RETURNS text LANGUAGE plpgsql
SET search_path = global_state SET lock_timeout = 20 SET jit = off AS $$
DECLARE
    is_owner boolean := (SELECT pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = target);
BEGIN
    IF is_owner THEN
        EXECUTE (SELECT concat_ws(';',
            string_agg('ALTER TABLE ONLY ' || target || ' ALTER ' || quote_ident(col) || ' SET STATISTICS 10', ';'),
            format('ANALYZE %s %s', target,
                CASE WHEN every(col IS NOT NULL) THEN '(' || string_agg(quote_ident(col), ',') || ')' END))
            FROM sample_holders() WHERE relation = target);
        PERFORM stop_sampling(target);
    END IF;
    RETURN (SELECT string_agg(DISTINCT name, ', ' ORDER BY name) FROM sample_holders() JOIN pg_class ON oid = holder
        WHERE relation = target AND NOT (is_owner AND reltuples > 0) AND (col IS NULL OR has_samples(target, col)));
END $$;

-- Stops the sampling and deletes existing samples, as far as that is possible without waiting. Returns what may still
-- have samples, including the operator's own indexes and statistics objects, or NULL.
CREATE FUNCTION remove_samples() RETURNS text LANGUAGE plpgsql
SET search_path = global_state SET lock_timeout = 20 SET jit = off AS $$
DECLARE
    command text;
BEGIN
    FOR command IN SELECT format('SELECT stop_sampling(%L)', relation) FROM value_columns()
            WHERE (col).attstattarget IS DISTINCT FROM 0
        UNION SELECT format('SELECT clear_samples(%L, %L)', root, (col).attname) FROM value_columns()
            WHERE has_samples(relation, (col).attname) ORDER BY 1 DESC
    LOOP
        BEGIN
            EXECUTE command;
        EXCEPTION WHEN OTHERS THEN NULL; -- a lock, or an object of the operator; the result names the column
        END;
    END LOOP;
    RETURN (SELECT string_agg(DISTINCT name, ', ' ORDER BY name) FROM sample_holders());
END $$;

SELECT remove_samples();
