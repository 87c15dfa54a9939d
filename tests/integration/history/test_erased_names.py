"""The erasure of a subject leaves its name and address only in the signed log, in every region.

usage: test_erased_names.py GLOBALSTATE [CASE…]
"""
import contextlib
import sqlite3
import subprocess
import sys
import time
import unittest
from collections import Counter
from pathlib import Path
from urllib.parse import quote

from support.builders import op
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import token
from support.players import player, player_id, put_schema, succeed
from support.postgres import Postgres, binaries

PROGRAM = sys.argv.pop(1)
ADA, HIDDEN = "player:auth0|Lovelace", "(erased)"
SHARED = "198.51.100.9"
# In a pack of the SQLite audit log, a text lacks the beginning that it shares with the previous one.
MARKS = ("Lovelace", "Moderator", "203.0.113.77", "db8::77")
LOG = ("delta_log", "log_segments")


class Names:
    """`us` has the layout under test, and `eu` receives the erasures."""
    layout = None

    def setUp(self):
        self.network = Network()
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=REGIONS[:2], network=self.network, start=False,
                                                 GS_TRUSTED_PROXIES="127.0.0.1"))
        self.eu, self.us = self.cluster
        self.data = Path(self.us.directory, "data")
        if self.layout:
            self.server = Postgres()
            self.addCleanup(self.server.close)
            self.addCleanup(self.cluster.close)
            self.us.extra.update(DATABASE_URL=self.server.create("us"), GS_SQL_LAYOUT=self.layout)
        self.cluster.start()
        self.cluster.wait_linked()
        put_schema(self.eu, "room", {"access": {"read": ["*"], "write": {"": {"who": ["*"], "ops": ["increment"]}}}})
        self.us.write("room/a", op("increment", "/n", by=1))
        self.cluster.wait_converged()

    def sql(self, text):
        return self.server.query("SET search_path = global_state; " + text, "us")

    def act(self, subject, address, node=None, writes=True):
        bearer = player(subject.removeprefix("player:")) if subject.startswith("player:") else token(subject)
        node, headers = node or self.us, {"X-Forwarded-For": address}
        succeed(node.call("GET", "/state/room/a", None, headers, bearer))
        if writes:
            node.write("room/a", op("increment", "/n", by=1), headers=headers, bearer=bearer)

    def play(self):
        for address in ("203.0.113.77", "2001:db8::77", SHARED):
            self.act(ADA, address)
            self.act("player:bob", SHARED)
            self.act("Moderator", address)
        self.act("Moderator-reader", "203.0.113.77", writes=False)
        succeed(self.us.call("GET", f"/subjects/{quote(ADA)}/export"))
        succeed(self.us.call("GET", "/subjects/player:bob/export"))
        self.cluster.wait_converged()
        time.sleep(0.01)  # An erasure covers what has an earlier time.

    def erase(self, *subjects):
        for subject in subjects:
            succeed(self.eu.call("POST", f"/subjects/{quote(subject)}/erase", {}))

    def await_completion(self, *subjects):
        for subject in subjects:
            wait_for(self.us.log, lambda subject=subject: self.us.call(
                "GET", f"/subjects/{quote(subject)}/erase").json["status"] == "completed", 60)

    def audit(self, query=""):
        entries, before = [], ""
        while before is not None:
            page = succeed(self.us.call("GET", f"/audit?limit=3&{query}{before and f'&cursor={before}'}")).json
            entries, before = entries + page["entries"], page["next"]
        return entries

    def leaks(self, folder):
        """The marks in the audit files and indexes of a data directory, or in the tables beside the log."""
        if not self.layout:
            content = b"".join(path.read_bytes() for name in ("audit.db*", "finder.db*") for path in folder.rglob(name))
            return {mark for mark in MARKS if mark.encode() in content}
        tables = self.sql("SELECT relname FROM pg_class "
                          "WHERE relnamespace = 'global_state'::regnamespace AND relkind = 'r'")
        rows = str(self.sql(" UNION ALL ".join(f"SELECT t::text FROM {name} t" for name, in tables if name not in LOG)))
        return {mark for mark in MARKS if mark in rows or mark.encode().hex() in rows}

    def backup_leaks(self):
        folder = Path(self.cluster.directory, "backup")
        done = self.cluster.run("backup", str(folder), "--data-dir", str(self.data), "--trust-file",
                                self.cluster.trust_file, "--store",
                                self.us.extra.get("DATABASE_URL", f"sqlite:{self.data}/globalstate.db"))
        self.assertEqual(done.returncode, 0, done.stderr)
        if not self.layout:
            self.assertTrue(list(folder.rglob("audit.db")))
            return self.leaks(folder)
        dump, = (path for path in folder.rglob("*") if path.is_file() and path.read_bytes().startswith(b"PGDMP"))
        text = subprocess.run([Path(binaries(), "pg_restore"), "-f-", dump], check=True, capture_output=True).stdout
        self.assertIn(b"player:bob", text)
        return {mark for mark in MARKS if mark.encode() in text}  # the log is in hexadecimal

    def actors(self):
        wait_for("the rows", lambda: self.sql("SELECT position = (SELECT max(position) FROM delta_log) FROM projection")
                 == [["t"]])
        return Counter(actor for actor, in self.sql("SELECT actor FROM event_store WHERE aggregate_type = 'room'"))

    def test_names_and_addresses_are_gone(self):
        subjects = ("player:" + player_id("auth0|Lovelace"), "Moderator", "Moderator-reader")
        self.play()
        before = self.audit("target=/subjects/"), self.audit("subject=player:bob"), self.audit("kind=read")
        self.assertEqual(self.leaks(self.data), set(MARKS))
        self.assertEqual(self.us.call("GET", "/subjects/Moderator/erase").status, 404)
        self.erase(*subjects)
        self.await_completion(*subjects)
        after = self.audit("target=/subjects/")  # it stores the entries of those requests, which have the names
        self.assertEqual(self.leaks(self.data), set())
        self.assertEqual(self.backup_leaks(), set())
        self.assertEqual([(entry["number"], entry["target"]) for entry in after[-2:]],
                         [(before[0][0]["number"], "/subjects/player:bob/export"),
                          (before[0][1]["number"], f"/subjects/{HIDDEN}/export")])
        self.assertEqual(self.audit("subject=player:bob"), before[1])
        self.assertEqual({entry["address"] for entry in before[1]}, {SHARED})
        self.assertEqual(sum(entry["count"] for entry in self.audit("kind=read") if entry["subject"] == HIDDEN), 7)
        if self.layout:
            expected = {"tester": 1, "player:bob": 3, HIDDEN: 6}
            self.assertEqual(self.actors(), expected)
            self.us.kill()
            self.sql("TRUNCATE event_versions, aggregates, origins; UPDATE projection SET position = 0; "
                     f"TRUNCATE {self.sql('SELECT event_table()')[0][0]}")
            self.us.start()
            self.assertEqual(self.actors(), expected)

    def test_later_writes_stay_and_late_ones_go(self):
        """The region records earlier and later writes together, because it receives the erasure after both."""
        self.network.cut_all()
        self.act(ADA, "203.0.113.77")
        self.act(ADA, "2001:db8::77", self.eu)
        time.sleep(0.01)
        self.erase(ADA)
        time.sleep(0.01)
        self.act(ADA, SHARED)
        self.network.heal()
        self.await_completion(ADA)
        self.act(ADA, SHARED)
        self.cluster.wait_converged()
        later = self.audit("kind=write&subject=player:" + player_id("auth0|Lovelace"))
        self.assertEqual([(entry["subject"], entry["address"]) for entry in later], [(ADA, SHARED)] * 2)
        self.assertEqual(self.leaks(self.data), {"Lovelace"})
        if self.layout:
            self.assertEqual(self.actors(), {"tester": 1, HIDDEN: 2, ADA: 2})
            self.assertEqual(self.sql("SELECT subject, address FROM audit_log WHERE kind = 'write' AND count > 0 "
                                      "AND subject <> 'tester' ORDER BY number"), [[HIDDEN, ""]] + [[ADA, SHARED]] * 2)


class Sqlite(Names, unittest.TestCase):
    def test_a_damaged_copy_keeps_only_its_readable_entries(self):
        self.play()
        self.audit()
        self.assertEqual(self.us.stop(), 0)
        with contextlib.closing(sqlite3.connect(self.data / "audit.db")) as audit:
            (page,), = audit.execute("SELECT rootpage FROM sqlite_schema WHERE name = 'audit_packs'")
        content = bytearray((self.data / "audit.db").read_bytes())
        content[(page - 1) * 4096] = 0xff
        (self.data / f"audit.db.damaged-{int(time.time() * 1000)}").write_bytes(content)
        (self.data / f"audit.db.damaged-{int(time.time() * 1000) + 1}").write_bytes(b"no header" + content[9:])
        self.us.start()
        self.erase(ADA, "Moderator", "Moderator-reader")
        self.await_completion(ADA, "Moderator", "Moderator-reader")
        self.assertEqual(self.leaks(self.data), set())
        copy = sorted(self.data.glob("audit.db.damaged-*"))[0]
        with contextlib.closing(sqlite3.connect(copy)) as audit:
            self.assertLessEqual({("player:bob", SHARED), (HIDDEN, "")},
                                 set(audit.execute("SELECT subject, address FROM audit_log")))

    def test_a_reader_delays_the_completion_and_a_crash_does_not_lose_it(self):
        self.play()
        self.audit()
        with contextlib.closing(sqlite3.connect(f"file:{self.data}/audit.db?mode=ro", uri=True)) as reader:
            reader.execute("BEGIN")
            reader.execute("SELECT * FROM audit_log").fetchall()
            report = succeed(self.us.call("POST", f"/subjects/{quote(ADA)}/erase", {"hideActor": True})).json
            self.assertEqual(self.us.call("GET", f"/subjects/{quote(ADA)}/erase").json["status"], "running")
            self.us.kill()
        self.us.start()
        while report["next"] is not None:
            report = succeed(self.us.call("POST", f"/subjects/{quote(ADA)}/erase", {"cursor": report["next"]})).json
            self.assertFalse(report["actorHidden"])
        self.assertNotIn("Lovelace", self.leaks(self.data))


class Plain(Names, unittest.TestCase):
    layout = "plain"


class Compact(Names, unittest.TestCase):
    layout = "compact"


if __name__ == "__main__":
    unittest.main()
