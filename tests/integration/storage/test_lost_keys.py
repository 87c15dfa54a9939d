"""Old idempotency keys survive with the store, and those that cannot be read never count as unused.

usage: test_lost_keys.py GLOBALSTATE
"""
import concurrent.futures
import itertools
import pathlib
import shutil
import sys
import unittest

from support.builders import increment
from support.cluster import Cluster, wait_for
from support.notes import database_of
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
SECONDS = 60
NUMBERS = itertools.count()
EVENTS = [{"aggregateType": "player", "aggregateId": "bob", "eventType": "won", "ops": [increment("/wins")]}] * 500


class LostKeys(unittest.TestCase):
    server = None

    def begin(self, **settings):
        """Makes a purchase whose key is then only in files."""
        cluster = Cluster(PROGRAM, regions=("eu-west",), GS_REQUESTS_IN_MEMORY="1000", GS_QUEUE_TARGET="0", **settings)
        self.addCleanup(cluster.close)
        self.node = cluster["eu-west"]
        self.data = pathlib.Path(self.node.directory, "data")
        self.assertEqual(self.buy().status, 200)
        wait_for("two files", lambda: self.fill() and len(self.files()) >= 2, SECONDS)
        self.node.stop()
        self.node.start()  # a recovery drops the keys that are in files
        wait_for("a checkpoint without the key", lambda: self.fill() and self.first_checkpointed_key() > 1, SECONDS,
                 every=0.2)

    def first_checkpointed_key(self):
        sql = "SELECT coalesce(min(first), 0) FROM kept_entries"
        if self.server:
            return int(self.server.query("SET search_path = global_state; " + sql, "eu")[0][0])
        with database_of(self.node) as database:
            return database.execute(sql).fetchone()[0]

    def fill(self):
        response = self.node.call("POST", "/events", {"events": EVENTS}, {"Idempotency-Key": f"key-{next(NUMBERS)}"})
        self.assertEqual(response.status, 201, response)
        return True

    def files(self):
        return sorted(self.data.glob("notes.requests/*-*"))

    def delete_files(self):
        """Returns their contents. A recovery may have stored a key in a second file, so all must go."""
        contents = {path: path.read_bytes() for path in self.files()}
        for path in contents:
            path.unlink()
        return contents

    def buy(self):
        return self.node.patch("wallet/ada", increment("/gems", 100), headers={"Idempotency-Key": "receipt"})

    def is_reported(self):
        return "keys_unreadable" in [problem["code"] for problem in self.node.call("GET", "/health").json["problems"]]

    def check_replayed(self):
        self.assertEqual(self.buy().headers.get("idempotency-replayed"), "true")
        self.assertEqual(self.node.state("wallet/ada"), {"gems": 100})
        wait_for("the end of the condition", lambda: not self.is_reported(), SECONDS)

    def check_rejected(self):
        response = self.buy()
        self.assertEqual((response.status, response.json.get("code")), (503, "store_unavailable"), response.headers)
        self.assertIn("not applied", response.json["detail"])
        wait_for("the condition", self.is_reported, SECONDS)

    def check_connections(self):
        """The documented 14 are for up to seven readers of history, two erasures, and five other jobs."""
        waiting = "SELECT 1 FROM pg_stat_activity WHERE application_name LIKE '%history%' AND wait_event_type = 'Lock'"
        with concurrent.futures.ThreadPoolExecutor(4) as pool, self.server.transaction("LOCK delta_log", "eu"):
            for _ in range(4):
                pool.submit(self.node.call, "GET", "/events/wallet/ada")
            wait_for("four readers", lambda: len(self.server.query(waiting)) >= 4, SECONDS)
        self.node.write("hero/cy", increment("/wins"))
        self.assertEqual(self.node.call("POST", "/state/hero/cy/erase", {"reason": "on request"}).status, 200)
        self.assertEqual(self.node.call("POST", "/subjects/player:cy/erase", {}).status, 200)
        wait_for("the erasure", lambda: self.node.call("GET", "/state/hero/cy/erase").json["status"] == "completed",
                 SECONDS)
        others = "SELECT 1 FROM pg_stat_activity WHERE usename = 'game' AND application_name !~ 'history|removal'"
        self.assertLessEqual(len(self.server.query(others)), 5)
        self.assertNotIn("too many connections", self.server.log())

    def test_sqlite(self):
        self.begin()
        contents = self.delete_files()
        self.check_rejected()
        self.node.write("player/cy", increment("/wins"))
        self.node.write("player/cy", increment("/wins"), headers={"Idempotency-Key": "new"})
        for path, data in contents.items():
            path.write_bytes(data)
        self.check_replayed()

        self.node.stop()
        shutil.rmtree(self.data / "notes.requests")
        shutil.rmtree(self.data / "notes.requests.index")
        self.node.start()
        self.assertIn("the keys and all states are rebuilt from the log", self.node.log())
        self.check_replayed()
        self.node.stop()
        self.node.start()
        self.assertEqual(self.node.log().count("the keys and all states are rebuilt from the log"), 1)

        self.node.stop()
        missing, damaged = self.files()[0], self.files()[-1]
        missing.unlink()
        damaged.write_bytes(damaged.read_bytes()[:-1])
        self.node.start()
        self.assertFalse(damaged.exists(), "one start repairs all files")
        self.check_replayed()

    def test_a_truncated_log(self):
        self.begin(GS_RETENTION="player=1s")
        past = "/state/player/bob?atVersion=1"
        wait_for("retention", lambda: self.fill() and self.node.call("GET", past).status == 410, SECONDS, every=1)
        self.node.stop()
        self.delete_files()
        self.node.start()
        self.check_rejected()
        self.node.stop()
        self.node.extra["GS_ACCEPT_LOST_KEYS"] = "on"
        self.node.start()
        self.assertIn("idempotency_lost", self.node.log())
        self.node.stop()
        del self.node.extra["GS_ACCEPT_LOST_KEYS"]
        self.node.start()
        self.assertEqual(self.buy().status, 200)
        self.assertEqual(self.node.state("wallet/ada"), {"gems": 200})
        self.assertFalse(self.is_reported())

    def test_postgresql(self):
        server = self.server = Postgres()
        self.addCleanup(server.close)
        server.query("CREATE ROLE game LOGIN PASSWORD 'x' CONNECTION LIMIT 14")
        server.query("CREATE DATABASE eu OWNER game")
        self.begin(DATABASE_URL=server.url("eu", user="game:x"))
        self.check_connections()
        row = f"global_state.idempotency_files WHERE name = '{self.files()[0].name}'"
        server.query("UPDATE " + row.replace("WHERE", "SET bytes = set_bit(bytes, 0, 0) WHERE"), "eu")
        wait_for("a repair", lambda: server.query(f"SELECT 1 FROM {row} AND get_bit(bytes, 0) = 1", "eu"), SECONDS)

        self.node.kill()
        shutil.rmtree(self.data)
        self.node.start()
        self.check_replayed()

        contents = self.delete_files()
        wait_for("a download", lambda: self.buy().status == 200, SECONDS)
        self.assertTrue(any(path.exists() and path.read_bytes() == data for path, data in contents.items()))
        self.check_replayed()
        self.assertNotIn("rebuilt from the log", self.node.log())


if __name__ == "__main__":
    unittest.main(verbosity=2)
