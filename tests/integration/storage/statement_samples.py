"""How test_pages_read.py runs each SQL statement of the node.

A statement that names a table which grows, or a function of the schema, needs one entry here. The key is its name in a
table of statements, or else the beginning of its text. A name can have "plain " or "compact " in front.

- In `SAMPLES`, give its arguments in SQL. They may use the psql variables of `FILLING`, and should select as many rows
  in either database. Give a tuple instead if the statement is a format for printf.
- If the node runs it after a statement that changes the planner's settings, name that one in `PRECEDED_BY`.
- If it reads a whole table by its nature, or no rows at all, give the reason in `EXEMPT` instead.
"""
# These do not grow with the history. Neither do the tables with a column `only_row`.
BOUNDED = {"origins", "peers", "sync_metadata", "notes", "schema_migrations", "idempotency_files",
           "layout", "event_table", "bytea", "missing_audit_indexes", "pass_on_ownership"}

# Adds the tables that tests/support/large_database.py leaves small. `last` is the log's end, and `sealed` a segment's.
FILLING = r"""
SELECT max(position) AS last, max(position) - 64 AS sealed FROM event_store \gset
\set origin '''\\x00000000000000000000000000000002''::bytea'
\set idle '''\\x00000000000000000000000000000001''::bytea'
\set player '''player'', ''steam:105'''
\set players '''{player,player}'', ''{steam:105,steam:107}'''
\set bytes '''{a,b}'''
SELECT aggregate, (date_part('epoch', at) * 1000)::bigint AS ms, position AS place, event FROM event_store
WHERE aggregate_id = 'steam:105' AND version = 100 \gset
SELECT (date_part('epoch', now()) * 1000)::bigint AS now, (date_part('epoch', now()) / 60)::bigint AS minute,
    (date_part('epoch', min(time)) * 1000)::bigint AS oldest FROM audit_log \gset
TRUNCATE delta_log, event_versions, aggregate_states, kept_entries;
INSERT INTO delta_log SELECT n, CASE WHEN n < 9 THEN :idle ELSE :origin END, n, n, 1, now() - interval '1 hour', '',
    repeat('r', 300)::bytea FROM generate_series(1, :last) AS n;
INSERT INTO event_versions SELECT n, repeat('v', 100)::bytea FROM generate_series(1, :last) AS n;
UPDATE projection SET position = :last;
SELECT epoch FROM lease \gset
INSERT INTO aggregates SELECT 1000000 + n, 'match', n, 1, '' FROM generate_series(1, :last) AS n;
INSERT INTO aggregate_states (type, id, version, position, updated, hash, state)
SELECT type, id, v, v, 0, '', repeat('s', 100)::bytea FROM aggregates, unnest('{100,256}'::int[]) AS v;
INSERT INTO state_pieces SELECT int8send(n), repeat('p', 100)::bytea FROM generate_series(1, :last) AS n;
INSERT INTO state_piece_uses SELECT 'match', n, 256, int8send(n), n > 2 FROM generate_series(1, :last) AS n;
INSERT INTO kept_entries SELECT n % 2, n, n, '', repeat('e', 100)::bytea FROM generate_series(1, :last) AS n;
INSERT INTO conflicts SELECT n, now(), 'match', n, '', '', '', '{}', '[]', 0, '' FROM generate_series(1, :last) AS n;
INSERT INTO current_states SELECT type, id, 1, now(), '{"gold":1}', 1 FROM aggregates;
TRUNCATE log_subjects;
INSERT INTO log_subjects SELECT n, b, ARRAY(SELECT generate_series(0, 20) << 12)
FROM generate_series(8, :last - 8, 8) AS n, generate_series(0, 15) AS b;
INSERT INTO audit_players SELECT int8send(n), 'player:' || n FROM generate_series(1, :last) AS n;
INSERT INTO erased_subjects SELECT n, n, n FROM generate_series(1, :last) AS n;
INSERT INTO split_files SELECT n, 'notes', repeat('f', 100)::bytea FROM generate_series(1, :last) AS n;
SELECT layout() = 'compact' AS is_compact \gset
\if :is_compact
    TRUNCATE log_segments, log_segment_origins;
    INSERT INTO log_segments SELECT n - 1, n, repeat('r', 300)::bytea, 'l' FROM generate_series(2, :sealed, 2) AS n;
    INSERT INTO log_segment_origins SELECT n, n - 1, n, CASE WHEN n < 9 THEN :idle ELSE :origin END, 'o'
    FROM generate_series(2, :sealed, 2) AS n;
    DELETE FROM delta_log WHERE position <= :sealed AND position <> 8;
    DELETE FROM event_versions WHERE position <= :sealed;
    -- How many sums the oldest open minute has depends on when the test's requests ran.
    DELETE FROM audit_counts WHERE ctid <> (SELECT max(ctid) FROM audit_counts);
    SELECT audit_trim(:oldest) FROM generate_series(1, 2);
\else
    -- Retention has left pages that a block range index attributes to old entries.
    DELETE FROM audit_log WHERE time < now() - interval '32 days';
    SELECT (date_part('epoch', min(time)) * 1000)::bigint AS oldest FROM audit_log \gset
\endif
-- Like autovacuum, this omits the parents of partitions.
SELECT 'VACUUM ANALYZE ' || relname FROM pg_class WHERE relnamespace = 'global_state'::regnamespace AND relkind = 'r'
\gexec
"""

SEARCH = "9223372036854775807, 0, 253402300799000, '', '', '/state/player/steam', 101, 0, '', '/state/player/steam:105'"
STATES = ":players, '{300,300}', '{1,1}', '{1,1}', :bytes, :bytes, :bytes, :bytes"
SEGMENT = "ARRAY[:origin], ARRAY[:last - 1], ARRAY[:last], '{o}'"
SAMPLES: dict[str, str | tuple[object, ...]] = {
    # The log
    "append": "ARRAY[:last + 1], ARRAY[:origin], ARRAY[:last + 1], ARRAY[:last + 1], '{a}', '{a}', 0, 0, 0",
    "last_position": "", "heads": "", "seqs": "", "extent": "",
    "replay": ":last - 20", "inspect": "16, 20", "slice": "16, 20, 100000", "rows": ":last - 30, :last - 10, 100000",
    "row": ":last - 10", "row_to_rewrite": ":last - 10", "versions": ":last - 10", "compact versions": "64",
    "event": ":origin, 64", "lacking": "ARRAY[:origin, :idle], ARRAY[:last - 40, 8], 100000, 20",
    "take_out": ":last - 10", "drop_records": "ARRAY[:last - 10, :last - 9]",
    "project": ":last, :last, 'x'",
    "SELECT 0, 0 FROM delta_log": "",
    "DELETE FROM delta_log WHERE position > ": (":last - 10",) * 4,
    "subject_runs": "", "add_subject_run": ":last - 8, :last, 0, ARRAY[:last], '{5}'",
    "SELECT next_of_subject(": (1 << 20, 1), "INSERT INTO log_subjects": (5,),
    # Its segments
    "log_page": "16, :last, 20, 100000", "log_row": "64", "outlines": "64", "segment_after": "64",
    "first_lacking": "ARRAY[:origin, :idle], ARRAY[64, 8]", "hidden_heads": "",
    "lock_segments": ":epoch", "begin_segment": ":epoch", "next_segment": ":sealed, 1",
    "put_segment": ":last - 1, :last, 'r', 'l', sha256('r'), " + SEGMENT,
    "repair_origins": "64, sha256(repeat('r', 300)::bytea), " + SEGMENT,
    "drop_segment": "64", "drop_segments_after": ":sealed - 4", "mark_lost": ":last - 1, :last",
    "restore_lists": "'{63,64}', :bytes", "replace_lists": "63, 64, 'm', 'l'",
    "rows_between": ":last - 10, :last", "lists_between": ":last - 10, :last",
    "check_unchanged": ":last - 10, :last, ''", "drop_sealed": ":sealed - 1, :sealed, '{}'",
    # Events
    "aggregate": ":player", "know": ":players", "next_aggregate": "", "plain layout": "",
    "entries_up": ":player, 1, 1000, 20", "entries_down": ":player, 1, 1000, 20",
    "entries_of_keys": ":players, 1, 1000, 20",
    "aggregate_rows": ":player, 100, 119", "actor_rows": "ARRAY[:place], 'game-5'",
    "rows_at": "ARRAY[64, 128, :last - 10]", "state_until": ":player, 0",
    "update_aggregates": "ARRAY[:aggregate, :aggregate + 1], '{300,300}', :bytes",
    "counted_changes": ":players, '{1,1}', '{1,1}', '{0,0}'",
    "rewrite": "ARRAY[:place], '{a}', '{a}', '{bought/player/steam:105}', ARRAY[:ms, :place, :event, 0, 1, 1], :epoch",
    "hide_actors": """'{"id":"pl_5","cutoff":5}'""", "erased_subjects": ":last",
    "blank_actors": "json_build_object('ms', :ms, 'place', :place, 'index', :event, 'event_type', 'bought', "
                    "'type', 'player', 'id', 'steam:105')::text",
    "cut": ":players, :last, '{1,1}'", "rewind_index": ":players, '{250,250}', :bytes",
    "renew_labels": "", "add_month": ":now / 1000 + 86400 * 40", "release_dropped_labels": "",
    "SELECT drop_empty_event_months()": "", "SELECT remove_samples()": "",
    # States and checkpoints
    "state": ":player, 200", "older_state": ":player, 200", "kept_state": ":player",
    "SELECT *, CASE WHEN substring(state FOR 1) = '\\xc1' THEN joined_pieces(state) END FROM (SELECT found.* FROM "
    "(SELECT NULL::bytea AS body)": ":player, 200",
    "SELECT coalesce(max(version), 0), bool_and(removed)": ("player", "steam:105"),
    "states_of_keys": ":players, '{200,9223372036854775807}', 100000",
    "stored_states": ":players, '{300,300}', '{1,1}'", "states_since": ":players, '{1,1}'",
    "add_states": STATES, "update_states": STATES + ", '{256,256}'",
    "renew_marks": ":players, '{256,256}', '{\"\",\"\"}', :bytes",
    "drop_states": ":players, '{100,100}'", "sweep_states": ":players, '{100,100}'", "state_keys": ":player, 0, 20",
    "drop_older": "'match', '5', 256, 20, 20", "mark_removed": ":player, 256, 0",
    "known_erasures": "'{player,player}', '{5,6}', '{a,b}'",
    "add_piece": ":player, 300, 'h', 'b'", "sweep_pieces": "20", "any_piece": "",
    "SELECT FROM aggregates, projection": "",
    "keep_entries": "0, :last + 2, :last + 1, '', ''", "drop_entries": "0, 20", "next_entries": "0, 20",
    "SELECT aggregate_type || '/'": "'match/5', 20",
    "SELECT name, 0::bigint FROM unnest": "'{match/5,match/none}'",
    "WITH given AS": "'{match/5,match/6}', '{0,2}', '{2,2}', '{2030-01-01,2030-01-01}', '{1,1}'",
    "SELECT path, bytes FROM split_files": "5", "INSERT INTO split_files": ":last + 1, '', ''",
    # Conflicts
    "conflict_keys": "16, 20", "sweep_conflicts": "'{5,6}'", "no_conflicts": "(:last - 10)::text",
    "put_conflicts": """jsonb_build_array(jsonb_build_object('number', :last + 1) || '{"detectedAt":"2030-01-01",
        "aggregateType":"a","aggregateId":"b","path":"","type":"","rule":"","winner":{},"losers":[],"window":{"ms":0},
        "recordedBy":""}'), :last - 10""",
    # The audit log; the test makes more searches through the node
    "find_texts": "'', ''", "blank": "0, 'player:5', '(erased)', :now, 0",
    "query": SEARCH, "find_player": "'0000000000000005'",
    "plain add_sums": "ARRAY[now()], ARRAY[now()], '{read}', '{player:ada}', '{a}', '{b}', '{200}', '{c}', '{1}', "
                      "ARRAY[:minute]",
    "trim": "0, :oldest + 1000, 10000", "compact trim": ":oldest + 1000", "fold": ":minute + 2",
    "SELECT audit_prepare(": "ARRAY[:minute], ARRAY[:minute + 1]",
}

PRECEDED_BY = dict.fromkeys(("update_states", "add_states", "drop_states", "rewind_index"), "join_by_index")

START = "A start reads the checkpoint, which has a row for each aggregate, and none for its history."
CHECK = "`globalstate verify`, a backup or a snapshot reads every state."
RESET = "A recovery replaces or copies the whole table."
EXEMPT = {
    "kept_marks": START, "kept_states": START, "kept_entries": START,
    "census": "The node compares all aggregates with their states.",
    "DECLARE event_rows": "`globalstate verify` reads every row.",
    "DECLARE derived": CHECK, "SELECT found.* FROM (SELECT NULL::bytea AS marks": CHECK,
    "SELECT *, CASE WHEN substring(state FOR 1) = '\\xc1' THEN joined_pieces(state) END FROM (SELECT found.* FROM "
    "(SELECT NULL::bytea AS marks": CHECK,
    "SELECT min(position) FROM event_store": "Only `verify`, and a request that has found a dropped month or damage, "
                                             "ask where a month begins.",
    "DECLARE oldest": RESET, "DELETE FROM aggregates WHERE version = 0": RESET, "BEGIN; DELETE FROM checkpoints": RESET,
    "DO $$ DECLARE tables": RESET, "COPY audit_log (": RESET,
    "INSERT INTO delta_log (position, record": RESET,
    "SELECT number, (extract(epoch FROM time)": RESET,
    "SELECT CASE WHEN EXISTS (SELECT FROM pg_stat_progress_create_index": "It names the command that builds an index.",
    "DO $$ BEGIN IF to_regclass('event_store_": "It creates an empty partition.",
    "SELECT DISTINCT relation::oid": "It reads only the catalog.",
    "SELECT renew_samples(": "ANALYZE reads at most a fixed number of pages, and only for a studio's own objects.",
    "WITH relations AS (SELECT oid": "It reads only the catalog.",
    "VACUUM (SKIP_LOCKED) delta_log": "These tables are short queues in the compact layout.",
    "VACUUM FULL delta_log": "The conversion to the compact layout ends with it.",
}
# Commands that copy a whole database.
EXEMPT_FILES = {"postgres/from_sqlite.c", "audit/postgres_convert.c"}
