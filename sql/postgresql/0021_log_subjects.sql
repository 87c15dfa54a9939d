-- The records that have events of each subject, for a node whose search index is behind (node/store/log_subjects.h).
-- A *run* is a range of at most 4,096 positions, and has a row for each of 16 buckets. The runs cover a prefix of the
-- log. A row with the bucket -1 names one record that can have any subject.
CREATE TABLE log_subjects (
    last_position bigint NOT NULL,
    bucket integer NOT NULL,  -- the lowest 4 bits of a subject's key
    entries integer[],        -- its other 19 bits, and the record's distance from last_position (12 bits)
    PRIMARY KEY (last_position, bucket)
);
ALTER TABLE log_subjects ALTER entries SET STORAGE EXTERNAL, ALTER entries SET STATISTICS 0;

-- The subscribers of a publication FOR ALL TABLES lack this table, and its rows would stop them.
DO $$ BEGIN
    IF EXISTS (SELECT FROM pg_publication_tables WHERE schemaname = 'global_state' AND tablename = 'log_subjects') THEN
        ALTER TABLE log_subjects SET UNLOGGED;
    END IF;
END $$;

CREATE FUNCTION subject_run_length() RETURNS bigint LANGUAGE sql STABLE AS $$ SELECT 4096::bigint $$;

CREATE FUNCTION subject_runs_end() RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN (SELECT coalesce(max(last_position), 0) FROM log_subjects WHERE bucket = 0);
END $$;

-- Adds the run (after, last] if it is the next one, and deletes the runs that retention has emptied. The arrays have an
-- element for each subject of each record. The key of a damaged record is -1.
CREATE FUNCTION add_subject_run(after bigint, last bigint, oldest bigint, positions bigint[], keys bigint[])
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    IF after = subject_runs_end() THEN
        PERFORM set_config('synchronous_commit', 'off', true);
        DELETE FROM log_subjects WHERE last_position < oldest AND last_position <= (SELECT position FROM log_base);
        INSERT INTO log_subjects SELECT last, b, array_agg(DISTINCT entry) FILTER (WHERE entry IS NOT NULL) FROM (
            SELECT k & 15, (k >> 4 << 12 | last - p)::integer FROM unnest(positions, keys) AS e (p, k) WHERE k >= 0
            UNION ALL SELECT generate_series(0, 15), NULL) AS e (b, entry) GROUP BY b;
        INSERT INTO log_subjects SELECT p, -1 FROM unnest(positions, keys) AS e (p, k) WHERE k < 0
        ON CONFLICT DO NOTHING;
    END IF;
END $$;

-- The first position from `start` on that may have the key, or else the one after the 64 runs that were searched. It
-- is NULL if no run has `start`. The connection that commits calls this too, so it does not wait for a lock.
CREATE FUNCTION next_of_subject(key bigint, start bigint) RETURNS bigint LANGUAGE plpgsql STABLE
SET lock_timeout = 10 SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $$
DECLARE
    run record;
    next bigint;
BEGIN
    FOR run IN SELECT * FROM log_subjects WHERE last_position >= start AND bucket = key & 15
        ORDER BY last_position LIMIT 64
    LOOP
        SELECT run.last_position - coalesce(max(entry & 4095), -1) INTO next FROM unnest(run.entries) AS entry
        WHERE entry >> 12 = key >> 4 AND entry & 4095 <= run.last_position - start;
        EXIT WHEN next <= run.last_position;
    END LOOP;
    RETURN least(next, (SELECT min(last_position) FROM log_subjects
        WHERE last_position BETWEEN start AND next AND bucket = -1));
EXCEPTION WHEN lock_not_available THEN
    RETURN NULL;
END $$;
