"""A PostgreSQL database with a long history that SQL generates, in either layout, and the cost of requests to its node.

The history has as many audit entries as events, and spans 60 days that end yesterday. It consists of sessions of 1,024
numbers, in which 64 players write through 16 game servers. Each player has 256 events. SQL cannot sign records, so the
log lacks these events. The players in `OWN` are real: the node writes them before and after the generated rows.
"""
import contextlib
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from support.cluster import Cluster, Node
from support.players import succeed
from support.postgres import Postgres
from support.releases import ROOT
from support.waits import wait_for_progress

SETTINGS = {"shared_preload_libraries": "pg_stat_statements", "pg_stat_statements.track_planning": "on",
            "autovacuum": "off"}
QUERIES = ROOT / "sql/QUERIES.md"
OWN = ["steam:1", "steam:2", "steam:3"]  # the first is a prefix of every generated id
FIRST = 4096  # the numbers of generated rows begin here
DAYS, SESSION, STEP = 60, 1024, 1024 * 1024

ROWS = """CREATE VIEW generated AS
SELECT n, n + {first} AS number, n % 1024 AS place, began, began + n % 1024 * interval '50 milliseconds' AS at,
    (s * 64 + n % 64) % {players} AS player, (s * 64 + n % 64) / {players} * 16 + n % 1024 / 64 + 1 AS version
FROM (SELECT s, to_timestamp({start} + s * {minutes} / {sessions} * 60) AS began FROM generate_series(
        current_setting('step.first')::bigint, current_setting('step.last')::bigint) AS s OFFSET 0) AS sessions,
    LATERAL (SELECT generate_series(s * 1024, s * 1024 + 1023) AS n) AS numbers"""
MONTHS = "generate_series(date_trunc('month', now() - interval '62 days'), now(), '1 month')"
LABEL = "(date_part('year', {0}) * 12 + date_part('month', {0}))::bigint * 32"

PREPARATIONS = {
    "plain": f"""DO $$ DECLARE m timestamptz; BEGIN FOR m IN SELECT {MONTHS} LOOP
        EXECUTE format('CREATE TABLE IF NOT EXISTS %I PARTITION OF event_rows FOR VALUES FROM (%L) TO (%L)',
            to_char(m, '"event_store_"YYYY_MM'), m, m + interval '1 month');
        PERFORM stop_sampling(to_char(m, '"event_store_"YYYY_MM')::regclass); END LOOP; END $$""",
    "compact": f"""SELECT add_event_month(m) FROM {MONTHS} AS m;
        SELECT audit_prepare(array_agg(date_part('epoch', now())::bigint / 60 - d * 1440), '{{}}')
        FROM generate_series(0, 62) AS d;
        INSERT INTO event_shapes SELECT {LABEL.format("m")}, m, 'bought',
            '[{{"op":"increment","path":"/gold","by":%2$s}}]' FROM {MONTHS} AS m;
        INSERT INTO event_actors SELECT {LABEL.format("m")} + 2 + i, m, 'game-' || i
        FROM {MONTHS} AS m, generate_series(0, 15) AS i""",
}
INSERTIONS = {
    "plain": [
        f"""INSERT INTO event_rows SELECT at, n / 16 + 1, n % 16, 0, 1, n + 1, player + {FIRST}, 'player',
            'steam:10' || player, version, 'bought', 'game-' || n % 16, (date_part('epoch', at) * 1000)::bigint << 16,
            ARRAY[n + 1], '[{{"op":"increment","path":"/gold","by":15}}]' FROM generated""",
        """INSERT INTO audit_log SELECT number, at, at, 'write', 'game-' || n % 16, '10.0.0.1',
            'PATCH /state/{type}/{id}', '/state/player/steam:10' || player, 200, '', to_hex(n), 1 FROM generated"""],
    "compact": [
        f"""INSERT INTO event_data SELECT at, decode(left(head, length(head) / 2 * 2), 'hex'), '\\x15' FROM (
            SELECT at, concat_ws('a', label, label + 2 + n % 16, player + {FIRST}, version, n / 16 + 1, n % 16, '0a1',
                n + 1, '0aa') AS head FROM (SELECT *, {LABEL.format("began")} AS label
                FROM generated OFFSET 0) AS labeled OFFSET 0) AS heads""",
        """INSERT INTO audit_entries SELECT at, number, (place - place % 16 << 37) + (place - place % 64 << 13) +
            (place << 1) + 1, n FROM generated;
        WITH firsts AS MATERIALIZED (SELECT * FROM generated WHERE place < 64),
        forms AS (INSERT INTO audit_forms SELECT number, date_part('epoch', began)::bigint / 60, 200, false, 'write',
            'PATCH /state/{type}/{id}', '' FROM firsts WHERE place = 0)
        INSERT INTO audit_names SELECT number, began, false, 'game-' || place, '10.0.0.1' FROM firsts WHERE place < 16
        UNION ALL SELECT number, began, true, '/state/player/steam:10' || player, '' FROM firsts"""],
}
ENDINGS = {"plain": "SELECT setval('audit_log_number_seq', {last})",
           "compact": "UPDATE audit_position SET number = {last}"}
LARGE = "relnamespace = 'global_state'::regnamespace AND relname ~ '^(event_(store|rows|data)|audit_(log|entries))'"
PAGES = """SELECT coalesce(sum(shared_blks_hit + shared_blks_read), 0),
    coalesce(sum(total_plan_time + total_exec_time), 0) FROM public.pg_stat_statements
    WHERE query !~ 'pg_stat_statements|remove_samples'"""  # its many catalog pages would hide an erasure's growth


class Cost(NamedTuple):
    pages: float
    server_ms: float
    elapsed_ms: float


class LargeDatabase:
    def __init__(self, server: Postgres, node: Node, layout: str, count: int):
        self.server, self.node, self.layout = server, node, layout
        self.sessions = -(-count // SESSION)
        self.start = int(time.time()) // 60 * 60 - (DAYS + 1) * 86400
        self.name = f"{layout}_{count}"
        node.extra.update(DATABASE_URL=server.create(self.name), GS_SQL_LAYOUT=layout, GS_QUEUE_TARGET="0")

    def sql(self, text: str) -> list[list[str]]:
        return self.server.query(text, self.name)

    def play(self) -> None:
        """Starts the node, and writes 20 events of each real player."""
        self.node.start()
        for _ in range(20):
            for player in OWN:
                self.node.write("player/" + player, {"op": "increment", "path": "/gold", "by": 1})
        succeed(self.node.call("GET", "/audit?limit=1"))
        wait_for_progress("the history index", lambda: self.sql(
            "SELECT (SELECT max(position) FROM delta_log) <= position FROM projection") == [["t"]])

    def generate(self) -> None:
        """The large tables are unlogged, and get their indexes afterward. Each call of `sql` is a bounded step."""
        self.sql(f"CREATE EXTENSION pg_stat_statements; ALTER DATABASE {self.name} SET timezone = 'UTC'; "
                 f"ALTER DATABASE {self.name} SET search_path = global_state")
        self.play()
        self.node.stop()
        players = max(64, self.sessions * 4)
        self.sql(ROWS.format(first=FIRST, players=players, start=self.start, minutes=DAYS * 1440,
                             sessions=self.sessions))
        self.sql(PREPARATIONS[self.layout])
        indexes = self.sql(f"""SELECT relname, replace(pg_get_indexdef(oid), ' ON ONLY ', ' ON ') FROM pg_class
            WHERE {LARGE} AND relkind IN ('i', 'I') AND NOT relispartition AND relname !~ 'pkey'""")
        tables = self.sql(f"SELECT relname FROM pg_class WHERE {LARGE} AND relkind = 'r'")
        self.sql(f"DROP INDEX {', '.join(name for name, _ in indexes)};"
                 + "".join(f"ALTER TABLE {name} SET UNLOGGED;" for name, in tables))
        for first in range(0, self.sessions, STEP // SESSION):
            last = min(first + STEP // SESSION, self.sessions) - 1
            for insertion in INSERTIONS[self.layout]:
                self.sql(f"SET jit = off; SET step.first = {first}; SET step.last = {last}; {insertion}")
        for group in [indexes] if self.sessions * SESSION < STEP else [[index] for index in indexes]:
            self.sql("SET maintenance_work_mem = '1GB'; SET max_parallel_maintenance_workers = 0;"
                     + ";".join(definition for _, definition in group))
        self.sql(f"""INSERT INTO aggregates SELECT n + {FIRST}, 'player', 'steam:10' || n, 256, vector
            FROM generate_series(0, {players - 1}) AS n, (SELECT vector FROM aggregates LIMIT 1) AS any_vector;
            DROP VIEW generated;""" + ENDINGS[self.layout].format(last=FIRST + self.sessions * SESSION))
        self.sql("VACUUM (ANALYZE, PARALLEL 0) " + ", ".join(name for name, in self.sql(
            "SELECT relname FROM pg_class WHERE relnamespace = 'global_state'::regnamespace AND relkind = 'r'")))

    def cost(self, work: Callable[[], object]) -> Cost:
        self.sql("SELECT public.pg_stat_statements_reset()")
        begun = time.monotonic()
        work()
        elapsed = time.monotonic() - begun
        (pages, server_ms), = self.sql(PAGES)
        return Cost(float(pages), float(server_ms), elapsed * 1000)

    def export(self, player: str) -> None:
        page = succeed(self.node.call("GET", f"/state/player/{player}/export")).json
        assert (len(page["events"]), len(page["audit"]), page["next"]) == (40, 40, None), page

    def search(self, query: str, count: int) -> None:
        entries = succeed(self.node.call("GET", "/audit?" + query)).json["entries"]
        assert len(entries) == count, (query, len(entries))

    def erase(self, player: str) -> None:
        path = f"/state/player/{player}/erase"
        succeed(self.node.call("POST", path, {"reason": "a request"}))
        wait_for_progress("the erasure", lambda: self.node.call("GET", path).json["status"] == "completed", 120, 0.2)

    def measure_requests(self) -> dict[str, Cost]:
        """The least of three requests of each kind. The node must be stopped, and is stopped afterward."""
        def text(seconds: float) -> str:
            return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))

        def search(query: str, count: int) -> Callable[[str], object]:
            return lambda _: self.search(query, count)

        def manual(title: str) -> Callable[[str], object]:
            query = QUERIES.read_text("utf-8").split("-- " + title)[1].split("\n", 1)[1].split(";")[0]
            for old, new in ("'ada'", "'steam:105'"), ("trade.settled", "bought"), ("server-7", "game-7"):
                query = query.replace(old, new)
            return lambda _: self.sql(query)[19]

        end = text(self.start + DAYS * 86400 + 60)
        middle = self.start + self.sessions // 2 * DAYS * 1440 // self.sessions * 60
        work = {"export": self.export,
                "audit search by target": search("target=/state/player/steam:100&limit=200", 200),
                "by a target without entries": search("target=/state/guild/", 0),
                "by kind": search("kind=admin", len(OWN)),  # the exports
                "since yesterday": search(f"kind=write&limit=1000&since={end}", 40 * len(OWN)),
                "by subject, since yesterday": search(f"subject=game-1&since={end}", 0),
                "in a past minute": search(f"since={text(middle)}&until={text(middle + 59)}&limit=100", 100)}
        work |= {title: manual(title) for title in ("A player's history", "The last events", "A subject's requests")}
        work["erasure"] = self.erase
        self.play()
        costs = {name: Cost(*map(min, zip(*(self.cost(lambda: each(player)) for player in OWN))))
                 for name, each in work.items()}
        self.node.stop()
        return costs


@contextlib.contextmanager
def large_database(program: str, server: Postgres, layout: str, count: int) -> Iterator[LargeDatabase]:
    """`server` must have the `SETTINGS`."""
    with Cluster(program, regions=("eu-west",), start=False) as cluster:
        database = LargeDatabase(server, cluster["eu-west"], layout, count)
        database.generate()
        yield database
