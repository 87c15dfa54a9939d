-- Old records of delta_log move into compressed segments, together with their rows of event_versions
-- (node/store/postgres/compact/README.md).
CREATE TABLE log_segments (
    first_position bigint NOT NULL,  -- the ranges of segments do not overlap
    last_position bigint PRIMARY KEY,
    records bytea NOT NULL,          -- node/store/log/SEGMENTS.md
    lists bytea NOT NULL,            -- the version lists, in the same format
    origins_hash bytea               -- hash_origins
);
ALTER TABLE log_segments ALTER records SET STORAGE EXTERNAL, ALTER lists SET STORAGE EXTERNAL,
    ALTER records SET STATISTICS 0, ALTER lists SET STATISTICS 0;

-- The records of one origin in one segment.
CREATE TABLE log_segment_origins (
    segment bigint NOT NULL,         -- its last_position
    first_position bigint NOT NULL,  -- of the origin's first record there
    last_seq bigint NOT NULL,
    origin bytea NOT NULL,
    outline bytea NOT NULL,          -- names the records if the segment is damaged
    PRIMARY KEY (origin, last_seq)
);
CREATE INDEX log_segment_origins_by_segment ON log_segment_origins (segment, first_position);
SELECT limit_privileges('delta_log', 'log_segments', 'log_segment_origins');

CREATE FUNCTION hash_origins(last bigint) RETURNS bytea LANGUAGE plpgsql STABLE SET enable_seqscan = off AS $$
BEGIN
    RETURN (SELECT sha256(string_agg(record_send(o), '' ORDER BY origin)) FROM log_segment_origins o WHERE segment = last);
END $$;

-- These tables are now queues. Shortening their files would lock out commits, and new rows soon need the space again.
-- The server analyzes a queue every minute, and no query filters by the encoded columns.
ALTER TABLE delta_log SET (vacuum_truncate = false), ALTER checksum SET STATISTICS 0, ALTER record SET STATISTICS 0;
ALTER TABLE event_versions SET (vacuum_truncate = false), ALTER list SET STATISTICS 0;
-- The server would parse this constraint for every record. The row's checksum covers the origin.
ALTER TABLE delta_log DROP CONSTRAINT IF EXISTS delta_log_origin_check;
-- A compressed record stays in its row if it fits, because the pieces of a TOAST value would be written and deleted.
DO $$ BEGIN
    IF (SELECT attstorage = 'x' FROM pg_attribute WHERE attrelid = 'delta_log'::regclass AND attname = 'record') THEN
        ALTER TABLE delta_log ALTER record SET STORAGE MAIN;
    END IF;
END $$;

-- Every transaction that changes a segment, or changes or deletes a row of delta_log, begins with this.
CREATE FUNCTION lock_segments(own_epoch bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    PERFORM pg_advisory_xact_lock(26483, 3);
    PERFORM FROM lease WHERE epoch = own_epoch FOR SHARE;
    IF NOT FOUND THEN
        RAISE 'the lease has changed';
    END IF;
END $$;

-- The first segment that ends after a position. If only its outlines are left, it appears as a damaged one.
CREATE FUNCTION segment_after(after bigint) RETURNS SETOF log_segments LANGUAGE sql STABLE AS $$
    SELECT * FROM (
        (SELECT * FROM log_segments WHERE last_position > after ORDER BY last_position LIMIT 1) UNION ALL
        (SELECT first_position, segment, '', '', NULL FROM log_segment_origins WHERE segment > after
         ORDER BY segment, first_position LIMIT 1)) AS found
    ORDER BY last_position, first_position, octet_length(records) DESC LIMIT 1
$$;

-- The next part of the log in (after, last]: either rows before the next segment, within the limits, or that segment
-- and the rows in its range. The segment comes first, and has no origin. A stable function has one snapshot, so no
-- record is missed while it moves. A queue has no useful statistics, and the planner would sort all of it for a page.
CREATE FUNCTION log_page(after bigint, last bigint, rows_max bigint, bytes_max bigint)
RETURNS TABLE ("position" bigint, origin bytea, first_seq bigint, last_seq bigint, checksum bytea, record bytea)
LANGUAGE plpgsql STABLE SET enable_bitmapscan = off SET enable_seqscan = off SET jit = off
SET plan_cache_mode = force_generic_plan AS $$
#variable_conflict use_column
DECLARE
    segment_first bigint;
    segment_last bigint;
BEGIN
    SELECT first_position, last_position INTO segment_first, segment_last FROM segment_after(after);
    RETURN QUERY SELECT position, origin, first_seq, last_seq, checksum, record FROM (
        SELECT *, sum(octet_length(record)) OVER (ORDER BY position) - octet_length(record) AS before FROM (
            SELECT * FROM delta_log WHERE position > after AND position <= least(last, segment_first - 1)
            ORDER BY position LIMIT rows_max) AS next) AS fitting
    WHERE before = 0 OR before < bytes_max ORDER BY position;
    IF NOT FOUND AND segment_first <= last THEN
        RETURN QUERY SELECT last_position, NULL::bytea, first_position, 0::bigint, NULL::bytea, records
        FROM segment_after(after);
        RETURN QUERY SELECT position, origin, first_seq, last_seq, checksum, record FROM delta_log
        WHERE position > after AND position <= least(last, segment_last) ORDER BY position LIMIT 1024;
    END IF;
END $$;

-- Whether rows become a segment now. `stored_at` is that of the newest one.
CREATE FUNCTION segment_is_due(is_full boolean, stored_at timestamptz) RETURNS boolean LANGUAGE sql STABLE AS $$
    SELECT is_full AND stored_at NOT BETWEEN now() - interval '30 seconds' AND now() + interval '30 seconds'
$$;

-- The first work after a position: a range of rows for a new segment, or a stored segment whose version lists have
-- been written again. A segment is full at 64 KB, after 1,024 positions, of which retention may have emptied any, or
-- where the next one begins. Returns no row if nothing is due.
CREATE FUNCTION next_segment(after bigint, takes_all boolean)
RETURNS TABLE (first bigint, last bigint, is_stored boolean) LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
DECLARE
    up_to bigint := CASE WHEN takes_all THEN 9223372036854775807 ELSE (SELECT position FROM projection) END;
    list bigint := (SELECT min(position) FROM event_versions WHERE position > after);
    following bigint;
    bytes bigint := 0;
    is_full boolean;
    newest record;
BEGIN
    SELECT position INTO first FROM delta_log WHERE position > after AND position <= up_to AND position < coalesce(
        (SELECT first_position FROM log_segments WHERE last_position >= position ORDER BY last_position LIMIT 1),
        position + 1) ORDER BY position LIMIT 1;
    IF list < coalesce(first, list + 1) THEN
        SELECT first_position, last_position INTO first, last FROM log_segments WHERE last_position >= list
        ORDER BY last_position LIMIT 1;
        is_stored := coalesce(first <= list, false);
        IF NOT is_stored THEN -- the list's record is missing
            first := list;
            last := list;
        END IF;
        IF last <= up_to THEN
            RETURN NEXT;
        END IF;
    ELSIF first IS NOT NULL THEN
        SELECT first_position INTO following FROM log_segments WHERE last_position > first ORDER BY last_position LIMIT 1;
        FOR newest IN SELECT position, stored_at, octet_length(record) AS length FROM delta_log
                      WHERE position BETWEEN first AND least(up_to, following - 1, first + 1023) ORDER BY position LOOP
            last := newest.position;
            bytes := bytes + newest.length;
            EXIT WHEN bytes >= 65536;
        END LOOP;
        is_full := bytes >= 65536 OR up_to >= first + 1023 OR following IS NOT NULL;
        is_stored := false;
        IF last IS NOT NULL AND (takes_all OR segment_is_due(is_full, newest.stored_at)) THEN
            RETURN NEXT;
        END IF;
    END IF;
END $$;

-- Stores a segment. `digest` shows that its only copy of the records has arrived unchanged. The arrays have an element
-- for each origin.
CREATE FUNCTION put_segment(first bigint, last bigint, records bytea, lists bytea, digest bytea, origins bytea[],
                            firsts bigint[], last_seqs bigint[], outlines bytea[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    IF sha256(records) <> digest THEN
        RAISE 'a log segment was damaged on its way to the server';
    END IF;
    INSERT INTO log_segment_origins SELECT last, * FROM unnest(firsts, last_seqs, origins, outlines);
    INSERT INTO log_segments VALUES (first, last, records, lists, hash_origins(last));
END $$;

-- Replaces the rows of a segment's origins if they are damaged, unless its records no longer have this digest.
CREATE FUNCTION repair_origins(last bigint, digest bytea, origins bytea[], firsts bigint[], last_seqs bigint[],
                               outlines bytea[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    PERFORM FROM log_segments
    WHERE last_position = last AND sha256(records) = digest AND (origins_hash = hash_origins(last)) IS NOT TRUE;
    IF FOUND THEN
        DELETE FROM log_segment_origins WHERE segment = last;
        DELETE FROM log_segment_origins WHERE (origin, last_seq) IN (SELECT * FROM unnest(origins, last_seqs));
        INSERT INTO log_segment_origins SELECT last, * FROM unnest(firsts, last_seqs, origins, outlines);
        UPDATE log_segments SET origins_hash = hash_origins(last) WHERE last_position = last;
    END IF;
END $$;

-- Fails unless the rows of a range still have the checksums with which they were read.
CREATE FUNCTION check_unchanged(first bigint, last bigint, checksums bytea) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    IF checksums IS DISTINCT FROM
       (SELECT string_agg(checksum, '' ORDER BY position) FROM delta_log WHERE position BETWEEN first AND last) THEN
        RAISE serialization_failure USING MESSAGE = 'the rows of a new log segment have changed';
    END IF;
END $$;
