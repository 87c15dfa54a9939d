-- The newest rows of an event type and of a subject, for sql/QUERIES.md. The indexes of the compact layout have no
-- order within a key, so a plain query of its views sorts all matches.

-- Any `size` events of the type give a time that the newest ones do not precede. The last rows of the newest shapes
-- give a recent one, and as a literal it lets the planner choose the index by time.
CREATE FUNCTION last_events(of_type text, size integer)
RETURNS TABLE (at timestamptz, aggregate_type text, aggregate_id text, version bigint, actor text, ops jsonb, data jsonb,
               metadata jsonb)
LANGUAGE plpgsql STABLE SET search_path = global_state SET timezone = 'UTC' SET jit = off SET enable_seqscan = off AS $$
#variable_conflict use_column
DECLARE
    since timestamptz;
BEGIN
    IF layout() = 'compact' THEN
        SELECT e.at INTO since FROM (SELECT number, month FROM event_shapes WHERE event_type = of_type
                ORDER BY number DESC LIMIT greatest(size, 256)) AS s,
            LATERAL (SELECT at FROM event_heads WHERE shape BETWEEN number AND number AND at >= month
                AND at < month + interval '1 month' ORDER BY shape DESC LIMIT size) AS e
        ORDER BY e.at DESC OFFSET greatest(size - 1, 0) LIMIT 1;
    END IF;
    RETURN QUERY EXECUTE 'SELECT at, aggregate_type, aggregate_id, version, actor, ops, data, metadata FROM event_store
        WHERE event_type = $1 AND at >= $2 ORDER BY at DESC LIMIT $3' USING of_type, coalesce(since, '-infinity'), size;
END $$;

-- Omits the rows with the count 0, which repeat a request under an aggregate's path.
CREATE FUNCTION last_requests(of_subject text, size integer)
RETURNS TABLE (number bigint, "time" timestamptz, kind text, address text, action text, target text, status integer,
               code text, request_id text, count bigint)
LANGUAGE plpgsql STABLE SET search_path = global_state SET jit = off AS $$
BEGIN
    RETURN QUERY EXECUTE format('SELECT number, time, kind, address, action, target, status, code, request_id, count
        FROM %s WHERE subject = $1 AND count > 0 ORDER BY number DESC LIMIT $2', CASE layout() WHEN 'plain'
        THEN 'audit_log'
        ELSE $q$(SELECT * FROM audit_search(9223372036854775807, 0, 253402300799000, '', ARRAY[$1], '', chr(1114111), $2, 1)
            UNION SELECT number, time, last, kind, subject, address, action, '', status, code, '', count, minute
            FROM audit_open_sums) AS found$q$ END) USING of_subject, size;
END $$;
GRANT EXECUTE ON FUNCTION last_events, last_requests TO PUBLIC; -- the caller's rights on the tables apply

-- A number above which the block at `place` has `size` matches, or NULL. With this bound, audit_search looks up the
-- texts of one page instead of the whole block. Only the compact layout calls it.
CREATE FUNCTION audit_page_start(place bigint, below bigint, early timestamptz, late timestamptz, since timestamptz,
                                 until timestamptz, of_kind text, size bigint)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN (SELECT number - 1 FROM audit_entries WHERE number BETWEEN place AND least(place + 4095, below - 1)
        AND time >= greatest(early, since) AND time < late AND time <= until AND coalesce(last, time) >= since
        AND coalesce(count, 1) > 0 AND (of_kind = '' OR audit_form(number, links) IN (
            SELECT number FROM audit_forms WHERE kind = of_kind AND number BETWEEN place AND place + 4095))
        ORDER BY number DESC OFFSET greatest(size - 1, 0) LIMIT 1);
END $$;
GRANT EXECUTE ON FUNCTION audit_page_start TO PUBLIC;

DO $$ BEGIN
    IF layout() = 'compact' THEN
        EXECUTE replace(pg_get_functiondef('audit_search'::regproc),
            $old$piece := format('stored BETWEEN %s AND %s', place,$old$,
            $new$IF prefix = '' AND of_kind IN ('', 'write') THEN -- other kinds rarely fill a page from one block
                above := greatest(above, audit_page_start(place, below, early, late, since, until, of_kind, size));
            END IF;
            piece := format('stored BETWEEN %s AND %s', greatest(place, above),$new$);
    END IF;
EXCEPTION WHEN insufficient_privilege THEN NULL; -- the role is not the owner, and searches only take longer
END $$;

SELECT pass_on_ownership();
