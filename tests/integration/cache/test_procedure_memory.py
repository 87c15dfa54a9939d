"""A verification, a rebuild and a snapshot keep to GS_MEMORY_BYTES, although the states are twice as large.

usage: test_procedure_memory.py GLOBALSTATE
"""
import contextlib
import json
import os
import pathlib
import shutil
import sqlite3
import subprocess
import sys
import unittest
from typing import Any

from support.builders import increment
from support.cluster import Cluster, Node, wait_for

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
BUDGET, CACHE = 32 << 20, 1 << 20
PAGES, PAGE_BYTES = 1000, 60_000
MINIMAL = {"Prefer": "return=minimal"}


def text_of(number: int) -> str:
    return str(number).ljust(PAGE_BYTES, "x")


def store_of(node: Node) -> str:
    return os.path.join(node.directory, "data", "globalstate.db")


class ProcedureMemory(unittest.TestCase):
    cluster: Cluster
    eu: Node

    @classmethod
    def setUpClass(cls) -> None:
        """Each page changes again after all were created, so a replay needs all states at the same time."""
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=(EU, US), start=False, GS_BOOTSTRAP_EVENTS="1",
                                                    GS_MEMORY_BYTES=str(BUDGET), GS_L1_BYTES=str(CACHE),
                                                    GS_QUEUE_TARGET="0"))
        cls.eu = cls.cluster[EU]
        cls.eu.start_alone()
        for first in range(0, PAGES, 10):
            cls.write({f"{number}": {"op": "set", "path": "/text", "value": text_of(number)}
                       for number in range(first, first + 10)})
        for first in range(0, PAGES, 5):  # A request fails if loading its states takes two seconds.
            cls.write({f"{number}": increment("/reads") for number in range(first, first + 5)})
        for _ in range(6):  # A region with few events sends its log instead of a snapshot.
            cls.write({f"small-{number}": increment("/reads") for number in range(500)})

    @classmethod
    def write(cls, ops: dict[str, Any]) -> None:
        events = [{"aggregateType": "page", "aggregateId": name, "eventType": "edited", "ops": [op]}
                  for name, op in ops.items()]
        response = cls.eu.call("POST", "/events", {"events": events}, MINIMAL)
        assert response.status < 300, response.body

    def run_command(self, *arguments: str) -> Any:
        """The command cannot allocate more than its budget."""
        limit = BUDGET // 1024
        done = subprocess.run(["sh", "-c", f'ulimit -d {limit} && exec "$@"', "-", PROGRAM, *arguments, "--json"],
                              env=self.eu.environment(), capture_output=True)
        self.assertEqual(done.returncode, 0, done)
        return json.loads(done.stdout)

    def check_started(self, node: Node) -> None:
        status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
        self.assertLess(int(status.split("VmHWM:")[1].split()[0]) * 1024, 2 * BUDGET)
        for number in range(0, PAGES, 97):
            self.assertEqual(node.state(f"page/{number}"), {"text": text_of(number), "reads": 1})
        self.assertNotIn("damage_forgotten", node.log())

    def test_a_backup_compares_every_state(self) -> None:
        path = os.path.join(self.cluster.directory, "backup")
        self.addCleanup(shutil.rmtree, path, ignore_errors=True)
        self.run_command("backup", path)
        self.assertGreater(self.run_command("verify", "--store", f"sqlite:{path}/store.db")["keptStates"], PAGES - 100)

    def test_a_rebuild_stores_and_evicts_states(self) -> None:
        self.eu.stop()
        with contextlib.closing(sqlite3.connect(store_of(self.eu))) as database, database:
            database.execute("DELETE FROM checkpoints")
        self.eu.start()
        self.check_started(self.eu)

        def has_checkpoint() -> bool:
            with contextlib.closing(sqlite3.connect(f"file:{store_of(self.eu)}?mode=ro", uri=True)) as database:
                return bool(database.execute("SELECT count(*) FROM checkpoints").fetchone()[0])
        wait_for("the first checkpoint", has_checkpoint)
        self.eu.kill()
        self.eu.start()  # The checkpoint's manifest must match the states that the rebuild has stored.
        self.check_started(self.eu)

    def test_a_snapshot_is_not_held_in_memory(self) -> None:
        us = self.cluster[US]
        # The sender estimates a snapshot's size from its cache, which exceeds its limit until a replay is checkpointed.
        wait_for("the eviction", lambda: self.eu.metric("gs_aggregate_bytes") < 1.5 * CACHE, 60, every=0.2)
        us.start()
        wait_for("the snapshot", lambda: "snapshot_taken" in us.log() and us.ready(), 120)
        self.check_started(us)
        us.kill()
        us.start()  # The store has the summaries, so this start reads no state.
        self.check_started(us)
        us.stop()


if __name__ == "__main__":
    unittest.main()
