"""Backups, restores, splits, standbys, snapshots, `verify` and `salvage` on a log whose records are in segments.

usage: test_sealed_log.py GLOBALSTATE
"""
import datetime
import itertools
import pathlib
import shutil
import sys
import time
import unittest

from support import splitting
from support.builders import increment
from support.cluster import Cluster, assert_equal_digests
from support.players import succeed
from support.postgres import Postgres
from support.segments import log_contains, wait_for_segments
from support.standbys import LONG_LEASE, add_process, start_active, start_standby, wait_active

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
NUMBERS = itertools.count()
ROUNDS, WRITES = 3, 6
MIDDLE = "(SELECT last_position FROM log_segments ORDER BY 1 OFFSET 1 LIMIT 1)"
WRONG_LIST = f"INSERT INTO event_versions VALUES ({MIDDLE}, '\\x00')"  # replaces the list in the segment


def flip(column):
    return (f"UPDATE log_segments SET {column} = set_byte({column}, 20, get_byte({column}, 20) # 4) "
            f"WHERE last_position = {MIDDLE}")


class SealedLog(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres())

    def begin(self, regions=(EU,), rounds=ROUNDS, **settings):
        """Leaves a stopped node with a segment for each round. A round has two players of its own."""
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=regions, start=False, GS_SQL_LAYOUT="compact",
                                                 **settings))
        self.node = self.cluster[EU]
        self.use_new_database()
        self.moments = []
        for number in range(rounds):
            self.play(f"a{number}", f"b{number}")

    def play(self, *players):
        self.node.start()
        self.node.write("guild/all", increment("/n"))
        for number, player in zip(range(WRITES), itertools.cycle(players)):
            if number == WRITES // 2:
                time.sleep(0.005)
                self.moments.append((datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds"),
                                     self.states()))
                time.sleep(0.005)
            self.node.write("player/" + player, increment("/gold"), data={"mail": player + "@example"})
        self.latest = self.states()
        self.node.stop()
        self.command("compact", "--yes")  # seals all rows

    def states(self, node=None):
        return {name: (version, state) for name, (version, _, state) in (node or self.node).states("player").items()}

    def use_new_database(self, template="template1"):
        self.database = f"d{next(NUMBERS)}"
        self.server.query(f"CREATE DATABASE {self.database} TEMPLATE {template}")
        self.node.extra["DATABASE_URL"] = self.server.url(self.database)

    def sql(self, text):
        return self.server.query("SET search_path = global_state; " + text, self.database)

    def command(self, *arguments, status=0, node=None):
        done = self.cluster.run(*map(str, arguments), **(node or self.node).environment())
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def verify(self, *options, status=0, node=None):
        url = (node or self.node).extra["DATABASE_URL"]
        return self.command("verify", "--store", url, "--trust", self.cluster.trust_file, *options, status=status,
                            node=node)

    def back_up(self, *options, status=0):
        self.backup = pathlib.Path(self.cluster.directory, f"backup{next(NUMBERS)}")
        return self.command("backup", self.backup, *options, status=status)

    def restore(self, *options):
        shutil.rmtree(self.node.environment()["GS_DATA_DIR"])
        self.use_new_database()
        self.command("restore", self.backup, *options)
        self.verify()

    def check_continues(self, expected):
        """The node has these states and their events, and can add to its log."""
        self.node.start()
        self.assertEqual(self.states(), expected)
        for name, (version, _) in expected.items():
            self.assertEqual(len(self.node.call("GET", "/events/" + name).json["events"]), version)
        self.node.write("player/a0", increment("/gold"))
        self.node.stop()
        self.verify()

    def test_a_restore_and_a_cut_within_a_segment(self):
        self.begin()
        self.back_up()
        self.command("backup", "--check", self.backup)
        segments = self.sql("SELECT * FROM log_segments ORDER BY 1")
        self.assertEqual(len(segments), ROUNDS)
        self.assertIn("cannot be converted to sqlite", self.command(
            "restore", self.backup, "--store", f"sqlite:{self.cluster.directory}/new.db", status=1))
        self.node.extra["GS_SQL_LAYOUT"] = "plain"  # a dump keeps its layout
        self.restore()
        self.assertEqual(self.sql("SELECT * FROM log_segments ORDER BY 1"), segments)
        self.check_continues(self.latest)
        at, expected = self.moments[1]
        self.restore("--at", at.replace("+00:00", "Z"))
        self.assertEqual(self.sql("SELECT * FROM log_segments"), segments[:1])
        self.assertEqual([log_contains(self.server, self.database, name + "@") for name in ("a1", "a2")], [True, False])
        self.check_continues(expected)

    def test_damaged_and_missing_segments(self):
        self.begin()
        self.back_up()  # the later backups rely on this one
        intact, data = self.database, pathlib.Path(self.node.environment()["GS_DATA_DIR"])
        shutil.copytree(data, data.with_name("intact"))
        first, last = self.sql("SELECT first_position, last_position FROM log_segments ORDER BY 1")[1]
        remove = f"DELETE FROM log_segments WHERE last_position = {last}"
        remove_origins = f"DELETE FROM log_segment_origins WHERE segment = {last}"
        origins = self.sql("SELECT * FROM log_segment_origins ORDER BY 1")
        salvage = ("--data-dir", data, "--trust", self.cluster.trust_file)
        for damage, finding in ((flip("records"), "its checksum does not match"),
                                (remove, "its checksum does not match"),
                                (f"{remove}; {remove_origins}", "it is missing"),
                                (remove_origins, "the index does not contain it"),  # peers could not fetch the records
                                (flip("lists"), "the index does not contain it")):
            with self.subTest(damage):
                shutil.rmtree(data)
                shutil.copytree(data.with_name("intact"), data)
                self.use_new_database(intact)
                self.sql(damage)
                self.assertIn(f"record {first}: {finding}", self.verify(status=1))
                self.assertIn(f"record {first}: {finding}", self.back_up(status=1))
                command = ("salvage", "--store", self.node.extra["DATABASE_URL"], *salvage)
                if "index" in finding:
                    self.assertIn("nothing to do", self.command(*command))
                    self.verify("--repair")
                    self.check_continues(self.latest)
                    self.command("compact", "--yes")  # moves the rebuilt lists into the segments
                    self.verify()
                    self.assertEqual(self.sql("SELECT * FROM log_segment_origins ORDER BY 1")[:ROUNDS], origins)
                else:
                    self.assertIn(f"the first is record {first}.", self.command(*command, status=1))
                    self.command(*command, "--yes")
                    self.check_continues({name: self.latest[name] for name in ("player/a0", "player/b0")})
        self.use_new_database(intact)
        self.sql(WRONG_LIST)
        self.assertIn(f"record {last}: the index does not match it", self.verify(status=1))

    def test_a_standby_a_snapshot_and_a_split(self):
        self.begin((EU, US), rounds=1, GS_BOOTSTRAP_EVENTS="10", GS_AWAIT_PEER="off")
        self.node.extra.update(GS_STANDBY="on", GS_LEASE=LONG_LEASE)
        start_active(self.node)
        event = {"aggregateType": "guild", "aggregateId": "all", "eventType": "t", "ops": [increment("/n")]}
        for _ in range(3):  # makes the log larger than a snapshot
            succeed(self.node.call("POST", "/events", {"events": [event] * 1000}))
        wait_for_segments(self.server, self.database)
        other = self.cluster[US]
        other.extra["DATABASE_URL"] = self.server.create(US)
        other.start()
        assert_equal_digests(self.node, other)
        self.assertIn("a snapshot was installed", other.log())
        standby = start_standby(add_process(self.node, "standby"))
        self.node.write("player/a0", increment("/gold"))
        wait_for_segments(self.server, self.database)
        expected = self.states()
        self.node.stop()
        self.assertEqual(self.states(wait_active(standby)), expected)
        assert_equal_digests(standby, other)
        wait_for_segments(self.server, US)
        found = {}
        for shard in splitting.split(self.cluster, 2):
            own = self.states(shard[EU])
            for name in own:
                self.assertEqual(len(shard[EU].call("GET", "/events/" + name).json["events"]), own[name][0])
                shard[US].write(name, increment("/gold"))
            found |= own
            assert_equal_digests(*shard)
            splitting.stop(shard)
            for node in shard:
                self.verify(node=node)
        self.assertEqual(found, expected)


if __name__ == "__main__":
    unittest.main()
