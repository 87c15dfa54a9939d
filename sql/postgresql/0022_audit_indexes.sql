-- Indexes with which searches and retention of the plain audit log read about what they return or delete
-- (node/store/audit/README.md). Keys end with a block of numbers, so that the server stores each once for many entries.

-- The indexes that are missing or unfinished. The node builds them (node/store/audit/postgres_indexes.h).
CREATE FUNCTION missing_audit_indexes() RETURNS TABLE (name text, definition text) LANGUAGE sql STABLE AS $$
SELECT * FROM (VALUES
    ('audit_log_target_blocks', $i$(target, (number >> 16)) WHERE target <> ''$i$),
    ('audit_log_other_kinds', $i$(kind, number) WHERE kind <> 'write'$i$),
    ('audit_log_hour_blocks', $i$(date_trunc('hour', time AT TIME ZONE INTERVAL '0'), (number >> 8),
        date_trunc('minute', time AT TIME ZONE INTERVAL '0'))$i$)) AS wanted (name, definition)
WHERE (SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('global_state.' || name)) IS NOT TRUE
$$;

-- The node cannot serve during a migration, so only a small table gets them here.
DO $$ BEGIN
    IF layout() = 'plain' AND pg_relation_size('audit_log') <= 8 * 1024 * 1024 THEN
        EXECUTE (SELECT coalesce(string_agg(format('CREATE INDEX %I ON audit_log %s', name, definition), '; '), '')
                 FROM missing_audit_indexes());
    END IF;
EXCEPTION WHEN insufficient_privilege THEN NULL; -- the background job reports it
END $$;

-- Returns the newest `size` rows below the number `below` that match, in any order, and possibly further matches. Empty
-- texts match every row, and targets lie between `prefix` and `beyond`.
--
-- Which index is best depends on the data, so the search proceeds in rounds of doubling length. Each walks through the
-- next entries, skips those of other times, and finishes target by target if the prefix has few enough of them.
-- Comparisons of rows, and additions of 0, leave the planner only the intended index.
CREATE FUNCTION audit_find(below bigint, since_ms bigint, until_ms bigint, of_kind text, of_subject text, prefix text,
                           beyond text, size bigint, least_count bigint) RETURNS SETOF audit_log LANGUAGE plpgsql STABLE
SET jit = off SET enable_seqscan = off SET enable_bitmapscan = off SET enable_sort = off AS $$
DECLARE
    since timestamptz := to_timestamp(since_ms / 1000.0);
    until timestamptz := to_timestamp(until_ms / 1000.0);
    early timestamp := date_trunc('minute', since AT TIME ZONE 'UTC'); -- a sum ends in the minute in which it began
    late timestamp := until AT TIME ZONE 'UTC';
    matches text := format('last >= %L AND time BETWEEN %L AND %L AND count >= %s AND %L IN ('''', kind)
        AND %L IN ('''', subject) AND target || '''' BETWEEN %L AND %L',
        since, early AT TIME ZONE 'UTC', until, least_count, of_kind, of_subject, prefix, beyond);
    above bigint := 0; -- no match has a lower number
    stride bigint := 256;
    by_kind boolean := false;
    walked record;
    targets text[];
BEGIN
    IF EXISTS (SELECT FROM missing_audit_indexes()) THEN
        PERFORM set_config('enable_bitmapscan', 'on', true), set_config('enable_sort', 'on', true);
        RETURN QUERY EXECUTE format('SELECT * FROM audit_log WHERE number < $1 AND ($2 = '''' OR subject = $2) AND %s
            ORDER BY number DESC LIMIT $3', matches) USING below, of_subject, size;
        RETURN;
    END IF;
    LOOP
        by_kind := of_kind NOT IN ('', 'write') AND (of_subject = '' OR NOT by_kind);
        FOR walked IN EXECUTE format('SELECT * FROM (SELECT a::audit_log AS entry, %s AS is_match,
            row_number() OVER () AS n FROM (SELECT * FROM audit_log WHERE %s number DESC LIMIT $4) AS a) AS walk
            WHERE is_match OR n = $4 LIMIT $5', matches,
            CASE WHEN by_kind THEN 'kind <> ''write'' AND kind >= $2 AND (kind, number) < ($2, $1) ORDER BY kind DESC,'
                WHEN of_subject <> '' THEN 'subject >= $3 AND (subject, number) < ($3, $1) ORDER BY subject DESC,'
                ELSE 'number < $1 ORDER BY' END) USING below, of_kind, of_subject, stride, size
        LOOP
            IF walked.is_match THEN
                RETURN NEXT walked.entry;
                size := size - 1;
            END IF;
        END LOOP;
        EXIT WHEN NOT FOUND OR size = 0;
        EXIT WHEN walked.n < stride;
        below := (walked.entry).number;
        IF (walked.entry).last < since OR (walked.entry).time > until
            OR prefix <> '' AND since_ms > 0 AND stride = 256 THEN
            -- Numbers need not follow times, so each hour of the period has its own lookups.
            WITH RECURSIVE blocks AS NOT MATERIALIZED (
                SELECT date_trunc('hour', time AT TIME ZONE INTERVAL '0') AS hour, number >> 8 AS block FROM audit_log
                WHERE date_trunc('minute', time AT TIME ZONE INTERVAL '0') BETWEEN early AND late),
            firsts AS (SELECT date_trunc('hour', early) - interval '1 hour' AS hour, NULL::bigint AS block
                UNION ALL SELECT next.* FROM firsts, LATERAL (SELECT * FROM blocks
                    WHERE hour > firsts.hour AND hour <= late ORDER BY hour, block LIMIT 1) AS next)
            SELECT min(block) << 8, least(below, coalesce(max((SELECT block + 1 FROM blocks
                WHERE hour = firsts.hour AND block <= below >> 8 ORDER BY blocks.block DESC LIMIT 1)) << 8, 0))
            INTO above, below FROM firsts WHERE block <= below >> 8;
            EXIT WHEN below = 0;
        END IF;
        targets := ARRAY(WITH RECURSIVE names (name) AS (
                SELECT min(target) FROM audit_log
                WHERE prefix <> '' AND target <> '' AND target BETWEEN prefix AND beyond
                UNION ALL SELECT (SELECT min(target) FROM audit_log
                    WHERE target <> '' AND target > name AND target <= beyond) FROM names WHERE name IS NOT NULL)
            SELECT name FROM names WHERE name IS NOT NULL LIMIT stride / 32);
        -- A subject may have few entries, and its target many. Those of targets count toward the round's length then.
        IF prefix <> '' AND cardinality(targets) < stride / 32 AND (of_subject = '' AND NOT by_kind OR NOT EXISTS (
            SELECT FROM audit_log WHERE target <> '' AND target BETWEEN prefix AND beyond
                AND number >> 16 BETWEEN above >> 16 AND below >> 16 ORDER BY target OFFSET stride)) THEN
            RETURN QUERY EXECUTE format('SELECT a.* FROM unnest($1) AS name, LATERAL (SELECT * FROM audit_log
                WHERE target <> '''' AND target = name AND number >> 16 BETWEEN $2 >> 16 AND $3 >> 16 AND number + 0 < $3
                    AND %s ORDER BY number >> 16 DESC FETCH FIRST ($4) ROWS WITH TIES) AS a', matches)
                USING targets, above, below, size;
            RETURN;
        END IF;
        stride := stride * 2;
    END LOOP;
END $$;

-- Deletes at most `size` entries that precede `before_ms`, and returns the `from_ms` of the next call, which equals
-- `before_ms` if none is left. It skips earlier hours, which deleted entries fill until a vacuum.
CREATE FUNCTION audit_expire(from_ms bigint, before_ms bigint, size bigint) RETURNS bigint LANGUAGE plpgsql
SET jit = off SET enable_seqscan = off SET enable_sort = off AS $$
DECLARE
    before timestamptz := to_timestamp(before_ms / 1000.0);
    is_indexed boolean := NOT EXISTS (SELECT FROM missing_audit_indexes());
    places tid[];
    newest timestamptz;
BEGIN
    IF is_indexed THEN
        places := ARRAY(SELECT ctid FROM audit_log WHERE date_trunc('hour', time AT TIME ZONE INTERVAL '0')
                BETWEEN (to_timestamp(from_ms / 3600000 * 3600) AT TIME ZONE 'UTC') AND before AT TIME ZONE 'UTC'
            AND date_trunc('minute', time AT TIME ZONE INTERVAL '0') <= before AT TIME ZONE 'UTC' AND time < before
            ORDER BY date_trunc('hour', time AT TIME ZONE INTERVAL '0') LIMIT size);
    ELSE
        places := ARRAY(SELECT ctid FROM audit_log WHERE time < before LIMIT size);
    END IF;
    WITH gone AS (DELETE FROM audit_log WHERE ctid = ANY (places) RETURNING time)
    SELECT max(time) INTO newest FROM gone;
    RETURN CASE WHEN cardinality(places) < size THEN before_ms
        WHEN is_indexed THEN floor(date_part('epoch', newest))::bigint * 1000 ELSE 0 END;
END $$;
