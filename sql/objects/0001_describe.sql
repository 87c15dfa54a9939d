-- Describes what the scripts in sql/compact drop or empty, with a row for each object and each of its properties. Equal
-- fingerprints mean the same thing, in every month's partition and under either name of the event table.
WITH RECURSIVE objects (class, id, sub, is_part) AS (
    SELECT 'pg_class'::regclass::oid, to_regclass(name)::oid, 0, true
    FROM unnest('{event_store,event_rows,audit_log}'::text[]) AS name WHERE to_regclass(name) IS NOT NULL
    UNION SELECT classid, objid, objsubid, deptype <> 'n' FROM objects
    JOIN pg_depend ON refclassid = class AND refobjid = id WHERE is_part
        AND (pg_identify_object(classid, objid, 0)).schema IS DISTINCT FROM 'pg_toast'
        AND NOT EXISTS (SELECT FROM pg_constraint WHERE tableoid = classid AND oid = objid AND contype = 'n')),
relations AS (SELECT c.* FROM objects JOIN pg_class c ON c.tableoid = class AND c.oid = id WHERE is_part AND sub = 0),
-- These tables stay, but their rows move into segments or are rebuilt.
emptied AS (SELECT * FROM pg_class WHERE relnamespace = 'global_state'::regnamespace
    AND relname IN ('delta_log', 'event_versions', 'aggregates', 'origins')),
facts (class, id, sub, property, value) AS (
    SELECT class, id, sub, NULL, coalesce(CASE class
        WHEN 'pg_class'::regclass THEN regexp_replace(pg_get_indexdef(id), 'INDEX .* USING', '')
        WHEN 'pg_rewrite'::regclass THEN pg_get_ruledef(id)
        WHEN 'pg_trigger'::regclass THEN pg_get_triggerdef(id) END, '') FROM objects
    UNION SELECT 'pg_class'::regclass, oid, 0, p.* FROM relations r, LATERAL (VALUES
        ('row security', nullif(relrowsecurity OR relforcerowsecurity, false)::text),
        ('replica identity', CASE WHEN relkind IN ('r', 'p') THEN relreplident::text END),
        ('storage options', (reloptions || (SELECT reloptions FROM pg_class WHERE oid = r.reltoastrelid))::text),
        ('tablespace', nullif(reltablespace, 0)::text),
        ('persistence', nullif(relpersistence, 'p')::text),
        ('access method', (SELECT amname::text FROM pg_am WHERE oid = relam AND amtype = 't' AND amname <> 'heap')),
        ('clustering', (SELECT '' FROM pg_index WHERE indexrelid = r.oid AND indisclustered)),
        -- The conversion keeps the other grants.
        ('grants', (SELECT '' FROM aclexplode(relacl) WHERE relispartition AND grantee <> relowner
            AND NOT has_table_privilege(grantee, to_regclass('event_store'), privilege_type)
            AND NOT has_table_privilege(grantee, to_regclass('event_rows'), privilege_type) LIMIT 1))) AS p
    UNION SELECT 'pg_class'::regclass, oid, attnum, NULL, CASE WHEN is_dropped THEN (to_jsonb(a) - '{attrelid, attnum,
        attacl, attislocal, attinhcount, attcacheoff, attndims, atthasmissing, attmissingval}'::text[])::text
        ELSE '' END
    FROM (SELECT oid, true FROM relations WHERE relkind IN ('r', 'p', 'v') UNION SELECT oid, false FROM emptied)
        AS t (oid, is_dropped) JOIN pg_attribute a ON attrelid = oid AND attnum > 0 AND NOT attisdropped
    UNION SELECT 'pg_class'::regclass, oid, 0, 'row security', '' FROM emptied
    WHERE relname IN ('delta_log', 'event_versions') AND relrowsecurity
    UNION SELECT class, id, objsubid, kind, '' FROM objects JOIN (
        SELECT classoid, objoid, objsubid, 'comment' FROM pg_description
        UNION ALL SELECT classoid, objoid, objsubid, 'security label' FROM pg_seclabel
    ) AS notes (class, id, objsubid, kind) USING (class, id) WHERE is_part)
-- The index of a partition counts as that of its parent, including one that event_key_steps has not attached yet.
SELECT DISTINCT name, encode(sha256(convert_to(regexp_replace(
    regexp_replace(name || ' ' || value, '\mevent_store_\d+_\d+_key\M', 'event_store_by_aggregate'),
    '\mevent_(store|rows)(_\d{4}_\d\d)?\M', '(events)', 'g'), 'UTF8')), 'hex') AS fingerprint
FROM facts, concat_ws(' of ', property, pg_describe_object(class, coalesce((SELECT pg_partition_root(id)::oid
    FROM pg_index WHERE class = 'pg_class'::regclass AND indexrelid = id), id), sub)) AS name
WHERE value IS NOT NULL ORDER BY name
