"""A data directory gives its idempotency keys only to a store that has their events, and loses none of them. It
also shows that a region has lost its DATABASE_URL.

usage: test_foreign_directory.py GLOBALSTATE [TEST...]

The class `Previous` begins with the previous release.
"""
import itertools
import pathlib
import sqlite3
import sys
import unittest
from contextlib import closing

from support.builders import increment
from support.cluster import REGIONS, Cluster, MixedNode
from support.postgres import Postgres
from support.releases import BY_VERSION, PREVIOUS
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
SECONDS = 60
NUMBERS = itertools.count()
EVENTS = [{"aggregateType": "player", "aggregateId": "bob", "eventType": "won", "ops": [increment("/wins")]}] * 500


class Case(unittest.TestCase):
    def begin(self, regions: int = 1, on_postgres: bool = False, program: pathlib.Path | None = None) -> None:
        """Starts `self.node` on the store `first`."""
        self.server = self.enterContext(Postgres()) if on_postgres else None
        self.cluster = self.enterContext(Cluster(PROGRAM, REGIONS[:regions], start=False, node_type=MixedNode,
                                                 GS_REQUESTS_IN_MEMORY="1000", GS_QUEUE_TARGET="0"))
        self.node = self.cluster[REGIONS[0]]
        self.node.program = program
        self.data = pathlib.Path(self.node.directory, "data")
        self.stores: set[str] = set()
        self.use("first")
        self.cluster.start()

    def use(self, store: str) -> None:
        if self.server and store not in self.stores:
            self.server.create(store)
        self.stores.add(store)
        self.store = store
        self.node.extra["DATABASE_URL"] = self.server.url(store) if self.server else f"sqlite:{self.data}/{store}.db"

    def switch(self, store: str) -> str:
        """Restarts the node with this program, and returns what it logs."""
        self.node.stop()
        self.node.program, logged = None, len(self.node.log())
        self.use(store)
        self.node.start()
        return str(self.node.log()[logged:])

    def copy_store(self, name: str) -> None:
        assert self.server
        self.node.stop()
        self.server.query(f"CREATE DATABASE {name} TEMPLATE {self.store}")
        self.stores.add(name)
        self.node.start()

    def query(self, sql: str) -> list[str]:
        if self.server:
            return [row[0] for row in self.server.query("SET search_path = global_state; " + sql, self.store)]
        with closing(sqlite3.connect(self.data / f"{self.store}.db", timeout=30)) as database:
            return [str(row[0]) for row in database.execute(sql)]

    def files(self) -> set[str]:
        return {path.name for path in self.data.glob("notes.requests/*-*")}

    def copies(self) -> set[str]:
        return set(self.query("SELECT name FROM idempotency_files")) if self.server else set()

    def fill(self) -> bool:
        response = self.node.call("POST", "/events", {"events": EVENTS}, {"Idempotency-Key": f"key-{next(NUMBERS)}"})
        self.assertEqual(response.status, 201, response)
        return True

    def buy(self) -> bool:
        """True if the purchase was a retry."""
        response = self.node.write("wallet/ada", increment("/gems", 100), headers={"Idempotency-Key": "receipt"})
        self.assertEqual(self.node.state("wallet/ada"), {"gems": 100})
        return bool(response.headers.get("idempotency-replayed"))

    def buy_and_evict(self) -> set[str]:
        """Makes a purchase whose key is then only in files. Returns the new files."""
        before = self.files()
        self.assertFalse(self.buy())
        wait_for("two files", lambda: self.fill() and len(self.files() - before) >= 2, SECONDS)
        self.node.stop()
        self.node.start()  # a recovery drops the keys that are in files
        oldest = "SELECT coalesce(min(first), 0) FROM kept_entries WHERE journal = 0"
        wait_for("a checkpoint without the key", lambda: self.fill() and int(self.query(oldest)[0]) > 1, SECONDS,
                 every=0.2)
        return self.files() - before

    def check_two_stores(self) -> None:
        first = self.buy_and_evict()
        self.assertIn("keys_set_aside", self.switch("trial"))
        self.assertEqual((self.files(), self.copies()), (set(), set()))
        trial = self.buy_and_evict()
        for store, own, foreign in (("first", first, trial), ("trial", trial, first)):
            self.assertNotIn("damage", self.switch(store))
            self.assertLessEqual(own, self.files())
            self.assertFalse(foreign & (self.files() | self.copies()))
            self.assertTrue(self.buy())
        self.assertNotIn("keys_", self.switch("trial"))

    def check_lost_url(self) -> None:
        database, store = self.node.extra["DATABASE_URL"], self.data / "globalstate.db"
        self.node.stop()
        for path in self.data.glob("globalstate.db*"):
            path.unlink()
        self.node.program, self.node.extra["DATABASE_URL"] = None, None
        for _ in range(2):
            self.assertRegex(self.node.start_refused(), f"DATABASE_URL.*PostgreSQL.*set it to sqlite:{store}")
        self.assertFalse(store.exists())
        for url in (database, f"sqlite:{store}"):
            self.node.extra["DATABASE_URL"] = url
            self.node.start()
            self.node.stop()
        self.node.extra["DATABASE_URL"] = None
        self.node.start_refused()


class Current(Case):
    def test_two_sqlite_stores(self) -> None:
        self.begin()
        self.check_two_stores()

    def test_two_databases(self) -> None:
        self.begin(on_postgres=True)
        self.check_two_stores()

    def test_a_database_that_went_back(self) -> None:
        self.begin(on_postgres=True)
        self.node.write("world/w", increment("/n"))
        self.copy_store("restored")
        lost = self.buy_and_evict()
        self.switch("restored")
        self.assertFalse(lost & self.copies())
        self.assertFalse(self.buy())

    def test_an_entry_without_its_event_hides_no_other(self) -> None:
        """Release 0.7 has left such files in databases."""
        self.begin(on_postgres=True)
        self.buy_and_evict()
        self.switch("trial")
        self.buy_and_evict()
        self.node.stop()
        rows = self.query("SHOW data_directory")[0] + "/rows"
        self.query(f"COPY idempotency_files TO '{rows}'")
        self.use("first")
        self.query(f"COPY idempotency_files FROM '{rows}'")
        self.node.start()
        self.assertTrue(self.buy())

    def test_an_emptied_store_regains_its_keys_with_a_snapshot(self) -> None:
        self.begin(regions=2)
        own = self.buy_and_evict()
        while len(self.files()) < 12:
            self.fill()
        self.cluster.wait_converged()
        self.switch("emptied")
        self.cluster.wait_converged()
        self.assertIn("snapshot_taken", self.node.log())
        self.assertLessEqual(own, self.files())
        self.assertTrue(self.buy())

    def test_files_that_the_store_does_not_list(self) -> None:
        """Releases up to 0.6 had no list."""
        self.begin()
        own = self.buy_and_evict()
        self.switch("trial")
        with closing(sqlite3.connect(self.data / "first.db")) as database, database:
            self.assertEqual(database.execute("DELETE FROM notes WHERE name = 'key-files'").rowcount, 1)
        self.switch("first")
        self.assertLessEqual(own, self.files())
        self.assertTrue(self.buy())

    def test_a_lost_database_url(self) -> None:
        self.begin()
        server = self.enterContext(Postgres())
        for url in (None, server.url(user="postgres:hunter2")):  # another SQLite store is no obstacle
            self.node.stop()
            self.node.extra["DATABASE_URL"] = url
            self.node.start()
        self.check_lost_url()
        self.assertEqual(self.node.files_with(b"hunter2"), [])


class Previous(Case):
    release = PREVIOUS

    def setUp(self) -> None:
        self.program = self.release.program(pathlib.Path(PROGRAM).resolve().parents[2])

    def test_two_sqlite_stores(self) -> None:
        self.begin(program=self.program)
        self.check_two_stores()

    def test_two_databases(self) -> None:
        self.begin(on_postgres=True, program=self.program)
        self.check_two_stores()

    def test_a_lost_database_url(self) -> None:
        self.begin(on_postgres=True, program=self.program)
        self.check_lost_url()


class Release07(Previous):
    release = BY_VERSION["0.7.0"]


if __name__ == "__main__":
    unittest.main()
