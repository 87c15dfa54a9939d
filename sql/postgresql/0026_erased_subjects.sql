-- Removes the names and addresses of erased subjects from the events and the audit log, in both layouts.

-- The erasures that new rows of events follow (node/store/event_actors.h). `id` is a hash of the name. A rebuild of the
-- events keeps this table, because it meets a subject's events before their erasure.
CREATE TABLE erased_subjects (
    number bigint PRIMARY KEY,
    id text COLLATE "C" NOT NULL,
    cutoff bigint NOT NULL,
    UNIQUE (id, cutoff)
);

-- Returns false, and changes nothing, if some of the events have no rows yet.
CREATE FUNCTION blank_actors(events json) RETURNS boolean LANGUAGE plpgsql
SET search_path = global_state SET timezone = 'UTC' SET jit = off SET enable_seqscan = off SET enable_bitmapscan = off
SET enable_hashjoin = off SET enable_mergejoin = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    IF (SELECT max(place) FROM json_to_recordset(events) AS w (place bigint)) > (SELECT position FROM projection) THEN
        RETURN false;
    ELSIF layout() = 'plain' THEN
        WITH found AS MATERIALIZED (SELECT e.* FROM (SELECT DISTINCT *
                FROM json_to_recordset(events) AS w (ms bigint, place bigint, index integer, event_type text)) AS w,
            LATERAL (SELECT at, aggregate, version FROM event_rows WHERE event_type = w.event_type
                AND at = 'epoch'::timestamptz + ms * interval '1 millisecond' AND position + 0 = place AND event = index
                AND actor <> '(erased)' OFFSET 0) AS e)
        UPDATE event_rows e SET actor = '(erased)' FROM found f
        WHERE e.at = f.at AND e.aggregate = f.aggregate AND e.version = f.version;
    ELSE
        -- Later events can share the label, so each row moves to the next odd one. A trigger deletes unused labels.
        WITH wanted AS MATERIALIZED (
            SELECT a.number, place, index, its_time, event_version_near(a, its_time, place, index) AS low
            FROM json_to_recordset(events) AS w (ms bigint, place bigint, index integer, type text, id text)
            CROSS JOIN LATERAL (SELECT 'epoch'::timestamptz + ms * interval '1 millisecond' AS its_time) AS t
            JOIN aggregates a ON a.type = w.type AND a.id = w.id),
        found AS MATERIALIZED (SELECT e.*, who.month FROM wanted w CROSS JOIN LATERAL (
            SELECT at, aggregate, version, actor FROM event_heads WHERE aggregate = w.number AND at = its_time
                AND version BETWEEN low AND low + 16 AND position = place AND event = index LIMIT 1) AS e
            JOIN event_actors who ON who.number = e.actor AND who.actor <> '(erased)'),
        labels AS (INSERT INTO event_actors SELECT actor | 1, month, '(erased)' FROM found ON CONFLICT DO NOTHING)
        UPDATE event_heads e
        SET head = decode(regexp_replace(encode(head, 'hex'), '^(\d+)a\d+', '\1a' || (f.actor | 1)), 'hex')
        FROM found f WHERE e.aggregate = f.aggregate AND e.version = f.version AND e.at = f.at;
    END IF;
    RETURN true;
END $$;

-- The next texts of the audit log that may name the subject `of_id`. For an empty id, they are paths below /subjects/.
CREATE FUNCTION audit_texts(of_id text, after text) RETURNS SETOF text LANGUAGE plpgsql STABLE
SET search_path = global_state SET jit = off SET enable_seqscan = off AS $$
DECLARE
    next text COLLATE "C" := after;
BEGIN
    IF starts_with(of_id, 'pl_') THEN
        RETURN QUERY SELECT name FROM (SELECT subject FROM audit_players WHERE id = decode(substr(of_id, 4), 'hex')
            UNION SELECT 'player:' || of_id) AS found (name) WHERE name > next ORDER BY name COLLATE "C";
        RETURN;
    END IF;
    FOR i IN 1..256 LOOP
        next := CASE WHEN of_id = '' THEN greatest(next, '/subjects/')
            WHEN next > 'player:' AND next < 'player;' THEN 'player:' || chr(1114111) ELSE next END;
        IF layout() = 'compact' THEN
            next := (SELECT min(name) FROM audit_names WHERE is_path = (of_id = '') AND name > next);
        ELSIF of_id = '' THEN
            next := (SELECT min(target) FROM audit_log WHERE target > next AND target <> '');
        ELSE
            next := (SELECT min(subject) FROM audit_log WHERE subject > next);
        END IF;
        EXIT WHEN next IS NULL OR of_id = '' AND next >= '/subjects0';
        RETURN NEXT next;
    END LOOP;
END $$;

-- Replaces a subject or a path in some entries after the number `after`, up to a time. Returns the next value of
-- `after`, or 0 at the end.
CREATE FUNCTION audit_blank(of_path boolean, old text, new text, until_ms bigint, after bigint) RETURNS bigint
LANGUAGE plpgsql SET search_path = global_state SET jit = off SET enable_seqscan = off AS $$
DECLARE
    until timestamptz := 'epoch'::timestamptz + (until_ms + 1) * interval '1 millisecond';
    numbers bigint[];
    run record;
    day timestamptz;
    next_day bigint;
    shift integer := CASE WHEN of_path THEN 13 ELSE 37 END; -- where an entry has the distance to its name
BEGIN
    IF layout() = 'plain' AND of_path THEN
        UPDATE audit_log SET target = new
        WHERE number = ANY (ARRAY(SELECT number FROM audit_log WHERE target = old AND target <> '' LIMIT 1000));
        RETURN FOUND::int;
    ELSIF layout() = 'plain' THEN
        numbers := ARRAY(SELECT number FROM audit_log WHERE (subject, number) > (old, after) AND subject <= old
            ORDER BY subject, number LIMIT 1000);
        -- The sums of two subjects must not get the same key.
        UPDATE audit_log SET subject = new, address = '', minute = NULL WHERE number = ANY (numbers) AND time < until;
        DELETE FROM audit_players WHERE id = audit_player_id(old) AND subject = old
            AND (SELECT min(subject) FROM audit_log WHERE subject >= old) IS DISTINCT FROM old;
        RETURN coalesce(numbers[1000], 0);
    END IF;
    PERFORM FROM audit_position FOR UPDATE;
    SELECT * INTO run FROM audit_names WHERE (is_path, name, number) > (of_path, old, after)
    ORDER BY is_path, name, number LIMIT 1;
    IF NOT FOUND OR run.is_path <> of_path OR run.name <> old THEN
        RETURN 0;
    END IF;
    day := date_trunc('day', run.due, 'UTC');
    IF day >= until THEN
        RETURN run.number;
    END IF;
    next_day := (date_part('epoch', day) / 60)::bigint + 1440;
    WHILE NOT of_path AND audit_fold(next_day) < next_day LOOP -- the name must have no uses in audit_counts
    END LOOP;
    DELETE FROM audit_names WHERE number = run.number AND is_path = of_path;
    -- Each blanked entry gets a name of its own, because the runs of a text must not overlap. Later entries share one.
    EXECUTE format($q$WITH uses AS MATERIALIZED (SELECT ctid AS place, time < $2 AS is_erased,
            CASE WHEN time < $2 THEN number ELSE min(number) OVER (PARTITION BY time < $2) END AS name,
            bool_or(address IS NULL) OVER (PARTITION BY time < $2) AS shows_address
            FROM audit_entries WHERE audit_%1$s(number, links) = $1 AND time >= $3 AND time < $4),
        names AS (INSERT INTO audit_names SELECT DISTINCT name, $5, $6, CASE WHEN is_erased THEN $7 ELSE $8 END,
            CASE WHEN shows_address AND NOT is_erased THEN $9 ELSE '' END FROM uses)
        UPDATE audit_entries e SET links = links - ((name - $1) << %2$s),
            address = CASE WHEN $6 OR NOT is_erased THEN address END
        FROM uses WHERE e.ctid = place AND audit_%1$s(number, links) = $1 AND time >= $3 AND time < $4$q$,
        CASE WHEN of_path THEN 'path' ELSE 'subject' END, shift)
    USING run.number, until, day, day + interval '24 hours', run.due, of_path, new, old, run.address;
    RETURN run.number;
END $$;

SELECT pass_on_ownership();
