"""A game keeps its ledger while an analyst uses its database, and retention and erasures still complete.

usage: test_neighbors.py GLOBALSTATE

The analyst runs each statement both in the form of "Upkeep" in docs/operations/postgresql.md, and without precautions.
"""
import contextlib
import re
import signal
import subprocess
import sys
import threading
import unittest

from support.builders import change, event, increment, transaction
from support.cluster import Cluster
from support.marks import marks_in_files, marks_in_tables, named
from support.postgres import Postgres
from support.releases import ROOT
from support.timed_node import FAKETIME_SETTINGS
from support.waits import wait_for_progress

PROGRAM = sys.argv.pop(1)
UPKEEP = (ROOT / "docs/operations/postgresql.md").read_text("utf-8").partition("## Upkeep")[2].partition("\n## ")[0]
BUILD_INDEX, DROP_MONTH = re.findall(r"^```bash\n(.*?)^```$", UPKEEP, re.S | re.M)
SNAPSHOT = "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; DO $$ BEGIN PERFORM count(*) FROM event_store; END $$"
HEROES = ("kim", "ada", "bob", "eve")  # Only the second month has events of kim, and only eve is not erased.
FIGHTS = 300  # enough for a start to write a checkpoint
PATIENCE = 150  # seconds; retention repeats a failed step after up to a minute


class Shopper(threading.Thread):
    """Attempts each purchase once. A purchase increments the total, and a receipt of its own."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node, self.ending = node, threading.Event()
        self.outcomes = []  # for each purchase, "ok" or the problem's code

    def run(self):
        with contextlib.closing(self.node.client(timeout=PATIENCE)) as client:
            while not self.ending.wait(0.1):
                answer = client.call("POST", "/events", transaction(
                    change("shop/total", increment("/sold")), change(f"receipt/{len(self.outcomes)}", increment("/n")),
                    eventType="bought"))
                self.outcomes.append("ok" if answer.status == 201 else answer.json["code"])

    def buy(self, count=5):
        """Waits for so many further successes, and returns the number of attempts so far."""
        before = len(self.outcomes) + 1
        wait_for_progress(lambda: f"purchases: {self.outcomes[before:]}",
                          lambda: self.outcomes[before:].count("ok") >= count, PATIENCE)
        return len(self.outcomes)

    def end(self):
        self.ending.set()
        self.join()


class Neighbors(unittest.TestCase):
    def sql(self, text):
        return self.server.query("SET search_path = global_state; " + text)

    def until(self, what, condition):
        wait_for_progress(what, condition, PATIENCE, every=1)

    def get(self, path):
        return self.node.call("GET", path)

    def shell(self, commands, **variables):
        environment = {"PATH": f"{self.server.bin}:/usr/bin:/bin", "DATABASE_URL": self.server.url(), **variables}
        return subprocess.run(["bash", "-euc", commands], env=environment, capture_output=True, text=True, check=False)

    def wait_indexed(self):
        self.until("the event tables have the log",
                   lambda: self.sql("SELECT 1 FROM projection WHERE position >= (SELECT max(position) FROM delta_log)"))

    def erase(self, hero):
        answer = self.node.call("POST", f"/state/hero/{hero}/erase", {"reason": "ticket 4711"})
        self.assertEqual(answer.status, 200, answer)

    def wait_erased(self, hero):
        self.until(f"{hero} is erased", lambda: self.get(f"/state/hero/{hero}/erase").json.get("status") == "completed")

    def wait_blocked(self, pid, times):
        self.until("retention meets the lock",
                   lambda: len(re.findall(f"truncation_failed.*session {pid} ", self.node.log())) >= times)

    def play_months(self):
        """Leaves a running node with three months of events, and returns the names of the two past ones."""
        for days in (80, 40, 0):
            if self.node.alive():
                self.node.stop()
            clock = {**FAKETIME_SETTINGS, "FAKETIME": f"-{days}d"}
            self.node.extra.update(clock if days else dict.fromkeys(clock))
            self.node.reboot()  # Otherwise, retention would doubt the new time for an hour.
            self.node.start()
            self.assertIn(self.node.call("PUT", "/schema/hero", {"personal": True}).status, (200, 201))
            for events in ([named(hero, days) for hero in HEROES if hero != "kim" or days == 40] * 2,
                           [event("combat/a", increment("/hits"))] * FIGHTS):
                self.assertEqual(self.node.call("POST", "/events", {"events": events}).status, 201)
            self.wait_indexed()
        return [month for month, in self.sql("SELECT DISTINCT to_char(at AT TIME ZONE 'UTC', 'YYYY_MM') FROM "
                                             "event_store WHERE aggregate_id = 'eve' ORDER BY 1 LIMIT 2")]

    def disturb(self, layout, month):
        """Returns the numbers of the purchases that the server's restart may have failed."""
        (table,), = self.sql("SELECT event_table()")
        with self.server.transaction(SNAPSHOT):
            with self.server.transaction(f"CREATE INDEX ON {table} (at)") as pid:
                self.node.extra["GS_RETENTION"] = "combat=1s"
                self.node.start()
                self.wait_blocked(pid, 1)  # Retention does not begin while the event tables lag after a start.
                self.shopper.start()
                self.addCleanup(self.shopper.end)
                self.erase("ada")
                self.wait_blocked(pid, 2)
                self.shopper.buy()
            self.assertIn("lock timeout", self.shell(DROP_MONTH, MONTH=month).stderr)
            drop = self.enterContext(subprocess.Popen([self.server.bin + "/psql", "-Xq", self.server.url(), "-c",
                                                       "DROP TABLE global_state.event_store_" + month]))
            self.until("the DROP waits", lambda: self.sql(
                "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE 'DROP TABLE%'"))
            self.erase("bob")
            self.shopper.buy(20)
        self.assertEqual(drop.wait(), 0)
        if layout == "plain":
            built = self.shell(BUILD_INDEX)
            self.assertEqual(built.returncode, 0, built)
            self.assertEqual(self.sql("SELECT DISTINCT indisvalid, relispartition OR relkind = 'I' FROM pg_index JOIN "
                                      "pg_class ON oid = indexrelid WHERE relname ~ 'aggregate_id_idx'"), [["t", "t"]])
        first = len(self.shopper.outcomes)
        self.server.restart(signal.SIGINT)
        return range(first, self.shopper.buy())

    def check_ledger(self, restart):
        outcomes, states = self.shopper.outcomes, self.node.states("receipt")
        for number, outcome in enumerate(outcomes):
            count = states[f"receipt/{number}"][2]["n"] if f"receipt/{number}" in states else 0
            self.assertTrue(outcome == "ok" or number in restart, (number, outcome, restart))
            self.assertIn(count, {"ok": [1], "store_outcome_unknown": [0, 1]}.get(outcome, [0]), (number, outcome))
        self.assertEqual(self.node.state("shop/total"), {"sold": len(states)})
        rows = self.sql("SELECT 'receipt/' || aggregate_id FROM event_store WHERE aggregate_type = 'receipt'")
        self.assertEqual(sorted(name for name, in rows), sorted(states))
        self.assertEqual(self.sql("SELECT version FROM event_store WHERE aggregate_type = 'shop' ORDER BY 1"),
                         [[str(version + 1)] for version in range(len(states))])

    def check_dropped_month(self, month):
        """An older month stays, so nothing at the start of the index shows that events are missing."""
        self.until("the month is dropped", lambda: self.shell(DROP_MONTH, MONTH=month).returncode == 0)
        page = self.get("/events/hero/eve").json
        self.assertEqual(([each["version"] for each in page["events"]], page["gone"]), ([1, 2, 5, 6], 0))
        self.assertEqual(self.get("/state/hero/eve?atVersion=3").status, 410)
        for path in ("/events?type=hero", "/history?type=hero", "/history?eventType=named"):
            answer = self.get(path)
            self.assertEqual(set(re.findall(r"MARK\.eve\.\d+", answer.body.decode())),
                             {"MARK.eve.80", "MARK.eve.40", "MARK.eve.0"}, answer)
        self.erase("kim")
        self.wait_erased("kim")
        self.assertNotIn("kim", marks_in_tables(self.server, "postgres"))

    def play(self, layout):
        self.server = self.enterContext(Postgres())
        cluster = self.enterContext(Cluster(PROGRAM, regions=("eu-west",), start=False, GS_SQL_LAYOUT=layout,
                                            DATABASE_URL=self.server.url(), GS_QUEUE_TARGET="0"))
        self.node = cluster["eu-west"]
        self.shopper = Shopper(self.node)
        first, second = self.play_months()
        self.check_dropped_month(second)
        self.wait_indexed()
        self.node.stop()
        restart = self.disturb(layout, first)
        self.shopper.end()
        self.wait_erased("ada")
        self.wait_erased("bob")
        self.until("retention", lambda: self.get("/events/combat/a?limit=1").json.get("gone") == 3 * FIGHTS)
        self.wait_indexed()
        self.check_ledger(restart)
        self.assertEqual(self.node.state("combat/a"), {"hits": 3 * FIGHTS})
        self.assertEqual(self.sql("SELECT count(*) FROM event_store WHERE aggregate_type = 'combat'"), [["0"]])
        self.assertEqual({*marks_in_tables(self.server, "postgres"), *marks_in_files(self.node)}, {"eve"})
        self.node.stop()
        verified = cluster.run("verify", **self.node.environment())
        self.assertEqual(verified.returncode, 0, verified)

    def test_plain(self):
        self.play("plain")

    def test_compact(self):
        self.play("compact")


if __name__ == "__main__":
    unittest.main()
