"""PostgreSQL's table current_states has what the API returns, for the types in GS_SQL_STATES.

usage: test_sql_states.py GLOBALSTATE [CASE…]
"""
import json
import pathlib
import random
import signal
import sys
import time
import unittest
import urllib.parse
from typing import Any

from support import splitting
from support.builders import assign, event, increment, op
from support.cluster import Cluster, Node
from support.postgres import Postgres
from support.standbys import add_process, start_active, start_standby, wait_active
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
SEED = 1
QUERIES = pathlib.Path(__file__).parents[3] / "sql/QUERIES.md"
TYPES = ("player", "player-2")  # the core and the table sort these differently
VALUES = ["\\u0000", '},"state":', "é \U0001f600", 2 ** 63 - 1, 0.1, 5e-324, None, {"state": [{}]}, "x" * 30000]
ROWS = """SELECT json_build_array(aggregate_type || '/' || aggregate_id, version,
          to_char(updated_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.MS"Z"'), state) FROM current_states"""


def read_api(node: Node, types: tuple[str, ...]) -> dict[str, list[Any]]:
    found = {}
    for kind in types:
        cursor = ""
        while cursor is not None:
            page = node.call("GET", f"/state/{kind}?limit=500{cursor and '&cursor=' + cursor}").json
            for item in page["items"]:
                found[f"{kind}/{item['aggregateId']}"] = [item["version"], item["updatedAt"], item["state"]]
            cursor = page["next"]
    return found


def setUpModule() -> None:
    Case.server = unittest.enterModuleContext(Postgres())


class Case(unittest.TestCase):
    server: Postgres
    regions: tuple[str, ...] = (EU,)

    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=self.regions, start=False))
        self.node = self.cluster[EU]
        self.node.extra.update(DATABASE_URL=self.server.create(self._testMethodName[:60]),
                               GS_SQL_STATES=", ".join(TYPES), GS_SQL_STATES_INTERVAL="1")

    def database(self) -> str:
        return str(urllib.parse.urlsplit(self.node.environment()["DATABASE_URL"]).path[1:])

    def sql(self, text: str) -> list[list[str]]:
        rows: list[list[str]] = self.server.query("SET search_path = global_state; " + text, self.database())
        return rows

    def table(self) -> dict[str, list[Any]]:
        return {name: rest for name, *rest in (json.loads(row) for row, in self.sql(ROWS))}

    def wait_equal(self, types: tuple[str, ...] = TYPES) -> None:
        def differences() -> list[tuple[str, Any, Any]]:
            table, api = self.table(), read_api(self.node, types)
            return [(name, table.get(name), api.get(name)) for name in table | api if table.get(name) != api.get(name)]
        wait_for(lambda: f"equal rows: {str(differences())[:2000]}", lambda: not differences(), every=0.25)

    def restart(self, **settings: str | None) -> None:
        self.node.kill()
        self.node.extra.update(settings)
        self.node.start()

    def call(self, method: str, path: str, body: Any = None) -> Any:
        response = self.node.call(method, path, body)
        self.assertLess(response.status, 300, response.body)
        return response.json

    def create(self, kind: str, count: int) -> None:
        events = [event(f"{kind}/p{i}", increment("/gold", i + 1)) for i in range(count)]
        for first in range(0, count, 100):
            self.call("POST", "/events", {"events": events[first:first + 100]})


class TwoRegions(Case):
    regions = (EU, US)

    def test_random_operations(self) -> None:
        self.cluster.start()
        rng, succeeded = random.Random(SEED), set()
        for crashes in (False, True, False):
            for _ in range(120):
                requests = [("PATCH", "", {"ops": [increment("/gold", rng.randint(1, 99))]}),
                            ("PATCH", "", {"ops": [assign("/note", rng.choice(VALUES))]}),
                            ("PATCH", "", {"ops": [op("expire", inSeconds=1)]}),
                            ("PUT", "", {"name": rng.choice(VALUES)}),
                            ("DELETE", "", None),
                            ("POST", "/rollback", {"toVersion": 1, "reason": "test"}),
                            ("POST", "/erase", {"reason": "test"})]
                choice, = rng.choices(range(len(requests)), (20, 20, 3, 10, 5, 8, 1))
                method, suffix, body = requests[choice]
                path = f"/state/{rng.choice((*TYPES, 'guild'))}/p{rng.randrange(12)}{suffix}"
                if self.cluster[rng.choice(self.regions)].call(method, path, body).status < 300:
                    succeeded.add(choice)
            if crashes:
                self.restart()
            self.cluster.wait_converged()
            self.wait_equal()
        self.assertEqual(succeeded, set(range(len(requests))))

        self.node.write("player/guest", increment("/gold"))
        self.wait_equal()
        self.cluster[US].kill()  # so that the expired aggregate is only hidden
        self.node.write("player/guest", op("expire", inSeconds=1))
        wait_for("the expiry", lambda: "player/guest" not in self.table())

    def test_a_stop_ends_a_read_that_waits_for_a_commit(self) -> None:
        session = "SELECT pid FROM pg_stat_activity WHERE application_name = 'globalstate states'"
        self.cluster.start()
        self.cluster.wait_linked()
        wait_for("the job's connection", lambda: self.sql(session))
        with self.server.transaction("LOCK delta_log IN SHARE MODE", self.database()):
            self.cluster[US].write("player/ada", increment("/gold"))
            time.sleep(1.5)  # Nothing shows that the job has begun to read. An earlier stop must work too.
            self.node.send_signal(signal.SIGTERM)
            wait_for("the job's end", lambda: not self.sql(session))
        self.assertEqual(self.node.wait(), 0)


class OneRegion(Case):
    def test_the_rows_follow_the_setting_and_the_schema(self) -> None:
        self.node.extra["GS_SQL_STATES"] = None
        self.node.start()
        self.call("PUT", "/schema/presence", {"lifetime": {"kind": "volatile", "ttlSeconds": 300}})
        self.create("player", 1100)  # more than a page
        self.create("guild", 2)
        self.assertEqual(self.table(), {})
        self.restart(GS_SQL_STATES="*")
        self.call("PUT", "/state/presence/ada", {"x": 1})
        self.wait_equal(("player", "guild"))
        self.call("PUT", "/schema/guild", {"fields": {"/coins": {"type": "counter", "was": "/gold"}}})
        wait_for("the new name", lambda: self.table()["guild/p1"][2] == {"coins": 2, "gold": 2})

        richest, total = QUERIES.read_text(encoding="utf-8").split("```sql\n")[1].split("\n\n")[:2]
        self.sql("CREATE ROLE analyst; GRANT USAGE ON SCHEMA global_state TO analyst; "
                 "GRANT SELECT ON current_states TO analyst")
        self.assertEqual(self.sql("SET ROLE analyst; " + richest)[0], ["p1099", "1100"])
        self.assertEqual(self.sql("SET ROLE analyst; " + total), [[str(1100 * 1101 // 2 + 3)]])

        writes = "SELECT xmin FROM current_states WHERE aggregate_id LIKE 'p1_%' ORDER BY aggregate_id"
        before = self.sql(writes)
        self.sql("DELETE FROM current_states WHERE aggregate_id = 'p999'")  # the last one that the scan reaches
        self.restart(GS_SQL_STATES="player")
        self.wait_equal()
        self.assertEqual(self.sql(writes), before)
        self.restart(GS_SQL_STATES=None)
        self.wait_equal(())

    def test_changes_share_a_write_and_an_erasure_waits_for_the_row(self) -> None:
        self.node.extra["GS_SQL_STATES_INTERVAL"] = "3600"
        self.node.start()
        self.node.write("player/ada", increment("/gold"))
        self.wait_equal()
        self.node.write("player/ada", increment("/gold"))
        self.node.write("player/bob", increment("/gold"))
        wait_for("a later change", lambda: "player/bob" in self.table())
        self.assertEqual(self.table()["player/ada"][2], {"gold": 1})

        with self.server.transaction("LOCK current_states", self.database()):
            self.call("POST", "/state/player/ada/erase", {"reason": "test"})
            wait_for("a blocked deletion", lambda: "lock timeout" in self.server.log())
            self.node.write("player/cy", increment("/gold"))
            self.assertEqual(self.call("GET", "/state/player/ada/erase")["status"], "running")
        wait_for("the erasure", lambda: self.call("GET", "/state/player/ada/erase")["status"] == "completed")
        self.assertNotIn("player/ada", self.table())

    def test_rejected_values_stop_nothing(self) -> None:
        self.node.start()
        self.sql("CREATE INDEX ON current_states (((state->>'gold')::int)); "
                 "ALTER TABLE current_states ADD CHECK (aggregate_id <> 'refused')")
        for name, state in (("refused", {"gold": 1}), ("text", {"gold": "much"}), ("nul", {"a": {"b": "\\\0"}})):
            self.call("PUT", "/state/player/" + name, state)
        expected = {"player/text": None, "player/nul": {"a": {"b": "\\\ufffd"}}}
        wait_for("the other rows", lambda: {name: row[2] for name, row in self.table().items()} == expected)

    def test_a_rejected_state_is_reported_and_retried(self) -> None:
        index = "CREATE INDEX by_gold ON current_states (((state->>'gold')::int))"
        self.node.start()
        self.sql(index)
        self.node.write("player/ada", increment("/gold", 3_000_000_000))
        wait_for("the report", lambda: "state is NULL" in str(self.call("GET", "/health")["problems"]), every=0.5)
        self.assertNotIn("3000000000", self.node.log())
        self.sql("DROP INDEX by_gold")
        self.wait_equal()
        wait_for("its end", lambda: "job_failing" not in str(self.call("GET", "/health")["problems"]), every=0.5)
        self.sql("UPDATE current_states SET state = NULL")  # as release 0.7 has left it
        self.restart()
        self.wait_equal()

    def test_invalid_settings(self) -> None:
        cases = [("GS_SQL_STATES", value, "must be * or types") for value in ("player/ada", "play*", "gs.schema")]
        for name, value, reason in (*cases, ("DATABASE_URL", "memory:", "needs PostgreSQL"),
                                    ("DATABASE_URL", f"sqlite:{self.cluster.directory}/a.db", "needs PostgreSQL")):
            done = self.cluster.run("serve", **{**self.node.environment(), name: value})
            self.assertEqual(done.returncode, 2, done)
            self.assertIn(reason, done.stderr)


class Procedures(Case):
    def test_a_restore_and_a_split(self) -> None:
        self.node.start()
        self.create("player", 20)
        self.wait_equal()
        self.node.stop()
        for command in ("backup", "restore"):
            done = self.cluster.run(command, self.cluster.directory + "/backup", **self.node.environment())
            self.assertEqual(done.returncode, 0, done)
            if command == "backup":
                self.sql("DROP SCHEMA global_state CASCADE")
        self.assertEqual(self.table(), {})
        self.node.start()
        self.wait_equal()
        rows = 0
        for successor in splitting.split(self.cluster, 2):
            self.node = successor[EU]
            self.wait_equal()
            rows += len(self.table())
        self.assertEqual(rows, 20)

    def test_a_standby_takes_over(self) -> None:
        self.node.extra.update(GS_STANDBY="on", GS_SQL_STATES_INTERVAL="3600")
        standby = add_process(self.node, "standby", **self.node.extra)
        start_active(self.node)
        start_standby(standby)
        self.create("player", 2)
        self.wait_equal()
        self.create("player", 3)
        self.node.stop()
        self.node = standby
        wait_active(standby)
        self.wait_equal()


if __name__ == "__main__":
    unittest.main()
