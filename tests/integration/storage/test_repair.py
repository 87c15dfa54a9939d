"""Regions repair damaged derived state from their log or from a peer, and lose no acknowledged write.

usage: test_repair.py GLOBALSTATE
"""
import contextlib
import hashlib
import os
import re
import sqlite3
import struct
import subprocess
import sys
import unittest

from support.cluster import Cluster, assert_equal_digests, wait_for
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
GAIN = {"op": "increment", "path": "/gold", "by": 1}
LOSE_ADA = "DELETE FROM aggregate_states WHERE id = 'ada'"
LOSE_INDEX_ROW = "DELETE FROM aggregates WHERE id = 'ada'"
ADA_3 = "version = 3 AND aggregate = (SELECT number FROM aggregates WHERE id = 'ada')"
SQLITE_INDEX_DAMAGES = (
    LOSE_INDEX_ROW, "DELETE FROM aggregate_events WHERE " + ADA_3, "DELETE FROM origins",
    "UPDATE aggregates SET version = 3 WHERE id = 'ada'", "UPDATE aggregate_events SET clock = 1 WHERE " + ADA_3,
    f"DELETE FROM event_versions WHERE position = (SELECT position FROM aggregate_events WHERE {ADA_3})",
    # a list of one entry begins with its version, and ends with a sequence number
    *(f"UPDATE event_versions SET list = CAST({list} AS BLOB) "
      f"WHERE position = (SELECT position FROM aggregate_events WHERE {ADA_3})"
      for list in ("x'02' || substr(list, 2)", "substr(list, 1, length(list) - 1) || x'01'")))
MANIFEST_BYTES = 42
SNAPSHOT = re.compile("snapshot_taken|the log was retained")


def get(node, path):
    with contextlib.suppress(OSError, EOFError):
        return node.call("GET", path).json
    return {}


def problems(node):
    return {problem["code"] for problem in get(node, "/health").get("problems", [])}


def gain(node, name, key):
    response = node.patch("player/" + name, GAIN, headers={"Idempotency-Key": f"{name}-{key}"})
    assert response.status in (200, 201), response


def row_hash(person, head, body):
    return hashlib.blake2b(head + b"\0" + body, digest_size=16, person=person).digest()


class Repair(unittest.TestCase):
    def begin(self, on_postgres=False, truncated=False, regions=(EU, US), **settings):
        """ada and bob have 2 gold, and are not in the memory of eu-west. The table `earlier` has ada with 1 gold."""
        self.server = None
        if on_postgres:
            self.server = Postgres()
            self.addCleanup(self.server.close)
        retention = "*=1s" if truncated else None
        self.cluster = Cluster(PROGRAM, regions=regions, start=False, GS_RETENTION=retention)
        self.addCleanup(self.cluster.close)
        self.eu, self.us = self.cluster[EU], self.cluster.nodes.get(US)
        self.data = os.path.join(self.eu.directory, "data")
        self.url = self.server.create(EU) if on_postgres else f"sqlite:{self.data}/globalstate.db"
        self.eu.extra.update(settings, DATABASE_URL=self.url)
        self.cluster.start()
        self.cluster.wait_linked()
        for key in (1, 2):
            gain(self.eu, "ada", key)
            gain(self.eu, "bob", key)
            last = self.checkpoint()
            self.sql("CREATE TABLE IF NOT EXISTS earlier AS SELECT * FROM aggregate_states WHERE id = 'ada'")
        if truncated and self.us:
            self.cluster.wait_converged()
            gain(self.us, "eve", 1)  # acknowledges the events of eu-west
        if truncated:
            wait_for("the truncation", lambda: not self.sql(f"SELECT 1 FROM delta_log WHERE position <= {last}"), 60)
        self.restart()

    def restart(self):
        self.eu.stop()
        with contextlib.suppress(FileNotFoundError):
            os.remove(self.data + "/notes/warm.note")
        self.eu.start()

    def checkpoint(self):
        """A start checkpoints what it has replayed."""
        last = self.sql("SELECT max(position) FROM delta_log")[0][0]
        self.restart()
        wait_for("the checkpoint", lambda: self.sql(f"SELECT 1 FROM checkpoints WHERE low >= {last}"), 90)
        return last

    def sql(self, text):
        if self.server:
            return self.server.query("SET search_path = global_state; " + text, EU)
        with contextlib.closing(sqlite3.connect(self.data + "/globalstate.db", timeout=30)) as database, database:
            return [database.execute(statement).fetchall() for statement in text.split(";")][-1]

    def read_bytes(self, column, table):
        expression = f"encode({column}, 'hex')" if self.server else f"hex({column})"
        return bytes.fromhex(self.sql(f"SELECT {expression} FROM {table}")[0][0])

    def literal(self, value):
        return f"decode('{value.hex()}', 'hex')" if self.server else f"x'{value.hex()}'"

    def remove_manifest(self):
        """Leaves the checkpoint as release 0.3 wrote it."""
        core = self.read_bytes("core", "checkpoints")
        core = core[MANIFEST_BYTES:] if core[0] == 0xc4 else core
        head = struct.pack(">QQ", *map(int, self.sql("SELECT low, position FROM checkpoints")[0]))
        digest = row_hash(b"gs-keep-core-v1", head, core)
        self.sql(f"UPDATE checkpoints SET core = {self.literal(core)}, hash = {self.literal(digest)}")

    def forge_ada(self):
        """Gives ada her earlier state under a valid hash, which no check of the row can detect."""
        state, where = self.read_bytes("state", "earlier"), "WHERE id = 'ada' AND version = 2"
        numbers = map(int, self.sql(f"SELECT version, position, updated FROM aggregate_states {where}")[0])
        digest = row_hash(b"gs-state-row-v1", b"player/ada\0" + struct.pack(">QQQ", *numbers), state)
        self.sql(f"UPDATE aggregate_states SET state = {self.literal(state)}, hash = {self.literal(digest)} {where}")

    def wait_problem(self, node, code):
        wait_for(lambda: f"{code}: {node.log()[-2000:]}", lambda: code in problems(node), 60)

    def wait_gold(self, **gold):
        def seen():
            return [{name: get(node, "/state/player/" + name).get("state", {}).get("gold") for name in gold}
                    for node in self.cluster]
        wait_for(lambda: f"{gold}, not {seen()}: {self.eu.log()[-3000:]}",
                 lambda: all(each == gold for each in seen()), 60)
        wait_for(lambda: f"no problems: {[problems(node) for node in self.cluster]}",
                 lambda: all(node.ready() and not problems(node) - {"disk_low"} for node in self.cluster), 60)

    def assert_repaired(self, ada, bob):
        """The region has all writes, recognizes a retry, and replicates a new write."""
        self.wait_gold(ada=ada, bob=bob)
        gain(self.eu, "ada", 1)
        gain(self.eu, "ada", "last")
        self.wait_gold(ada=ada + 1, bob=bob)
        assert_equal_digests(*self.cluster)

    def test_rows_are_damaged_while_the_node_runs(self):
        self.begin()
        self.sql("DELETE FROM aggregate_states WHERE type = 'player'; "
                 "INSERT INTO aggregate_states SELECT * FROM earlier")
        gain(self.eu, "ada", 3)
        gain(self.us, "bob", 3)
        self.assert_repaired(ada=3, bob=3)
        self.assertEqual(self.eu.log().count("was missing and has been rebuilt"), 2)

    def test_the_history_index_has_lost_the_aggregate_too(self):
        self.begin(on_postgres=True)
        wait_for("the index", lambda: self.sql("SELECT 1 FROM aggregates WHERE id = 'ada' AND version = 2"))
        self.sql("DELETE FROM event_data; UPDATE aggregate_states SET state = 'x' WHERE id = 'ada'")
        self.assert_repaired(ada=2, bob=2)
        self.assertEqual(self.eu.log().count("the checkpoint is damaged; recovering"), 1)

    def check_older_rows(self, **options):
        """bob's damaged row lies beyond the first page of the sweep, and ada's older row is intact."""
        self.begin(regions=(EU,), **options)
        for number in range(300):
            gain(self.eu, f"b{number}", 1)
        self.checkpoint()
        self.eu.stop()
        self.sql("INSERT INTO aggregate_states SELECT * FROM earlier; UPDATE earlier SET id = 'bob'; "
                 "INSERT INTO aggregate_states SELECT * FROM earlier")
        self.assertIn("player/bob at version 1: its hash does not match", self.verify())
        self.eu.start()
        wait_for("the sweep", lambda: "has been deleted" in self.eu.log(), 60)
        self.assertEqual(self.eu.call("GET", "/state/player/bob?atVersion=1").json["state"], {"gold": 1})
        self.eu.stop()
        rows = self.sql("SELECT id || version FROM aggregate_states WHERE id IN ('ada', 'bob') ORDER BY 1")
        self.assertEqual([row[0] for row in rows], ["ada1", "ada2", "bob2"])
        self.assertIn("all is well", self.verify())

    def verify(self):
        command = [PROGRAM, "verify", "--store", self.url]
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout

    def test_damaged_older_row(self):
        self.check_older_rows()

    def test_damaged_older_row_on_postgres(self):
        self.check_older_rows(on_postgres=True)

    def check_without_manifest(self, **options):
        self.begin(regions=(EU,), **options)
        outdated = LOSE_ADA + "; INSERT INTO aggregate_states SELECT * FROM earlier"
        for discarded, damage in enumerate(("SELECT 1", LOSE_ADA, outdated)):
            self.checkpoint()
            self.eu.stop()
            self.remove_manifest()
            self.sql(damage)
            if not discarded:  # a scan of the log would stumble over this
                self.sql("UPDATE delta_log SET first_seq = first_seq + 1000 WHERE position = 1")
            self.eu.start()
            self.assertEqual(self.eu.state("player/ada"), {"gold": 2})
            self.assertEqual(self.eu.log().count("the checkpoint was discarded"), discarded)
            self.sql("UPDATE delta_log SET first_seq = 1 WHERE position = 1")

    def test_checkpoint_without_manifest(self):
        self.check_without_manifest()

    def test_checkpoint_without_manifest_on_postgres(self):
        self.check_without_manifest(on_postgres=True)

    def check_truncated(self, damage, **options):
        self.begin(truncated=True, **options)
        self.us.stop()
        self.us.start()
        wait_for("the truncation in us-east, whose whole log would otherwise be copied",
                 lambda: self.eu.write("crowd/all", GAIN) and
                 self.us.call("GET", "/state/player/ada?atVersion=1").status == 410, 60, every=0.2)
        self.eu.extra["GS_RETENTION"] = self.us.extra["GS_RETENTION"] = "*=30d"
        self.us.stop()
        self.restart()
        self.assertEqual(self.eu.call("PUT", "/subscriptions/all", {"types": ["player"], "storedIn": 1}).status, 201)
        gain(self.eu, "bob", 3)  # only the damaged store has this write
        self.eu.stop()
        self.us.start()
        gain(self.us, "cy", 1)  # and it lacks this one
        self.us.stop()
        self.sql(damage)
        self.eu.start(wait=False)
        self.wait_problem(self.eu, "state_lost")
        self.assertFalse(self.eu.ready())
        self.assertEqual(self.eu.patch("player/ada", GAIN).status, 503)
        self.us.start(wait=False)
        self.assert_repaired(ada=2, bob=3)
        events = self.eu.call("POST", "/subscriptions/all/take", {"limit": 10}).json["events"]
        self.assertEqual([event["aggregateId"] for event in events], ["bob", "cy", "ada"], self.eu.log())
        self.assertEqual(get(self.eu, "/events/player/bob")["events"][-1]["version"], 3)
        self.assertEqual(self.eu.log().count("the log was retained"), 1)
        self.eu.stop()
        self.assertIn("all is well", self.verify())

    def test_truncated_log_and_lost_state(self):
        self.check_truncated(LOSE_ADA)

    def test_a_log_that_no_snapshot_can_repair_is_emptied_once_a_peer_has_it(self):
        """us-east has its whole log, so it sends that instead of a snapshot."""
        self.begin(truncated=True)
        self.us.stop()
        gain(self.eu, "bob", 3)  # only the damaged store has this write
        self.eu.stop()
        self.sql(LOSE_ADA)
        self.eu.start(wait=False)
        self.wait_problem(self.eu, "state_lost")
        self.us.start(wait=False)
        self.assert_repaired(ada=2, bob=3)
        self.assertEqual(self.eu.log().count("the local log was emptied"), 1, self.eu.log())

    def test_truncated_log_and_lost_idempotency_keys(self):
        self.check_truncated("DELETE FROM kept_entries", on_postgres=True)

    def check_index(self, damages, **options):
        """A read of the past is right or fails, and the node then rebuilds the index."""
        self.begin(regions=(EU,), **options)
        self.eu.extra["GS_RETENTION"] = "*=30d"
        self.restart()
        for key in (3, 4):
            gain(self.eu, "ada", key)
            gain(self.eu, "cy", key)  # the oldest state of cy has only retained events
        self.checkpoint()
        paths = ("/events/player/ada", "/state/player/ada?atVersion=3", "/events/player/cy")

        def past():
            return [get(self.eu, path) for path in paths]

        def is_rebuilt():
            found = past()
            for each, right in zip(found, expected):
                self.assertTrue(each == right or each.get("status", 500) >= 500 and "events" not in each, each)
            return found == expected

        expected = past()
        for number, damage in enumerate(damages, 1):
            self.eu.stop()
            self.sql(damage)
            self.eu.start()
            wait_for(lambda: f"{damage}: {past()} {self.eu.log()[-2000:]}", is_rebuilt, 60)
            self.assertEqual(self.eu.log().count("is being rebuilt from the log"), number, damage)
        self.wait_gold(ada=4, cy=2)
        self.eu.stop()
        self.assertIn("all is well", self.verify())

    def test_a_damaged_history_index(self):
        self.check_index(SQLITE_INDEX_DAMAGES)

    def test_a_damaged_history_index_of_a_truncated_log(self):
        first_of_cy = "version = 1 AND aggregate = (SELECT number FROM aggregates WHERE id = 'cy')"
        self.check_index((*SQLITE_INDEX_DAMAGES[:3], SQLITE_INDEX_DAMAGES[6],
                          "DELETE FROM aggregate_events WHERE " + first_of_cy), truncated=True)

    def test_a_damaged_history_index_on_postgres(self):
        self.check_index((LOSE_INDEX_ROW, "DELETE FROM event_rows WHERE aggregate_id = 'ada' AND version = 3"),
                         on_postgres=True, truncated=True, GS_SQL_LAYOUT="plain")

    def test_a_single_region_reports_lost_idempotency_keys(self):
        self.begin(truncated=True, regions=(EU,))
        self.eu.stop()
        self.sql("DELETE FROM kept_entries")
        self.eu.start(wait=False)
        self.assertNotEqual(self.eu.wait(), 0)
        self.assertRegex(self.eu.log(), "idempotency_lost.*GS_ACCEPT_LOST_KEYS=on")
        self.eu.extra["GS_ACCEPT_LOST_KEYS"] = "on"
        self.eu.start()
        self.assertRegex(self.eu.log(), "idempotency_lost.*is applied again")
        self.wait_gold(ada=2, bob=2)
        gain(self.eu, "ada", 3)
        self.checkpoint()
        del self.eu.extra["GS_ACCEPT_LOST_KEYS"]
        self.restart()
        gain(self.eu, "ada", 3)
        self.wait_gold(ada=3, bob=2)

    def check_dormant_damage(self, **options):
        """No request names ada until she is repaired."""
        self.begin(truncated=True, **options)
        self.us.stop()
        self.us.start()  # It checkpoints and then truncates, so that its log cannot replace the snapshot.
        with contextlib.closing(sqlite3.connect(self.us.directory + "/data/globalstate.db", timeout=30)) as database:
            wait_for("the peer's truncation",
                     lambda: not database.execute("SELECT 1 FROM delta_log WHERE position <= 4").fetchall(), 60)
        self.us.stop()
        self.eu.stop()
        pieces = b"\xc1x"  # with PostgreSQL, a start reads the states that are short and whole
        self.sql(f"UPDATE aggregate_states SET state = {self.literal(pieces)} WHERE id = 'ada'")
        self.eu.start()
        self.wait_problem(self.eu, "state_lost")
        gain(self.eu, "bob", 3)
        self.us.start(wait=False)
        wait_for("the snapshot", lambda: SNAPSHOT.search(self.eu.log()), 60)
        self.assert_repaired(ada=2, bob=3)

    def test_truncated_log_and_a_damaged_dormant_state(self):
        self.check_dormant_damage()

    def test_truncated_log_and_a_damaged_dormant_state_on_postgres(self):
        self.check_dormant_damage(on_postgres=True)

    def test_a_dormant_state_is_rebuilt_before_the_log_is_truncated(self):
        self.begin(regions=(EU,))
        self.eu.stop()
        self.sql("UPDATE aggregate_states SET state = x'00' WHERE id = 'ada'")
        last = self.sql("SELECT max(position) FROM delta_log")[0][0]
        self.eu.extra["GS_RETENTION"] = "*=1s"
        self.eu.start()
        gain(self.eu, "bob", 3)
        wait_for("the verification", lambda: "states_verified" in self.eu.log())
        self.assertIn("player/ada was damaged and has been rebuilt", self.eu.log())
        self.checkpoint()
        wait_for("the truncation", lambda: not self.sql(f"SELECT 1 FROM delta_log WHERE position <= {last}"), 60)
        self.restart()
        self.wait_gold(ada=2, bob=3)

    def test_truncated_log_and_a_state_lost_while_the_node_runs(self):
        self.begin(truncated=True)
        self.us.stop()
        self.sql(LOSE_ADA)
        self.assertGreaterEqual(self.eu.patch("player/ada", GAIN).status, 500)
        self.wait_problem(self.eu, "state_lost")
        gain(self.eu, "bob", 3)
        self.us.start(wait=False)
        self.assert_repaired(ada=2, bob=3)

    def test_periodic_comparison_repairs_and_releases_a_peers_write(self):
        self.begin()
        self.cluster.wait_converged()
        self.forge_ada()
        self.restart()
        self.us.write("player/ada", {"op": "unset", "path": "/gold"}, GAIN)
        self.wait_problem(self.eu, "held")
        self.eu.extra["GS_VERIFY_INTERVAL"] = "1000"
        self.restart()
        self.wait_gold(ada=1)
        self.assertEqual(self.eu.metric("gs_verify_repaired_total"), 1)

    def test_an_unrepaired_difference_is_a_health_condition(self):
        self.begin(on_postgres=True, GS_VERIFY_INTERVAL="1000", GS_SQL_LAYOUT="plain")
        wait_for("the index", lambda: self.sql("SELECT 1 FROM aggregates WHERE id = 'ada' AND version = 2"))
        self.eu.stop()
        self.forge_ada()
        self.sql("CREATE TABLE saved AS SELECT * FROM event_rows; DELETE FROM event_store")
        self.eu.start()
        self.wait_problem(self.eu, "differs")
        self.sql("INSERT INTO event_rows SELECT * FROM saved")
        self.wait_gold(ada=2)
        forged = self.read_bytes("state", "earlier")
        wait_for("the checkpoint, before the 30 s after which any change gets one",
                 lambda: self.read_bytes("state", "aggregate_states WHERE id = 'ada'") != forged, 15)
        self.eu.extra["GS_VERIFY_INTERVAL"] = None
        self.restart()
        self.assertEqual(self.eu.state("player/ada"), {"gold": 2})

    def write_on_a_wrong_state(self, **options):
        self.begin(**options)
        self.forge_ada()
        gain(self.eu, "ada", 3)
        gain(self.eu, "bob", 3)
        gain(self.us, "bob", 4)
        for level in range(1, 41):
            self.eu.write("player/cy", {"op": "set", "path": "/level", "value": level})
        self.wait_problem(self.eu, "rejected")
        held, = get(self.us, "/quarantine")["items"]
        self.assertEqual(held["reason"], "claims")
        self.eu.stop()
        return f"{held['origin']}:{held['firstSeq']}"

    def run_salvage(self, *arguments):
        done = self.cluster.run("salvage", "--store", self.url, "--data-dir", self.data, "--trust",
                                self.cluster.trust_file, "--rejected", *arguments)
        return f"{done.returncode} {done.stdout} {done.stderr}"

    def salvage(self, batch):
        self.assertRegex(self.run_salvage(batch + "x", "--yes"), "^2 .*ORIGIN:SEQ")
        self.assertRegex(self.run_salvage(batch + "000", "--yes"), "^1 .*no batch")
        self.assertRegex(self.run_salvage(batch), "(?s)^1 .*Nothing was changed")
        self.assertRegex(self.run_salvage(batch, "--yes"), "(?s)^0 .*Done")
        self.eu.start()
        self.assertEqual(self.eu.state("player/cy"), {"level": 40})  # a later import would overwrite new writes
        self.assert_repaired(ada=3, bob=4)
        self.assertEqual(get(self.us, "/quarantine")["items"], [])

    def test_rejected_writes_are_written_again(self):
        batch = self.write_on_a_wrong_state()
        self.assertRegex(self.run_salvage(batch.split(":")[0] + ":1", "--yes"), "^1 .*another region has applied")
        self.sql("DELETE FROM checkpoints")
        self.eu.start(wait=False)
        self.assertNotEqual(self.eu.wait(), 0)
        self.assertIn(f"salvage --rejected {batch} ", self.eu.log())
        self.salvage(batch)

    def test_rejected_writes_with_a_truncated_log_and_standbys(self):
        self.salvage(self.write_on_a_wrong_state(truncated=True, on_postgres=True, GS_STANDBY="on"))


if __name__ == "__main__":
    unittest.main()
