-- The audit log: narrow rows that refer to shared texts, and the view audit_log (node/store/audit/README.md).

DROP INDEX IF EXISTS audit_log_target_blocks, audit_log_other_kinds, audit_log_hour_blocks;
DROP FUNCTION audit_find, audit_expire, missing_audit_indexes;

DROP TRIGGER audit_entries_added ON audit_log;
DROP TRIGGER audit_entries_removed ON audit_log;
ALTER TABLE audit_log RENAME TO audit_log_plain;

ALTER TABLE audit_position
    ADD number bigint NOT NULL DEFAULT 0,    -- the last one that was given out
    ADD converted bigint NOT NULL DEFAULT 0; -- the last number that was moved from audit_log_plain
UPDATE audit_position SET number = greatest(0, (SELECT max(number) FROM audit_log_plain),
    pg_sequence_last_value(pg_get_serial_sequence('audit_log_plain', 'number')::regclass));

-- A subject or a path, for a run of entries: at most about a thousand, of one day. The runs of a text do not overlap.
CREATE TABLE audit_names (
    number bigint NOT NULL,   -- of the first entry
    due timestamptz NOT NULL, -- in that day; retention looks for remaining entries when it passes this time
    is_path boolean NOT NULL,
    name text COLLATE "C" NOT NULL,
    address text COLLATE "C" NOT NULL, -- of the subject's entries that have none of their own
    PRIMARY KEY (number, is_path)
);
CREATE INDEX audit_names_by_name ON audit_names (is_path, name, number);
CREATE INDEX audit_names_by_due ON audit_names (due);

-- What entries of one minute have in common within a block of 4,096 numbers.
CREATE TABLE audit_forms (
    number bigint PRIMARY KEY, -- of the first entry
    minute bigint NOT NULL,    -- since 1970
    status integer NOT NULL,
    is_sum boolean NOT NULL,
    kind text COLLATE "C" NOT NULL,
    action text COLLATE "C" NOT NULL,
    code text COLLATE "C" NOT NULL,
    target text COLLATE "C" -- unless NULL, the entry has this target, and its path is that of the next number's reference
);
CREATE INDEX audit_forms_by_hour ON audit_forms ((minute / 60), number);
CREATE INDEX audit_forms_by_kind ON audit_forms (kind, number);
CREATE INDEX audit_forms_by_target ON audit_forms (target) WHERE target IS NOT NULL;

-- Entries and finished sums, with a partition for each day. A ninth column would add eight bytes to every row.
CREATE TABLE audit_entries (
    time timestamptz NOT NULL,
    number bigint NOT NULL,
    -- The distances from `number` back to the subject's name (24 bits), the path's name (24) and the form (12). The
    -- lowest bit is set if there is a path.
    links bigint NOT NULL,
    request bigint,                -- the first 16 characters of the request id, if they are hexadecimal digits
    last timestamptz,              -- NULL: the same as `time`
    count bigint,                  -- NULL: 1
    request_rest text COLLATE "C",
    address text COLLATE "C"       -- NULL: that of the subject's name
) PARTITION BY RANGE (time);

-- What each write added to the sums of unfinished minutes. Every addition has a number, and a sum shows its first.
CREATE TABLE audit_counts (
    minute bigint NOT NULL,
    form bigint NOT NULL,
    -- The distance to the subject's name (24 bits), the number less `form` (12), and the time in the minute (16).
    additions bigint[] NOT NULL,
    repeats bigint[],            -- the count, and the last time (16 bits); NULL if each addition is one request
    addresses text[] COLLATE "C" -- as in audit_entries
) WITH (toast_tuple_target = 8160);
CREATE INDEX audit_counts_by_minute ON audit_counts (minute);
ALTER TABLE audit_counts REPLICA IDENTITY FULL; -- so that a publication does not forbid deletions
-- The server analyzes this table every minute. Counting the elements of its arrays would take as long as a fold.
ALTER TABLE audit_counts ALTER additions SET STATISTICS 0, ALTER repeats SET STATISTICS 0,
    ALTER addresses SET STATISTICS 0;

CREATE FUNCTION audit_subject(number bigint, links bigint) RETURNS bigint LANGUAGE sql IMMUTABLE PARALLEL SAFE AS
'SELECT number - (links >> 37)';
CREATE FUNCTION audit_path(number bigint, links bigint) RETURNS bigint LANGUAGE sql IMMUTABLE PARALLEL SAFE AS
'SELECT CASE WHEN links & 1 = 1 THEN number - (links >> 13 & 16777215) END';
CREATE FUNCTION audit_form(number bigint, links bigint) RETURNS bigint LANGUAGE sql IMMUTABLE PARALLEL SAFE AS
'SELECT number - (links >> 1 & 4095)';
CREATE FUNCTION audit_time(ms bigint) RETURNS timestamptz LANGUAGE sql STABLE PARALLEL SAFE AS
'SELECT to_timestamp(ms / 1000) + ms % 1000 * interval ''1 millisecond''';
GRANT EXECUTE ON FUNCTION audit_subject, audit_path, audit_form, audit_time TO PUBLIC; -- readers of the view call them

-- The rows of audit_log that audit_entries has. The bounds on `time` lead from a subject to one partition.
CREATE VIEW audit_rows AS
SELECT e.number, e.time, coalesce(e.last, e.time) AS last, f.kind, s.name AS subject,
    coalesce(e.address, s.address) AS address, f.action, coalesce(f.target, p.name, '') AS target, f.status, f.code,
    coalesce(lpad(to_hex(e.request), 16, '0'), '') || coalesce(e.request_rest, '') AS request_id,
    coalesce(e.count, 1) AS count, CASE WHEN f.is_sum THEN f.minute END AS minute, e.number AS stored, e.links
FROM audit_entries e JOIN audit_forms f ON f.number = audit_form(e.number, e.links)
JOIN audit_names s ON s.number = audit_subject(e.number, e.links) AND NOT s.is_path
    AND e.time >= date_trunc('day', s.due, 'UTC') AND e.time < date_trunc('day', s.due, 'UTC') + interval '24 hours'
LEFT JOIN audit_names p ON p.number = audit_path(e.number, e.links) AND p.is_path
UNION ALL
SELECT e.number + 1, e.time, e.time, f.kind, s.name, coalesce(e.address, s.address), f.action, coalesce(p.name, ''),
    f.status, f.code, coalesce(lpad(to_hex(e.request), 16, '0'), '') || coalesce(e.request_rest, ''), 0::bigint,
    NULL::bigint, e.number, e.links
FROM audit_entries e JOIN audit_forms f ON f.number = audit_form(e.number, e.links) AND f.target IS NOT NULL
JOIN audit_names s ON s.number = audit_subject(e.number, e.links) AND NOT s.is_path
    AND e.time >= date_trunc('day', s.due, 'UTC') AND e.time < date_trunc('day', s.due, 'UTC') + interval '24 hours'
LEFT JOIN audit_names p ON p.number = audit_path(e.number, e.links) AND p.is_path;

-- The sums of audit_counts. Additions are first added up by name, so that few names have to be looked up. The planner
-- cannot estimate the arrays: OFFSET makes it use the primary keys, and a group key of type xid, which has no order,
-- makes it hash the additions.
CREATE VIEW audit_open_sums AS
SELECT min(first) >> 16 AS number, audit_time(minute * 60000 + (min(first) & 65535)) AS time,
    audit_time(minute * 60000 + max(last)) AS last, kind, s.name AS subject,
    (array_agg(coalesce(part.address, s.address) ORDER BY newest DESC))[1] AS address, action, status, code,
    sum(count)::bigint AS count, minute, min(form) AS form, min(part.name) AS name
FROM (SELECT minute, kind, action, status, code, array_agg(c.ctid) AS places FROM audit_counts c,
          LATERAL (SELECT kind, action, status, code FROM audit_forms WHERE number = c.form OFFSET 0) AS f
      GROUP BY 1, 2, 3, 4, 5) AS series,
    LATERAL (SELECT form + (addition >> 16 & 4095) - (addition >> 28) AS name, address, min(form) AS form,
            min((form << 16) + (addition & 268435455)) AS first, max(form + (addition >> 16 & 4095)) AS newest,
            max(coalesce(repeat, addition) & 65535) AS last, sum(coalesce(repeat >> 16, 1)::float8) AS count
        FROM (SELECT form, unnest(additions) AS addition, unnest(repeats) AS repeat, unnest(addresses) AS address
              FROM unnest(places) AS place, LATERAL (SELECT * FROM audit_counts WHERE ctid = place OFFSET 0) AS c) AS a
        GROUP BY 1, 2, '0'::xid) AS part,
    LATERAL (SELECT name, address FROM audit_names WHERE number = part.name AND NOT is_path OFFSET 0) AS s
GROUP BY minute, kind, s.name, action, status, code;

CREATE VIEW audit_log AS
SELECT number, time, last, kind, subject, address, action, target, status, code, request_id, count, minute
FROM audit_rows
UNION ALL
SELECT number, time, last, kind, subject, address, action, '', status, code, '', count, minute FROM audit_open_sums;
SELECT limit_privileges('audit_log_plain', 'audit_log', 'audit_rows', 'audit_open_sums', 'audit_names', 'audit_forms',
    'audit_entries', 'audit_counts');
SELECT copy_privileges('audit_log_plain', 'audit_log');

DO $$ BEGIN IF NOT EXISTS (SELECT FROM audit_log_plain) THEN DROP TABLE audit_log_plain; END IF; END $$;

CREATE OR REPLACE FUNCTION follow_audit_players() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = global_state, pg_temp AS $$
BEGIN
    IF TG_OP = 'INSERT' THEN
        INSERT INTO audit_players SELECT audit_player_id(name), name FROM changed
        WHERE NOT is_path AND name LIKE 'player:_%' ON CONFLICT DO NOTHING;
    ELSE
        DELETE FROM audit_players WHERE id = ANY (ARRAY(SELECT audit_player_id(name) FROM changed c
            WHERE NOT is_path AND name LIKE 'player:_%'
                AND (SELECT min(number) FROM audit_names WHERE NOT is_path AND name = c.name) IS NULL));
    END IF;
    RETURN NULL;
END $$;
CREATE TRIGGER audit_names_added AFTER INSERT ON audit_names REFERENCING NEW TABLE AS changed
FOR EACH STATEMENT EXECUTE FUNCTION follow_audit_players();
CREATE TRIGGER audit_names_removed AFTER DELETE ON audit_names REFERENCING OLD TABLE AS changed
FOR EACH STATEMENT EXECUTE FUNCTION follow_audit_players();

-- Prepares the tables for entries of these minutes, and for additions to the sums of `summed`. Attaching a partition
-- does not wait for readers.
CREATE FUNCTION audit_prepare(minutes bigint[], summed bigint[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    day timestamptz;
    part text;
    unit bigint;
    patience text := current_setting('lock_timeout');
BEGIN
    FOR day IN SELECT DISTINCT to_timestamp(m / 1440 * 86400) FROM unnest(minutes || summed) AS m LOOP
        part := 'audit_entries_' || to_char(day AT TIME ZONE 'UTC', 'YYYY_MM_DD');
        IF to_regclass(part) IS NULL THEN
            EXECUTE format('CREATE TABLE %1$s (LIKE audit_entries); ALTER TABLE %1$s REPLICA IDENTITY FULL;
                CREATE INDEX %1$s_by_subject ON %1$s (audit_subject(number, links));
                CREATE INDEX %1$s_by_path ON %1$s (audit_path(number, links))
                    WHERE audit_path(number, links) IS NOT NULL;
                CREATE INDEX %1$s_by_place ON %1$s USING brin (number, (number + 1), time) WITH (pages_per_range = 16);
                ALTER TABLE audit_entries ATTACH PARTITION %1$s FOR VALUES FROM (%2$L) TO (%3$L)',
                part, day, day + interval '24 hours');
            PERFORM brin_desummarize_range((part || '_by_place')::regclass, 0);
            PERFORM limit_privileges('audit_log', part::regclass), pass_on_ownership();
        END IF;
        -- Only full ranges are summarized, because each insertion would rewrite the summary. From version 16 on, a
        -- table can end with 64 unused pages.
        unit := pg_relation_size(part) / current_setting('block_size')::int - 17
            - CASE WHEN current_setting('server_version_num')::int >= 160000 THEN 64 ELSE 0 END;
        BEGIN
            PERFORM set_config('lock_timeout', '1', true);
            WHILE unit >= 0 AND brin_summarize_range((part || '_by_place')::regclass, unit) > 0 LOOP
                unit := unit - 16;
            END LOOP;
            PERFORM set_config('lock_timeout', patience, true);
        EXCEPTION WHEN lock_not_available THEN NULL; -- a vacuum, which summarizes too
        END;
    END LOOP;
    -- An addition to a minute that is already folded returns its sums to audit_counts.
    FOR unit IN SELECT m FROM (SELECT DISTINCT unnest(summed)) AS wanted (m)
                WHERE (SELECT min(minute) FROM audit_counts WHERE minute >= m) IS DISTINCT FROM m LOOP
        WITH sums AS (DELETE FROM audit_entries e
            WHERE time >= to_timestamp(unit * 60) AND time < to_timestamp(unit * 60 + 60)
                AND (SELECT is_sum FROM audit_forms WHERE number = audit_form(e.number, e.links)) RETURNING *)
        INSERT INTO audit_counts SELECT unit, audit_form(number, links),
            array_agg((links >> 37 << 28) + ((links >> 1 & 4095) << 16)
                + floor(extract(microseconds FROM time) / 1000)::bigint),
            array_agg((coalesce(count, 1) << 16)
                + floor(extract(microseconds FROM coalesce(last, time)) / 1000)::bigint),
            array_agg(address)
        FROM sums GROUP BY 2;
    END LOOP;
END $$;

-- Folds the oldest unfinished minute if it precedes `before`. Returns the oldest one that is left, or NULL.
CREATE FUNCTION audit_fold(before bigint) RETURNS bigint LANGUAGE plpgsql
SET jit = off SET work_mem = '32MB' AS $$
DECLARE
    oldest bigint := (SELECT min(minute) FROM audit_counts);
BEGIN
    IF oldest < before THEN
        PERFORM FROM audit_position FOR UPDATE;
        PERFORM audit_prepare(ARRAY[oldest], '{}');
        INSERT INTO audit_entries (time, number, links, last, count, address)
        SELECT time, number, ((number - name) << 37) + ((number - form) << 1), nullif(last, time), nullif(count, 1),
            nullif(address, (SELECT n.address FROM audit_names n WHERE n.number = s.name AND NOT is_path))
        FROM audit_open_sums s WHERE minute = oldest ORDER BY number;
        DELETE FROM audit_counts WHERE minute = oldest;
    END IF;
    RETURN (SELECT min(minute) FROM audit_counts WHERE minute >= oldest);
END $$;

-- Removes some of the entries that precede `before_ms`, and their texts. Returns true if more may be left.
CREATE FUNCTION audit_trim(before_ms bigint) RETURNS boolean LANGUAGE plpgsql
SET jit = off SET enable_seqscan = off AS $$
DECLARE
    before timestamptz := audit_time(before_ms);
    next_day bigint := (before_ms / 86400000 + 1) * 1440;
    part regclass;
    oldest bigint;
    work bigint := 0;
    removed bigint;
BEGIN
    PERFORM FROM audit_position FOR UPDATE;
    IF audit_fold(next_day) < next_day THEN -- the names of those days must have no uses in audit_counts
        RETURN true;
    END IF;
    FOR part IN SELECT oid FROM pg_inherits JOIN pg_class ON oid = inhrelid WHERE inhparent = 'audit_entries'::regclass
        AND to_date(substring(relname FROM '[0-9_]{10}$'), 'YYYY_MM_DD') < (before AT TIME ZONE 'UTC')::date
        ORDER BY relname LIMIT 8
    LOOP
        BEGIN
            EXECUTE format('LOCK ONLY audit_entries, %1$s NOWAIT; DROP TABLE %1$s', part);
            work := work + 1;
        EXCEPTION WHEN lock_not_available OR dependent_objects_still_exist THEN EXIT; -- its rows are deleted below
        END;
    END LOOP;
    IF work > 0 THEN -- readers wait until this transaction ends
        RETURN true;
    END IF;
    FOR oldest IN SELECT DISTINCT minute FROM audit_forms
        WHERE minute / 60 = (SELECT min(minute / 60) FROM audit_forms) AND minute * 60000 < before_ms ORDER BY 1
    LOOP
        IF work >= 10000 THEN
            RETURN true;
        END IF;
        DELETE FROM audit_entries
        WHERE time >= to_timestamp(oldest * 60) AND time < least(before, to_timestamp(oldest * 60 + 60));
        GET DIAGNOSTICS removed = ROW_COUNT;
        work := work + removed;
        DELETE FROM audit_forms WHERE minute / 60 = oldest / 60 AND minute = oldest AND number NOT IN (
            SELECT DISTINCT audit_form(number, links) FROM audit_entries
            WHERE oldest = before_ms / 60000 AND time >= before AND time < to_timestamp(oldest * 60 + 60));
    END LOOP;
    IF (SELECT min(minute / 60) FROM audit_forms) < before_ms / 3600000 OR oldest / 60 < before_ms / 3600000 THEN
        RETURN true;
    END IF;
    -- A name stays until its last entry ends, and its address until the last entry that shows it.
    WITH checked AS MATERIALIZED (SELECT n.ctid AS place, uses.* FROM
        (SELECT ctid, * FROM audit_names WHERE due < before ORDER BY due LIMIT 500) AS n, LATERAL (
            SELECT max(time) AS last, max(time) FILTER (WHERE address IS NULL) AS shown FROM (
                SELECT time, address FROM audit_entries WHERE NOT n.is_path AND audit_subject(number, links) = n.number
                UNION ALL SELECT time, NULL FROM audit_entries WHERE n.is_path AND audit_path(number, links) = n.number
            ) AS e WHERE time >= date_trunc('day', before, 'UTC') AND time < to_timestamp(next_day * 60)) AS uses),
    kept AS (UPDATE audit_names
             SET due = coalesce(shown, last), address = CASE WHEN shown IS NULL THEN '' ELSE address END
             FROM checked WHERE ctid = place AND last IS NOT NULL),
    gone AS (DELETE FROM audit_names WHERE ctid = ANY (ARRAY(SELECT place FROM checked WHERE last IS NULL)))
    SELECT count(*) INTO removed FROM checked;
    RETURN removed = 500;
END $$;

-- No entry of the period has a number from the result up to `below`. It takes two lookups for each hour of the period.
CREATE FUNCTION audit_period_end(below bigint, since_ms bigint, until_ms bigint) RETURNS bigint
LANGUAGE sql STABLE AS $$
WITH RECURSIVE hours (hour) AS (SELECT until_ms / 3600000 + 1
    UNION ALL SELECT (SELECT max(minute / 60) FROM audit_forms WHERE minute / 60 < hour)
    FROM hours WHERE hour > since_ms / 3600000)
SELECT least(below, coalesce((max((SELECT number FROM audit_forms WHERE minute / 60 BETWEEN hour AND hour
    AND number < below AND minute BETWEEN since_ms / 60000 AND until_ms / 60000
    ORDER BY minute / 60 DESC, number DESC LIMIT 1)) | 4095) + 2, 0)) FROM hours
$$;

-- Returns the newest `size` rows below the number `below` that match, in any order, with duplicates and further matches.
-- It reads pieces of a few thousand entries at most: the runs of a name, or blocks of numbers.
CREATE FUNCTION audit_search(below bigint, since_ms bigint, until_ms bigint, of_kind text, subjects text[], prefix text,
                             beyond text, size bigint, least_count bigint)
RETURNS SETOF audit_log LANGUAGE plpgsql STABLE
SET jit = off SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off SET join_collapse_limit = 1
AS $$
DECLARE
    since timestamptz := audit_time(since_ms);
    until timestamptz := audit_time(until_ms);
    above bigint := 0;    -- only greater numbers can still be part of the result
    best bigint[] := '{}';
    place bigint;         -- the blocks from here on are done
    blocks int := 0;
    paths bigint;
    by_path boolean;      -- NULL while blocks are read instead of names
    run record;
    at_name text COLLATE "C";
    at_number bigint;
    piece text;
    early timestamptz;
    late timestamptz;
    entry audit_log;
BEGIN
    -- Times become bounds of numbers, with one lookup for each hour.
    IF since_ms > 0 THEN
        WITH RECURSIVE firsts AS ((SELECT minute, number FROM audit_forms WHERE minute / 60 >= since_ms / 3600000
                AND minute >= since_ms / 60000 ORDER BY minute / 60, number LIMIT 1)
            UNION ALL SELECT f.* FROM firsts, LATERAL (SELECT minute, number FROM audit_forms
                WHERE minute / 60 > firsts.minute / 60 AND minute / 60 <= until_ms / 3600000
                ORDER BY minute / 60, number LIMIT 1) AS f)
        SELECT coalesce(min(number) - 1, below) INTO above FROM firsts;
    END IF;
    IF until_ms / 3600000 <= (SELECT max(minute / 60) FROM audit_forms) THEN
        below := audit_period_end(below, since_ms, until_ms);
    END IF;
    place := below;
    WHILE above < below LOOP
        -- A prefix of many names may fill the page from a few blocks. The effort for either way doubles in turn.
        IF by_path IS NULL AND blocks & (blocks - 1) = 0 THEN
            paths := (SELECT count(*) FROM (
                SELECT FROM audit_names WHERE prefix <> '' AND is_path AND name BETWEEN prefix AND beyond
                UNION ALL SELECT FROM audit_forms WHERE prefix <> '' AND target BETWEEN prefix AND beyond
                LIMIT CASE WHEN subjects = '{}' THEN 64 * (blocks + 1) ELSE 1024 END) AS some_paths);
            IF subjects <> '{}' THEN
                by_path := prefix <> '' AND paths < (SELECT count(*) FROM (
                    SELECT FROM audit_names WHERE NOT is_path AND name = ANY (subjects) LIMIT paths + 1) AS some_runs)
                    AND paths < 1024;
            ELSIF prefix <> '' AND paths < 64 * (blocks + 1) THEN
                by_path := true;
            END IF;
            at_name := CASE WHEN by_path THEN beyond WHEN NOT by_path THEN subjects[1] END;
            at_number := place;
        END IF;
        IF at_name IS NOT NULL THEN
            SELECT name, number, date_trunc('day', due, 'UTC') AS day INTO run FROM audit_names
            WHERE is_path = by_path AND (name, number) < (at_name, at_number)
                AND name >= CASE WHEN by_path THEN prefix ELSE at_name END ORDER BY name DESC, number DESC LIMIT 1;
            IF NOT FOUND THEN
                at_name := CASE WHEN NOT by_path THEN subjects[array_position(subjects, at_name) + 1] END;
                at_number := place;
                CONTINUE;
            END IF;
            piece := CASE WHEN run.number < place AND run.number + 16777216 > above AND (of_kind = '' OR
                (SELECT min(number) FROM audit_forms WHERE kind = of_kind AND number > run.number - 4096)
                    < CASE WHEN run.name = at_name THEN at_number ELSE place END)
                THEN format('audit_%s(stored, links) = %s', CASE WHEN by_path THEN 'path' ELSE 'subject' END, run.number)
                END;
            early := run.day;
            late := run.day + interval '24 hours';
            at_name := run.name;
            at_number := CASE WHEN run.number <= above THEN 0 ELSE least(run.number, place) END;
            -- The run began before the period, but times do not always follow numbers.
            IF at_number > 0 AND since_ms > 0 AND since_ms / 60000 >
                (SELECT minute FROM audit_forms WHERE number <= run.number ORDER BY number DESC LIMIT 1) THEN
                at_number := audit_period_end(at_number, since_ms, until_ms);
            END IF;
        ELSE
            EXIT WHEN NOT by_path;
            -- After the paths, only the targets of forms are left.
            place := CASE WHEN by_path THEN (SELECT max(number + 0) FROM audit_forms
                    WHERE target BETWEEN prefix AND beyond AND number < place)
                ELSE (SELECT max(number) FROM audit_forms WHERE number < place AND (of_kind = '' OR kind = of_kind))
                END & ~4095::bigint;
            EXIT WHEN place IS NULL OR place + 4096 <= above;
            SELECT to_timestamp(min(minute) * 60), to_timestamp(max(minute) * 60 + 60) INTO early, late FROM audit_forms
            WHERE number BETWEEN place AND place + 4095 AND (of_kind = '' OR kind = of_kind)
                AND minute BETWEEN since_ms / 60000 AND until_ms / 60000;
            IF prefix = '' AND of_kind IN ('', 'write') THEN -- other kinds rarely fill a page from one block
                above := greatest(above, audit_page_start(place, below, early, late, since, until, of_kind, size));
            END IF;
            piece := format('stored BETWEEN %s AND %s', greatest(place, above), place + 4095);
            blocks := blocks + 1;
            IF early IS NULL AND since_ms > 0 THEN
                place := audit_period_end(place, since_ms, until_ms) & ~4095::bigint;
            END IF;
        END IF;
        CONTINUE WHEN (piece IS NOT NULL AND late > since AND early <= until) IS NOT TRUE;
        FOR entry IN EXECUTE format('SELECT * FROM (SELECT number, time, last, kind, subject, address, action, target,
                status, code, request_id, count, minute FROM audit_rows
                WHERE %s AND time >= $1 AND time < $2 AND number + 0 > $3 AND number + 0 < $4 AND count >= $5
                OFFSET 0) AS r
            WHERE last >= $6 AND time <= $7 AND $8 IN ('''', kind) AND ($9 = ''{}'' OR subject = ANY ($9))
                AND target BETWEEN $10 AND $12 ORDER BY number DESC LIMIT $11', piece)
            USING greatest(early, to_timestamp(since_ms / 60000 * 60)), late, above, below, least_count, since, until,
                of_kind, subjects, prefix, size, beyond
        LOOP
            RETURN NEXT entry;
            best := best || entry.number;
        END LOOP;
        IF FOUND THEN
            best := ARRAY(SELECT DISTINCT unnest(best) ORDER BY 1 DESC LIMIT size);
            above := coalesce(best[size], above);
        END IF;
    END LOOP;
END $$;
