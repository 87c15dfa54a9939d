"""SQL scripts against a new plain PostgreSQL database: the files in sql/, and the queries of the release's manual.

psql runs each script in a transaction that is rolled back. The variable `month` names the partition with the events.
A first line `-- => TEXT` is the intended output."""
import os
import re
import subprocess
from pathlib import Path

from run import TIMESTAMP
from support.builders import assign, event, increment
from support.cluster import REGIONS, Cluster
from support.http_client import token
from support.players import succeed
from support.postgres import Postgres
from support.releases import PREVIOUS
from support.waits import wait_for

FOLDER = Path(__file__).with_name("sql")
DATABASE = "game"
OWN_ROW = re.compile(r"(^|\|)gs\.")  # of an event or aggregate that the node writes for itself
LAG = "SELECT (SELECT max(position) FROM global_state.delta_log) - position FROM global_state.projection"


def read_scripts():
    """Yields the name and text of each script."""
    for path in sorted(FOLDER.glob("*.sql")):
        yield path.stem, path.read_text(encoding="utf-8")
    for page in ("sql/QUERIES.md", "docs/postgresql.md"):  # the paths in the previous release
        for block in re.findall(r"^```sql\n(.*?)^```", PREVIOUS.read(page), re.MULTILINE | re.DOTALL):
            for query in block.split("\n\n"):
                yield "manual: " + query.splitlines()[0].removeprefix("-- "), query


def fill(server, run):
    """Lets a node write its events, and stops it so that it does not compete for locks."""
    url = server.create(DATABASE)
    server.query(f"SELECT pg_create_logical_replication_slot('{DATABASE}', 'test_decoding')", DATABASE)
    with Cluster(run.runner, REGIONS[:1], DATABASE_URL=url, GS_SQL_LAYOUT="plain") as cluster:
        node, = cluster
        events = [*[event("player/ada", increment("/gold", 5), eventType="trade.settled")] * 20,
                  event("guild/red", assign("/motto", 'é "all"'), eventType="renamed", data={"match": "m1"})]
        succeed(node.call("POST", "/events", {"events": events, "atomic": True}, bearer=token("server-7")))
        wait_for("the event tables", lambda: server.query(LAG, DATABASE) == [["0"]])
        node.stop()


def execute(server, script):
    month = "SELECT 'event_store_' || to_char(max(at) AT TIME ZONE 'UTC', 'YYYY_MM') AS month FROM event_store \\gset"
    done = subprocess.run(
        ["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-v", "VERBOSITY=sqlstate"], capture_output=True, text=True,
        input=f"SET search_path = global_state;\n{month}\nBEGIN;\n{script}\nROLLBACK;\n",
        env={"PATH": f"{server.bin}:{os.environ['PATH']}", "LC_ALL": "C.UTF-8", "PGTZ": "UTC", "PGUSER": "postgres",
             "PGHOST": server.directory, "PGPORT": str(server.port), "PGDATABASE": DATABASE})
    rows = sorted(row for row in TIMESTAMP.sub("(time)", done.stdout).splitlines() if not OWN_ROW.search(row))
    if "age(datfrozenxid)" in script:  # it counts transactions, whose number differs between any two runs
        rows = [re.sub(r"\d+", "(number)", row) for row in rows]
    return {"rows": rows, "errors": done.stderr.splitlines()}


def observe(run):
    seen = {}
    with Postgres(wal_level="logical") as server:
        fill(server, run)
        for name, script in read_scripts():
            seen[name] = execute(server, script)
            rows = re.findall(r"^-- => (.*)", script, re.MULTILINE) or seen[name]["rows"]
            run.expect(name, seen[name], {"rows": rows, "errors": []})
    return seen
