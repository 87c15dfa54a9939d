"""The log of a PostgreSQL database, whose old records the compact layout moves into segments."""
from support.compression import row_contents
from support.postgres import Postgres
from support.waits import wait_for

UNSEALED = "SELECT count(*) - count(DISTINCT origin) FROM global_state.delta_log"


def is_compact(server: Postgres, database: str) -> bool:
    return server.query("SELECT to_regclass('global_state.log_segments') IS NOT NULL", database) == [["t"]]


def make_segments_due(server: Postgres, database: str) -> None:
    """From now on, the node moves records into segments whatever their age and number."""
    server.query("CREATE OR REPLACE FUNCTION global_state.segment_is_due(is_full boolean, stored_at timestamptz) "
                 "RETURNS boolean LANGUAGE sql AS 'SELECT true'", database)


def has_only_newest_rows(server: Postgres, database: str) -> bool:
    return server.query(UNSEALED, database) == [["0"]]


def wait_for_segments(server: Postgres, database: str) -> None:
    """Makes a running node move its whole log into segments, if its layout has them."""
    if is_compact(server, database):
        make_segments_due(server, database)
        wait_for("the log is in segments", lambda: has_only_newest_rows(server, database), 60)


def log_contains(server: Postgres, database: str, text: str) -> bool:
    """One statement reads rows and segments, because a record may move between two."""
    segments = " UNION ALL SELECT records FROM global_state.log_segments" if is_compact(server, database) else ""
    rows = server.query("SELECT record FROM global_state.delta_log" + segments, database)
    return any(text.encode() in row_contents(value) for value, in rows)
