"""A background job that keeps failing shows in /health, the metrics and the log, until it succeeds.

usage: test_failing_jobs.py GLOBALSTATE [CASE…]
"""
import contextlib
import os
import sqlite3
import sys
import unittest

from support.cluster import Cluster, Node, wait_for
from support.http_client import token
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
EU = "eu-west"
SECRET = "a private note"
# The message is longer than a health condition, and the error has a row in its DETAIL.
REJECT = ("CREATE FUNCTION reject() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE '% of % is forbidden %', tg_op, "
          f"tg_table_name, repeat('€', 100) USING DETAIL = '{SECRET}'; END $$")


class FailingJobs(unittest.TestCase):
    node: Node

    def start(self, **settings: str) -> None:
        self.node = self.enterContext(Cluster(PROGRAM, regions=(EU,), GS_RETENTION="tick=1s", **settings))[EU]
        self.assertLess(self.node.call("PUT", "/schema/diary", {"personal": True}).status, 300)
        self.node.write("diary/ada", {"op": "set", "path": "/text", "value": SECRET}, data={"text": SECRET})

    def failing(self) -> dict[str, str]:
        """Causes work for the jobs, and returns the reason of each one that keeps failing."""
        self.node.write("tick/t", {"op": "increment", "path": "/n", "by": 1})
        problems = self.node.call("GET", "/health").json["problems"]
        details = [problem["detail"] for problem in problems if problem["code"] == "job_failing"]
        return dict(detail.removeprefix("the background job ").split(" keeps failing: ") for detail in details)

    def check_failing(self, reasons: dict[str, str]) -> None:
        wait_for(self.node.log, lambda: self.failing().keys() == reasons.keys(), 90, every=0.3)
        found = self.failing()
        for job, reason in reasons.items():
            self.assertIn(reason, found[job])
            self.assertIn(f"{job} keeps failing: {reason}", self.node.log())
            self.assertEqual(self.node.metric(f'gs_job_failing{{name="{job}"}}'), 1)
        self.assertEqual(self.node.metric('gs_job_failing{name="purge"}'), 0)
        self.assertEqual(self.node.call("GET", "/health").json["status"], "degraded")
        self.assertTrue(self.node.ready())
        self.assertNotIn(SECRET, self.node.log() + str(found))

    def check_recovered(self) -> None:
        wait_for(self.node.log, lambda: not self.failing(), 90, every=0.3)
        self.assertEqual(self.node.metric('gs_job_failing{name="erasure"}'), 0)

    def start_on_postgres(self) -> Postgres:
        server: Postgres = self.enterContext(Postgres())
        self.start(DATABASE_URL=server.url(), GS_SQL_LAYOUT="plain")  # the tests add triggers and indexes
        server.query(REJECT)
        return server

    def forbid(self, server: Postgres, *statements: str) -> None:
        for statement in statements:
            operation, table = statement.split()
            server.query(f"CREATE TRIGGER no_{operation} BEFORE {operation} ON global_state.{table} "
                         "EXECUTE FUNCTION reject()")

    def test_erasure_and_retention(self) -> None:
        server = self.start_on_postgres()
        self.forbid(server, "UPDATE delta_log", "DELETE delta_log")
        self.assertEqual(self.failing(), {})  # the erasure's checkpoint lets retention remove this write
        self.assertLess(self.node.call("POST", "/state/diary/ada/erase", {"reason": "test"}).status, 300)
        self.forbid(server, "INSERT audit_log")  # the erasure's response needs its entry
        self.check_failing({"erasure": "UPDATE of delta_log is forbidden €", "retention": "DELETE of delta_log",
                            "audit": "INSERT of audit_log"})
        self.assertIn("cannot be removed yet: UPDATE of delta_log", self.node.log())
        server.query("DROP FUNCTION reject CASCADE")
        self.check_recovered()
        self.assertEqual(self.node.call("GET", "/state/diary/ada/erase").json["status"], "completed")

    def test_derived_tables(self) -> None:
        server = self.start_on_postgres()
        self.forbid(server, "INSERT checkpoints", "INSERT sync_metadata")
        self.assertLess(self.node.call("POST", "/sync", {"mode": "delta"}).status, 300)
        server.query("CREATE INDEX mine ON global_state.event_rows (((data->>'count')::integer))")
        self.node.write("diary/bob", {"op": "set", "path": "/text", "value": 1}, data={"count": SECRET})
        self.check_failing({"history_index": "invalid input syntax for type integer: ... (SQLSTATE 22P02)",
                            "checkpoint": "INSERT of checkpoints", "reporting": "INSERT of sync_metadata"})
        server.query("DROP FUNCTION reject CASCADE; DROP INDEX global_state.mine")
        self.check_recovered()

    def test_the_erasure_of_a_subject(self) -> None:
        server = self.start_on_postgres()
        self.node.write("note/a", {"op": "set", "path": "/n", "value": 1}, data={"text": SECRET}, bearer=token("ada"))
        self.forbid(server, "UPDATE delta_log")
        cursor = self.node.call("POST", "/subjects/ada/erase", {"hideActor": True}).json["next"]
        self.check_failing({"subject_erasure": "UPDATE of delta_log"})
        answer = self.node.call("POST", "/subjects/ada/erase", {"cursor": cursor})
        self.assertEqual(answer.status, 503)
        self.assertIn("is delayed: UPDATE of delta_log", answer.json["detail"])
        server.query("DROP FUNCTION reject CASCADE")
        self.check_recovered()

    def test_sqlite(self) -> None:
        self.start()
        path = os.path.join(self.node.directory, "data", "audit.db")
        with contextlib.closing(sqlite3.connect(path, timeout=60, isolation_level=None)) as audit:
            audit.execute("CREATE TRIGGER mine BEFORE INSERT ON audit_packs BEGIN SELECT RAISE(ABORT, 'no'); END")
            self.check_failing({"audit": "constraint failed"})
            audit.execute("DROP TRIGGER mine")
        self.check_recovered()


if __name__ == "__main__":
    unittest.main()
