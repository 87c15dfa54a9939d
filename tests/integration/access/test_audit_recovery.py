"""Every acknowledged write has exactly one audit entry after a crash, a locked table, an overflow and a takeover.

usage: test_audit_recovery.py GLOBALSTATE
"""
import collections
import contextlib
import sqlite3
import sys
import threading
import time
import unittest
from pathlib import Path

from support.builders import change, event, increment, transaction
from support.cluster import Cluster
from support.http_client import token
from support.players import succeed
from support.postgres import Postgres
from support.standbys import SHORT_LEASE, add_process
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
GAIN = increment("/gold", 1)
REASON = {"Audit-Reason": "refund"}


class OnSqlite(unittest.TestCase):
    def settings(self):
        return {}

    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=("eu-west",), **self.settings()))
        self.node = self.cluster["eu-west"]

    @contextlib.contextmanager
    def locked(self):
        with contextlib.closing(sqlite3.connect(Path(self.node.environment()["GS_DATA_DIR"], "audit.db"), 60)) as db:
            db.execute("BEGIN IMMEDIATE")
            yield

    def entries(self, query):
        found, cursor = [], ""
        while cursor is not None:
            page = succeed(self.node.call("GET", f"/audit?limit=1000&{query}{cursor}")).json
            found, cursor = found + page["entries"], page["next"] and "&cursor=" + page["next"]
        return found[::-1]

    def assert_once(self, kind, ids):
        """Waits for the entries of these aggregates, and returns them."""
        expected = collections.Counter(f"/state/{kind}/{id}" for id in ids)
        wait_for("the entries", lambda: len(self.entries(f"target=/state/{kind}/")) >= len(ids), every=0.3)
        entries = self.entries(f"target=/state/{kind}/")
        self.assertEqual(collections.Counter(entry["target"] for entry in entries), expected)
        return entries

    def test_a_crash_behind_a_lock(self):
        node = self.node
        node.write("wallet/stored", GAIN)
        self.assert_once("wallet", ["stored"])
        with self.locked():
            written = succeed(node.call("POST", "/events", event("wallet/lost", GAIN), bearer=token("support"))).json
            node.write("wallet/erased", GAIN, bearer=token("leaver"))
            succeed(node.call("POST", "/events", transaction(change("wallet/a", GAIN), change("wallet/b", GAIN))))
            node.kill()
        for _ in range(2):
            node.start()
            entries = self.assert_once("wallet", ["stored", "lost", "erased", "a", "b"])
            self.assertEqual(len(self.entries("kind=write")), 4)
            node.kill()
        self.assertEqual([entry["address"] for entry in entries], ["127.0.0.1"] + ["unknown"] * 4)
        self.assertEqual((entries[1]["subject"], entries[1]["requestId"], entries[1]["time"][:23]),
                         ("support", written["eventId"], written["timestamp"][:23]))
        node.start()
        succeed(node.call("POST", "/subjects/leaver/erase", {"hideActor": True}))
        self.assertEqual(self.entries("target=/state/wallet/erased")[0]["subject"], "(erased)")

    def test_crashes_among_concurrent_writes(self):
        acknowledged = []

        def write(name, headers):
            with contextlib.suppress(OSError, EOFError, AssertionError):
                for number in range(10 ** 6):
                    self.node.write(f"wallet/{name}-{number}", GAIN, headers=headers)
                    acknowledged.append(f"{name}-{number}")

        for life in range(3):
            goal = len(acknowledged) + 150
            writers = [threading.Thread(target=write, args=(f"{name}{life}", REASON if name == "why" else None))
                       for name in ("a", "b", "c", "why")]
            for writer in writers:
                writer.start()
            wait_for("writes", lambda: len(acknowledged) > goal and any(f"why{life}" in id for id in acknowledged))
            self.node.kill()
            for writer in writers:
                writer.join()
            self.node.start()
        written = [name.split("/")[-1] for name in self.node.states("wallet")]
        self.assertLessEqual(set(acknowledged), set(written))
        reasons = {entry["target"]: entry.get("reason") for entry in self.assert_once("wallet", written)}
        self.assertEqual({reasons["/state/wallet/" + id] for id in acknowledged if "why" in id}, {"refund"})

    def test_an_overflow_and_reasons_behind_a_lock(self):
        node, ids = self.node, []
        keyed = {**REASON, "Idempotency-Key": "k"}
        node.write("credit/first", GAIN, headers=REASON)
        with self.locked():
            self.assertEqual(node.patch("credit/a", GAIN, headers=keyed).json["code"], "store_outcome_unknown")
            self.assertEqual(node.patch("credit/b", GAIN, headers=REASON).json["code"], "store_unavailable")
            for batch in range(36):
                names = [f"{batch}-{number}" for number in range(250)]
                succeed(node.call("POST", "/events", transaction(*(change("wallet/" + id, GAIN) for id in names))))
                ids += names
        wait_for("the retry", lambda: node.patch("credit/a", GAIN, headers=keyed).status == 200, 60)
        self.assertEqual((node.state("credit/a"), node.call("GET", "/state/credit/b").status), ({"gold": 1}, 404))
        self.assertEqual({entry["address"] for entry in self.assert_once("wallet", ids)}, {"127.0.0.1", "unknown"})

    def test_an_administrative_request_is_stored_before_its_response(self):
        succeed(self.node.call("POST", "/subjects/cheater/ban", {"reason": "cheating"}))
        self.node.kill()
        self.node.start()
        self.assertEqual([entry["target"] for entry in self.entries("kind=admin")], ["/subjects/cheater/ban"])


class OnPostgres(OnSqlite):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres(max_connections=100))

    def settings(self):
        self.database = self.id().rsplit(".", 1)[1][:60]
        self.server.create(self.database)
        standby = {"GS_STANDBY": "on", "GS_LEASE": SHORT_LEASE, "GS_SQL_LAYOUT": "plain"}
        return {"DATABASE_URL": self.server.url(self.database), **(standby if "takeover" in self.id() else {})}

    def locked(self):
        return self.server.transaction("LOCK TABLE audit_log", self.database)

    def test_retention_keeps_events_until_they_have_entries(self):
        node = self.node
        node.write("old/a", GAIN)
        self.assert_once("old", ["a"])
        with self.locked():
            node.write("wallet/a", GAIN)
            node.kill()
            node.extra["GS_RETENTION"] = "*=1s"
            time.sleep(1)  # both events are due at the start
            node.start()
            wait_for("retention", lambda: node.call("GET", "/events/old/a").json.get("gone"), 90, every=0.3)
            self.assertEqual(len(succeed(node.call("GET", "/events/wallet/a")).json["events"]), 1)
        self.assert_once("wallet", ["a"])

    def test_a_takeover(self):
        standby = add_process(self.node, "b")
        standby.start(wait=False)
        self.node.write("wallet/stored", GAIN)
        self.assert_once("wallet", ["stored"])
        with self.locked():
            succeed(self.node.call("POST", "/events", event("wallet/lost", GAIN)))
            self.node.kill()
        standby.wait_ready()
        self.node = standby
        self.assert_once("wallet", ["stored", "lost"])


if __name__ == "__main__":
    unittest.main()
