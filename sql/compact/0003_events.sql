-- An event has a narrow row, and event_store is a view. node/store/postgres/compact/README.md describes the encoding.
-- The script drops the plain events, and the node then rebuilds them from the log.

UPDATE projection SET position = 0;

-- Actors and shapes are *labels*. They share one range of numbers, and each serves the events of one month. The node
-- writes rows only with the labels from this number on, and begins with new labels if it is NULL.
ALTER TABLE projection ADD COLUMN open_labels bigint;

CREATE TABLE event_actors (
    number bigint PRIMARY KEY,
    month timestamptz NOT NULL,
    actor text COLLATE "C" NOT NULL
);
CREATE INDEX ON event_actors (actor);
CREATE INDEX ON event_actors (month);

-- The node gives out even numbers. An erasure moves a row to the next odd one, which has no templates.
CREATE TABLE event_shapes (
    number bigint PRIMARY KEY,
    month timestamptz NOT NULL,
    event_type text COLLATE "C" NOT NULL,
    ops text,                        -- templates for format(); NULL for rows that are stored whole
    data text,
    metadata text
);
ALTER TABLE event_shapes ALTER ops SET STATISTICS 0, ALTER data SET STATISTICS 0, ALTER metadata SET STATISTICS 0;
CREATE INDEX ON event_shapes (event_type);
CREATE INDEX ON event_shapes (month);

CREATE TABLE event_data (
    at timestamptz NOT NULL,
    head bytea NOT NULL,             -- the numbers that event_heads shows
    numbers bytea,                   -- the templates' numeric arguments; NULL if the row is stored whole
    texts text                       -- their other arguments, or else the JSON of ops, data and metadata
) PARTITION BY RANGE (at);
-- The planner needs only the statistics of the indexes. Those of the columns would keep copies of players' values.
ALTER TABLE event_data ALTER head SET STORAGE MAIN, REPLICA IDENTITY FULL,
    ALTER head SET STATISTICS 0, ALTER numbers SET STATISTICS 0, ALTER texts SET STATISTICS 0;

CREATE FUNCTION event_field(head bytea, n integer) RETURNS text LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
SELECT split_part(encode(head, 'hex'), 'a', n)
$$;

-- The JSON text of ops (1), data (2) or metadata (3). A whole row has short phrases (compact/phrases.c).
CREATE FUNCTION event_json(n integer, template text, id text, numbers bytea, texts text) RETURNS text
LANGUAGE sql STABLE PARALLEL SAFE AS $$
SELECT CASE WHEN numbers IS NULL THEN replace(replace(replace(replace(replace(replace(
        nullif(split_part(texts, chr(31), n), ''), chr(1), '{"op":"increment","path":"'), chr(2), '{"op":"set","path":"'),
        chr(3), '{"op":"'), chr(4), '","path":"'), chr(5), '","by":'), chr(6), '","value":')
    ELSE format(template, VARIADIC string_to_array(concat_ws(chr(31), coalesce(id, ''), texts,
        translate(encode(numbers, 'hex'), 'abcd', chr(31) || '-.+')), chr(31))) END
$$;
GRANT EXECUTE ON FUNCTION event_field, event_json TO PUBLIC; -- every reader of event_store calls them

CREATE VIEW event_heads AS
SELECT at, event_field(head, 1)::bigint AS shape, event_field(head, 2)::bigint AS actor,
    event_field(head, 3)::bigint AS aggregate, event_field(head, 4)::bigint AS version,
    event_field(head, 5)::bigint AS position, event_field(head, 6)::integer AS event,
    event_field(head, 7)::integer AS change, event_field(head, 8)::integer AS origin,
    event_field(head, 9)::bigint AS seq,
    (date_part('epoch', at) * 1000)::bigint << 16 | event_field(head, 10)::bigint AS clock,
    string_to_array(nullif(event_field(head, 11), ''), 'b')::bigint[] AS vector, head, numbers, texts
FROM event_data;

-- The joins are outer ones, so that the planner omits those whose columns a query does not use.
CREATE VIEW compact_events AS
SELECT at, position, event, change, origin, seq, aggregate, a.type AS aggregate_type, a.id AS aggregate_id, e.version,
    s.event_type, who.actor, clock, coalesce(e.vector, array_fill(0::bigint, ARRAY[origin - 1]) || seq) AS vector,
    event_json(1, s.ops, a.id, numbers, texts)::jsonb AS ops,
    event_json(2, s.data, a.id, numbers, texts)::jsonb AS data,
    event_json(3, s.metadata, a.id, numbers, texts)::jsonb AS metadata
FROM event_heads e LEFT JOIN event_shapes s ON s.number = e.shape LEFT JOIN event_actors who ON who.number = e.actor
LEFT JOIN aggregates a ON a.number = e.aggregate;
CREATE VIEW compact_event_rows AS SELECT * FROM compact_events;

DO $$
DECLARE
    name text;
BEGIN
    PERFORM limit_privileges('event_store', 'compact_events', 'event_actors', 'event_shapes', 'event_data',
        'event_heads'), limit_privileges('event_rows', 'compact_event_rows');
    PERFORM copy_privileges('event_store', 'compact_events'), copy_privileges('event_rows', 'compact_event_rows');
    FOREACH name IN ARRAY ARRAY['event_actors', 'event_shapes', 'event_data', 'event_heads'] LOOP
        EXECUTE format('ALTER TABLE %I OWNER TO %s', name,
            (SELECT relowner::regrole FROM pg_class WHERE oid = to_regclass(event_table())));
    END LOOP;
    EXECUTE format('DROP VIEW %I; DROP TABLE %I',
        CASE event_table() WHEN 'event_rows' THEN 'event_store' ELSE 'event_rows' END, event_table());
END $$;
ALTER VIEW compact_events RENAME TO event_store;
ALTER VIEW compact_event_rows RENAME TO event_rows;

-- The indexes by label have no second column, so the server stores each key once for many rows.
CREATE INDEX event_store_by_type ON event_data ((event_field(head, 1)::bigint));
CREATE INDEX event_store_by_actor ON event_data ((event_field(head, 2)::bigint));
CREATE INDEX event_store_by_aggregate ON event_data ((event_field(head, 3)::bigint), (event_field(head, 4)::bigint));
CREATE INDEX event_store_by_position ON event_data USING brin ((event_field(head, 5)::bigint), at)
    WITH (pages_per_range = 32, autosummarize = on);

CREATE OR REPLACE FUNCTION event_table() RETURNS text LANGUAGE sql STABLE AS $$ SELECT 'event_data' $$;
DROP FUNCTION add_event_key, event_key_steps;

-- Those of the labels that no row uses. Each scan runs backward, because retention leaves dead entries at the front.
CREATE FUNCTION unused_event_labels(labels bigint[]) RETURNS bigint[] LANGUAGE plpgsql STABLE
SET search_path = global_state SET timezone = 'UTC' SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off SET enable_sort = off SET jit = off AS $$
BEGIN
    RETURN ARRAY(
        SELECT number FROM event_shapes WHERE number = ANY (labels) AND (SELECT shape FROM event_heads
            WHERE shape BETWEEN number AND number AND at >= month AND at < month + interval '1 month'
            ORDER BY shape DESC LIMIT 1) IS NULL
        UNION ALL SELECT number FROM event_actors WHERE number = ANY (labels) AND (SELECT e.actor FROM event_heads e
            WHERE e.actor BETWEEN number AND number AND at >= month AND at < month + interval '1 month'
            ORDER BY e.actor DESC LIMIT 1) IS NULL);
END $$;

-- Deletes those of the labels that no row uses, and returns their count. If the node may be writing rows with one of
-- them, the update waits for that transaction, and makes the node begin with new labels.
CREATE FUNCTION release_event_labels(labels bigint[]) RETURNS integer LANGUAGE plpgsql
SET search_path = global_state AS $$
BEGIN
    labels := unused_event_labels(labels);
    IF labels <> '{}' THEN
        UPDATE projection SET open_labels = NULL WHERE open_labels <= ANY (labels);
        labels := unused_event_labels(labels);
        DELETE FROM event_shapes WHERE number = ANY (labels);
        DELETE FROM event_actors WHERE number = ANY (labels);
    END IF;
    RETURN cardinality(labels);
END $$;

CREATE FUNCTION follow_event_data() RETURNS trigger LANGUAGE plpgsql SET search_path = global_state AS $$
BEGIN
    IF TG_OP = 'TRUNCATE' THEN
        TRUNCATE event_actors, event_shapes;
        UPDATE projection SET open_labels = NULL;
    ELSE
        PERFORM release_event_labels(ARRAY(
            SELECT DISTINCT event_field(head, n)::bigint FROM old_rows, generate_series(1, 2) AS n));
    END IF;
    RETURN NULL;
END $$;
CREATE TRIGGER rows_are_updated AFTER UPDATE ON event_data REFERENCING OLD TABLE AS old_rows
EXECUTE FUNCTION follow_event_data();
CREATE TRIGGER rows_are_deleted AFTER DELETE ON event_data REFERENCING OLD TABLE AS old_rows
EXECUTE FUNCTION follow_event_data();
CREATE TRIGGER rows_are_truncated AFTER TRUNCATE ON event_data EXECUTE FUNCTION follow_event_data();

-- Releases the shapes of the months that an operator has dropped, and at most `actors_max` actors for each month.
CREATE FUNCTION release_dropped_labels(actors_max bigint) RETURNS integer LANGUAGE plpgsql
SET search_path = global_state SET timezone = 'UTC' SET enable_seqscan = off SET jit = off AS $$
BEGIN
    RETURN release_event_labels(ARRAY(
        SELECT number FROM generate_series(
            least((SELECT min(month) FROM event_shapes), (SELECT min(month) FROM event_actors)),
            greatest((SELECT max(month) FROM event_shapes), (SELECT max(month) FROM event_actors)), '1 month') AS m,
        LATERAL (SELECT number FROM event_shapes WHERE month = m
            UNION ALL (SELECT number FROM event_actors WHERE month = m LIMIT actors_max)) AS labels
        WHERE to_regclass(to_char(m, '"event_store_"YYYY_MM')) IS NULL));
END $$;

-- The node calls this function for each month that it needs. An index of expressions cannot be a replica identity.
CREATE FUNCTION add_event_month(month timestamptz) RETURNS void LANGUAGE plpgsql
SET search_path = global_state SET timezone = 'UTC' AS $$
DECLARE
    part text := to_char(month, '"event_store_"YYYY_MM');
BEGIN
    IF to_regclass(part) IS NULL THEN
        PERFORM release_dropped_labels(NULL); -- a late event may bring back a dropped month
        EXECUTE format('CREATE TABLE %1$I (LIKE event_data INCLUDING ALL); ALTER TABLE %1$I REPLICA IDENTITY FULL, '
            'ALTER head SET STATISTICS 0, ALTER numbers SET STATISTICS 0, ALTER texts SET STATISTICS 0; '
            'ALTER TABLE event_data ATTACH PARTITION %1$I FOR VALUES FROM (%2$L) TO (%3$L)',
            part, month, month + interval '1 month');
        PERFORM limit_privileges('event_store', part::regclass), pass_on_ownership();
    END IF;
END $$;
DROP FUNCTION set_event_identity;

-- Drops the past months that retention has emptied, except those that are in use. It never waits for a reader, because
-- the node's own statements would queue behind it. A month without shapes has no rows.
CREATE FUNCTION drop_empty_event_months() RETURNS void LANGUAGE plpgsql
SET search_path = global_state SET timezone = 'UTC' SET lock_timeout = 10 SET enable_seqscan = off AS $$
DECLARE
    part regclass;
BEGIN
    FOR part IN SELECT inhrelid FROM pg_inherits,
        to_timestamp(substring(inhrelid::regclass::text FROM '^event_store_(\d{4}_\d\d)$'), 'YYYY_MM') AS m
        WHERE inhparent = 'event_data'::regclass AND m < date_trunc('month', now())
            AND (SELECT number FROM event_shapes WHERE month = m LIMIT 1) IS NULL
    LOOP
        BEGIN
            EXECUTE format('LOCK ONLY event_data, %1$s NOWAIT; DROP TABLE %1$s', part);
        EXCEPTION WHEN lock_not_available OR dependent_objects_still_exist THEN
            NULL; -- the next call tries again
        END;
    END LOOP;
END $$;

-- The first of 17 versions among which the aggregate has the given event, if it has it. Versions follow the log's order.
CREATE FUNCTION event_version_near(a aggregates, its_time timestamptz, its_position bigint, its_event bigint)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
    month timestamptz := date_trunc('month', its_time);
    low bigint := 1;
    high bigint := a.version;
    later record;
BEGIN
    WHILE high - low > 16 LOOP
        SELECT version, (position, event) <= (its_position, its_event) AS is_reached INTO later FROM event_heads
        WHERE aggregate = a.number AND version > (low + high) / 2 AND at >= month AND at < month + interval '1 month'
        ORDER BY version LIMIT 1;
        IF later.is_reached THEN
            low := later.version;
        ELSE
            high := (low + high) / 2;
        END IF;
    END LOOP;
    RETURN low;
END $$;

-- Removes erased values from rows, which are stored whole from then on. rewrite.c describes the arguments.
CREATE FUNCTION erase_events(names text[], places bigint[]) RETURNS void LANGUAGE plpgsql
SET search_path = global_state SET timezone = 'UTC' SET plan_cache_mode = force_generic_plan SET jit = off
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_hashjoin = off SET enable_mergejoin = off AS $$
BEGIN
    WITH wanted AS MATERIALIZED (
        SELECT a.number, a.id, p, its_time, event_version_near(a, its_time, p[2], p[3]) AS low
        FROM unnest(names) WITH ORDINALITY AS named (name, n)
        CROSS JOIN LATERAL (SELECT places[6 * n - 5 : 6 * n] AS p,
            'epoch'::timestamptz + places[6 * n - 5] * interval '1 millisecond' AS its_time) AS place
        JOIN aggregates a ON a.type = split_part(name, '/', 2) AND a.id = split_part(name, '/', 3)),
    found AS MATERIALIZED (
        SELECT e.*, id, p, s.month, s.event_type, s.ops, s.data, s.metadata FROM wanted w CROSS JOIN LATERAL (
            SELECT at, aggregate, version, shape FROM event_heads WHERE aggregate = w.number AND at = its_time
                AND version BETWEEN low AND low + 16 AND position = p[2] AND event = p[3] LIMIT 1) AS e
        LEFT JOIN event_shapes s ON s.number = e.shape),
    shapes AS (
        INSERT INTO event_shapes (number, month, event_type) SELECT shape | 1, month, event_type FROM found
        WHERE month IS NOT NULL ON CONFLICT DO NOTHING)
    UPDATE event_heads e SET numbers = NULL,
        head = decode(regexp_replace(encode(head, 'hex'), '^\d+', (f.shape | 1)::text), 'hex'),
        texts = concat(CASE p[6] WHEN 0 THEN event_json(1, f.ops, id, numbers, texts) ELSE '[]' END, chr(31),
            CASE p[5] WHEN 0 THEN event_json(2, f.data, id, numbers, texts) END, chr(31),
            CASE p[5] WHEN 0 THEN event_json(3, f.metadata, id, numbers, texts) END)
    FROM found f WHERE e.aggregate = f.aggregate AND e.version = f.version AND e.at = f.at;
    PERFORM release_dropped_labels(0);
END $$;
