"""Exports and erasures that use the search index find what a scan finds, in released data on both stores.

usage: test_subject_index.py GLOBALSTATE
"""
import contextlib
import sqlite3
import sys
import unittest
from pathlib import Path
from typing import Any
from urllib.parse import quote

from released import Released
from support.cluster import Node
from support.players import player_id, succeed
from support.postgres import Postgres
from support.releases import BY_VERSION
from support.segments import log_contains
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
ADA = "pl_" + "1" * 32
SECRET, OTHER = "a text that must go", "a text of someone else"


def export(node: Node, subject: str) -> list[Any]:
    events: list[Any] = []
    cursor = "e1.0"
    while cursor.startswith("e"):
        page = succeed(node.call("GET", f"/subjects/{quote(subject, safe='')}/export?limit=7&cursor={cursor}")).json
        events += page["events"]
        cursor = page["next"]
    return events


def scan(node: Node) -> dict[str, list[Any]]:
    """The events of each subject, from the feed."""
    subjects: dict[str, list[Any]] = {}
    query = ""
    while (page := succeed(node.call("GET", "/events?limit=1000" + query)).json)["events"]:
        for event in page["events"]:
            subjects.setdefault(event["actor"], []).append(event)
            if str(owner := (event.get("metadata") or {}).get("player")).startswith("pl_"):
                subjects.setdefault("player:" + owner, []).append(event)
        query = "&since=" + page["next"]
    return subjects


def index_of(node: Node) -> Path:
    return Path(node.directory, "data", "finder.db")


class SubjectIndex(unittest.TestCase):
    def compare(self, node: Node) -> None:
        subjects = scan(node)
        self.assertLessEqual({"tester", "player:" + ADA}, set(subjects))
        for subject, events in subjects.items():
            if subject:
                expected = [event["eventId"] for event in events]
                found = [event["eventId"] for event in export(node, subject)]  # it may have written since the scan
                self.assertEqual([each for each in found if each in expected], expected, subject)

    def check_audit_of_player(self, node: Node, server: Postgres) -> None:
        """The player's id finds both entries that precede the upgrade. The name is kept only as long as an entry."""
        for count in (2, 1, 0):
            entries = succeed(node.call("GET", "/audit?subject=player:" + player_id("zoë"))).json["entries"]
            self.assertEqual([entry["subject"] for entry in entries], ["player:zoë"] * count)
            names = server.query("SELECT subject FROM global_state.audit_players WHERE subject ~ 'zoë'", node.region)
            self.assertEqual(len(names), min(count, 1))
            server.query("DELETE FROM global_state.audit_log WHERE number = "
                         "(SELECT min(number) FROM global_state.audit_log WHERE subject = 'player:zoë')", node.region)

    def test_released_data(self) -> None:
        server = self.enterContext(Postgres())
        cluster = self.enterContext(Released(PROGRAM, server, BY_VERSION["0.5.0"].commit, start=False))
        server.query("INSERT INTO global_state.audit_log (time, last, kind, subject, address, action, target, status, "
                     "code, request_id, count) SELECT now(), now(), 'write', 'player:zoë', '', '', '', 200, '', '', 1 "
                     "FROM generate_series(1, 2)", "us-east")
        cluster.start()
        cluster.wait_linked()
        self.check_audit_of_player(cluster["us-east"], server)
        for node in cluster:
            for metadata in ({"player": ADA}, {}):
                event = {"aggregateType": "note", "aggregateId": "n", "eventType": "said", "metadata": metadata,
                         "data": {"text": SECRET if metadata else OTHER}}
                succeed(node.call("POST", "/events", event))
        cluster.wait_converged()
        for node in cluster:
            self.compare(node)
            self.assertEqual([name for name in node.files_with(b"tester") + node.files_with(ADA.encode())
                              if "finder.db" in name], [])
        # An earlier release has replaced the index with its own, which claims the whole log and has no subjects.
        eu, us = cluster
        eu.stop()
        with contextlib.closing(sqlite3.connect(index_of(eu))) as index:
            index.executescript("DELETE FROM sightings; DELETE FROM recent; PRAGMA user_version = 4")
        eu.start()
        cluster.wait_converged()
        self.compare(eu)
        # A scan would now fail, so the following requests must skip other subjects' records.
        eu.write("note/last", {"op": "set", "path": "/n", "value": 1})
        self.assertEqual(len(export(eu, "player:" + ADA)), 2)
        with contextlib.closing(sqlite3.connect(index_of(eu).with_name("globalstate.db"), 30)) as store, store:
            damage = "UPDATE delta_log SET record = zeroblob(length(record)) WHERE instr(record, ?)"
            self.assertEqual(store.execute(damage, (OTHER.encode(),)).rowcount, 2)
        self.assertEqual(len(export(eu, "player:" + ADA)), 2)
        report = succeed(eu.call("POST", f"/subjects/player:{ADA}/erase", {})).json
        self.assertEqual((report["events"], report["erased"], report["next"]), (2, 2, None))
        self.assertEqual(eu.files_with(SECRET.encode()), [])
        wait_for("the removal", lambda: not log_contains(cluster.server, us.region, SECRET), 60)


if __name__ == "__main__":
    unittest.main()
